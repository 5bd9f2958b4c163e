"""Decodes JSON with strings of many megabytes, in steps that let other threads run.

The decoder would hold the GIL while it fills the memory of a whole string.
"""

import hashlib
from collections import deque
from collections.abc import Sequence
from typing import Any

import msgspec

from hearth.core.json_limits import MAX_TEXT_BYTES, mask_escapes, too_large

PIECE_BYTES = 1 << 19

_MAX_ESCAPE_LENGTH = len(r"\u002B")


def decode_in_steps(raw: bytes, long_strings: Sequence[range]) -> Any:
    """Decode JSON whose `long_strings` are those from `check_json_size`."""
    if not long_strings:
        return msgspec.json.decode(raw)
    parts: list[bytes] = []
    texts: dict[str, str] = {}
    end = 0
    digest = hashlib.sha256(raw).hexdigest()  # No request can contain its own hash.
    for span in long_strings:
        placeholder = f"{digest}{span.start}"
        texts[placeholder] = _decode_string(raw, span)
        parts += raw[end : span.start - 1], msgspec.json.encode(placeholder)
        end = span.stop + 1
    root = [msgspec.json.decode(b"".join([*parts, raw[end:]]))]
    _put_back(root, texts)
    return root[0]


def _decode_string(raw: bytes, span: range) -> str:
    text, start = "", span.start
    while start < span.stop:
        piece = raw[start : min(start + PIECE_BYTES, span.stop)]
        if start + len(piece) < span.stop:
            last_escape = mask_escapes(piece).rfind(b"\\", -_MAX_ESCAPE_LENGTH)
            piece = piece[:last_escape] if last_escape > 0 else piece
        # CPython extends the string in place. A join would copy all of it in one step.
        text += msgspec.json.decode(b'"%b"' % piece)
        start += len(piece)
    return text


def _put_back(root: list[Any], texts: dict[str, str]) -> None:
    """Replace the placeholders. A repeated field may have dropped one."""
    containers = deque[Any]([root])
    while containers and texts:
        container = containers.popleft()
        is_object = hasattr(container, "keys")
        for key in [*container] if is_object else range(len(container)):
            if key in texts:
                raise too_large(f"a key of more than {MAX_TEXT_BYTES:,} bytes")
            value = container[key]
            if type(value) is str and value in texts:
                container[key] = texts.pop(value)
            elif type(value) in (dict, list):
                containers.append(value)

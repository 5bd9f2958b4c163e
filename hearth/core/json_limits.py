"""Rejects JSON that would take too much CPU or memory to decode.

A limit on bytes is not enough: `{},` is three bytes, and twenty times that once decoded. Large
bodies are needed only for a few long base64 strings, which `long_strings.py` decodes in pieces.
"""

from hearth.core.errors import INVALID_JSON, ApiError, invalid_form

MAX_VALUES = 200_000
"""Maximum values in a request. A hundred commands with 25 options in every language fit."""

MAX_CONTAINERS = 75_000
"""Maximum objects and arrays among those values."""

MAX_ITEMS = 50_000
"""Maximum strings and numbers in a row. The scan notices more of them up to two chunks late."""

MAX_TEXT_BYTES = 1 << 20
"""Maximum size of a string that is not plain ASCII. One emoji quadruples its size in memory."""

MAX_SINGLE_STEP_BYTES = 8 << 20
"""Maximum size of a request without its longer strings. The decoder holds the GIL for all of it."""

_CHUNK_BYTES = 1 << 16
_NOT_SYNTAX = bytes(byte for byte in range(256) if byte not in b'",[{')


def check_json_size(raw: bytes) -> list[range]:
    """Raise 50035 if `raw` exceeds a limit. The scan stops there, and builds no values.

    Return the positions of the strings that are longer than `MAX_TEXT_BYTES`, without their quotes.
    """
    long_strings: list[range] = []
    if len(raw) <= MAX_CONTAINERS:
        return long_strings
    commas = containers = items = quotes = string_bytes = string_start = 0
    is_plain, open_escape = True, b""
    for start in range(0, len(raw), _CHUNK_BYTES):
        offset = start - len(open_escape)
        chunk = mask_escapes(open_escape + raw[start : start + _CHUNK_BYTES])
        open_escape = b"\\" if chunk.endswith(b"\\") else b""
        in_string = quotes % 2

        if in_string:
            rest_of_string, quote, _ = chunk.partition(b'"')
            string_bytes += len(rest_of_string)
            is_plain = is_plain and _is_plain(rest_of_string)
            if string_bytes > MAX_TEXT_BYTES and not is_plain:
                raise too_large(f"a text of more than {MAX_TEXT_BYTES:,} bytes")
            if not quote:
                continue
            if string_bytes > MAX_TEXT_BYTES:
                long_strings.append(range(string_start, offset + len(rest_of_string)))

        parts = chunk.translate(None, _NOT_SYNTAX).split(b'"')
        syntax = b"".join(parts[in_string::2])
        quotes += len(parts) - 1
        new_commas = syntax.count(b",")
        commas += new_commas
        containers += len(syntax) - new_commas
        items = items + new_commas if new_commas == len(syntax) else 0
        if items > MAX_ITEMS:
            raise too_large(f"more than {MAX_ITEMS:,} values in one object or array")
        if containers > MAX_CONTAINERS:
            if containers > 1000 * (commas + 1):  # Nested deeper than the decoder can read.
                raise ApiError(INVALID_JSON)
            raise too_large(f"more than {MAX_CONTAINERS:,} objects and arrays")
        # A value and its key have at most four quotes. Only invalid JSON has more.
        if max(commas, quotes // 4) > MAX_VALUES:
            raise too_large(f"more than {MAX_VALUES:,} values")

        start_of_string = chunk.rpartition(b'"')[2]
        string_bytes, is_plain = len(start_of_string), _is_plain(start_of_string)
        string_start = offset + len(chunk) - len(start_of_string)
    if len(raw) - sum(map(len, long_strings)) > MAX_SINGLE_STEP_BYTES:
        raise too_large(f"more than {MAX_SINGLE_STEP_BYTES:,} bytes apart from its images")
    return long_strings


def too_large(what: str) -> ApiError:
    """Return the error for a request that has `what`."""
    return invalid_form(((), "BASE_TYPE_MAX_LENGTH", f"The request has {what}. Send less."))


def mask_escapes(chunk: bytes) -> bytes:
    """Replace escaped backslashes and quotes, so that each quote starts or ends a string."""
    if b"\\" not in chunk:
        return chunk
    return chunk.replace(b"\\\\", b"\xff\xff").replace(b'\\"', b"\xff\xff")


def _is_plain(text: bytes) -> bool:
    """Return whether a part of a string could be base64. Some encoders escape its `/` and `+`."""
    # The last escape may be cut off, so the count of all escapes ends early.
    return text.isascii() and (
        b"\\" not in text or text.count(b"\\u", 0, -2) <= text.count(b"\\u00")
    )

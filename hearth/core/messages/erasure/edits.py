"""Takes out of a copy what an edit removed from its original.

Nothing that the edit added gets in, because the copy can have readers that the original lacks.
"""

import re
from collections.abc import Sequence
from itertools import groupby, takewhile
from typing import Any

import msgspec
from msgspec.structs import replace

from hearth.core.messages.erasure.models import EDITED_TEXT
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag

_WORD = re.compile(r"\S+")

MIN_RUN_WORDS = 4
"""Fewer words in a row could match by chance, and so reveal parts of a removed sentence."""


def trim_text(copied: str, current: str) -> str:
    """Replace each passage that an edit has changed.

    A text that only gained words stays whole. A full diff would take quadratic time.
    """
    spans = list(_WORD.finditer(copied))
    old = [span[0] for span in spans]
    new = _WORD.findall(current)
    remaining = iter(new)
    if all(word in remaining for word in old):
        return copied
    head = _count_equal(old, new)
    tail = _count_equal(old[head:][::-1], new[head:][::-1])
    kept = {*range(head), *range(len(old) - tail, len(old))}
    shared = {*_list_runs(new[head : len(new) - tail])}
    for start, run in enumerate(_list_runs(old[head : len(old) - tail]), head):
        if run in shared:
            kept.update(range(start, start + MIN_RUN_WORDS))
    parts: list[str] = []
    position = 0
    for is_kept, group in groupby(range(len(old)), kept.__contains__):
        if not is_kept:
            indexes = [*group]
            parts += [copied[position : spans[indexes[0]].start()], EDITED_TEXT]
            position = spans[indexes[-1]].end()
    return "".join(parts) + copied[position:]


def _list_runs(words: Sequence[str]) -> list[tuple[str, ...]]:
    return [tuple(words[i : i + MIN_RUN_WORDS]) for i in range(len(words) - MIN_RUN_WORDS + 1)]


def _count_equal(old: Sequence[str], new: Sequence[str]) -> int:
    return len(list(takewhile(bool, map(str.__eq__, old, new))))


def with_copied_ids(copy: Message, source: Message) -> tuple[Attachment, ...]:
    """Return the files of `source`. Those that `copy` has too get the IDs that they have there."""
    unused = list(copy.attachments)
    files: list[Attachment] = []
    for file in source.attachments:
        same = next((other for other in unused if other.blob == file.blob), None)
        if same is not None:
            unused.remove(same)
        files.append(replace(file, id=(same or file).id))
    return tuple(files)


def trim_copy(copy: Message, current: Message) -> Message:
    """Keep the parts of a copy that are also in `current`, a fresh copy with the same file IDs."""
    descriptions = {file.id: file.description for file in current.attachments}
    files = tuple(
        file if file.description == descriptions[file.id] else replace(file, description=None)
        for file in copy.attachments
        if file.id in descriptions
    )
    after = replace(
        copy,
        content=trim_text(copy.content, current.content),
        embeds=_keep_shared(copy.embeds, current.embeds),
        components=_keep_shared(copy.components, current.components),
        attachments=files,
        stickers=tuple(sticker for sticker in copy.stickers if sticker in current.stickers),
    )
    if after.content or after.embeds or after.components or after.attachments or after.stickers:
        return after
    return replace(after, content=EDITED_TEXT, flags=after.flags & ~MessageFlag.IS_COMPONENTS_V2)


def _keep_shared(copied: bytes | None, current: bytes | None) -> bytes | None:
    """Return the embeds or components that both JSON arrays have."""
    old: list[Any] = msgspec.json.decode(copied or b"[]")
    new: list[Any] = msgspec.json.decode(current or b"[]")
    kept = [item for item in old if item in new]
    if kept == old:
        return copied
    return msgspec.json.encode(kept) if kept else None

"""Overwrites parts of a file without changing its length."""

from collections.abc import Iterable
from mmap import mmap

FileData = bytes | mmap

Edit = tuple[int, int, bytes]
"""Start and end of metadata, and the bytes that replace them. Zeros fill the rest."""


class MalformedFileError(ValueError):
    """The rest of the file is missing or cannot be parsed."""


def apply_edits(data: FileData, edits: Iterable[Edit]) -> list[memoryview | bytes]:
    """Return the parts of the edited file."""
    view, reached = memoryview(data), 0
    parts: list[memoryview | bytes] = []
    for first, last, replacement in sorted(edits):
        start, end = max(first, reached), min(last, len(data))
        if start < end:
            filler = replacement[start - first : end - first].ljust(end - start, b"\0")
            parts += [view[reached:start], filler]
            reached = end
    return [*parts, view[reached:]]

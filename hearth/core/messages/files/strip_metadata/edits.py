"""Overwrites parts of a file without changing its length."""

from collections.abc import Callable, Iterable, Iterator
from mmap import mmap

FileData = bytes | mmap

Edit = tuple[int, int, bytes]
"""Start and end of metadata, and the bytes that replace them. Zeros fill the rest."""

Span = tuple[int, int]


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


def span_edits(
    data: FileData, spans: list[Span], find_edits: Callable[[bytes], Iterable[Edit]]
) -> Iterator[Edit]:
    """Edit content that is scattered over a file, as if it were in one piece."""
    content = b"".join(data[start:end] for start, end in spans)
    edited, offset = b"".join(apply_edits(content, find_edits(content))), 0
    for start, end in spans if edited != content else ():
        if (part := edited[offset : offset + end - start]) != data[start:end]:
            yield start, end, part
        offset += end - start

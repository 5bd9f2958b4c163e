"""Archive entries, and rules for safe file names."""

import re
from collections.abc import Iterator
from typing import Protocol

from msgspec import Struct

from hearth.core.imports.foreign import ImportLoss

CHUNK_BYTES = 64 << 10
"""Maximum bytes per read. Decoding this much takes well under a millisecond."""

MAX_FILES = 500_000
"""Maximum number of files per export.

Listing one takes about 400 bytes of memory, or 900 in a zip.
"""

MAX_DEPTH = 32
"""Maximum number of nested folders."""

_ROOTED = re.compile(r"/|[A-Za-z]:(/|$)")


class ArchiveEntry(Struct, frozen=True, gc=False):
    """A regular file in an export. `name` is its slash-separated path from the root."""

    name: str
    size: int

    @property
    def folder(self) -> str:
        """Return the path of the folder that the file is in."""
        return self.name.rpartition("/")[0]

    @property
    def filename(self) -> str:
        """Return the last part of the name."""
        return self.name.rpartition("/")[2]


class ArchiveContainer(Protocol):
    """A folder or a zip file. Several threads can read at once."""

    def entries(self) -> Iterator[ArchiveEntry | ImportLoss]:
        """Yield each regular file, and a loss for anything else. Raises `ImportSourceError`."""
        ...

    def read(self, entry: ArchiveEntry) -> Iterator[bytes]:
        """Yield a file's content. Raises `FileUnavailableError`."""
        ...

    def close(self) -> None:
        """Close any open files."""
        ...


def safe_join(path: str, folder: str = "") -> str | None:
    """Resolve `path` relative to `folder`. Return None if it escapes the export."""
    path = path.replace("\\", "/")
    if _ROOTED.match(path) or "\0" in path:
        return None
    parts = folder.split("/") if folder else []
    for part in path.split("/"):
        if part == "..":
            if not parts:
                return None
            parts.pop()
        elif part not in ("", "."):
            parts.append(part)
    return "/".join(parts)


def printable_filename(name: str) -> str:
    """Return a file name that is safe to display and store."""
    return "".join(char if char.isprintable() else "\ufffd" for char in name[-300:])

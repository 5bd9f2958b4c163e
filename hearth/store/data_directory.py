"""Detects truncated store files before anything opens them.

LMDB memory-maps its file, so reading past the end of a truncated one kills the process. Both stores
treat an empty file as new, so data loss would look like a fresh install.
"""

import os
import shutil
from collections.abc import Iterator
from pathlib import Path
from struct import Struct as Layout

from hearth.core.ports.errors import StorageOpenError

POSTGRES_ID_FILE = "metadata.postgresql"
"""Holds the expected ID of the PostgreSQL database. Exists only if the metadata is there."""

CASSANDRA_ID_FILE = "messages.cassandra"
"""Holds the expected ID of the Cassandra keyspace. Exists only if the messages are there."""

RESTORE_DIR = "restore.part"
"""Subdirectory that exists while a restore is running."""

PLAN_FILE = "order.json"
"""Marks a restore requested from the console, which the next start completes."""

_RESTORE_HINT = "Restore it from a backup."

_META = Layout("<16x2I2Q")
"""Start of a meta page: page header, magic, version, map address and map size."""
_TABLE = Layout("<I2H5Q")
"""Root of a table: page size or 0, flags, depth, branches, leaves, overflows, entries, root."""
_ENDS = Layout("<2Q")
_PAGE = Layout("<Q2x3H")
"""Page header: number, flags, end of the node list."""
_NODE = Layout("<4H")
"""Node header: data length or child page (low, high), flags, key length."""
_MAGIC, _BRANCH, _LEAF, _OVERFLOW = 0xBEEFC0DE, 1, 2, 1


def has_data(data: Path) -> bool:
    """Return whether a server or a restore has ever stored anything in this directory."""
    names = "metadata.db", POSTGRES_ID_FILE, "messages/data.mdb", CASSANDRA_ID_FILE, RESTORE_DIR
    return any((data / name).exists() for name in names)


def has_messages(data: Path) -> bool:
    """Return whether this directory has a message log, here or in Cassandra."""
    return _size(data / "messages" / "data.mdb") > 0 or (data / CASSANDRA_ID_FILE).exists()


def require_intact(data: Path, *, uses_postgres: bool = False) -> None:
    """Raise `StorageOpenError` if a store file is truncated, empty or missing."""
    if (data / RESTORE_DIR / PLAN_FILE).exists():
        raise StorageOpenError(
            f"A restore into {data} was interrupted. Start the server to complete it."
        )
    if (data / RESTORE_DIR).exists():
        raise StorageOpenError(f"A restore into {data} was interrupted. Run it again to resume.")
    metadata, messages = data / "metadata.db", data / "messages" / "data.mdb"
    if uses_postgres and _size(metadata):
        raise StorageOpenError(
            f"{metadata} contains this server's metadata, but storage.metadata points to a"
            " database. Remove this setting. To move the metadata there, run `hearth move`."
        )
    if not uses_postgres and (data / POSTGRES_ID_FILE).exists():
        raise StorageOpenError(
            f"The metadata of {data} is in a PostgreSQL database. Set storage.metadata to its URL."
            " To move the metadata to this disk, run `hearth move`."
        )
    if not uses_postgres and has_messages(data) and not _size(metadata):
        raise StorageOpenError(
            f"{metadata} is empty or missing, but there are messages. {_RESTORE_HINT}"
        )
    if _size(metadata) and not _size(data / "metadata.db-wal"):
        with metadata.open("rb") as file:
            head = file.read(32)
        page_size = int.from_bytes(head[16:18]) if head.startswith(b"SQLite format 3\0") else 0
        if page_size and _size(metadata) < (
            page_size if page_size > 1 else 65_536
        ) * int.from_bytes(head[28:32]):
            raise StorageOpenError(f"{metadata} is truncated. {_RESTORE_HINT}")
    if _size(messages):
        with messages.open("rb") as file:
            if _is_truncated(file.fileno()):
                raise StorageOpenError(f"{messages} is truncated. {_RESTORE_HINT}")


def require_messages(data: Path) -> None:
    """Raise `StorageOpenError` if users exist but the message log is empty or missing."""
    messages = data / "messages" / "data.mdb"
    if not _size(messages):
        raise StorageOpenError(
            f"{messages} is empty or missing, but there are users. {_RESTORE_HINT}"
        )


def delete_search_index(data: Path) -> None:
    """Delete the search index, whose cursors are invalid once the journal is renumbered."""
    for path in sorted(data.glob("search.db*"), reverse=True):  # The WAL must not outlive its file.
        path.unlink()
    if (data / "search").exists():
        shutil.rmtree(data / "search")


def _size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0


def _is_truncated(file: int) -> bool:
    """Return whether the LMDB file is missing pages that are in use.

    Trailing free pages may never have been written, so pages on the free list do not count. This
    does not detect files in another format.
    """
    size = os.fstat(file).st_size
    first = os.pread(file, 4096, 0)
    if len(first) < 4096 or _META.unpack_from(first)[0] != _MAGIC:
        return False
    page_size = _TABLE.unpack_from(first, _META.size)[0]
    metas = [first, os.pread(file, 4096, page_size)]
    if len(metas[1]) < 4096:
        return True
    ends = _META.size + 2 * _TABLE.size
    newest = max(metas, key=lambda meta: _ENDS.unpack_from(meta, ends)[1])
    last = _ENDS.unpack_from(newest, ends)[0]
    missing = set(range(size // page_size, last + 1))
    if missing:
        free = _TABLE.unpack_from(newest, _META.size)
        try:
            for number in _iter_free_pages(file, page_size, free[7], free[2]):
                missing.discard(number)
        except EOFError:
            return True
    return bool(missing)


def _iter_free_pages(file: int, page_size: int, number: int, depth: int) -> Iterator[int]:
    """Yield the numbers of the free pages. Raises EOFError if their table is truncated."""
    if not depth:
        return
    data = _read_pages(file, page_size, number, 1)
    _, flags, end, _ = _PAGE.unpack_from(data)
    for offset in range(_PAGE.size, end, 2):
        node = int.from_bytes(data[offset : offset + 2], "little")
        low, high, kind, key = _NODE.unpack_from(data, node)
        if flags & _BRANCH:
            yield from _iter_free_pages(file, page_size, low | high << 16 | kind << 32, depth - 1)
        elif flags & _LEAF:
            length, start = low | high << 16, node + _NODE.size + key
            page_list = data[start : start + length]
            if kind & _OVERFLOW:
                at_page = int.from_bytes(data[start : start + 8], "little")
                pages = -(-(length + _PAGE.size) // page_size)
                page_list = _read_pages(file, page_size, at_page, pages)[
                    _PAGE.size : _PAGE.size + length
                ]
            numbers = memoryview(page_list).cast("Q")
            yield from numbers[1 : 1 + numbers[0]]


def _read_pages(file: int, page_size: int, number: int, pages: int) -> bytes:
    data = os.pread(file, page_size * pages, page_size * number)
    if len(data) < page_size * pages:
        raise EOFError
    return data

"""Verifies that no file of the stores is cut short, before anything opens them.

LMDB maps its file into memory: reading behind the end of a shortened file kills the process. Both
stores treat an empty file as a new one, so lost data would look like a new server.
"""

import os
from collections.abc import Iterator
from pathlib import Path
from struct import Struct as Layout

from hearth.core.ports.failures import Unusable

ELSEWHERE = "metadata.postgresql"
"""File with the ID that a PostgreSQL database must have. It exists if the metadata are there."""

CLUSTERED = "messages.cassandra"
"""File with the ID that a Cassandra keyspace must have. It exists if the messages are there."""

RESTORING = "restore.part"
"""Folder of the data directory that exists while a restore runs."""

ORDER = "order.json"
"""File in `RESTORING` that marks a restore from the console, which a start completes."""

_RESTORE = "Restore it from a backup."

_META = Layout("<16x2I2Q")
"""Start of a meta page: the page's header, then magic, version, address and size of the map."""
_TABLE = Layout("<I2H5Q")
"""Root of a table: page size or 0, flags, depth, branches, leaves, overflows, entries, root."""
_ENDS = Layout("<2Q")
_PAGE = Layout("<Q2x3H")
"""Header of a page: number, flags, end of its list of nodes."""
_NODE = Layout("<4H")
"""Header of a node: length of its data or its child (low, high), flags, length of its key."""
_MAGIC, _BRANCH, _LEAF, _ELSEWHERE = 0xBEEFC0DE, 1, 2, 1


def has_data(data: Path) -> bool:
    """Return whether a server or a restore has ever stored anything in this directory."""
    names = "metadata.db", ELSEWHERE, "messages/data.mdb", CLUSTERED, RESTORING
    return any((data / name).exists() for name in names)


def has_messages(data: Path) -> bool:
    """Return whether this directory has a message log, here or in Cassandra."""
    return _size(data / "messages" / "data.mdb") > 0 or (data / CLUSTERED).exists()


def require_whole(data: Path, *, elsewhere: bool = False) -> None:
    """Raise `Unusable` if a file of the data directory is cut short, empty or missing.

    `elsewhere` says that the settings name a PostgreSQL database for the metadata.
    """
    if (data / RESTORING / ORDER).exists():
        raise Unusable(f"A restore into {data} was interrupted. Start the server to complete it.")
    if (data / RESTORING).exists():
        raise Unusable(f"A restore into {data} was interrupted. Repeat it to continue.")
    metadata, messages = data / "metadata.db", data / "messages" / "data.mdb"
    if elsewhere and _size(metadata):
        raise Unusable(
            f"{metadata} has the metadata of this server, but metadata in section [storage] names a"
            " database. Remove this setting. To move the metadata there, run `hearth move`."
        )
    if not elsewhere and (data / ELSEWHERE).exists():
        raise Unusable(
            f"The metadata of {data} are in a PostgreSQL database. Name it in metadata in section"
            " [storage]. To move the metadata to this disk, run `hearth move`."
        )
    if not elsewhere and has_messages(data) and not _size(metadata):
        raise Unusable(f"{metadata} is empty or missing, but there are messages. {_RESTORE}")
    if _size(metadata) and not _size(data / "metadata.db-wal"):
        with metadata.open("rb") as file:
            head = file.read(32)
        page = int.from_bytes(head[16:18]) if head.startswith(b"SQLite format 3\0") else 0
        if page and _size(metadata) < (page if page > 1 else 65_536) * int.from_bytes(head[28:32]):
            raise Unusable(f"{metadata} is cut short. {_RESTORE}")
    if _size(messages):
        with messages.open("rb") as file:
            if _is_cut(file.fileno()):
                raise Unusable(f"{messages} is cut short. {_RESTORE}")


def require_messages(data: Path) -> None:
    """Raise `Unusable` if the message log is empty or missing, although there are users."""
    messages = data / "messages" / "data.mdb"
    if not _size(messages):
        raise Unusable(f"{messages} is empty or missing, but there are users. {_RESTORE}")


def _size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0


def _is_cut(file: int) -> bool:
    """Return whether LMDB's file lacks pages that are in use.

    Free pages at the end of a file may never have been written. Pages are therefore missing only if
    they are not in the list of free ones. A file that is not LMDB's is not recognised here.
    """
    size = os.fstat(file).st_size
    first = os.pread(file, 4096, 0)
    if len(first) < 4096 or _META.unpack_from(first)[0] != _MAGIC:
        return False
    page = _TABLE.unpack_from(first, _META.size)[0]
    metas = [first, os.pread(file, 4096, page)]
    if len(metas[1]) < 4096:
        return True
    ends = _META.size + 2 * _TABLE.size
    newest = max(metas, key=lambda meta: _ENDS.unpack_from(meta, ends)[1])
    last = _ENDS.unpack_from(newest, ends)[0]
    missing = set(range(size // page, last + 1))
    if missing:
        free = _TABLE.unpack_from(newest, _META.size)
        try:
            for number in _free(file, page, free[7], free[2]):
                missing.discard(number)
        except EOFError:
            return True
    return bool(missing)


def _free(file: int, page: int, number: int, depth: int) -> Iterator[int]:
    """Yield the numbers of the free pages. Raises EOFError if their table is cut short."""
    if not depth:
        return
    data = _read(file, page, number, 1)
    _, flags, end, _ = _PAGE.unpack_from(data)
    for at in range(_PAGE.size, end, 2):
        node = int.from_bytes(data[at : at + 2], "little")
        low, high, kind, key = _NODE.unpack_from(data, node)
        if flags & _BRANCH:
            yield from _free(file, page, low | high << 16 | kind << 32, depth - 1)
        elif flags & _LEAF:
            length, start = low | high << 16, node + _NODE.size + key
            found = data[start : start + length]
            if kind & _ELSEWHERE:
                at_page = int.from_bytes(data[start : start + 8], "little")
                pages = -(-(length + _PAGE.size) // page)
                found = _read(file, page, at_page, pages)[_PAGE.size : _PAGE.size + length]
            numbers = memoryview(found).cast("Q")
            yield from numbers[1 : 1 + numbers[0]]


def _read(file: int, page: int, number: int, pages: int) -> bytes:
    data = os.pread(file, page * pages, page * number)
    if len(data) < page * pages:
        raise EOFError
    return data

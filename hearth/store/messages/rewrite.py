"""Copies the live rows of the message log into a new file.

LMDB's own compacting copy would not do: it copies overflow pages whole, and their unused tails can
hold deleted messages. A server runs this module as a process, because a thread would wait for the
interpreter lock after every row.
"""

import os
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path

import lmdb
import msgspec

from hearth.core.ports.errors import StorageFullError
from hearth.store.free_space import disk_full_error, free_bytes, translate_lmdb_error
from hearth.store.messages.lmdb_format import open_lmdb
from hearth.util.parent_process import init_child

BATCH_BYTES = 512 << 10
"""Size of one transaction. A larger flush would delay the flushes of new messages."""


Key = tuple[bytes, bytes]
"""The name of a table, and a key in it."""


def table_names(env: lmdb.Environment) -> list[bytes]:
    """Return the names of all tables."""
    with env.begin() as txn, txn.cursor() as cursor:
        return [name.rstrip(b"\0") for name in cursor.iternext(values=False)]


def copy_tables(
    source: lmdb.Environment,
    target: lmdb.Environment,
    names: Iterable[bytes],
    before_batch: Callable[[], None] = lambda: None,
) -> None:
    """Replace whole tables of `target`. Rows that change meanwhile need `copy_keys` afterward.

    Each batch has its own read transaction, so that `source` keeps reusing its free pages.
    """
    for name in names:
        old, new = source.open_db(name, create=False), target.open_db(name)
        with target.begin(write=True) as txn:
            txn.drop(new, delete=False)
        start: bytes | None = b""
        while start is not None:
            before_batch()
            with source.begin() as txn, txn.cursor(old) as cursor:
                rows, start = next_batch(cursor, start)
            with target.begin(write=True) as txn, txn.cursor(new) as cursor:
                if cursor.putmulti(rows, append=True)[1] != len(rows):
                    raise lmdb.CorruptedError(f"the keys of table {name.decode()} are out of order")


def next_batch(
    cursor: "lmdb.Cursor[bytes]", start: bytes
) -> tuple[list[tuple[bytes, bytes]], bytes | None]:
    """Return the rows from `start` on, and the key that follows them, if there is one."""
    rows, size = list[tuple[bytes, bytes]](), 0
    for key, value in cursor.iternext() if cursor.set_range(start) else ():
        if size >= BATCH_BYTES:
            return rows, key
        rows.append((key, value))
        size += len(key) + len(value)
    return rows, None


def copy_keys(source: lmdb.Environment, target: lmdb.Environment, keys: list[Key]) -> None:
    """Make these rows of `target` equal to those of `source`."""
    names = {name for name, _ in keys}
    tables = {name: (source.open_db(name, create=False), target.open_db(name)) for name in names}
    with source.begin() as reading, target.begin(write=True) as writing:
        for name, key in keys:
            old, new = tables[name]
            if (value := reading.get(key, db=old)) is None:
                writing.delete(key, db=new)
            else:
                writing.put(key, value, db=new)


def open_target(path: Path, map_size_bytes: int) -> lmdb.Environment:
    """Open the new log."""
    return open_lmdb(path, map_size=map_size_bytes, max_dbs=16, mode=0o600)


def require_space(path: Path, needed_bytes: int) -> None:
    """Raise `StorageFullError` unless the file system has `needed_bytes` free."""
    if free_bytes(path) < needed_bytes:
        raise disk_full_error(path, needed_bytes)


def _serve(old: Path, new: Path, map_size_bytes: int, reserve_bytes: int) -> None:
    """Copy all tables, then the keys on each line of stdin. An empty line confirms each step."""
    resumed = time.monotonic()

    def throttle() -> None:
        nonlocal resumed
        require_space(new / "data.mdb", reserve_bytes + 4 * BATCH_BYTES)
        time.sleep(min(time.monotonic() - resumed, 0.1))
        resumed = time.monotonic()

    with (
        lmdb.open(str(old), map_size=map_size_bytes, max_dbs=16, readonly=True) as source,
        open_target(new, map_size_bytes) as target,
    ):
        copy_tables(source, target, table_names(source), throttle)
        os.write(sys.stdout.fileno(), b"\n")
        for line in sys.stdin.buffer:
            copy_keys(source, target, msgspec.json.decode(line, type=list[Key]))
            os.write(sys.stdout.fileno(), b"\n")


def main() -> None:
    """Work for the server whose process ID is the first argument. Print the cause of a failure."""
    init_child()
    old, new, map_size, reserve = sys.argv[2:]
    try:
        _serve(Path(old), Path(new), int(map_size), int(reserve))
    except (lmdb.Error, StorageFullError) as error:
        sys.stdout.write(f"{translate_lmdb_error(error, Path(old), int(map_size))}\n")


if __name__ == "__main__":
    main()

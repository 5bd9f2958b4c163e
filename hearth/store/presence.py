"""The file behind a node's presence table. All its processes map it, so it is in memory once."""

import shutil
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import lmdb

PRESENCE_DIR = "presence"

MAP_SIZE_BYTES = 16 << 30
"""Address space for over 50 million sessions. The file grows as needed."""

MAX_READERS = 2048


def discard_presence_store(data: Path) -> None:
    """Delete the file while no process has it open.

    It is never flushed, so a power loss can corrupt it. Gossip fills a new one.
    """
    shutil.rmtree(data / PRESENCE_DIR, ignore_errors=True)


class PresenceStore:
    """An `OrderedStore` in LMDB. Readers take no lock, so a frozen process blocks nobody."""

    def __init__(self, data: Path) -> None:
        (data / PRESENCE_DIR).mkdir(0o700, exist_ok=True)
        self._env: Any = lmdb.open(
            str(data / PRESENCE_DIR),
            map_size=MAP_SIZE_BYTES,
            max_readers=MAX_READERS,
            mode=0o600,
            sync=False,
            metasync=False,
            readahead=False,
        )
        # This process may replace one that was killed while reading, which pins old pages.
        self._env.reader_check()
        self._txn: Any = None
        self._cursor: Any = None

    def close(self) -> None:
        self._env.close()

    @contextmanager
    def transaction(self, *, write: bool = False) -> Generator[None]:
        try:
            with self._env.begin(write=write) as self._txn:
                self._cursor = self._txn.cursor()
                yield
        except lmdb.Error as error:
            raise OSError(str(error)) from error
        finally:
            self._txn = self._cursor = None

    def get(self, key: bytes) -> bytes | None:
        if self._txn is not None:
            return self._txn.get(key)
        with self._env.begin() as txn:
            return txn.get(key)

    def put(self, key: bytes, value: bytes) -> bytes | None:
        return self._cursor.replace(key, value)

    def delete(self, key: bytes) -> None:
        self._txn.delete(key)

    def scan(self, prefix: bytes, start: bytes = b"", limit: int = -1) -> list[tuple[bytes, bytes]]:
        if self._txn is not None:
            return _scan(self._cursor, prefix, start, limit)
        with self._env.begin() as txn:
            return _scan(txn.cursor(), prefix, start, limit)


def _scan(cursor: Any, prefix: bytes, start: bytes, limit: int) -> list[tuple[bytes, bytes]]:
    rows: list[tuple[bytes, bytes]] = []
    found = cursor.set_range(start or prefix)
    while found and len(rows) != limit and cursor.key().startswith(prefix):
        rows.append(cursor.item())
        found = cursor.next()
    return rows

"""Reads the message log on LMDB, also in a process beside the one that writes it."""

import asyncio
import os
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import starmap
from pathlib import Path
from typing import TYPE_CHECKING, Concatenate, ParamSpec, TypeVar

from hearth.core.models.messages import Message
from hearth.core.ports.failures import Unusable
from hearth.core.ports.message_log import Attached, Committed, Entry, JournalRow
from hearth.store.messages import journal
from hearth.store.messages.instant import Instant
from hearth.store.messages.swap import LOCK, pinned
from hearth.store.messages.tables import MAX, Tables, message_key

if TYPE_CHECKING:
    import lmdb

P = ParamSpec("P")
R = TypeVar("R")

COUNTED = 5_000
"""Maximum messages that one job of the reader counts."""

FEW_ENTRIES, RECENT = 250, 2_000
"""So few entries of the last rows of the journal are read on the event loop.

They are in memory, and a thread would compete with posts for the interpreter.
"""

_pack = message_key.pack


class LogReads:
    """The part of `MessageLog` that reads; the port explains the methods."""

    def __init__(self, tables: Tables) -> None:
        self._loop = asyncio.get_running_loop()
        self._opened = tables
        self._scanning = asyncio.Lock()
        """Held by a check, which must not lose its file, and by a compaction."""
        self._pending: dict[bytes, Entry] = {}
        """The newest entry of each message that is not on disk yet."""
        self._readers = ThreadPoolExecutor(1, "log-reader")

    @property
    def _tables(self) -> Tables:
        """The current tables. Ask on the event loop, and only once for each read."""
        return self._opened

    def _switch(self, tables: Tables) -> None:
        """Read these tables from now on. The old ones close after the reads that are queued."""
        self._readers.submit(self._opened.env.close)
        self._opened = tables

    async def close(self) -> None:
        self._readers.shutdown()
        self._opened.env.close()

    def get(self, channel_id: int, id: int) -> bytes | None:
        key = _pack(channel_id, id)
        queued = self._pending.get(key)
        return self._tables.get(key) if queued is None else queued.value

    def get_many(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        keys = list(starmap(_pack, places))
        if self._pending.keys().isdisjoint(keys):
            return self._stored(keys)
        return [record for place in places if (record := self.get(*place)) is not None]

    def _stored(self, keys: list[bytes]) -> list[bytes]:
        return self._tables.get_many(keys)

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return self.get_many(places)

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Do nothing: this log has all channels."""

    def last_id(self, channel_id: int) -> int | None:
        tables = self._tables
        with tables.env.begin() as txn:
            return tables.newest.of(txn, channel_id)

    async def page(
        self,
        channel_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
    ) -> list[bytes]:
        # The newest messages are in memory and are read at once. Older ones may have to come from
        # a slow disk, so a thread reads them.
        if limit <= 0:
            return []
        tables = self._tables
        if before is None and after is None:
            return tables.page_down(channel_id, limit, MAX)
        if before is not None and after is not None:
            raise ValueError("a page is before or after, not both")
        read = (
            partial(tables.page_down, channel_id, limit, before - 1)
            if before is not None
            else partial(tables.page_up, channel_id, limit, after or 0)
        )
        return await self._loop.run_in_executor(self._readers, read)

    async def count_after(self, channel_id: int, after: int, most: int) -> int:
        # A thread counts in pieces, so that pages of messages need not wait for a long count.
        total = 0
        while total < most:
            piece = min(COUNTED, most - total)
            count = partial(self._tables.count_up, channel_id, after, piece)
            found, after = await self._loop.run_in_executor(self._readers, count)
            total += found
            if found < piece:
                break
        return total

    async def attached(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, Attached]:
        tables = self._tables
        return await self._read(tables, cold, tables.attached.read, channel_id, ids, user_id)

    async def marked(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        tables = self._tables
        return await self._read(
            tables, True, tables.attached.marked, channel_id, id, name, after, limit
        )

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        tables = self._tables
        return await self._read(tables, True, tables.attached.pins, channel_id)

    def pinned(self, channel_id: int, id: int) -> bool:
        tables = self._tables
        with tables.env.begin() as txn:
            return tables.attached.pinned(txn, _pack(channel_id, id))

    def pins_now(self, channel_id: int) -> list[tuple[int, int]]:
        tables = self._tables
        with tables.env.begin() as txn:
            return tables.attached.pins(txn, channel_id)

    def last_row(self) -> int:
        tables = self._tables
        with tables.env.begin() as txn:
            return journal.last(txn, tables.journal)

    def last_pin_ms(self, channel_id: int) -> int | None:
        pins = self.pins_now(channel_id)
        return pins[0][0] if pins else None

    def nonce(self, key: bytes, wall_ms: int) -> int | None:
        return self._tables.nonce(key, wall_ms)

    async def journal(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        if entries is not None and entries <= FEW_ENTRIES and self.last_row() - after <= RECENT:
            return self._tables.rows(after, limit, entries)
        return await self._loop.run_in_executor(
            self._readers, self._tables.rows, after, limit, entries
        )

    def damaged(self) -> list[tuple[int, int]]:
        keys = sorted(key for key in self._tables.damaged.copy() if len(key) == message_key.size)
        return [message_key.unpack(key) for key in keys]

    async def channels(self) -> list[int]:
        tables = self._tables
        return [*await self._read(tables, True, tables.newest.all)]

    def count(self) -> int:
        tables = self._tables
        with tables.env.begin() as txn:
            return txn.stat(tables.messages)["entries"]

    def greatest_id(self) -> int:
        return self._tables.greatest_id()

    def instant(self) -> Instant:
        """Return the log as it is now."""
        return Instant(self._tables.env, self._tables.messages)

    async def check(
        self, decode: Callable[[bytes], Message], *, tail_rows: int = 10_000
    ) -> list[str]:
        # Each record must be sound and decode to the message of its key. Reactions must match their
        # counts and belong to a message. The journal must have no gaps, and its end must match the
        # messages.
        async with self._scanning:
            return await asyncio.to_thread(self._tables.check, decode, tail_rows)

    async def _read(
        self,
        tables: Tables,
        cold: bool,
        read: Callable[Concatenate["lmdb.Transaction[bytes]", P], R],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R:
        """Return the result of `read` in a transaction, from a thread if the disk may be slow."""

        def run() -> R:
            with tables.env.begin() as txn:
                return read(txn, *args, **kwargs)

        return await self._loop.run_in_executor(self._readers, run) if cold else run()


class LogCopy(LogReads):
    """`MessageLog` of a worker that only reads; the owner writes.

    `found` is called on the event loop with each message that turns out to be damaged.
    """

    def __init__(
        self,
        path: Path,
        map_size_bytes: int,
        found: Callable[[tuple[int, int]], None] | None = None,
    ) -> None:
        self._lock_file = str(path / LOCK)
        super().__init__(self._open(path, map_size_bytes))
        if found is not None:
            self._opened.found = partial(self._loop.call_soon_threadsafe, found)

    def _open(self, path: Path, map_size_bytes: int) -> Tables:
        with pinned(path):
            tables = Tables(path, map_size_bytes, only_reads=True)
            self._inode = os.stat(self._lock_file).st_ino
        return tables

    @property
    def _tables(self) -> Tables:
        self.refresh()
        return self._opened

    def refresh(self) -> None:
        """Open the log again if a compaction has replaced its files."""
        try:
            if os.stat(self._lock_file).st_ino == self._inode:
                return
        except FileNotFoundError:
            return  # Nobody writes before the next lock file exists.
        old = self._opened
        try:
            new = self._open(old.path, old.map_size_bytes)
        except Unusable:
            # After an interrupted swap the data file is the same, which LMDB opens only once.
            self._readers.submit(old.env.close).result()
            self._inode = None
            new = self._open(old.path, old.map_size_bytes)
        new.found, new.damaged = old.found, old.damaged
        self._switch(new)

    def subscribe(self, committed: Committed) -> None:
        """Do nothing: this process writes no batches."""

    def put(self, entry: Entry) -> None:
        raise RuntimeError("only the owner writes messages")

    def require_room(self) -> None:
        raise RuntimeError("only the owner writes messages")

    def hurry(self) -> None:
        """Do nothing: this process writes no batches."""

    async def trim(self, before: int) -> int:
        raise RuntimeError("only the owner writes messages")

    async def purge(self, channel_id: int) -> int:
        raise RuntimeError("only the owner writes messages")

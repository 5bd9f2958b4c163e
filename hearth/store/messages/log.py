"""The message log on LMDB: durable, in order, and written in groups."""

import asyncio
import time
from collections.abc import Callable
from pathlib import Path

from hearth.core.ports.failures import StorageAway, Unusable
from hearth.core.ports.message_log import ADDITIONS, REMOVALS, Committed, Entry, JournalRow, Kind
from hearth.store.messages.reads import LogReads
from hearth.store.messages.recent import Recent
from hearth.store.messages.swap import remove_stage
from hearth.store.messages.tables import Tables, UnknownFormat, message_key
from hearth.store.messages.upstream import Upstream
from hearth.store.messages.writer import Item, Outcome, Writer

__all__ = ["LmdbLog", "UnknownFormat"]

_pack = message_key.pack


class LmdbLog(LogReads):
    """`MessageLog` in the directory `path`; the port explains the methods.

    Create it on the event loop, which gets all results.

    No other process may have the directory open for writing; the lock of the data directory ensures
    that. While less than `reserve_bytes` of the disk are free, `put` raises `StorageFull`, except
    for removals, which make room. `wall` returns epoch seconds.

    `sync=False` loses acknowledged messages at a power cut. It exists for the test that watches the
    order of flush and acknowledgement.
    """

    def __init__(
        self,
        path: Path,
        committed: Committed | None = None,
        *,
        wall: Callable[[], float] = time.time,
        map_size_bytes: int = 1 << 40,
        reserve_bytes: int = 256 << 20,
        sync: bool = True,
        upstream: Upstream | None = None,
    ) -> None:
        """With `upstream`, this log is a copy: each transaction is stored there first."""
        super().__init__(Tables(path, map_size_bytes, sync=sync))
        self._upstream = upstream
        remove_stage(path)
        self._compaction: asyncio.Task[None] | None = None
        self._subscribers = [] if committed is None else [committed]
        self._last_pins: dict[int, int | None] = {}
        self._recent = Recent()
        self._closed = False
        self._writer = Writer(
            self._tables, self._finish, wall=wall, reserve_bytes=reserve_bytes, upstream=upstream
        )

    # Changes

    def subscribe(self, committed: Committed) -> None:
        self._subscribers.append(committed)

    def put(self, entry: Entry) -> None:
        if self._closed:
            raise RuntimeError("the message log is closed")
        kind = entry.kind
        writes = kind in ADDITIONS or kind is Kind.UPDATE
        if (entry.value is None) is writes:
            raise ValueError("but for a create and an update, an entry has no value")
        if (low := self._writer.low) is not None and kind not in REMOVALS:
            raise low.again()
        key = _pack(entry.channel_id, entry.id)
        if writes or kind is Kind.DELETE:
            self._pending[key] = entry
        self._writer.put(key, entry)

    def require_room(self) -> None:
        if (low := self._writer.low) is not None:
            raise low.again()

    def hurry(self) -> None:
        self._writer.hurried.set()

    def _finish(self, batch: list[Item], outcome: Outcome) -> None:
        """Read these entries from the disk from now on, then report their outcome."""
        pending = self._pending
        for key, entry in batch:
            if pending.get(key) is entry:
                del pending[key]
            if entry.kind is not Kind.CREATE:
                self._last_pins.pop(entry.channel_id, None)
        self._recent.add(outcome)
        for committed in self._subscribers:
            committed(outcome)

    async def between_commits(self, work: Callable[[], int]) -> int:
        """Return the result of `work`, which runs in the writer while nothing is written."""
        return await self._writer.run(work)

    async def trim(self, before: int) -> int:
        gone = await self._writer.trim(before)
        self._recent.clear()
        if self._upstream is not None:
            await self._writer.run(self._upstream.trim)
        return gone

    async def purge(self, channel_id: int) -> int:
        # The journal has no rows for this, but `check` knows of purged channels.
        try:
            return await self._writer.purge(channel_id)
        finally:
            self._recent.clear()

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the file without the remains of deleted messages. Writing goes on meanwhile.

        No `Instant` may be open. Raises `StorageFull`, `Unusable`, OSError, lmdb.Error.
        """
        async with self._scanning:
            if self._closed:
                raise Unusable("The server is stopping.")
            self._compaction = asyncio.create_task(self._compact(reserve_bytes))
            await self._compaction

    async def _compact(self, reserve_bytes: int) -> None:
        from hearth.store.messages.compaction import compact

        await compact(self._writer, reserve_bytes, self._switch)

    async def close(self) -> None:
        if self._closed:
            return
        self._closed = True
        if self._compaction is not None:
            self._compaction.cancel()
            await asyncio.wait([self._compaction])
        await self._writer.stop()
        if self._upstream is not None:
            await asyncio.to_thread(self._upstream.close)
        await super().close()

    # Reads

    def _stored(self, keys: list[bytes]) -> list[bytes]:
        return self._recent.records(keys) or super()._stored(keys)

    async def journal(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        rows = None if entries is None else self._recent.rows(after, limit, entries)
        return await super().journal(after, limit, entries) if rows is None else rows

    def last_pin_ms(self, channel_id: int) -> int | None:
        # Each channel that is shown has it, so it is remembered until a pin changes.
        if channel_id not in self._last_pins:
            self._last_pins[channel_id] = super().last_pin_ms(channel_id)
        return self._last_pins[channel_id]

    # Health

    def queued(self) -> int:
        """Return how many messages wait for the disk."""
        return len(self._pending)

    def problem(self) -> str | None:
        """Return why the upstream store needs the operator, if it does."""
        upstream = self._upstream
        return None if upstream is None else upstream.problem()

    def away(self) -> bool:
        """Return whether messages cannot be stored elsewhere now, and are refused if that lasts."""
        upstream = self._upstream
        is_silent = upstream is not None and upstream.is_silent
        return is_silent or isinstance(self._writer.low, StorageAway)

    def confirmed(self) -> tuple[int, int]:
        """Return `Upstream.confirmed`. This log must be a copy."""
        assert self._upstream is not None
        return self._upstream.confirmed

    def refusal(self) -> str | None:
        """Return why this machine takes no new messages now; None if it does."""
        full = self._writer.low or self._writer.full
        if full is not None and not isinstance(full, StorageAway):
            return full.reason
        return None if self._closed or self._writer.is_alive() else "log stopped"

"""Keeps the history of stamps in SQL, and decides whether this data may delete in a store.

For a service without a stamp, ask `runtime.stamps.read_status()`.
"""

import asyncio
import secrets
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.operator.stamps import (
    BUCKET_STAMPS,
    BUCKET_TAKEOVER_CURSOR,
    STAMP_MARKER,
    Stamp,
    StampedStore,
    Standing,
    get_standing,
    next_stamp,
)
from hearth.core.ports.errors import StorageUnavailableError
from hearth.runtime.metadata import MetadataStore

HISTORY_SIZE = 8
"""Stamps to keep per term. A write that timed out can still arrive after a later one."""

_PINNED = -2
"""Replaces the term of a stamp that must stay in the history."""


class StampLedger:
    """The stamps that this data has written to one kind of store."""

    def __init__(self, metadata: MetadataStore, kind: str) -> None:
        self._metadata = metadata
        self._kind = kind
        self._prefix = f"{STAMP_MARKER}{kind}/"
        self._reserved = 0

    async def load(self) -> dict[int, int]:
        """Return the `StampHistory`."""
        return await self._metadata.markers(self._prefix)

    async def has_doubt(self) -> bool:
        """Return whether this data may be a copy even if it knows the latest stamp."""
        metadata = self._metadata
        if not await metadata.has_doubt():
            return False
        if self._kind != BUCKET_STAMPS or metadata.unsaved_doubt is not None:
            return True
        return not await metadata.cursor(BUCKET_TAKEOVER_CURSOR)

    async def reserve(self) -> int:
        """Return the next value, which is in the history before any store can have it."""
        latest = max(await self.load(), default=0)
        # Retries reuse it, so that an outage adds only one row, unless another node has gone on.
        if not self._reserved or self._reserved != latest:
            value = latest + 1 + secrets.randbits(32)
            await self._metadata.set_cursors({f"{self._prefix}{value}": 0})
            self._reserved = value
        return self._reserved

    async def record(self, stamp: Stamp, previous: Stamp | None = None) -> None:
        """Note that a store has accepted the reserved value. It may still return `previous`."""
        self._reserved = 0
        history = await self.load()
        if max(history, default=0) > stamp.value and not history.get(stamp.value):
            # A late write stays reserved. As the oldest of its term, it would be pruned.
            await self._metadata.set_cursors({f"{self._prefix}{stamp.value}": 0})
            return
        history[stamp.value] = stamp.term
        await self._metadata.set_cursors({f"{self._prefix}{stamp.value}": stamp.term})
        # Other terms stay, because the server may return to an earlier bucket or destination.
        kept = None if previous is None else previous.value
        outdated: list[int] = []
        # Renewals don't push out a reserved value, which a frozen coordinator may still write.
        for group in 0, stamp.term:
            values = sorted(value for value, term in history.items() if term == group)
            outdated += [value for value in values[:-HISTORY_SIZE] if value != kept]
        await self._metadata.delete_markers(self._prefix, outdated)

    async def replace_all(self) -> None:
        """Leave only a new stamp, which no earlier copy of the history has."""
        value = await self.reserve()
        await self._metadata.delete_markers(self._prefix, [*(await self.load()).keys() - {value}])

    async def pin_latest(self) -> None:
        """Keep the stamp of the store that this data leaves, whose clone may continue the term."""
        history = await self.load()
        if accepted := [value for value, term in history.items() if term]:
            await self._metadata.set_cursors({f"{self._prefix}{max(accepted)}": _PINNED})


class StoreGuard:
    """Guards a bucket or a keyspace. Every method can raise `StorageError`.

    Only the coordinator calls `verify`, `renew` and `confirm`.
    """

    def __init__(self, store: StampedStore, ledger: StampLedger) -> None:
        self.store = store
        self._ledger = ledger
        self._lock = asyncio.Lock()
        self.standing: Standing | None = None
        """The last result of `verify`, or None if the store has never responded to it."""

    async def may_delete(self) -> bool:
        """Return whether this data may delete. It writes nothing, so it works in a full bucket."""
        return not await self._ledger.has_doubt() and await self.is_current()

    async def is_current(self) -> bool:
        """Return whether this data knows the latest stamp, and no other copy has objected."""
        return await self.read_standing() is Standing.CURRENT

    async def read_standing(self) -> Standing:
        """Compare the store's stamp with the history of this data."""
        _, standing = await self._read()
        return standing

    async def verify(self) -> None:
        """Update `standing`, and stop a copy that has taken the store from this one."""
        async with self._lock:
            stamp, standing = await self._read()
            self.standing = standing
            if stamp is not None and standing is Standing.FORKED and not stamp.is_disputed:
                with suppress(StorageUnavailableError):  # The next call tries again.
                    await self.store.write_stamp(replace(stamp, is_disputed=True))

    async def renew(self) -> None:
        """If this data is current, make all its existing snapshots and copies outdated.

        Doubted data does so too. After a real move, the old machine must not delete the new files.
        """
        async with self._lock:
            stamp, standing = await self._read()
            if standing is Standing.CURRENT:
                await self._write_after(stamp)

    async def confirm(self) -> None:
        """Make this data current. Other copies can't dispute the new term."""
        async with self._lock:
            await self._write_after(None)

    async def _read(self) -> tuple[Stamp | None, Standing]:
        # In this order, the history has the stamp even if it was renewed in between.
        stamp = await self.store.read_stamp()
        while True:
            standing = get_standing(stamp, await self._ledger.load())
            if standing in (Standing.CURRENT, Standing.DISPUTED):
                return stamp, standing
            # If this process has frozen in between, the history may have dropped the stamp since.
            previous, stamp = stamp, await self.store.read_stamp()
            if stamp == previous:
                return stamp, standing

    async def _write_after(self, previous: Stamp | None) -> None:
        stamp = next_stamp(previous, await self._ledger.reserve())
        await self.store.write_stamp(stamp)
        await self._ledger.record(stamp, previous)

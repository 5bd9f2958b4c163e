"""Answers whether this data may serve, and whether it may destroy something in another service."""

import asyncio
from collections.abc import Iterable

from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.operator.stamps import (
    DataLocation,
    DataStatus,
    Standing,
    get_status,
)
from hearth.core.ports.errors import UNCONFIRMED_REASON, OutdatedDataError, StorageError
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.stamps import StampLedger, StoreGuard


class StampState:
    """The guards of the external stores that this server has, and their last renewal."""

    def __init__(self, metadata: MetadataStore, wall: float) -> None:
        self._metadata = metadata
        self.started_at = wall
        """No other copy has the tokens that this process got after this Unix time."""
        self.message_status = DataStatus(may_serve=True, may_destroy=True)
        """The last result of `update_message_status`, for reads and writes, which can't wait."""
        self.inherited_id = MAX_ID
        """Messages with greater IDs were posted through this process, so no copy needs them."""
        self._status_lock = asyncio.Lock()
        self.bucket: StoreGuard | None = None
        self.keyspace: StoreGuard | None = None
        self.database: StampLedger | None = None
        """The stamps of PostgreSQL, until this process has replaced them."""
        self.location: DataLocation | None = None
        """None in a worker, and in a cluster, whose data directories are disposable."""
        self.renewed_at: float | None = None
        """Monotonic time, or None unless this process renews the stamps."""
        self.renewed_id: int | None = None
        """The greatest ID in SQL at that time, or None if a store has failed."""

    def guards(self) -> list[StoreGuard]:
        """Return the guards that exist."""
        return [guard for guard in (self.bucket, self.keyspace) if guard is not None]

    async def update_message_status(self) -> None:
        """Read the data's status in the keyspace. Raises `StorageError`."""
        if self.keyspace is None:
            return
        async with self._status_lock:  # A slow read must not undo a confirmation.
            standing = await self.keyspace.read_standing()
            self.message_status = get_status([standing], has_doubt=await self._metadata.has_doubt())

    async def read_status(self) -> DataStatus:
        """Return the data's status in all stores, which decides for a service without a stamp."""
        has_doubt = await self._metadata.has_doubt()
        return get_status(await self._read_standings(), has_doubt=has_doubt)

    def require_servable(self) -> None:
        """Raise `OutdatedDataError` if the messages may be newer than the bans and permissions."""
        if not self.message_status.may_serve:
            raise OutdatedDataError

    def require_changeable(self, message_ids: Iterable[int]) -> None:
        """Raise `ApiError` if another copy may need one of these messages as it is.

        `Runtime.append` does this for each entry. Call it before a change that has several steps.
        """
        if self.message_status.may_destroy:
            return
        if any(id <= self.inherited_id for id in message_ids):
            raise unconfirmed_error()

    async def may_destroy_messages(self) -> bool:
        """Ask the keyspace itself before a deletion in bulk. Raises `StorageError`."""
        return self.keyspace is None or await self.keyspace.may_delete()

    async def may_be_copy(self) -> bool:
        """Return whether this data is in a new place, with evidence that its original kept running.

        It is false after an ordinary move, so it never permits a deletion.
        """
        if self.location is None or not self.location.moved_at:
            return False
        if await asyncio.to_thread(self.location.is_copy):
            return True
        return not get_status(await self._read_standings()).may_destroy

    async def _read_standings(self) -> list[Standing]:
        """Return the standing in each store, or during an outage, the last verified ones."""
        try:
            return [await guard.read_standing() for guard in self.guards()]
        except StorageError:
            return [guard.standing for guard in self.guards() if guard.standing is not None]


def unconfirmed_error() -> ApiError:
    """Return a 503, so that queued work waits for the confirmation."""
    text = (
        "This server's data is unconfirmed, so another server may need these messages. If"
        " this is the server to keep, run `hearth admin confirm-data`, and try again."
    )
    return ApiError(STORAGE_FULL, {"message": text, "reason": UNCONFIRMED_REASON})

"""Per-process state for the stamps in external stores."""

import asyncio
from collections.abc import Iterable

from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.operator.stamps import UNCONFIRMED_REASON, DataLocation, Standing
from hearth.core.ports.errors import OutdatedDataError, StorageError
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.stamps import StampLedger, StoreGuard


class StampState:
    """The guards of the external stores that this server has, and their last renewal."""

    def __init__(self, metadata: MetadataStore, wall: float) -> None:
        self._metadata = metadata
        self.started_at = wall
        """No other copy has the tokens that this process got after this Unix time."""
        self.protects_messages = False
        """The last result of `update_protection`, for the write path, which can't wait."""
        self.is_outdated = False
        """Whether `update_protection` has last found another copy's stamp in the keyspace."""
        self.inherited_id = MAX_ID
        """Messages with greater IDs were posted through this process, so no copy needs them."""
        self._protection_lock = asyncio.Lock()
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

    async def matches_messages(self) -> bool:
        """Return False if the messages may be another copy's. Raises `StorageError`."""
        return self.keyspace is None or await self.keyspace.may_delete()

    async def require_own_messages(self) -> None:
        """Raise `ApiError` unless an operator may delete messages in bulk."""
        if not await self.matches_messages():
            raise _unconfirmed_error()

    async def update_protection(self) -> None:
        """Protect the keyspace's messages, or end that. Raises `StorageError`."""
        if self.keyspace is None:
            return
        async with self._protection_lock:  # A slow read must not undo a confirmation.
            standing = await self.keyspace.read_standing()
            self.is_outdated = standing in (Standing.FORKED, Standing.FOREIGN)
            is_shared = standing is not Standing.CURRENT
            self.protects_messages = is_shared or await self._metadata.has_doubt()

    def require_current(self) -> None:
        """Raise `OutdatedDataError` if the messages may be newer than the bans and permissions."""
        if self.is_outdated:
            raise OutdatedDataError

    def require_changeable(self, message_ids: Iterable[int]) -> None:
        """Raise `ApiError` if another copy may need one of these messages as it is.

        `Runtime.append` does this for each entry. Call it before a change that has several steps.
        """
        if self.protects_messages and any(id <= self.inherited_id for id in message_ids):
            raise _unconfirmed_error()

    async def is_confirmed(self) -> bool:
        """Return whether this data may destroy or spend something in a service without a stamp."""
        return not await self._metadata.has_doubt() and await self._knows_stamps()

    async def may_be_copy(self) -> bool:
        """Return whether this data is in a new place, with evidence that its original kept running.

        It is false after an ordinary move, so it never permits a deletion. See `is_confirmed`.
        """
        if self.location is None or not self.location.moved_at:
            return False
        return await asyncio.to_thread(self.location.is_copy) or not await self._knows_stamps()

    async def _knows_stamps(self) -> bool:
        try:
            return all([await guard.is_current() for guard in self.guards()])
        except StorageError:
            return all(guard.standing in (None, Standing.CURRENT) for guard in self.guards())


def _unconfirmed_error() -> ApiError:
    """Return a 503, so that queued work waits for the confirmation."""
    text = (
        "This server's data is unconfirmed, so another server may need these messages. If"
        " this is the server to keep, run `hearth admin confirm-data`, and try again."
    )
    error = ApiError(STORAGE_FULL, {"message": text, "reason": UNCONFIRMED_REASON})
    error.__cause__ = StorageError(text, UNCONFIRMED_REASON)
    return error

"""Per-process state for the stamps in external stores."""

import asyncio

from hearth.core.operator.stamps import DataLocation, Standing
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.stamps import StampLedger, StoreGuard


class StampState:
    """The guards of the external stores that this server has, and their last renewal."""

    def __init__(self) -> None:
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
        """Return False if SQL may be older than the messages. Raises `StorageFullError`."""
        return self.keyspace is None or await self.keyspace.is_current()

    async def may_be_copy(self) -> bool:
        """Return whether this data is in a new place, and its original may still be in use.

        Ask before any effect on an external service that can't hold a stamp. It is false for the
        original, after an ordinary move, and after `confirm_data`.
        """
        if self.location is None or not self.location.moved_at:
            return False
        if await asyncio.to_thread(self.location.is_copy):
            return True
        try:
            return not all([await guard.is_current() for guard in self.guards()])
        except StorageFullError:
            return any(guard.standing not in (None, Standing.CURRENT) for guard in self.guards())

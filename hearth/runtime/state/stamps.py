"""Per-process state for the stamps in external stores."""

from hearth.runtime.stamps import StoreGuard


class StampState:
    """The guards of the external stores that this server has, and their last renewal."""

    def __init__(self) -> None:
        self.bucket: StoreGuard | None = None
        self.keyspace: StoreGuard | None = None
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

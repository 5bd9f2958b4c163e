"""The leader's state for imported authors and claims."""

import asyncio
from weakref import WeakValueDictionary


class ClaimsRuntime:
    """Locks and signals for imported authors and the claims on them."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        """Held while authors and claims are read and changed, which only their guild's leader does.

        Take an aggregate's lock before it.
        """
        self._write_locks: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
        self.sweep_lock = asyncio.Lock()
        """Held while messages are moved to their new authors."""
        self.wakeup = asyncio.Event()
        """Set when messages have to move."""

    def write_lock(self, guild_id: int) -> asyncio.Lock:
        """Return the lock that an import holds while it writes a page of a guild's messages."""
        return self._write_locks.setdefault(guild_id, asyncio.Lock())

"""The state of the work on imported authors, in the process that owns the homes."""

import asyncio
from weakref import WeakValueDictionary


class Claiming:
    """Locks and signals for imported authors and the claims on them."""

    def __init__(self) -> None:
        self.rows = asyncio.Lock()
        """Held while authors and claims are read and changed. Take a home's lock before it."""
        self._writing: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
        self.sweeping = asyncio.Lock()
        """Held while messages are moved to their new authors."""
        self.waiting = asyncio.Event()
        """Set when messages have to move."""

    def writing(self, guild_id: int) -> asyncio.Lock:
        """Return the lock that an import holds while it writes a page of a guild's messages."""
        return self._writing.setdefault(guild_id, asyncio.Lock())

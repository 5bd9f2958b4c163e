"""Per-process state for polling feeds."""

import asyncio
from weakref import WeakValueDictionary

from hearth.core.caches import BoundedDict
from hearth.core.messages.previews.ports import WebFetcher

MAX_CONCURRENT_CHECKS, MAX_CONCURRENT_PER_GUILD, MAX_CONCURRENT_PER_HOST = 8, 2, 2

MAX_CACHED_HOSTS = 1000


class FeedState:
    """The running checks, and the limits that keep them polite."""

    def __init__(self) -> None:
        self.web: WebFetcher | None = None
        """None while link previews are off."""
        self.wakeup = asyncio.Event()
        self.checks: dict[int, asyncio.Task[None]] = {}
        """The running and waiting checks, by feed."""
        self.slots = asyncio.Semaphore(MAX_CONCURRENT_CHECKS)
        self.busy_hosts = BoundedDict[str, float](MAX_CACHED_HOSTS)
        """The monotonic time until which each host has asked to be left alone."""
        self._host_slots = WeakValueDictionary[str, asyncio.Semaphore]()
        self._guild_slots = WeakValueDictionary[int, asyncio.Semaphore]()

    def guild_slots(self, guild_id: int) -> asyncio.Semaphore:
        """Return the semaphore that limits the checks of one guild."""
        return self._guild_slots.setdefault(guild_id, asyncio.Semaphore(MAX_CONCURRENT_PER_GUILD))

    def host_slots(self, host: str) -> asyncio.Semaphore:
        """Return the semaphore that limits the checks of one host."""
        return self._host_slots.setdefault(host, asyncio.Semaphore(MAX_CONCURRENT_PER_HOST))

"""Per-process state for polling feeds."""

import asyncio
from weakref import WeakValueDictionary

from hearth.core.caches import BoundedDict, ByteCache
from hearth.core.messages.previews.ports import WebFetcher
from hearth.core.webhooks.feeds.pace import HostQueue

MAX_CONCURRENT_CHECKS, MAX_CONCURRENT_PER_GUILD, MAX_CONCURRENT_PER_HOST = 8, 2, 2

MAX_CACHED_HOSTS = 1000

PREVIEW_CACHE_BYTES = 16 << 20


class FeedState:
    """The running checks, and the limits that keep them polite."""

    def __init__(self) -> None:
        self.web: WebFetcher | None = None
        """None while link previews are off."""
        self.wakeup = asyncio.Event()
        self.checks: dict[int, asyncio.Task[None]] = {}
        """The running and waiting checks, by feed."""
        self.slots = asyncio.Semaphore(MAX_CONCURRENT_CHECKS)
        self.host_queues = BoundedDict[str, HostQueue](MAX_CACHED_HOSTS)
        """In the coordinator, the hosts that have a pace or have asked for a pause."""
        self.previewed = ByteCache(PREVIEW_CACHE_BYTES)
        """The responses of recent previews, by guild and URL."""
        self._row_locks = WeakValueDictionary[int, asyncio.Lock]()
        self._host_slots = WeakValueDictionary[str, asyncio.Semaphore]()
        self._guild_slots = WeakValueDictionary[int, asyncio.Semaphore]()

    def row_lock(self, feed_id: int) -> asyncio.Lock:
        """Return the lock that keeps a check from overwriting a manager's change to its feed."""
        return self._row_locks.setdefault(feed_id, asyncio.Lock())

    def guild_slots(self, guild_id: int) -> asyncio.Semaphore:
        """Return the semaphore that limits the checks of one guild."""
        return self._guild_slots.setdefault(guild_id, asyncio.Semaphore(MAX_CONCURRENT_PER_GUILD))

    def host_slots(self, host: str) -> asyncio.Semaphore:
        """Return the semaphore that limits the checks of one host."""
        return self._host_slots.setdefault(host, asyncio.Semaphore(MAX_CONCURRENT_PER_HOST))

"""Long-window counters, and the job that persists them in a shared cache.

Calls only touch memory, and the job saves changes in the background. A cluster uses
`shared_counters.py` instead.

All counters are rewritten after any failure, so Valkey needs no persistence and replicas may lag. A
new leader's first calls run before the saved counts are merged in.
"""

import asyncio
import json
import logging
from collections.abc import Callable
from contextlib import suppress
from itertools import islice
from typing import Any, Protocol, TypeVar, cast

from hearth.core.counters import CounterKey, CounterTable, CounterValue
from hearth.core.ports.cache import CacheEntry, SharedCache
from hearth.core.ports.clock import Clock
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.rate_limits import Quota
from hearth.core.users.auth.throttle import LoginThrottle

T = TypeVar("T")

logger = logging.getLogger(__name__)

CACHE_GROUP = "counters"

SAVE_INTERVAL_S = 0.5
"""Seconds between saves. A crash loses the counts since the last one."""

FINAL_SAVE_TIMEOUT_S = 1.0
"""Timeout for the final save on shutdown."""

BATCH_SIZE = 100
"""How many counters are saved per event loop iteration."""


class SharedCounts(Protocol):
    """The counts that all leaders of a cluster change."""

    async def update(self, table: CounterTable, key: CounterKey, change: Callable[[], T]) -> T:
        """Implement `PersistentCounters.update`."""
        ...


class SharedRequestRates(Protocol):
    """Users' request rates, summed over the leaders of a cluster."""

    def retry_after(self, key: int, now: float) -> float:
        """Return the seconds that a user has to wait, or 0."""
        ...

    def record(self, key: int, used: int, limit: int, began: float) -> None:
        """Count a request, which is number `used` in a window of this leader."""
        ...


class PersistentCounters:
    """All of a server's persistent counters.

    Any leader can count `failures`, `letters` and `previews`, so they change only through the
    methods here. The others belong to an aggregate's leader, which uses their tables directly.
    """

    def __init__(self) -> None:
        self.failures = LoginThrottle()
        """Failed logins, and registrations per address."""
        self.uploads = Quota()
        """Uploaded bytes per user."""
        self.letters = Quota()
        """Emails to each user and to each address."""
        self.previews = Quota()
        """Fetched pages per author and per host."""
        self.slow_mode = Quota()
        """Messages by channel and author."""
        self.calls = Quota()
        """Calls under rate limits with long windows."""
        self.shared: SharedCounts | None = None
        self.request_totals: SharedRequestRates | None = None

    async def update(self, table: CounterTable, key: CounterKey, change: Callable[[], T]) -> T:
        """Run `change` atomically across all leaders. It may touch only `key`, and may be rerun."""
        return change() if self.shared is None else await self.shared.update(table, key, change)

    async def use(self, quota: Quota, key: CounterKey, limit: int, now: float) -> float:
        """Count one use of an hourly quota and return 0, or return the seconds to wait."""
        return await self.update(quota, key, lambda: quota.use(key, 1, limit, now))

    async def attempt(self, key: CounterKey, free: int, now: float) -> float:
        """Count an attempt as a failure and return 0, or return the seconds to wait."""

        def record() -> float:
            if not (wait_s := self.failures.retry_after(key, now)):
                self.failures.record_attempt(key, free, now)
            return wait_s

        return await self.update(self.failures, key, record)

    async def retry_after(self, key: CounterKey, now: float) -> float:
        """Return the seconds until the next attempt is allowed."""
        return await self.update(self.failures, key, lambda: self.failures.retry_after(key, now))

    async def refund_attempt(self, key: CounterKey) -> None:
        """Remove the last attempt from the failures."""
        await self.update(self.failures, key, lambda: self.failures.refund(key))

    async def reset_failures(self, key: CounterKey) -> None:
        """Forget all failures of a key."""
        await self.update(self.failures, key, lambda: self.failures.reset(key))

    def by_wire_name(self) -> dict[str, CounterTable]:
        """Return the counters by the names under which they are stored."""
        return {
            "failures": self.failures,
            "uploads": self.uploads,
            "letters": self.letters,
            "previews": self.previews,
            "slow_mode": self.slow_mode,
            "calls": self.calls,
        }


class CounterSaver:
    """Loads the counts of earlier processes once, and saves each change."""

    def __init__(self, counters: PersistentCounters, cache: SharedCache, clock: Clock) -> None:
        self._tables = counters.by_wire_name()
        self._cache = cache
        self._clock = clock
        self._is_loaded = False
        self.last_error = ""
        """Why the last save failed. Empty if it succeeded."""
        for table in self._tables.values():
            table.changed = set(table.rows)

    async def run(self) -> None:
        """Save until canceled, and once more then."""
        try:
            while True:
                await self.save()
                await asyncio.sleep(SAVE_INTERVAL_S)
        finally:
            with suppress(TimeoutError):
                async with asyncio.timeout(FINAL_SAVE_TIMEOUT_S):
                    await self.save()

    async def save(self) -> None:
        """Sync the shared cache. If it is unavailable, a later call catches up."""
        try:
            await self._cache.put(CACHE_GROUP, ())
            if not self._is_loaded:
                await self._load()
            for name, table in self._tables.items():
                await self._save(name, table)
        except StorageUnavailableError as error:
            if str(error) != self.last_error:
                logger.warning("counters are only in memory reason=%s", error)
            self.last_error = str(error)
        else:
            if self.last_error:
                logger.info("counter storage recovered")
            self.last_error = ""

    async def _load(self) -> None:
        loaded: dict[tuple[str, CounterKey], CounterValue] = {}
        offset_s = self._clock.wall() - self._clock.now()
        async for page in self._cache.scan(CACHE_GROUP):
            for name, key, amount, ends, until, *_ in map(json.loads, page):
                if name in self._tables:  # A newer version may have more counters.
                    loaded[name, _decode_key(key)] = CounterValue(
                        amount, ends - offset_s, until - offset_s
                    )
        # Merge in one step, so a failure cannot add a count twice.
        now = self._clock.now()
        for (name, key), count in loaded.items():
            self._tables[name].merge(key, count, now)
        self._is_loaded = True
        logger.info("counters loaded count=%d", len(loaded))

    async def _save(self, name: str, table: CounterTable) -> None:
        assert table.changed is not None
        if self.last_error:  # The shared cache may have lost everything.
            table.changed.update(table.rows)
        waiting = iter(list(table.changed))
        while keys := list(islice(waiting, BATCH_SIZE)):
            table.changed.difference_update(keys)
            try:
                await self._cache.put(CACHE_GROUP, [self._to_entry(name, key) for key in keys])
            except BaseException:
                table.changed.update(keys)
                raise

    def _to_entry(self, table: str, key: CounterKey) -> CacheEntry:
        """Convert a counter to its stored form, which uses Unix timestamps."""
        now, name = self._clock.now(), json.dumps([table, key]).encode()
        count = self._tables[table].get(key, now)
        if count is None:
            return CacheEntry(name)
        offset_s = self._clock.wall() - now
        value = [table, key, count.amount, count.ends + offset_s, count.until + offset_s]
        return CacheEntry(name, json.dumps(value).encode(), count.ends - now)


def _decode_key(stored: Any) -> CounterKey:
    return tuple(cast("list[Any]", stored)) if isinstance(stored, list) else stored

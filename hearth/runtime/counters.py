"""Long-window counters, which hold across restarts and leaders. Without Valkey, each counts alone.

- `PartitionCounters` saves the counts that only one process makes, in the background.
- `AtomicCounters` shares rare counts that any leader of a cluster can make, such as failed logins.
- `RequestTotals` sums each user's request rate, which is too frequent to wait for the broker.
"""

import asyncio
import logging
import zlib
from collections.abc import Callable, Iterable, Sequence, Set
from contextlib import suppress
from itertools import islice
from typing import TypeVar
from weakref import WeakValueDictionary

import msgspec

from hearth.core.cluster.partitions import PARTITIONS, PartitionGrant, partition_of
from hearth.core.counters import CounterKey, CounterTable, CounterValue
from hearth.core.ports.broker import Broker, Increment
from hearth.core.ports.cache import CacheEntry, SharedCache
from hearth.core.ports.clock import Clock
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.rate_limits import Quota
from hearth.core.users.auth.throttle import LoginThrottle
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.periodic import supervise

T = TypeVar("T")

logger = logging.getLogger(__name__)

CACHE_GROUP = "counters"

STANDALONE_GROUP = "counts"
"""One machine's group. After a rollback, it parses every value in `CACHE_GROUP` as JSON."""

SAVE_INTERVAL_S = 0.5
"""Seconds between saves. A crash loses the counts since the last one."""

FINAL_SAVE_TIMEOUT_S = 1.0
"""Timeout for the final save on shutdown."""

BATCH_SIZE = 32
"""How many partitions are saved per request."""

RETRY_DELAY_S = 2.0
"""How long calls bypass a broker that has failed."""

REPORT_INTERVAL_S = 0.1
"""How often a leader adds its busy users' requests to their totals."""

_SAVED_AT = "saved_at"
"""The name of a row that holds the time of a save."""

_encode = msgspec.msgpack.encode
_decode_rows = msgspec.msgpack.Decoder(list[tuple[str, CounterKey, CounterValue]]).decode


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
        """Calls under rate limits with long windows, and dice rolls."""
        self.shared: AtomicCounters | None = None
        self.request_totals: RequestTotals | None = None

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


def _shift(count: CounterValue, offset_s: float) -> CounterValue:
    """Convert between monotonic and Unix time."""
    return CounterValue(count.amount, count.ends + offset_s, count.until and count.until + offset_s)


class AtomicCounters:
    """Changes counts in the broker by compare-and-set. The local tables are the fallback."""

    def __init__(self, counters: PersistentCounters, broker: Broker, clock: Clock) -> None:
        self._names = {table: name for name, table in counters.by_wire_name().items()}
        self._broker, self._clock = broker, clock
        self._locks = WeakValueDictionary[bytes, asyncio.Lock]()
        self._retry_at = 0.0

    async def update(self, table: CounterTable, key: CounterKey, change: Callable[[], T]) -> T:
        """Implement `PersistentCounters.update`."""
        name, clock = _encode((self._names[table], key)), self._clock
        async with self._locks.setdefault(name, asyncio.Lock()):
            while clock.now() >= self._retry_at:
                before = table.get(key, clock.now())
                try:
                    [stored] = await self._broker.get(CACHE_GROUP, [name])
                    now = clock.now()
                    offset_s = clock.wall() - now
                    if stored is not None:  # Otherwise the local count outlives an emptied broker.
                        count = msgspec.msgpack.decode(stored, type=CounterValue | None)
                        before = count and _shift(count, -offset_s)
                        table.put(key, before)
                    result = change()
                    after = table.rows.get(key)
                    if (latest := after or before) is None or after == before:
                        return result
                    # A reset leaves a tombstone, which overrides other leaders' local counts.
                    value = _encode(after and _shift(after, offset_s))
                    entry = CacheEntry(name, value, latest.ends - now)
                    if await self._broker.compare_and_set(CACHE_GROUP, stored, entry):
                        return result
                except StorageUnavailableError:
                    self._retry_at = clock.now() + RETRY_DELAY_S
                table.put(key, before)
            return change()


class PartitionCounters:
    """Saves each partition's counts as one value, which its next leader loads.

    All are rewritten after any failure, so Valkey needs no persistence and replicas may lag. A
    cluster passes `aggregate_id_of`, which maps channels. One machine saves all of its tables.
    """

    def __init__(
        self,
        counters: PersistentCounters,
        cache: Broker | SharedCache,
        clock: Clock,
        led: LedPartitions,
        aggregate_id_of: Callable[[int], int | None] | None = None,
    ) -> None:
        self._cache, self._clock, self._led = cache, clock, led
        self._aggregate_id_of = aggregate_id_of
        self._group = CACHE_GROUP if aggregate_id_of else STANDALONE_GROUP
        tables = counters.by_wire_name()
        names = ("uploads", "slow_mode", "calls") if aggregate_id_of else tables
        self._tables = {name: tables[name] for name in names}
        for table in self._tables.values():
            table.changed = set(table.rows)
        self._keys: dict[int, set[tuple[str, CounterKey]]] = {}
        self._unloaded = set(led.epochs)
        self._unsaved: set[int] = set()
        self._lock = asyncio.Lock()
        self.last_error = ""
        """Why the last sync failed. Empty if it succeeded."""
        led.acquiring.append(self._acquire)
        led.releasing.append(lambda partitions: self.sync())
        led.released.append(self._forget)

    async def run(self) -> None:
        """Sync until canceled, and once more then."""
        try:
            await supervise("counters", self.sync, SAVE_INTERVAL_S)
        finally:
            with suppress(TimeoutError):
                async with asyncio.timeout(FINAL_SAVE_TIMEOUT_S):
                    await self.sync()

    async def sync(self) -> None:
        """Load new partitions and save changed ones. After an outage, a later call catches up."""
        async with self._lock:
            try:
                await self._load()
                await self._save()
            except StorageUnavailableError as error:
                if not self.last_error:
                    logger.warning("counters are only in memory reason=%s", error)
                self.last_error = str(error)
                self._unsaved.update(self._keys)  # The broker may have lost everything.
            else:
                if self.last_error:
                    logger.info("counter storage recovered")
                self.last_error = ""

    async def _acquire(self, grants: Sequence[PartitionGrant]) -> None:
        self._unloaded.update(grant.partition for grant in grants)
        await self.sync()

    def _forget(self, partitions: Set[int]) -> None:
        self._unloaded -= partitions
        self._unsaved -= partitions
        for partition in partitions:
            for name, key in self._keys.pop(partition, ()):
                self._tables[name].rows.pop(key, None)

    async def _load(self) -> None:
        partitions, clock = list(self._unloaded), self._clock
        values = await self._cache.get(self._group, [b"%d" % number for number in partitions])
        for partition, value in zip(partitions, values, strict=True):
            rows = _decode_rows(value) if value else []
            saved_at = max((count.ends for name, _, count in rows if name == _SAVED_AT), default=0)
            # A clock that was set back since then must not prolong lockouts and slow mode.
            wall = max(clock.wall(), saved_at)
            for name, key, count in rows:
                if name in self._tables and partition in self._unloaded:
                    now = clock.now()
                    self._tables[name].merge(key, _shift(count, now - wall), now)
                    self._keys.setdefault(partition, set()).add((name, key))
        self._unloaded.difference_update(partitions)
        if any(values):
            logger.info("counters loaded count=%d", sum(map(len, self._keys.values())))

    async def _save(self) -> None:
        for name, table in self._tables.items():
            while table.changed:
                key = table.changed.pop()
                partition = self._partition_of(key)
                if partition in self._led.epochs:
                    self._keys.setdefault(partition, set()).add((name, key))
                    self._unsaved.add(partition)
        if not self._unsaved:  # A no-op write notices an outage.
            await self._cache.put(self._group, [CacheEntry(b"")])
        while batch := [*islice(self._unsaved, BATCH_SIZE)]:
            await self._cache.put(self._group, [*map(self._to_entry, batch)])
            self._unsaved.difference_update(batch)

    def _partition_of(self, key: CounterKey) -> int:
        """Return the partition of a key: a user, (channel, user), or (bucket, major, user)."""
        if self._aggregate_id_of is None:  # Nothing moves, so hashing can keep all values small.
            return zlib.crc32(_encode(key)) % PARTITIONS
        major = key[-2] if isinstance(key, tuple) else key
        target_id = abs(major) if isinstance(major, int) else 0
        return partition_of(self._aggregate_id_of(target_id) or target_id)

    def _to_entry(self, partition: int) -> CacheEntry:
        now, wall = self._clock.now(), self._clock.wall()
        rows = [
            (name, key, _shift(count, wall - now))
            for name, key in self._keys[partition]
            if (count := self._tables[name].get(key, now)) is not None
        ]
        self._keys[partition] = {(name, key) for name, key, _ in rows}
        ends = max((count.ends for _, _, count in rows), default=wall)
        rows.append((_SAVED_AT, 0, CounterValue(0, wall)))
        return CacheEntry(b"%d" % partition, _encode(rows), ends - wall)


class RequestTotals:
    """Sums users' requests over all leaders, and blocks a user until any excess is paid off.

    Most users never reach the broker: together, the leaders ignore a quarter of the limit.
    """

    def __init__(self, broker: Broker, clock: Clock, count_leaders: Callable[[], int]) -> None:
        self._broker, self._clock, self._count_leaders = broker, clock, count_leaders
        self._limit = self._leaders = 1
        self._windows: dict[int, float] = {}
        """When each busy user's current window began."""
        self._unreported: dict[int, int] = {}
        self._blocked: dict[int, float] = {}

    def retry_after(self, key: int, now: float) -> float:
        """Return the seconds that a user has to wait, or 0."""
        return max(0.0, self._blocked.get(key, 0.0) - now)

    def record(self, key: int, used: int, limit: int, began: float) -> None:
        """Count a request, which is number `used` in a window of this leader."""
        if self._leaders > 1 and 4 * used * self._leaders > limit:
            new = 1 if self._windows.get(key) == began else used
            self._unreported[key] = self._unreported.get(key, 0) + new
            self._windows[key], self._limit = began, limit

    async def run(self) -> None:
        """Report until canceled."""
        await supervise("request-totals", self.report, REPORT_INTERVAL_S, delay_s=REPORT_INTERVAL_S)

    async def report(self) -> None:
        """Add the new requests, and read the totals of all busy users."""
        now, windows = self._clock.now(), self._windows
        self._leaders = self._count_leaders()
        amounts, self._unreported = self._unreported, {}
        self._windows = _later_than(now - 1.0, windows.items())
        self._blocked = _later_than(now, self._blocked.items())
        # Reports are late, so a full second could merge two bursts that are a second apart.
        ttl_s = 1.0 - REPORT_INTERVAL_S
        increments = [Increment(b"%d" % key, amounts.get(key, 0), ttl_s) for key in windows]
        totals = await self._broker.increment("requests", increments)
        for (key, began), total in zip(windows.items(), totals, strict=True):
            if total >= self._limit:
                self._blocked[key] = max(self._blocked.get(key, 0.0), began + total / self._limit)


def _later_than(moment: float, times: Iterable[tuple[int, float]]) -> dict[int, float]:
    return {key: time for key, time in times if time > moment}

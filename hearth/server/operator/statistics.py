"""Samples server-wide statistics every minute for the console's graphs."""

import asyncio
import re
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import NamedTuple

from hearth.core.cluster.status import ClusterStatus
from hearth.core.errors import ApiError
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.operator.maintenance import StatisticsSample
from hearth.core.operator.statistics import StatisticsHistory
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.store.free_space import free_bytes

MINUTE_S = 60.0

SAVE_INTERVAL_MINUTES = 10
"""A crash loses at most this many minutes of samples."""

METRICS_TIMEOUT_S = 5.0
"""Timeout for collecting all workers' metrics."""

CACHE_TTL_S = 2.0
"""How long the current sample is reused."""

_METRIC = re.compile(
    r"^hearth_(processor_seconds_total|resident_bytes|loop_lag(?:_minute)?_seconds) (\S+)$",
    re.MULTILINE,
)


class CounterReading(NamedTuple):
    """Cumulative counters at a monotonic time."""

    now: float
    processor_s: float
    messages: int


class StatisticsCollector:
    """Collects statistics. `report` returns the metrics of all workers."""

    def __init__(
        self,
        runtime: Runtime,
        report: Callable[[], Awaitable[str]],
        cluster_status: Callable[[], Awaitable[ClusterStatus]] | None = None,
    ) -> None:
        self._cluster_status = cluster_status
        self._messages_by_node: dict[str, int] = {}
        self._runtime, self._report = runtime, report
        self._history = StatisticsHistory()
        self._loaded = False
        self._messages = 0
        self._totals: deque[CounterReading] = deque(maxlen=2)
        """The totals at the last two measurements."""
        self._cached: tuple[float, StatisticsSample | None] = -CACHE_TTL_S, None
        self._lock = asyncio.Lock()
        runtime.before_batch_hooks.append(self._count_messages)

    async def run(self) -> None:
        """Measure each minute until canceled."""
        await self._measure(keep=True)
        minutes = 0

        async def sample() -> None:
            nonlocal minutes
            # Sample mid-minute, so that a late sample still lands in the right minute.
            delay_s = (MINUTE_S / 2 - self._runtime.clock.wall()) % MINUTE_S
            await asyncio.sleep(delay_s + (MINUTE_S if delay_s < MINUTE_S / 2 else 0))
            await self.add_minute()
            minutes += 1
            if minutes >= SAVE_INTERVAL_MINUTES:
                await self.save()
                minutes = 0

        # The step does its own waiting, and a backoff would make it skip minutes.
        await supervise("statistics", sample, 0.0, backoff=Backoff(0.0, 0.0))

    async def add_minute(self) -> None:
        """Add the statistics since the last minute to the history."""
        await self._load()
        if (minute := await self._measure(keep=True)) is not None:
            self._history.add(minute, self._runtime.clock.wall())

    async def save(self) -> None:
        """Store new samples. They stay in memory while the disk is full or the database is down."""
        history = self._history
        if keys := set(history.unsaved):
            with suppress(ApiError):
                await self._runtime.write([history.rows[key] for key in keys])
                history.unsaved -= keys

    async def get_series(
        self, step_s: int
    ) -> tuple[StatisticsSample | None, list[StatisticsSample]]:
        """Return the current sample, and the history at one resolution."""
        await self._load()
        clock = self._runtime.clock
        if clock.now() - self._cached[0] >= CACHE_TTL_S:
            self._cached = clock.now(), await self._measure(keep=False)
        return self._cached[1], self._history.series(step_s, clock.wall())

    async def _load(self) -> None:
        async with self._lock:
            if not self._loaded:
                rows = await self._runtime.metadata.statistics_samples()
                self._history.rows = {(row.step_s, row.slot): row for row in rows}
                self._loaded = True

    def _count_messages(self, results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        for entry, error in results:
            if entry.kind is EntryKind.CREATE and error is None:
                self._messages += 1

    async def _poll_other_leaders(self) -> int:
        """Count their new messages, and return how many users are in their calls."""
        if self._cluster_status is None:
            return 0
        status, in_voice = await self._cluster_status(), 0
        for node in status.nodes:
            if node.work is not None and node.name != status.name:
                total = node.work.messages
                before = self._messages_by_node.get(node.name, total)
                self._messages += total - before if total >= before else total  # It has restarted.
                self._messages_by_node[node.name] = total
                in_voice += node.work.in_voice
        return in_voice

    async def _measure(self, *, keep: bool) -> StatisticsSample | None:
        """Return the statistics for a minute, or None if a worker does not respond.

        With `keep`, they count from the last kept measurement, otherwise from the one before it.
        """
        runtime, data = self._runtime, self._runtime.settings.data
        try:
            async with asyncio.timeout(METRICS_TIMEOUT_S):
                text = await self._report()
                in_voice = count_in_voice(runtime) + await self._poll_other_leaders()
                free = 0 if data is None else await asyncio.to_thread(free_bytes, data)
        except (TimeoutError, OSError):
            return None
        metrics = Counter({name: float(value) for name, value in _METRIC.findall(text)})
        totals = CounterReading(
            runtime.clock.now(), metrics["processor_seconds_total"], self._messages
        )
        since = self._totals[-1 if keep else 0] if self._totals else totals
        if keep:
            self._totals.append(totals)
        seconds = max(totals.now - since.now, 1.0)
        media = (
            health.resident_bytes for health in runtime.voice.health() if health.process.isdecimal()
        )
        lag_s = metrics["loop_lag_minute_seconds" if keep else "loop_lag_seconds"]
        return StatisticsSample(
            online=runtime.presence.count_people(),
            messages=round((totals.messages - since.messages) * MINUTE_S / max(seconds, MINUTE_S)),
            in_voice=in_voice,
            # The sum falls when a worker is replaced.
            busy_permille=round(max(totals.processor_s - since.processor_s, 0) * 1000 / seconds),
            memory_bytes=int(metrics["resident_bytes"]) + sum(media),
            free_bytes=free,
            lag_ms=round(lag_s * 1000),
        )


def count_in_voice(runtime: Runtime) -> int:
    """Return the number of users in the calls of this leader's guilds and DMs."""
    in_voice = 0
    for aggregate in runtime.aggregates.values():
        if aggregate.snapshot is not None:
            in_voice += len(aggregate.snapshot.voice_states)
    return in_voice

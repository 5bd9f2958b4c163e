"""Notices when the clock jumps, and shares its history with all processes."""

import asyncio
import logging
from collections.abc import Callable
from math import inf
from typing import Protocol

from hearth.core.clock_history import TOLERANCE_MS, ClockHistory, Gap
from hearth.core.ids import SnowflakeGenerator, created_ms, set_corrections
from hearth.core.messages.models import message_json
from hearth.core.ports.clock import Clock
from hearth.runtime import checked_clock
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.expiry_clock import MAX_SKEW_MS, ExpiryClock
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.partitions import LedPartitions

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 5.0

CLUSTER_DELAY_S = 60.0
"""A node whose own clock is wrong loses its partitions sooner, and so never stores its jump."""

_CURSOR = "clock-history"


class Host(Protocol):
    """The parts of the runtime that the watch needs."""

    aggregates: dict[int, Aggregate]
    clock: Clock
    expiry_clock: ExpiryClock
    has_peers: bool
    ids: SnowflakeGenerator
    is_leader: bool
    metadata: MetadataStore
    partitions: LedPartitions

    def wall_ms(self) -> int:
        """Return the time in epoch milliseconds."""
        ...


class ClockWatch:
    """Leaders notice jumps and store them. Workers only read what is stored."""

    def __init__(self, runtime: Host) -> None:
        self._runtime = runtime
        self.history = ClockHistory()
        self.min_ms: float = -inf
        self.max_ms: float = inf
        """A time outside these limits needs a `check` before it goes into an ID."""
        self.jumped = asyncio.Event()
        """Set when there is something to store."""
        self.corrected = asyncio.Event()
        """Set when the stored corrections have changed, so that deadlines must move."""
        self.on_corrected: Callable[[], None] = lambda: None
        self._stored = self.history
        self._offset_ms: int | None = None
        """The wall clock minus the monotonic one. None in a process that doesn't watch."""
        self._changed_at = 0.0

    @property
    def is_stored(self) -> bool:
        """Whether all processes get the corrections that this one uses."""
        return self.history.corrections == self._stored.corrections

    async def start(self, greatest_id: int) -> None:
        """Compare the clock with the last time that a previous run knew. Call it in a leader."""
        runtime = self._runtime
        self._stored = await load_history(runtime.metadata)
        self._use(self._stored)
        known_ms = await runtime.metadata.cursor(checked_clock.CURSOR)
        # A much greater ID is left from an earlier fault, which `starting_id` has judged.
        if created_ms(greatest_id) <= known_ms + checked_clock.MAX_UNSAVED_S * 1000:
            runtime.ids.advance(greatest_id)
        if runtime.ids.last:
            known_ms = max(known_ms, created_ms(runtime.ids.last))
        wall_ms = runtime.wall_ms()
        self._compare(known_ms, wall_ms, is_restart=True)
        self._follow(wall_ms)
        self._changed_at = -inf  # A node doesn't start with a wrong clock.

    def check(self) -> None:
        """Notice a jump since the last call, or IDs that another leader has left in the future."""
        runtime = self._runtime
        if self._offset_ms is None:
            return
        wall_ms = runtime.wall_ms()
        if runtime.partitions.epochs:
            expected_ms = self._offset_ms + int(runtime.clock.now() * 1000)
            self._compare(expected_ms, wall_ms, is_restart=False)
            newest_ms = created_ms(runtime.ids.last)
            self._compare(max(newest_ms, wall_ms), wall_ms, is_restart=False)
        self._follow(wall_ms)

    async def sync(self) -> None:
        """Adopt what another process has stored, or else store what this one has noticed."""
        runtime = self._runtime
        if not runtime.is_leader or runtime.has_peers:
            stored = await load_history(runtime.metadata)
            has_stepped_down = not runtime.partitions.epochs and self._changed_at > -inf
            if stored != self._stored or has_stepped_down:
                self._use(stored)
                self._set_stored(stored)
        self.check()
        if not runtime.has_peers or runtime.clock.now() >= self._changed_at + CLUSTER_DELAY_S:
            await self._save()

    async def stop(self, *, is_serving: bool) -> None:
        """Store the time, from which the next start measures a correction."""
        self.check()
        if not self._runtime.has_peers and (is_serving or not self.is_stored):
            await self._save(with_time=True)

    def _follow(self, wall_ms: int) -> None:
        self._offset_ms = wall_ms - int(self._runtime.clock.now() * 1000)
        self.min_ms = wall_ms - TOLERANCE_MS // 2
        self.max_ms = wall_ms + TOLERANCE_MS // 2

    def _compare(self, expected_ms: int, wall_ms: int, *, is_restart: bool) -> None:
        runtime = self._runtime
        if abs(wall_ms - expected_ms) <= TOLERANCE_MS:
            return
        if wall_ms > expected_ms:
            history = self.history.with_gap(Gap(expected_ms, wall_ms), is_restart=is_restart)
        else:
            from_ms = max(expected_ms, created_ms(runtime.ids.last))
            # Other leaders make IDs of the right time until they learn of the correction.
            margin_ms = int(2000 * CLUSTER_DELAY_S) if runtime.has_peers else 0
            margin_ms = min(margin_ms, from_ms - wall_ms)
            history = self.history.with_step_back(from_ms, wall_ms, margin_ms)
            is_behind = runtime.expiry_clock.skew_ms() < -MAX_SKEW_MS
            if is_behind and not history.corrections[-1].is_final:
                return  # An alert asks the operator whether this time is right.
            logger.warning("the clock was set back seconds=%d", (from_ms - wall_ms) // 1000)
        self._use(history)
        self._changed_at = runtime.clock.now()
        self.jumped.set()

    def _use(self, history: ClockHistory) -> None:
        is_changed = history.corrections != self.history.corrections
        self.history = history
        set_corrections(history.corrections)
        if is_changed:
            message_json.cache_clear()
            for aggregate in self._runtime.aggregates.values():
                aggregate.mark_cache_stale()
            self.on_corrected()

    def _set_stored(self, history: ClockHistory) -> None:
        if history.corrections != self._stored.corrections:
            self.corrected.set()
        self._stored = history

    async def _save(self, *, with_time: bool = False) -> None:
        history = self.history
        if history == self._stored and not with_time:
            return
        numbers = history.to_numbers()
        cursors = {f"{_CURSOR}:{index}": number for index, number in enumerate(numbers)}
        # With an older time, the next start would find the same jump again.
        cursors |= {_CURSOR: len(numbers), checked_clock.CURSOR: self._runtime.wall_ms()}
        await self._runtime.metadata.set_cursors(cursors)
        self._set_stored(history)


async def load_history(metadata: MetadataStore) -> ClockHistory:
    """Return the stored history."""
    count = await metadata.cursor(_CURSOR)
    while count:
        names = [f"{_CURSOR}:{index}" for index in range(count)]
        stored = await metadata.cursors([_CURSOR, *names])
        if stored[_CURSOR] == count:
            return ClockHistory.from_numbers([stored[name] for name in names])
        count = stored[_CURSOR]
    return ClockHistory()

"""Delivers each entry of the followed topics once and in order, or reports that some are lost.

Pub/sub is the fast path. Whenever it skips an offset or loses its connection, the topic is
*synced*: subscribed again, and read from its stream. Topics are synced together, in rounds. If the
broker has lost a stream, the topic is repaired, and continues in the new generation.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import filterfalse, islice
from math import inf
from typing import NamedTuple, Protocol

from hearth.core.batches import batched
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Broker, Position, Topic
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.digests.subscription import PausableSubscription
from hearth.net.cluster.bus.publisher import OUTAGE_GRACE_S, RETRY_DELAY_S, bus_unavailable
from hearth.net.cluster.bus.records import AGGREGATE, BROADCAST, DIGEST, Entry, decode_entry
from hearth.runtime.periodic import Backoff, supervise
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

REPAIRED_GENERATIONS = 32
"""A recent change in a generation that a cursor has forgotten makes its user identify again."""

HEARTBEAT_INTERVAL_S = 1.0

MAX_STALENESS_S = 3.0
"""How long caches are trusted after the broadcast topic was last synced."""

REVOCATION_DELAY_S = 0.25
"""Calls and logins see every broadcast that is older than this."""

KEEP_FRESH_S = 10.0
"""How long after a client's call a leader checks the broadcast topic ahead of the next one."""

SWEEP_HEARTBEATS = 600
"""Every topic is synced within this many heartbeats, which also keeps its stream from expiring."""

DELIVERY_TIMEOUT_S = 0.1
"""How long to wait for an entry that is known to exist before reading it from the stream."""

MAX_PAUSED_LAG_S = 12.0
"""How long an entry may wait for its digest."""

SUBSCRIBE_BATCH_SIZE, READ_BATCH_SIZE = 1000, 64


class TopicListener(Protocol):
    """Consumes one kind of topic."""

    def on_entry(self, topic: Topic, position: Position, entry: Entry) -> None:
        """Handle the next entry."""
        ...

    def on_loss(self, topic: Topic) -> None:
        """Discard what depends on a topic, because entries were skipped."""
        ...


class Gap(NamedTuple):
    """The unknown range between a position and the start of another generation."""

    after: Position
    generation: int
    since: float
    """All entries that were published before this time have arrived."""
    batches: Mapping[int, int]
    """The last delivered batch of each producer."""
    repaired: tuple[int, ...]
    """The last few generations before `after`, which lack nothing."""


MissedEntries = list[tuple[Position, Entry]]

Repair = Callable[[Mapping[Topic, Gap]], Awaitable[Mapping[Topic, MissedEntries]]]


class _Cursor:
    __slots__ = ("batches", "position", "repaired", "start")

    def __init__(self) -> None:
        self.position: Position | None = None
        self.start: Position | None = None
        """The position after which every entry was delivered."""
        self.batches: dict[int, int] | None = None
        """See `Gap`. An aggregate's records have sequences instead."""
        self.repaired: tuple[int, ...] = ()


class Subscriber:
    """One process's subscriptions. Waiting calls fail once an outage has lasted `grace_s`."""

    def __init__(self, broker: Broker, grace_s: float = OUTAGE_GRACE_S) -> None:
        self.broker = broker
        self._grace_s = grace_s
        self._subscription = PausableSubscription(broker, self._on_entry, self._on_reset)
        self.paused = self._subscription.paused
        self.on_digest: Callable[[int, bytes], None] = lambda guild_id, data: None
        self.listeners: dict[str, TopicListener] = {}
        """The listener for each kind of topic."""
        self.repair: Repair | None = None
        """Returns what the broker has lost. The topics that it omits report a loss."""
        self.verify_primary: Callable[[int], Awaitable[None]] | None = None
        """Raises `StorageUnavailableError` for a broadcast generation that others don't share."""
        self.bridged_restarts = 0
        self.restart_hooks: list[Callable[[], None]] = []
        """Called whenever the broker turns out to have lost streams."""
        self.received_bytes = 0
        self.losses = 0
        self._cursors = {BROADCAST: _Cursor()}
        self._due = {BROADCAST}
        """The topics for the next round."""
        self._backlog: set[Topic] = set()
        """Topics whose connection has broken. There can be millions, so each round takes a few."""
        self._resets = 0
        self._behind: dict[Topic, float] = {}
        """Topics that may have missed entries, each with `_pinged_at` from before that."""
        self._fell_behind: set[Topic] = set()
        """Topics that have missed entries since the current round began, and need the next one."""
        self._pinged_at = time.monotonic()
        """Topics that are not behind have every entry from before this time."""
        self._round_waiters: list[asyncio.Future[None]] = []
        self._entry_waiters: dict[Topic, asyncio.Event] = {}
        self._wake = asyncio.Event()
        self._synced_at = -inf
        self._running_check: tuple[float, list[asyncio.Future[None]]] | None = None
        """The start and the waiters of the current round, if it has the broadcast topic."""
        self._fresh_until = -inf
        self._fresh_timer: asyncio.TimerHandle | None = None
        self._failing_since: float | None = None
        self._logged_errors: set[str] = set()

    def start(self, tasks: BackgroundTasks) -> None:
        """Follow the broadcast topic, and whatever else is asked for, until `tasks` closes."""
        tasks.start(self._run_rounds(), name="bus-sync")
        tasks.start(self._run_heartbeats(), name="bus-heartbeat")

    def __len__(self) -> int:
        return len(self._cursors)

    @property
    def is_current(self) -> bool:
        """Whether this process is known to receive the broadcast topic."""
        is_recent = time.monotonic() - self._synced_at < MAX_STALENESS_S
        return is_recent and BROADCAST not in self._behind

    @property
    def is_down(self) -> bool:
        """Whether the broker has been failing for longer than calls wait for it."""
        since = self._failing_since
        return since is not None and time.monotonic() - since >= self._grace_s

    @property
    def has_gaps(self) -> bool:
        """Whether some topic is waiting for missed entries."""
        return bool(self._behind)

    def is_behind(self, topic: Topic) -> bool:
        """Return whether a topic is waiting for missed entries."""
        return topic in self._behind

    def topics(self, kind: str) -> list[Topic]:
        """Return the followed topics of one kind."""
        return [topic for topic in self._cursors if topic.kind == kind]

    def position(self, topic: Topic) -> Position | None:
        """Return the position of a topic's last delivered entry."""
        cursor = self._cursors.get(topic)
        return None if cursor is None else cursor.position

    def has_generation(self, topic: Topic, generation: int) -> bool:
        """Return whether a topic's entries come from a generation."""
        position = self.position(topic)
        return position is not None and position.generation == generation

    def start_of(self, topic: Topic) -> Position | None:
        """Return the position after which all of a topic's entries were delivered."""
        cursor = self._cursors.get(topic)
        return None if cursor is None else cursor.start

    async def follow(self, topic: Topic) -> None:
        """Deliver every entry that is published after this returns. Raises a 503."""
        cursor = self._cursors.setdefault(topic, _Cursor())
        if cursor.position is None or topic in self._behind:
            await self.sync([topic])

    def unfollow(self, topics: Iterable[Topic]) -> None:
        """Stop delivering these topics."""
        followed = [topic for topic in topics if self._cursors.pop(topic, None)]
        for topic in followed:
            self._behind.pop(topic, None)
            self._notify(topic)
        if followed:
            self._subscription.unsubscribe(followed)

    async def sync(self, topics: Iterable[Topic]) -> None:
        """Deliver all that the broker has for these followed topics. Raises a 503."""
        done = asyncio.get_running_loop().create_future()
        self._round_waiters.append(done)
        self._schedule(topics)
        await done

    def sync_soon(self, topics: Sequence[Topic]) -> None:
        """Sync topics that are or were paused, and count them as behind until then."""
        for topic in topics:
            self._behind.setdefault(topic, self._pinged_at - MAX_PAUSED_LAG_S)
        self._mark_behind(topics)

    def advance(self, topic: Topic, position: Position, entry: Entry | None) -> None:
        """Deliver an entry from a digest, which stands for everything up to `position`."""
        if (cursor := self._cursors.get(topic)) is not None:
            self._deliver(topic, cursor, position, entry)

    async def check_current(self, seen: Position | None = None) -> bool:
        """Return whether caches can be trusted, and include a broadcast that another has `seen`."""
        if self.is_down:
            return False
        try:
            if seen is not None:
                await self.catch_up(BROADCAST, seen)
            if not self.is_current:
                await self.sync([BROADCAST])
        except ApiError:
            return False
        return True

    async def check_revocations(self, seen: Position | None) -> bool:
        """Like `check_current`, but also include every acknowledged revocation."""
        age_s = time.monotonic() - self._synced_at
        if age_s >= REVOCATION_DELAY_S and not self.is_down:
            try:
                await self._await_recent_check()
            except ApiError:
                return False
        elif age_s >= REVOCATION_DELAY_S * 0.75 and self._running_check is None:
            self._schedule([BROADCAST])  # A busy process's calls never wait.
        return await self.check_current(seen)

    async def _await_recent_check(self) -> None:
        """Join the current round if it began late enough to see every acknowledged revocation."""
        started_at, waiters = self._running_check or (-inf, [])
        if time.monotonic() - started_at >= REVOCATION_DELAY_S:
            await self.sync([BROADCAST])
        else:
            waiters.append(done := asyncio.get_running_loop().create_future())
            await done

    def keep_fresh(self) -> None:
        """Check the broadcast topic so often that `check_revocations` needn't wait, for a while."""
        self._fresh_until = time.monotonic() + KEEP_FRESH_S
        if self._fresh_timer is None:
            self._check_ahead()

    def _check_ahead(self) -> None:
        self._fresh_timer = None
        now, interval_s = time.monotonic(), REVOCATION_DELAY_S / 2
        if now >= self._fresh_until:
            return
        checked_at = self._synced_at if self._running_check is None else self._running_check[0]
        if now >= checked_at + interval_s:
            self._schedule([BROADCAST])
            checked_at = now
        delay_s = checked_at + interval_s - now
        self._fresh_timer = asyncio.get_running_loop().call_later(delay_s, self._check_ahead)

    async def require_current(self) -> None:
        """Raise a 503 unless the caches and replicas of this process can be trusted."""
        if not self.is_current:
            await self.sync([BROADCAST])
        while self._backlog:
            await self.sync(())

    async def wait_until_current(self) -> None:
        """Like `require_current`, but wait out an outage."""
        while not self.is_current or self._backlog:
            with suppress(ApiError):
                await self.sync([BROADCAST])

    async def catch_up(self, topic: Topic, target: Position) -> None:
        """Wait until a followed topic has reached `target`, or reported a loss. Raises a 503."""
        while (cursor := self._cursors.get(topic)) is not None:
            position = cursor.position
            if position is not None and position.generation == target.generation:
                if position.offset >= target.offset:
                    return
                with suppress(TimeoutError):
                    async with asyncio.timeout(0 if topic in self.paused else DELIVERY_TIMEOUT_S):
                        await self._entry_waiters.setdefault(topic, asyncio.Event()).wait()
                    continue
            await self.sync([topic])
            return

    # Delivery

    def _on_entry(self, topic: Topic, position: Position, data: bytes) -> None:
        self.received_bytes += len(data)
        cursor = self._cursors.get(topic)
        if cursor is None:
            if topic.kind == DIGEST:
                self.on_digest(topic.id, data)
            return
        last = cursor.position
        if last is None or last.generation != position.generation:
            self._mark_behind([topic])
        elif position.offset == last.offset + 1:
            self._deliver(topic, cursor, position, decode_entry(data))
        elif position.offset > last.offset:
            self._mark_behind([topic])

    def _deliver(
        self, topic: Topic, cursor: _Cursor, position: Position, entry: Entry | None
    ) -> None:
        cursor.position, listener = position, self.listeners.get(topic.kind)
        if topic.kind != AGGREGATE and entry is not None and entry.batch:
            batches = cursor.batches = cursor.batches or {}
            if entry.batch > batches.get(entry.producer, 0):
                batches[entry.producer] = entry.batch
            else:
                entry = Entry(0, [])
        if entry is None:
            self._skip_to(topic, cursor, position)
        elif listener is not None:
            try:
                listener.on_entry(topic, position, entry)
            except Exception:
                logger.exception("bus entry failed kind=%s id=%d", *topic)
                self._skip_to(topic, cursor, position)
        self._notify(topic)

    def _skip_to(self, topic: Topic, cursor: _Cursor, position: Position) -> None:
        cursor.position = cursor.start = position
        self.losses += 1
        if (listener := self.listeners.get(topic.kind)) is not None:
            listener.on_loss(topic)

    def _notify(self, topic: Topic) -> None:
        if (waiting := self._entry_waiters.pop(topic, None)) is not None:
            waiting.set()

    # Syncing

    def _on_reset(self, topics: Sequence[Topic]) -> None:
        for topic in topics:
            self._behind.setdefault(topic, self._complete_until(topic))
        self._backlog.update(topics)
        self._resets += 1
        self._schedule([BROADCAST])

    def _mark_behind(self, topics: Sequence[Topic]) -> None:
        for topic in topics:
            self._behind.setdefault(topic, self._complete_until(topic))
        self._fell_behind.update(topics)
        self._schedule(topics)

    def _complete_until(self, topic: Topic) -> float:
        return self._pinged_at - (MAX_PAUSED_LAG_S if topic in self.paused else 0.0)

    def _schedule(self, topics: Iterable[Topic]) -> None:
        self._due.update(topics)
        self._wake.set()

    async def _run_heartbeats(self) -> None:
        """Find lost tails, which no later entry reveals."""

        async def sweep() -> None:
            topics = [*self._cursors]
            for batch in batched(topics, len(topics) // SWEEP_HEARTBEATS + 1):
                with suppress(StorageUnavailableError):  # The round reports the outage.
                    started_at = time.monotonic()
                    await self._subscription.ping()
                    self._pinged_at = started_at
                due = filterfalse(self._subscription.is_digesting, batch)
                self._schedule([BROADCAST] if self.is_down else [BROADCAST, *due])
                await asyncio.sleep(HEARTBEAT_INTERVAL_S)

        backoff = Backoff(HEARTBEAT_INTERVAL_S, HEARTBEAT_INTERVAL_S)
        await supervise("bus-heartbeat", sweep, 0.0, backoff=backoff)

    async def _run_rounds(self) -> None:
        try:
            while True:
                await self._wake.wait()
                self._wake.clear()
                await self._run_round()
                if self._backlog:
                    await asyncio.sleep(0)  # An in-memory broker never yields.
        finally:
            self._fresh_until = -inf
            await self._subscription.close()

    async def _run_round(self) -> None:
        due, self._due = self._due, set[Topic]()
        self._fell_behind.clear()
        waiters, self._round_waiters = self._round_waiters, []
        started_at = time.monotonic()
        if self._failing_since is None:
            due.update(islice(self._backlog, SUBSCRIBE_BATCH_SIZE))
        resets = self._resets
        self._running_check = (started_at, waiters) if BROADCAST in due else None
        try:
            # Revocations come first, so that an ended session gets none of the missed events.
            topics = sorted(due, key=lambda topic: topic != BROADCAST)
            for batch in batched(topics, SUBSCRIBE_BATCH_SIZE):
                await self._sync_batch(batch)
        except Exception as error:
            self._running_check = None
            if self._failing_since is None:
                self._failing_since, self._logged_errors = started_at, set[str]()
            if str(error) not in self._logged_errors:
                self._logged_errors.add(str(error))
                is_bug = not isinstance(error, StorageUnavailableError)
                logger.warning("events are delayed reason=%s", error, exc_info=is_bug)
            for waiter in (waiter for waiter in waiters if not waiter.done()):
                if self.is_down:
                    waiter.set_exception(bus_unavailable())
                else:
                    self._round_waiters.append(waiter)
            self._mark_behind([*(due & self._cursors.keys())])
            await asyncio.sleep(RETRY_DELAY_S)
            return
        self._failing_since = self._running_check = None
        if resets == self._resets:  # Otherwise these subscriptions may be gone again.
            self._backlog -= due
        if self._backlog:
            self._wake.set()
        # A mere request for another round must not count, because a busy process always has one.
        for topic in due - self._fell_behind - self._backlog:
            self._behind.pop(topic, None)
        if BROADCAST in due:
            self._synced_at = started_at
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)

    async def _sync_batch(self, topics: list[Topic]) -> None:
        cursors = {topic: self._cursors[topic] for topic in topics if topic in self._cursors}
        if not cursors:
            return
        targets = dict(zip(cursors, await self._subscription.subscribe([*cursors]), strict=True))
        if unfollowed := [topic for topic in cursors if topic not in self._cursors]:
            self._subscription.unsubscribe(unfollowed)
        for topic, target in targets.items():
            if cursors[topic].position is None:
                cursors[topic].position = cursors[topic].start = target
        if BROADCAST in targets:
            if self.verify_primary is not None:
                await self.verify_primary(targets[BROADCAST].generation)
            await self._fill_all(cursors, {BROADCAST: targets.pop(BROADCAST)})
        await self._fill_all(cursors, targets)

    async def _fill_all(
        self, cursors: Mapping[Topic, _Cursor], targets: dict[Topic, Position]
    ) -> None:
        gaps = {topic: gap for topic, to in targets.items() if (gap := self._gap_of(topic, to))}
        missed: Mapping[Topic, MissedEntries] = {}
        if gaps and self.repair is not None:
            for topic, gap in gaps.items():
                self._behind.setdefault(topic, gap.since)
            missed = await self.repair(gaps)
            self.bridged_restarts += 1
            for hook in self.restart_hooks:
                hook()
            targets |= await self._reread({topic: targets[topic] for topic in gaps})
        behind = (topic for topic, target in targets.items() if cursors[topic].position != target)
        for batch in batched(behind, READ_BATCH_SIZE):
            fills = (self._fill(t, cursors[t], targets[t], missed.get(t)) for t in batch)
            for error in await asyncio.gather(*fills, return_exceptions=True):
                if error is not None:
                    raise error

    def _gap_of(self, topic: Topic, target: Position) -> Gap | None:
        after = self.position(topic)
        if after is None or after.generation == target.generation:
            return None
        since = self._behind.get(topic, self._complete_until(topic))
        cursor = self._cursors[topic]
        return Gap(after, target.generation, since, cursor.batches or {}, cursor.repaired)

    async def _reread(self, targets: Mapping[Topic, Position]) -> dict[Topic, Position]:
        """Return newer positions. If a stream was lost meanwhile, leave it to the next round."""
        current = dict(zip(targets, await self.broker.positions([*targets]), strict=True))
        if any(current[topic].generation != old.generation for topic, old in targets.items()):
            raise StorageUnavailableError("The broker has restarted.", "broker away", 0)
        return current

    async def _fill(
        self, topic: Topic, cursor: _Cursor, target: Position, missed: MissedEntries | None
    ) -> None:
        """Read a topic's stream up to `target`. Pub/sub may deliver the same entries meanwhile."""
        while self._cursors.get(topic) is cursor and (after := cursor.position) is not None:
            generation = after.generation
            if missed is not None:
                after = Position(target.generation, 0)
            elif after.generation != target.generation:
                self._skip_to(topic, cursor, target)
                return
            elif after.offset >= target.offset:
                return
            entries = await self.broker.read(topic, after) if target.offset else []
            if entries is None:
                await self._reread({topic: target})
            if self._cursors.get(topic) is not cursor:
                return
            if missed is not None:
                # No await follows, so no session's checkpoint precedes a repeated entry.
                for position, entry in (*missed, (after, Entry(0, []))):
                    self._deliver(topic, cursor, position, entry)
                cursor.start, missed = after, None
                cursor.repaired = (*cursor.repaired, generation)[-REPAIRED_GENERATIONS:]
            elif not entries and cursor.position == after:
                self._skip_to(topic, cursor, target)
            for offset, data in enumerate(entries or (), after.offset + 1):
                self._on_entry(topic, Position(after.generation, offset), data)

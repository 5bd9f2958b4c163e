"""A worker's write-ahead journal: events are recorded in the broker before clients get them.

Every *cycle* describes all sessions anew, so that a reader needs only the last two. Any prefix of a
journal is a valid state. A client that is ahead of it, as after an outage, cannot resume.
"""

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from itertools import count
from math import inf

import msgspec
from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.commits import Commit, encode_commit
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.broker import RETENTION_S, Broker, Position, Publication, Topic
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.visibility import VisibilityIndex
from hearth.net.cluster.bus.records import USER, Entry, Joined
from hearth.net.cluster.client import ClusterClient
from hearth.net.cluster.sessions.records import (
    VOICE_TYPES,
    RecordBuilder,
    RecordedSessions,
    SessionRecord,
)
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.pump import SESSIONS_PER_STEP
from hearth.net.gateway.session import Cohort, QueuedPayload, Session
from hearth.runtime.aggregate import Aggregate

logger = logging.getLogger(__name__)

JOURNAL = "journal"
"""The kind of the topic, and the group of the value that says where to start reading it."""

CYCLE_S, CYCLE_BYTES = 60.0, 2 << 20
"""A new cycle begins after this much time or data."""

STATES_PER_RECORD = 100

RETRY_DELAY_S = 1.0
"""How long events bypass a broker that has failed."""

_Deliveries = dict[tuple[QueuedPayload, ...], tuple[list[int], list[tuple[Session, int]]]]
"""For each run of events: the slots that get it, and their sessions with its last number."""


class _Tracked(Struct):
    slot: int
    recorded: int
    """The number of the last event in the journal."""
    cohorts: tuple[Cohort, ...] | None = None
    """The cohorts when the session was last described. None if it must be described again."""
    claim: bytes | None = None
    """The location value in that description."""


class SessionJournal:
    """Takes over the write pump of `gateway`. `claims` has the sessions' location values."""

    def __init__(
        self,
        gateway: Gateway,
        client: ClusterClient,
        worker: int,
        claims: Mapping[str, bytes],
        lineage: Callable[[], bytes],
    ) -> None:
        self._gateway, self._hub, self._clock = gateway, gateway.hub, gateway.runtime.clock
        self._client, self._worker, self._claims, self._lineage = client, worker, claims, lineage
        self._tracked: dict[Session, _Tracked] = {}
        self._slots, self._sequences = count(), count(1)
        self._next = SessionRecord(b"", 0.0)
        self._known: set[int] = set()
        self._undescribed: list[Session] = []
        self._starts: deque[Position] = deque(maxlen=2)
        self._cycle_ends, self._cycle_bytes = -inf, 0
        self._retry_at = -inf
        self._due = asyncio.Event()
        self._hub.pump.defer_to(self._due.set, self._flush)
        gateway.on_session_changed = self.track
        gateway.runtime.receivers.append(self._on_commit)
        client.replicas.on_applied = self._on_applied

    def track(self, session: Session) -> None:
        """Describe a new or changed session in the next record."""
        if self._hub.sessions.get(session.id) is session:
            if session not in self._tracked:
                self._tracked[session] = _Tracked(next(self._slots), session.base)
            self._tracked[session].cohorts = None
            self._hub.pump.mark_dirty(session)

    def _flush(self, session: Session) -> None:
        """Let a session that was just claimed skip the wait for its first record.

        Until that record is stored, a crash ends the session whatever its client has received. The
        record then has these events too.
        """
        self._hub.pump.mark_dirty(session)
        tracked = self._tracked.get(session)
        if tracked is not None and tracked.claim != self._claims.get(session.id):
            self._hub.pump.write_now(session)

    def forget(self, session: Session) -> None:
        """Record that a session has left this worker."""
        if (tracked := self._tracked.pop(session, None)) is not None:
            self._next.ended.append(tracked.slot)
            self._due.set()

    def tick(self, *, may_be_lost: bool = False) -> None:
        """Keep an idle journal from expiring, or write it again. Call this every second."""
        if may_be_lost:
            self._cycle_ends = -inf
        if self._clock.now() >= self._cycle_ends:
            self._due.set()

    async def run(self) -> None:
        """Record and write the sessions' events, until canceled."""
        while True:
            await self._due.wait()
            self._due.clear()
            deliveries: _Deliveries
            try:
                deliveries = await self._record()
            except Exception:  # Clients must get their events even so.
                logger.exception("session journal failed")
                self._start_over()
                deliveries = {(): ([], [(session, session.last) for session in self._tracked])}
            written = 0
            for events, (_, recipients) in deliveries.items():
                for step in batched(recipients, SESSIONS_PER_STEP):
                    self._hub.pump.write_run(events, step)
                    if (written := written + len(step)) >= SESSIONS_PER_STEP:
                        written = 0
                        await asyncio.sleep(0)

    async def _record(self) -> _Deliveries:
        now = self._clock.now()
        is_available = now >= self._retry_at
        is_due = now >= self._cycle_ends or self._cycle_bytes > CYCLE_BYTES
        begins_cycle = is_available and is_due and not self._undescribed
        if begins_cycle:
            self._cycle_ends, self._cycle_bytes = now + CYCLE_S, 0
            self._known, self._undescribed = set(), [*self._tracked]
        describing = self._undescribed[-STATES_PER_RECORD:]
        del self._undescribed[-STATES_PER_RECORD:]
        for session in describing:
            self.track(session)
        record, self._next = self._next, SessionRecord(b"", 0.0)
        record.lineage, record.wall = self._lineage(), self._clock.wall()
        record.sequence = next(self._sequences)
        builder = RecordBuilder(self._gateway, self._client.position, record, self._known)
        deliveries = self._collect(builder)
        if is_available:
            for events, (slots, _) in deliveries.items():
                builder.add_delivery(events, slots)
            data = builder.encode()
            self._cycle_bytes += 0 if describing else len(data)
            try:
                await self._append(record.sequence, data, begins_cycle=begins_cycle)
            except StorageUnavailableError:
                self._retry_at = self._clock.now() + RETRY_DELAY_S
                self._start_over()
        if self._undescribed:
            self._due.set()
        return deliveries

    def _collect(self, builder: RecordBuilder) -> _Deliveries:
        deliveries: _Deliveries = {}
        for session in self._hub.pump.take_dirty():
            tracked = self._tracked.get(session)
            if tracked is None:
                continue  # It has ended, or is still arriving.
            if tracked.cohorts is not session.cohorts or tracked.recorded < session.base:
                tracked.cohorts = session.cohorts
                tracked.recorded = max(tracked.recorded, session.base)
                tracked.claim = self._claims.get(session.id)
                builder.add_state(session, tracked.slot, tracked.claim, tracked.recorded)
            events = tuple(session.events[tracked.recorded - session.base :])
            tracked.recorded += len(events)
            slots, recipients = deliveries.get(events) or deliveries.setdefault(events, ([], []))
            slots.append(tracked.slot)
            recipients.append((session, tracked.recorded))
        return deliveries

    async def _append(self, sequence: int, data: bytes, *, begins_cycle: bool) -> None:
        broker, entry = self._client.broker, Publication(Topic(JOURNAL, self._worker), 0, data)
        [position] = await broker.publish(self._worker, sequence, [entry])
        assert position is not None
        if self._starts and self._starts[0].generation != position.generation:
            self._start_over()
            self._due.set()
        elif begins_cycle:
            self._starts.append(Position(position.generation, position.offset - 1))
            starts = msgspec.msgpack.encode([*self._starts])
            value = CacheEntry(b"%d" % self._worker, starts, RETENTION_S + CYCLE_S)
            await broker.put(JOURNAL, [value])

    def _start_over(self) -> None:
        self._starts.clear()
        self._cycle_ends, self._undescribed = -inf, []

    # Changes that no event reveals

    def _on_applied(self, topic: Topic, position: Position, entry: Entry | None) -> None:
        self._next.positions[topic.id] = position
        if entry is None:
            self._known.discard(topic.id)
            self._track_users(self._hub.dms.users.get(topic.id, ()))
        elif not entry.records:
            self._due.set()  # The recorded position is in a lost stream.
        elif topic.kind == USER and any(type(record) is Joined for record in entry.records):
            self._track_users([topic.id])

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if not commit.save and not commit.delete:
            return
        for entity in (*commit.save, *commit.delete):
            if isinstance(entity, Recipient):
                self._track_users([entity.user_id])
        save = [entity for entity in commit.save if isinstance(entity, VOICE_TYPES)]
        delete = [entity for entity in commit.delete if isinstance(entity, VOICE_TYPES)]
        if save or delete:
            self._next.voice.append(encode_commit(Commit(commit.aggregate_id, 0, 0, save, delete)))

    def _track_users(self, user_ids: Iterable[int]) -> None:
        for user_id in user_ids:
            for session in self._hub.by_user.get(user_id, ()):
                if session in self._tracked:
                    self.track(session)


class JournalReader:
    """Reads the journal of another worker. All of its resuming clients share one reader."""

    def __init__(self, broker: Broker, worker: int) -> None:
        self._broker, self._worker = broker, worker
        self._sessions = RecordedSessions()
        self._position: Position | None = None
        self._lock = asyncio.Lock()
        self._reads = 0

    async def read(self) -> RecordedSessions:
        """Return the sessions at the end of the journal. Raises `StorageUnavailableError`."""
        # The read in progress may have passed the end before the caller's last event.
        needed = self._reads + 1 + self._lock.locked()
        async with self._lock:
            if self._reads < needed:
                await self._read_to_end()
                self._reads += 1
        return self._sessions

    async def _read_to_end(self) -> None:
        topic = Topic(JOURNAL, self._worker)
        self._position = self._position or await self._find_start(topic)
        if self._position is None:
            return
        [end] = await self._broker.positions([topic])
        while (at := self._position).generation != end.generation or at.offset < end.offset:
            records = await self._broker.read(topic, at)
            if not records:
                self._position = None
                return
            for data in records:
                self._sessions.apply(data)
            self._position = Position(at.generation, at.offset + len(records))

    async def _find_start(self, topic: Topic) -> Position | None:
        """Return the older of the last two cycles, unless the stream had no room for both."""
        [starts] = await self._broker.get(JOURNAL, [b"%d" % self._worker])
        for start in msgspec.msgpack.decode(starts, type=list[Position]) if starts else ():
            if await self._broker.read(topic, start, 1):
                return start
        return None

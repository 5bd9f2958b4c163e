"""Describes sessions to other workers.

A `SessionRecord` is a consistent cut: its sessions have exactly the events of the bus up to its
positions. A journal is a series of records, and a reply or a parked batch is a single one.
"""

from collections.abc import Callable, Iterable, Mapping
from itertools import accumulate
from operator import sub
from typing import NamedTuple

import msgspec
from msgspec import Struct
from zstandard import ZstdCompressor, ZstdDecompressor

from hearth.core.commits import SNAPSHOT_TABLES, Commit, Entity, decode_commit, encode_commit
from hearth.core.ports.broker import Position, Topic
from hearth.core.voice.models import Call, StageInstance, VoiceChannel, VoiceState
from hearth.net.cluster.bus.records import aggregate_topic, user_topic
from hearth.net.gateway.arrivals import dump_session
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import QueuedPayload, Session
from hearth.net.gateway.session_record import SavedSession
from hearth.net.gateway.websocket.codec import Payload

VOICE_TYPES = VoiceState, VoiceChannel, StageInstance, Call

PositionOf = Callable[[Topic], Position | None]
"""Returns the last entry of a topic that this worker's hub has seen."""


class SessionState(Struct, array_like=True):
    """A session without its events. Its deliveries follow `saved.base`."""

    claim: bytes | None
    """The session's location value. A state with another claim is from an earlier stay."""
    saved: SavedSession
    dm_ids: list[int]

    @property
    def topics(self) -> list[Topic]:
        """The topics that the session's events come from."""
        aggregate_ids = (*self.saved.guilds, *self.dm_ids)
        return [*map(aggregate_topic, aggregate_ids), user_topic(self.saved.user_id)]


class SessionRecord(Struct, array_like=True):
    """The changes of a worker's sessions since the record with the previous `sequence`."""

    lineage: bytes
    wall: float
    sequence: int = 0
    ended: list[int] = []
    states: dict[int, bytes] = {}
    """By slot. Each is encoded separately, so that one client's values cannot spoil the rest."""
    payloads: list[tuple[str, bytes] | None] = []
    """Events as name and JSON. None stands for one that is too large to record."""
    deliveries: list[tuple[list[int], list[int]]] = []
    """Indexes of payloads, and the slots that got them, delta-encoded to compress well."""
    positions: dict[int, Position | None] = {}
    """By the ID of the guild, DM or user."""
    voice: list[bytes] = []
    """Commits with the voice states that the sessions know. A failover may lose some silently."""


class Checkpoint(NamedTuple):
    """One session, ready to continue after the event `seq`."""

    state: SessionState
    seq: int
    events: list[Payload]
    positions: dict[Topic, Position]
    voice: dict[int, list[Entity]]
    wall: float
    worker_positions: Mapping[int, Position | None]
    """All known positions of the previous worker."""


_compress = ZstdCompressor(level=1).compress
_decompress = ZstdDecompressor().decompress
_encode = msgspec.msgpack.Encoder().encode
_decode_state = msgspec.msgpack.Decoder(SessionState).decode
_decode = msgspec.msgpack.Decoder(SessionRecord).decode


def followed_dms(gateway: Gateway, position_of: PositionOf, user_id: int) -> list[int]:
    """Return the DMs whose events a user's sessions receive."""
    return [
        aggregate.id
        for aggregate in map(gateway.runtime.aggregates.get, gateway.hub.dms.of_user(user_id))
        if aggregate is not None
        and aggregate.snapshot is not None
        and user_id in aggregate.snapshot.recipients
        and position_of(aggregate_topic(aggregate.id)) is not None
    ]


class RecordBuilder:
    """Fills one record, without an await. Earlier records have described the `known` IDs."""

    def __init__(
        self, gateway: Gateway, position_of: PositionOf, record: SessionRecord, known: set[int]
    ) -> None:
        self._gateway, self._position_of = gateway, position_of
        self._record, self._known = record, known
        self._indexes: dict[QueuedPayload, int] = {}

    def add_state(self, session: Session, slot: int, claim: bytes | None, base: int) -> None:
        """Describe a session, and the aggregates that it follows."""
        gateway, record = self._gateway, self._record
        if gateway.hub.members is not None and gateway.hub.members.owes_chunks(session):
            record.ended.append(slot)  # Elsewhere, its client would wait for them forever.
            return
        dm_ids = followed_dms(gateway, self._position_of, session.user_id)
        state = SessionState(claim, dump_session(gateway, session), dm_ids)
        state.saved.base = base
        try:
            record.states[slot] = _encode(state)
        except (OverflowError, UnicodeError, RecursionError):
            record.ended.append(slot)
        self._known.discard(session.user_id)  # The topic is not followed between sessions.
        for topic in state.topics:
            if topic.id not in self._known:
                self._known.add(topic.id)
                record.positions[topic.id] = self._position_of(topic)
                aggregate = gateway.runtime.aggregates.get(topic.id)
                if aggregate and (snapshot := aggregate.snapshot) and snapshot.voice_states:
                    tables = (getattr(snapshot, SNAPSHOT_TABLES[kind][0]) for kind in VOICE_TYPES)
                    rows = [row for table in tables for row in table.values()]
                    record.voice.append(encode_commit(Commit(topic.id, 0, 0, rows)))

    def add_delivery(self, events: Iterable[QueuedPayload], slots: list[int]) -> None:
        """Append events to sessions. Lazy events, such as member chunks, are only counted."""
        payloads = self._record.payloads
        indexes: list[int] = []
        for event in events:
            indexes.append(self._indexes.setdefault(event, len(payloads)))
            if indexes[-1] == len(payloads):
                payloads.append((event.t, event.d) if isinstance(event, Payload) else None)
        slots = sorted(slots)
        self._record.deliveries.append((indexes, [*map(sub, slots, [0, *slots])]))

    def encode(self) -> bytes:
        """Return the compressed record."""
        return _compress(_encode(self._record))


class _RecordedSession(Struct):
    state: SessionState
    base: int
    events: list[Payload | None]


class RecordedSessions:
    """Another worker's sessions, as its records describe them."""

    def __init__(self, records: Iterable[bytes] = ()) -> None:
        self._last = SessionRecord(b"", 0.0)
        self._by_slot: dict[int, _RecordedSession] = {}
        self._slots: dict[str, int] = {}
        self._positions: dict[int, Position | None] = {}
        self._voice: dict[int, dict[object, Entity]] = {}
        for data in records:
            self.apply(data)

    def apply(self, data: bytes) -> None:
        """Add the next record. If one is missing, everything before it is forgotten."""
        try:
            record = _decode(_decompress(data))
        except msgspec.DecodeError:
            return  # From a newer version.
        by_slot = self._by_slot
        if record.sequence != self._last.sequence + 1:
            for table in by_slot, self._positions, self._voice:
                table.clear()
        self._last = record
        self._positions |= record.positions
        for slot in record.ended:
            by_slot.pop(slot, None)
        for slot, encoded in record.states.items():
            try:
                state = _decode_state(encoded)
            except (msgspec.DecodeError, RecursionError):
                by_slot.pop(slot, None)
                continue
            self._slots[state.saved.id] = slot
            known = by_slot.get(slot)
            if known is not None and known.base + len(known.events) == state.saved.base:
                known.state = state
            else:
                by_slot[slot] = _RecordedSession(state, state.saved.base, [])
        payloads = [None if row is None else Payload.from_json(*row) for row in record.payloads]
        for indexes, deltas in record.deliveries:
            events = [payloads[index] for index in indexes]
            for session in filter(None, map(by_slot.get, accumulate(deltas))):
                session.events += events
        for commit in map(decode_commit, record.voice):
            rows = self._voice.setdefault(commit.aggregate_id, {})
            rows.update((_row_key(row), row) for row in commit.save)
            for row in commit.delete:
                rows.pop(_row_key(row), None)

    def checkpoint(
        self, session_id: str, seq: int, claim: bytes | None, lineage: bytes
    ) -> Checkpoint | None:
        """Return a session, or None unless everything after the event `seq` is known."""
        found = self._by_slot.get(self._slots.get(session_id, -1))
        if found is None or found.state.claim != claim or self._last.lineage != lineage:
            return None
        if not found.base <= seq <= found.base + len(found.events):
            return None
        events, topics = found.events[seq - found.base :], found.state.topics
        positions = {topic: at for topic in topics if (at := self._positions.get(topic.id))}
        if None in events or len(positions) < len(topics):
            return None
        voice = {i: [*rows.values()] for _, i in topics if (rows := self._voice.get(i))}
        payloads = [*filter(None, events)]
        return Checkpoint(
            found.state, seq, payloads, positions, voice, self._last.wall, self._positions
        )


def _row_key(row: Entity) -> object:
    return type(row), getattr(row, SNAPSHOT_TABLES[type(row)][1])

"""A cluster process's presence directory: reads the node's table, and publishes its own records."""

import secrets
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

from hearth.core.cluster.presence.origin import Origin
from hearth.core.cluster.presence.records import (
    ActivityRecord,
    LostClientRecord,
    PresenceRecord,
    SessionRecord,
    TableChanges,
    last_active_ms,
    live_sessions,
)
from hearth.core.cluster.presence.table import PresenceTable
from hearth.core.notifications.rules import ACTIVE_WINDOW_MS
from hearth.core.users.presence import (
    ClientPresence,
    Presence,
    PresencePut,
    SessionPresence,
    merge_presences,
)
from hearth.runtime.presence.directory import PresenceDirectory
from hearth.runtime.presence.guilds import GuildPresences
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.activity import RECONNECT_GRACE_S

HANDOVER_S = 15.0
"""How long a session that has moved away still counts, until its next worker reports it."""

ENDED_TTL_S = 60.0
"""How long a session's end is published. That outlasts the records of its earlier workers."""

ACTIVITY_INTERVAL_MS = 60_000
"""A user's activity is gossiped at most this often, because every node receives it."""


class GossipDirectory(PresenceDirectory):
    """Replaces the directory of `runtime`, and keeps its hooks."""

    is_gossiped = True

    def __init__(self, runtime: Runtime, table: PresenceTable) -> None:
        super().__init__(runtime.aggregates, runtime.users.loaded, runtime.activity)
        self._runtime, self._table = runtime, table
        self.is_complete = False
        self.session_ended = runtime.presence.session_ended
        self.origin = Origin(secrets.randbits(63))
        self.on_published: Callable[[], None] = lambda: None
        """Called when `origin` has changes for the table."""
        self.listeners: list[Callable[[TableChanges | None], None]] = []
        """Called after the table has changed, with None if the changes are unknown."""
        self.guilds = GuildPresences(runtime, self.get_many)
        runtime.presence = self
        runtime.activity.on_record = self.report_activity
        if not runtime.is_leader:
            runtime.activity.hooks.append(self._report_lost_client)

    # Reading

    def sessions(self, user_id: int) -> Sequence[ClientPresence]:
        return [session.presence for session in live_sessions(self._table.records(user_id))]

    def get_many(self, user_ids: Iterable[int]) -> dict[int, Presence]:
        """Return the presences of those users who appear online."""
        return {
            user_id: presence
            for user_id, sessions in self._table.sessions(user_ids).items()
            if (presence := merge_presences(user_id, [session.presence for session in sessions]))
        }

    def was_just_here(self, user_id: int) -> bool:
        return bool(self._table.records(user_id))

    def active_at(self, user_id: int) -> float | None:
        records = self._table.records(user_id)
        active_ms = last_active_ms(records)
        if not active_ms or all(session.disconnected_ms for session in live_sessions(records)):
            return None
        return self._to_monotonic(active_ms)

    def remaining_grace_s(self, user_id: int) -> float:
        records = self._table.records(user_id)
        if not all(session.disconnected_ms for session in live_sessions(records)):
            return 0.0
        times = [record.disconnected_ms for record in records if isinstance(record, SessionRecord)]
        ends_at = self._to_monotonic(max(times, default=0)) + RECONNECT_GRACE_S
        return max(0.0, ends_at - self._runtime.clock.now())

    def user_ids(self) -> Iterator[int]:
        return self._table.user_ids()

    def count_people(self) -> int:
        return self._table.count_people()

    def _to_monotonic(self, wall_ms: int) -> float:
        return self._runtime.clock.now() - max(0, self._runtime.wall_ms() - wall_ms) / 1000

    # Publishing

    def report(self, session: SessionPresence, *, connected: bool = True) -> None:
        user_id, put, now_ms = session.user_id, session.put, self._runtime.wall_ms()
        key = user_id, session.session_id
        previous = self.origin.get(key)
        if put is not None and connected:
            claim, disconnected_ms = self._next_claim(session), 0
        elif isinstance(previous, SessionRecord):
            # The client may have resumed elsewhere unnoticed. That worker's claim must stay ahead.
            claim, disconnected_ms = previous.claim, previous.disconnected_ms or now_ms
        elif put is not None:
            claim, disconnected_ms = self._next_claim(session), now_ms
        else:
            return
        record = SessionRecord(
            session.session_id,
            claim,
            session.client,
            None if put == PresencePut() else put,
            self._runtime.user(user_id).bot,
            disconnected_ms,
            ended=put is None,
        )
        self._publish(key, user_id, record, ENDED_TTL_S if record.ended else None)

    def _next_claim(self, session: SessionPresence) -> int:
        """Return a claim above all known ones. The time covers those that are still on the way."""
        claims = [
            record.claim + 1
            for record in self._table.records(session.user_id)
            if isinstance(record, SessionRecord) and record.session_id == session.session_id
        ]
        return max([self._runtime.wall_ms(), *claims])

    def release(self, user_id: int, session_id: str) -> None:
        """Let go of a session that moves to another process."""
        self.origin.delete_at((user_id, session_id), self._runtime.clock.now() + HANDOVER_S)

    def report_activity(self, user_id: int) -> None:
        """Gossip that a user did something, if that can affect their notifications."""
        records, now_ms = self._table.records(user_id), self._runtime.wall_ms()
        if now_ms - last_active_ms(records) >= ACTIVITY_INTERVAL_MS and live_sessions(records):
            record = ActivityRecord(now_ms)
            self._publish((user_id, ActivityRecord), user_id, record, ACTIVE_WINDOW_MS / 1000)

    def _report_lost_client(self, user_id: int, last_seen: float) -> None:
        now_ms, ago_s = self._runtime.wall_ms(), self._runtime.clock.now() - last_seen
        record = LostClientRecord(now_ms, now_ms - int(ago_s * 1000))
        self._publish((user_id, LostClientRecord), user_id, record, ACTIVE_WINDOW_MS / 1000)

    def _publish(
        self, key: Hashable, user_id: int, record: PresenceRecord, ttl_s: float | None
    ) -> None:
        self.origin.put(key, user_id, record)
        if ttl_s is not None:
            self.origin.delete_at(key, self._runtime.clock.now() + ttl_s)
        self.on_published()

    def sweep(self) -> None:
        """Delete expired records, and forget evicted guilds. Call this every second."""
        self.origin.expire(self._runtime.clock.now())
        self.guilds.sweep()
        self.on_published()

    # Following the table

    def apply(self, changes: TableChanges | None) -> None:
        """Update everything that is derived from the table. None rereads it all."""
        self.guilds.refresh(None if changes is None else changes.visible)
        for listener in self.listeners:
            listener(changes)
        if changes is None:
            return
        if self._runtime.is_leader:
            self._activity.visitors.update(filter(self._runtime.leads, changes.users))
            for user_id, last_seen_ms in changes.lost:
                self._activity.on_client_lost(user_id, self._to_monotonic(last_seen_ms))
        for user_id, session_id in changes.ended:
            for hook in self.session_ended:
                hook(user_id, session_id)

"""A cluster process's presence directory: reads the node's table, and publishes its own records."""

import secrets
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import takewhile

from hearth.core.cluster.presence.origin import Origin
from hearth.core.cluster.presence.records import (
    PresenceRecord,
    TableChanges,
    live_sessions,
)
from hearth.core.cluster.presence.table import PresenceTable
from hearth.core.users.presence import (
    ClientPresence,
    Presence,
    PresencePut,
    SessionPresence,
    merge_presences,
)
from hearth.runtime.presence.activity import ActivityExchange
from hearth.runtime.presence.directory import PresenceDirectory
from hearth.runtime.presence.guilds import GuildPresences
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.activity import RECONNECT_GRACE_S

HANDOVER_S = 15.0
"""How long a session that has moved away still counts, until its next worker reports it."""

ENDED_TTL_S = 60.0
"""How long a session's end is published. That outlasts the records of its earlier workers."""

UNREACHABLE_S = 300.0
"""How long a session that vanished without ending may come back, as after a network split."""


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
        self.on_user_gone: Callable[[int], None] = lambda user_id: None
        """Called in a user's leader once no session is left, and none is expected back."""
        self._unreachable: dict[int, float] = {}
        """Led users with a vanished session, in the order of their deadlines."""
        self.guilds = GuildPresences(runtime, self.get_many)
        runtime.presence = self
        self.activity = ActivityExchange(runtime, table)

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

    def may_be_connected(self, user_id: int) -> bool:
        return user_id in self._unreachable or super().may_be_connected(user_id)

    def was_just_here(self, user_id: int) -> bool:
        return bool(self._table.records(user_id))

    async def load_activity(self, user_ids: Iterable[int]) -> None:
        await self.activity.load(user_ids)

    def active_at(self, user_id: int) -> float | None:
        if all(session.disconnected_ms for session in live_sessions(self._table.records(user_id))):
            return None
        return self._activity.active_at.get(user_id)

    def remaining_grace_s(self, user_id: int) -> float:
        records = self._table.records(user_id)
        if not all(session.disconnected_ms for session in live_sessions(records)):
            return 0.0
        times = [record.disconnected_ms for record in records]
        ends_at = self._to_monotonic(max(times, default=0)) + RECONNECT_GRACE_S
        return max(0.0, ends_at - self._runtime.clock.now())

    def user_ids(self) -> Iterator[int]:
        return self._table.user_ids()

    def count_people(self) -> int:
        return self._table.count_people()

    def _to_monotonic(self, wall_ms: int) -> float:
        return self._runtime.clock.now() - max(0, self._runtime.wall_ms() - wall_ms) / 1000

    # Publishing

    def report(
        self, session: SessionPresence, *, connected: bool = True, last_seen_ms: int = 0
    ) -> None:
        user_id, put, now_ms = session.user_id, session.put, self._runtime.wall_ms()
        key = user_id, session.session_id
        previous = self.origin.get(key)
        if put is not None and connected:
            claim, disconnected_ms = self._next_claim(session), 0
        elif previous is not None:
            # The client may have resumed elsewhere unnoticed. That worker's claim must stay ahead.
            claim, disconnected_ms = previous.claim, previous.disconnected_ms or now_ms
        elif put is not None:
            claim, disconnected_ms = self._next_claim(session), now_ms
        else:
            return
        record = PresenceRecord(
            session.session_id,
            claim,
            session.client,
            None if put == PresencePut() else put,
            self._runtime.user(user_id).bot,
            disconnected_ms,
            ended=put is None,
            last_seen_ms=last_seen_ms,
        )
        self.origin.put(key, user_id, record)
        if record.ended:
            self.origin.delete_at(key, self._runtime.clock.now() + ENDED_TTL_S)
        self.on_published()

    def _next_claim(self, session: SessionPresence) -> int:
        """Return a claim above all known ones. The time covers those that are still on the way."""
        claims = [
            record.claim + 1
            for record in self._table.records(session.user_id)
            if record.session_id == session.session_id
        ]
        return max([self._runtime.wall_ms(), *claims])

    def release(self, user_id: int, session_id: str) -> None:
        """Let go of a session that moves to another process."""
        self.origin.delete_at((user_id, session_id), self._runtime.clock.now() + HANDOVER_S)

    def sweep(self) -> None:
        """Drop expired records and evicted guilds, and report activity. Call this every second."""
        now, unreachable = self._runtime.clock.now(), self._unreachable
        self.origin.expire(now)
        for user_id in [*takewhile(lambda i: unreachable[i] <= now, unreachable)]:
            del unreachable[user_id]
            self._report_if_gone(user_id)
        self.guilds.sweep()
        self.activity.flush()
        self.on_published()

    # Following the table

    def apply(self, changes: TableChanges | None) -> None:
        """Update everything that is derived from the table. None rereads it all."""
        self.guilds.refresh(None if changes is None else changes.visible)
        for listener in self.listeners:
            listener(changes)
        if changes is None:
            return
        self.activity.rearm(changes.lost)
        if self._runtime.is_leader:
            self._activity.visitors.update(filter(self._runtime.leads, changes.users))
            for user_id, last_seen_ms in changes.lost.items():
                self._activity.on_client_lost(user_id, self._to_monotonic(last_seen_ms))
            for user_id, session_id in changes.ended:
                if self._runtime.leads(user_id):
                    self._on_session_gone(user_id, session_id)
        for hook in self.session_ended:
            for user_id, session_id in changes.ended:
                hook(user_id, session_id)

    def _on_session_gone(self, user_id: int, session_id: str) -> None:
        # A session that has really ended leaves a record that says so.
        if all(record.session_id != session_id for record in self._table.records(user_id)):
            self._unreachable.pop(user_id, None)
            self._unreachable[user_id] = self._runtime.clock.now() + UNREACHABLE_S
        self._report_if_gone(user_id)

    def _report_if_gone(self, user_id: int) -> None:
        if user_id not in self._unreachable and not self.sessions(user_id):
            self.on_user_gone(user_id)

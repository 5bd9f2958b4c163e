"""Publishes this process's sessions, and answers who is online, active or has a session."""

import secrets
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import takewhile

from msgspec.structs import replace

from hearth.core.cluster.presence.records import (
    DEFAULT_PUT,
    HISTORY_S,
    PresenceRecord,
    Row,
    Signal,
    Withdrawal,
    appearance,
    live_sessions,
)
from hearth.core.cluster.presence.table import PresenceTable
from hearth.core.users.presence import ClientPresence, Presence, SessionPresence, SharedPresence
from hearth.runtime.presence.guilds import GuildPresences
from hearth.runtime.presence.ports import PresenceHost, Uplink
from hearth.runtime.state.activity import RECONNECT_GRACE_S

HANDOVER_S = 15.0
"""How long a session that has moved away still counts, until its next worker reports it."""

RETURN_GRACE_S = 300.0
"""How long a user is expected back after a session has gone, as in a reload or a network split."""

MAX_ENDED_RECORDS = 8
"""Keeps the row of a client that reconnects in a loop small."""

SessionListener = Callable[[int, list[PresenceRecord], list[PresenceRecord], bool], None]
"""Takes a user, their sessions before and after a change, and whether the change is quiet."""


class PresenceDirectory:
    """The sessions that this process knows. Without an `uplink`, there are no others.

    A leader knows its users, and the members of its guilds and loaded DMs. A worker knows its
    sessions' users and their contacts. Use `fetch` for anyone else.
    """

    def __init__(self, runtime: PresenceHost) -> None:
        self._runtime = runtime
        self.origin = secrets.randbits(63)
        self.table = PresenceTable(is_indexed=False)
        self.uplink: Uplink | None = None
        self.guilds = GuildPresences(runtime, self.table)
        self.demands: list[Callable[[], Iterable[int]]] = []
        """Return the topics that must stay watched."""
        self.listeners: list[SessionListener] = []
        self.session_ended: list[Callable[[int, str], None]] = []
        """Called with the user and ID of each session that is gone from all processes."""
        self.on_session_lost: Callable[[str], object] = lambda session_id: None
        """Called with each session that has vanished with its process."""
        self.on_user_gone: Callable[[int], object] = lambda user_id: None
        """Called in a user's leader once no session is left, and none is expected back."""
        self.on_confirmation_request: Callable[[int], None] = lambda user_id: None
        """Called with a user whose local sessions must confirm their events."""
        self._version = 0
        self._deadlines: dict[tuple[int, str], float] = {}
        """When to delete the own records of sessions that have ended or moved."""
        self._expected: dict[int, float] = {}
        """Led users who have just lost a session, in the order of their deadlines."""
        self._departed: set[int] = set()
        """Led users whose last session ended while the table was incomplete."""

    # Reading

    @property
    def is_complete(self) -> bool:
        """False while the table may lack rows. A missing session then proves nothing."""
        return self.uplink is None or self.uplink.is_complete

    def sessions(self, user_id: int) -> Sequence[ClientPresence]:
        """Return a user's sessions, including invisible ones and those that just disconnected."""
        rows = self.table.users.get(user_id)
        return [session.presence for session in live_sessions(rows)] if rows else []

    def get(self, user_id: int) -> SharedPresence | None:
        """Return a user's presence as others see it."""
        return appearance(live_sessions(self.table.rows(user_id)))

    def prefetch(self, user_ids: Collection[int]) -> None:
        """Like `load`, without waiting."""
        if self.uplink is not None:
            self.uplink.watch(user_ids)

    async def load(self, user_ids: Collection[int]) -> None:
        """Make users known for a while."""
        if self.uplink is not None:
            self.uplink.watch(user_ids)
            await self.uplink.wait(user_ids)

    async def fetch(self, user_ids: Collection[int]) -> dict[int, Presence]:
        """Return the presences of those users who appear online."""
        await self.load(user_ids)
        return {i: presence.for_user(i) for i in user_ids if (presence := self.get(i))}

    def has_session(self, user_id: int, session_id: str) -> bool:
        """Return whether a session exists in any process."""
        return any(session.session_id == session_id for session in self.sessions(user_id))

    def may_be_connected(self, user_id: int) -> bool:
        """Return False only if a user has no session, and isn't expected back. Ask their leader."""
        if not self.is_complete:
            self._departed.add(user_id)
            return True
        return user_id in self._expected or bool(self.sessions(user_id))

    def was_just_here(self, user_id: int) -> bool:
        """Return whether a user has a session, or one that their leader may not have stored."""
        if self._runtime.has_peers:
            return user_id in self.table.users
        return bool(self.sessions(user_id))

    def record_activity(self, user_id: int) -> None:
        """Record that the user of a session has done something."""
        if self.uplink is None or self._runtime.is_leader:
            self._runtime.activity.record(user_id)
        else:
            self.uplink.activity.report(user_id)

    def request_confirmation(self, user_id: int) -> None:
        """Ask a user's clients in all processes to confirm. Silence reaches `activity.hooks`."""
        self.on_confirmation_request(user_id)
        if self.uplink is not None:
            self.uplink.send(Signal(user_id))

    async def load_activity(self, user_ids: Collection[int]) -> None:
        """Make `active_at` include what these users did in other leaders."""
        if self.uplink is not None:
            await self.uplink.wait(user_ids)
            await self.uplink.activity.load(user_ids)

    def active_at(self, user_id: int) -> float | None:
        """Return when a connected user last did something, in monotonic seconds."""
        if all(session.disconnected_ms for session in live_sessions(self.table.rows(user_id))):
            return None
        return self._runtime.activity.active_at.get(user_id)

    def remaining_grace_s(self, user_id: int) -> float:
        """Return how long to wait for a user who has just disconnected, and may be reloading."""
        rows = self.table.rows(user_id)
        if not rows or not all(session.disconnected_ms for session in live_sessions(rows)):
            return 0.0
        last_ms = max(record.disconnected_ms for row in rows for record in row.records)
        # A time far in the future comes from a wrong clock, and must not hold up notifications.
        return max(0.0, RECONNECT_GRACE_S - abs(self._runtime.wall_ms() - last_ms) / 1000)

    def user_ids(self) -> Iterator[int]:
        """Yield every known user with a session. The caller may await between users."""
        return filter(self.sessions, [*self.table.users])

    def count_people(self) -> int:
        """Return the number of users with a session, excluding bots."""
        if self.uplink is not None and self._runtime.has_peers:
            return self.uplink.people
        return sum(not s[0].bot for s in map(live_sessions, self.table.users.values()) if s)

    # Publishing

    def report(
        self,
        session: SessionPresence,
        guild_ids: Collection[int] | None = None,
        *,
        connected: bool = True,
        last_seen_ms: int = 0,
        confirms: bool = False,
    ) -> None:
        """Publish the state of a local session, and the guilds of all its user's local sessions."""
        user_id, put, now_ms = session.user_id, session.put, self._runtime.wall_ms()
        key, row = (user_id, session.session_id), self.table.row(user_id, self.origin)
        records = {record.session_id: record for record in row.records} if row else {}
        previous = records.pop(session.session_id, None)
        if previous is not None and key not in self._deadlines and not (put and connected):
            # The client may have resumed elsewhere unnoticed. That worker's claim must stay ahead.
            claim, disconnected_ms = previous.claim, previous.disconnected_ms or now_ms
        elif put is not None:
            # The time covers claims that are still on the way.
            known = [r.claim + 1 for other in self.table.rows(user_id) for r in other.records]
            claim, disconnected_ms = max([now_ms, *known]), 0 if connected else now_ms
        else:
            return
        records[session.session_id] = PresenceRecord(
            session.session_id,
            claim,
            session.client,
            None if put == DEFAULT_PUT else put,
            self._runtime.user(user_id).bot,
            disconnected_ms,
            ended=put is None,
            last_seen_ms=last_seen_ms,
            confirms=confirms,
            silent_ms=previous.silent_ms if previous and key not in self._deadlines else 0,
        )
        self._deadlines.pop(key, None)
        if put is None:
            self._deadlines[key] = self._runtime.clock.now() + HISTORY_S
            for session_id in [i for i, r in records.items() if r.ended][:-MAX_ENDED_RECORDS]:
                del records[session_id]
        if guild_ids is not None and row is not None and not row.records[0].bot:
            self._withdraw_from_others(row, guild_ids)
        self._write(user_id, tuple(records.values()), guild_ids or (), quiet=session.quiet)

    def set_silence(self, user_id: int, session_id: str, silent_ms: int) -> None:
        """Publish how long a local session has been silent, or 0 once it responds again.

        This makes no new claim, because a silent client may have resumed in another process.
        """
        if (row := self.table.row(user_id, self.origin)) is None:
            return
        records = tuple(
            replace(record, silent_ms=silent_ms) if record.session_id == session_id else record
            for record in row.records
        )
        if records != row.records:
            self._write(user_id, records, ())

    def restore(
        self, session: SessionPresence, guild_ids: Collection[int], *, confirms: bool = False
    ) -> None:
        """Like `report` for a person's quiet session, but faster. Track loaded guilds afterward."""
        user_id, put = session.user_id, session.put
        if user_id in self.table.users:
            self.report(session, guild_ids, confirms=confirms)
            return
        put, now_ms = None if put == DEFAULT_PUT else put, self._runtime.wall_ms()
        record = PresenceRecord(session.session_id, now_ms, session.client, put, confirms=confirms)
        row = Row(user_id, self.origin, (user_id, *guild_ids), 0, (record,), quiet=True)
        self.table.add_user(row)
        self._runtime.activity.visitors.add(user_id)
        if self.uplink is not None:
            self.uplink.send(row)

    def set_member(self, user_id: int, guild_id: int, *, is_member: bool) -> None:
        """Show a local user to a guild that they have joined, or stop when they have left."""
        if (row := self.table.row(user_id, self.origin)) is None:
            return
        if is_member:
            self._publish(replace(row, topics=[guild_id], quiet=False))
        else:
            self._publish(Withdrawal(user_id, self.origin, [guild_id], quiet=True))

    def add_guilds(self, user_id: int, guild_ids: Iterable[int], *, quiet: bool = False) -> None:
        """Show a local user to those of some guilds that don't see them yet."""
        row = self.table.row(user_id, self.origin)
        if row is not None and (topics := [i for i in guild_ids if i not in row.topics]):
            self._publish(replace(row, topics=topics, quiet=quiet))

    def release(self, user_id: int, session_id: str) -> None:
        """Let go of a session that moves to another process."""
        self._deadlines.setdefault((user_id, session_id), self._runtime.clock.now() + HANDOVER_S)

    def sweep(self) -> None:
        """Drop expired records. Call this every second."""
        now, expected = self._runtime.clock.now(), self._expected
        for user_id, session_id in [key for key, at in self._deadlines.items() if at <= now]:
            del self._deadlines[user_id, session_id]
            if (row := self.table.row(user_id, self.origin)) is None:
                continue
            if kept := [record for record in row.records if record.session_id != session_id]:
                self._write(user_id, tuple(kept), ())
            else:
                self._publish(Withdrawal(user_id, self.origin, row.topics))
        departed, self._departed = self._departed, set()
        for user_id in [*takewhile(lambda i: expected[i] <= now, expected)]:
            del expected[user_id]
            departed.add(user_id)
        for user_id in departed:
            if not self.may_be_connected(user_id):
                self.on_user_gone(user_id)

    def _withdraw_from_others(self, row: Row, guild_ids: Collection[int]) -> None:
        # Only a partial replica relies on this, because it cannot tell which people are members.
        if self.uplink and (left := {*row.topics}.difference(guild_ids, [row.user_id])):
            self._publish(Withdrawal(row.user_id, self.origin, left, quiet=True))

    def _write(
        self,
        user_id: int,
        records: tuple[PresenceRecord, ...],
        guild_ids: Iterable[int],
        *,
        quiet: bool = False,
    ) -> None:
        old = self.table.row(user_id, self.origin)
        topics = sorted({user_id, *guild_ids, *(old.topics if old else ())})
        row = Row(user_id, self.origin, topics, 0, records, 0, quiet)
        if self.uplink is not None:
            rows = [other for other in self.table.rows(user_id) if other is not old]
            is_same = quiet or appearance(live_sessions([*rows, row])) == self.get(user_id)
            changed_ms = self.changed_ms(user_id) if is_same else self._runtime.wall_ms()
            self._version += 1
            row = replace(row, version=self._version, changed_ms=changed_ms)
        self._publish(row)

    def changed_ms(self, user_id: int) -> int:
        """Return when a known user last changed visibly. Requires an `uplink`."""
        return max((row.changed_ms for row in self.table.rows(user_id)), default=0)

    def _publish(self, change: Row | Withdrawal) -> None:
        self.apply(change.user_id, [change])
        if self.uplink is not None:
            self.uplink.send(change)

    # Following the table

    def apply(self, user_id: int, changes: Sequence[Row | Withdrawal]) -> None:
        """Change a user's rows in one step, and update everything that is derived from them."""
        before, quiet = live_sessions(self.table.rows(user_id)), False
        for change in changes:
            self.table.apply(change)
            quiet = change.quiet
        after = live_sessions(self.table.rows(user_id))
        if before != after:
            for listener in self.listeners:
                listener(user_id, before, after, quiet)
            if self._runtime.partitions.leads(user_id):
                self._runtime.activity.visitors.add(user_id)
        for change in changes:
            self.guilds.refresh(user_id, change.topics, quiet=quiet)
        current = {session.session_id: session for session in after}
        for old in before:
            new = current.get(old.session_id)
            if new is None:
                self._on_session_gone(user_id, old)
            elif new.silent_ms and not old.silent_ms:
                self._on_silence(user_id, new.silent_ms / 1000)

    def _on_silence(self, user_id: int, silent_s: float) -> None:
        if self.uplink is not None:
            self.uplink.activity.rearm([user_id])
        self._runtime.activity.on_client_silent(user_id, self._runtime.clock.now() - silent_s)

    def _expect_back(self, user_id: int) -> None:
        self._expected.pop(user_id, None)
        self._expected[user_id] = self._runtime.clock.now() + RETURN_GRACE_S

    def _on_session_gone(self, user_id: int, session: PresenceRecord) -> None:
        session_id = session.session_id
        runtime, rows = self._runtime, self.table.rows(user_id)
        ends = [r for row in rows for r in row.records if r.session_id == session_id]
        # A client that confirms was reported as silent, which is more exact.
        dropped = [record for record in ends if not record.confirms]
        if last_seen_ms := max((record.last_seen_ms for record in dropped), default=0):
            if self.uplink is not None:
                self.uplink.activity.rearm([user_id])
            silent_s = max(0, runtime.wall_ms() - last_seen_ms) / 1000
            runtime.activity.on_client_lost(user_id, runtime.clock.now() - silent_s)
        elif not ends and session.confirms and not session.silent_ms:
            # Its process has died, so nobody could report its silence.
            self._on_silence(user_id, HISTORY_S)
        if runtime.partitions.leads(user_id):
            self._expect_back(user_id)
        if not ends:
            self.on_session_lost(session_id)
        for hook in self.session_ended:
            hook(user_id, session_id)

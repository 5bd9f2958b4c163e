"""Batches the presences of small guilds, and withholds them from pages that nobody sees."""

import asyncio
from collections.abc import Callable, Container

import msgspec
from msgspec import Raw

from hearth.core.guilds.models import Snapshot
from hearth.core.users.events import PresenceUpdate, friend_presence
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.focus.heads import SessionTimers
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.runtime import Runtime

DELAY_S_PER_SESSION, MAX_DELAY_S = 0.005, 5.0
"""A batch waits longer if many others do, as when a crowd logs in."""

_encode = msgspec.json.Encoder().encode


class PresenceBatcher:
    """Sends PRESENCES_UPDATE to the sessions that have asked for it.

    A hidden page gets only its own user's presence. Nothing records what it misses, because it
    gets all presences when it is shown, in whichever process has its session by then.
    """

    def __init__(
        self, runtime: Runtime, send: Callable[[Session, Payload], None], hidden: Container[Session]
    ) -> None:
        self._runtime = runtime
        self._send = send
        self._hidden = hidden
        self._pending: dict[Session, dict[int, Raw]] = {}
        """Each session's latest presences, by user."""
        self._timers = SessionTimers(self.flush)

    def is_paused(self, session: Session) -> bool:
        """Return whether a session misses the presences of its guilds."""
        return session.batches_presences and session in self._hidden

    def add(self, sessions: list[Session], event: PresenceUpdate) -> None:
        """Queue a change. It replaces the user's previous one, also from another guild."""
        entry: Raw | None = None
        for session in sessions:
            if session in self._hidden and session.user_id != event.id:
                continue
            if entry is None:
                entry = Raw(_encode(friend_presence(event.id, event.presence)))
            if session not in self._pending:
                delay_s = min(len(self._pending) * DELAY_S_PER_SESSION, MAX_DELAY_S)
                self._timers.start(session, asyncio.get_running_loop().time() + delay_s)
                self._pending[session] = {}
            self._pending[session][event.id] = entry

    def flush(self, session: Session) -> None:
        """Send a session's batch now."""
        if entries := self._pending.get(session):
            self.forget(session)
            self._send_batch(session, {"presences": [*entries.values()]})

    def on_guild_change(self, guild: GuildSessions, snapshot: Snapshot | None) -> None:
        """Send a guild's batches ahead of a commit's events, and say if its presences end here."""
        was_large = guild.is_large
        guild.is_large = snapshot is not None and snapshot.member_count > LARGE_GUILD_THRESHOLD
        if was_large:
            return
        if self._pending:
            for session in guild.sessions():
                self.flush(session)
        if guild.is_large:  # Users get no event for the join that has made it large.
            data: dict[str, object] = {"presences": [], "large_guild_id": str(guild.guild_id)}
            for session in guild.sessions():
                if session.batches_presences:
                    self._send_batch(session, data)

    def send_all(self, session: Session) -> None:
        """Send the presences that READY would have in its guilds."""
        guild_ids: list[str] = []
        online: dict[int, object] = {}
        for cohort in session.cohorts:
            aggregate = self._runtime.aggregates.get(cohort.guild_id)
            snapshot = None if aggregate is None else aggregate.snapshot
            if snapshot is None or snapshot.member_count > LARGE_GUILD_THRESHOLD:
                continue
            guild_ids.append(str(cohort.guild_id))
            for user_id, presence in snapshot.presences.items():
                online[user_id] = friend_presence(user_id, presence)
        self.flush(session)
        self._send_batch(session, {"presences": [*online.values()], "guild_ids": guild_ids})

    def forget(self, session: Session) -> None:
        """Drop a session's batch."""
        self._timers.cancel(session)
        self._pending.pop(session, None)

    def _send_batch(self, session: Session, data: dict[str, object]) -> None:
        self._send(session, Payload.from_json("PRESENCES_UPDATE", _encode(data)))

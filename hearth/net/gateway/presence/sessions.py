"""Publishes a process's sessions, and turns changes in the directory into their events."""

import asyncio
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from operator import attrgetter

from msgspec.structs import replace

from hearth.actions.users.presence import update_presence, watch_departures
from hearth.core.cluster.presence.records import PresenceRecord
from hearth.core.operations import Principal, operation_of
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.events import PresenceUpdate, SessionsReplace
from hearth.core.users.presence import (
    MAX_PRESENCE_BATCH,
    PresencePut,
    SessionPresence,
    Status,
    session_object,
)
from hearth.net.gateway import audience
from hearth.net.gateway.presence.catch_up import CatchUp
from hearth.net.gateway.presence.contacts import ContactPresences
from hearth.net.gateway.presence.ports import SessionHub
from hearth.net.gateway.protocol import HEARTBEAT_TIMEOUT_S
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.rate_limits import count_call
from hearth.util.batches import Batcher

_last_change = attrgetter("session_id", "claim", "put")


def adopt_saved_status(session: Session, status: Status) -> None:
    """Give a session the status in its user's settings, without publishing it."""
    session.saved_status = status
    if session.presence.status != status:
        session.presence = replace(session.presence, status=status)


class PresenceHandler:
    """The hub's side of presence."""

    def __init__(self, hub: SessionHub) -> None:
        self._hub, self._runtime, self._directory = hub, hub.runtime, hub.runtime.presence
        self.contacts = ContactPresences(hub)
        self._queue = Batcher[Callable[[], None]](
            hub.runtime.tasks, "presences", MAX_PRESENCE_BATCH
        )
        """Sessions can end in the middle of a fan-out, which must not start another one."""
        self._ending: dict[int, Session] = {}
        """Each user's last session whose end is queued. Contacts skip the states before it."""
        watch_departures(hub.runtime)
        self._directory.listeners.append(self._on_sessions)
        self._directory.demands.append(hub.by_user.keys)
        self._directory.guilds.listeners.append(self._send_to_guild)
        self._directory.guilds.is_small = lambda snapshot: (
            snapshot.member_count <= audience.LARGE_GUILD_THRESHOLD
        )

    # This process's sessions

    async def load(self, session: Session, guilds: Collection[Aggregate]) -> None:
        """Wait for the presences in an arriving session's guilds, and its user's other sessions."""
        if self._directory.uplink is not None:
            await self._directory.load([session.user_id])
            # A replica that came with all members also came with the leader's presences.
            empty = (g.id for g in guilds if g.snapshot and g.snapshot.summary is not None)
            await self._directory.guilds.wait(empty)

    def attach(self, session: Session, *, is_shown: bool) -> asyncio.Future[None]:
        """Publish that a session has a connection. `is_shown` if it has counted as connected."""
        if is_shown and self._directory.uplink is None:  # No other process can have claimed it.
            return self._later(lambda: None)
        return self.announce(session)

    def announce(self, session: Session, *, gone: bool = False) -> asyncio.Future[None]:
        """Publish a session's presence, or that it is `gone`. Never cancel the result."""
        last_seen_ms = 0
        # A detached session has lost its client.
        if gone and session in self._hub.detached:
            silent_s = self._runtime.clock.now() - session.detached_at + HEARTBEAT_TIMEOUT_S
            last_seen_ms = self._runtime.wall_ms() - int(silent_s * 1000)
        step = self._later(partial(self._report, session, last_seen_ms, gone=gone))
        if gone:
            self._ending[session.user_id] = session
        else:
            self._show_in_all_shards(session, quiet=False)
        return step

    def restore(self, session: Session, guild_ids: Collection[int]) -> None:
        """Show a session as it was before a restart, without events."""
        presence = SessionPresence(
            session.user_id, session.id, session.client, session.presence, quiet=True
        )
        if self._hub.detached[session] or not session.is_user:
            connected = not self._hub.detached[session]
            self._directory.report(
                presence, guild_ids, connected=connected, confirms=session.confirms
            )
        else:
            self._directory.restore(presence, guild_ids, confirms=session.confirms)
        self._show_in_all_shards(session, quiet=True)

    def repeat(self, aggregate: Aggregate, user_id: int) -> None:
        """Send a guild's sessions a member's current presence."""
        presence = aggregate.snapshot and aggregate.snapshot.presences.get(user_id)
        event = PresenceUpdate(user_id, presence.for_user(user_id) if presence else None)
        self._send_to_guild(aggregate, event, quiet=False)

    def update(self, session: Session, caller: Principal, put: PresencePut) -> None:
        """Handle opcode 3. Raises `ApiError` above the rate limit."""
        runtime, operation = self._runtime, operation_of(update_presence)
        # A page that thaws may not have heard of the choice yet.
        if session.saved_status == "invisible":
            put = replace(put, status="invisible")
        if put.is_visible or not session.presence.is_visible:  # Hiding must always work.
            count_call(runtime, runtime.null_aggregate, operation.bucket, operation.rate, caller, 0)
        session.presence = put
        known = [other.put for other in self._directory.sessions(session.user_id)]
        if known != [put] and self._hub.sessions.get(session.id) is session:
            self._report(session)
        if not put.afk:
            self._directory.record_activity(session.user_id)

    def set_saved_status(self, user_id: int, status: Status) -> None:
        """Apply a user's choice to their sessions, including those whose client is asleep."""
        for session in self._hub.by_user.get(user_id, ()):
            if session.saved_status == status:
                continue  # Saving all settings again must not show a session that hides itself.
            before = session.presence
            adopt_saved_status(session, status)
            if session.present and session.presence != before:
                self._later(partial(self._report_if_present, session))

    def _report_if_present(self, session: Session) -> None:
        if session.present and self._hub.sessions.get(session.id) is session:
            self._report(session)

    def set_silence(self, session: Session, silent_ms: int) -> None:
        """Tell leaders how long a client has confirmed nothing. Other users see no change."""
        self._later(partial(self._directory.set_silence, session.user_id, session.id, silent_ms))

    def set_member(self, user_id: int, guild_id: int, *, is_member: bool) -> None:
        """Show a user to a guild that they have joined, or stop when they have left."""
        self._later(partial(self._directory.set_member, user_id, guild_id, is_member=is_member))

    def release(self, session: Session) -> None:
        """Let go of a session that has left the hub. It stays online if it moves to another one."""
        self._later(partial(self._directory.release, session.user_id, session.id))
        if session.user_id not in self._hub.by_user:
            self.contacts.forget(session.user_id)

    def catch_up(self, session: Session, since_wall: float) -> None:
        """Send a session from another process the presences that changed since a Unix time."""
        self.contacts.follow(session.user_id)
        if (uplink := self._directory.uplink) is not None:
            running = CatchUp(self._hub, self.contacts, uplink, session, since_wall).run()
            self._runtime.tasks.start(running, name="presence-catch-up")

    def _show_in_all_shards(self, session: Session, *, quiet: bool) -> None:
        """A bot has one presence in all its guilds, whichever processes have its shards."""

        async def show() -> None:
            with suppress(DatabaseUnavailableError):
                guild_ids = await self._runtime.metadata.user_guild_ids(session.user_id)
                self._directory.add_guilds(session.user_id, guild_ids, quiet=quiet)

        if session.shard is not None and session.shard[1] > 1 and not session.is_user:
            self._runtime.tasks.start(show(), name="presences")

    def _later(self, step: Callable[[], None]) -> asyncio.Future[None]:
        return self._queue.add(step, _run_steps)

    def _report(self, session: Session, last_seen_ms: int = 0, *, gone: bool = False) -> None:
        user_id, put = session.user_id, None if gone else session.presence
        sessions = self._hub.by_user.get(user_id, ())
        guild_ids = [guild_id for each in sessions for guild_id in self._hub.guild_ids(each)]
        if is_last := gone and self._ending.get(user_id) is session:
            del self._ending[user_id]
        # A moved session is about to resume. One that has left the hub must make no new claim.
        connected = session in sessions and not self._hub.detached.get(session)
        self._directory.report(
            SessionPresence(user_id, session.id, session.client, put),
            guild_ids if sessions else None,
            connected=connected,
            last_seen_ms=last_seen_ms,
            confirms=session.confirms,
        )
        if is_last:  # The report changes nothing if the session had timed out before.
            self.contacts.refresh(user_id, quiet=False)
        self._directory.prefetch([user_id])
        self.contacts.follow(user_id)

    # Events

    def _send_to_guild(self, aggregate: Aggregate, event: PresenceUpdate, quiet: bool) -> None:
        hub = self._hub
        if guild := hub.guilds.get(aggregate.id):
            if not quiet and audience.has_presence_listeners(guild):
                hub.router.send_to_guild(event, aggregate, guild)
                hub.pump.wake()
            hub.subscriptions.apply_presence(aggregate.id, event.id, quiet=quiet)

    def _on_sessions(
        self, user_id: int, before: list[PresenceRecord], after: list[PresenceRecord], quiet: bool
    ) -> None:
        # A user's only session knows its own presence.
        has_others = after and max(len(before), len(after)) > 1 and user_id in self._hub.by_user
        if has_others and not quiet and [*map(_last_change, before)] != [*map(_last_change, after)]:
            sessions = [session_object(record.presence) for record in after]
            self._hub.router.send_to_user(SessionsReplace(user_id, sessions), None)
        if user_id not in self._ending:
            self.contacts.refresh(user_id, quiet=quiet)


async def _run_steps(steps: list[Callable[[], None]]) -> None:
    for step in steps:
        step()

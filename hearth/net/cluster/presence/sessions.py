"""Gossips a worker's sessions, and derives their presence events from the node's table."""

import asyncio
from collections.abc import Collection, Iterator
from itertools import islice

from hearth.core.cluster.presence.records import TableChanges
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.users.events import FriendPresence, PresenceUpdate, SessionsReplace
from hearth.core.users.presence import Presence, PresencePut, SessionPresence, session_object
from hearth.net.cluster.presence.contacts import ContactPresences
from hearth.net.gateway import audience
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.protocol import HEARTBEAT_TIMEOUT_S
from hearth.net.gateway.ready import PRESENCES
from hearth.net.gateway.session import MAX_EVENTS, Session
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.presence.gossiped import GossipDirectory
from hearth.runtime.rate_limits import count_call

MAX_RECENT_CHANGES = 50_000
"""How many users' last changes are remembered for sessions that arrive from other processes."""

GOSSIP_LAG_S = 3.0
"""How much later a session's previous worker may have learned of a change."""

MAX_CATCH_UP_EVENTS = MAX_EVENTS // 4
"""The limit for guilds and again for contacts, which keeps a session's queue from overflowing."""


class GossipedSessions:
    """Takes over the presence handling of `gateway`. It implements `SessionPresenceSource`."""

    def __init__(self, gateway: Gateway, directory: GossipDirectory) -> None:
        self._gateway, self._hub, self._runtime = gateway, gateway.hub, gateway.runtime
        self._directory = directory
        self._contacts = ContactPresences(gateway.hub, directory)
        self._changed_at: dict[int, float] = {}
        """When users last changed visibly, in Unix time."""
        self._changed_earlier: dict[int, float] = {}
        """The previous generation of `_changed_at`."""
        self._recorded_since = self._runtime.clock.wall()
        self._done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._done.set_result(None)
        directory.listeners.append(self._on_changes)
        directory.guilds.listeners.append(self._send_to_guild)
        gateway.hub.gossip = self
        gateway.on_user_left = lambda user_id: None  # Each session's record has the time.

    # This worker's sessions

    def announce(self, session: Session, *, gone: bool = False) -> asyncio.Future[None]:
        put, last_seen_ms = None if gone else session.presence, 0
        if gone and session in self._hub.detached:  # It has not ended, but has lost its client.
            silent_s = self._runtime.clock.now() - session.detached_at + HEARTBEAT_TIMEOUT_S
            last_seen_ms = self._runtime.wall_ms() - int(silent_s * 1000)
        self._directory.report(
            SessionPresence(session.user_id, session.id, session.client, put),
            connected=session.id in self._gateway.by_session,
            last_seen_ms=last_seen_ms,
        )
        self._contacts.follow(session.user_id)
        return self._done

    def update(self, session: Session, caller: Principal, put: PresencePut) -> None:
        runtime, operation = self._runtime, OPERATIONS["update_presence"]
        if put.is_visible or not session.presence.is_visible:  # Hiding must always work.
            count_call(runtime, runtime.null_aggregate, operation.bucket, operation.rate, caller, 0)
        if put != session.presence:
            session.presence = put
            self.announce(session)
        if not put.afk:
            self._directory.activity.report(session.user_id)

    def release(self, session: Session) -> None:
        self._directory.release(session.user_id, session.id)
        if session.user_id not in self._hub.by_user:
            self._contacts.forget(session.user_id)

    def watch(self, user_id: int, contact_ids: Collection[int]) -> dict[int, Presence | None]:
        return self._contacts.watch(user_id, contact_ids)

    # Events

    def _send_to_guild(self, aggregate: Aggregate, events: list[PresenceUpdate]) -> None:
        hub = self._hub
        if guild := hub.guilds.get(aggregate.id):
            for event in events if audience.has_presence_listeners(guild) else ():
                hub.router.send_to_guild(event, aggregate, guild)
            hub.subscriptions.apply_presences(aggregate.id, [event.id for event in events])
            hub.pump.wake()

    def _on_changes(self, changes: TableChanges | None) -> None:
        wall, by_user = self._runtime.clock.wall(), self._hub.by_user
        self._contacts.refresh(None if changes is None else changes.visible)
        if changes is None:
            changes, self._recorded_since = TableChanges(users=[*by_user]), wall
        self._changed_at |= dict.fromkeys(changes.visible, wall)
        if len(self._changed_at) > MAX_RECENT_CHANGES:
            self._recorded_since = max([self._recorded_since, *self._changed_earlier.values()])
            self._changed_earlier, self._changed_at = self._changed_at, {}
        with_ended = dict(changes.ended)
        for user_id in by_user.keys() & changes.users:
            sessions = [*map(session_object, self._directory.sessions(user_id))]
            # A user's only session knows its own presence.
            if len(sessions) > 1 or (sessions and user_id in with_ended):
                self._hub.router.send_to_user(SessionsReplace(user_id, sessions), None)

    # Sessions from other processes

    def catch_up(self, session: Session, since_wall: float) -> None:
        for aggregate, user_id in islice(self._missed(session, since_wall), MAX_CATCH_UP_EVENTS):
            assert aggregate.snapshot is not None
            shared = aggregate.snapshot.presences.get(user_id)
            event = PresenceUpdate(user_id, shared and shared.for_user(user_id))
            self._hub.router.send_all([session], [event], aggregate)
        self._hub.pump.wake()
        if session.is_user:
            self._contacts.follow(session.user_id)
            self._runtime.tasks.start(self._catch_up_contacts(session, since_wall), name="contacts")

    def _missed(self, session: Session, since_wall: float) -> Iterator[tuple[Aggregate, int]]:
        """Yield the guilds and members whose presence events a session may have missed."""
        for guild_id in session.guilds if session.intents & PRESENCES else ():
            aggregate = self._runtime.aggregates.get(guild_id)
            if aggregate is None or (snapshot := aggregate.snapshot) is None:
                continue
            if session.is_user and snapshot.member_count > audience.LARGE_GUILD_THRESHOLD:
                continue  # Its subscriptions start over.
            for user_id in snapshot.members:
                if user_id != session.user_id and self._may_have_changed(user_id, since_wall):
                    yield aggregate, user_id

    async def _catch_up_contacts(self, session: Session, since_wall: float) -> None:
        contacts = await self._contacts.current(session.user_id)
        missed = [i for i in contacts if self._may_have_changed(i, since_wall)]
        if self._hub.sessions.get(session.id) is session:
            for contact_id in missed[:MAX_CATCH_UP_EVENTS]:
                event = FriendPresence(session.user_id, contact_id, contacts[contact_id])
                self._hub.router.send_to_user(event, None, [session])

    def _may_have_changed(self, user_id: int, since_wall: float) -> bool:
        if since_wall < self._recorded_since:
            return True
        changed_at = self._changed_at.get(user_id) or self._changed_earlier.get(user_id, 0.0)
        return changed_at >= since_wall - GOSSIP_LAG_S

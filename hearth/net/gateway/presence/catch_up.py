"""Sends a session the presences that it missed on its way from another process."""

import asyncio
from collections.abc import Iterable

from hearth.actions.guilds.partial_replicas import fetch_member_ids
from hearth.core.cluster.presence.records import view_topic
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM
from hearth.core.users.events import PresenceUpdate
from hearth.net.gateway.presence.contacts import ContactPresences
from hearth.net.gateway.presence.ports import SessionHub
from hearth.net.gateway.ready import PRESENCES
from hearth.net.gateway.session import MAX_EVENTS, Session
from hearth.runtime.dispatch import dispatch
from hearth.runtime.presence.history import LAG_S
from hearth.runtime.presence.ports import Uplink

MAX_CATCH_UP_EVENTS = MAX_EVENTS // 2
"""Keeps a session's queue from overflowing."""

RETRY_DELAY_S = 1.0


class CatchUp:
    """Sends the known changes at once.

    If a topic's history has a gap, as after the death of its home, everyone's presence follows when
    the home has all rows. Any earlier, users who are about to resume would appear offline.
    """

    def __init__(
        self,
        hub: SessionHub,
        contacts: ContactPresences,
        uplink: Uplink,
        session: Session,
        since_wall: float,
    ) -> None:
        self._hub, self._uplink, self._session, self._since = hub, uplink, session, since_wall
        self._contacts, self._room = contacts, MAX_CATCH_UP_EVENTS
        self._sent: set[tuple[int, int]] = set()

    async def run(self) -> None:
        """Work through the session's topics, until they are done or the session has left."""
        hub, session = self._hub, self._session
        guild_ids = session.guilds if session.intents & PRESENCES else []
        if hub.focus.presences.is_paused(session):
            guild_ids = []
        contacts = await self._contacts.current(session.user_id)
        topics = [*contacts, *map(view_topic, guild_ids)]
        if session.batches_presences and session.guilds:
            topics.append(session.user_id)  # Its own presence may have been in a waiting batch.
        while self._room and hub.sessions.get(session.id) is session:
            if not (topics := [topic for topic in topics if not await self._try_topic(topic)]):
                return
            await asyncio.sleep(RETRY_DELAY_S)

    async def _try_topic(self, topic: int) -> bool:
        runtime, uplink = self._hub.runtime, self._uplink
        if not uplink.has_content(topic):
            return False
        has_gap = not uplink.history.is_complete(topic, self._since)
        sends_all = has_gap and uplink.has_content(topic, final=True)
        if topic == self._session.user_id:
            if sends_all or self._has_changed(topic):
                presence = runtime.presence.get(topic)
                event = PresenceUpdate(topic, presence and presence.for_user(topic))
                self._hub.focus.presences.add([self._session], event)
                self._hub.focus.presences.flush(self._session)  # A large guild would overtake it.
            return sends_all or not has_gap
        if topic > 0:
            if sends_all or self._has_changed(topic):
                for contact_id in self._unsent(topic, [topic]):
                    self._contacts.repeat(self._session, contact_id)
            return sends_all or not has_gap
        guild = runtime.aggregates.get(-topic)
        if guild is None or (snapshot := guild.snapshot) is None:
            return True
        if self._session.is_user and not runtime.presence.guilds.is_small(snapshot):
            return True  # Its subscriptions start over.
        user_ids = uplink.history.changed(topic, self._since)
        if runtime.is_leader:  # It holds sessions between two workers, and has no views.
            user_ids += filter(self._has_changed, runtime.presence.table.users_in(guild.id))
        if sends_all and snapshot.is_partial:
            params = {"guild_id": guild.id}
            try:
                user_ids += await dispatch(runtime, fetch_member_ids, SYSTEM, params)
            except ApiError:
                return self._session.cohort(guild.id) is None
        elif sends_all:
            user_ids += (*snapshot.presences, *snapshot.members)
        for user_id in self._unsent(topic, user_ids) if self._session.cohort(guild.id) else ():
            presence = snapshot.presences.get(user_id)
            event = PresenceUpdate(user_id, presence and presence.for_user(user_id))
            self._hub.router.send_all([self._session], [event], guild)
        self._hub.pump.wake()
        return sends_all or not has_gap

    def _has_changed(self, user_id: int) -> bool:
        return self._hub.runtime.presence.changed_ms(user_id) / 1000 >= self._since - LAG_S

    def _unsent(self, topic: int, user_ids: Iterable[int]) -> Iterable[int]:
        for user_id in user_ids:
            if (
                self._room
                and user_id != self._session.user_id
                and (topic, user_id) not in self._sent
            ):
                self._sent.add((topic, user_id))
                self._room -= 1
                yield user_id

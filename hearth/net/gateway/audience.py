"""Appends each event to exactly the sessions that may have it, encoded once for all of them."""

from collections.abc import Iterable, Mapping, Sequence

import msgspec

from hearth.core.events.base import CONTENT, EVERYTHING, Event
from hearth.core.events.messages import MessageCreate
from hearth.core.events.presence import TypingStart
from hearth.core.events.social import FriendPresence
from hearth.core.models.guilds import Snapshot
from hearth.core.permissions import resolve
from hearth.net.gateway.arrivals import Arrivals
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.followed import LARGE
from hearth.net.gateway.pump import Pump
from hearth.net.gateway.session import Cohort, Session
from hearth.net.gateway.subscriptions import Subscriptions
from hearth.net.gateway.threads import ThreadAudience
from hearth.world.world import Home, World

_encode = msgspec.json.Encoder().encode


def _payload(event: Event, data: object) -> Payload:
    return Payload.of(event.name, _encode(data))


def in_shard(guild_id: int, shard: tuple[int, int] | None) -> bool:
    """Return whether a bot's shard has a guild (Discord topic "Gateway", "Sharding")."""
    return shard is None or (guild_id >> 22) % shard[1] == shard[0]


def gets_presences(guild: GuildSessions) -> bool:
    """Return whether a session may get all presences of a guild. In a large one, only bots do."""
    return len(guild.known.members) <= LARGE or any(each.bots for each in guild.cohorts.values())


class Audience:
    """Finds the sessions of an event: by guild, channel or user, by intent and by permission.

    Callers wake the pump after the last event of a commit.
    """

    def __init__(
        self,
        world: World,
        pump: Pump,
        of_user: Mapping[int, Sequence[Session]],
        arrivals: Arrivals,
        subscriptions: Subscriptions,
    ) -> None:
        self._world = world
        self._pump = pump
        self._of_user = of_user
        self._arrivals = arrivals
        self._subscriptions = subscriptions
        self.threads = ThreadAudience(pump.tell, of_user)
        self.online_friends: set[int] = set()
        """Users whom an event has shown to their friends as online."""
        self.online_in_ready: set[int] = set()
        """Users who were online at a friend's READY or move. A former owner may have said so."""

    def tell_user(
        self, event: Event, home: Home | None, sessions: Sequence[Session] | None = None
    ) -> None:
        """Tell a user's sessions, or only `sessions`. Bots are told on one shard."""
        if isinstance(event, FriendPresence):
            if event.presence is None:
                self.online_friends.discard(event.id)
                self.online_in_ready.discard(event.id)
            else:
                self.online_friends.add(event.id)
        if self._arrivals:
            for arrival in self._arrivals.of(event.user_id):
                if isinstance(event, FriendPresence):
                    arrival.presences[event.id] = event.presence
                else:
                    arrival.moved = True
        if sessions is None:
            sessions = self._of_user.get(event.user_id)
        if sessions:
            payload = _payload(event, event.data(home or self._world.nowhere))
            for session in sessions:
                if session.intents & event.intent and in_shard(event.shard_key, session.shard):
                    self._pump.tell(session, payload)

    def tell_recipients(self, event: Event, home: Home, snapshot: Snapshot) -> None:
        """Tell the members of a private channel. Bots are told on their first shard, by intent."""
        payload: Payload | None = None
        for user_id in snapshot.recipients:
            if event.to_others and user_id == event.user_id:
                continue
            for session in self._of_user.get(user_id, ()):
                if session.intents & event.direct and in_shard(0, session.shard):
                    if payload is None:
                        payload = _payload(event, event.data(home))
                    self._pump.tell(session, payload)

    def tell_guild(self, event: Event, home: Home, guild: GuildSessions) -> None:
        """Tell the sessions of a guild."""
        snapshot = home.snapshot
        assert snapshot is not None
        intent = event.intent
        if event.needs or event.small:
            self._tell_some(event, home, guild, snapshot)
            return
        cohorts = guild.hearing(event) or self.threads.hearing(event, snapshot, guild)
        if isinstance(event, MessageCreate) and (
            restricted := guild.history.restricted(snapshot, guild.cohorts, event.channel_id)
        ):
            limited = [cohort for cohort in cohorts if cohort.key in restricted]
            self._tell_without_history(event, home, guild, limited)
            cohorts = [cohort for cohort in cohorts if cohort.key not in restricted]
        full: Payload | None = None
        blank: Payload | None = None
        dirty = self._pump.dirty
        needed = CONTENT if event.content else 0
        for cohort in cohorts:
            for session in cohort.bots:
                has = session.intents
                if not has & intent:
                    continue
                if has & needed == needed:
                    payload = full = full or _payload(event, event.data(home))
                elif event.concerns(session.user_id):
                    payload = _payload(event, event.concerned(home, session.user_id))
                else:
                    payload = blank = blank or _payload(event, event.blank(home))
                session.events.append(payload)
                if not session.dirty:
                    session.dirty = True
                    dirty.append(session)
            if len(cohort.sessions) > len(cohort.bots) and intent & EVERYTHING:
                full = full or _payload(event, event.data(home))
                self._pump.tell_people(cohort, full)

    def _tell_without_history(
        self, event: MessageCreate, home: Home, guild: GuildSessions, cohorts: Iterable[Cohort]
    ) -> None:
        """Tell sessions that lack READ_MESSAGE_HISTORY, without messages from before their time."""
        payloads: dict[tuple[int | None, bool], Payload] = {}
        now = self._world.wall_ms()
        for session in (session for cohort in cohorts for session in cohort.sessions):
            if not session.intents & event.intent or not guild.history.admit(session, event, now):
                continue
            quotes = event.referenced is None or guild.history.has_seen(session, event.referenced)
            bot_id = None if session.intents & CONTENT else session.user_id
            if (bot_id, quotes) not in payloads:
                data = event.data(home) if bot_id is None else event.concerned(home, bot_id)
                if not quotes:
                    data.referenced_message = msgspec.UNSET  # Null would mean "deleted".
                payloads[bot_id, quotes] = _payload(event, data)
            self._pump.tell(session, payloads[bot_id, quotes])

    def _tell_some(
        self, event: Event, home: Home, guild: GuildSessions, snapshot: Snapshot
    ) -> None:
        """Tell the sessions with a permission; or in a large guild, bots and the event's user."""
        large = len(snapshot.members) > LARGE
        typing = self._subscriptions.typing(home.key) if isinstance(event, TypingStart) else ()
        cohorts = guild.hearing(event) or self.threads.hearing(event, snapshot, guild)
        if event.needs or not large:
            sessions = [session for cohort in cohorts for session in cohort.sessions]
        else:
            # A look at each session of 100,000 people would take longer than everything else.
            sessions = [session for cohort in cohorts for session in cohort.bots]
            own = () if event.to_others else self._of_user.get(event.user_id, ())
            for session in dict.fromkeys((*own, *typing)) if typing else own:
                if session.wants_all and any(session in each.sessions for each in cohorts):
                    sessions.append(session)
        if not sessions:
            return
        payload: Payload | None = None
        wall_ms = self._world.wall_ms()
        channel = None if event.to == "guild" else snapshot.channel(event.channel_id)
        for session in sessions:
            if not session.intents & event.intent and not (
                event.own and session.user_id == event.user_id
            ):
                continue
            if event.needs:
                member = snapshot.members.get(session.user_id)
                if member is None:
                    continue
                if not resolve(snapshot, member, channel, wall_ms) & event.needs:
                    continue
                if not event.visible_to(snapshot, member):
                    continue
            elif event.to_others and session.user_id == event.user_id and not session.wants_all:
                continue
            if event.content and not session.intents & CONTENT:
                self._pump.tell(session, _payload(event, event.blank(home)))
                continue
            if payload is None:
                payload = _payload(event, event.data(home))
            self._pump.tell(session, payload)

    def send_all(self, sessions: Iterable[Session], events: Sequence[Event], home: Home) -> None:
        """Append `events`, which have one intent, to those of `sessions` with this intent."""
        intent = events[0].intent if events else 0
        payloads: list[Payload] = []
        for session in sessions if events else ():
            if session.intents & intent:
                payloads = payloads or [_payload(event, event.data(home)) for event in events]
                session.events.extend(payloads)
                if not session.dirty:
                    session.dirty = True
                    self._pump.dirty.append(session)

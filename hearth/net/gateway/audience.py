"""Routes each event to the sessions allowed to receive it, encoding it only once."""

from collections.abc import Iterable, Mapping, Sequence

import msgspec

from hearth.core.commits import Commit
from hearth.core.events.base import CONTENT_INTENT, USER_INTENTS, Event
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.events import MessageAck, MessageCreate
from hearth.core.permissions import resolve_permissions
from hearth.core.users.events import FriendPresence, PresenceUpdate, TypingStart
from hearth.core.users.models import User
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.focus.filter import FocusFilter
from hearth.net.gateway.member_lists.subscriptions import SubscriptionManager
from hearth.net.gateway.pending_sessions import PendingSessionRegistry
from hearth.net.gateway.pump import WritePump
from hearth.net.gateway.session import Cohort, Session
from hearth.net.gateway.threads import ThreadEventRouter
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

_encode = msgspec.json.Encoder().encode


def _encode_event(event: Event, data: object) -> Payload:
    return Payload.from_json(event.name, _encode(data))


def in_shard(guild_id: int, shard: tuple[int, int] | None) -> bool:
    """Return whether a bot's shard has a guild (Discord topic "Gateway", "Sharding")."""
    return shard is None or (guild_id >> 22) % shard[1] == shard[0]


def has_presence_listeners(guild: GuildSessions) -> bool:
    """Return whether a session may get all presences of a guild. In a large one, only bots do."""
    return guild.last_snapshot.member_count <= LARGE_GUILD_THRESHOLD or any(
        cohort.bots for cohort in guild.cohorts.values()
    )


class EventRouter:
    """Selects an event's recipients by guild, channel or user, intent and permission.

    Callers wake the pump after a commit's last event.
    """

    def __init__(
        self,
        runtime: Runtime,
        pump: WritePump,
        by_user: Mapping[int, Sequence[Session]],
        pending_sessions: PendingSessionRegistry,
        subscriptions: SubscriptionManager,
        focus: FocusFilter,
    ) -> None:
        self._runtime = runtime
        self._pump = pump
        self._by_user = by_user
        self._pending_sessions = pending_sessions
        self._subscriptions = subscriptions
        self.threads = ThreadEventRouter(pump.send, by_user)
        self._focus = focus

    def send_to_user(
        self, event: Event, aggregate: Aggregate | None, sessions: Sequence[Session] | None = None
    ) -> None:
        """Send to a user's sessions, or only to `sessions`. Bots receive it on one shard."""
        if self._pending_sessions and not isinstance(event, FriendPresence):
            for pending in self._pending_sessions.for_user(event.user_id):
                pending.is_stale = True
        if sessions is None:
            sessions = self._by_user.get(event.user_id)
        if sessions and type(event) is MessageAck:
            sessions = [session for session in sessions if session.id != event.session_id]
        if sessions:
            payload = _encode_event(event, event.data(aggregate or self._runtime.null_aggregate))
            for session in sessions:
                is_wanted = session.intents & event.intent or (event.guests and session.is_guest)
                if is_wanted and in_shard(event.shard_key, session.shard):
                    self._pump.send(session, payload)

    def send_to_dm(self, event: Event, aggregate: Aggregate, snapshot: Snapshot) -> None:
        """Send to a DM's recipients. Bots receive it on shard 0 if they have the intent."""
        payload: Payload | None = None
        for user_id in snapshot.recipients:
            if event.to_others and user_id == event.user_id:
                continue
            for session in self._by_user.get(user_id, ()):
                if session.intents & event.direct and in_shard(0, session.shard):
                    if payload is None:
                        payload = _encode_event(event, event.data(aggregate))
                    self._pump.send(session, payload)

    def send_to_guild(self, event: Event, aggregate: Aggregate, guild: GuildSessions) -> None:
        """Send to the guild's sessions that may see the event."""
        snapshot = aggregate.snapshot
        assert snapshot is not None
        intent = event.intent
        if event.needs or event.small:
            self._send_filtered(event, aggregate, guild, snapshot)
            return
        cohorts = guild.recipients(event) or self.threads.recipients(event, snapshot, guild)
        full: Payload | None = None
        if aggregate.id in self._focus.guilds and event.to == "messages":
            cohorts, focused = self._focus.narrow(event, snapshot, guild, cohorts)
            for session in focused:
                full = full or _encode_event(event, event.data(aggregate))
                self._pump.send(session, full)
        if isinstance(event, MessageCreate) and (
            restricted := guild.history.restricted(snapshot, guild.cohorts, event.channel_id)
        ):
            limited = [cohort for cohort in cohorts if cohort.key in restricted]
            self._send_without_history(event, aggregate, guild, limited)
            cohorts = [cohort for cohort in cohorts if cohort.key not in restricted]
        redacted: Payload | None = None
        dirty = self._pump.dirty
        needed = CONTENT_INTENT if event.content else 0
        for cohort in cohorts:
            for session in cohort.bots:
                intents = session.intents
                if not intents & intent:
                    continue
                if intents & needed == needed:
                    payload = full = full or _encode_event(event, event.data(aggregate))
                elif event.concerns(session.user_id):
                    payload = _encode_event(event, event.data_for_bot(aggregate, session.user_id))
                else:
                    payload = redacted = redacted or _encode_event(
                        event, event.redacted_data(aggregate)
                    )
                session.events.append(payload)
                if not session.dirty:
                    session.dirty = True
                    dirty.append(session)
            if len(cohort.sessions) > len(cohort.bots) and intent & USER_INTENTS:
                full = full or _encode_event(event, event.data(aggregate))
                self._pump.send_to_users(cohort, full)

    def _send_without_history(
        self,
        event: MessageCreate,
        aggregate: Aggregate,
        guild: GuildSessions,
        cohorts: Iterable[Cohort],
    ) -> None:
        """Send to sessions without READ_MESSAGE_HISTORY, hiding messages that predate them."""
        payloads: dict[tuple[int | None, bool], Payload] = {}
        now = self._runtime.wall_ms()
        for session in (session for cohort in cohorts for session in cohort.sessions):
            if not session.intents & event.intent or not guild.history.admit(session, event, now):
                continue
            quotes = event.referenced is None or guild.history.has_seen(session, event.referenced)
            bot_id = None if session.intents & CONTENT_INTENT else session.user_id
            if (bot_id, quotes) not in payloads:
                data = (
                    event.data(aggregate)
                    if bot_id is None
                    else event.data_for_bot(aggregate, bot_id)
                )
                if not quotes:
                    data.referenced_message = msgspec.UNSET  # Null would mean "deleted".
                payloads[bot_id, quotes] = _encode_event(event, data)
            self._pump.send(session, payloads[bot_id, quotes])

    def _send_filtered(
        self, event: Event, aggregate: Aggregate, guild: GuildSessions, snapshot: Snapshot
    ) -> None:
        """Send an event that needs a permission, or that large guilds limit to a few sessions."""
        large = snapshot.member_count > LARGE_GUILD_THRESHOLD
        typing = self._subscriptions.typing(aggregate.id) if isinstance(event, TypingStart) else ()
        cohorts = guild.recipients(event) or self.threads.recipients(event, snapshot, guild)
        focused: list[Session] = []
        if aggregate.id in self._focus.guilds and isinstance(event, TypingStart):
            cohorts, focused = self._focus.narrow(event, snapshot, guild, cohorts)
            typing = [session for cohort in cohorts for session in cohort.sessions.keys() & typing]
        if event.needs or not large:
            sessions = [session for cohort in cohorts for session in cohort.sessions]
        else:
            # Iterating over the sessions of 100,000 users would dominate the cost.
            sessions = [session for cohort in cohorts for session in cohort.bots]
            own = () if event.to_others else self._by_user.get(event.user_id, ())
            for session in dict.fromkeys((*own, *typing)) if typing else own:
                if session.is_user and any(session in cohort.sessions for cohort in cohorts):
                    sessions.append(session)
        sessions += focused
        if isinstance(event, TypingStart):
            sessions = [session for session in sessions if session not in self._focus.hidden]
        if isinstance(event, PresenceUpdate) and not large:
            self._focus.presences.add([each for each in sessions if each.batches_presences], event)
            sessions = [session for session in sessions if not session.batches_presences]
        can_wait = self._focus.hidden if isinstance(event, PresenceUpdate) else ()
        if not sessions:
            return
        payload: Payload | None = None
        wall_ms = self._runtime.wall_ms()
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
                if not resolve_permissions(snapshot, member, channel, wall_ms) & event.needs:
                    continue
                if not event.is_visible_to(snapshot, member):
                    continue
            elif event.to_others and session.user_id == event.user_id and not session.is_user:
                continue
            if event.content and not session.intents & CONTENT_INTENT:
                self._pump.send(session, _encode_event(event, event.redacted_data(aggregate)))
                continue
            if payload is None:
                payload = _encode_event(event, event.data(aggregate))
            if session in can_wait:
                self._pump.send_later(session, payload)
            else:
                self._pump.send(session, payload)

    def send_profiles(self, commit: Commit, aggregate: Aggregate, guild: GuildSessions) -> None:
        """Send a large guild's new names and avatars to the sessions that have set a focus."""
        assert aggregate.snapshot is not None
        if aggregate.snapshot.member_count <= LARGE_GUILD_THRESHOLD:
            return
        user_ids = {entity.id for entity in commit.save if isinstance(entity, User)}
        for event in commit.events:
            if isinstance(event, GuildMemberUpdate) and event.user_id in user_ids:
                readers = (s for cohort in guild.recipients(event) for s in cohort.sessions)
                sessions = self._focus.sessions.keys() & readers
                sessions.difference_update(self._by_user.get(event.user_id, ()))
                self.send_all(sessions, [event], aggregate)

    def send_all(
        self, sessions: Iterable[Session], events: Sequence[Event], aggregate: Aggregate
    ) -> None:
        """Queue `events`, which share one intent, for the sessions that have it."""
        intent = events[0].intent if events else 0
        payloads: list[Payload] = []
        for session in sessions if events else ():
            if session.intents & intent:
                payloads = payloads or [
                    _encode_event(event, event.data(aggregate)) for event in events
                ]
                session.events.extend(payloads)
                if not session.dirty:
                    session.dirty = True
                    self._pump.dirty.append(session)

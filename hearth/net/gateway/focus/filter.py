"""Narrows an event's audience to the focused sessions that need it.

The filter only removes sessions from the cohorts that permissions have selected. Routing without
it is always correct, as happens while a session moves between processes.
"""

import asyncio
from collections.abc import (
    Callable,
    Collection,
    Hashable,
    Iterable,
    KeysView,
    Mapping,
    Sequence,
    Set,
)
from itertools import filterfalse

import msgspec

from hearth.core.empty import EMPTY
from hearth.core.events.base import Event
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.events import MessageAck, MessageCreate, MessageUpdate
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.notifications.keywords import KeywordIndex
from hearth.core.notifications.rules import keyword_text
from hearth.core.threads.events import PostSummaryUpdate
from hearth.core.threads.models import Thread
from hearth.core.users.events import TypingStart
from hearth.core.users.subscriptions import Focus, GuildFocus
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.focus.heads import HeadBatcher, SessionTimers, can_read
from hearth.net.gateway.focus.index import NOBODY, FocusIndex
from hearth.net.gateway.focus.presences import PresenceBatcher
from hearth.net.gateway.session import Cohort, Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.runtime import Runtime

_FILTERED = ("MESSAGE_CREATE", "TYPING_START", "MESSAGE_REACTION_", "MESSAGE_POLL_VOTE_")
_MOVES_HEAD = ("MESSAGE_DELETE", "MESSAGE_DELETE_BULK", "MESSAGES_RESTORE")


def is_filtered(event: Event) -> bool:
    """Return False for edits and deletions: any client may have a copy of the old text."""
    if isinstance(event, MessageUpdate):
        message = event.message
        is_link_preview = message.embeds and not message.attachments
        return bool(is_link_preview and message.edited_at_ms is None and not message.flags)
    if isinstance(event, PostSummaryUpdate):
        return not event.ignores_focus
    return event.name.startswith(_FILTERED)


def concerned_user_ids(message: Message) -> list[int]:
    """Return the users who caused a message or are named in it."""
    user_ids = [message.author_id, *message.mentions]
    if message.interaction is not None:
        user_ids.append(message.interaction.user_id)
    return user_ids


def _among(sessions: set[Session], cohorts: Iterable[Cohort]) -> list[Session]:
    return [s for cohort in cohorts for s in cohort.sessions.keys() & sessions] if sessions else []


class FocusFilter:
    """The focus of each session in this process that has set one."""

    def __init__(
        self,
        runtime: Runtime,
        send: Callable[[Session, Payload], None],
        by_user: Mapping[int, Sequence[Session]],
    ) -> None:
        self._runtime = runtime
        self._send = send
        self._by_user = by_user
        self.sessions: dict[Session, Focus] = {}
        self.guilds: dict[int, FocusIndex] = {}
        self.hidden: set[Session] = set()
        self.heads = HeadBatcher(runtime, send, self.hidden)
        self.presences = PresenceBatcher(runtime, send, self.hidden)
        self._keywords = KeywordIndex[Session]()
        self._paused = SessionTimers(self._listen)
        """Sessions within their `notify_interval_s`."""

    # Sessions

    def update(self, session: Session, focus: Focus) -> None:
        """Replace a session's focus, and tell it what it has missed in newly viewed channels."""
        before = self.sessions.get(session, Focus()).guilds
        for guild_id in before.keys() - focus.guilds.keys():
            self._add_all_heads(session, guild_id)
        opened = {
            channel_id: guild_id
            for guild_id, wanted in focus.guilds.items()
            for channel_id in wanted.channels
            if guild_id in before and channel_id not in before[guild_id].channels
        }
        if focus.hidden:
            self.presences.flush(session)  # During the pause, nothing would keep it current.
        elif self.presences.is_paused(session):
            self.presences.send_all(session)
        self._replace(session, focus)
        quiet_ms: dict[int, int] = {}
        now = self._runtime.clock.now()
        for channel_id, guild_id in opened.items():
            aggregate = self._runtime.aggregates.get(guild_id)
            if aggregate is not None and can_read(session, aggregate, channel_id):
                quiet_ms[channel_id] = self.guilds[guild_id].quiet_ms(channel_id, now)
                self.heads.add(session, guild_id, [channel_id])
        self.heads.flush(session)
        data: dict[str, object] = {"nonce": focus.nonce, "quiet_ms": quiet_ms}
        if self.presences.is_paused(session):
            data["presences_paused"] = True
        self._send(session, Payload.from_json("FOCUS_UPDATE", msgspec.json.encode(data)))

    def restore(
        self, session: Session, focus: Focus | None, marks: Mapping[int, int] | None
    ) -> None:
        """Restore a focus after a restart or transfer, in the guilds that the session is in."""
        if focus is None:
            return
        self.sessions[session] = msgspec.structs.replace(focus, guilds={})
        if focus.hidden:
            self.hidden.add(session)
            self.presences.flush(session)  # It has collected presences while it was arriving.
        if focus.keywords:
            self._keywords.replace(session, focus.keywords)
        for cohort in session.cohorts:
            if wanted := focus.guilds.get(cohort.guild_id):
                self.enter(session, cohort.guild_id, wanted, marks)

    def enter(
        self, session: Session, guild_id: int, wanted: GuildFocus, marks: Mapping[int, int] | None
    ) -> None:
        """Add a guild to a restored focus, with the unsent `marks`, or all if they are unknown."""
        focus = self.sessions[session]
        focus.guilds[guild_id] = wanted
        self._replace_guild(session, guild_id, None, wanted)
        self.guilds[guild_id].set_foreground(session, is_foreground=focus.needs_messages(guild_id))
        if marks is None:
            self._add_all_heads(session, guild_id)
        elif channel_ids := [channel_id for channel_id, i in marks.items() if i == guild_id]:
            self.heads.add(session, guild_id, channel_ids, urgent=bool(wanted.channels))

    def forget(self, session: Session) -> None:
        """Remove a session that has ended."""
        self.presences.forget(session)
        if session in self.sessions:
            self._replace(session, Focus())
            self.heads.forget(session)
            del self.sessions[session]

    def leave(self, session: Session, guild_id: int) -> None:
        """Remove a guild from a session's focus."""
        if (focus := self.sessions.get(session)) and guild_id in focus.guilds:
            self._replace_guild(session, guild_id, focus.guilds.pop(guild_id), None)

    def on_access_change(self, guild_id: int, sessions: Iterable[Session]) -> None:
        """Record that sessions may read channels whose marks have passed them by."""
        if index := self.guilds.get(guild_id):
            for session in index.sessions.keys() & sessions:
                index.reset_session(session)

    def _replace(self, session: Session, focus: Focus) -> None:
        old = self.sessions.get(session, Focus())
        guilds = {i: focus.guilds[i] for i in focus.guilds.keys() & session.guilds}
        self.sessions[session] = msgspec.structs.replace(focus, guilds=guilds)
        if focus.hidden:
            self.hidden.add(session)
        else:
            self.hidden.discard(session)
        for guild_id in old.guilds.keys() | guilds.keys():
            before, after = old.guilds.get(guild_id), guilds.get(guild_id)
            if before != after:
                self._replace_guild(session, guild_id, before, after)
        for guild_id in guilds:
            index = self.guilds[guild_id]
            index.set_foreground(session, is_foreground=focus.needs_messages(guild_id))
        if old.keywords != focus.keywords:
            self._keywords.replace(session, focus.keywords)
        if not focus.notify_interval_s and session in self._paused:
            self._paused.cancel(session)
            self._listen(session)

    def _replace_guild(
        self, session: Session, guild_id: int, before: GuildFocus | None, after: GuildFocus | None
    ) -> None:
        cohort = session.cohort(guild_id)
        assert cohort is not None
        index = self.guilds.get(guild_id)
        if index is None:
            index = self.guilds[guild_id] = FocusIndex(self._runtime.clock.now())
        if before is None:
            index.reset_session(session)
            cohort.unfocused = None
        else:
            index.stop_listening(session, before)
            index.viewers.discard(before.channels, session)
            for channel_id in self._channel_ids(guild_id) & before.channels:
                index.note_read(channel_id, session.user_id, 0)
        if after is None:
            del index.sessions[session]
            index.set_foreground(session, is_foreground=False)
            cohort.unfocused = None
            if not index.sessions:
                del self.guilds[guild_id]
        else:
            index.viewers.add(after.channels, session)
            if session not in self._paused:
                index.listen(session, after)

    def _channel_ids(self, guild_id: int) -> KeysView[int]:
        aggregate = self._runtime.aggregates.get(guild_id)
        channels = aggregate.snapshot.channels if aggregate and aggregate.snapshot else EMPTY
        return channels.keys()

    def _add_all_heads(self, session: Session, guild_id: int) -> None:
        self.heads.add(session, guild_id, self._channel_ids(guild_id))

    def _listen(self, session: Session) -> None:
        for guild_id, wanted in self.sessions[session].guilds.items():
            self.guilds[guild_id].listen(session, wanted)

    def _pause(self, session: Session) -> None:
        focus = self.sessions[session]
        if focus.notify_interval_s:
            self._paused.start(session, asyncio.get_running_loop().time() + focus.notify_interval_s)
            for guild_id, wanted in focus.guilds.items():
                self.guilds[guild_id].stop_listening(session, wanted)

    # Events

    def on_ack(self, ack: MessageAck) -> None:
        """Have the next message marked. If it exists already, say so ahead of the read mark."""
        for session in self.sessions.keys() & self._by_user.get(ack.user, ()):
            for guild_id, wanted in self.sessions[session].guilds.items():
                if ack.channel in wanted.channels or ack.channel not in self._channel_ids(guild_id):
                    continue
                self.guilds[guild_id].note_read(ack.channel, ack.user, ack.message_id)
                if (self._runtime.aggregates[guild_id].last_id(ack.channel) or 0) > ack.message_id:
                    self.heads.add(session, guild_id, [ack.channel])
                    self.heads.flush(session)

    def narrow(
        self, event: Event, snapshot: Snapshot, guild: GuildSessions, cohorts: list[Cohort]
    ) -> tuple[list[Cohort], list[Session]]:
        """Split the readers of a message event into whole cohorts and single focused sessions."""
        index, channel_id = self.guilds[guild.guild_id], event.channel_id
        thread = snapshot.thread(channel_id)
        if not is_filtered(event):
            if event.name in _MOVES_HEAD and thread is None:
                index.reset_channel(channel_id)
                others = index.sessions.keys() - index.viewers.get(channel_id, NOBODY)
                self._mark(_among(others, cohorts), guild.guild_id, channel_id)
            return cohorts, []

        wanted = {*index.viewers.get(channel_id, NOBODY)}
        if isinstance(event, TypingStart):
            return [_unfocused(cohort, index) for cohort in cohorts], _among(wanted, cohorts)
        self._note_change(index, channel_id, thread)
        if thread is not None and (parent_id := thread.channel.parent_id):
            # A channel shows its threads' counters, and a forum its posts' first messages.
            wanted |= index.viewers.get(parent_id, NOBODY)

        restricted = guild.history.restricted(snapshot, guild.cohorts, channel_id)
        whole: list[Cohort] = []
        narrowed: list[Cohort] = []
        for cohort in cohorts:
            (whole if _is_for_all(event, cohort, restricted) else narrowed).append(cohort)
        if isinstance(event, MessageCreate):
            wanted |= index.sessions.keys() & self._concerned(event.message, thread)
        sessions = _among(wanted, narrowed)
        if type(event) is MessageCreate:
            listeners = _among(_listeners(index, event.message, thread) - wanted, narrowed)
            for session in listeners:
                self._pause(session)
            sessions += listeners
            if thread is None:
                untold = self._take_untold(index, channel_id, event.message.id).difference(sessions)
                index.note_read(channel_id, event.message.author_id, event.message.id)
                self._mark(_among(untold, narrowed), guild.guild_id, channel_id)
        return whole + [_unfocused(cohort, index) for cohort in narrowed], sessions

    def is_in_background(self, guild: GuildSessions) -> bool:
        """Return whether all of a guild's sessions can do with mentions and unread marks."""
        index = self.guilds.get(guild.guild_id)
        if index is None or index.foreground or guild.guests:
            return False
        return len(index.sessions) == sum(len(each.sessions) for each in guild.cohorts.values())

    def skip(
        self,
        guild: GuildSessions,
        channels: Mapping[int, int],
        user_ids: Set[int],
        role_ids: Set[int],
    ) -> bool:
        """Do what `narrow` would for events that concern these users and roles, without them.

        `channels` has each one's newest new message or 0. Return False if a session may need more.
        """
        aggregate = self._runtime.aggregates.get(guild.guild_id)
        if aggregate is None or aggregate.snapshot is None or not self.is_in_background(guild):
            return False
        index, snapshot = self.guilds[guild.guild_id], aggregate.snapshot
        threads = {i: thread for i in channels if (thread := snapshot.thread(i))}
        followers = (user_id for thread in threads.values() for user_id in thread.members)
        if not index.sessions.keys().isdisjoint(self._sessions_of((*user_ids, *followers))):
            return False
        if role_ids and any(not role_ids.isdisjoint(c.roles) for c in guild.cohorts.values()):
            return False
        for channel_id in channels:
            if restricted := guild.history.restricted(snapshot, guild.cohorts, channel_id):
                thread = threads.get(channel_id)
                readers = guild.readers((thread and thread.channel.parent_id) or channel_id)
                if any(cohort.key in restricted for cohort in readers):
                    return False
        for channel_id, message_id in channels.items():
            self._note_change(index, channel_id, threads.get(channel_id))
            if message_id and channel_id not in threads:
                untold = self._take_untold(index, channel_id, message_id)
                self._mark(_among(untold, guild.readers(channel_id)), guild.guild_id, channel_id)
        return True

    def _note_change(self, index: FocusIndex, channel_id: int, thread: Thread | None) -> None:
        now = self._runtime.clock.now()
        index.note_change(channel_id, now)
        if (
            thread
            and thread.channel.parent_id
            and thread.channel.type != ChannelType.PRIVATE_THREAD
        ):
            index.note_change(thread.channel.parent_id, now)

    def _concerned(self, message: Message, thread: Thread | None) -> list[Session]:
        """Return the sessions whose user caused a message, follows it or is named in it."""
        user_ids = [*concerned_user_ids(message), *(thread.members if thread else ())]
        sessions = self._sessions_of(user_ids)
        if self._keywords:
            sessions += self._keywords.match(keyword_text(message))
        return sessions

    def _take_untold(self, index: FocusIndex, channel_id: int, message_id: int) -> set[Session]:
        readers = self._sessions_of(index.take_readers(channel_id, message_id))
        return (index.sessions.keys() & readers).union(index.take_untold(channel_id))

    def _sessions_of(self, user_ids: Iterable[int]) -> list[Session]:
        return [session for user_id in user_ids for session in self._by_user.get(user_id, ())]

    def _mark(self, sessions: Iterable[Session], guild_id: int, channel_id: int) -> None:
        for session in sessions:
            is_on_screen = bool(self.sessions[session].guilds[guild_id].channels)
            self.heads.add(session, guild_id, (channel_id,), urgent=is_on_screen)


def _is_for_all(event: Event, cohort: Cohort, restricted: Collection[Hashable]) -> bool:
    """Return whether a cohort is mentioned, or could not fetch the history later."""
    if cohort.key in restricted:
        return True
    if not isinstance(event, MessageCreate):
        return False
    message = event.message
    return message.mention_everyone or any(i in cohort.roles for i in message.mention_roles)


def _listeners(index: FocusIndex, message: Message, thread: Thread | None) -> set[Session]:
    """Return who notifies of any message here. In a thread, only a forum post's first counts."""
    if message.flags & MessageFlag.SUPPRESS_NOTIFICATIONS:
        return set()
    if thread is None:
        return index.listeners(message.channel_id)
    opens_post = message.id == message.channel_id
    return index.listeners(thread.channel.parent_id or 0) if opens_post else set()


def _unfocused(cohort: Cohort, index: FocusIndex) -> Cohort:
    if cohort.unfocused is None:
        cohort.unfocused = cohort.empty_copy()
        for session in filterfalse(index.sessions.__contains__, cohort.sessions):
            cohort.unfocused.add(session)
    return cohort.unfocused

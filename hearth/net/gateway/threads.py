"""Finds the sessions that see a thread, and tells them about threads and their members.

A public thread has the audience of its channel. A private one has its members and the moderators of
its channel. Threads are no part of `Views`, so that they neither split nor regroup cohorts.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import lru_cache

import msgspec
from msgspec import Raw
from msgspec.structs import replace

from hearth.core.events.base import Event, Intent
from hearth.core.events.threads import (
    ThreadCreate,
    ThreadDelete,
    ThreadEvent,
    ThreadListSync,
    ThreadMembersUpdate,
    ThreadMemberUpdate,
    ThreadUpdate,
    shown_thread,
)
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.guilds import Snapshot
from hearth.core.models.threads import Thread, ThreadCount, ThreadObject, thread_object
from hearth.core.thread_access import moderates, sees, visible_threads
from hearth.core.visibility import Views, cohort_key
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.session import Cohort, Session
from hearth.world.home import Home

_encode = msgspec.json.Encoder().encode


def first_threads(session: Session, home: Home) -> list[ThreadObject | Raw]:
    """Return the threads of a guild for READY and GUILD_CREATE.

    Bots get all active threads that they see. People get those that they have joined, so that the
    threads of others cost them nothing.
    """
    snapshot, me = home.snapshot, session.user_id
    assert snapshot is not None
    threads = snapshot.joined_by(me) if session.wants_all else snapshot.threads.values()
    if not threads:
        return []
    return [
        shown_thread(home, each, me) if me in each.members else _thread_json(each)
        for each in visible_threads(snapshot, snapshot.members[me], threads)
    ]


@lru_cache(2048)
def _thread_json(thread: Thread) -> Raw:
    """Return a thread as cached JSON. Its newest message can be a second behind."""
    return Raw(_encode(thread_object(thread)))


def moderation_turns(
    before: Snapshot, after: Snapshot, views: Views, sessions: Iterable[Session]
) -> list[tuple[Session, list[int], list[int]]]:
    """Return (session, channel IDs gained, channel IDs lost) for the sight of all private threads.

    Only channels count that have such threads and stay visible. Call this before regrouping,
    because members change in place, and only the cohorts still know the former roles.
    """
    private = (each.channel for each in after.threads.values())
    ids = {each.parent_id or 0 for each in private if each.type == ChannelType.PRIVATE_THREAD}
    ids = sorted(i for i in ids if i in before.channels and i in after.channels)
    known: dict[Hashable, tuple[list[int], list[int]]] = {}
    found: list[tuple[Session, list[int], list[int]]] = []
    for session in sessions if ids else ():
        cohort, member = session.cohort(views.guild_id), after.members.get(session.user_id)
        if cohort is None or member is None:
            continue
        key = cohort, cohort_key(views, after.the_guild, member)
        if key not in known:
            gained, lost = known[key] = [], []
            former = replace(member, roles=cohort.roles)
            for i in ids:
                old, new = before.channels[i], after.channels[i]
                now = moderates(after, member, new)
                turned = now != moderates(before, former, old)
                if turned and sees(before, former, old) and sees(after, member, new):
                    (gained if now else lost).append(i)
        if any(known[key]):
            found.append((session, *known[key]))
    return found


class ThreadAudience:
    """Delivers the events of threads to the sessions of this process."""

    def __init__(
        self, tell: Callable[[Session, Payload], None], of_user: Mapping[int, Sequence[Session]]
    ) -> None:
        self._tell = tell
        self._of_user = of_user

    def hearing(self, event: Event, snapshot: Snapshot, guild: GuildSessions) -> list[Cohort]:
        """Return the sessions that see the thread of an event, as cohorts; none for a channel."""
        thread = None if event.to == "guild" else snapshot.thread(event.channel_id)
        return [] if thread is None else self._seeing(thread, snapshot, guild)

    def _seeing(self, thread: Thread, snapshot: Snapshot, guild: GuildSessions) -> list[Cohort]:
        channel = thread.channel
        cohorts = guild.reading(channel.parent_id or 0)
        if channel.type != ChannelType.PRIVATE_THREAD or not cohorts:
            return cohorts
        parent = snapshot.channels[channel.parent_id or 0]
        found: list[Cohort] = []
        parts: dict[Cohort, Cohort] = {}
        for cohort in cohorts:
            # All members of a cohort have the same permissions as this one.
            one = snapshot.members[next(iter(cohort.sessions)).user_id]
            if one.user_id in guild.views.sponsors:
                if sees(snapshot.with_threads([thread]), one, channel):
                    found.append(cohort)
            elif moderates(snapshot, one, parent):
                found.append(cohort)
            else:
                parts[cohort] = cohort.emptied()
        for session in self._sessions_of(thread.members, guild):
            own = session.cohort(guild.guild_id)
            if own is not None and (part := parts.get(own)) is not None:
                part.add(session)
        return found + [part for part in parts.values() if part.sessions]

    def _sessions_of(self, user_ids: Iterable[int], guild: GuildSessions) -> list[Session]:
        """Return the sessions of some users that are in a guild."""
        return [
            session
            for user_id in user_ids
            for session in self._of_user.get(user_id, ())
            if session.cohort(guild.guild_id) is not None
        ]

    def tell(self, event: ThreadEvent, home: Home, guild: GuildSessions) -> None:
        """Tell the sessions that see a thread, and its members what only they need to know."""
        snapshot = home.snapshot
        assert snapshot is not None
        thread = snapshot.thread(event.thread_id)
        if isinstance(event, ThreadDelete):
            members = {each.user_id: each for each in event.members}
            thread = Thread(event.channel, members, ThreadCount(thread_id=event.thread_id))
        if thread is None:
            return
        seeing = [s for cohort in self._seeing(thread, snapshot, guild) for s in cohort.sessions]
        joined = [session for session in seeing if session.user_id in thread.members]
        if isinstance(event, ThreadCreate):
            self._send([s for s in seeing if s.user_id not in thread.members], event, home)
            for session in joined:
                self._send([session], ThreadCreate(event.thread_id, True, session.user_id), home)
        elif isinstance(event, ThreadMembersUpdate):
            self._tell_members(event, thread.channel, seeing, home, guild)
        else:
            self._send(seeing, event, home)
        if isinstance(event, ThreadUpdate) and event.unarchived:
            for session in joined:
                self._send([session], ThreadMemberUpdate(thread.members[session.user_id]), home)

    def _tell_members(
        self,
        event: ThreadMembersUpdate,
        channel: Channel,
        seeing: list[Session],
        home: Home,
        guild: GuildSessions,
    ) -> None:
        """Tell of joined and removed members. These users need no intent to hear of themselves."""
        added, still = set(event.added), set(seeing)
        for session in () if event.founding else seeing:
            if session.user_id in added:
                self._send([session], ThreadCreate(channel.id, False, session.user_id), home)
        about = added.union(event.removed)
        self._send([s for s in seeing if s.user_id not in about], event, home)
        self._send([s for s in seeing if s.user_id in about], event, home, Intent.GUILDS)
        parent = guild.reading(channel.parent_id or 0)
        for session in self._sessions_of(event.removed, guild):
            if session not in still and session.cohort(guild.guild_id) in parent:
                own = ThreadMembersUpdate(channel.id, removed=(session.user_id,))
                self._send([session], own, home, Intent.GUILDS)
                if session.wants_all:
                    self._send([session], ThreadDelete(channel.id, channel), home)

    def sync(self, sessions: Iterable[Session], home: Home, parent_ids: list[int] | None) -> None:
        """Send sessions the active threads of channels that they have gained, or of the guild."""
        snapshot = home.snapshot
        assert snapshot is not None
        threads = list(snapshot.threads.values())
        if parent_ids is not None:
            parents = set(parent_ids)
            threads = [each for each in threads if each.channel.parent_id in parents]
            if not threads:
                return
        for session in sessions:
            member = snapshot.members[session.user_id]
            own = threads
            if parent_ids is not None and session.wants_all:
                own = [each for each in threads if session.user_id in each.members]
            own = visible_threads(snapshot, member, own)
            if own or parent_ids is None:
                self._send([session], ThreadListSync(session.user_id, own, parent_ids), home)

    def turn(self, session: Session, home: Home, gained: list[int], lost: list[int]) -> None:
        """Tell a session that it now sees all private threads of channels, or no longer does.

        A bot gets the channels' threads anew. A person's client only forgets the hidden ones.
        """
        snapshot, me, parent_ids = home.snapshot, session.user_id, gained + lost
        assert snapshot is not None
        threads = [t for t in snapshot.threads.values() if t.channel.parent_id in parent_ids]
        seen = visible_threads(snapshot, snapshot.members[me], threads)
        if not session.wants_all:
            self._send([session], ThreadListSync(me, seen, parent_ids), home)
            return
        still = {each.channel.id for each in seen}
        for channel in (each.channel for each in threads if each.channel.id not in still):
            self._send([session], ThreadDelete(channel.id, channel), home)

    def _send(self, sessions: Iterable[Session], event: Event, home: Home, intent: int = 0) -> None:
        """Tell those of `sessions` that have the event's intent, or else the given one."""
        payload: Payload | None = None
        for session in sessions:
            if session.intents & (intent or event.intent):
                payload = payload or Payload.of(event.name, _encode(event.data(home)))
                self._tell(session, payload)

"""Routes thread events, and events inside threads, to the sessions that can see them.

A public thread has its channel's audience. A private one is visible to its members and the
channel's moderators. Threads are not in the `VisibilityIndex`, so they never split or regroup
cohorts.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import lru_cache

import msgspec
from msgspec import Raw
from msgspec.structs import replace

from hearth.core.events.base import Event, Intent
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.threads.access import can_view_channel, can_view_private_threads, visible_threads
from hearth.core.threads.events import (
    ThreadCreate,
    ThreadDelete,
    ThreadEvent,
    ThreadListSync,
    ThreadMembersUpdate,
    ThreadMemberUpdate,
    ThreadUpdate,
    render_thread,
)
from hearth.core.threads.models import Thread, ThreadCount, ThreadObject, thread_object
from hearth.core.visibility import VisibilityIndex, cohort_key
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.session import Cohort, Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate

_encode = msgspec.json.Encoder().encode


def initial_threads(session: Session, aggregate: Aggregate) -> list[ThreadObject | Raw]:
    """Return the threads of a guild for READY and GUILD_CREATE.

    Bots get all active threads that they see. Users get those that they have joined, so that the
    threads of others cost them nothing, and the requests to the moderators that they see.
    """
    snapshot, user_id = aggregate.snapshot, session.user_id
    assert snapshot is not None
    threads = snapshot.threads.values()
    if session.is_user:
        requests = [
            thread for thread in snapshot.contact_threads() if user_id not in thread.members
        ]
        threads = [*snapshot.joined_threads(user_id), *requests]
    if not threads:
        return []
    return [
        render_thread(aggregate, thread, user_id)
        if user_id in thread.members
        else _thread_json(thread)
        for thread in visible_threads(snapshot, snapshot.members[user_id], threads)
    ]


@lru_cache(2048)
def _thread_json(thread: Thread) -> Raw:
    """Return a thread as cached JSON. Its newest message can be a second behind."""
    return Raw(_encode(thread_object(thread)))


def diff_private_thread_access(
    before: Snapshot, after: Snapshot, visibility: VisibilityIndex, sessions: Iterable[Session]
) -> list[tuple[Session, list[int], list[int]]]:
    """Return (session, gained, lost) for channels where moderators see all private threads.

    This covers only channels that have such threads and stay visible. Call it before regrouping:
    members change in place, so only the cohorts still know the previous roles.
    """
    private = (thread.channel for thread in after.threads.values())
    ids = {thread.parent_id or 0 for thread in private if thread.type == ChannelType.PRIVATE_THREAD}
    ids = sorted(i for i in ids if i in before.channels and i in after.channels)
    cache: dict[Hashable, tuple[list[int], list[int]]] = {}
    changes: list[tuple[Session, list[int], list[int]]] = []
    for session in sessions if ids else ():
        cohort, member = session.cohort(visibility.guild_id), after.members.get(session.user_id)
        if cohort is None or member is None:
            continue
        key = cohort, cohort_key(visibility, after.required_guild, member)
        if key not in cache:
            gained, lost = cache[key] = [], []
            former = replace(member, roles=cohort.roles)
            for i in ids:
                old, new = before.channels[i], after.channels[i]
                now = can_view_private_threads(after, member, new)
                changed = now != can_view_private_threads(before, former, old)
                if (
                    changed
                    and can_view_channel(before, former, old)
                    and can_view_channel(after, member, new)
                ):
                    (gained if now else lost).append(i)
        if any(cache[key]):
            changes.append((session, *cache[key]))
    return changes


class ThreadEventRouter:
    """Delivers the events of threads to the sessions of this process."""

    def __init__(
        self, enqueue: Callable[[Session, Payload], None], by_user: Mapping[int, Sequence[Session]]
    ) -> None:
        self._enqueue = enqueue
        self._by_user = by_user

    def recipients(self, event: Event, snapshot: Snapshot, guild: GuildSessions) -> list[Cohort]:
        """Return the sessions that see the thread of an event, as cohorts; none for a channel."""
        thread = None if event.to == "guild" else snapshot.thread(event.channel_id)
        return [] if thread is None else self._viewers(thread, snapshot, guild)

    def _viewers(self, thread: Thread, snapshot: Snapshot, guild: GuildSessions) -> list[Cohort]:
        channel = thread.channel
        cohorts = guild.readers(channel.parent_id or 0)
        if channel.type != ChannelType.PRIVATE_THREAD or not cohorts:
            return cohorts
        parent = snapshot.channels[channel.parent_id or 0]
        viewers: list[Cohort] = []
        parts: dict[Cohort, Cohort] = {}
        for cohort in cohorts:
            # All members of a cohort have the same permissions as this one.
            sample = snapshot.members[next(iter(cohort.sessions)).user_id]
            if sample.user_id in guild.visibility.sponsors:
                if can_view_channel(snapshot.with_threads([thread]), sample, channel):
                    viewers.append(cohort)
            elif can_view_private_threads(snapshot, sample, parent):
                viewers.append(cohort)
            else:
                parts[cohort] = cohort.empty_copy()
        for session in self._sessions_of(filter(thread.admits, thread.members), guild):
            own = session.cohort(guild.guild_id)
            if own is not None and (part := parts.get(own)) is not None:
                part.add(session)
        return viewers + [part for part in parts.values() if part.sessions]

    def _sessions_of(self, user_ids: Iterable[int], guild: GuildSessions) -> list[Session]:
        """Return the sessions of some users that are in a guild."""
        return [
            session
            for user_id in user_ids
            for session in self._by_user.get(user_id, ())
            if session.cohort(guild.guild_id) is not None
        ]

    def route(self, event: ThreadEvent, aggregate: Aggregate, guild: GuildSessions) -> None:
        """Send a thread event to its viewers, and membership details to its members."""
        snapshot = aggregate.snapshot
        assert snapshot is not None
        thread = snapshot.thread(event.thread_id)
        if isinstance(event, ThreadDelete):
            members = {member.user_id: member for member in event.members}
            thread = Thread(event.channel, members, ThreadCount(thread_id=event.thread_id))
        if thread is None:
            return
        viewers = [s for cohort in self._viewers(thread, snapshot, guild) for s in cohort.sessions]
        joined = [session for session in viewers if session.user_id in thread.members]
        if isinstance(event, ThreadCreate):
            self._send([s for s in viewers if s.user_id not in thread.members], event, aggregate)
            for session in joined:
                self._send(
                    [session], ThreadCreate(event.thread_id, True, session.user_id), aggregate
                )
        elif isinstance(event, ThreadMembersUpdate):
            self._send_member_changes(event, thread.channel, viewers, aggregate, guild)
        else:
            self._send(viewers, event, aggregate)
        if isinstance(event, ThreadUpdate) and event.unarchived:
            for session in joined:
                self._send(
                    [session], ThreadMemberUpdate(thread.members[session.user_id]), aggregate
                )

    def _send_member_changes(
        self,
        event: ThreadMembersUpdate,
        channel: Channel,
        viewers: list[Session],
        aggregate: Aggregate,
        guild: GuildSessions,
    ) -> None:
        """Send membership changes. The affected users receive them without the members intent."""
        added, still_visible = set(event.added), set(viewers)
        for session in () if event.founding else viewers:
            if session.user_id in added:
                self._send([session], ThreadCreate(channel.id, False, session.user_id), aggregate)
        affected = added.union(event.removed)
        self._send([s for s in viewers if s.user_id not in affected], event, aggregate)
        self._send([s for s in viewers if s.user_id in affected], event, aggregate, Intent.GUILDS)
        parent = guild.readers(channel.parent_id or 0)
        for session in self._sessions_of(event.removed, guild):
            if session not in still_visible and session.cohort(guild.guild_id) in parent:
                own = ThreadMembersUpdate(channel.id, removed=(session.user_id,))
                self._send([session], own, aggregate, Intent.GUILDS)
                if session.is_user:
                    self._send([session], ThreadDelete(channel.id, channel), aggregate)

    def sync(
        self, sessions: Iterable[Session], aggregate: Aggregate, parent_ids: list[int] | None
    ) -> None:
        """Send sessions the active threads of channels that they have gained, or of the guild."""
        snapshot = aggregate.snapshot
        assert snapshot is not None
        threads = list(snapshot.threads.values())
        if parent_ids is not None:
            parents = set(parent_ids)
            threads = [thread for thread in threads if thread.channel.parent_id in parents]
            if not threads:
                return
        for session in sessions:
            member = snapshot.members[session.user_id]
            own = threads
            if parent_ids is not None and session.is_user:
                own = [
                    thread
                    for thread in threads
                    if session.user_id in thread.members or thread.channel.contact
                ]
            own = visible_threads(snapshot, member, own)
            if own or parent_ids is None:
                self._send([session], ThreadListSync(session.user_id, own, parent_ids), aggregate)

    def send_access_change(
        self, session: Session, aggregate: Aggregate, gained: list[int], lost: list[int]
    ) -> None:
        """Update a session that gained or lost access to all private threads of some channels.

        A bot gets a full thread list sync. A user only gets the requests to the moderators that
        they now see, and deletions for the hidden threads.
        """
        snapshot, user_id, parent_ids = aggregate.snapshot, session.user_id, gained + lost
        assert snapshot is not None
        threads = [t for t in snapshot.threads.values() if t.channel.parent_id in parent_ids]
        visible = visible_threads(snapshot, snapshot.members[user_id], threads)
        if not session.is_user:
            self._send([session], ThreadListSync(user_id, visible, parent_ids), aggregate)
            return
        for thread in visible:
            if thread.channel.contact and thread.channel.parent_id in gained:
                self._send([session], ThreadCreate(thread.channel.id, False, user_id), aggregate)
        still_visible = {thread.channel.id for thread in visible}
        for channel in (
            thread.channel for thread in threads if thread.channel.id not in still_visible
        ):
            self._send([session], ThreadDelete(channel.id, channel), aggregate)

    def _send(
        self, sessions: Iterable[Session], event: Event, aggregate: Aggregate, intent: int = 0
    ) -> None:
        """Send an event to the sessions that have `intent`, which defaults to the event's own."""
        payload: Payload | None = None
        for session in sessions:
            if session.intents & (intent or event.intent):
                payload = payload or Payload.from_json(event.name, _encode(event.data(aggregate)))
                self._enqueue(session, payload)

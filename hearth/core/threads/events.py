"""Gateway events for threads and their members (Discord topics "Gateway events" and "Threads")."""

from typing import Any

from hearth.core.events.base import (
    USERS_ONLY_INTENT,
    Event,
    EventContext,
    Intent,
    event,
    guild_id_of,
)
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import member_object
from hearth.core.threads.models import (
    MAX_COUNTED_MEMBERS,
    Thread,
    ThreadMember,
    ThreadMemberObject,
    ThreadObject,
    own_memberships,
    thread_member_object,
    thread_object,
)


def render_thread(context: EventContext, thread: Thread, reader_id: int = 0) -> ThreadObject:
    """Return a thread with its newest message and pin, and with the reader's member object."""
    thread_id = thread.channel.id
    return thread_object(
        thread, context.last_id(thread_id), context.last_pin_ms(thread_id), reader_id
    )


class ThreadEvent(Event):
    """An event for those who see a thread. `net/gateway/threads.py` delivers it."""

    thread_id: int

    @property
    def channel_id(self) -> int:
        return self.thread_id

    def thread(self, context: EventContext) -> Thread:
        """Return the thread after the commit."""
        cached = None if context.snapshot is None else context.snapshot.thread(self.thread_id)
        assert cached is not None
        return cached


@event("THREAD_CREATE", intent=Intent.GUILDS, to="channel")
class ThreadCreate(ThreadEvent):
    """A thread was created, or the user was added to a thread. Its members get `member`."""

    newly_created: bool = True
    reader_id: int = 0

    def data(self, context: EventContext) -> Any:
        rendered = render_thread(context, self.thread(context), self.reader_id)
        if self.newly_created:
            rendered.newly_created = True
        return rendered


@event("POST_SUMMARY_UPDATE", intent=USERS_ONLY_INTENT, to="messages")
class PostSummaryUpdate(ThreadEvent):
    """A forum post's `last_reply`, `replied` or `solved` changed, because messages or posts did."""

    ignores_focus: bool = False
    """Whether clients also show the change while they view neither the post nor its forum."""

    def data(self, context: EventContext) -> Any:
        return render_thread(context, self.thread(context))


@event("THREAD_UPDATE", intent=Intent.GUILDS, to="channel")
class ThreadUpdate(ThreadEvent):
    """A thread's settings changed, or it was archived or unarchived. Counters send no event."""

    unarchived: bool = False
    wrapped: tuple[PostSummaryUpdate, ...] = ()
    """Set only between processes. See `encode_commit`."""

    def data(self, context: EventContext) -> Any:
        return render_thread(context, self.thread(context))


@event("THREAD_DELETE", intent=Intent.GUILDS, to="channel")
class ThreadDelete(ThreadEvent):
    """A thread was deleted, or a user was removed from a private thread."""

    channel: Channel
    members: tuple[ThreadMember, ...] = ()

    def data(self, context: EventContext) -> Any:
        channel = self.channel
        return {
            "id": str(channel.id),
            "guild_id": str(channel.guild_id),
            "parent_id": str(channel.parent_id),
            "type": channel.type,
        }


@event("THREAD_MEMBERS_UPDATE", intent=Intent.GUILD_MEMBERS, to="channel", own=True)
class ThreadMembersUpdate(ThreadEvent):
    """Users joined or left a thread."""

    added: tuple[int, ...] = ()
    removed: tuple[int, ...] = ()
    founding: bool = False
    """Whether they joined with its creation, and so have THREAD_CREATE already."""

    def data(self, context: EventContext) -> Any:
        members = self.thread(context).members
        d: dict[str, Any] = {
            "id": str(self.thread_id),
            "guild_id": str(guild_id_of(context)),
            "member_count": min(len(members), MAX_COUNTED_MEMBERS),
        }
        if self.added:
            d["added_members"] = [
                _render_added_member(context, members[user_id]) for user_id in self.added
            ]
        if self.removed:
            d["removed_member_ids"] = [str(user_id) for user_id in self.removed]
        return d


def _render_added_member(context: EventContext, joined: ThreadMember) -> ThreadMemberObject:
    assert context.snapshot is not None
    rendered, user_id = thread_member_object(joined), joined.user_id
    rendered.member = member_object(context.snapshot.members[user_id], context.user(user_id))
    rendered.presence = None
    return rendered


@event("THREAD_MEMBER_UPDATE", intent=Intent.GUILDS, to="user")
class ThreadMemberUpdate(Event):
    """A thread that the user has joined was unarchived."""

    member: ThreadMember

    def data(self, context: EventContext) -> Any:
        rendered = thread_member_object(self.member)
        rendered.guild_id = str(self.member.guild_id)
        return rendered


@event("THREAD_LIST_SYNC", intent=Intent.GUILDS, to="user")
class ThreadListSync(Event):
    """The user gained access to channels with active threads, or the client requested them all."""

    user: int
    threads: list[Thread]
    channel_ids: list[int] | None = None

    def data(self, context: EventContext) -> Any:
        d: dict[str, Any] = {
            "guild_id": str(guild_id_of(context)),
            "threads": [render_thread(context, thread) for thread in self.threads],
            "members": own_memberships(self.threads, self.user),
        }
        if self.channel_ids is not None:
            d["channel_ids"] = [str(channel_id) for channel_id in self.channel_ids]
        return d

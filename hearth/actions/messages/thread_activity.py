"""The effects of a new message on its thread: it is unarchived, and gains members."""

from collections.abc import Iterable
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import MAX_ACTIVE_THREADS, THREAD_LOCKED, UNAUTHORIZED, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.models import Message
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.threads.access import can_view_channel, can_view_private_threads
from hearth.core.threads.events import ThreadMembersUpdate, ThreadUpdate
from hearth.core.threads.models import PINNED, Thread, ThreadMember
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import ChannelScope, GuildScope

MAX_ACTIVE_PER_GUILD = 1000
"""Exceeding this archives the least recently active thread."""

MAX_MEMBERS_PER_THREAD = 1000
"""Maximum members per thread."""

MAX_JOINS_BY_ROLE = 100
"""If a message's role mentions cover more members than this, they add nobody."""


class EnterThreadRequest(Struct):
    """The users to add, and whether a locked thread may be unarchived."""

    user_ids: list[int]
    moderating: bool


def require_unlocked(scope: ChannelScope) -> None:
    """Raise 160005 if the channel is a locked thread and the caller lacks MANAGE_THREADS."""
    if scope.channel.locked and not scope.has_permission(P.MANAGE_THREADS):
        raise ApiError(THREAD_LOCKED)


def can_invite(scope: ChannelScope, thread: Channel) -> bool:
    """Return whether the caller may add others to a thread."""
    if thread.type != ChannelType.PRIVATE_THREAD:
        return True
    if scope.member is None:  # Webhooks and interaction responses cannot add members.
        return False
    return (
        thread.invitable
        or thread.owner_id == scope.caller.user_id
        or scope.has_permission(P.MANAGE_THREADS)
    )


async def users_added_by(scope: ChannelScope, thread: Channel, message: Message) -> list[int]:
    """Return the author and the mentioned users who are eligible to join the thread."""
    snapshot = scope.snapshot
    candidates = [message.author_id] if scope.member is not None else []
    if can_invite(scope, thread):
        # A reply must not bring back someone who was removed from a private thread.
        private = thread.type == ChannelType.PRIVATE_THREAD
        candidates += [i for i in message.mentions if not private or f"{i}>" in message.text]
        if roles := set(message.mention_roles):
            members = scan_traits(snapshot.members)
            role_members = [i for i, traits in members if not roles.isdisjoint(traits.roles)]
            candidates += role_members if len(role_members) <= MAX_JOINS_BY_ROLE else ()
    return await scope.runtime.relationships.not_blocking(
        message.author_id, eligible_thread_members(snapshot, thread, candidates)
    )


def eligible_thread_members(
    snapshot: Snapshot, thread: Channel, user_ids: Iterable[int]
) -> list[int]:
    """Return those users who see the channel of a thread and have not joined the thread.

    A request to the moderators takes only them and its owner.
    """
    parent = snapshot.channels[thread.parent_id or 0]
    cached = snapshot.thread(thread.id)
    return [
        user_id
        for user_id in dict.fromkeys(user_ids)
        if (cached is None or user_id not in cached.members)
        and (member := snapshot.members.get(user_id)) is not None
        and can_view_channel(snapshot, member, parent)
        and (
            not thread.contact
            or user_id == thread.owner_id
            or can_view_private_threads(snapshot, member, parent)
        )
    ]


# On a crash: docs/develop/side-effects.md lists the exception.
async def prepare_thread_for_message(scope: ChannelScope, message: Message) -> None:
    """Prepare a thread for a message. This takes the guild's lock only if the thread changes."""
    if message.id == message.channel_id:
        return  # A new post already has its members, and its creator still holds the lock.
    require_unlocked(scope)
    thread = scope.thread
    user_ids = (await users_added_by(scope, thread.channel, message))[
        : MAX_MEMBERS_PER_THREAD - len(thread.members)
    ]
    if user_ids or thread.channel.archived:
        body = EnterThreadRequest(user_ids, scope.has_permission(P.MANAGE_THREADS))
        params: dict[str, int | str] = {"channel_id": thread.channel.id}
        await dispatch(scope.runtime, enter_thread, SYSTEM, params, body)


@operation(lock="call")
async def enter_thread(scope: ChannelScope, body: EnterThreadRequest) -> None:
    """Unarchive a thread and add members, because a message is about to be sent."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    thread = scope.thread
    channel = thread.channel
    if channel.locked and not body.moderating:
        raise ApiError(THREAD_LOCKED)
    save: list[Channel | ThreadMember] = []
    events: list[Event] = []
    if channel.archived:
        save, events = free_active_thread_slot(scope)
        save.append(replace(channel, archived=False, archive_changed_ms=scope.runtime.wall_ms()))
        events.append(ThreadUpdate(channel.id, unarchived=True))
    user_ids = eligible_thread_members(scope.snapshot, channel, body.user_ids)[
        : MAX_MEMBERS_PER_THREAD - len(thread.members)
    ]
    if user_ids:
        save += new_thread_members(scope, channel.id, user_ids)
        events.append(ThreadMembersUpdate(channel.id, added=tuple(user_ids)))
    if save:
        await scope.commit(save=save, events=events)


def new_thread_members(
    scope: GuildScope, thread_id: int, user_ids: Iterable[int]
) -> list[ThreadMember]:
    """Return the members that join a thread now."""
    now_ms, guild_id = scope.runtime.wall_ms(), scope.guild.id
    return [
        ThreadMember(thread_id=thread_id, user_id=user_id, guild_id=guild_id, joined_at_ms=now_ms)
        for user_id in user_ids
    ]


def as_archived(thread: Thread, at_ms: int) -> Channel:
    """Return a thread in its archived state. Archiving unpins a post."""
    channel = thread.channel
    return replace(channel, archived=True, archive_changed_ms=at_ms, flags=channel.flags & ~PINNED)


def free_active_thread_slot(scope: GuildScope) -> tuple[list[Any], list[Event]]:
    """Return the changes and events that archive a thread if the guild is at its limit."""
    threads = scope.snapshot.threads
    if len(threads) < MAX_ACTIVE_PER_GUILD:
        return [], []
    unpinned = [thread for thread in threads.values() if not thread.channel.flags & PINNED]
    if not unpinned:
        raise ApiError(MAX_ACTIVE_THREADS)
    least_active = min(unpinned, key=lambda thread: (thread.channel.contact, thread.active_at_ms))
    return [as_archived(least_active, scope.runtime.wall_ms())], [
        ThreadUpdate(least_active.channel.id)
    ]

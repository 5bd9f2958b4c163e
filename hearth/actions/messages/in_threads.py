"""The effects of a new message on its thread: it is unarchived, and gains members."""

from collections.abc import Iterable
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import MAX_ACTIVE_THREADS, THREAD_LOCKED, UNAUTHORIZED, Refused
from hearth.core.events.base import Event
from hearth.core.events.threads import ThreadMembersUpdate, ThreadUpdate
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.guilds import Snapshot
from hearth.core.models.messages import Message
from hearth.core.models.threads import PINNED, Thread, ThreadMember
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.thread_access import sees
from hearth.world.gate import call
from hearth.world.scopes import InChannel, InGuild

MOST_ACTIVE = 1000
"""Maximum active threads of a guild. A further one archives the thread that was quiet longest."""

MOST_MEMBERS = 1000
"""Maximum members of a thread."""

MOST_BY_ROLES = 100
"""Maximum members that the role mentions of one message add. Larger roles add nobody."""


class Joining(Struct):
    """Body of enter_thread: the users who join, and whether a locked thread may be unarchived."""

    user_ids: list[int]
    moderating: bool


def require_unlocked(here: InChannel) -> None:
    """Raise 160005 if the channel is a locked thread and the caller lacks MANAGE_THREADS."""
    if here.channel.locked and not here.may(P.MANAGE_THREADS):
        raise Refused(THREAD_LOCKED)


def may_invite(here: InChannel, thread: Channel) -> bool:
    """Return whether the caller may add others to a thread."""
    if thread.type != ChannelType.PRIVATE_THREAD:
        return True
    if here.member is None:  # Webhooks and answers to interactions let nobody in.
        return False
    return thread.invitable or thread.owner_id == here.who.user_id or here.may(P.MANAGE_THREADS)


async def joining_by(here: InChannel, thread: Channel, message: Message) -> list[int]:
    """Return the author of a message and those whom it mentions, as far as they can join."""
    snapshot = here.snapshot
    wanted = [message.author_id] if here.member is not None else []
    if may_invite(here, thread):
        # A reply must not bring back somebody who was removed from a private thread.
        private = thread.type == ChannelType.PRIVATE_THREAD
        wanted += [i for i in message.mentions if not private or f"{i}>" in message.text]
        if roles := set(message.mention_roles):
            named = [i for i, each in snapshot.members.items() if not roles.isdisjoint(each.roles)]
            wanted += named if len(named) <= MOST_BY_ROLES else ()
    return await here.world.ties.not_blocking(message.author_id, can_join(snapshot, thread, wanted))


def can_join(snapshot: Snapshot, thread: Channel, user_ids: Iterable[int]) -> list[int]:
    """Return those users who see the channel of a thread and have not joined the thread."""
    parent = snapshot.channels[thread.parent_id or 0]
    known = snapshot.thread(thread.id)
    return [
        user_id
        for user_id in dict.fromkeys(user_ids)
        if (known is None or user_id not in known.members)
        and (member := snapshot.members.get(user_id)) is not None
        and sees(snapshot, member, parent)
    ]


async def before_message(here: InChannel, message: Message) -> None:
    """Prepare a thread for a message. This takes the guild's lock only if the thread changes."""
    require_unlocked(here)
    thread = here.thread
    user_ids = (await joining_by(here, thread.channel, message))[
        : MOST_MEMBERS - len(thread.members)
    ]
    if user_ids or thread.channel.archived:
        body = Joining(user_ids, here.may(P.MANAGE_THREADS))
        params: dict[str, int | str] = {"channel_id": thread.channel.id}
        await call(here.world, OPERATIONS["enter_thread"], SYSTEM, params, body)


@operation(name="enter_thread", commits=True)
async def enter_thread(here: InChannel, body: Joining) -> None:
    """Unarchive a thread and add members, because a message is about to be sent."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    thread = here.thread
    channel = thread.channel
    if channel.locked and not body.moderating:
        raise Refused(THREAD_LOCKED)
    save: list[Channel | ThreadMember] = []
    tell: list[Event] = []
    if channel.archived:
        save, tell = room_for_one(here)
        save.append(replace(channel, archived=False, archive_changed_ms=here.world.wall_ms()))
        tell.append(ThreadUpdate(channel.id, unarchived=True))
    user_ids = can_join(here.snapshot, channel, body.user_ids)[: MOST_MEMBERS - len(thread.members)]
    if user_ids:
        save += memberships(here, channel.id, user_ids)
        tell.append(ThreadMembersUpdate(channel.id, added=tuple(user_ids)))
    if save:
        await here.commit(save=save, tell=tell)


def memberships(here: InGuild, thread_id: int, user_ids: Iterable[int]) -> list[ThreadMember]:
    """Return the members that join a thread now."""
    now_ms, guild_id = here.world.wall_ms(), here.guild.id
    return [
        ThreadMember(thread_id=thread_id, user_id=user_id, guild_id=guild_id, joined_at_ms=now_ms)
        for user_id in user_ids
    ]


def archived(thread: Thread, at_ms: int) -> Channel:
    """Return a thread as archived at a time. A post loses its pin."""
    channel = thread.channel
    return replace(channel, archived=True, archive_changed_ms=at_ms, flags=channel.flags & ~PINNED)


def room_for_one(here: InGuild) -> tuple[list[Any], list[Event]]:
    """Return the objects to save and the events, so that one more thread can be active."""
    threads = here.snapshot.threads
    if len(threads) < MOST_ACTIVE:
        return [], []
    loose = [each for each in threads.values() if not each.channel.flags & PINNED]
    if not loose:
        raise Refused(MAX_ACTIVE_THREADS)
    quiet = min(loose, key=lambda each: each.active_at_ms)
    return [archived(quiet, here.world.wall_ms())], [ThreadUpdate(quiet.channel.id)]

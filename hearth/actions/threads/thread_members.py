"""Members of threads (Discord reference, "Channel resource")."""

from hearth.actions.messages.in_threads import (
    MOST_MEMBERS,
    can_join,
    may_invite,
    memberships,
    require_unlocked,
)
from hearth.core.errors import (
    MAX_THREAD_MEMBERS,
    MISSING_ACCESS,
    UNKNOWN_MEMBER,
    Refused,
    lacking,
)
from hearth.core.events.threads import ThreadMembersUpdate
from hearth.core.models.channels import ChannelType
from hearth.core.models.members import member_object
from hearth.core.models.threads import (
    ThreadMember,
    ThreadMemberObject,
    ThreadMemberQuery,
    ThreadMembersQuery,
    thread_member_object,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.scopes import InChannel

PATH = "/channels/{channel_id}/thread-members"

PAGE = 100
"""Members in a page with `with_member`, unless the query has a limit."""


@operation("GET", PATH, anywhere=True)
async def list_thread_members(
    here: InChannel, query: ThreadMembersQuery
) -> list[ThreadMemberObject]:
    """Return the members of a thread, by user ID."""
    members = here.thread.members
    limit = query.limit or (PAGE if query.with_member else MOST_MEMBERS)
    user_ids = sorted(user_id for user_id in members if user_id > query.after)[:limit]
    return [_shown(here, members[user_id], query) for user_id in user_ids]


@operation("GET", f"{PATH}/{{user_id}}", anywhere=True)
async def get_thread_member(
    here: InChannel, user_id: int, query: ThreadMemberQuery
) -> ThreadMemberObject:
    """Return one member of a thread."""
    member = here.thread.members.get(user_id)
    if member is None:
        raise Refused(UNKNOWN_MEMBER)
    return _shown(here, member, query)


def _shown(here: InChannel, joined: ThreadMember, query: ThreadMemberQuery) -> ThreadMemberObject:
    shown, user_id = thread_member_object(joined), joined.user_id
    if query.with_member:
        shown.member = member_object(here.member_of(user_id), here.world.user(user_id))
    return shown


@operation("PUT", f"{PATH}/@me", commits=True)
async def join_thread(here: InChannel) -> None:
    """Join a thread that is not archived."""
    await _add(here, here.who.user_id)


@operation("PUT", f"{PATH}/{{user_id}}", commits=True)
async def add_thread_member(here: InChannel, user_id: int) -> None:
    """Add a member who sees the thread's channel. The caller must be able to write there."""
    thread = here.thread.channel
    if user_id != here.who.user_id:
        here.require(P.SEND_MESSAGES_IN_THREADS)
        require_unlocked(here)
        if not may_invite(here, thread):
            raise lacking(P.MANAGE_THREADS)
    await _add(here, user_id)


async def _add(here: InChannel, user_id: int) -> None:
    thread = here.thread
    here.require_unarchived()
    here.member_of(user_id)
    if user_id in thread.members:
        return
    willing = await here.world.ties.not_blocking(here.who.user_id, [user_id])
    if not can_join(here.snapshot, thread.channel, willing):
        raise Refused(MISSING_ACCESS)
    if len(thread.members) >= MOST_MEMBERS:
        raise Refused(MAX_THREAD_MEMBERS)
    thread_id = thread.channel.id
    await here.commit(
        save=memberships(here, thread_id, [user_id]),
        tell=[ThreadMembersUpdate(thread_id, added=(user_id,))],
    )


@operation("DELETE", f"{PATH}/@me", commits=True)
async def leave_thread(here: InChannel) -> None:
    """Leave a thread that is not archived."""
    await _remove(here, here.who.user_id)


@operation("DELETE", f"{PATH}/{{user_id}}", commits=True)
async def delete_thread_member(here: InChannel, user_id: int) -> None:
    """Remove a member, with MANAGE_THREADS or from a private thread that the caller started."""
    thread, me = here.thread.channel, here.who.user_id
    own = thread.type == ChannelType.PRIVATE_THREAD and thread.owner_id == me and not thread.locked
    if user_id != me and not (own and here.may(P.SEND_MESSAGES)):
        here.require(P.MANAGE_THREADS)
    await _remove(here, user_id)


async def _remove(here: InChannel, user_id: int) -> None:
    thread = here.thread
    here.require_unarchived()
    if (member := thread.members.get(user_id)) is not None:
        told = ThreadMembersUpdate(thread.channel.id, removed=(user_id,))
        await here.commit(delete=[member], tell=[told])

"""Members of threads (Discord reference, "Channel resource")."""

from hearth.actions.messages.thread_activity import (
    MAX_MEMBERS_PER_THREAD,
    can_invite,
    eligible_thread_members,
    new_thread_members,
    require_unlocked,
)
from hearth.core.errors import (
    MAX_THREAD_MEMBERS,
    MISSING_ACCESS,
    UNKNOWN_MEMBER,
    ApiError,
    missing_permissions,
)
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.members import member_object
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.threads.events import ThreadMembersUpdate
from hearth.core.threads.models import (
    ThreadMember,
    ThreadMemberObject,
    ThreadMemberQuery,
    ThreadMembersQuery,
    thread_member_object,
)
from hearth.runtime.scopes import ChannelScope

PATH = "/channels/{channel_id}/thread-members"

DEFAULT_PAGE_SIZE = 100
"""Members in a page with `with_member`, unless the query has a limit."""


@operation("GET", PATH, runs_on="any_worker")
async def list_thread_members(
    scope: ChannelScope, query: ThreadMembersQuery
) -> list[ThreadMemberObject]:
    """Return a thread's members, by user ID."""
    members = scope.thread.members
    limit = query.limit or (DEFAULT_PAGE_SIZE if query.with_member else MAX_MEMBERS_PER_THREAD)
    user_ids = sorted(user_id for user_id in members if user_id > query.after)[:limit]
    return [_render_member(scope, members[user_id], query) for user_id in user_ids]


@operation("GET", f"{PATH}/{{user_id}}", runs_on="any_worker")
async def get_thread_member(
    scope: ChannelScope, user_id: int, query: ThreadMemberQuery
) -> ThreadMemberObject:
    """Return one member of a thread."""
    member = scope.thread.members.get(user_id)
    if member is None:
        raise ApiError(UNKNOWN_MEMBER)
    return _render_member(scope, member, query)


def _render_member(
    scope: ChannelScope, joined: ThreadMember, query: ThreadMemberQuery
) -> ThreadMemberObject:
    rendered, user_id = thread_member_object(joined), joined.user_id
    if query.with_member:
        rendered.member = member_object(scope.get_member(user_id), scope.runtime.user(user_id))
    return rendered


@operation("PUT", f"{PATH}/@me", lock="call")
async def join_thread(scope: ChannelScope) -> None:
    """Join a thread that is not archived."""
    await _add_member(scope, scope.caller.user_id)


@operation("PUT", f"{PATH}/{{user_id}}", lock="call")
async def add_thread_member(scope: ChannelScope, user_id: int) -> None:
    """Add a member who sees the thread's channel. The caller must be able to write there."""
    thread = scope.thread.channel
    if user_id != scope.caller.user_id:
        scope.require(P.SEND_MESSAGES_IN_THREADS)
        require_unlocked(scope)
        if not can_invite(scope, thread):
            raise missing_permissions(P.MANAGE_THREADS)
    await _add_member(scope, user_id)


async def _add_member(scope: ChannelScope, user_id: int) -> None:
    thread = scope.thread
    scope.require_unarchived()
    scope.get_member(user_id)
    if user_id in thread.members:
        return
    unblocked = await scope.runtime.relationships.not_blocking(scope.caller.user_id, [user_id])
    if not eligible_thread_members(scope.snapshot, thread.channel, unblocked):
        raise ApiError(MISSING_ACCESS)
    if len(thread.members) >= MAX_MEMBERS_PER_THREAD:
        raise ApiError(MAX_THREAD_MEMBERS)
    thread_id = thread.channel.id
    await scope.commit(
        save=new_thread_members(scope, thread_id, [user_id]),
        events=[ThreadMembersUpdate(thread_id, added=(user_id,))],
    )


@operation("DELETE", f"{PATH}/@me", lock="call")
async def leave_thread(scope: ChannelScope) -> None:
    """Leave a thread that is not archived."""
    await _remove_member(scope, scope.caller.user_id)


@operation("DELETE", f"{PATH}/{{user_id}}", lock="call")
async def delete_thread_member(scope: ChannelScope, user_id: int) -> None:
    """Remove a member, with MANAGE_THREADS or from a private thread that the caller started."""
    thread, caller_id = scope.thread.channel, scope.caller.user_id
    own = (
        thread.type == ChannelType.PRIVATE_THREAD
        and thread.owner_id == caller_id
        and not thread.locked
    )
    if user_id != caller_id and not (own and scope.has_permission(P.SEND_MESSAGES)):
        scope.require(P.MANAGE_THREADS)
    await _remove_member(scope, user_id)


async def _remove_member(scope: ChannelScope, user_id: int) -> None:
    thread = scope.thread
    scope.require_unarchived()
    if (member := thread.members.get(user_id)) is not None:
        event = ThreadMembersUpdate(thread.channel.id, removed=(user_id,))
        await scope.commit(delete=[member], events=[event])

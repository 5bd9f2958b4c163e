"""Operations for workers whose replicas of a guild lack most members."""

from msgspec import Raw, Struct

from hearth.core.guilds.partial import MemberRows, member_rows
from hearth.core.operations import operation
from hearth.core.users.subscriptions import MemberListEvent, MemberListPoll
from hearth.runtime.scopes import GuildScope


class MemberFetch(Struct):
    """The users whose memberships a worker needs."""

    user_ids: list[int]


@operation(name="fetch_members")
async def fetch_members(scope: GuildScope, body: MemberFetch) -> MemberRows:
    """Return those of some users who are members."""
    return member_rows(scope.snapshot, [i for i in body.user_ids if i in scope.snapshot.members])


@operation(name="fetch_member_ids")
async def fetch_member_ids(scope: GuildScope) -> list[int]:
    """Return the IDs of all members."""
    return [*scope.snapshot.members]


@operation(name="fetch_roster")
async def fetch_roster(scope: GuildScope) -> dict[int, Raw]:
    """Return the JSON of a small guild's members, by user ID."""
    render = scope.aggregate.member_cache.json
    return {user_id: render(member) for user_id, member in scope.snapshot.members.items()}


@operation(name="poll_member_lists")
async def poll_member_lists(
    scope: GuildScope, body: MemberListPoll
) -> list[MemberListEvent] | None:
    """Update a worker's subscriptions, and return their events. None makes it start over."""
    poll = scope.runtime.huge_guilds.poll_member_lists
    return None if poll is None else await poll(scope.aggregate, body)

"""Operations for workers whose replicas of a guild lack most members."""

from msgspec import Struct

from hearth.core.guilds.partial import MemberRows, member_rows
from hearth.core.operations import operation
from hearth.core.users.subscriptions import MemberListEvent, MemberListPoll
from hearth.runtime.scopes import GuildScope


class MemberFetch(Struct):
    """The users whose memberships a worker needs."""

    user_ids: list[int]


class RosterFetch(Struct):
    """A request for a roster."""

    packed: bool = True
    """Without it, a leader of 0.2.0 doesn't compress the roster."""


class PackedRoster(Struct, array_like=True):
    """A small guild's members as a part of READY, where they are sorted by user ID."""

    user_ids: list[int]
    hash: str
    segment: bytes


@operation()
async def fetch_members(scope: GuildScope, body: MemberFetch) -> MemberRows:
    """Return those of some users who are members."""
    return member_rows(scope.snapshot, [i for i in body.user_ids if i in scope.snapshot.members])


@operation()
async def fetch_member_ids(scope: GuildScope) -> list[int]:
    """Return the IDs of all members."""
    return [*scope.snapshot.members]


@operation()
async def fetch_roster(scope: GuildScope, query: RosterFetch) -> PackedRoster:
    """Return the compressed JSON of a small guild's members."""
    pack = scope.runtime.huge_guilds.pack_members
    assert pack is not None
    part = pack(scope.aggregate)
    assert part.segment is not None
    return PackedRoster([*scope.snapshot.listed_members], part.hash, part.segment)


@operation()
async def poll_member_lists(
    scope: GuildScope, body: MemberListPoll
) -> list[MemberListEvent] | None:
    """Update a worker's subscriptions, and return their events. None makes it start over."""
    poll = scope.runtime.huge_guilds.poll_member_lists
    return None if poll is None else await poll(scope.aggregate, body)

"""Finds members by any part of a name in all of a user's guilds, with one call to each leader."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from msgspec import Struct

from hearth.actions.guilds.members import rank_members
from hearth.actions.messages.global_search import ask_leader, authorize_reader, group_by_leader
from hearth.core.errors import ApiError
from hearth.core.guilds.member_search import (
    MEMBERS_PER_SEARCH,
    FoundMemberObject,
    FoundMembersObject,
    GlobalMemberQuery,
)
from hearth.core.guilds.members import member_object
from hearth.core.messages.search.users import NameRank
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, HumanScope


class LeaderMemberSearch(Struct):
    """A user's search in some of one leader's guilds."""

    user_id: int
    guild_ids: list[int]
    query: str


class RankedMember(Struct):
    """A member whose names match."""

    rank: NameRank
    user_id: int
    found: FoundMemberObject


class RankedMembers(Struct, kw_only=True):
    """The best matches of a guild, a leader or the whole server."""

    members: list[RankedMember] = []
    unavailable_ids: list[int] = []


@operation("GET", "/users/@me/members/search", rate=Rate(20, per=10), extension=True)
async def search_my_guilds_members(
    scope: HumanScope, query: GlobalMemberQuery
) -> FoundMembersObject:
    """Search the members of all the caller's guilds by any part of a name."""
    runtime, user_id = scope.runtime, scope.caller.user_id

    async def ask(ids: list[int]) -> RankedMembers:
        search = LeaderMemberSearch(user_id, ids, query.query)
        found = await ask_leader(runtime, search_members_in_leader, ids[0], search)
        return found or RankedMembers(unavailable_ids=ids)

    groups = group_by_leader(runtime, await runtime.metadata.user_guild_ids(user_id))
    best = _merge(await asyncio.gather(*map(ask, groups)))
    return FoundMembersObject(
        members=[match.found for match in best.members],
        unavailable_ids=[*map(str, best.unavailable_ids)],
    )


def _merge(parts: Sequence[RankedMembers]) -> RankedMembers:
    matches = [match for part in parts for match in part.members]
    by_user: dict[int, RankedMember] = {}
    for match in sorted(matches, key=lambda match: (match.rank, match.user_id)):
        by_user.setdefault(match.user_id, match)
    return RankedMembers(
        members=[*by_user.values()][:MEMBERS_PER_SEARCH],
        unavailable_ids=sorted(id for part in parts for id in part.unavailable_ids),
    )


@operation()
async def search_members_in_leader(
    scope: GuildLeaderScope, body: LeaderMemberSearch
) -> RankedMembers:
    """Search the members of those of this leader's guilds that a user is in."""
    with suppress(ApiError):  # This only batches the reads. Each guild reports its own failure.
        await scope.runtime.load_aggregates(body.guild_ids)
    parts: list[RankedMembers] = []
    for guild_id in body.guild_ids:
        try:
            parts.append(await _search_guild(scope.runtime, body, guild_id))
        except ApiError:
            parts.append(RankedMembers(unavailable_ids=[guild_id]))
    return _merge(parts)


async def _search_guild(
    runtime: Runtime, search: LeaderMemberSearch, guild_id: int
) -> RankedMembers:
    reader = await authorize_reader(runtime, search.user_id, guild_id)
    if reader is None:
        return RankedMembers()
    result = RankedMembers()
    for rank, member in await rank_members(reader, search.query, MEMBERS_PER_SEARCH):
        shown = member_object(member, reader.aggregate.user(member.user_id))
        found = FoundMemberObject(guild_id=str(guild_id), member=shown)
        result.members.append(RankedMember(rank, member.user_id, found))
    return result

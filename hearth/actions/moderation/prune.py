"""Removes members who have been away (Discord reference, "Guild resource")."""

from collections.abc import Sequence
from functools import cache

from hearth.actions.guilds.members import require_members_intent
from hearth.actions.moderation.desk import signals_in
from hearth.actions.moderation.roster import Filter, inactive_for, matching, roster
from hearth.core.events.guilds import GuildMemberRemove
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.desk import RosterObject
from hearth.core.models.members import Member
from hearth.core.models.prune import (
    DEFAULT_DAYS,
    PruneBody,
    PrunedMembersQuery,
    PruneObject,
    PruneQuery,
    role_ids,
)
from hearth.core.operations import operation
from hearth.core.permissions import P, outranks
from hearth.world.scopes import Audit, InGuild

NEEDS = P.KICK_MEMBERS | P.MANAGE_GUILD

BATCH = 500
"""Maximum members in one commit. Each commit has an audit entry of its own."""


@operation("GET", "/guilds/{guild_id}/prune", needs=NEEDS, rate=Rate(10, per=10))
async def preview_prune_guild(here: InGuild, query: PruneQuery) -> PruneObject:
    """Return the number of members that a prune would remove."""
    filters = await _prunable(here, query.days, role_ids(query.include_roles))
    return PruneObject(pruned=sum([len(some) async for some in matching(here, filters)]))


@operation("GET", "/guilds/{guild_id}/prune/members", needs=NEEDS, rate=Rate(30, per=10))
async def list_prunable_members(here: InGuild, query: PrunedMembersQuery) -> RosterObject:
    """Return the members that a prune would remove, a page at a time."""
    await require_members_intent(here)
    filters = await _prunable(here, query.days, role_ids(query.include_roles))
    return await roster(here, filters, query, await signals_in(here))


@operation("POST", "/guilds/{guild_id}/prune", needs=NEEDS, commits=True, rate=Rate(5, per=60))
async def prune_guild(here: InGuild, body: PruneBody) -> PruneObject:
    """Remove people of lower rank who have not used the server for some days.

    People with a role stay, unless `include_roles` lists all their roles.
    """
    days = body.days or DEFAULT_DAYS
    filters = await _prunable(here, days, role_ids(body.include_roles))
    gone = [each async for some in matching(here, filters) for each in some]
    for at in range(0, len(gone), BATCH):
        batch = gone[at : at + BATCH]
        options = {"delete_member_days": str(days), "members_removed": str(len(batch))}
        await here.commit(
            delete=batch,
            audit=[Audit(AuditAction.MEMBER_PRUNE, None, options=options)],
            tell=[GuildMemberRemove(each, kicked=True) for each in batch],
        )
    return PruneObject(pruned=None if body.compute_prune_count is False else len(gone))


async def _prunable(here: InGuild, days: int, included: frozenset[int]) -> list[Filter]:
    """Return the filters for the members that a prune removes. Bots and the owner always stay."""
    snapshot, caller, user = here.snapshot, here.member, here.home.user
    staying = {here.guild.owner_id, here.who.user_id}

    @cache
    def may_remove(roles: tuple[int, ...]) -> bool:
        holder = Member(guild_id=here.guild.id, user_id=0, joined_at_ms=0, roles=roles)
        return included.issuperset(roles) and (caller is None or outranks(snapshot, caller, holder))

    def removable(some: Sequence[Member]) -> list[Member]:
        return [
            each
            for each in some
            if may_remove(each.roles) and each.user_id not in staying and not user(each.user_id).bot
        ]

    return [await inactive_for(here, days), removable]

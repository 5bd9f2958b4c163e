"""Prunes inactive members (Discord reference, "Guild resource")."""

from collections.abc import Sequence
from functools import cache

from hearth.actions.guilds.members import require_members_intent
from hearth.actions.moderation.member_search import (
    MemberFilter,
    build_member_page,
    filter_members,
    inactivity_filter,
)
from hearth.actions.moderation.scopes import load_signals
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.guilds.members import Member
from hearth.core.moderation.member_records import RosterObject
from hearth.core.moderation.prune import (
    DEFAULT_DAYS,
    PruneBody,
    PrunedMembersQuery,
    PruneObject,
    PruneQuery,
    parse_role_ids,
)
from hearth.core.operations import operation
from hearth.core.permissions import P, outranks
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import AuditDraft, GuildScope

REQUIRED_PERMISSIONS = P.KICK_MEMBERS | P.MANAGE_GUILD

BATCH_SIZE = 500
"""Maximum number of members in one commit. Each commit has an audit entry of its own."""


@operation("GET", "/guilds/{guild_id}/prune", needs=REQUIRED_PERMISSIONS, rate=Rate(10, per=10))
async def preview_prune_guild(scope: GuildScope, query: PruneQuery) -> PruneObject:
    """Return the number of members that a prune would remove."""
    filters = await _prune_filters(scope, query.days, parse_role_ids(query.include_roles))
    return PruneObject(
        pruned=sum([len(members) async for members in filter_members(scope, filters)])
    )


@operation(
    "GET", "/guilds/{guild_id}/prune/members", needs=REQUIRED_PERMISSIONS, rate=Rate(30, per=10)
)
async def list_prunable_members(scope: GuildScope, query: PrunedMembersQuery) -> RosterObject:
    """Return the members that a prune would remove, a page at a time."""
    await require_members_intent(scope)
    filters = await _prune_filters(scope, query.days, parse_role_ids(query.include_roles))
    return await build_member_page(scope, filters, query, await load_signals(scope))


@operation(
    "POST",
    "/guilds/{guild_id}/prune",
    needs=REQUIRED_PERMISSIONS,
    commits=True,
    rate=Rate(5, per=60),
)
async def prune_guild(scope: GuildScope, body: PruneBody) -> PruneObject:
    """Remove lower-ranked members who have been inactive for `days`.

    Members with roles are kept, unless `include_roles` lists all their roles.
    """
    days = body.days or DEFAULT_DAYS
    filters = await _prune_filters(scope, days, parse_role_ids(body.include_roles))
    pruned = [member async for members in filter_members(scope, filters) for member in members]
    for start in range(0, len(pruned), BATCH_SIZE):
        batch = pruned[start : start + BATCH_SIZE]
        options = {"delete_member_days": str(days), "members_removed": str(len(batch))}
        await scope.commit(
            delete=batch,
            audit=[AuditDraft(AuditAction.MEMBER_PRUNE, None, options=options)],
            events=[GuildMemberRemove(member, kicked=True) for member in batch],
        )
    return PruneObject(pruned=None if body.compute_prune_count is False else len(pruned))


async def _prune_filters(
    scope: GuildScope, days: int, included: frozenset[int]
) -> list[MemberFilter]:
    """Return the filters for the members that a prune removes. Bots and the owner always stay."""
    snapshot, caller, user = scope.snapshot, scope.member, scope.aggregate.user
    exempt_ids = {scope.guild.owner_id, scope.caller.user_id}

    @cache
    def may_remove(roles: tuple[int, ...]) -> bool:
        holder = Member(guild_id=scope.guild.id, user_id=0, joined_at_ms=0, roles=roles)
        return included.issuperset(roles) and (caller is None or outranks(snapshot, caller, holder))

    def removable(members: Sequence[Member]) -> list[Member]:
        return [
            member
            for member in members
            if may_remove(member.roles)
            and member.user_id not in exempt_ids
            and not user(member.user_id).bot
        ]

    return [await inactivity_filter(scope, days), removable]

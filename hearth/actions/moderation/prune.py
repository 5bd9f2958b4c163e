"""Prunes inactive members (Discord reference, "Guild resource")."""

from collections.abc import Sequence
from functools import cache, partial

from msgspec import Struct

from hearth.actions.guilds.members import require_members_intent
from hearth.actions.messages.audit import has_member_update
from hearth.actions.moderation.member_search import (
    MemberFilter,
    build_member_page,
    filter_members,
    inactivity_filter,
)
from hearth.actions.moderation.scopes import load_signals, resume_as_moderator
from hearth.actions.users.last_seen import today
from hearth.core.batches import batched
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.guilds.member_table import peek_member
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import PRUNE_REQUIRES_ADMIN
from hearth.core.idempotency import Action
from hearth.core.ids import created_ms
from hearth.core.moderation.member_records import DAY_MS, RosterObject
from hearth.core.moderation.prune import (
    DEFAULT_DAYS,
    PruneBody,
    PrunedMembersQuery,
    PruneObject,
    PruneQuery,
    parse_role_ids,
)
from hearth.core.operations import operation
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import P, outranks
from hearth.core.rate_limits import Rate
from hearth.runtime.follow_ups import BATCH_SIZE, batch_steps, follow_up_in_batches, is_retry
from hearth.runtime.scopes import AuditDraft, GuildScope
from hearth.util.batches import paced

REQUIRED_PERMISSIONS = P.KICK_MEMBERS | P.MANAGE_GUILD


@operation("GET", "/guilds/{guild_id}/prune", needs=REQUIRED_PERMISSIONS, rate=Rate(10, per=10))
async def preview_prune_guild(scope: GuildScope, query: PruneQuery) -> PruneObject:
    """Return the number of members that a prune would remove."""
    filters = await _prune_filters(scope, query.days, parse_role_ids(query.include_roles))
    return PruneObject(
        pruned=sum([len(members) async for members in filter_members(scope, filters)])
    )


@operation(
    "GET",
    "/guilds/{guild_id}/prune/members",
    needs=REQUIRED_PERMISSIONS,
    rate=Rate(30, per=10),
    extension=True,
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
    lock="batches",
    rate=Rate(5, per=60),
    retry=Action(stores_response=True),
)
async def prune_guild(scope: GuildScope, body: PruneBody) -> PruneObject:
    """Remove lower-ranked members who have been inactive for `days`.

    Members with roles are kept, unless `include_roles` lists all their roles.
    """
    days, included = body.days or DEFAULT_DAYS, parse_role_ids(body.include_roles)
    filters = await _prune_filters(scope, days, included)
    pruned = [member async for members in filter_members(scope, filters) for member in members]
    first, rest = pruned[:BATCH_SIZE], [member.user_id for member in pruned[BATCH_SIZE:]]
    id, user_id = scope.action_group(), scope.caller.user_id
    build_body = partial(PendingPrune, id, user_id, scope.reason, days, [*included])
    steps = batch_steps("resume_prune", scope.guild.id, rest, build_body)
    async with follow_up_in_batches(scope, steps) as entries:
        await _remove(scope, first, days, entries)
    if body.compute_prune_count is False:
        return PruneObject(pruned=None)
    stayed = [user_id async for user_id in paced(rest) if user_id in scope.snapshot.members]
    return PruneObject(pruned=len(pruned) - len(stayed))


class PendingPrune(Struct):
    """A moderator's prune, and one batch of the members that its first commit leaves."""

    id: int
    user_id: int
    reason: str | None
    days: int
    role_ids: list[int]
    member_ids: list[int]


@operation(lock="call")
async def resume_prune(scope: GuildScope, body: PendingPrune) -> None:
    """Remove those who are still inactive, unless a prune was undone or its moderator demoted."""
    resume_as_moderator(scope, body)
    scope.require(REQUIRED_PERMISSIONS)
    scope.action_group_id = body.id
    if await scope.runtime.metadata.is_group_undone(body.id):
        return
    # The batches of an earlier version have no group.
    if is_retry(scope) and await has_member_update(scope, "restored_members", after=body.id):
        return
    # The period keeps its start, so that a visit during a long delay counts.
    late_days = max(0, today(scope.runtime) - created_ms(body.id) // DAY_MS)
    included = frozenset(body.role_ids)
    filters = await _prune_filters(scope, body.days + late_days, included, body.member_ids)
    members = [*filter(None, (peek_member(scope.snapshot.members, i) for i in body.member_ids))]
    for member_filter in filters:
        members = member_filter(members)
    for batch in batched(members, BATCH_SIZE):  # An earlier version stored one step for all.
        await _remove(scope, batch, body.days)


async def _remove(
    scope: GuildScope, members: Sequence[Member], days: int, entries: Sequence[OutboxEntry] = ()
) -> None:
    """Remove one batch, which has an audit entry of its own."""
    if members:
        options = {"delete_member_days": str(days), "members_removed": str(len(members))}
        await scope.commit(
            delete=members,
            audit=[AuditDraft(AuditAction.MEMBER_PRUNE, None, options=options)],
            events=[GuildMemberRemove(member, kicked=True) for member in members],
            store_only=entries,
        )


async def _prune_filters(
    scope: GuildScope, days: int, included: frozenset[int], user_ids: Sequence[int] | None = None
) -> list[MemberFilter]:
    """Return the filters for the members that a prune removes. Bots and the owner always stay."""
    if PRUNE_REQUIRES_ADMIN in scope.guild.features:
        scope.require(P.ADMINISTRATOR)
    snapshot, caller, user = scope.snapshot, scope.member, scope.aggregate.user
    exempt_ids = {scope.guild.owner_id, scope.caller.user_id}

    # By role, because a large guild has nearly as many sets of roles as members.
    @cache
    def is_below_caller(*roles: int) -> bool:
        holder = Member(guild_id=scope.guild.id, user_id=0, joined_at_ms=0, roles=roles)
        return caller is None or outranks(snapshot, caller, holder)

    def may_remove(roles: tuple[int, ...]) -> bool:
        return included.issuperset(roles) and is_below_caller() and all(map(is_below_caller, roles))

    def removable(members: Sequence[Member]) -> list[Member]:
        return [
            member
            for member in members
            if may_remove(member.roles)
            and member.user_id not in exempt_ids
            and not user(member.user_id).bot
        ]

    return [await inactivity_filter(scope, days, user_ids), removable]

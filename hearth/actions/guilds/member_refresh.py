"""Updates members in batches after a change to their guild's roles, rules or AutoMod."""

from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.automod import find_profile_violation, with_hold
from hearth.core.community.models import SCREENING_FEATURE
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.guilds.member_table import peek_member
from hearth.core.guilds.members import Hold, Member
from hearth.core.operations import operation
from hearth.core.outbox import REFRESH_MEMBERS, OutboxEntry
from hearth.runtime.follow_ups import batch_steps, follow_up_in_batches
from hearth.runtime.scopes import GuildScope


class MemberBatch(Struct):
    """Some members of one guild."""

    user_ids: list[int]


def refreshing_members(
    scope: GuildScope, user_ids: Sequence[int]
) -> AbstractAsyncContextManager[list[OutboxEntry]]:
    """Yield entries to store with the block's commit, and refresh these members after it."""
    steps = batch_steps(REFRESH_MEMBERS, scope.guild.id, user_ids, MemberBatch)
    return follow_up_in_batches(scope, steps)


@operation(name=REFRESH_MEMBERS, lock="call")
async def refresh_members(scope: GuildScope, body: MemberBatch) -> None:
    """Apply the guild's current roles, rules and AutoMod settings to some members."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    changed: list[Member] = []
    for user_id in body.user_ids:
        if before := peek_member(scope.snapshot.members, user_id):
            after = await refresh_holds(scope, scope.snapshot.without_deleted_roles(before))
            if after != before:
                changed.append(after)
    if changed:
        await scope.commit(save=changed, events=[*map(GuildMemberUpdate, changed)])


async def refresh_holds(scope: GuildScope, member: Member) -> Member:
    """Recompute a member's holds. AutoMod sends no alerts, since its dry run lists the members."""
    if member.holds and SCREENING_FEATURE not in scope.guild.features:
        member = replace(member, holds=member.holds & ~Hold.RULES)
    return with_hold(member, await find_profile_violation(scope, member))

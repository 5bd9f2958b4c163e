"""Kicks members whose groups no longer grant a guild. Many at once wait for the operator."""

import logging
from collections import defaultdict
from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.bot_removal import plan_bot_cleanup
from hearth.actions.users.auth.sso_groups import change_identity, load_other_grants, roles_by_guild
from hearth.core.batches import batched
from hearth.core.errors import ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.ids import first_id
from hearth.core.moderation.undo.models import GROUP_REMOVAL_REASON
from hearth.core.operations import OPERATOR, operation
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.users.auth.login_methods import IdentityChange, SsoIdentity
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope

logger = logging.getLogger(__name__)

MIN_MASS_REMOVAL, MAX_MASS_REMOVAL, MASS_REMOVAL_SHARE = 3, 20, 0.2
"""A mass removal takes this share of a guild's members, within these bounds."""

MASS_REMOVAL_WINDOW_MS = 3_600_000
"""Removals count together for this long, because logins reveal a mistake one user at a time."""

BATCH_SIZE = 200


class MemberRemoval(Struct):
    """Members to kick. `waiting` others have lost the guild too."""

    user_ids: list[int]
    waiting: int
    is_confirmed: bool


async def remove_members(runtime: Runtime, identities: Sequence[SsoIdentity]) -> None:
    """Kick users whose groups were just read. An older mark may stem from a corrected mistake."""
    if not identities:
        return
    pending = await list_removals(runtime)
    for guild_id, user_ids in (await _group_marks(runtime, identities)).items():
        waiting = len(pending.get(guild_id, set[int]()) - user_ids)
        try:
            await kick_members(runtime, guild_id, MemberRemoval([*user_ids], waiting, False))
        except (ApiError, StorageError) as error:
            logger.warning(
                "members not removed guild=%d reason=%s", guild_id, failure_reason(error)
            )


# On a crash: a job repeats the step.
async def kick_members(runtime: Runtime, guild_id: int, body: MemberRemoval) -> int:
    """Kick marked members if the guild agrees, clear their marks, and return their number."""
    params = {"guild_id": guild_id}
    kicked = await dispatch(runtime, remove_sso_members, OPERATOR, params, body)
    for user_id in kicked:
        # This also drops what a concurrent login has granted, so that the next sync joins again.
        for identity in await runtime.metadata.identities(user_id):
            kept = tuple(item for item in identity.grants if guild_id not in roles_by_guild([item]))
            if kept != identity.grants:
                change = IdentityChange(identity, replace(identity, grants=kept))
                await change_identity(runtime, change)
    return len(kicked)


async def _group_marks(runtime: Runtime, identities: Sequence[SsoIdentity]) -> dict[int, set[int]]:
    """Return the marked users by guild, except those to whom another provider grants it."""
    providers = runtime.auth.sso_providers.values()
    mapped = {item.issuer: item.policy.grants_of(item.policy.groups) for item in providers}
    marked: defaultdict[int, set[int]] = defaultdict(set)
    for identity in identities:
        others = roles_by_guild(await load_other_grants(runtime, identity))
        for guild_id in identity.leaving_ids - others.keys():
            if str(guild_id) in mapped.get(identity.issuer, ()):
                marked[guild_id].add(identity.user_id)
    return marked


async def list_removals(runtime: Runtime) -> dict[int, set[int]]:
    """Return the members whose removal is pending, by guild."""
    marked = await _group_marks(runtime, await runtime.metadata.leaving_identities())
    pending: dict[int, set[int]] = {}
    for guild_id, user_ids in marked.items():
        if snapshot := await runtime.load_membership(guild_id, user_ids):
            owner_id = snapshot.required_guild.owner_id
            pending[guild_id] = {id for id in user_ids - {owner_id} if id in snapshot.members}
    return pending


@operation(needs=P.ADMINISTRATOR, lock="call")
async def remove_sso_members(scope: GuildScope, body: MemberRemoval) -> list[int]:
    """Kick members, except the owner, and return them. Too many need a confirmation."""
    ids = sorted({*body.user_ids} - {scope.guild.owner_id})
    members = [scope.snapshot.members[id] for id in ids if id in scope.snapshot.members]
    scope.reason = GROUP_REMOVAL_REASON
    if body.is_confirmed:
        scope.reason += " The operator confirmed the removal."
    elif members and await _is_mass_removal(scope, len(members) + body.waiting):
        return []
    for batch in batched(members, BATCH_SIZE):
        cleanup = await plan_bot_cleanup(scope, [member.user_id for member in batch])
        kicks = [AuditDraft(AuditAction.MEMBER_KICK, member.user_id) for member in batch]
        removals = [GuildMemberRemove(member, kicked=True, by_sso=True) for member in batch]
        await scope.commit(
            save=cleanup.save,
            delete=[*batch, *cleanup.delete],
            audit=[*kicks, *cleanup.audit],
            events=[*removals, *cleanup.events],
        )
    return [member.user_id for member in members]


async def _is_mass_removal(scope: GuildScope, count: int) -> bool:
    after = first_id(scope.runtime.wall_ms() - MASS_REMOVAL_WINDOW_MS)
    actions = await scope.runtime.metadata.list_undoable_actions(scope.guild.id, 1000, after=after)
    recent = sum(item.is_group_removal and item.reason == GROUP_REMOVAL_REASON for item in actions)
    share = MASS_REMOVAL_SHARE * (len(scope.snapshot.members) + recent)
    return count + recent >= min(max(share, MIN_MASS_REMOVAL), MAX_MASS_REMOVAL)

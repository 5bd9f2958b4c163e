"""Gives users the guilds and roles that their groups at a provider grant."""

import logging
from collections.abc import Collection, Iterable

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.join import JoinOptions, join_guild
from hearth.actions.guilds.roles import check_role_change, plan_roles
from hearth.core.errors import ApiError
from hearth.core.guilds.members import Member
from hearth.core.moderation.undo.forms import UndoForm
from hearth.core.operations import OPERATIONS, OPERATOR, SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.users.auth.login_methods import LEAVING, IdentityChange, SsoIdentity
from hearth.core.users.auth.sso_policy import SsoPolicy
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)

# The web client's `auditWords.ts` recognizes these and `GROUP_REMOVAL_REASON` by their first words.
RETURN_REASON = "A single sign-on group grants this community again."
ROLES_REASON = "A single sign-on group controls these roles."


class MemberSync(Struct):
    """Of the `mapped` roles, a member should have exactly the `granted` ones."""

    join: bool
    mapped: set[int]
    granted: set[int]


async def change_identity(runtime: Runtime, change: IdentityChange) -> bool:
    """Store a change to an identity. Return False if another change came first."""
    params = {"user_id": change.after.user_id}
    return await dispatch(runtime, OPERATIONS["update_identity"].handler, SYSTEM, params, change)


def roles_by_guild(grants: Iterable[str]) -> dict[int, set[int]]:
    """Return the role IDs in each guild that the grants name."""
    guilds: dict[int, set[int]] = {}
    for grant in grants:
        guild_id, *role_ids = map(int, grant.split("/"))
        guilds.setdefault(guild_id, set()).update(role_ids)
    return guilds


async def load_other_grants(runtime: Runtime, identity: SsoIdentity) -> set[str]:
    """Return what the user's accounts at other providers grant."""
    providers = runtime.auth.sso_providers.values()
    issuers = {item.issuer for item in providers if item.policy.groups} - {identity.issuer}
    rows = await runtime.metadata.identities(identity.user_id) if issuers else ()
    return {grant for row in rows if row.issuer in issuers for grant in row.granted}


# On a crash: a job repeats the step.
async def sync_groups(
    runtime: Runtime, policy: SsoPolicy, identity: SsoIdentity, groups: Collection[str]
) -> list[SsoIdentity]:
    """Apply a user's groups. A guild that refuses, as after a ban, is tried again next time.

    Only a new grant joins a guild, so that leaving and kicks last. A lost guild is only marked.
    Return the identity if it has such a mark, for `remove_members`.
    """
    user_id, mapped = identity.user_id, policy.grants_of(policy.groups)
    grants = policy.grants_of(groups)
    granted = roles_by_guild(grants | await load_other_grants(runtime, identity))
    own = roles_by_guild(grants).keys()
    new = own - roles_by_guild(identity.granted).keys()
    joined = await runtime.metadata.user_guild_ids(user_id)
    for guild_id, role_ids in roles_by_guild(mapped).items():
        if guild_id not in joined and guild_id not in new:
            continue
        params = {"guild_id": guild_id, "user_id": user_id}
        body = MemberSync(guild_id in new, role_ids, granted.get(guild_id, set()))
        earlier = {grant for grant in identity.grants if guild_id in roles_by_guild([grant])}
        try:
            if guild_id in new:
                await _undo_removal(runtime, guild_id, user_id)
            await dispatch(runtime, sync_sso_member, OPERATOR, params, body)
            # Another provider's grant doesn't prevent the mark, as it may end at the same time.
            if earlier and str(guild_id) in mapped and guild_id not in own:
                grants.add(f"{guild_id}{LEAVING}")
        except ApiError as error:
            logger.info("groups not applied user=%d guild=%d reason=%s", user_id, guild_id, error)
            grants = earlier | {item for item in grants if guild_id not in roles_by_guild([item])}
    after = replace(identity, grants=tuple(sorted(grants)))
    is_stored = after == identity or await change_identity(runtime, IdentityChange(identity, after))
    return [after] if is_stored and after.leaving_ids else []


# On a crash: a job repeats the step.
async def _undo_removal(runtime: Runtime, guild_id: int, user_id: int) -> None:
    """Bring back a member whom the groups removed, with their nickname, roles, bots and invites."""
    for action in await runtime.metadata.list_actions_by_target(guild_id, [user_id], 0):
        if action.target_id == user_id and action.is_group_removal:
            body = UndoForm(action_ids=[action.id])
            handler = OPERATIONS["undo_moderator_actions"].handler
            await dispatch(
                runtime, handler, OPERATOR, {"guild_id": guild_id}, body, reason=RETURN_REASON
            )
            return


@operation(needs=P.ADMINISTRATOR, lock="call")
async def sync_sso_member(scope: GuildScope, user_id: int, body: MemberSync) -> None:
    """Add a member if requested, and set their mapped roles. Deleted roles are ignored."""
    guild_id, roles = scope.guild.id, scope.snapshot.roles
    mapped = {id for id in body.mapped - {guild_id} if id in roles and not roles[id].managed}
    if body.join and user_id not in scope.snapshot.members:
        member = Member(guild_id=guild_id, user_id=user_id, joined_at_ms=scope.runtime.wall_ms())
        await join_guild(scope, user_id, JoinOptions(member=member, expected=True))
    member = scope.get_member(user_id)
    after = tuple(sorted(({*member.roles} - mapped) | (body.granted & mapped)))
    added, removed = check_role_change(scope, member.roles, after)
    if added or removed:
        scope.reason = ROLES_REASON
        plan = await plan_roles(scope, member, after, added=added, removed=removed)
        await plan.commit(scope)

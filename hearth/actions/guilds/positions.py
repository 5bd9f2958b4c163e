"""The order of channels and roles (Discord reference, "Guild resource")."""

from collections import Counter
from typing import Annotated, Any

from msgspec import UNSET, Meta
from msgspec.structs import replace

from hearth.actions.guilds.channels import (
    inherited_overwrites,
    overwrite_audits,
    require_category,
    require_overwrite_permission,
    update_audits,
)
from hearth.actions.guilds.roles import require_role_below_caller, role_audit_changes
from hearth.core.commits import Entity
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_ROLE,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import MAX_CHANNELS_PER_CATEGORY, MAX_GUILD_CHANNELS, Channel
from hearth.core.guilds.events import ChannelUpdate, GuildRoleUpdate
from hearth.core.guilds.forms import ChannelPosition, RoleMove, RolePosition
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.roles import MAX_GUILD_ROLES, Role, RoleObject, role_object
from hearth.core.idempotency import Action
from hearth.core.operations import operation
from hearth.core.permissions import P, outranks, role_rank
from hearth.runtime.scopes import AuditDraft, GuildScope

MAX_PRESERVED_POSITION = 1 << 30
"""A move lowers greater role positions, so that spreading them out cannot overflow 32 bits."""


@operation("PATCH", "/guilds/{guild_id}/roles", needs=P.MANAGE_ROLES, lock="call")
async def bulk_update_guild_roles(
    scope: GuildScope, body: Annotated[list[RolePosition], Meta(max_length=MAX_GUILD_ROLES)]
) -> list[RoleObject]:
    """Move roles below the caller's highest role, and return all roles."""
    roles = scope.snapshot.roles
    moved: dict[int, Role] = {}
    for index, item in enumerate(body):
        if item.id is None or item.position is None:
            continue
        before = roles.get(item.id)
        if before is None:
            raise ApiError(UNKNOWN_ROLE)
        require_role_below_caller(scope, before)
        if before.id == scope.guild.id:
            if item.position:
                text = "@everyone is always the lowest role."
                raise invalid_form(((index, "position"), "ROLE_POSITION_INVALID", text))
            continue
        after = replace(before, position=max(item.position, 1))
        if scope.member is not None and not outranks(scope.snapshot, scope.member, after):
            raise ApiError(MISSING_PERMISSIONS)
        moved[item.id] = after
    return await _commit_positions(scope, moved)


@operation(
    "POST",
    "/guilds/{guild_id}/roles/{role_id}/move",
    needs=P.MANAGE_ROLES,
    lock="call",
    extension=True,
    retry=Action(),
)
async def move_guild_role(scope: GuildScope, role_id: int, body: RoleMove) -> list[RoleObject]:
    """Move a role to another role's position, and return all roles.

    New roles share a position, so roles above the caller may be renumbered. Their order is
    preserved.
    """
    role, target = (
        scope.get_role(role_id, UNKNOWN_ROLE),
        scope.get_role(body.target_id, UNKNOWN_ROLE),
    )
    require_role_below_caller(scope, role)
    require_role_below_caller(scope, target)
    if scope.guild.id in (role.id, target.id):
        text = "@everyone is always the lowest role."
        raise invalid_form((("target_id",), "ROLE_POSITION_INVALID", text))
    if role == target:
        return await _commit_positions(scope, {})
    before = sorted(scope.snapshot.roles.values(), key=role_rank)[1:]
    after = [other for other in before if other != role]
    after.insert(before.index(target), role)
    moved: dict[int, Role] = {}
    position = 0
    for previous, current in zip(before, after, strict=True):
        position = max(position + 1, min(previous.position, MAX_PRESERVED_POSITION))
        moved[current.id] = replace(current, position=position)
    return await _commit_positions(scope, moved)


async def _commit_positions(scope: GuildScope, moved: dict[int, Role]) -> list[RoleObject]:
    """Commit the roles whose position has changed, and return all roles."""
    roles = scope.snapshot.roles
    changed = [role for role in moved.values() if role != roles[role.id]]
    if changed:
        await scope.commit(
            save=changed,
            audit=[
                AuditDraft(
                    AuditAction.ROLE_UPDATE, role.id, role_audit_changes(roles[role.id], role)
                )
                for role in changed
            ],
            events=[GuildRoleUpdate(role) for role in changed],
        )
    return [role_object(moved.get(role.id, role)) for role in roles.values()]


@operation("GET", "/guilds/{guild_id}/roles/member-counts", runs_on="any_worker")
async def guild_role_member_counts(scope: GuildScope) -> dict[str, int]:
    """Return the number of members with each role, except @everyone."""
    counts = {role_id: 0 for role_id in scope.snapshot.roles if role_id != scope.guild.id}
    for _, traits in scan_traits(scope.snapshot.members):
        for role_id in traits.roles:
            if role_id in counts:
                counts[role_id] += 1
    return {str(role_id): count for role_id, count in counts.items()}


@operation("PATCH", "/guilds/{guild_id}/channels", needs=P.MANAGE_CHANNELS, lock="call")
async def bulk_update_guild_channels(
    scope: GuildScope, body: Annotated[list[ChannelPosition], Meta(max_length=MAX_GUILD_CHANNELS)]
) -> None:
    """Move channels within and between categories, atomically."""
    channels = scope.snapshot.channels
    moved: dict[int, Channel] = {}
    leaving = {
        item.id
        for item in body
        if item.id in channels and item.parent_id not in (UNSET, channels[item.id or 0].parent_id)
    }
    for index, item in enumerate(body):
        if item.id is None:
            continue
        before = channels.get(item.id)
        if before is None:
            raise ApiError(UNKNOWN_CHANNEL)
        permissions = scope.permissions_in(before)
        if missing := (P.VIEW_CHANNEL | P.MANAGE_CHANNELS) & ~permissions:
            raise missing_permissions(missing)
        values: dict[str, Any] = {}
        if item.position is not UNSET and item.position is not None:
            values["position"] = item.position
        if item.parent_id is not UNSET and item.parent_id != before.parent_id:
            values["parent_id"] = item.parent_id
            require_category(scope, item.parent_id, before.type, (index, "parent_id"), leaving)
        after = replace(moved.get(item.id, before), **values)
        if item.lock_permissions and after.parent_id is not None:
            if not permissions & P.MANAGE_ROLES:
                raise missing_permissions(P.MANAGE_ROLES)
            overwrites = inherited_overwrites(scope, channels[after.parent_id])
            require_overwrite_permission(scope, before, overwrites)
            after = replace(after, overwrites=overwrites)
        moved[item.id] = after
    _require_category_capacity(scope, moved)
    save: list[Entity] = []
    audit: list[AuditDraft] = []
    events: list[Event] = []
    for channel_id, after in moved.items():
        before = channels[channel_id]
        if after != before:
            save.append(after)
            audit += [*update_audits(before, after), *overwrite_audits(scope, before, after)]
            events.append(ChannelUpdate(after))
    if save:
        await scope.commit(save=save, audit=audit, events=events)


def _require_category_capacity(scope: GuildScope, moved: dict[int, Channel]) -> None:
    """Raise if one request moves too many channels into a category."""
    after = [moved.get(channel.id, channel) for channel in scope.snapshot.channels.values()]
    counts = Counter(channel.parent_id for channel in after)
    for parent_id in {channel.parent_id for channel in moved.values()} - {None}:
        if counts[parent_id] > MAX_CHANNELS_PER_CATEGORY:
            code, text = "CHANNEL_PARENT_MAX_CHANNELS", "Maximum number of channels in category"
            raise invalid_form((("parent_id",), code, f"{text} reached (50)"))

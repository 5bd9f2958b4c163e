"""Roles and their members (Discord reference, "Guild resource", "Permissions")."""

from collections.abc import Collection
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.commit_plan import CommitPlan
from hearth.actions.guilds.member_refresh import refreshing_members
from hearth.actions.messages.automod import screen_profile
from hearth.actions.messages.files.assets import (
    IMAGE_BODY_BYTES,
    MAX_ICON_BYTES,
    ImageChange,
    prepare_image_change,
)
from hearth.core.commits import Entity
from hearth.core.errors import (
    INVALID_ROLE,
    MAX_ROLES,
    MISSING_PERMISSIONS,
    UNKNOWN_ROLE,
    ApiError,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import OverwriteType
from hearth.core.guilds.events import (
    ChannelUpdate,
    GuildMemberUpdate,
    GuildRoleCreate,
    GuildRoleDelete,
    GuildRoleUpdate,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import (
    MAX_GUILD_ROLES,
    Role,
    RoleCreate,
    RoleObject,
    RolePatch,
    role_object,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P, outranks, requested_permissions
from hearth.runtime.member_scans import find_role_holders
from hearth.runtime.refetch import refetch
from hearth.runtime.scopes import AuditDraft, GuildScope

AUDITED_FIELDS = (
    "name",
    "permissions",
    "position",
    "color",
    "hoist",
    "mentionable",
    "icon",
    "unicode_emoji",
)


@operation("GET", "/guilds/{guild_id}/roles", runs_on="any_worker")
async def list_guild_roles(scope: GuildScope) -> list[RoleObject]:
    """Return a guild's roles."""
    return [role_object(role) for role in scope.snapshot.roles.values()]


@operation("GET", "/guilds/{guild_id}/roles/{role_id}", runs_on="any_worker")
async def get_guild_role(scope: GuildScope, role_id: int) -> RoleObject:
    """Return one role."""
    return role_object(scope.get_role(role_id, UNKNOWN_ROLE))


@operation(
    "POST",
    "/guilds/{guild_id}/roles",
    needs=P.MANAGE_ROLES,
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
    retry=refetch(Role, get_guild_role),
)
async def create_guild_role(scope: GuildScope, body: RoleCreate) -> RoleObject:
    """Create a role just above @everyone."""
    if len(scope.snapshot.roles) >= MAX_GUILD_ROLES:
        raise ApiError(MAX_ROLES)
    guild = scope.guild
    values = body.values()
    values.setdefault("name", "new role")
    values.setdefault("permissions", scope.snapshot.roles[guild.id].permissions)
    values["permissions"] = requested_permissions(
        values["permissions"], before=0, by_bot=scope.caller.kind == "bot"
    )
    _require_grantable(scope, values["permissions"])
    role = Role(id=scope.runtime.make_id(), guild_id=guild.id, position=1, **values)
    icon = await _prepare_icon(scope, role, body)
    role = replace(role, icon=icon.hash)
    await scope.commit(
        save=[role],
        store_only=icon.save,
        audit=[AuditDraft(AuditAction.ROLE_CREATE, role.id, role_audit_changes(None, role))],
        events=[GuildRoleCreate(role)],
    )
    return role_object(role)


@operation(
    "PATCH",
    "/guilds/{guild_id}/roles/{role_id}",
    needs=P.MANAGE_ROLES,
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_guild_role(scope: GuildScope, role_id: int, body: RolePatch) -> RoleObject:
    """Update a role below the caller's highest role."""
    before = scope.get_role(role_id, UNKNOWN_ROLE)
    require_role_below_caller(scope, before)
    values = body.values()
    if role_id == scope.guild.id:
        # Only the permissions of @everyone can change.
        values = {name: value for name, value in values.items() if name == "permissions"}
    if "permissions" in values:
        values["permissions"] = requested_permissions(
            values["permissions"], before=before.permissions, by_bot=scope.caller.kind == "bot"
        )
        _require_grantable(scope, values["permissions"] & ~before.permissions)
    after = replace(before, **values)
    icon = ImageChange(before.icon, [], [])
    if role_id != scope.guild.id:
        icon = await _prepare_icon(scope, after, body)
        after = replace(after, icon=icon.hash)
    if after != before:
        await scope.commit(
            save=[after],
            delete=icon.delete,
            store_only=icon.save,
            audit=[AuditDraft(AuditAction.ROLE_UPDATE, role_id, role_audit_changes(before, after))],
            events=[GuildRoleUpdate(after)],
        )
    return role_object(after)


async def _prepare_icon(scope: GuildScope, role: Role, body: RolePatch) -> ImageChange:
    """Store the icon that the request contains."""
    if body.icon is UNSET:
        return ImageChange(role.icon, [], [])
    path = f"role-icons/{role.id}"
    return await prepare_image_change(
        scope, "icon", body.icon, path, max_bytes=MAX_ICON_BYTES, role_id=role.id
    )


@operation("DELETE", "/guilds/{guild_id}/roles/{role_id}", needs=P.MANAGE_ROLES, lock="batches")
async def delete_guild_role(scope: GuildScope, role_id: int) -> None:
    """Delete a role below the caller's highest role, with its overwrites."""
    role = scope.get_role(role_id, UNKNOWN_ROLE)
    # Earlier versions kept the role of a bot that left.
    if role_id == scope.guild.id or (role.managed and role.bot_id in scope.snapshot.members):
        raise ApiError(INVALID_ROLE)
    require_role_below_caller(scope, role)
    save, events = plan_role_removal(scope.snapshot, [role_id])
    holder_ids = await find_role_holders(scope.snapshot, role_id)
    async with refreshing_members(scope, holder_ids) as entries:
        await scope.commit(
            save=save,
            delete=[role],
            audit=[AuditDraft(AuditAction.ROLE_DELETE, role_id, role_audit_changes(role, None))],
            events=events,
            store_only=entries,
        )


def plan_role_removal(
    snapshot: Snapshot, role_ids: Collection[int]
) -> tuple[list[Entity], list[Event]]:
    """Return the channels that change if roles are deleted, and the events."""
    deleted_ids = frozenset(role_ids)
    save: list[Entity] = []
    events: list[Event] = [GuildRoleDelete(role_id) for role_id in role_ids]
    for channel in snapshot.channels.values():
        remaining = tuple(
            overwrite
            for overwrite in channel.overwrites
            if overwrite.id not in deleted_ids or overwrite.type != OverwriteType.ROLE
        )
        if len(remaining) != len(channel.overwrites):
            changed = replace(channel, overwrites=remaining)
            save.append(changed)
            events.append(ChannelUpdate(changed))
    return save, events


@operation(
    "PUT", "/guilds/{guild_id}/members/{user_id}/roles/{role_id}", needs=P.MANAGE_ROLES, lock="call"
)
async def add_guild_member_role(scope: GuildScope, user_id: int, role_id: int) -> None:
    """Give a member a role. Nothing changes if the member has it."""
    plan = await plan_role_grant(scope, user_id, role_id)
    await plan.commit(scope)


async def plan_role_grant(scope: GuildScope, user_id: int, role_id: int) -> CommitPlan:
    """Return the change that gives a member a role below the caller's."""
    member = scope.get_member(user_id)
    role = _require_assignable_role(scope, role_id)
    if role_id in member.roles:
        return CommitPlan()
    return await plan_roles(scope, member, tuple(sorted((*member.roles, role_id))), added=[role])


@operation(
    "DELETE",
    "/guilds/{guild_id}/members/{user_id}/roles/{role_id}",
    needs=P.MANAGE_ROLES,
    lock="call",
)
async def delete_guild_member_role(scope: GuildScope, user_id: int, role_id: int) -> None:
    """Remove a role from a member. Does nothing if the member does not have it."""
    plan = await plan_role_revocation(scope, user_id, role_id)
    await plan.commit(scope)


async def plan_role_revocation(scope: GuildScope, user_id: int, role_id: int) -> CommitPlan:
    """Return the change that takes a role below the caller's from a member."""
    member = scope.get_member(user_id)
    role = _require_assignable_role(scope, role_id)
    if role_id not in member.roles:
        return CommitPlan()
    remaining = tuple(assigned_id for assigned_id in member.roles if assigned_id != role_id)
    return await plan_roles(scope, member, remaining, removed=[role])


async def plan_roles(
    scope: GuildScope,
    member: Member,
    roles: tuple[int, ...],
    *,
    added: list[Role] | None = None,
    removed: list[Role] | None = None,
) -> CommitPlan:
    """Return the change to the new roles of a member, with its audit entry."""
    after = await screen_profile(scope, replace(member, roles=roles), renamed=False)
    return CommitPlan(
        save=[after],
        audit=[role_audit(member, added or [], removed or [])],
        events=[GuildMemberUpdate(after)],
    )


def role_audit(member: Member, added: list[Role], removed: list[Role]) -> AuditDraft:
    """Return the audit entry for changed roles of a member."""
    audit_changes: list[FieldChange] = []
    for key, roles in (("$add", added), ("$remove", removed)):
        if roles:
            audit_changes.append(
                FieldChange(key, None, [{"id": str(r.id), "name": r.name} for r in roles])
            )
    return AuditDraft(AuditAction.MEMBER_ROLE_UPDATE, member.user_id, audit_changes)


def _require_assignable_role(scope: GuildScope, role_id: int) -> Role:
    """Return a role that the caller may assign and remove."""
    role = scope.get_role(role_id, UNKNOWN_ROLE)
    if role_id == scope.guild.id or role.managed:
        raise ApiError(INVALID_ROLE)
    require_role_below_caller(scope, role)
    return role


def check_role_change(
    scope: GuildScope, before: tuple[int, ...], after: tuple[int, ...]
) -> tuple[list[Role], list[Role]]:
    """Return the added and removed roles. Raise if the caller may not change one of them."""
    added = [_require_assignable_role(scope, role_id) for role_id in after if role_id not in before]
    removed = [
        _require_assignable_role(scope, role_id) for role_id in before if role_id not in after
    ]
    return added, removed


def require_role_below_caller(scope: GuildScope, role: Role) -> None:
    """Raise 50013 unless the caller ranks above the role."""
    if scope.member is not None and not outranks(scope.snapshot, scope.member, role):
        raise ApiError(MISSING_PERMISSIONS)


def _require_grantable(scope: GuildScope, permissions: int) -> None:
    """Raise 50013 if the caller lacks one of the permissions."""
    if missing := permissions & ~scope.permissions:
        raise missing_permissions(missing)


def role_audit_changes(before: Role | None, after: Role | None) -> list[FieldChange]:
    return [
        FieldChange(c.key, _audit_value(c.key, c.old), _audit_value(c.key, c.new))
        for c in diff_fields(before, after, AUDITED_FIELDS)
    ]


def _audit_value(key: str, value: Any) -> Any:
    return str(value) if key == "permissions" and value is not None else value

"""Computes a member's or role's permissions for bots (Discord reference, "Permissions")."""

from hearth.core.errors import NOT_IN_DM, UNKNOWN_ROLE, ApiError
from hearth.core.guilds.computed_permissions import ChannelPermissionsQuery, PermissionsObject
from hearth.core.guilds.members import Member
from hearth.core.operations import operation
from hearth.core.permissions import MESSAGE_PERMISSIONS, has_message_access, resolve_permissions
from hearth.runtime.scopes import GuildScope, MessageScope


@operation("GET", "/guilds/{guild_id}/permissions/member/{user_id}", extension=True)
async def get_guild_member_permissions(scope: GuildScope, user_id: int) -> PermissionsObject:
    """Return a member's permissions in a guild."""
    return _in_guild(scope, scope.get_member(user_id))


@operation("GET", "/guilds/{guild_id}/permissions/role/{role_id}", extension=True)
async def get_guild_role_permissions(scope: GuildScope, role_id: int) -> PermissionsObject:
    """Return the permissions that a role and @everyone give in a guild."""
    return _in_guild(scope, _role_holder(scope, role_id))


@operation("GET", "/channels/{channel_id}/permissions/member/{user_id}", extension=True)
async def get_channel_member_permissions(
    scope: MessageScope, user_id: int, query: ChannelPermissionsQuery
) -> PermissionsObject:
    """Return a member's permissions in a channel. `implicit` doesn't apply to bots."""
    if scope.snapshot.guild is None:
        raise ApiError(NOT_IN_DM)
    member = scope.get_member(user_id)
    is_bot = scope.aggregate.user(user_id).bot
    return _in_channel(scope, member, masked=query.implicit and not is_bot)


@operation("GET", "/channels/{channel_id}/permissions/role/{role_id}", extension=True)
async def get_channel_role_permissions(
    scope: MessageScope, role_id: int, query: ChannelPermissionsQuery
) -> PermissionsObject:
    """Return the permissions that a role and @everyone give in a channel."""
    return _in_channel(scope, _role_holder(scope, role_id), masked=query.implicit)


def _role_holder(scope: GuildScope, role_id: int) -> Member:
    """Return an imaginary member who has only this role."""
    guild_id = scope.guild.id
    role = scope.get_role(role_id, UNKNOWN_ROLE)
    roles = () if role.id == guild_id else (role.id,)
    return Member(guild_id=guild_id, user_id=0, joined_at_ms=0, roles=roles)


def _in_guild(scope: GuildScope, member: Member) -> PermissionsObject:
    bits = resolve_permissions(scope.snapshot, member, None, scope.runtime.wall_ms())
    return PermissionsObject(permissions=str(bits))


def _in_channel(scope: MessageScope, member: Member, *, masked: bool) -> PermissionsObject:
    snapshot, channel = scope.snapshot, scope.channel
    wall_ms = scope.runtime.wall_ms()
    # Discord masks only for VIEW_CHANNEL and CONNECT here, and not for SEND_MESSAGES.
    bits = resolve_permissions(snapshot, member, channel, wall_ms, muted=False, masked=masked)
    if masked and not has_message_access(snapshot, member, channel, bits):
        bits &= ~MESSAGE_PERMISSIONS
    return PermissionsObject(permissions=str(bits))

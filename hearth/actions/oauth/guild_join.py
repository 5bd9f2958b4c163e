"""The `guilds.join` scope: a bot adds a user to a guild."""

from hearth.actions.guilds.join import JoinOptions, join_guild
from hearth.actions.guilds.members import require_flag_permission
from hearth.actions.guilds.roles import check_role_change, role_audit
from hearth.core.errors import BOTS_ONLY, INVALID_OAUTH2_TOKEN, ApiError
from hearth.core.guilds.members import (
    BYPASSES_VERIFICATION,
    Member,
    MemberObject,
    MemberPut,
    member_object,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.runtime.oauth import require_grantor
from hearth.runtime.scopes import GuildScope


@operation(
    "PUT",
    "/guilds/{guild_id}/members/{user_id}",
    needs=P.CREATE_INSTANT_INVITE,
    lock="call",
    status=201,
)
async def add_guild_member(scope: GuildScope, user_id: int, body: MemberPut) -> MemberObject | None:
    """Add a user who granted `guilds.join` to the bot. Returns 204 for existing members."""
    if scope.caller.kind != "bot":
        raise ApiError(BOTS_ONLY)
    runtime = scope.runtime
    if (
        await require_grantor(runtime, scope.caller.user_id, body.access_token, "guilds.join")
        != user_id
    ):
        raise ApiError(INVALID_OAUTH2_TOKEN)
    if user_id in scope.snapshot.members:
        return None
    roles = tuple(sorted({*(body.roles or ())} - {scope.guild.id}))
    for value, permission in (
        (body.nick, P.MANAGE_NICKNAMES),
        (roles, P.MANAGE_ROLES),
        (body.mute, P.MUTE_MEMBERS),
        (body.deaf, P.DEAFEN_MEMBERS),
    ):
        if value:
            scope.require(permission)
    if body.flags:
        require_flag_permission(scope)
    granted, _ = check_role_change(scope, (), roles)
    member = Member(
        guild_id=scope.guild.id,
        user_id=user_id,
        joined_at_ms=runtime.wall_ms(),
        nick=body.nick or None,
        roles=roles,
        mute=bool(body.mute),
        deaf=bool(body.deaf),
        flags=(body.flags or 0) & BYPASSES_VERIFICATION,
    )
    audit = [role_audit(member, granted, [])] if granted else []
    member = await join_guild(scope, user_id, JoinOptions(member=member, audit=audit)) or member
    return member_object(member, runtime.user(user_id))

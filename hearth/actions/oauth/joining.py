"""The scope `guilds.join`: a bot adds a person to a guild."""

from hearth.actions.guilds.joining import Way, join
from hearth.actions.guilds.members import may_set_flags
from hearth.actions.guilds.roles import check_role_change, role_audit
from hearth.core.errors import BOTS_ONLY, INVALID_OAUTH2_TOKEN, Refused
from hearth.core.models.members import (
    BYPASSES_VERIFICATION,
    Member,
    MemberObject,
    MemberPut,
    member_object,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.bearers import grantor
from hearth.world.scopes import InGuild


@operation(
    "PUT",
    "/guilds/{guild_id}/members/{user_id}",
    needs=P.CREATE_INSTANT_INVITE,
    commits=True,
    status=201,
)
async def add_guild_member(here: InGuild, user_id: int, body: MemberPut) -> MemberObject | None:
    """Add a person who gave the bot's application a token with `guilds.join`. Members give 204."""
    if here.who.kind != "bot":
        raise Refused(BOTS_ONLY)
    world = here.world
    if await grantor(world, here.who.user_id, body.access_token, "guilds.join") != user_id:
        raise Refused(INVALID_OAUTH2_TOKEN)
    if user_id in here.snapshot.members:
        return None
    roles = tuple(sorted({*(body.roles or ())} - {here.guild.id}))
    for wish, permission in (
        (body.nick, P.MANAGE_NICKNAMES),
        (roles, P.MANAGE_ROLES),
        (body.mute, P.MUTE_MEMBERS),
        (body.deaf, P.DEAFEN_MEMBERS),
    ):
        if wish:
            here.require(permission)
    if body.flags:
        may_set_flags(here)
    given, _ = check_role_change(here, (), roles)
    member = Member(
        guild_id=here.guild.id,
        user_id=user_id,
        joined_at_ms=world.wall_ms(),
        nick=body.nick or None,
        roles=roles,
        mute=bool(body.mute),
        deaf=bool(body.deaf),
        flags=(body.flags or 0) & BYPASSES_VERIFICATION,
    )
    audit = [role_audit(member, given, [])] if given else []
    member = await join(here, user_id, Way(member=member, audit=audit)) or member
    return member_object(member, world.user(user_id))

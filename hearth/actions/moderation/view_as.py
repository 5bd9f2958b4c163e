"""Shows the permissions of a role or member, in the channels that the caller sees."""

from hearth.core.errors import NOT_IN_DM, UNKNOWN_ROLE, Refused, invalid_form
from hearth.core.limits import Rate
from hearth.core.models.members import Member
from hearth.core.models.sight import ViewObject, ViewQuery, WhyObject, WhyQuery
from hearth.core.operations import operation
from hearth.core.permissions import MESSAGES, P, allows, explain, has_message_access, parse, resolve
from hearth.world.scopes import InChannel, InGuild


@operation("GET", "/guilds/{guild_id}/permissions", rate=Rate(20, per=10))
async def view_guild_as(here: InGuild, query: ViewQuery) -> ViewObject:
    """Return the permissions of a member or of some roles, in the channels that the caller sees."""
    snapshot, now = here.snapshot, here.world.wall_ms()
    if query.user_id is not None:
        member = here.member_of(query.user_id)
    else:
        roles = {here.role(each, UNKNOWN_ROLE).id for each in query.role_id or ()}
        held = tuple(sorted(roles - {here.guild.id}))
        member = Member(guild_id=here.guild.id, user_id=0, joined_at_ms=now, roles=held)
    found: dict[str, str] = {}
    threads = (each.channel for each in snapshot.threads.values())
    for channel in (*snapshot.channels.values(), *threads):
        if here.permissions_in(channel) & P.VIEW_CHANNEL:
            bits = resolve(snapshot, member, channel, now)
            if not has_message_access(snapshot, member, channel, bits):
                bits &= ~MESSAGES
            found[str(channel.id)] = str(bits)
    return ViewObject(permissions=str(resolve(snapshot, member, None, now)), channels=found)


@operation("GET", "/channels/{channel_id}/members/{user_id}/why")
async def explain_channel_permission(here: InChannel, user_id: int, query: WhyQuery) -> WhyObject:
    """Return whether a member has a permission in a channel of a guild, and the reasons."""
    try:
        permission = parse(query.permission)
    except ValueError as error:
        text = "Must be the name of a permission, such as SEND_MESSAGES."
        raise invalid_form((("permission",), "BASE_TYPE_CHOICES", text)) from error
    if here.snapshot.guild is None:
        raise Refused(NOT_IN_DM)
    asked = here.snapshot, here.member_of(user_id), here.channel, permission, here.world.wall_ms()
    return WhyObject(allowed=allows(*asked), reasons=explain(*asked))

"""One action on many members, with the rules and audit entries of the single operations."""

from hearth.actions.guilds.bans import bulk_ban_users_from_guild
from hearth.actions.guilds.members import delete_guild_member, update_guild_member
from hearth.actions.guilds.roles import add_guild_member_role, delete_guild_member_role
from hearth.actions.moderation.desk import AsModerator
from hearth.actions.moderation.people import known_user
from hearth.core.errors import MISSING_PERMISSIONS, NOBODY_BANNED, Error, Refused
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.bans import BulkBan
from hearth.core.models.desk import Failure, MemberFlag, MembersAction, MembersActionObject
from hearth.core.models.members import MemberPatch
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from hearth.world.scopes import Audit, InGuild

NEEDS = {
    "timeout": P.MODERATE_MEMBERS,
    "kick": P.KICK_MEMBERS,
    "ban": P.BAN_MEMBERS,
    "give_role": P.MANAGE_ROLES,
    "take_role": P.MANAGE_ROLES,
    "flag": 0,
    "unflag": 0,
}
"""The permission for each action, beyond being a moderator."""


@operation("POST", "/guilds/{guild_id}/members/actions", commits=True, rate=Rate(10, per=10))
async def act_on_guild_members(here: AsModerator, body: MembersAction) -> MembersActionObject:
    """Time out, kick, ban or flag up to 200 people, or change a role. The reply names failures."""
    here.require(NEEDS[body.action])
    if body.action == "ban":
        return await _ban(here, body)
    outcome = MembersActionObject(done=[], failed=[])
    flagged = await here.world.directory.flagged(here.guild.id)
    for user_id in dict.fromkeys(body.user_ids):
        try:
            # The step before can have changed roles and channels, and the caller's own rights.
            here.admit()
            here.require(NEEDS[body.action])
            await _act(here, user_id, body, flagged)
        except Refused as refused:
            outcome.failed.append(_failure(user_id, refused.error))
        else:
            outcome.done.append(str(user_id))
    return outcome


def _failure(user_id: int, error: Error) -> Failure:
    return Failure(user_id=str(user_id), code=error.code, message=error.text)


async def _ban(here: InGuild, body: MembersAction) -> MembersActionObject:
    """Ban in one commit, so that one pass over the channels deletes the messages of all."""
    bulk = BulkBan(user_ids=body.user_ids, delete_message_seconds=body.delete_message_seconds)
    try:
        done = (await bulk_ban_users_from_guild(here, bulk)).banned_users
    except Refused as refused:
        if refused.error is not NOBODY_BANNED:
            raise
        done = list[str]()
    left = [each for each in dict.fromkeys(body.user_ids) if str(each) not in done]
    return MembersActionObject(done=done, failed=[_failure(each, NOBODY_BANNED) for each in left])


async def _act(here: InGuild, user_id: int, body: MembersAction, flagged: set[int]) -> None:
    match body.action:
        case "timeout":
            seconds = body.duration_seconds
            until = timestamp(here.world.wall_ms() + seconds * 1000) if seconds else None
            await update_guild_member(
                here, user_id, MemberPatch(communication_disabled_until=until)
            )
        case "kick":
            await delete_guild_member(here, user_id)
        case "give_role":
            await add_guild_member_role(here, user_id, body.role_id or 0)
        case "take_role":
            await delete_guild_member_role(here, user_id, body.role_id or 0)
        case _:
            await _flag(here, user_id, user_id in flagged, body.action == "flag")


async def _flag(here: InGuild, user_id: int, before: bool, after: bool) -> None:
    """Set or remove the flag on another person."""
    if user_id == here.who.user_id:
        raise Refused(MISSING_PERMISSIONS)
    await known_user(here, user_id)
    if before != after:
        flag = MemberFlag(guild_id=here.guild.id, user_id=user_id)
        await here.commit(
            beside=[flag] if after else [],
            delete=[] if after else [flag],
            audit=[Audit(AuditAction.MEMBER_UPDATE, user_id, [Change("flagged", before, after)])],
        )

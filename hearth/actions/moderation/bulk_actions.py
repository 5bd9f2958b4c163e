"""Bulk member actions, with the same rules and audit entries as the individual operations."""

from hearth.actions.guilds.bans import bulk_ban_users_from_guild
from hearth.actions.guilds.members import delete_guild_member, update_guild_member
from hearth.actions.guilds.roles import add_guild_member_role, delete_guild_member_role
from hearth.actions.moderation.member_records import get_known_user
from hearth.actions.moderation.scopes import ModeratorScope
from hearth.core.errors import MISSING_PERMISSIONS, NOBODY_BANNED, ApiError, ErrorSpec
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import BulkBan
from hearth.core.guilds.members import MemberPatch
from hearth.core.idempotency import Action
from hearth.core.moderation.member_records import (
    BulkActionFailure,
    MemberFlag,
    MembersAction,
    MembersActionObject,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import AuditDraft, GuildScope

REQUIRED_PERMISSIONS = {
    "timeout": P.MODERATE_MEMBERS,
    "kick": P.KICK_MEMBERS,
    "ban": P.BAN_MEMBERS,
    "give_role": P.MANAGE_ROLES,
    "take_role": P.MANAGE_ROLES,
    "flag": 0,
    "unflag": 0,
}
"""The permission that each action requires, in addition to being a moderator."""


@operation(
    "POST",
    "/guilds/{guild_id}/members/actions",
    lock="call",
    rate=Rate(10, per=10),
    extension=True,
    retry=Action(stores_response=True),
)
async def act_on_guild_members(scope: ModeratorScope, body: MembersAction) -> MembersActionObject:
    """Time out, kick, ban, flag or change a role for up to 200 users, and list any failures."""
    scope.require(REQUIRED_PERMISSIONS[body.action])
    if body.action == "ban":
        return await _ban(scope, body)
    outcome = MembersActionObject(done=[], failed=[])
    flagged = await scope.runtime.metadata.get_flagged_user_ids(scope.guild.id)
    for user_id in dict.fromkeys(body.user_ids):
        try:
            # The previous action may have changed roles, channels or the caller's permissions.
            scope.authorize()
            scope.require(REQUIRED_PERMISSIONS[body.action])
            await _apply_action(scope, user_id, body, flagged)
        except ApiError as exc:
            outcome.failed.append(_failure(user_id, exc.error))
        else:
            outcome.done.append(str(user_id))
    return outcome


def _failure(user_id: int, error: ErrorSpec) -> BulkActionFailure:
    return BulkActionFailure(user_id=str(user_id), code=error.code, message=error.text)


async def _ban(scope: GuildScope, body: MembersAction) -> MembersActionObject:
    """Ban in one commit, so that a single pass over the channels deletes everyone's messages."""
    bulk = BulkBan(user_ids=body.user_ids, delete_message_seconds=body.delete_message_seconds)
    try:
        done = (await bulk_ban_users_from_guild(scope, bulk)).banned_users
    except ApiError as exc:
        if exc.error is not NOBODY_BANNED:
            raise
        done = list[str]()
    failed_ids = [user_id for user_id in dict.fromkeys(body.user_ids) if str(user_id) not in done]
    return MembersActionObject(
        done=done, failed=[_failure(failed_id, NOBODY_BANNED) for failed_id in failed_ids]
    )


async def _apply_action(
    scope: GuildScope, user_id: int, body: MembersAction, flagged: set[int]
) -> None:
    match body.action:
        case "timeout":
            seconds = body.duration_seconds
            until = timestamp(scope.runtime.wall_ms() + seconds * 1000) if seconds else None
            await update_guild_member(
                scope, user_id, MemberPatch(communication_disabled_until=until)
            )
        case "kick":
            await delete_guild_member(scope, user_id)
        case "give_role":
            await add_guild_member_role(scope, user_id, body.role_id or 0)
        case "take_role":
            await delete_guild_member_role(scope, user_id, body.role_id or 0)
        case _:
            await _set_flag(scope, user_id, user_id in flagged, body.action == "flag")


async def _set_flag(scope: GuildScope, user_id: int, before: bool, after: bool) -> None:
    """Set or remove the flag on another user."""
    if user_id == scope.caller.user_id:
        raise ApiError(MISSING_PERMISSIONS)
    await get_known_user(scope, user_id)
    if before != after:
        flag = MemberFlag(guild_id=scope.guild.id, user_id=user_id)
        await scope.commit(
            store_only=[flag] if after else [],
            delete=[] if after else [flag],
            audit=[
                AuditDraft(
                    AuditAction.MEMBER_UPDATE, user_id, [FieldChange("flagged", before, after)]
                )
            ],
        )

"""Bulk member actions, with the same rules and audit entries as the individual operations."""

from collections.abc import Iterable

from hearth.actions.guilds.bans import bulk_ban_users_from_guild
from hearth.actions.guilds.bot_removal import plan_bot_cleanup
from hearth.actions.guilds.commit_plan import CommitPlan
from hearth.actions.guilds.members import check_timeout, plan_kick, plan_member_update
from hearth.actions.guilds.roles import plan_role_grant, plan_role_revocation
from hearth.actions.moderation.member_records import get_known_user
from hearth.actions.moderation.scopes import ModeratorScope
from hearth.core.errors import MISSING_PERMISSIONS, NOBODY_BANNED, ApiError, ErrorSpec
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import BulkBan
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
    await scope.runtime.load_users(body.user_ids)
    for user_ids in _split_into_commits(scope, body.user_ids):
        await _act(scope, user_ids, body, flagged, outcome)
    return outcome


def _split_into_commits(scope: GuildScope, user_ids: Iterable[int]) -> list[list[int]]:
    """End a commit after the caller or their sponsor, since the caller's rights may change."""
    caller_id = scope.caller.user_id
    grantors = {caller_id, scope.snapshot.sponsors().get(caller_id)}
    groups: list[list[int]] = [[]]
    for user_id in dict.fromkeys(user_ids):
        groups[-1].append(user_id)
        if user_id in grantors:
            groups.append([])
    return groups


async def _act(
    scope: GuildScope,
    user_ids: list[int],
    body: MembersAction,
    flagged: set[int],
    outcome: MembersActionObject,
) -> None:
    """Act on users in one commit, and add them to the outcome."""
    plan, done_ids = CommitPlan(), list[int]()
    for user_id in user_ids:
        try:
            scope.authorize()  # The previous commit may have changed the caller's permissions.
            scope.require(REQUIRED_PERMISSIONS[body.action])
            plan.extend(await _plan_action(scope, user_id, body, flagged))
        except ApiError as exc:
            outcome.failed.append(_failure(user_id, exc.error))
        else:
            done_ids.append(user_id)
    if body.action == "kick":
        plan.extend(await plan_bot_cleanup(scope, done_ids))
    await plan.commit(scope)
    outcome.done += map(str, done_ids)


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


async def _plan_action(
    scope: GuildScope, user_id: int, body: MembersAction, flagged: set[int]
) -> CommitPlan:
    match body.action:
        case "timeout":
            return await _plan_timeout(scope, user_id, body.duration_seconds)
        case "kick":
            return plan_kick(scope, user_id)
        case "give_role":
            return await plan_role_grant(scope, user_id, body.role_id or 0)
        case "take_role":
            return await plan_role_revocation(scope, user_id, body.role_id or 0)
        case _:
            return await _plan_flag(scope, user_id, user_id in flagged, body.action == "flag")


async def _plan_timeout(scope: GuildScope, user_id: int, seconds: int | None) -> CommitPlan:
    member = scope.get_member(user_id)
    until_ms = scope.runtime.wall_ms() + seconds * 1000 if seconds else None
    check_timeout(scope, member, until_ms)
    _, plan = await plan_member_update(scope, member, {"communication_disabled_until_ms": until_ms})
    return plan


async def _plan_flag(scope: GuildScope, user_id: int, before: bool, after: bool) -> CommitPlan:
    """Return the change that sets or removes the flag on another user."""
    if user_id == scope.caller.user_id:
        raise ApiError(MISSING_PERMISSIONS)
    await get_known_user(scope, user_id)
    if before == after:
        return CommitPlan()
    flag = MemberFlag(guild_id=scope.guild.id, user_id=user_id)
    change = FieldChange("flagged", before, after)
    return CommitPlan(
        store_only=[flag] if after else [],
        delete=[] if after else [flag],
        audit=[AuditDraft(AuditAction.MEMBER_UPDATE, user_id, [change])],
    )

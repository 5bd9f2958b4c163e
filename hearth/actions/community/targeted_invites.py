"""Invites that only certain users can accept (Discord reference, "Invite resource")."""

from msgspec.structs import replace

from hearth.actions.guilds.invite_targets import TARGETS_FIELD, read_targets
from hearth.actions.guilds.invites import InviteScope
from hearth.actions.guilds.roles import check_role_change
from hearth.core.community.models import InviteTargets
from hearth.core.errors import (
    MISSING_ACCESS,
    UNKNOWN_INVITE,
    UNKNOWN_INVITE_TARGETS,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.invites import Invite, TargetsJobObject, TargetsPut
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import AuditDraft


class InviteManagerScope(InviteScope):
    """Admits members who may upload a target list: managers, and anyone who can create invites."""

    def require(self, needs: int) -> None:
        if needs == P.CREATE_INSTANT_INVITE:
            channels = self.snapshot.channels.values()
            if any(self.permissions_in(channel) & needs for channel in channels):
                return
            needs = P.MANAGE_GUILD
        super().require(needs)


@operation("GET", "/invites/{code}/target-users", text_type="text/csv")
async def get_invite_target_users(scope: InviteScope, code: str) -> str:
    """Return an invite's target users as CSV. For the inviter and members who can list invites."""
    targets = await _require_targets(scope, code)
    return "".join(f"{line}\r\n" for line in ("user_id", *targets.user_ids))


@operation("GET", "/invites/{code}/target-users/job-status")
async def get_invite_target_users_job_status(scope: InviteScope, code: str) -> TargetsJobObject:
    """Return the processing status of a target list. It is always complete."""
    targets = await _require_targets(scope, code)
    count, time = len(targets.user_ids), timestamp(targets.created_at_ms)
    return TargetsJobObject(
        total_users=count, processed_users=count, created_at=time, completed_at=time
    )


@operation(
    "PUT",
    "/invites/{code}/target-users",
    commits=True,
    files=P.CREATE_INSTANT_INVITE,
    rate=Rate(5, per=15),
)
async def update_invite_target_users(
    scope: InviteManagerScope, code: str, body: TargetsPut
) -> None:
    """Replace the users who can accept an invite. Its inviter can, others need MANAGE_GUILD.

    Others must also be able to give the invite's roles manually.
    """
    invite = await _require_invite(scope, code)
    if invite.inviter_id != scope.caller.user_id:
        roles = tuple(role_id for role_id in invite.role_ids if role_id in scope.snapshot.roles)
        scope.require(P.MANAGE_GUILD | (P.MANAGE_ROLES if roles else 0))
        check_role_change(scope, (), roles)
    targets = await read_targets(scope, code, body.target_users_file)
    if targets is None:
        raise invalid_form(((TARGETS_FIELD,), "BASE_TYPE_REQUIRED", "This field is required"))
    before = await scope.runtime.metadata.invite_targets(code)
    old, new = (version and [str(i) for i in version.user_ids] for version in (before, targets))
    audit_changes = [FieldChange("code", None, code), FieldChange("target_user_ids", old, new)]
    channel = scope.snapshot.channels[invite.channel_id]
    await scope.commit(
        store_only=[replace(invite, targeted=True), targets],
        audit=[AuditDraft(AuditAction.INVITE_UPDATE, None, audit_changes, channel=channel)],
    )


async def _require_invite(scope: InviteScope, code: str) -> Invite:
    invite = await scope.runtime.metadata.invite(code)
    if invite is None or invite.is_expired(scope.runtime.wall_ms()):
        raise ApiError(UNKNOWN_INVITE)
    if not scope.can_view(invite.channel_id):
        raise missing_permissions(P.VIEW_CHANNEL, MISSING_ACCESS)
    return invite


async def _require_targets(scope: InviteScope, code: str) -> InviteTargets:
    invite = await _require_invite(scope, code)
    if invite.inviter_id != scope.caller.user_id and not scope.has_permission(P.VIEW_AUDIT_LOG):
        scope.require(P.MANAGE_GUILD)
    targets = await scope.runtime.metadata.invite_targets(code)
    if targets is None:
        raise ApiError(UNKNOWN_INVITE_TARGETS)
    return targets

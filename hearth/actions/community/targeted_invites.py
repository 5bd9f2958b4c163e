"""Invites that only certain users can accept (Discord reference, "Invite resource")."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.guilds.invite_targets import TARGETS_FIELD, read_targets, require_accounts
from hearth.actions.guilds.invites import InviteScope, is_invite_expired
from hearth.actions.guilds.roles import check_role_change
from hearth.core.community.models import InviteTargets
from hearth.core.errors import (
    GUEST_LINK,
    MISSING_ACCESS,
    UNKNOWN_INVITE,
    UNKNOWN_INVITE_TARGETS,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.invite_targets import MAX_USERS
from hearth.core.guilds.invites import Invite, TargetsJobObject, TargetsPut, TargetUsersForm
from hearth.core.idempotency import Action
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import AuditDraft

_EDIT_RATE = Rate(20, per=10)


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
    lock="call",
    files=P.CREATE_INSTANT_INVITE,
    rate=Rate(5, per=15),
)
async def update_invite_target_users(
    scope: InviteManagerScope, code: str, body: TargetsPut
) -> None:
    """Replace the users who can accept an invite. Its inviter can, others need MANAGE_GUILD.

    Others must also be able to give the invite's roles manually.
    """
    invite = await _require_editable(scope, code)
    targets = await read_targets(scope, code, body.target_users_file)
    if targets is None:
        raise invalid_form(((TARGETS_FIELD,), "BASE_TYPE_REQUIRED", "This field is required"))
    before = await scope.runtime.metadata.invite_targets(code)
    await _save_targets(scope, invite, targets, before.user_ids if before else (), targets.user_ids)


@operation(
    "PUT", "/invites/{code}/target-users/{user_id}", lock="call", rate=_EDIT_RATE, extension=True
)
async def add_invite_target_user(scope: InviteScope, code: str, user_id: int) -> None:
    """Let one more user accept a targeted invite. Needs the same rights as replacing its list."""
    await _edit_targets(scope, code, add=[user_id])


@operation(
    "DELETE", "/invites/{code}/target-users/{user_id}", lock="call", rate=_EDIT_RATE, extension=True
)
async def remove_invite_target_user(scope: InviteScope, code: str, user_id: int) -> None:
    """Remove a user from a targeted invite. Without any users, it admits nobody."""
    await _edit_targets(scope, code, remove=[user_id])


@operation(
    "POST",
    "/invites/{code}/target-users/bulk-add",
    lock="call",
    rate=_EDIT_RATE,
    extension=True,
    retry=Action(),
)
async def bulk_add_invite_target_users(
    scope: InviteScope, code: str, body: TargetUsersForm
) -> None:
    """Add up to 1,000 users to a targeted invite."""
    await _edit_targets(scope, code, add=body.user_ids)


@operation(
    "POST",
    "/invites/{code}/target-users/bulk-delete",
    lock="call",
    rate=_EDIT_RATE,
    extension=True,
    retry=Action(),
)
async def bulk_remove_invite_target_users(
    scope: InviteScope, code: str, body: TargetUsersForm
) -> None:
    """Remove up to 1,000 users from a targeted invite."""
    await _edit_targets(scope, code, remove=body.user_ids)


async def _edit_targets(
    scope: InviteScope, code: str, *, add: Sequence[int] = (), remove: Sequence[int] = ()
) -> None:
    """Change an existing list. The audit entry names only the users who were added or removed."""
    invite = await _require_editable(scope, code)
    before = await scope.runtime.metadata.invite_targets(code)
    if before is None:
        raise ApiError(UNKNOWN_INVITE_TARGETS)
    await require_accounts(scope.runtime, add, "user_ids")
    added = sorted({*add}.difference(before.user_ids))
    removed = {*remove}.intersection(before.user_ids)
    user_ids = (*(id for id in before.user_ids if id not in removed), *added)
    if len(user_ids) > MAX_USERS:
        text = f"An invite can have {MAX_USERS:,} users. Create another invite."
        raise invalid_form((("user_ids",), "TARGET_USERS_INVALID", text))
    if added or removed:
        after = replace(before, user_ids=user_ids)
        await _save_targets(scope, invite, after, sorted(removed), added)


async def _save_targets(
    scope: InviteScope,
    invite: Invite,
    targets: InviteTargets,
    old_ids: Sequence[int],
    new_ids: Sequence[int],
) -> None:
    """Store an invite's list, with an audit entry that shows `old_ids` and `new_ids`."""
    old, new = ([*map(str, ids)] or None for ids in (old_ids, new_ids))
    changes = [FieldChange("code", None, invite.code), FieldChange("target_user_ids", old, new)]
    channel = scope.snapshot.channels[invite.channel_id]
    await scope.commit(
        store_only=[replace(invite, targeted=True), targets],
        audit=[AuditDraft(AuditAction.INVITE_UPDATE, None, changes, channel=channel)],
    )


async def _require_editable(scope: InviteScope, code: str) -> Invite:
    invite = await _require_invite(scope, code)
    if invite.guest:  # Visitors have no account, so a list would keep nobody out.
        raise ApiError(GUEST_LINK)
    if invite.inviter_id != scope.caller.user_id:
        roles = tuple(role_id for role_id in invite.role_ids if role_id in scope.snapshot.roles)
        scope.require(P.MANAGE_GUILD | (P.MANAGE_ROLES if roles else 0))
        check_role_change(scope, (), roles)
    return invite


async def _require_invite(scope: InviteScope, code: str) -> Invite:
    invite = await scope.runtime.metadata.invite(code)
    if invite is None or is_invite_expired(scope.runtime, invite):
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

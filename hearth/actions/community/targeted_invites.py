"""Invites that only certain users can accept (Discord reference, "Invite resource")."""

from msgspec.structs import replace

from hearth.actions.guilds.invite_targets import PART, read_targets
from hearth.actions.guilds.invites import ByInvite
from hearth.actions.guilds.roles import check_role_change
from hearth.core.errors import (
    MISSING_ACCESS,
    UNKNOWN_INVITE,
    UNKNOWN_INVITE_TARGETS,
    Refused,
    invalid_form,
    lacking,
)
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.invites import Invite, TargetsJobObject, TargetsPut
from hearth.core.models.welcome import InviteTargets
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from hearth.world.scopes import Audit


class ByOwnInvite(ByInvite):
    """For members who may send the list of an invite: managers, and those who invite anywhere."""

    def require(self, needs: int) -> None:
        if needs == P.CREATE_INSTANT_INVITE:
            channels = self.snapshot.channels.values()
            if any(self.permissions_in(each) & needs for each in channels):
                return
            needs = P.MANAGE_GUILD
        super().require(needs)


@operation("GET", "/invites/{code}/target-users", text_type="text/csv")
async def get_invite_target_users(here: ByInvite, code: str) -> str:
    """Return the users of an invite as CSV, to its inviter and to those who can list invites."""
    targets = await _targets(here, code)
    return "".join(f"{each}\r\n" for each in ("user_id", *targets.user_ids))


@operation("GET", "/invites/{code}/target-users/job-status")
async def get_invite_target_users_job_status(here: ByInvite, code: str) -> TargetsJobObject:
    """Return the state of an invite's list. Hearth reads a list at once, so it is complete."""
    targets = await _targets(here, code)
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
async def update_invite_target_users(here: ByOwnInvite, code: str, body: TargetsPut) -> None:
    """Replace the users who can accept an invite. Its inviter can, others need MANAGE_GUILD.

    Others must also be able to give the invite's roles by hand.
    """
    invite = await _invite(here, code)
    if invite.inviter_id != here.who.user_id:
        roles = tuple(each for each in invite.role_ids if each in here.snapshot.roles)
        here.require(P.MANAGE_GUILD | (P.MANAGE_ROLES if roles else 0))
        check_role_change(here, (), roles)
    targets = await read_targets(here, code, body.target_users_file)
    if targets is None:
        raise invalid_form(((PART,), "BASE_TYPE_REQUIRED", "This field is required"))
    before = await here.world.directory.invite_targets(code)
    old, new = (each and [str(i) for i in each.user_ids] for each in (before, targets))
    shown = [Change("code", None, code), Change("target_user_ids", old, new)]
    channel = here.snapshot.channels[invite.channel_id]
    await here.commit(
        beside=[replace(invite, targeted=True), targets],
        audit=[Audit(AuditAction.INVITE_UPDATE, None, shown, channel=channel)],
    )


async def _invite(here: ByInvite, code: str) -> Invite:
    invite = await here.world.directory.invite(code)
    if invite is None or invite.lapsed(here.world.wall_ms()):
        raise Refused(UNKNOWN_INVITE)
    if not here.sees_place(invite.channel_id):
        raise lacking(P.VIEW_CHANNEL, MISSING_ACCESS)
    return invite


async def _targets(here: ByInvite, code: str) -> InviteTargets:
    invite = await _invite(here, code)
    if invite.inviter_id != here.who.user_id and not here.may(P.VIEW_AUDIT_LOG):
        here.require(P.MANAGE_GUILD)
    targets = await here.world.directory.invite_targets(code)
    if targets is None:
        raise Refused(UNKNOWN_INVITE_TARGETS)
    return targets

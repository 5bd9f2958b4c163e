"""Removing a guest from a call."""

from hearth.core.errors import MISSING_PERMISSIONS, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.voice.guests import is_host
from hearth.runtime.scopes import AuditDraft, GuildScope


@operation(
    "DELETE", "/guilds/{guild_id}/guests/{user_id}", lock="call", guests=True, extension=True
)
async def remove_guest(scope: GuildScope, user_id: int) -> None:
    """End a guest's visit, as the guest, as a member in their call, or with KICK_MEMBERS."""
    caller = scope.caller
    if caller.guest and caller.user_id != user_id:
        raise ApiError(MISSING_PERMISSIONS)
    guest = scope.snapshot.members.get(user_id)
    if guest is None or not guest.is_guest:
        return
    is_kick = caller.kind != "system" and not caller.guest
    if is_kick and not is_host(scope.snapshot, caller.user_id, guest.guest_channel_id):
        scope.require(P.KICK_MEMBERS)
    await scope.commit(
        delete=[guest],
        audit=[AuditDraft(AuditAction.MEMBER_KICK, user_id)] if is_kick else [],
        events=[GuildMemberRemove(guest, kicked=is_kick)],
        recorded=True,  # The account is about to go, so there is nothing to undo.
    )

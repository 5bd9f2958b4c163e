"""The rule for seeing an invite's code: the reader must be able to give the invite's roles."""

from collections.abc import Iterable

from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, outranks, resolve_permissions
from hearth.core.threads.access import NO_TIMEOUT_MS


def can_see_invite(snapshot: Snapshot, member: Member | None, invite: Invite) -> bool:
    """Return whether a member who lists invites may see this one. None stands for the operator."""
    return member is None or can_give_roles(snapshot, member, invite.open_role_ids)


def can_give_roles(snapshot: Snapshot, member: Member, role_ids: Iterable[int]) -> bool:
    """Return whether a member could give those of the roles that still exist."""
    roles = [snapshot.roles[id] for id in role_ids if id in snapshot.roles]
    if roles and not resolve_permissions(snapshot, member, None, NO_TIMEOUT_MS) & P.MANAGE_ROLES:
        return False
    return all(outranks(snapshot, member, role) for role in roles)

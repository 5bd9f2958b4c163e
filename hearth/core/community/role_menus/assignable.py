"""The rule for roles that members get without a moderator: by onboarding, a menu or on joining."""

from collections.abc import Container
from typing import Literal

from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import MFA_PERMISSIONS, P, outranks
from hearth.core.validation import FormProblem

MODERATOR_PERMISSIONS = (
    MFA_PERMISSIONS
    | P.MODERATE_MEMBERS
    | P.MANAGE_NICKNAMES
    | P.MANAGE_EVENTS
    | P.VIEW_AUDIT_LOG
    | P.MUTE_MEMBERS
    | P.DEAFEN_MEMBERS
    | P.MOVE_MEMBERS
)
"""A role with any of these permissions cannot be self-assigned."""

RoleProblem = Literal["role_unknown", "role_too_high", "role_too_powerful"]


def self_assignable_roles(snapshot: Snapshot) -> set[int]:
    """Return the roles that grant no moderator permissions, even through channel overwrites."""
    overwrites = (
        overwrite for channel in snapshot.channels.values() for overwrite in channel.overwrites
    )
    roles = (role for role in snapshot.roles.values() if not role.managed)
    unprivileged = {role.id for role in roles if not role.permissions & MODERATOR_PERMISSIONS}
    return unprivileged - {
        overwrite.id for overwrite in overwrites if overwrite.allow & MODERATOR_PERMISSIONS
    }


def find_role_problem(
    snapshot: Snapshot, author: Member | None, role_id: int, assignable: Container[int]
) -> RoleProblem | None:
    """Return why `author` can't offer a role. `assignable` comes from `self_assignable_roles`."""
    role = snapshot.roles.get(role_id)
    if role is None or role.managed or role_id == role.guild_id:
        return "role_unknown"
    if author is not None and not outranks(snapshot, author, role):
        return "role_too_high"
    if role_id not in assignable:
        return "role_too_powerful"
    return None


def role_form_problem(
    snapshot: Snapshot, path: tuple[str | int, ...], role_id: int, problem: RoleProblem
) -> FormProblem:
    """Return the validation error for a role that can't be offered."""
    if problem == "role_unknown":
        return path, "ROLE_UNKNOWN", f"Role {role_id} cannot be given."
    name = snapshot.roles[role_id].name
    if problem == "role_too_high":
        return path, "ROLE_TOO_HIGH", f"{name} is not below your highest role."
    text = f"{name} has moderator permissions, so it cannot be an option."
    return path, "ROLE_TOO_POWERFUL", text

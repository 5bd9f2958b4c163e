"""Finds the members whom a change leaves with fewer management permissions."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from hearth.core.guilds.invite_access import can_see_invite
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.member_table import peek_member, scan_traits
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import ALL_PERMISSIONS, MFA_PERMISSIONS, P

MANAGEMENT_PERMISSIONS = MFA_PERMISSIONS | P.MODERATE_MEMBERS
"""Losing one of these is a demotion."""


def preview_roles(before: Snapshot, save: Sequence[object], delete: Sequence[object]) -> Snapshot:
    """Return a snapshot with the owner and the roles that a change leads to."""
    guild = next((entity for entity in save if isinstance(entity, Guild)), before.guild)
    roles = before.roles | {entity.id: entity for entity in save if isinstance(entity, Role)}
    for entity in delete:
        if isinstance(entity, Role):
            roles.pop(entity.id, None)
    return replace(before, guild=guild, roles=roles)


def weakens_roles(before: Snapshot, after: Snapshot) -> bool:
    """Return whether a change may demote members without changing their rows."""
    if before.required_guild.owner_id != after.required_guild.owner_id:
        return True
    for role in before.roles.values():
        kept = after.roles[role.id].permissions if role.id in after.roles else 0
        if role.permissions & ~kept & MANAGEMENT_PERMISSIONS:
            return True
    return False


def find_demoted(
    before: Snapshot,
    after: Snapshot,
    changed: dict[int, Member | None],
    user_ids: Iterable[int],
) -> set[int]:
    """Return those of these users who lose a management permission.

    `changed` has the members that the change saves, and None for those who leave.
    """
    demoted: set[int] = set()
    for user_id in user_ids:
        member = peek_member(before.members, user_id)
        kept = _management_permissions(after, changed.get(user_id, member))
        if _management_permissions(before, member) & ~kept:
            demoted.add(user_id)
    return demoted


def without_exposed_roles(
    before: Snapshot, after: Snapshot, changed: dict[int, Member | None], invites: Iterable[Invite]
) -> list[Invite]:
    """Return the invites whose code a demoted member could see, without their management roles.

    The code would otherwise give those back, also to a second account. An invite's own creator is
    checked at each use.
    """
    managing = {
        id for id, role in before.roles.items() if role.permissions & MANAGEMENT_PERMISSIONS
    }
    exposed = [invite for invite in invites if not managing.isdisjoint(invite.open_role_ids)]
    user_ids = set(changed)
    if exposed and weakens_roles(before, after):
        user_ids.add(before.required_guild.owner_id)
        traits = scan_traits(before.members)
        user_ids |= {id for id, each in traits if not managing.isdisjoint(each.roles)}
    demoted = find_demoted(before, after, changed, user_ids)

    def loses_sight(user_id: int, invite: Invite) -> bool:
        member = before.members[user_id]
        if not can_see_invite(before, member, invite):
            return False
        kept = changed.get(user_id, member)
        return kept is None or not can_see_invite(after, kept, invite)

    return [
        replace(invite, role_ids=tuple(id for id in invite.role_ids if id not in managing))
        for invite in exposed
        if any(loses_sight(user_id, invite) for user_id in demoted - {invite.inviter_id})
    ]


def _management_permissions(snapshot: Snapshot, member: Member | None) -> int:
    """Return what a member's roles allow. A timeout or hold is no demotion."""
    if member is None:
        return 0
    guild = snapshot.required_guild
    bits = ALL_PERMISSIONS if member.user_id == guild.owner_id else 0
    for role_id in (guild.id, *member.roles):
        if role := snapshot.roles.get(role_id):
            bits |= role.permissions
    if bits & P.ADMINISTRATOR:
        return MANAGEMENT_PERMISSIONS
    return bits & MANAGEMENT_PERMISSIONS

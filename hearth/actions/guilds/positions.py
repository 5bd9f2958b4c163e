"""The order of channels and roles (Discord reference, "Guild resource")."""

from collections import Counter
from typing import Annotated, Any

from msgspec import UNSET, Meta
from msgspec.structs import replace

from hearth.actions.guilds.channels import (
    category_of,
    inherited_overwrites,
    may_overwrite,
    overwrite_audits,
    update_audits,
)
from hearth.actions.guilds.roles import may_change, shown_changes
from hearth.core.commits import Noun
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_ROLE,
    Refused,
    invalid_form,
    lacking,
)
from hearth.core.events.base import Event
from hearth.core.events.guilds import ChannelUpdate, GuildRoleUpdate
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import MOST_CHANNELS, MOST_CHANNELS_PER_CATEGORY, Channel
from hearth.core.models.positions import ChannelPosition, RoleMove, RolePosition
from hearth.core.models.roles import MOST_ROLES, Role, RoleObject, role_object
from hearth.core.operations import operation
from hearth.core.permissions import P, outranks, rank
from hearth.world.scopes import Audit, InGuild

MAX_KEPT_POSITION = 1 << 30
"""A move lowers greater role positions, so that spreading them out cannot overflow 32 bits."""


@operation("PATCH", "/guilds/{guild_id}/roles", needs=P.MANAGE_ROLES, commits=True)
async def bulk_update_guild_roles(
    here: InGuild, body: Annotated[list[RolePosition], Meta(max_length=MOST_ROLES)]
) -> list[RoleObject]:
    """Move roles below the caller's highest role, and return all roles."""
    roles = here.snapshot.roles
    moved: dict[int, Role] = {}
    for index, each in enumerate(body):
        if each.id is None or each.position is None:
            continue
        before = roles.get(each.id)
        if before is None:
            raise Refused(UNKNOWN_ROLE)
        may_change(here, before)
        if before.id == here.guild.id:
            if each.position:
                text = "@everyone is always the lowest role."
                raise invalid_form(((index, "position"), "ROLE_POSITION_INVALID", text))
            continue
        after = replace(before, position=max(each.position, 1))
        if here.member is not None and not outranks(here.snapshot, here.member, after):
            raise Refused(MISSING_PERMISSIONS)
        moved[each.id] = after
    return await _commit_positions(here, moved)


@operation("POST", "/guilds/{guild_id}/roles/{role_id}/move", needs=P.MANAGE_ROLES, commits=True)
async def move_guild_role(here: InGuild, role_id: int, body: RoleMove) -> list[RoleObject]:
    """Move a role to the place of another, and return all roles.

    New roles share one position, so even roles above the caller may need new numbers. Their order
    stays the same.
    """
    role, target = here.role(role_id, UNKNOWN_ROLE), here.role(body.target_id, UNKNOWN_ROLE)
    may_change(here, role)
    may_change(here, target)
    if here.guild.id in (role.id, target.id):
        text = "@everyone is always the lowest role."
        raise invalid_form((("target_id",), "ROLE_POSITION_INVALID", text))
    if role == target:
        return await _commit_positions(here, {})
    before = sorted(here.snapshot.roles.values(), key=rank)[1:]
    after = [other for other in before if other != role]
    after.insert(before.index(target), role)
    moved: dict[int, Role] = {}
    position = 0
    for previous, current in zip(before, after, strict=True):
        position = max(position + 1, min(previous.position, MAX_KEPT_POSITION))
        moved[current.id] = replace(current, position=position)
    return await _commit_positions(here, moved)


async def _commit_positions(here: InGuild, moved: dict[int, Role]) -> list[RoleObject]:
    """Commit the roles whose position has changed, and return all roles."""
    roles = here.snapshot.roles
    changed = [role for role in moved.values() if role != roles[role.id]]
    if changed:
        await here.commit(
            save=changed,
            audit=[
                Audit(AuditAction.ROLE_UPDATE, role.id, shown_changes(roles[role.id], role))
                for role in changed
            ],
            tell=[GuildRoleUpdate(role) for role in changed],
        )
    return [role_object(moved.get(role.id, role)) for role in roles.values()]


@operation("GET", "/guilds/{guild_id}/roles/member-counts", anywhere=True)
async def guild_role_member_counts(here: InGuild) -> dict[str, int]:
    """Return the number of members with each role, except @everyone."""
    counts = {role_id: 0 for role_id in here.snapshot.roles if role_id != here.guild.id}
    for member in here.snapshot.members.values():
        for role_id in member.roles:
            if role_id in counts:
                counts[role_id] += 1
    return {str(role_id): count for role_id, count in counts.items()}


@operation("PATCH", "/guilds/{guild_id}/channels", needs=P.MANAGE_CHANNELS, commits=True)
async def bulk_update_guild_channels(
    here: InGuild, body: Annotated[list[ChannelPosition], Meta(max_length=MOST_CHANNELS)]
) -> None:
    """Move channels within and between categories: all of them or none."""
    channels = here.snapshot.channels
    moved: dict[int, Channel] = {}
    for index, each in enumerate(body):
        if each.id is None:
            continue
        before = channels.get(each.id)
        if before is None:
            raise Refused(UNKNOWN_CHANNEL)
        there = here.permissions_in(before)
        if missing := (P.VIEW_CHANNEL | P.MANAGE_CHANNELS) & ~there:
            raise lacking(missing)
        values: dict[str, Any] = {}
        if each.position is not UNSET and each.position is not None:
            values["position"] = each.position
        if each.parent_id is not UNSET and each.parent_id != before.parent_id:
            values["parent_id"] = each.parent_id
            category_of(here, each.parent_id, before.type, (index, "parent_id"))
        after = replace(moved.get(each.id, before), **values)
        if each.lock_permissions and after.parent_id is not None:
            if not there & P.MANAGE_ROLES:
                raise lacking(P.MANAGE_ROLES)
            overwrites = inherited_overwrites(here, channels[after.parent_id])
            may_overwrite(here, before, overwrites)
            after = replace(after, overwrites=overwrites)
        moved[each.id] = after
    _must_fit(here, moved)
    save: list[Noun] = []
    audit: list[Audit] = []
    tell: list[Event] = []
    for channel_id, after in moved.items():
        before = channels[channel_id]
        if after != before:
            save.append(after)
            audit += [*update_audits(before, after), *overwrite_audits(here, before, after)]
            tell.append(ChannelUpdate(after))
    if save:
        await here.commit(save=save, audit=audit, tell=tell)


def _must_fit(here: InGuild, moved: dict[int, Channel]) -> None:
    """Refuse if one request moves too many channels into a category."""
    after = [moved.get(each.id, each) for each in here.snapshot.channels.values()]
    held = Counter(each.parent_id for each in after)
    for parent_id in {each.parent_id for each in moved.values()} - {None}:
        if held[parent_id] > MOST_CHANNELS_PER_CATEGORY:
            code, text = "CHANNEL_PARENT_MAX_CHANNELS", "Maximum number of channels in category"
            raise invalid_form((("parent_id",), code, f"{text} reached (50)"))

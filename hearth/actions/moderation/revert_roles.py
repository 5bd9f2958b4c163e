"""Takes back effects on roles: deletion, creation, fields, and the members who have them."""

from collections import defaultdict

from msgspec.structs import replace

from hearth.actions.moderation.step import Step
from hearth.core.effects import holder_spot, spots_of, value_of, with_value
from hearth.core.ids import created_ms
from hearth.core.models.assets import Asset
from hearth.core.models.roles import MOST_ROLES, Role
from hearth.core.models.undo import FieldChanged, HoldersChanged, RoleCreated, RoleDeleted
from hearth.core.models.undo_forms import Outlook
from hearth.core.permissions import P
from hearth.world.recording import icon_path


def _manages(step: Step, role: Role) -> bool:
    """Return whether the caller may change a role, both as it is stored and as it is given."""
    stored = step.draft.roles.stored.get(role.id, role)
    return step.may(P.MANAGE_ROLES) and step.outranks(role) and step.outranks(stored)


def restore_role(step: Step, effect: RoleDeleted) -> None:
    """Bring a deleted role back under its ID. The caller needs all of its permissions."""
    role, roles = effect.role, step.draft.roles
    outlook: Outlook = "done"
    if roles.get(role.id) is None:
        allowed = _manages(step, role) and step.here.may(role.permissions)
        outlook = step.outlook(allowed=allowed, fits=len(roles.all()) < MOST_ROLES)
    step.report("role_deleted", outlook, role.id, name=role.name)
    if outlook != "done":
        # Also if it is refused: the step is dropped then, and its other effects show the role.
        roles.put(role.id, role)
        _restore_icon(step, role.id)


def delete_created_role(step: Step, effect: RoleCreated) -> None:
    """Delete a created role, which stays restorable. Use by others counts as a later change."""
    draft, id = step.draft, effect.id
    role = draft.roles.get(id)
    if role is None:
        step.report("role_created", "done", id, name=effect.name)
        return
    holders = [each for each in draft.members.all() if id in each.roles]
    channels = [each for each in draft.channels.all() if any(o.id == id for o in each.overwrites)]
    changed = bool(holders or channels) or step.collides([id])
    outlook = step.outlook(allowed=_manages(step, role), changed=changed)
    if step.report("role_created", outlook, id, name=role.name):
        draft.roles.put(id, None)
        for member in holders:
            left = tuple(each for each in member.roles if each != id)
            draft.members.put(member.user_id, replace(member, roles=left))
        for channel in channels:
            kept = tuple(each for each in channel.overwrites if each.id != id)
            draft.put_channel(replace(channel, overwrites=kept))


def revert_role_field(step: Step, effect: FieldChanged) -> None:
    """Give a field of a role its old value. Of the permissions, only changed ones are set back."""
    id, field = effect.id, effect.field
    role = step.draft.roles.get(id)
    old, new = effect.old, effect.new
    shown = {"key": field, "old_value": old, "new_value": new}
    if field == "permissions":
        shown |= {"old_value": str(old), "new_value": str(new)}
    if role is None:
        step.report("role_changed", "gone", id, **shown)
        return
    now, gains = value_of(role, field), 0
    if field == "permissions":
        old, new = now & ~(old ^ new) | old & (old ^ new), now
        gains = old & ~now
    after = with_value(role, field, old)
    outlook: Outlook = "done"
    if after != role:
        outlook = step.outlook(
            allowed=_manages(step, role) and step.outranks(after) and step.here.may(gains),
            changed=now != new or step.collides(spots_of(effect)),
        )
    if step.report("role_changed", outlook, id, name=role.name, **shown):
        step.draft.roles.put(id, after)
        if field == "icon":
            _restore_icon(step, id)


def _restore_icon(step: Step, role_id: int) -> None:
    """Put back the icon that the action kept. An asset without a blob removes the present one."""
    path = icon_path(role_id)
    none = Asset(path=path, hash=None, blob=b"", type="", role_id=role_id)
    step.draft.pictures.put(path, step.pictures.get(path, none))


def revert_holders(step: Step, effect: HoldersChanged) -> None:
    """Take a role from those who were given it, or give it back to those who lost it."""
    kind, id = "role_given" if effect.given else "role_taken", effect.role_id
    role, members = step.draft.roles.get(id), step.draft.members
    users: defaultdict[Outlook, list[int]] = defaultdict(list)
    allowed = role is not None and _manages(step, role)
    for user_id in effect.user_ids:
        member = members.get(user_id)
        outlook: Outlook
        if role is None or member is None:
            outlook = "gone"
        elif (id in member.roles) != effect.given:
            outlook = "done"
        else:
            # Somebody who has left and joined again started without roles.
            rejoined = member.joined_at_ms > created_ms(step.action.id)
            changed = rejoined or step.collides([holder_spot(id, user_id)])
            outlook = step.outlook(allowed=allowed, changed=changed)
        users[outlook].append(user_id)
        if outlook == "ready" and member is not None:
            members.put(user_id, replace(member, roles=tuple(sorted({*member.roles} ^ {id}))))
    step.report_users(kind, users, id, **({"name": role.name} if role else {}))

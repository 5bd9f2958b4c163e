"""Reverts role effects: deletion, creation, field changes and assignments."""

from collections import defaultdict

from msgspec.structs import replace

from hearth.actions.moderation.undo.step import UndoStep
from hearth.core.guilds.roles import MAX_GUILD_ROLES, Role
from hearth.core.ids import created_ms
from hearth.core.messages.files.assets import Asset
from hearth.core.moderation.undo.effects import (
    conflict_keys,
    get_json_field,
    role_holder_key,
    with_json_field,
)
from hearth.core.moderation.undo.forms import EffectStatus
from hearth.core.moderation.undo.models import (
    FieldChanged,
    HoldersChanged,
    RoleCreated,
    RoleDeleted,
)
from hearth.core.permissions import P
from hearth.runtime.moderation.undo import icon_path
from hearth.util.batches import paced


def _can_manage(step: UndoStep, role: Role) -> bool:
    """Return whether the caller can manage both the stored and the given version of a role."""
    stored = step.draft.roles.stored.get(role.id, role)
    return step.has_permission(P.MANAGE_ROLES) and step.outranks(role) and step.outranks(stored)


def restore_role(step: UndoStep, effect: RoleDeleted) -> None:
    """Restore a deleted role with its original ID. The caller needs all of its permissions."""
    role, roles = effect.role, step.draft.roles
    status: EffectStatus = "done"
    if roles.get(role.id) is None:
        allowed = _can_manage(step, role) and step.scope.has_permission(role.permissions)
        status = step.get_status(allowed=allowed, fits=len(roles.all()) < MAX_GUILD_ROLES)
    step.report("role_deleted", status, role.id, name=role.name)
    if status != "done":
        # Add it even if forbidden: the step is then discarded, but its other effects need the role.
        roles.put(role.id, role)
        _restore_icon(step, role.id)


async def delete_created_role(step: UndoStep, effect: RoleCreated) -> None:
    """Delete a created role, reversibly. Use by others counts as a conflicting change."""
    draft, id = step.draft, effect.id
    role = draft.roles.get(id)
    if role is None:
        step.report("role_created", "done", id, name=effect.name)
        return
    holders = await draft.find_holders(id)
    channels = [
        candidate
        for candidate in draft.channels.all()
        if any(o.id == id for o in candidate.overwrites)
    ]
    changed = bool(holders or channels) or step.conflicts_with([id])
    status = step.get_status(allowed=_can_manage(step, role), changed=changed)
    if step.report("role_created", status, id, name=role.name):
        draft.roles.put(id, None)
        async for member in paced(holders):
            remaining = tuple(role for role in member.roles if role != id)
            draft.members.put(member.user_id, replace(member, roles=remaining))
        for channel in channels:
            kept = tuple(overwrite for overwrite in channel.overwrites if overwrite.id != id)
            draft.put_channel(replace(channel, overwrites=kept))


def revert_role_field(step: UndoStep, effect: FieldChanged) -> None:
    """Revert a role field. For permissions, only the changed bits are reverted."""
    id, field = effect.id, effect.field
    role = step.draft.roles.get(id)
    old, new = effect.old, effect.new
    fields = {"key": field, "old_value": old, "new_value": new}
    if field == "permissions":
        fields |= {"old_value": str(old), "new_value": str(new)}
    if role is None:
        step.report("role_changed", "gone", id, **fields)
        return
    current, gains = get_json_field(role, field), 0
    if field == "permissions":
        old, new = current & ~(old ^ new) | old & (old ^ new), current
        gains = old & ~current
    after = with_json_field(role, field, old)
    status: EffectStatus = "done"
    if after != role:
        status = step.get_status(
            allowed=_can_manage(step, role)
            and step.outranks(after)
            and step.scope.has_permission(gains),
            changed=current != new or step.conflicts_with(conflict_keys(effect)),
        )
    if step.report("role_changed", status, id, name=role.name, **fields):
        step.draft.roles.put(id, after)
        if field == "icon":
            _restore_icon(step, id)


def _restore_icon(step: UndoStep, role_id: int) -> None:
    """Restore the retained icon. An asset without a blob removes the current one."""
    path = icon_path(role_id)
    no_icon = Asset(path=path, hash=None, blob=b"", type="", role_id=role_id)
    step.draft.images.put(path, step.images.get(path, no_icon))


async def revert_holders(step: UndoStep, effect: HoldersChanged) -> None:
    """Take a role from those who were given it, or give it back to those who lost it."""
    kind, id = "role_given" if effect.given else "role_taken", effect.role_id
    role, members = step.draft.roles.get(id), step.draft.members
    users: defaultdict[EffectStatus, list[int]] = defaultdict(list)
    allowed = role is not None and _can_manage(step, role)
    async for user_id in paced(effect.user_ids):
        member = members.get(user_id)
        status: EffectStatus
        if role is None or member is None:
            status = "gone"
        elif (id in member.roles) != effect.given:
            status = "done"
        else:
            # Someone who has left and joined again started without roles.
            rejoined = member.joined_at_ms > created_ms(step.action.id)
            changed = rejoined or step.conflicts_with([role_holder_key(id, user_id)])
            status = step.get_status(allowed=allowed, changed=changed)
        users[status].append(user_id)
        if status == "ready" and member is not None:
            members.put(user_id, replace(member, roles=tuple(sorted({*member.roles} ^ {id}))))
    step.report_users(kind, users, id, **({"name": role.name} if role else {}))

"""Reverts member effects: bans, removals, timeouts and nicknames."""

from collections import defaultdict

from msgspec.structs import replace

from hearth.actions.moderation.undo.step import UndoStep
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.member_overwrites import with_access
from hearth.core.guilds.members import Member
from hearth.core.ids import clock_shift_ms, created_ms
from hearth.core.moderation.undo.effects import conflict_keys, removal_key, role_holder_key
from hearth.core.moderation.undo.forms import HOUR_S, EffectStatus
from hearth.core.moderation.undo.models import (
    BanChanged,
    FieldChanged,
    MembersRemoved,
    OverwriteChanged,
)
from hearth.core.permissions import P
from hearth.core.serialization import timestamp

TIMEOUT_FIELD = "communication_disabled_until_ms"

FIELD_PERMISSIONS = {
    "nick": P.MANAGE_NICKNAMES,
    TIMEOUT_FIELD: P.MODERATE_MEMBERS,
    "mute": P.MUTE_MEMBERS,
    "deaf": P.DEAFEN_MEMBERS,
}
"""The permission required to change each of `MEMBER_FIELDS`."""


def revert_ban(step: UndoStep, effect: BanChanged) -> None:
    """Lift a ban, or ban again. If the user has joined since, that counts as a later change."""
    draft, user_id = step.draft, effect.ban.user_id
    member = None if effect.added else draft.members.get(user_id)
    status: EffectStatus = "done"
    if member is not None and step.scope.aggregate.user(user_id).bot:
        status = "gone"  # Only a new ban also removes what belongs to the bot.
    elif (draft.bans.get(user_id) is not None) == effect.added:
        status = step.get_status(
            allowed=step.has_permission(P.BAN_MEMBERS)
            and (member is None or step.outranks(member)),
            changed=member is not None or step.conflicts_with(conflict_keys(effect)),
        )
    kind = "banned" if effect.added else "unbanned"
    if step.report(kind, status, user_id, user_id=str(user_id)):
        draft.bans.put(user_id, None if effect.added else effect.ban)
        if member is not None:
            draft.members.put(user_id, None)


def restore_members(step: UndoStep, effect: MembersRemoved) -> None:
    """Restore removed members with their roles, nicknames, images and join dates.

    Nothing is retained for bots, deleted accounts, or users who rejoined and then left voluntarily.
    """
    users: defaultdict[EffectStatus, list[int]] = defaultdict(list)
    removed_overwrites: defaultdict[int, list[OverwriteChanged]] = defaultdict(list)
    for change in effect.overwrites:
        removed_overwrites[change.id].append(change)
    for user_id in effect.user_ids:
        saved = step.members.get(user_id)
        users[
            "gone" if saved is None else _restore_member(step, saved, removed_overwrites[user_id])
        ].append(user_id)
    step.report_users("removed", users, step.action.target_id or step.action.guild_id)
    for path, asset in step.images.items():
        member = step.draft.members.get(asset.user_id or 0)
        if member is not None and asset.hash in (member.avatar, member.banner):
            step.draft.images.put(path, asset)


def _restore_member(step: UndoStep, saved: Member, lost: list[OverwriteChanged]) -> EffectStatus:
    draft, action, user_id = step.draft, step.action, saved.user_id
    current = draft.members.get(user_id)
    roles = [role for id in saved.roles if (role := draft.roles.get(id))]
    missing = [role for role in roles if current is None or role.id not in current.roles]
    channels = [
        after
        for change in lost
        if change.old
        and (channel := draft.channel(change.channel_id))
        and (after := with_access(channel, change.old)) != channel
    ]
    if current is not None and not missing and not channels:
        return "done"
    if current is None and saved.temporary and not roles:
        return "gone"
    if draft.bans.get(user_id) is not None:
        # Only the undo of that ban, or an unban, lets the user in.
        return "changed"
    # Moderators can correct their own recent mistakes without MANAGE_ROLES.
    age_ms = step.scope.runtime.wall_ms() - created_ms(action.id)
    is_own_action = action.user_id == step.scope.caller.user_id and age_ms < HOUR_S * 1000
    needs = P.BAN_MEMBERS if action.action_type == AuditAction.MEMBER_BAN_ADD else P.KICK_MEMBERS
    if (missing or channels) and not is_own_action:
        needs |= P.MANAGE_ROLES
    stored = [draft.roles.stored.get(role.id, role) for role in missing]
    keys = [removal_key(user_id), *(role_holder_key(role.id, user_id) for role in missing)]
    keys += [key for change in lost for key in conflict_keys(change)]
    status = step.get_status(
        allowed=step.has_permission(needs) and all(map(step.outranks, [*missing, *stored])),
        changed=step.conflicts_with(keys),
    )
    if status == "ready":
        role_ids = tuple(
            sorted({*(current.roles if current else ()), *(role.id for role in roles)})
        )
        draft.members.put(
            user_id, replace(current or saved, roles=role_ids, joined_at_ms=saved.joined_at_ms)
        )
        for channel in channels:
            draft.put_channel(channel)
    return status


def revert_member_field(step: UndoStep, effect: FieldChanged) -> None:
    """Revert a timeout, nickname, mute or deafen that a moderator applied."""
    id, field, old, new = effect.id, effect.field, effect.old, effect.new
    member = step.draft.members.get(id)
    status: EffectStatus = "gone" if member is None else "done"
    if field == TIMEOUT_FIELD and isinstance(new, int):
        new += clock_shift_ms(step.action.id)
    if member is not None and (current := getattr(member, field)) != old:
        stored = step.draft.members.stored.get(id, member)
        status = step.get_status(
            allowed=step.has_permission(FIELD_PERMISSIONS[field])
            and step.outranks(member)
            and step.outranks(stored),
            changed=current != new or step.conflicts_with(conflict_keys(effect)),
        )
    if field == TIMEOUT_FIELD:
        old, new = old and timestamp(old), new and timestamp(new)
    fields = {"key": field.removesuffix("_ms"), "old_value": old, "new_value": new}
    if step.report("member_changed", status, id, user_id=str(id), **fields) and member:
        step.draft.members.put(id, replace(member, **{field: effect.old}))

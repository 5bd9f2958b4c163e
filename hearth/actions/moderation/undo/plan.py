"""Plans an undo by reverting actions in a draft, newest first. Previews use the same plan."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Mapping, Sequence

from hearth.actions.moderation.undo import (
    revert_channels,
    revert_members,
    revert_moves,
    revert_objects,
    revert_retention,
    revert_roles,
)
from hearth.actions.moderation.undo.draft import UndoDraft
from hearth.actions.moderation.undo.step import LaterChanges, UndoStep, action_conflict_keys
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.moderation.undo.effects import effect_subject_ids
from hearth.core.moderation.undo.models import (
    BanChanged,
    ChannelCreated,
    ChannelDeleted,
    Effect,
    FieldChanged,
    HoldersChanged,
    MembersRemoved,
    MessagesMoved,
    ModeratorAction,
    ObjectDeleted,
    OverwriteChanged,
    PostMoved,
    RoleCreated,
    RoleDeleted,
)
from hearth.core.permissions import P
from hearth.runtime.scopes import GuildScope
from hearth.util.batches import paced

_FIELD_REVERTERS = {
    "guild": revert_channels.revert_guild_field,
    "channel": revert_channels.revert_channel_field,
    "role": revert_roles.revert_role_field,
    "member": revert_members.revert_member_field,
}


async def create_draft(scope: GuildScope, actions: Sequence[ModeratorAction]) -> UndoDraft:
    """Create a draft of the current guild, preloaded with the rows these actions need."""
    metadata, guild_id = scope.runtime.metadata, scope.guild.id
    deleted = [channel for _, channel in await metadata.list_deleted_channels(guild_id)]
    bans = await metadata.bans_for_users(guild_id, _subject_ids(actions))
    counts = await metadata.count_retained_messages(action.id for action in actions)
    channel_ids = {action.target_id or 0 for action in actions}.union(*counts.values())
    effects = (effect for action in actions for effect in action.effects)
    channel_ids |= {effect.target_id for effect in effects if isinstance(effect, MessagesMoved)}
    draft = UndoDraft(
        scope, deleted, bans, await metadata.threads(guild_id, channel_ids, deleted=True)
    )
    draft.message_counts = counts
    return draft


async def plan_steps(
    scope: GuildScope,
    draft: UndoDraft,
    actions: Sequence[ModeratorAction],
    *,
    overwrite: bool = False,
) -> AsyncIterator[tuple[UndoStep, bool]]:
    """Yield a step for each action visible to the caller, and whether the draft accepts it.

    `actions` must still be in effect and sorted newest first. A step is still open while it is
    yielded.
    """
    if not actions:
        return
    metadata, later = scope.runtime.metadata, LaterChanges()
    selected_ids = {action.id for action in actions}
    others = await metadata.list_actions_by_target(
        scope.guild.id, _subject_ids(actions), actions[-1].id
    )
    # An action and its undo cancel each other out.
    others = [
        other for other in others if not (other.id in selected_ids or other.undone or other.undoes)
    ]
    removal_ids = {each.id for each in actions if MembersRemoved in map(type, each.effects)}
    image_ids = {each.id for each in actions if any(map(_affects_image, each.effects))}
    members = await metadata.list_retained_members(removal_ids)
    images = await metadata.list_retained_blobs(removal_ids | image_ids)
    for action in sorted([*actions, *others], key=lambda item: -item.id):
        accept = False
        if action.id in selected_ids and _is_visible(draft, action):
            step = UndoStep(scope, draft, action, later, overwrite=overwrite)
            step.members = {row.user_id: row.member for row in members[action.id] if row.member}
            step.images = {row.name: row.asset for row in images[action.id] if row.asset}
            await _revert_action(step)
            ready = any(effect.outlook == "ready" for effect in step.effects)
            if not step.is_hidden:
                accept = not step.is_blocked and (ready or step.is_complete)
                yield step, accept
            draft.end_step(accept=accept)
        if not accept:
            await later.record(action.user_id, action_conflict_keys(action))
        await asyncio.sleep(0)


async def find_independent_removals(actions: Sequence[ModeratorAction]) -> list[int]:
    """Return the bans and kicks that can be undone later, because no other action affects them."""
    uses = Counter[int]()
    async for action in paced(actions):
        uses.update(_subject_ids([action]))
    return [
        action.id
        async for action in paced(actions)
        if action.action_type in (AuditAction.MEMBER_BAN_ADD, AuditAction.MEMBER_KICK)
        and all(uses[id] == 1 for id in _subject_ids([action]))
    ]


def _subject_ids(actions: Sequence[ModeratorAction]) -> set[int]:
    return {
        id for action in actions for effect in action.effects for id in effect_subject_ids(effect)
    }


def _is_visible(draft: UndoDraft, action: ModeratorAction) -> bool:
    """Return whether the caller can see an action, based on the channels it affects."""
    ids = [action.target_id or 0]
    if action.action_type == AuditAction.MESSAGE_DELETE:
        ids = [*draft.message_counts.get(action.id, ())]
    channel_ids = [id for id in ids if draft.channel(id) is not None]
    return not channel_ids or any(draft.permissions_in(id) & P.VIEW_CHANNEL for id in channel_ids)


async def _revert_action(step: UndoStep) -> None:
    action = step.action
    for effect in action.effects:
        await _revert_effect(step, effect)
    if counts := step.draft.message_counts.get(action.id):
        _report_messages(step, counts)


def _affects_image(effect: Effect) -> bool:
    if isinstance(effect, ObjectDeleted):
        return True
    if isinstance(effect, RoleDeleted):
        return effect.role.icon is not None
    return isinstance(effect, FieldChanged) and effect.field == "icon"


async def _revert_effect(step: UndoStep, effect: Effect) -> None:
    match effect:
        case FieldChanged(field="retention"):
            await revert_retention.revert_rule(step, effect)
        case FieldChanged():
            _FIELD_REVERTERS[effect.subject](step, effect)
        case OverwriteChanged():
            revert_channels.revert_overwrite(step, effect)
        case ChannelCreated():
            await revert_channels.delete_created_channel(step, effect)
        case ChannelDeleted():
            revert_channels.restore_channel(step, effect)
        case HoldersChanged():
            await revert_roles.revert_holders(step, effect)
        case RoleCreated():
            await revert_roles.delete_created_role(step, effect)
        case RoleDeleted():
            revert_roles.restore_role(step, effect)
        case MembersRemoved():
            revert_members.restore_members(step, effect)
        case ObjectDeleted():
            revert_objects.restore_object(step, effect)
        case BanChanged():
            revert_members.revert_ban(step, effect)
        case MessagesMoved():
            await revert_moves.revert_move(step, effect)
        case PostMoved():
            await revert_moves.revert_post_move(step, effect)


def _report_messages(step: UndoStep, counts: Mapping[int, int]) -> None:
    """Report an action's retained messages. Restoring needs the same permission as deleting."""
    action = step.action
    if action.action_type == AuditAction.MEMBER_BAN_ADD:
        allowed = step.has_permission(P.BAN_MEMBERS)
    elif action.action_type == AuditAction.MEMBER_KICK:  # A kick from the raid queue.
        allowed = step.has_permission(P.KICK_MEMBERS)
    else:
        allowed = all(step.has_permission(P.MANAGE_MESSAGES, channel_id) for channel_id in counts)
    channel = step.draft.channel(*counts) if len(counts) == 1 else None
    fields = step.describe_channel(channel)
    id = channel.id if channel and fields else action.guild_id
    if action.action_type != AuditAction.MESSAGE_BULK_DELETE:
        fields["user_id"] = str(action.target_id)
    step.report(
        "messages", step.get_status(allowed=allowed), id, count=sum(counts.values()), **fields
    )

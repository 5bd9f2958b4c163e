"""Takes actions back in a draft, the newest first. Lists and the undo itself use the same plan."""

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence

from hearth.actions.moderation import revert_channels, revert_members, revert_roles
from hearth.actions.moderation.draft import Draft
from hearth.actions.moderation.step import Later, Step, touched
from hearth.core.effects import subjects_of
from hearth.core.models.audit import AuditAction
from hearth.core.models.undo import (
    BanChanged,
    ChannelCreated,
    ChannelDeleted,
    Effect,
    FieldChanged,
    HoldersChanged,
    MembersRemoved,
    ModeratorAction,
    OverwriteChanged,
    RoleCreated,
    RoleDeleted,
)
from hearth.core.permissions import P
from hearth.world.scopes import InGuild

_FIELDS = {
    "guild": revert_channels.revert_guild_field,
    "channel": revert_channels.revert_channel_field,
    "role": revert_roles.revert_role_field,
    "member": revert_members.revert_member_field,
}


async def draft_for(here: InGuild, actions: Sequence[ModeratorAction]) -> Draft:
    """Return a draft of the guild as it is, with what these actions need from SQL."""
    directory, guild_id = here.world.directory, here.guild.id
    deleted = [channel for _, channel in await directory.deleted_channels(guild_id)]
    bans = await directory.bans_among(guild_id, _subjects(actions))
    counts = await directory.kept_counts(each.id for each in actions)
    places = {each.target_id or 0 for each in actions}.union(*counts.values())
    draft = Draft(here, deleted, bans, await directory.threads(guild_id, places, deleted=True))
    draft.messages = counts
    return draft


async def steps(
    here: InGuild, draft: Draft, actions: Sequence[ModeratorAction], *, overwrite: bool = False
) -> AsyncIterator[tuple[Step, bool]]:
    """Yield a step for each action that the caller may know of, and whether the draft accepts it.

    `actions` are standing ones, the newest first. The step is still open while it is yielded.
    """
    if not actions:
        return
    directory, later = here.world.directory, Later()
    chosen = {each.id for each in actions}
    others = await directory.actions_on(here.guild.id, _subjects(actions), actions[-1].id)
    # An action and its undo cancel each other out.
    others = [each for each in others if not (each.id in chosen or each.undone or each.undoes)]
    for action in sorted([*actions, *others], key=lambda each: -each.id):
        accept = False
        if action.id in chosen and _is_known(draft, action):
            step = Step(here, draft, action, later, overwrite=overwrite)
            await _take_back(step)
            ready = any(each.outlook == "ready" for each in step.effects)
            accept = not step.blocked and (ready or step.finished)
            yield step, accept
            draft.end_step(accept=accept)
            await asyncio.sleep(0)
        if not accept:
            later.note(action.user_id, touched(action))


def _subjects(actions: Sequence[ModeratorAction]) -> set[int]:
    return {id for action in actions for each in action.effects for id in subjects_of(each)}


def _is_known(draft: Draft, action: ModeratorAction) -> bool:
    """Return whether the caller may know of an action: it is in no channel that they lack."""
    ids = [action.target_id or 0]
    if action.action_type == AuditAction.MESSAGE_DELETE:
        ids = [*draft.messages.get(action.id, ())]
    places = [id for id in ids if draft.channel(id) is not None]
    return not places or any(draft.rights_in(id) & P.VIEW_CHANNEL for id in places)


async def _take_back(step: Step) -> None:
    directory, action = step.here.world.directory, step.action
    if any(isinstance(each, MembersRemoved) for each in action.effects):
        kept = await directory.kept_members(action.id)
        step.members = {each.user_id: each.member for each in kept if each.member}
    if step.members or any(_names_icon(each) for each in action.effects):
        pictures = await directory.kept_blobs(action.id)
        step.pictures = {each.name: each.asset for each in pictures if each.asset}
    for effect in action.effects:
        await _revert(step, effect)
    if counts := step.draft.messages.get(action.id):
        _check_messages(step, counts)


def _names_icon(effect: Effect) -> bool:
    if isinstance(effect, RoleDeleted):
        return effect.role.icon is not None
    return isinstance(effect, FieldChanged) and effect.field == "icon"


async def _revert(step: Step, effect: Effect) -> None:
    match effect:
        case FieldChanged():
            _FIELDS[effect.subject](step, effect)
        case OverwriteChanged():
            revert_channels.revert_overwrite(step, effect)
        case ChannelCreated():
            await revert_channels.delete_created_channel(step, effect)
        case ChannelDeleted():
            revert_channels.restore_channel(step, effect)
        case HoldersChanged():
            revert_roles.revert_holders(step, effect)
        case RoleCreated():
            revert_roles.delete_created_role(step, effect)
        case RoleDeleted():
            revert_roles.restore_role(step, effect)
        case MembersRemoved():
            revert_members.return_members(step, effect)
        case BanChanged():
            revert_members.revert_ban(step, effect)


def _check_messages(step: Step, counts: Mapping[int, int]) -> None:
    """Report the kept messages of an action. Restoring needs the right that deleted them."""
    action = step.action
    if action.action_type == AuditAction.MEMBER_BAN_ADD:
        allowed = step.may(P.BAN_MEMBERS)
    elif action.action_type == AuditAction.MEMBER_KICK:  # Out of the raid queue.
        allowed = step.may(P.KICK_MEMBERS)
    else:
        allowed = all(step.may(P.MANAGE_MESSAGES, channel_id) for channel_id in counts)
    channel = step.draft.channel(*counts) if len(counts) == 1 else None
    shown = step.named(channel)
    id = channel.id if channel and shown else action.guild_id
    if action.action_type != AuditAction.MESSAGE_BULK_DELETE:
        shown["user_id"] = str(action.target_id)
    step.report("messages", step.outlook(allowed=allowed), id, count=sum(counts.values()), **shown)

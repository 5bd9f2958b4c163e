"""Reverts channel effects: deletion, creation, field changes and overwrites."""

from msgspec.structs import replace

from hearth.actions.guilds.channels import can_grant, is_required_channel
from hearth.actions.messages.render import decode_messages
from hearth.actions.moderation.undo.step import UndoStep
from hearth.core.community.archive.rules import ARCHIVE_FIELDS, PUBLISH_PERMISSIONS
from hearth.core.guilds.channels import (
    MAX_CHANNEL_OVERWRITES,
    MAX_CHANNELS_PER_CATEGORY,
    MAX_GUILD_CHANNELS,
    Channel,
    Overwrite,
    OverwriteType,
)
from hearth.core.moderation.undo.effects import (
    GUILD_CHANNEL_FIELDS,
    changed_bits,
    conflict_keys,
    get_json_field,
    with_json_field,
)
from hearth.core.moderation.undo.forms import EffectStatus
from hearth.core.moderation.undo.models import (
    ChannelCreated,
    ChannelDeleted,
    FieldChanged,
    OverwriteChanged,
)
from hearth.core.permissions import P

MESSAGE_SCAN_LIMIT = 100
"""How many messages in a created channel are scanned for other authors."""


def restore_channel(step: UndoStep, effect: ChannelDeleted) -> None:
    """Restore a deleted channel or thread, without a category if that is gone or full."""
    draft, id = step.draft, effect.id
    channel = draft.deleted.get(id)
    if channel is None:
        live = draft.channel(id)
        step.report(
            "channel_deleted", "done" if live else "gone", id, **step.describe_channel(live)
        )
        return
    if channel.is_thread:
        status = step.get_status(allowed=step.has_permission(P.MANAGE_THREADS, id))
        if step.report("channel_deleted", status, id, **step.describe_channel(channel)):
            draft.deleted.put(id, None)
        return
    fits = len(draft.channels.all()) < MAX_GUILD_CHANNELS
    status = step.get_status(allowed=step.has_permission(P.MANAGE_CHANNELS, id), fits=fits)
    fields = step.describe_channel(channel)
    if channel.temporary and step.action.user_id is None:
        fields["key"] = "closed"
    if step.report("channel_deleted", status, id, **fields):
        if not _category_has_room(step, channel.parent_id):
            channel = replace(channel, parent_id=None)
        draft.deleted.put(id, None)
        # The owner must resume a bridge, and an empty voice room would close again.
        draft.channels.put(id, replace(channel, bridge=None, temporary=None))


async def delete_created_channel(step: UndoStep, effect: ChannelCreated) -> None:
    """Soft-delete a created channel. Use by others counts as a conflicting change."""
    draft, id, guild_id = step.draft, effect.id, step.scope.guild.id
    channel, guild = draft.channels.get(id), draft.guild.get(guild_id)
    assert guild is not None
    if channel is None:
        step.report("channel_created", "done", id, **step.describe_channel(draft.channel(id)))
        return
    children = [other for other in draft.channels.all() if other.parent_id == id]
    references = {name: None for name in GUILD_CHANNEL_FIELDS if getattr(guild, name) == id}
    newest = decode_messages(await step.scope.runtime.log.page(id, MESSAGE_SCAN_LIMIT))
    written = any(other.author_id != step.action.user_id for other in newest)
    status = step.get_status(
        allowed=step.has_permission(P.MANAGE_CHANNELS, id),
        changed=bool(children or references) or written or step.conflicts_with([id]),
        fits=not is_required_channel(guild, id),
    )
    if step.report("channel_created", status, id, **step.describe_channel(channel)):
        draft.channels.put(id, None)
        draft.deleted.put(id, channel)
        draft.guild.put(guild_id, replace(guild, **references))
        for child in children:
            draft.channels.put(child.id, replace(child, parent_id=None))


def revert_channel_field(step: UndoStep, effect: FieldChanged) -> None:
    """Revert a channel field to its old value."""
    id, field = effect.id, effect.field
    channel = step.draft.channel(id)
    parent_id = effect.old if field == "parent_id" else None
    status: EffectStatus
    if channel is None or (parent_id and step.draft.channels.get(parent_id) is None):
        status = "gone"
    elif (current := get_json_field(channel, field)) == effect.old:
        status = "done"
    else:
        needs = PUBLISH_PERMISSIONS if field in ARCHIVE_FIELDS else P.MANAGE_CHANNELS
        status = step.get_status(
            allowed=step.has_permission(needs, id),
            changed=current != effect.new or step.conflicts_with(conflict_keys(effect)),
            fits=not parent_id or _category_has_room(step, parent_id),
        )
    fields = step.describe_channel(channel)
    if fields and field != "parent_id":
        fields |= {"old_value": effect.old, "new_value": effect.new}
    if step.report("channel_changed", status, id, key=field, **fields) and channel:
        step.draft.put_channel(with_json_field(channel, field, effect.old))


def revert_guild_field(step: UndoStep, effect: FieldChanged) -> None:
    """Point a guild setting, such as the system channel, back at a restored channel."""
    guild = step.draft.guild.get(effect.id)
    assert guild is not None
    current = getattr(guild, effect.field)
    status: EffectStatus = "done"
    if step.draft.channels.get(effect.old or 0) is None:
        status = "gone"
    elif current != effect.old:
        replaces = current is not None and step.overwrite
        allowed = not replaces or step.has_permission(P.MANAGE_GUILD)
        status = step.get_status(allowed=allowed, changed=current is not None)
    if step.report("guild_changed", status, effect.id, key=effect.field):
        step.draft.guild.put(guild.id, replace(guild, **{effect.field: effect.old}))


def revert_overwrite(step: UndoStep, effect: OverwriteChanged) -> None:
    """Revert only the permission bits that the action changed in an overwrite."""
    draft, target = step.draft, effect.old or effect.new
    assert target is not None
    channel, stored = draft.channel(effect.channel_id), draft.stored_channel(effect.channel_id)
    role = draft.roles.get(target.id)
    fields = step.describe_channel(channel)
    if fields:
        of_member = target.type == OverwriteType.MEMBER
        fields |= {"user_id": str(target.id)} if of_member else {"key": role.name if role else ""}
        fields |= {
            "old_value": _serialize_overwrite(effect.old),
            "new_value": _serialize_overwrite(effect.new),
        }
    if channel is None or stored is None or (target.type == OverwriteType.ROLE and role is None):
        step.report("overwrite", "gone", effect.channel_id, **fields)
        return
    current = next(
        (overwrite for overwrite in channel.overwrites if overwrite.id == target.id), None
    )
    mask, empty = changed_bits(effect), Overwrite(target.id, target.type)
    after: Overwrite | None = _merge_bits(current or empty, effect.old or empty, mask)
    if effect.old is None and after == empty:
        after = None
    others = [overwrite for overwrite in channel.overwrites if overwrite.id != target.id]
    status: EffectStatus = "done"
    if after != current:
        modified = _merge_bits(current or empty, effect.new or empty, mask) != (current or empty)
        status = step.get_status(
            allowed=step.has_permission(P.MANAGE_ROLES, channel.id)
            and can_grant(step.scope, stored, mask),
            changed=modified or step.conflicts_with(conflict_keys(effect)),
            fits=len(others) < MAX_CHANNEL_OVERWRITES,
        )
    if step.report("overwrite", status, channel.id, **fields):
        draft.put_channel(replace(channel, overwrites=(*others, *filter(None, [after]))))


def _merge_bits(base: Overwrite, other: Overwrite, mask: int) -> Overwrite:
    """Return `base` with the bits in `mask` copied from `other`."""
    allow, deny = base.allow & ~mask | other.allow & mask, base.deny & ~mask | other.deny & mask
    return replace(base, allow=allow, deny=deny)


def _serialize_overwrite(overwrite: Overwrite | None) -> dict[str, str]:
    allow, deny = (overwrite.allow, overwrite.deny) if overwrite else (0, 0)
    return {"allow": str(allow), "deny": str(deny)}


def _category_has_room(step: UndoStep, category_id: int | None) -> bool:
    """Return whether a category exists and can take another channel."""
    channels: list[Channel] = step.draft.channels.all()
    inside = sum(channel.parent_id == category_id for channel in channels)
    exists = step.draft.channels.get(category_id or 0) is not None
    return exists and inside < MAX_CHANNELS_PER_CATEGORY

"""Takes back effects on channels: deletion, creation, fields and overwrites."""

from msgspec.structs import replace

from hearth.actions.guilds.channels import (
    is_needed,
    may_give,
)
from hearth.actions.messages.reading import all_readable
from hearth.actions.moderation.step import Step
from hearth.core.effects import NAMED_BY_GUILD, changed_bits, spots_of, value_of, with_value
from hearth.core.models.channels import (
    MOST_CHANNELS,
    MOST_CHANNELS_PER_CATEGORY,
    MOST_OVERWRITES,
    Channel,
    Overwrite,
    OverwriteType,
)
from hearth.core.models.undo import ChannelCreated, ChannelDeleted, FieldChanged, OverwriteChanged
from hearth.core.models.undo_forms import Outlook
from hearth.core.permissions import P

NEWEST = 100
"""Messages of a created channel that are searched for other authors."""


def restore_channel(step: Step, effect: ChannelDeleted) -> None:
    """Bring a deleted channel or thread back. If its category is gone or full, it has none."""
    draft, id = step.draft, effect.id
    channel = draft.deleted.get(id)
    if channel is None:
        live = draft.channel(id)
        step.report("channel_deleted", "done" if live else "gone", id, **step.named(live))
        return
    if channel.is_thread:
        outlook = step.outlook(allowed=step.may(P.MANAGE_THREADS, id))
        if step.report("channel_deleted", outlook, id, **step.named(channel)):
            draft.deleted.put(id, None)
        return
    fits = len(draft.channels.all()) < MOST_CHANNELS
    outlook = step.outlook(allowed=step.may(P.MANAGE_CHANNELS, id), fits=fits)
    if step.report("channel_deleted", outlook, id, **step.named(channel)):
        if not _has_room(step, channel.parent_id):
            channel = replace(channel, parent_id=None)
        draft.deleted.put(id, None)
        draft.channels.put(id, channel)


async def delete_created_channel(step: Step, effect: ChannelCreated) -> None:
    """Delete a created channel, which stays restorable. Use by others counts as a later change."""
    draft, id, guild_id = step.draft, effect.id, step.here.guild.id
    channel, guild = draft.channels.get(id), draft.guild.get(guild_id)
    assert guild is not None
    if channel is None:
        step.report("channel_created", "done", id, **step.named(draft.channel(id)))
        return
    children = [each for each in draft.channels.all() if each.parent_id == id]
    named = {name: None for name in NAMED_BY_GUILD if getattr(guild, name) == id}
    newest = all_readable(await step.here.world.log.page(id, NEWEST))
    written = any(each.author_id != step.action.user_id for each in newest)
    outlook = step.outlook(
        allowed=step.may(P.MANAGE_CHANNELS, id),
        changed=bool(children or named) or written or step.collides([id]),
        fits=not is_needed(guild, id),
    )
    if step.report("channel_created", outlook, id, **step.named(channel)):
        draft.channels.put(id, None)
        draft.deleted.put(id, channel)
        draft.guild.put(guild_id, replace(guild, **named))
        for child in children:
            draft.channels.put(child.id, replace(child, parent_id=None))


def revert_channel_field(step: Step, effect: FieldChanged) -> None:
    """Give a field of a channel its old value."""
    id, field = effect.id, effect.field
    channel = step.draft.channel(id)
    into = effect.old if field == "parent_id" else None
    outlook: Outlook
    if channel is None or (into and step.draft.channels.get(into) is None):
        outlook = "gone"
    elif (now := value_of(channel, field)) == effect.old:
        outlook = "done"
    else:
        outlook = step.outlook(
            allowed=step.may(P.MANAGE_CHANNELS, id),
            changed=now != effect.new or step.collides(spots_of(effect)),
            fits=not into or _has_room(step, into),
        )
    shown = step.named(channel)
    if shown and field != "parent_id":
        shown |= {"old_value": effect.old, "new_value": effect.new}
    if step.report("channel_changed", outlook, id, key=field, **shown) and channel:
        step.draft.put_channel(with_value(channel, field, effect.old))


def revert_guild_field(step: Step, effect: FieldChanged) -> None:
    """Give a restored channel its job in the guild again, such as that of the system channel."""
    guild = step.draft.guild.get(effect.id)
    assert guild is not None
    now = getattr(guild, effect.field)
    outlook: Outlook = "done"
    if step.draft.channels.get(effect.old or 0) is None:
        outlook = "gone"
    elif now != effect.old:
        replaces = now is not None and step.overwrite
        allowed = not replaces or step.may(P.MANAGE_GUILD)
        outlook = step.outlook(allowed=allowed, changed=now is not None)
    if step.report("guild_changed", outlook, effect.id, key=effect.field):
        step.draft.guild.put(guild.id, replace(guild, **{effect.field: effect.old}))


def revert_overwrite(step: Step, effect: OverwriteChanged) -> None:
    """Set back the permissions that the action changed in an overwrite. Others stay."""
    draft, one = step.draft, effect.old or effect.new
    assert one is not None
    channel, stored = draft.channel(effect.channel_id), draft.stored_channel(effect.channel_id)
    role = draft.roles.get(one.id)
    shown = step.named(channel)
    if shown:
        of_member = one.type == OverwriteType.MEMBER
        shown |= {"user_id": str(one.id)} if of_member else {"key": role.name if role else ""}
        shown |= {"old_value": _shown(effect.old), "new_value": _shown(effect.new)}
    if channel is None or stored is None or (one.type == OverwriteType.ROLE and role is None):
        step.report("overwrite", "gone", effect.channel_id, **shown)
        return
    now = next((each for each in channel.overwrites if each.id == one.id), None)
    mask, nothing = changed_bits(effect), Overwrite(one.id, one.type)
    after: Overwrite | None = _mixed(now or nothing, effect.old or nothing, mask)
    if effect.old is None and after == nothing:
        after = None
    others = [each for each in channel.overwrites if each.id != one.id]
    outlook: Outlook = "done"
    if after != now:
        moved = _mixed(now or nothing, effect.new or nothing, mask) != (now or nothing)
        outlook = step.outlook(
            allowed=step.may(P.MANAGE_ROLES, channel.id) and may_give(step.here, stored, mask),
            changed=moved or step.collides(spots_of(effect)),
            fits=len(others) < MOST_OVERWRITES,
        )
    if step.report("overwrite", outlook, channel.id, **shown):
        draft.put_channel(replace(channel, overwrites=(*others, *filter(None, [after]))))


def _mixed(base: Overwrite, other: Overwrite, mask: int) -> Overwrite:
    """Return `base` with the permissions `mask` as `other` has them."""
    allow, deny = base.allow & ~mask | other.allow & mask, base.deny & ~mask | other.deny & mask
    return replace(base, allow=allow, deny=deny)


def _shown(overwrite: Overwrite | None) -> dict[str, str]:
    allow, deny = (overwrite.allow, overwrite.deny) if overwrite else (0, 0)
    return {"allow": str(allow), "deny": str(deny)}


def _has_room(step: Step, category_id: int | None) -> bool:
    """Return whether a category exists and can take another channel."""
    channels: list[Channel] = step.draft.channels.all()
    inside = sum(each.parent_id == category_id for each in channels)
    exists = step.draft.channels.get(category_id or 0) is not None
    return exists and inside < MOST_CHANNELS_PER_CATEGORY

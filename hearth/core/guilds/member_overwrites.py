"""Revoking and restoring per-member channel overwrites."""

from collections.abc import Container, Iterable

from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, Overwrite, OverwriteType
from hearth.core.moderation.undo.models import OverwriteChanged


def revocations(channels: Iterable[Channel], user_ids: Container[int]) -> list[OverwriteChanged]:
    """Return the changes that remove these users' allow overwrites. Denies are kept."""
    return [
        OverwriteChanged(channel.id, old.id, old, replace(old, allow=0) if old.deny else None)
        for channel in channels
        for old in channel.overwrites
        if old.type == OverwriteType.MEMBER and old.allow and old.id in user_ids
    ]


def without_access(channels: Iterable[Channel], user_ids: Container[int]) -> list[Channel]:
    """Return the channels that `revocations` changes, as they are afterward."""
    changed: list[Channel] = []
    for channel in channels:
        if new := {change.id: change.new for change in revocations([channel], user_ids)}:
            overwrites = (new.get(old.id, old) for old in channel.overwrites)
            changed.append(replace(channel, overwrites=tuple(filter(None, overwrites))))
    return changed


def with_access(channel: Channel, revoked: Overwrite) -> Channel:
    """Return a channel with revoked access given back. Newer denials win."""
    overwrites = {overwrite.id: overwrite for overwrite in channel.overwrites}
    now = overwrites.get(revoked.id, Overwrite(revoked.id, revoked.type))
    overwrites[revoked.id] = replace(now, allow=now.allow | revoked.allow & ~now.deny)
    return replace(channel, overwrites=tuple(overwrites.values()))

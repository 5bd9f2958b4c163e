"""Names the restrictions of a source that an import can't keep.

`tests/support/conformance/import_restrictions.py` classifies each of Discord's fields and flags.
"""

from collections.abc import Iterable

from hearth.core.community.models import MANUAL_APPROVAL_FEATURE, SCREENING_FEATURE
from hearth.core.community.verification_levels import VERY_HIGH
from hearth.core.guilds.channels import SPOILER_CHANNEL
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignMember, ForeignMessage
from hearth.core.imports.sanitize import LossTracker, as_number
from hearth.core.threads.forums import ChannelFlag
from hearth.core.threads.models import PINNED

_ENTRY_FEATURES = "INVITES_DISABLED", SCREENING_FEATURE, MANUAL_APPROVAL_FEATURE, "GUILD_ONBOARDING"
"""Features that restrict who joins. They need their forms, or would stop the invitation."""

_DISPLAY_FLAGS = 1 << 0 | 1 << 2 | 1 << 5 | 1 << 7 | 1 << 8 | 1 << 9
"""Channel flags that only Discord's own clients and services read."""

_KNOWN_CHANNEL_FLAGS = _DISPLAY_FLAGS | PINNED | sum(ChannelFlag) | SPOILER_CHANNEL

_GUEST = 1 << 4
_QUARANTINED = 1 << 7 | 1 << 8 | 1 << 10
"""The member flags for a name, bio or guild tag that AutoMod has blocked."""

_SENSITIVE_MEDIA = 1 << 4 | 1 << 6 | 1 << 7
"""The flags for explicit content, gore and self-harm, in attachments and in embeds."""


def report_guild_restrictions(guild: ForeignGuild, losses: LossTracker) -> None:
    """Name a guild's settings that must be set again, or that have no effect here."""
    # The first could lock the new owner out, and the second would publish the guild.
    losses.add("settings_left_out", "mfa_level", bool(guild.mfa_level))
    losses.add("settings_left_out", "widget_enabled", guild.widget_enabled)
    for feature in _ENTRY_FEATURES:
        if feature in guild.features:
            losses.add("settings_left_out", feature)
    for pause in ("invites_disabled_until", "dms_disabled_until"):
        if guild.incidents_data.get(pause):
            losses.add("settings_left_out", pause)
    if guild.explicit_content_filter:
        losses.add("restriction_unsupported", "explicit_content_filter")
    if guild.verification_level >= VERY_HIGH:
        losses.add("restriction_unsupported", "verification_level: phone")


def report_channel_restrictions(channel: ForeignChannel, losses: LossTracker) -> None:
    """Name the lost flags of a channel or thread. An unknown flag could be a new restriction."""
    if channel.flags & SPOILER_CHANNEL:
        losses.add("channel_spoiler", channel.name)
    if unknown := channel.flags & ~_KNOWN_CHANNEL_FLAGS:
        losses.add("restriction_unsupported", f"#{channel.name}: flags {unknown}")


def report_member_restrictions(members: Iterable[ForeignMember], losses: LossTracker) -> None:
    """Count restricted members. Their names stay out, because a report outlives an erasure."""
    for member in members:
        losses.add("member_restrictions", "mute", member.mute)
        losses.add("member_restrictions", "deaf", member.deaf)
        losses.add("member_restrictions", "pending", member.pending)
        losses.add("member_restrictions", "guest", bool(member.flags & _GUEST))
        losses.add("member_restrictions", "quarantine", bool(member.flags & _QUARANTINED))


def has_sensitive_media(message: ForeignMessage) -> bool:
    """Return whether Discord's scan has flagged a message's media, which it blurs for some."""
    flags = [file.flags for file in message.attachments]
    flags += [as_number(embed.get("flags")) or 0 for embed in message.embeds]
    return any(each & _SENSITIVE_MEDIA for each in flags)

"""Requests and responses for retention rules."""

from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import asdict

from hearth.core.moderation.retention.models import RetentionLimits, RetentionRule
from hearth.core.serialization import StrictForm, timestamp

MAX_DAYS = 36_500

MIN_AUDIT_LOG_DAYS = 30
"""A member who rejoins gets their timeout, of up to 28 days, back from the audit log."""

Days = Annotated[int, Meta(ge=1, le=MAX_DAYS)]


class RetentionForm(StrictForm, kw_only=True):
    """Maximum ages in whole days. Null means forever."""

    message_days: Days | None
    file_days: Days | None
    keep_pins: bool = True

    def to_limits(self) -> RetentionLimits:
        """Return the limits to store."""
        return RetentionLimits(**asdict(self)).normalized()


class ChannelRetentionForm(RetentionForm, kw_only=True):
    """Maximum ages in whole days. Null means forever. `exempt` turns off the guild's rule here."""

    exempt: bool = False


class GuildRetentionForm(RetentionForm, kw_only=True):
    """Maximum ages in whole days, including the audit log's. Null means forever."""

    audit_log_days: Annotated[int, Meta(ge=MIN_AUDIT_LOG_DAYS, le=MAX_DAYS)] | None = None


class ServerRetentionForm(GuildRetentionForm, kw_only=True):
    """Maximum ages for all guilds, and optionally for DMs."""

    include_dms: bool = False


class RetentionRuleObject(RetentionLimits, frozen=True, kw_only=True):
    """A retention rule. During its grace period, `starts_at` is the estimated end."""

    level: Literal["server", "guild", "channel"]
    starts_at: str | None


class RetentionObject(Struct):
    """All retention rules that apply, broadest first. Content goes as soon as any says so."""

    rules: list[RetentionRuleObject]
    pending_at: str | UnsetType = UNSET
    """For administrators: when the next grace period in the guild ends."""


class RetentionPreview(Struct, kw_only=True):
    """The content that a rule would delete a day from now. Partial counts are lower bounds."""

    messages: int = 0
    files: int = 0
    file_bytes: int = 0
    audit_log_entries: int = 0
    partial: bool = False


def retention_rule_object(rule: RetentionRule, wall_ms: int) -> RetentionRuleObject:
    """Serialize a rule."""
    return RetentionRuleObject(
        **asdict(rule.limits),
        level="channel" if rule.channel_id else "guild" if rule.guild_id else "server",
        starts_at=timestamp(rule.starts_at_ms(wall_ms)) if rule.is_waiting else None,
    )

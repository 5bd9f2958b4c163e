"""Stored retention rules, and the cutoffs that follow from them."""

from collections.abc import Iterable
from typing import Literal

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.ids import first_id
from hearth.core.wire_names import wire_name

DAY_MS = 86_400_000

GRACE_MS = DAY_MS
"""The uptime that must pass before a stricter rule deletes anything."""

MAX_CLOCK_RATE = 4
"""How much faster than uptime a rule's clock may run while it is behind the wall clock."""

MIN_WALL_MS = 1_767_225_600_000
"""The start of 2026. A wall clock before that has not been set yet."""

SERVER = 0
"""The target of the server's rule."""

HoldKind = Literal["message", "channel", "guild", "pin", "pinned_post"]
"""The subject of a hold. Its ID can't tell, because a thread has the ID of its starter message.

The last two extend a pin that was removed, so they count only under `keep_pins`.
"""


def channel_target(channel_id: int) -> int:
    """Return the target of a channel's rule. An imported channel can have its guild's ID."""
    return -channel_id


class RetentionLimits(Struct, frozen=True, kw_only=True):
    """Maximum ages in days. Null means forever."""

    message_days: int | None = None
    file_days: int | None = None
    audit_log_days: int | None = None
    keep_pins: bool = True
    include_dms: bool = False

    @property
    def is_off(self) -> bool:
        """Whether nothing expires."""
        return not (self.message_days or self.file_days or self.audit_log_days)


def loosest(a: RetentionLimits, b: RetentionLimits) -> RetentionLimits:
    """Return limits that delete nothing unless both `a` and `b` delete it."""

    def longer(one: int | None, other: int | None) -> int | None:
        return one and other and max(one, other)

    return RetentionLimits(
        message_days=longer(a.message_days, b.message_days),
        file_days=longer(a.file_days, b.file_days),
        audit_log_days=longer(a.audit_log_days, b.audit_log_days),
        keep_pins=a.keep_pins or b.keep_pins,
        include_dms=a.include_dms and b.include_dms,
    )


@wire_name("RetentionRule")
class RetentionRule(Struct, frozen=True, kw_only=True):
    """The rule of the server, a guild or a channel."""

    target_id: int
    guild_id: int | None = None
    channel_id: int | None = None
    revision: int = 0
    """Changes with each edit, so that the clock job can't overwrite a new grace period."""
    limits: RetentionLimits = RetentionLimits()
    interim: RetentionLimits = RetentionLimits()
    """The limits that apply during the grace period."""
    wait_ms: int = 0
    """The rest of the grace period."""
    clock_ms: int
    """The time from which ages count back. It follows the wall clock, but never jumps ahead."""

    @property
    def enforced(self) -> RetentionLimits:
        """The limits that apply now."""
        return self.interim if self.wait_ms else self.limits

    def with_limits(self, limits: RetentionLimits, revision: int) -> "RetentionRule":
        """Return the edited rule. Looser limits apply at once, and stricter ones wait."""
        interim = loosest(self.enforced, limits)
        if limits.is_off or interim == limits:
            wait_ms = 0
        else:
            wait_ms = self.wait_ms if loosest(self.limits, limits) == limits else GRACE_MS
        return replace(self, limits=limits, interim=interim, wait_ms=wait_ms, revision=revision)

    def advance(self, uptime_ms: int, wall_ms: int) -> "RetentionRule":
        """Return the rule after the server has run for another `uptime_ms`."""
        if self.clock_ms < MIN_WALL_MS <= wall_ms:
            # The rule was saved before the clock was set, so its preview showed nothing.
            return replace(self, interim=RetentionLimits(), wait_ms=GRACE_MS, clock_ms=wall_ms)
        step_ms = min(wall_ms - self.clock_ms, MAX_CLOCK_RATE * uptime_ms)
        if wall_ms < MIN_WALL_MS:
            step_ms = 0
        wait_ms = max(self.wait_ms - uptime_ms, 0)
        return replace(self, wait_ms=wait_ms, clock_ms=self.clock_ms + step_ms)


class Cutoffs(Struct, frozen=True):
    """The IDs below which content has expired. 0 keeps everything."""

    messages: int
    files: int
    audit_log: int


def compute_cutoffs(
    rules: Iterable[RetentionRule], wall_ms: int, *, pinned: bool = False, is_dm: bool = False
) -> Cutoffs:
    """Combine rules. Each applies on its own, so the strictest one wins."""
    cutoffs = [0, 0, 0]
    for rule in rules:
        limits, now_ms = rule.enforced, min(rule.clock_ms, wall_ms)
        if (pinned and limits.keep_pins) or (is_dm and not limits.include_dms):
            continue
        for i, days in enumerate((limits.message_days, limits.file_days, limits.audit_log_days)):
            if days is not None:
                cutoffs[i] = max(cutoffs[i], first_id(now_ms - days * DAY_MS))
    return Cutoffs(*cutoffs)

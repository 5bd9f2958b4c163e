"""Stored retention rules, and the cutoffs that follow from them."""

from collections.abc import Iterable
from typing import Literal

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.core.ids import created_ms, first_id
from hearth.core.patch import FieldChange, diff_fields

DAY_MS = 86_400_000

GRACE_MS = DAY_MS
"""The uptime that must pass before a stricter rule deletes anything."""

MAX_CLOCK_RATE = 4
"""How much faster than uptime a rule's clock may run while it is behind the wall clock."""

MIN_WALL_MS = 1_767_225_600_000
"""The start of 2026. A wall clock before that has not been set yet."""

SERVER = 0
"""The target of the server's rule."""

HoldKind = Literal["message", "channel", "guild", "pin", "pinned_post", "announced"]
"""The subject of a hold. Its ID can't tell, because a thread has the ID of its starter message.

"pin" and "pinned_post" extend a pin that was removed, so they count only under `keep_pins`.
"announced" protects nothing: it marks a rule revision that the guild's owner has been told of.
"""


def channel_target(channel_id: int) -> int:
    """Return the target of a channel's rule. An imported channel can have its guild's ID."""
    return -channel_id


_MAX_CLOCK_AGE_MS = 600_000
"""A running server updates a rule's clock more often. An older one means downtime."""


class RetentionLimits(Struct, frozen=True, kw_only=True):
    """Maximum ages in days. Null means forever."""

    message_days: int | None = None
    file_days: int | None = None
    audit_log_days: int | None = None
    keep_pins: bool = True
    include_dms: bool = False
    exempt: bool = False
    """Whether a channel ignores its guild's rule. The server's still applies."""

    @property
    def is_off(self) -> bool:
        """Whether nothing expires."""
        return not (self.message_days or self.file_days or self.audit_log_days)

    def normalized(self) -> "RetentionLimits":
        """Return the limits without options that have no effect."""
        return RetentionLimits(exempt=self.exempt) if self.is_off else self

    def describe(self, guild_name: str | None, channel_name: str | None = None) -> str:
        """Return a sentence for the operator. The server's rule has neither name."""
        target = "the server" if guild_name is None else f"“{guild_name}”"
        if channel_name is not None:
            target = f"#{channel_name} in {target}"
        ages = {
            "messages": self.message_days,
            "files": self.file_days,
            "audit log entries": self.audit_log_days,
        }
        effects = ", ".join(
            f"{name} after {days} day{'s' * (days > 1)}" for name, days in ages.items() if days
        )
        return f"The rule of {target} deletes {effects}."


def diff_limits(before: RetentionLimits, after: RetentionLimits) -> list[FieldChange]:
    """Return the changed fields, under their keys in the audit log."""
    changes = diff_fields(before, after, RetentionLimits.__struct_fields__)
    return [replace(item, key=f"retention_{item.key}") for item in changes if item.is_changed]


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
        exempt=a.exempt or b.exempt,
    )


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
    """The time from which ages count back. It starts at the time that the preview used, and never
    jumps past the expiry clock.
    """
    author_id: int | None = None
    """The user who last edited the rule. None if a command set or restored it."""

    @property
    def enforced(self) -> RetentionLimits:
        """The limits that apply now."""
        return loosest(self.interim, self.limits) if self.wait_ms else self.limits

    @property
    def is_waiting(self) -> bool:
        """Whether stricter limits are in their grace period."""
        return self.enforced != self.limits

    def starts_at_ms(self, wall_ms: int) -> int:
        """Return the earliest end of the grace period, which is the same between its updates."""
        counted_at_ms = max(self.clock_ms, created_ms(self.revision))
        is_current = 0 <= wall_ms - counted_at_ms <= _MAX_CLOCK_AGE_MS
        return (counted_at_ms if is_current else wall_ms) + self.wait_ms

    def projected(self, limits: RetentionLimits, at_ms: int) -> "RetentionRule":
        """Return the rule as if it enforced these limits at a given time."""
        return replace(self, limits=limits, wait_ms=0, clock_ms=at_ms)

    def with_limits(
        self, limits: RetentionLimits, revision: int, author_id: int | None = None
    ) -> "RetentionRule":
        """Return the edited rule. Looser limits apply at once, and stricter ones wait."""
        interim = loosest(self.enforced, limits)
        if interim.normalized() == limits.normalized():
            wait_ms = 0
        else:
            wait_ms = self.wait_ms if loosest(self.limits, limits) == limits else GRACE_MS
        return replace(
            self,
            limits=limits,
            interim=interim,
            wait_ms=wait_ms,
            revision=revision,
            author_id=author_id,
        )

    def advance(self, uptime_ms: int, wall_ms: int, expiry_ms: int = 0) -> "RetentionRule":
        """Return the rule after the server has run for another `uptime_ms`."""
        if self.clock_ms < MIN_WALL_MS <= wall_ms:
            # The rule was saved before the clock was set, so its preview showed nothing.
            interim = RetentionLimits(exempt=self.enforced.exempt)
            return replace(self, interim=interim, wait_ms=GRACE_MS, clock_ms=wall_ms)
        step_ms = min(wall_ms - self.clock_ms, MAX_CLOCK_RATE * uptime_ms)
        if wall_ms < MIN_WALL_MS:
            step_ms = 0
        wait_ms = max(self.wait_ms - uptime_ms, 0)
        return replace(self, wait_ms=wait_ms, clock_ms=max(self.clock_ms + step_ms, expiry_ms))


def rule_targets(channel: Channel) -> set[int]:
    """Return the targets whose rules can cover a channel. A thread has its parent's."""
    own_id = channel_target((channel.is_thread and channel.parent_id) or channel.id)
    return {SERVER, channel.guild_id or SERVER, own_id}


def select_rules(rules: Iterable[RetentionRule], channel: Channel) -> list[RetentionRule]:
    """Return the rules that cover a channel. As its exemption ends, the guild's rule waits."""
    targets = rule_targets(channel)
    found = {rule.target_id: rule for rule in rules if rule.target_id in targets}
    own = next((rule for rule in found.values() if rule.enforced.exempt), None)
    if own and own.guild_id and (inherited := found.get(own.guild_id)):
        if own.limits.exempt:
            del found[own.guild_id]
        else:
            found[own.guild_id] = replace(inherited, interim=RetentionLimits(), wait_ms=own.wait_ms)
    return [rule for rule in found.values() if channel.guild_id or rule.limits.include_dms]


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

"""Request and response models for raid protection (Discord reference, "Incidents data object")."""

from collections.abc import Iterable
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.serialization import Form, Snowflake, parse_timestamp
from hearth.core.validation import FormProblem

MAX_RAID_QUEUE_SIZE = 1000
"""Once the raid queue reaches this size, invites are paused entirely."""


class IncidentsObject(Struct, gc=False, kw_only=True):
    """When a guild's pauses end. `raid_detected_at` is set until moderators resolve the raid."""

    invites_disabled_until: str | None
    dms_disabled_until: str | None
    raid_detected_at: str | UnsetType = UNSET


class IncidentActions(Form, kw_only=True):
    """Body of update_guild_incident_actions. Null ends a pause."""

    invites_disabled_until: str | UnsetType | None = UNSET
    dms_disabled_until: str | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error for each text that is not a timestamp."""
        for name in self.__struct_fields__:
            text = getattr(self, name)
            if isinstance(text, str) and parse_timestamp(text) is None:
                message = f"Could not parse {text[:100]}. Should be ISO8601."
                yield (name,), "DATE_TIME_TYPE_PARSE", message


class RaidProtectionObject(Struct, gc=False, kw_only=True):
    """The settings and the state of raid protection.

    `normal` and `limit` are joins in a minute; `limit` is null while detection is off.
    `longer_limits` are those for ten minutes and an hour, which only a learned threshold has.
    """

    enabled: bool
    joins_per_minute: int | None
    normal: int
    limit: int | None
    active_until: str | None
    invites_closed_until: str | None
    waiting: int
    longer_limits: list[int]


class RaidProtectionPatch(Struct, kw_only=True):
    """Body of update_raid_protection. `active` raises or ends the alarm manually."""

    enabled: bool | UnsetType = UNSET
    joins_per_minute: Annotated[int, Meta(ge=3, le=1000)] | UnsetType | None = UNSET
    active: bool | UnsetType = UNSET


class QueueDecision(Struct, kw_only=True):
    """Body of decide_raid_queue. Without `user_ids`, the decision is for the whole queue."""

    action: Literal["admit", "kick", "ban"]
    user_ids: (
        Annotated[list[Snowflake], Meta(min_length=1, max_length=MAX_RAID_QUEUE_SIZE)] | None
    ) = None


class QueueOutcome(Struct, gc=False, kw_only=True):
    """The members who were admitted or removed, and how many are still waiting."""

    user_ids: list[str]
    waiting: int

"""Requests that create, change and read scheduled events."""

from collections.abc import Iterable
from typing import Annotated, Final, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.community.scheduled_events.models import DAILY, MONTHLY, WEEKLY, YEARLY, Recurrence
from hearth.core.community.scheduled_events.recurrence import next_start
from hearth.core.guilds.display_names import name_limits
from hearth.core.ids import EPOCH_MS
from hearth.core.notifications.models import find_time_zone
from hearth.core.serialization import Form, Snowflake, parse_timestamp
from hearth.core.validation import FormProblem

MAX_EVENT_TIME_MS: Final = 3_471_292_800_000
"""The start of 2080. Occurrence IDs are snowflakes, which overflow a few years later."""

Name = Annotated[str, name_limits(1, 100)]
Description = Annotated[str, Meta(max_length=1000)]
Time = Annotated[str, Meta(max_length=64, extra_json_schema={"format": "date-time"})]
EntityType = Literal[1, 2, 3]
Weekday = Annotated[int, Meta(ge=0, le=6)]
Month = Annotated[int, Meta(ge=1, le=12)]
MonthDay = Annotated[int, Meta(ge=-1, le=31)]


def parse_optional_timestamp(text: str | UnsetType | None) -> int | None:
    """Convert an optional, validated timestamp to epoch milliseconds."""
    return parse_timestamp(text) if isinstance(text, str) else None


def _time_problems(form: Struct, *names: str) -> Iterable[FormProblem]:
    for name in names:
        text = getattr(form, name)
        if not isinstance(text, str):
            continue
        wall_ms = parse_timestamp(text)
        if wall_ms is None:
            yield (name,), "DATE_TIME_TYPE_PARSE", f"Could not parse {text}. Should be ISO8601."
        elif not EPOCH_MS < wall_ms < MAX_EVENT_TIME_MS:
            yield (name,), "DATE_TIME_TYPE_RANGE", "Must be between the years 2015 and 2079."


class NthWeekday(Struct, kw_only=True):
    """A day such as the second Monday of a month. Hearth adds `n` = -1 for the last one."""

    n: Literal[-1, 1, 2, 3, 4, 5]
    day: Weekday


_FREQUENCIES_BY_FIELD: Final = {
    "by_weekday": (DAILY, WEEKLY),
    "by_n_weekday": (MONTHLY,),
    "by_month": (YEARLY,),
    "by_month_day": (MONTHLY, YEARLY),
}
"""The frequencies that allow each `by_*` field."""


class RecurrenceForm(Form, kw_only=True):
    """A recurrence rule in a request."""

    start: Time
    frequency: Literal[0, 1, 2, 3]
    end: Time | None = None
    interval: Literal[0, 1, 2] | None = None
    by_weekday: Annotated[list[Weekday], Meta(max_length=7)] | None = None
    by_n_weekday: Annotated[list[NthWeekday], Meta(max_length=7)] | None = None
    by_month: Annotated[list[Month], Meta(max_length=12)] | None = None
    by_month_day: Annotated[list[MonthDay], Meta(max_length=33)] | None = None
    by_year_day: Annotated[list[int], Meta(max_length=367)] | None = None
    count: int | None = None
    time_zone: Annotated[str, Meta(max_length=64)] | None = None
    """A Hearth extension. The time of day stays the same in this zone, such as Asia/Tokyo."""

    def to_rule(self) -> Recurrence:
        """Return the rule to store."""
        return Recurrence(
            start_ms=parse_optional_timestamp(self.start) or 0,
            end_ms=parse_optional_timestamp(self.end),
            frequency=self.frequency,
            interval=self.interval or 1,
            weekdays=tuple(sorted({*(self.by_weekday or ())})),
            n_weekdays=tuple(
                sorted({(weekday.n, weekday.day) for weekday in self.by_n_weekday or ()})
            ),
            months=tuple(sorted({*(self.by_month or ())})),
            month_days=tuple(sorted({*(self.by_month_day or ())})),
            time_zone=self.time_zone,
        )

    def problems(self) -> Iterable[FormProblem]:
        """Return errors for conflicting fields, or for a rule that never occurs."""
        errors = [*_time_problems(self, "start", "end"), *self._conflicting_fields()]
        if not errors and next_start(rule := self.to_rule(), rule.start_ms - 1) is None:
            errors.append(((), "RECURRENCE_RULE_INVALID", "No day fits this rule."))
        return errors

    def _conflicting_fields(self) -> Iterable[FormProblem]:
        code = "RECURRENCE_RULE_INVALID"
        if self.time_zone is not None and find_time_zone(self.time_zone) is None:
            yield ("time_zone",), "TIME_ZONE_INVALID", "Not a time zone such as Europe/Berlin"
        if self.interval == 2 and self.frequency != WEEKLY:
            yield ("interval",), code, "Only weekly events can have an interval of 2."
        for name, frequencies in _FREQUENCIES_BY_FIELD.items():
            if getattr(self, name) and self.frequency not in frequencies:
                yield (name,), code, "Does not go with this frequency."
        if self.by_n_weekday and self.by_month_day:
            yield ("by_month_day",), code, "Does not go with by_n_weekday."
        for name in ("by_year_day", "count"):
            if getattr(self, name):
                yield (name,), code, "Cannot be set."


class EntityMetadata(Struct, kw_only=True):
    """The location of an external event."""

    location: Annotated[str, name_limits(0, 100)] | None = None


class _EventFields(Form, kw_only=True):
    description: Description | UnsetType | None = UNSET
    image: str | UnsetType | None = UNSET
    scheduled_end_time: Time | UnsetType | None = UNSET
    privacy_level: Literal[2] = 2
    channel_id: Snowflake | UnsetType | None = UNSET
    entity_metadata: EntityMetadata | UnsetType | None = UNSET
    recurrence_rule: RecurrenceForm | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the times and of the rule."""
        yield from _time_problems(self, "scheduled_start_time", "scheduled_end_time")
        if self.recurrence_rule:
            for path, code, text in self.recurrence_rule.problems():
                yield ("recurrence_rule", *path), code, text


class EventCreate(_EventFields, kw_only=True):
    """Request body for create_guild_scheduled_event."""

    name: Name
    scheduled_start_time: Time
    entity_type: EntityType


class EventPatch(_EventFields, kw_only=True):
    """Request body for update_guild_scheduled_event."""

    name: Name | UnsetType = UNSET
    scheduled_start_time: Time | UnsetType = UNSET
    entity_type: EntityType | UnsetType | None = UNSET
    status: Literal[1, 2, 3, 4] | UnsetType | None = UNSET


class ExceptionPatch(Form, kw_only=True):
    """Request body for update_guild_scheduled_event_exception. Null restores the regular time."""

    scheduled_start_time: Time | UnsetType | None = UNSET
    scheduled_end_time: Time | UnsetType | None = UNSET
    is_canceled: bool | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the times."""
        return _time_problems(self, *(n for n in self.__struct_fields__ if n.endswith("_time")))


class ExceptionCreate(ExceptionPatch, kw_only=True):
    """Request body for create_guild_scheduled_event_exception."""

    original_scheduled_start_time: Time


class AttendancePut(Struct, kw_only=True):
    """An RSVP in a request: 1 to attend, 0 to decline."""

    response: Literal[0, 1] = 1


class OccurrenceAttendancePut(Struct, kw_only=True):
    """An RSVP to one occurrence in a request. Null follows the RSVP to the series."""

    response: Literal[0, 1] | None = 1


class EventQuery(Struct, kw_only=True):
    """Query parameters for get_guild_scheduled_event and list_guild_scheduled_events."""

    with_user_count: bool = False


class AttendeesQuery(Struct, kw_only=True):
    """Query parameters for the lists of attendees."""

    with_member: bool = False
    declined: bool = False
    """List those who can't go instead. A Hearth extension."""
    limit: Annotated[int, Meta(ge=1, le=100)] = 100
    before: Snowflake | None = None
    after: Snowflake | None = None


class CountsQuery(Struct, kw_only=True):
    """Query parameters for count_guild_scheduled_event_users."""

    guild_scheduled_event_exception_ids: Annotated[list[Snowflake], Meta(max_length=10)] = []

"""Scheduled events in responses and gateway events."""

from msgspec import UNSET, Struct, UnsetType

from hearth.core.community.scheduled_events.models import (
    Attendance,
    EventException,
    Recurrence,
    ScheduledEvent,
)
from hearth.core.community.scheduled_events.recurrence import current_occurrence
from hearth.core.guilds.members import MemberObject
from hearth.core.serialization import timestamp
from hearth.core.users.models import User, UserObject, user_json


class NthWeekdayObject(Struct, gc=False):
    """A day such as the second Monday of a month."""

    n: int
    day: int


class RecurrenceObject(Struct, gc=False, kw_only=True):
    """A recurrence rule."""

    start: str
    end: str | None
    frequency: int
    interval: int
    by_weekday: tuple[int, ...] | None
    by_n_weekday: list[NthWeekdayObject] | None
    by_month: tuple[int, ...] | None
    by_month_day: tuple[int, ...] | None
    by_year_day: None = None
    count: None = None
    time_zone: str | UnsetType = UNSET
    """A Hearth extension. Without it, days and the time of day count in UTC."""


class ExceptionObject(Struct, gc=False, kw_only=True):
    """A moved or canceled occurrence. Only gateway events have `guild_id`."""

    event_id: str
    event_exception_id: str
    scheduled_start_time: str | None
    scheduled_end_time: str | None
    is_canceled: bool
    guild_id: str | UnsetType = UNSET


class AttendanceObject(Struct, gc=False, kw_only=True):
    """A member's RSVP: 1 for "Interested", 0 for "Can't go". Only events have `guild_id`."""

    guild_scheduled_event_id: str
    guild_scheduled_event_exception_id: str | None
    user_id: str
    response: int
    user: UserObject | UnsetType = UNSET
    member: MemberObject | UnsetType = UNSET
    guild_id: str | UnsetType = UNSET


class LocationObject(Struct, gc=False):
    """The location of an external event."""

    location: str


class ScheduledEventObject(Struct, gc=False, kw_only=True):
    """A scheduled event. A series has the times of the occurrence that runs or comes next."""

    id: str
    guild_id: str
    name: str
    description: str | None
    channel_id: str | None
    creator_id: str | None
    image: str | None
    scheduled_start_time: str
    scheduled_end_time: str | None
    status: int
    entity_type: int
    entity_id: str | None
    entity_metadata: LocationObject | None
    recurrence_rule: RecurrenceObject | None
    guild_scheduled_event_exceptions: list[ExceptionObject]
    privacy_level: int = 2
    creator: UserObject | UnsetType = UNSET
    user_count: int | UnsetType = UNSET
    user_rsvp: AttendanceObject | UnsetType | None = UNSET
    declined_count: int | UnsetType = UNSET
    """How many members can't go, if any. A Hearth extension, like the next field."""
    occurrence_rsvp: AttendanceObject | UnsetType = UNSET
    """The caller's own RSVP to the current occurrence of a series."""


class OccurrenceObject(Struct, gc=False, kw_only=True):
    """One date of an event, and the caller's RSVP to it or else to its series."""

    event_exception_id: str
    original_scheduled_start_time: str
    scheduled_start_time: str
    scheduled_end_time: str | None
    is_canceled: bool
    has_exception: bool
    attends: bool
    declines: bool


class AttendeeCountsObject(Struct, gc=False, kw_only=True):
    """Attendee counts for an event and for the requested occurrences."""

    guild_scheduled_event_count: int
    guild_scheduled_event_exception_counts: dict[str, int]


def optional_timestamp(wall_ms: int | None) -> str | None:
    """Format an optional timestamp."""
    return None if wall_ms is None else timestamp(wall_ms)


def _optional_id(value: int | None) -> str | None:
    return str(value) if value else None


def recurrence_object(rule: Recurrence) -> RecurrenceObject:
    """Serialize a recurrence rule."""
    return RecurrenceObject(
        start=timestamp(rule.start_ms),
        end=optional_timestamp(rule.end_ms),
        frequency=rule.frequency,
        interval=rule.interval,
        by_weekday=rule.weekdays or None,
        by_n_weekday=[NthWeekdayObject(*weekday) for weekday in rule.n_weekdays] or None,
        by_month=rule.months or None,
        by_month_day=rule.month_days or None,
        time_zone=rule.time_zone or UNSET,
    )


def exception_object(event_id: int, exception: EventException) -> ExceptionObject:
    """Serialize an exception."""
    return ExceptionObject(
        event_id=str(event_id),
        event_exception_id=str(exception.id),
        scheduled_start_time=optional_timestamp(exception.start_ms),
        scheduled_end_time=optional_timestamp(exception.end_ms),
        is_canceled=exception.is_canceled,
    )


def attendance_object(attendance: Attendance) -> AttendanceObject:
    """Serialize an RSVP."""
    return AttendanceObject(
        guild_scheduled_event_id=str(attendance.event_id),
        guild_scheduled_event_exception_id=_optional_id(attendance.occurrence_id),
        user_id=str(attendance.user_id),
        response=int(attendance.attends),
    )


def scheduled_event_object(
    event: ScheduledEvent, creator: User | None = None
) -> ScheduledEventObject:
    """Serialize a scheduled event."""
    occurrence = current_occurrence(event)
    return ScheduledEventObject(
        id=str(event.id),
        guild_id=str(event.guild_id),
        name=event.name,
        description=event.description,
        channel_id=_optional_id(event.channel_id),
        creator_id=_optional_id(event.creator_id),
        image=event.image,
        scheduled_start_time=timestamp(occurrence.start_ms),
        scheduled_end_time=optional_timestamp(occurrence.end_ms),
        status=event.status,
        entity_type=event.entity_type,
        entity_id=_optional_id(event.stage_id),
        entity_metadata=None if event.location is None else LocationObject(event.location),
        recurrence_rule=None if event.rule is None else recurrence_object(event.rule),
        guild_scheduled_event_exceptions=[
            exception_object(event.id, exception) for exception in event.exceptions
        ],
        creator=UNSET if creator is None else user_json(creator),
    )

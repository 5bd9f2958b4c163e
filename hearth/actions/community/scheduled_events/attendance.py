"""RSVPs to scheduled events and to individual occurrences."""

from itertools import islice

from hearth.actions.community.scheduled_events.manage import EVENT_PATH
from hearth.actions.voice.scheduled_events import load_event
from hearth.core.community.scheduled_events.events import (
    AttendeeAdd,
    AttendeeDecline,
    AttendeeRemove,
)
from hearth.core.community.scheduled_events.forms import (
    MAX_EVENT_TIME_MS,
    AttendancePut,
    AttendeesQuery,
    CountsQuery,
    OccurrenceAttendancePut,
)
from hearth.core.community.scheduled_events.models import Attendance, ScheduledEvent
from hearth.core.community.scheduled_events.objects import (
    AttendanceObject,
    AttendeeCountsObject,
    OccurrenceObject,
    attendance_object,
    optional_timestamp,
)
from hearth.core.community.scheduled_events.recurrence import is_occurrence, iter_occurrences
from hearth.core.errors import (
    EVENT_FINISHED,
    UNKNOWN_SCHEDULED_EVENT,
    ApiError,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.guilds.members import member_object
from hearth.core.ids import raw_ms
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.models import user_json
from hearth.runtime.scopes import GuildScope

MAX_LISTED_OCCURRENCES = 10
"""Also limits how far ahead users can RSVP to individual occurrences."""

OCCURRENCE_PATH = EVENT_PATH + "/{guild_scheduled_event_exception_id}"
_RSVP_RATE = Rate(20, per=20)


@operation("GET", EVENT_PATH + "/users", runs_on="any_worker")
async def list_guild_scheduled_event_users(
    scope: GuildScope, query: AttendeesQuery
) -> list[AttendanceObject]:
    """Return the users who attend an event, ordered by ID."""
    return await _list_attendees(scope, await load_event(scope), 0, query)


@operation("GET", OCCURRENCE_PATH + "/users")
async def list_guild_scheduled_event_exception_users(
    scope: GuildScope, guild_scheduled_event_exception_id: int, query: AttendeesQuery
) -> list[AttendanceObject]:
    """List an occurrence's attendees, including users who attend the whole series."""
    event, occurrence_id = await load_event(scope), guild_scheduled_event_exception_id
    original_ms = raw_ms(occurrence_id)
    if original_ms >= MAX_EVENT_TIME_MS or not is_occurrence(event, original_ms):
        raise ApiError(UNKNOWN_SCHEDULED_EVENT)
    return await _list_attendees(scope, event, occurrence_id, query)


@operation("GET", EVENT_PATH + "/users/counts")
async def count_guild_scheduled_event_users(
    scope: GuildScope, query: CountsQuery
) -> AttendeeCountsObject:
    """Count the attendees of an event and of up to ten occurrences."""
    event, count = await load_event(scope), scope.runtime.metadata.attendee_count
    return AttendeeCountsObject(
        guild_scheduled_event_count=await count(event.id, 0),
        guild_scheduled_event_exception_counts={
            str(id): await count(event.id, id) for id in query.guild_scheduled_event_exception_ids
        },
    )


@operation("GET", EVENT_PATH + "/occurrences", extension=True)
async def list_scheduled_event_occurrences(scope: GuildScope) -> list[OccurrenceObject]:
    """List an event's next ten occurrences, with exceptions and the caller's RSVPs."""
    event = await load_event(scope)
    my_attendances = await _load_my_attendances(scope, event)
    return [
        OccurrenceObject(
            event_exception_id=str(occurrence.id),
            original_scheduled_start_time=timestamp(occurrence.original_ms),
            scheduled_start_time=timestamp(occurrence.start_ms),
            scheduled_end_time=optional_timestamp(occurrence.end_ms),
            is_canceled=occurrence.is_canceled,
            has_exception=any(other.id == occurrence.id for other in event.exceptions),
            attends=_find_answer(my_attendances, occurrence.id) is True,
            declines=_find_answer(my_attendances, occurrence.id) is False,
        )
        for occurrence in islice(
            iter_occurrences(event), MAX_LISTED_OCCURRENCES if event.is_open else 0
        )
    ]


@operation("PUT", EVENT_PATH + "/users/@me", lock="call", rate=_RSVP_RATE, extension=True)
async def attend_scheduled_event(scope: GuildScope, body: AttendancePut) -> AttendanceObject:
    """Accept or decline an event, or all occurrences of a series. Attendees are reminded."""
    event = await _require_open_event(scope)
    attendance = _build_attendance(scope, event, 0, attends=bool(body.response))
    mine = await _load_my_attendances(scope, event)
    if mine.get(0) != attendance:
        await _replace_attendances(scope, event, mine, {0: attendance})
    return attendance_object(attendance)


@operation("DELETE", EVENT_PATH + "/users/@me", lock="call", rate=_RSVP_RATE, extension=True)
async def leave_scheduled_event(scope: GuildScope) -> None:
    """Withdraw all of the caller's RSVPs to an event."""
    event = await load_event(scope)
    await _replace_attendances(scope, event, await _load_my_attendances(scope, event), {})


@operation("PUT", OCCURRENCE_PATH + "/users/@me", lock="call", rate=_RSVP_RATE, extension=True)
async def answer_scheduled_event_occurrence(
    scope: GuildScope, guild_scheduled_event_exception_id: int, body: OccurrenceAttendancePut
) -> AttendanceObject:
    """Accept or decline one of the next ten occurrences of a series, or follow the series again."""
    event, occurrence_id = await _require_open_event(scope), guild_scheduled_event_exception_id
    upcoming_ids = {
        occurrence.id for occurrence in islice(iter_occurrences(event), MAX_LISTED_OCCURRENCES)
    }
    if event.rule is None or occurrence_id not in upcoming_ids:
        text = "Must be one of the next ten occurrences of a series."
        raise invalid_form((("guild_scheduled_event_exception_id",), "BASE_TYPE_CHOICES", text))
    before = await _load_my_attendances(scope, event)
    after = {id: attendance for id, attendance in before.items() if id != occurrence_id}
    series_answer = _find_answer(before, 0)
    attends = series_answer if body.response is None else bool(body.response)
    attendance = _build_attendance(scope, event, occurrence_id, attends=bool(attends))
    if attends != series_answer:
        after[occurrence_id] = attendance
    await _replace_attendances(scope, event, before, after)
    return attendance_object(attendance)


def _build_attendance(
    scope: GuildScope, event: ScheduledEvent, occurrence_id: int, *, attends: bool
) -> Attendance:
    return Attendance(
        event_id=event.id,
        occurrence_id=occurrence_id,
        user_id=scope.caller.user_id,
        guild_id=event.guild_id,
        attends=attends,
    )


def _find_answer(mine: dict[int, Attendance], occurrence_id: int) -> bool | None:
    """Return whether a member attends an occurrence, or None if they haven't said."""
    attendance = mine.get(occurrence_id) or mine.get(0)
    return None if attendance is None else attendance.attends


async def _replace_attendances(
    scope: GuildScope,
    event: ScheduledEvent,
    before: dict[int, Attendance],
    after: dict[int, Attendance],
) -> None:
    """Commit the caller's RSVPs to an event, and announce each answer that has changed."""
    if before == after:
        return
    events: list[Event] = []
    for id in sorted(before.keys() | after.keys()):
        old, new = _find_answer(before, id), _find_answer(after, id)
        # Libraries ignore the occurrence's ID, and would count the member twice.
        is_implied = id != 0 and before.get(0) != after.get(0) and not old
        if old == new or is_implied:
            continue
        event_type = AttendeeAdd if new else AttendeeRemove if old else AttendeeDecline
        answer = _build_attendance(scope, event, id, attends=bool(new))
        events.append(event_type(event.channel_id or 0, answer))
    await scope.commit(
        delete=[attendance for id, attendance in before.items() if id not in after],
        store_only=[attendance for id, attendance in after.items() if before.get(id) != attendance],
        events=events,
    )


async def _require_open_event(scope: GuildScope) -> ScheduledEvent:
    scope.require_human()
    event = await load_event(scope)
    if not event.is_open:
        raise ApiError(EVENT_FINISHED)
    return event


async def _load_my_attendances(scope: GuildScope, event: ScheduledEvent) -> dict[int, Attendance]:
    """Return the caller's RSVPs by occurrence ID, where 0 is the whole series."""
    attendances = await scope.runtime.metadata.member_attendances(
        event.guild_id, scope.caller.user_id
    )
    return {
        attendance.occurrence_id: attendance
        for attendance in attendances
        if attendance.event_id == event.id and not event.is_past_date(attendance.occurrence_id)
    }


async def _list_attendees(
    scope: GuildScope, event: ScheduledEvent, occurrence_id: int, query: AttendeesQuery
) -> list[AttendanceObject]:
    attendances = await scope.runtime.metadata.attendees(
        event.id,
        occurrence_id,
        query.limit,
        before=query.before,
        after=query.after,
        attends=not query.declined,
    )
    attendees: list[AttendanceObject] = []
    for attendance in attendances:
        rendered, user = attendance_object(attendance), scope.aggregate.user(attendance.user_id)
        rendered.user = user_json(user)
        if query.with_member and (member := scope.snapshot.members.get(user.id)):
            rendered.member = member_object(member, user)
        attendees.append(rendered)
    return attendees

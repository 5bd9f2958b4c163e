"""The people who attend a scheduled event, or single occurrences of its series."""

from itertools import islice

from msgspec.structs import replace

from hearth.actions.community.scheduled_events import EVENT
from hearth.actions.voice.event_changes import event_of
from hearth.core.errors import (
    EVENT_FINISHED,
    UNKNOWN_SCHEDULED_EVENT,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.scheduled_events import AttendeeAdd, AttendeeRemove
from hearth.core.ids import created_ms
from hearth.core.limits import Rate
from hearth.core.models.event_forms import LAST_MS, AttendancePut, AttendeesQuery, CountsQuery
from hearth.core.models.event_objects import (
    AttendanceObject,
    AttendeeCountsObject,
    OccurrenceObject,
    attendance_object,
    time_of,
)
from hearth.core.models.members import member_object
from hearth.core.models.scheduled_events import Attendance, ScheduledEvent
from hearth.core.models.users import user_json
from hearth.core.operations import operation
from hearth.core.recurrence import is_occurrence, occurrences
from hearth.core.wire import timestamp
from hearth.world.scopes import InGuild

LISTED = 10
"""Coming occurrences that are listed, and that people can answer one by one."""

OCCURRENCE = EVENT + "/{guild_scheduled_event_exception_id}"
_ANSWERS = Rate(20, per=20)


@operation("GET", EVENT + "/users", anywhere=True)
async def list_guild_scheduled_event_users(
    here: InGuild, query: AttendeesQuery
) -> list[AttendanceObject]:
    """Return the people who attend an event, in order of their IDs."""
    return await _attendees(here, await event_of(here), 0, query)


@operation("GET", OCCURRENCE + "/users")
async def list_guild_scheduled_event_exception_users(
    here: InGuild, guild_scheduled_event_exception_id: int, query: AttendeesQuery
) -> list[AttendanceObject]:
    """Return the people who attend one occurrence, by their own answer or with its series."""
    event, occurrence_id = await event_of(here), guild_scheduled_event_exception_id
    original_ms = created_ms(occurrence_id)
    if original_ms >= LAST_MS or not is_occurrence(event, original_ms):
        raise Refused(UNKNOWN_SCHEDULED_EVENT)
    return await _attendees(here, event, occurrence_id, query)


@operation("GET", EVENT + "/users/counts")
async def count_guild_scheduled_event_users(
    here: InGuild, query: CountsQuery
) -> AttendeeCountsObject:
    """Return the number of people who attend an event, and each of up to ten occurrences."""
    event, count = await event_of(here), here.world.directory.attendee_count
    return AttendeeCountsObject(
        guild_scheduled_event_count=await count(event.id, 0),
        guild_scheduled_event_exception_counts={
            str(id): await count(event.id, id) for id in query.guild_scheduled_event_exception_ids
        },
    )


@operation("GET", EVENT + "/occurrences")
async def list_scheduled_event_occurrences(here: InGuild) -> list[OccurrenceObject]:
    """Return the next ten dates of an event, with their exceptions and the caller's answers."""
    event = await event_of(here)
    own = await _own(here, event)
    return [
        OccurrenceObject(
            event_exception_id=str(each.id),
            original_scheduled_start_time=timestamp(each.original_ms),
            scheduled_start_time=timestamp(each.start_ms),
            scheduled_end_time=time_of(each.end_ms),
            is_canceled=each.is_canceled,
            has_exception=any(other.id == each.id for other in event.exceptions),
            attends=own[each.id].attends if each.id in own else 0 in own,
        )
        for each in islice(occurrences(event), LISTED if event.is_open else 0)
    ]


@operation("PUT", EVENT + "/users/@me", commits=True, rate=_ANSWERS)
async def attend_scheduled_event(here: InGuild) -> AttendanceObject:
    """Attend an event, or all occurrences of a series. The caller is reminded of each."""
    event = await _answerable(here)
    answer = Attendance(event_id=event.id, user_id=here.who.user_id, guild_id=event.guild_id)
    own = await _own(here, event)
    if 0 not in own:
        tell = [AttendeeAdd(event.channel_id or 0, answer)]
        await here.commit(delete=[*own.values()], beside=[answer], tell=tell)
    return attendance_object(answer)


@operation("DELETE", EVENT + "/users/@me", commits=True, rate=_ANSWERS)
async def leave_scheduled_event(here: InGuild) -> None:
    """Take back all answers of the caller to an event."""
    event = await event_of(here)
    own = await _own(here, event)
    if own:
        tell = [
            AttendeeRemove(event.channel_id or 0, replace(each, attends=False))
            for each in own.values()
            if each.attends
        ]
        await here.commit(delete=[*own.values()], tell=tell)


@operation("PUT", OCCURRENCE + "/users/@me", commits=True, rate=_ANSWERS)
async def answer_scheduled_event_occurrence(
    here: InGuild, guild_scheduled_event_exception_id: int, body: AttendancePut
) -> AttendanceObject:
    """Attend one of the next ten occurrences of a series, or stay away from it."""
    event, occurrence_id = await _answerable(here), guild_scheduled_event_exception_id
    coming = {each.id for each in islice(occurrences(event), LISTED)}
    if event.rule is None or occurrence_id not in coming:
        text = "Must be one of the next ten occurrences of a series."
        raise invalid_form((("guild_scheduled_event_exception_id",), "BASE_TYPE_CHOICES", text))
    answer = Attendance(
        event_id=event.id,
        occurrence_id=occurrence_id,
        user_id=here.who.user_id,
        guild_id=event.guild_id,
        attends=bool(body.response),
    )
    own = await _own(here, event)
    if answer.attends != (own[occurrence_id].attends if occurrence_id in own else 0 in own):
        told = (AttendeeAdd if answer.attends else AttendeeRemove)(event.channel_id or 0, answer)
        if answer.attends == (0 in own):
            await here.commit(delete=[answer], tell=[told])
        else:
            await here.commit(beside=[answer], tell=[told])
    return attendance_object(answer)


async def _answerable(here: InGuild) -> ScheduledEvent:
    if here.member is None or here.who.kind != "user":
        raise Refused(USERS_ONLY)
    event = await event_of(here)
    if not event.is_open:
        raise Refused(EVENT_FINISHED)
    return event


async def _own(here: InGuild, event: ScheduledEvent) -> dict[int, Attendance]:
    """Return the caller's answers to an event by occurrence; 0 stands for the series."""
    answers = await here.world.directory.answers_of(event.guild_id, here.who.user_id)
    return {each.occurrence_id: each for each in answers if each.event_id == event.id}


async def _attendees(
    here: InGuild, event: ScheduledEvent, occurrence_id: int, query: AttendeesQuery
) -> list[AttendanceObject]:
    answers = await here.world.directory.attendees(
        event.id, occurrence_id, query.limit, before=query.before, after=query.after
    )
    found: list[AttendanceObject] = []
    for answer in answers:
        shown, user = attendance_object(answer), here.home.user(answer.user_id)
        shown.user = user_json(user)
        if query.with_member and (member := here.snapshot.members.get(user.id)):
            shown.member = member_object(member, user)
        found.append(shown)
    return found

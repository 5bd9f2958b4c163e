"""Scheduled events: list, create, change, delete (Discord reference, "Guild scheduled event")."""

from collections.abc import Iterable, Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.assets import PICTURE_BODY_BYTES, PictureChange, set_picture
from hearth.actions.messages.automod import screen_texts
from hearth.actions.voice.event_changes import (
    commit_event,
    event_changes,
    event_of,
    require_host,
)
from hearth.actions.voice.stages import delete_stage_instance, open_stage
from hearth.core.commits import Noun
from hearth.core.errors import EVENT_FINISHED, MAX_SCHEDULED_EVENTS, Refused, invalid_form
from hearth.core.event_course import finished, started, timed
from hearth.core.events.scheduled_events import ScheduledEventCreate, ScheduledEventDelete
from hearth.core.limits import Rate
from hearth.core.models.assets import Asset
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import ChannelType
from hearth.core.models.event_forms import LAST_MS, EventCreate, EventPatch, EventQuery, ms_of
from hearth.core.models.event_objects import (
    ScheduledEventObject,
    attendance_object,
    scheduled_event_object,
)
from hearth.core.models.scheduled_events import (
    ACTIVE,
    CANCELED,
    COMPLETED,
    EXTERNAL,
    SCHEDULED,
    STAGE,
    VOICE,
    Recurrence,
    ScheduledEvent,
)
from hearth.core.models.voice import StageCreate
from hearth.core.operations import operation
from hearth.core.recurrence import current, upcoming
from hearth.core.voice import MODERATES_STAGE
from hearth.core.wire import Problem
from hearth.world.scopes import Audit, InChannel, InGuild

MOST_EVENTS = 100
"""Maximum scheduled and active events of a guild."""

LATE_MS = 60_000
"""Time by which a new start may be in the past. The caller's clock can be behind."""

EVENTS = "/guilds/{guild_id}/scheduled-events"
EVENT = EVENTS + "/{guild_scheduled_event_id}"

PAST = ("GUILD_SCHEDULED_EVENT_SCHEDULE_PAST", "Cannot schedule an event in the past.")
ENDS_EARLY = ("GUILD_SCHEDULED_EVENT_END_BEFORE_START", "The end must be after the start.")
HAS_STARTED = ("GUILD_SCHEDULED_EVENT_ACTIVE", "Cannot be changed after the start.")
_REQUIRED = ("BASE_TYPE_REQUIRED", "This field is required")

_CHANNEL_TYPES = {STAGE: ChannelType.GUILD_STAGE_VOICE, VOICE: ChannelType.GUILD_VOICE}


@operation("GET", EVENTS, anywhere=True)
async def list_guild_scheduled_events(
    here: InGuild, query: EventQuery
) -> list[ScheduledEventObject]:
    """Return the scheduled and active events that the caller sees, the earliest first."""
    known = here.snapshot.scheduled_events.values()
    events = [each for each in known if here.sees_place(each.channel_id)]
    shown = await _shown(here, sorted(events, key=lambda each: current(each).start_ms))
    if query.with_user_count:
        counts = await here.world.directory.attendee_counts(here.guild.id)
        for each in shown:
            each.user_count = counts.get(int(each.id), 0)
    return shown


@operation("GET", EVENT, anywhere=True)
async def get_guild_scheduled_event(here: InGuild, query: EventQuery) -> ScheduledEventObject:
    """Return an event. A completed or cancelled one stays for 90 days."""
    event = await event_of(here)
    (shown,) = await _shown(here, [event])
    if query.with_user_count:
        shown.user_count = await here.world.directory.attendee_count(event.id, 0)
    return shown


@operation("POST", EVENTS, commits=True, rate=Rate(20, per=60), body_bytes=PICTURE_BODY_BYTES)
async def create_guild_scheduled_event(here: InGuild, body: EventCreate) -> ScheduledEventObject:
    """Schedule an event with CREATE_EVENTS or MANAGE_EVENTS."""
    world = here.world
    event = ScheduledEvent(
        id=world.make_id(),
        guild_id=here.guild.id,
        creator_id=here.who.user_id or None,
        name=body.name,
        entity_type=body.entity_type,
        start_ms=ms_of(body.scheduled_start_time) or 0,
        end_ms=ms_of(body.scheduled_end_time),
        rule=body.recurrence_rule.rule() if body.recurrence_rule else None,
    )
    event = _described(event, body)
    _check(here, None, event)
    known = list(here.snapshot.scheduled_events.values())
    unused: list[Noun] = []
    if len(known) >= MOST_EVENTS:
        # Nobody sees the events of deleted channels, so nobody could make room.
        places = {None, *here.snapshot.channels}
        unused = [row for each in known if each.channel_id not in places for row in rows_of(each)]
        if not unused:
            raise Refused(MAX_SCHEDULED_EVENTS)
    await _screen(here, None, event)
    cover = await _cover(here, event, body)
    event = timed(None, replace(event, image=cover.hash), world.wall_ms())
    await here.commit(
        save=[event],
        delete=unused,
        beside=cover.save,
        audit=[_audit(AuditAction.GUILD_SCHEDULED_EVENT_CREATE, None, event)],
        tell=[ScheduledEventCreate(event)],
    )
    return (await _shown(here, [event]))[0]


@operation("PATCH", EVENT, commits=True, body_bytes=PICTURE_BODY_BYTES)
async def update_guild_scheduled_event(here: InGuild, body: EventPatch) -> ScheduledEventObject:
    """Change, start, end or cancel an event.

    A series goes on with its next date when it is completed, and ends when it is cancelled. A new
    start or rule removes its exceptions. An event on a stage opens and closes the stage.
    """
    before = await event_of(here)
    require_host(here, before)
    if not before.is_open:
        raise Refused(EVENT_FINISHED)
    after = replace(
        before, name=body.name or before.name, entity_type=body.entity_type or before.entity_type
    )
    after = _rescheduled(_described(after, body), body)
    _check(here, before, after)
    is_new_series = after.start_ms != before.start_ms or _rhythm(after.rule) != _rhythm(before.rule)
    after = _with_status(after, body.status or before.status, here.world.wall_ms())
    switches_stage = after.entity_type == STAGE and ACTIVE in {before.status} ^ {after.status}
    if switches_stage:
        _in_channel(here, after).require(MODERATES_STAGE)  # It may need a second factor.
    await _screen(here, before, after)
    cover = await _cover(here, before, body)
    after = replace(after, image=cover.hash)
    if after != before:
        after = await commit_event(
            here,
            before,
            after,
            audit=[_audit(AuditAction.GUILD_SCHEDULED_EVENT_UPDATE, before, after)],
            beside=cover.save,
            delete=cover.delete,
            drop_answers=is_new_series,
        )
    if switches_stage:
        after = await _switch_stage(here, before, after)
    return (await _shown(here, [after]))[0]


@operation("DELETE", EVENT, commits=True)
async def delete_guild_scheduled_event(here: InGuild) -> None:
    """Delete an event with its series and its attendees."""
    event = await event_of(here)
    require_host(here, event)
    await here.commit(
        delete=rows_of(event),
        audit=[_audit(AuditAction.GUILD_SCHEDULED_EVENT_DELETE, event, None)],
        tell=[ScheduledEventDelete(event)],
    )


def rows_of(event: ScheduledEvent) -> list[Noun]:
    """Return the rows to delete for an event: the event and its cover."""
    return [event, Asset(path=_cover_path(event), hash=None, blob=b"", type="")]


async def _screen(here: InGuild, before: ScheduledEvent | None, after: ScheduledEvent) -> None:
    """Let automod check the changed texts of an event."""
    old = (before.name, before.description, before.location) if before else ()
    channel = here.snapshot.channel(after.channel_id or 0)
    await screen_texts(here, channel, after.name, after.description, after.location, old=old)


def _described(event: ScheduledEvent, body: EventCreate | EventPatch) -> ScheduledEvent:
    """Return an event with the description and the place of a request."""
    if body.description is not UNSET:
        event = replace(event, description=body.description or None)
    if body.entity_metadata is not UNSET:
        location = body.entity_metadata.location if body.entity_metadata else None
        event = replace(event, location=location or None)
    if body.channel_id is not UNSET:
        event = replace(event, channel_id=body.channel_id)
    elif event.entity_type == EXTERNAL:
        event = replace(event, channel_id=None)
    return event if event.entity_type == EXTERNAL else replace(event, location=None)


def _rescheduled(event: ScheduledEvent, body: EventPatch) -> ScheduledEvent:
    """Return an event with the times and the rule of a request.

    Times that the event shows already change nothing, although an exception may have caused them.
    """
    now, rule = current(event), event.rule
    start_ms = ms_of(body.scheduled_start_time) or now.start_ms
    end_ms = now.end_ms if body.scheduled_end_time is UNSET else ms_of(body.scheduled_end_time)
    if body.recurrence_rule is not UNSET:
        rule = body.recurrence_rule.rule() if body.recurrence_rule else None
    elif rule is not None and start_ms != now.start_ms:
        rule = replace(rule, start_ms=start_ms)
    if start_ms != now.start_ms or _rhythm(rule) != _rhythm(event.rule):
        return replace(event, start_ms=start_ms, end_ms=end_ms, rule=rule, exceptions=())
    if rule is not None and rule != event.rule:
        within = (each for each in event.exceptions if each.original_ms <= (rule.end_ms or LAST_MS))
        event = replace(event, rule=rule, exceptions=tuple(within))
    if end_ms == now.end_ms:
        return event
    kept = [
        replace(each, end_ms=None) if each.original_ms == now.original_ms else each
        for each in event.exceptions
    ]
    end_ms = None if end_ms is None else event.start_ms + end_ms - start_ms
    return replace(event, end_ms=end_ms, exceptions=tuple(kept))


def _rhythm(rule: Recurrence | None) -> Recurrence | None:
    """Return a rule without its end. A series with another end is still the same series."""
    return rule and replace(rule, end_ms=None)


def _with_status(event: ScheduledEvent, status: int, wall_ms: int) -> ScheduledEvent:
    if status == event.status:
        return event
    if (event.status, status) == (SCHEDULED, ACTIVE):
        return started(event)
    if (event.status, status) == (ACTIVE, COMPLETED):
        return finished(event, wall_ms)
    if (event.status, status) == (SCHEDULED, CANCELED):
        return replace(event, status=CANCELED)
    text = "A scheduled event can start or be cancelled, and an active one can be completed."
    raise invalid_form((("status",), "GUILD_SCHEDULED_EVENT_INVALID_STATUS_TRANSITION", text))


def _check(here: InGuild, before: ScheduledEvent | None, event: ScheduledEvent) -> None:
    """Refuse an event with a wrong place or time, or one that the caller may not host."""
    problems = list(_place_problems(here, event))
    if not problems or event.entity_type == EXTERNAL:
        require_host(here, event)
    now = current(event)
    if before is None or now.start_ms != current(before).start_ms:
        if event.status == ACTIVE:
            problems.append((("scheduled_start_time",), *HAS_STARTED))
        elif now.start_ms < here.world.wall_ms() - LATE_MS:
            problems.append((("scheduled_start_time",), *PAST))
    if now.end_ms is not None and now.end_ms <= now.start_ms:
        problems.append((("scheduled_end_time",), *ENDS_EARLY))
    if before is not None and before.status == ACTIVE and before.channel_id != event.channel_id:
        problems.append((("channel_id",), *HAS_STARTED))
    last_ms = event.rule and event.rule.end_ms
    if last_ms and (last_ms < event.start_ms or upcoming(event) is None):
        text = "The series would have no coming occurrence."
        problems.append((("recurrence_rule", "end"), "RECURRENCE_RULE_INVALID", text))
    if problems:
        raise invalid_form(*problems)


def _place_problems(here: InGuild, event: ScheduledEvent) -> Iterable[Problem]:
    if event.entity_type == EXTERNAL:
        if event.channel_id is not None:
            yield ("channel_id",), "CHANNEL_INVALID", "An external event has no channel."
        if event.location is None:
            yield ("entity_metadata", "location"), *_REQUIRED
        if event.end_ms is None:
            yield ("scheduled_end_time",), *_REQUIRED
    elif event.channel_id is None:
        yield ("channel_id",), *_REQUIRED
    elif not here.sees_place(event.channel_id):
        yield ("channel_id",), "CHANNEL_INVALID", "Channel does not exist."
    elif here.snapshot.channels[event.channel_id].type != _CHANNEL_TYPES[event.entity_type]:
        yield ("channel_id",), "CHANNEL_INVALID_TYPE", "The channel has the wrong type."


def _in_channel(here: InGuild, event: ScheduledEvent) -> InChannel:
    there = InChannel(here.world, here.home, here.who, {"channel_id": event.channel_id or 0})
    there.admit()
    return there


async def _switch_stage(
    here: InGuild, before: ScheduledEvent, after: ScheduledEvent
) -> ScheduledEvent:
    """Open the stage of an event that has started, or close the stage of one that has ended."""
    there = _in_channel(here, after)
    channel_id = there.channel.id
    stage = there.snapshot.stages.get(channel_id)
    if after.status != ACTIVE:
        if stage is not None and stage.id == before.stage_id:
            await delete_stage_instance(there)
        return after
    if stage is not None:
        return await commit_event(here, after, replace(after, stage_id=stage.id))
    form = StageCreate(topic=after.name, channel_id=channel_id, guild_scheduled_event_id=after.id)
    return replace(after, stage_id=int((await open_stage(there, form)).id))


def _cover_path(event: ScheduledEvent) -> str:
    return f"guild-events/{event.id}"


async def _cover(
    here: InGuild, event: ScheduledEvent, body: EventCreate | EventPatch
) -> PictureChange:
    if body.image is UNSET:
        return PictureChange(event.image, [], [])
    path = _cover_path(event)
    return await set_picture(here.world, "image", body.image, path, guild_id=event.guild_id)


def _audit(
    action: AuditAction, before: ScheduledEvent | None, after: ScheduledEvent | None
) -> Audit:
    event = before or after
    assert event is not None
    return Audit(action, event.id, event_changes(before, after))


async def _shown(here: InGuild, events: Sequence[ScheduledEvent]) -> list[ScheduledEventObject]:
    """Return events with their creators and with the caller's answers."""
    world = here.world
    await world.load_users({each.creator_id for each in events if each.creator_id})
    answers = await world.directory.answers_of(here.guild.id, here.who.user_id)
    own = {each.event_id: attendance_object(each) for each in answers if not each.occurrence_id}
    shown: list[ScheduledEventObject] = []
    for event in events:
        shown.append(scheduled_event_object(event, world.known_user(event.creator_id or 0)))
        shown[-1].user_rsvp = own.get(event.id)
    return shown

"""Scheduled events: list, create, change, delete (Discord reference, "Guild scheduled event")."""

from collections.abc import Iterable, Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.scheduled_events.reminders import (
    build_change_reminders,
    send_reminders,
)
from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.files.assets import (
    IMAGE_BODY_BYTES,
    ImageChange,
    prepare_image_change,
)
from hearth.actions.voice.scheduled_events import (
    commit_event,
    event_changes,
    load_event,
    require_host,
)
from hearth.actions.voice.stages import delete_stage_instance, open_stage
from hearth.core.commits import Entity
from hearth.core.community.scheduled_events.events import ScheduledEventCreate, ScheduledEventDelete
from hearth.core.community.scheduled_events.forms import (
    MAX_EVENT_TIME_MS,
    EventCreate,
    EventPatch,
    EventQuery,
    parse_optional_timestamp,
)
from hearth.core.community.scheduled_events.lifecycle import (
    finish_occurrence,
    start_occurrence,
    with_due_time,
)
from hearth.core.community.scheduled_events.models import (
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
from hearth.core.community.scheduled_events.objects import (
    ScheduledEventObject,
    attendance_object,
    scheduled_event_object,
)
from hearth.core.community.scheduled_events.recurrence import current_occurrence, next_occurrence
from hearth.core.errors import EVENT_FINISHED, MAX_SCHEDULED_EVENTS, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.messages.files.assets import Asset
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.validation import FormProblem
from hearth.core.voice.models import StageCreate
from hearth.core.voice.permissions import STAGE_MODERATOR
from hearth.runtime.refetch import refetch
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope

MAX_OPEN_EVENTS = 100
"""Maximum scheduled and active events per guild."""

MAX_CLOCK_SKEW_MS = 60_000
"""How far in the past a start time may be, in case the client's clock is behind."""

EVENTS_PATH = "/guilds/{guild_id}/scheduled-events"
EVENT_PATH = EVENTS_PATH + "/{guild_scheduled_event_id}"

STARTS_IN_PAST = ("GUILD_SCHEDULED_EVENT_SCHEDULE_PAST", "Cannot schedule an event in the past.")
ENDS_BEFORE_START = ("GUILD_SCHEDULED_EVENT_END_BEFORE_START", "The end must be after the start.")
ALREADY_STARTED = ("GUILD_SCHEDULED_EVENT_ACTIVE", "Cannot be changed after the start.")
_REQUIRED = ("BASE_TYPE_REQUIRED", "This field is required")

_CHANNEL_TYPES = {STAGE: ChannelType.GUILD_STAGE_VOICE, VOICE: ChannelType.GUILD_VOICE}


@operation("GET", EVENTS_PATH, runs_on="any_worker")
async def list_guild_scheduled_events(
    scope: GuildScope, query: EventQuery
) -> list[ScheduledEventObject]:
    """Return the scheduled and active events that the caller can see, earliest first."""
    existing = scope.snapshot.scheduled_events.values()
    events = [event for event in existing if scope.can_view(event.channel_id)]
    rendered = await _render_events(
        scope, sorted(events, key=lambda event: current_occurrence(event).start_ms)
    )
    if query.with_user_count:
        counts = await scope.runtime.metadata.attendee_counts(scope.guild.id)
        for event in rendered:
            event.user_count = counts.get((int(event.id), True), 0)
            event.declined_count = counts.get((int(event.id), False), UNSET)
    return rendered


@operation("GET", EVENT_PATH, runs_on="any_worker")
async def get_guild_scheduled_event(scope: GuildScope, query: EventQuery) -> ScheduledEventObject:
    """Return an event. A completed or canceled one stays for 90 days."""
    event = await load_event(scope)
    (rendered,) = await _render_events(scope, [event])
    if query.with_user_count:
        count = scope.runtime.metadata.attendee_count
        rendered.user_count = await count(event.id, 0)
        rendered.declined_count = await count(event.id, 0, attends=False) or UNSET
    return rendered


@operation(
    "POST",
    EVENTS_PATH,
    lock="call",
    rate=Rate(20, per=60),
    body_bytes=IMAGE_BODY_BYTES,
    retry=refetch(ScheduledEvent, get_guild_scheduled_event),
)
async def create_guild_scheduled_event(
    scope: GuildScope, body: EventCreate
) -> ScheduledEventObject:
    """Schedule an event with CREATE_EVENTS or MANAGE_EVENTS."""
    runtime = scope.runtime
    event = ScheduledEvent(
        id=runtime.make_id(),
        guild_id=scope.guild.id,
        creator_id=scope.caller.user_id or None,
        name=body.name,
        entity_type=body.entity_type,
        start_ms=parse_optional_timestamp(body.scheduled_start_time) or 0,
        end_ms=parse_optional_timestamp(body.scheduled_end_time),
        rule=body.recurrence_rule.to_rule() if body.recurrence_rule else None,
    )
    event = _apply_details(event, body)
    _validate_event(scope, None, event)
    existing = list(scope.snapshot.scheduled_events.values())
    orphaned: list[Entity] = []
    if len(existing) >= MAX_OPEN_EVENTS:
        # Events in deleted channels are invisible, so nobody could delete them to free a slot.
        channel_ids = {None, *scope.snapshot.channels}
        orphaned = [
            row
            for other in existing
            if other.channel_id not in channel_ids
            for row in event_rows(other)
        ]
        if not orphaned:
            raise ApiError(MAX_SCHEDULED_EVENTS)
    await _screen_event(scope, None, event)
    cover = await _prepare_cover(scope, event, body)
    event = with_due_time(None, replace(event, image=cover.hash), runtime.wall_ms())
    await scope.commit(
        save=[event],
        delete=orphaned,
        store_only=cover.save,
        audit=[_event_audit(AuditAction.GUILD_SCHEDULED_EVENT_CREATE, None, event)],
        events=[ScheduledEventCreate(event)],
    )
    return (await _render_events(scope, [event]))[0]


@operation(
    "PATCH",
    EVENT_PATH,
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_guild_scheduled_event(scope: GuildScope, body: EventPatch) -> ScheduledEventObject:
    """Update, start, end or cancel an event.

    Completing a series advances it to its next occurrence, and canceling ends it. A new start time
    or rule removes its exceptions. A stage event also opens and closes its stage.
    """
    before = await load_event(scope)
    require_host(scope, before)
    if not before.is_open:
        raise ApiError(EVENT_FINISHED)
    after = replace(
        before, name=body.name or before.name, entity_type=body.entity_type or before.entity_type
    )
    after = _apply_schedule(_apply_details(after, body), body)
    _validate_event(scope, before, after)
    is_new_series = after.start_ms != before.start_ms or _without_end(after.rule) != _without_end(
        before.rule
    )
    is_moved = (
        is_new_series or current_occurrence(after).start_ms != current_occurrence(before).start_ms
    )
    after = _with_status(after, body.status or before.status, scope.runtime.wall_ms())
    switches_stage = after.entity_type == STAGE and ACTIVE in {before.status} ^ {after.status}
    if switches_stage:
        _channel_scope(scope, after).require(STAGE_MODERATOR)  # It may need a second factor.
    await _screen_event(scope, before, after)
    cover = await _prepare_cover(scope, before, body)
    after = replace(after, image=cover.hash)
    if after != before:
        reminders = await build_change_reminders(scope, before, after, is_moved=is_moved)
        after = await commit_event(
            scope,
            before,
            after,
            audit=[_event_audit(AuditAction.GUILD_SCHEDULED_EVENT_UPDATE, before, after)],
            store_only=cover.save,
            delete=cover.delete,
            drop_rsvps=is_new_series,
        )
        send_reminders(scope, reminders)
    if switches_stage:
        after = await _sync_stage(scope, before, after)
    return (await _render_events(scope, [after]))[0]


@operation("DELETE", EVENT_PATH, lock="call")
async def delete_guild_scheduled_event(scope: GuildScope) -> None:
    """Delete an event with its series and its attendees."""
    event = await load_event(scope)
    require_host(scope, event)
    reminders = await build_change_reminders(scope, event, None, is_moved=False)
    await scope.commit(
        delete=event_rows(event),
        audit=[_event_audit(AuditAction.GUILD_SCHEDULED_EVENT_DELETE, event, None)],
        events=[ScheduledEventDelete(event)],
    )
    send_reminders(scope, reminders)


def event_rows(event: ScheduledEvent) -> list[Entity]:
    """Return the rows to delete for an event: the event and its cover."""
    return [event, Asset(path=event.cover_path, hash=None, blob=b"", type="")]


async def _screen_event(
    scope: GuildScope, before: ScheduledEvent | None, after: ScheduledEvent
) -> None:
    """Let automod check the changed texts of an event."""
    old = (before.name, before.description, before.location) if before else ()
    channel = scope.snapshot.channel(after.channel_id or 0)
    await screen_texts(scope, channel, after.name, after.description, after.location, old=old)


def _apply_details(event: ScheduledEvent, body: EventCreate | EventPatch) -> ScheduledEvent:
    """Apply a request's description and location."""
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


def _apply_schedule(event: ScheduledEvent, body: EventPatch) -> ScheduledEvent:
    """Apply a request's times and recurrence rule.

    Resending the currently displayed times is a no-op, even if they come from an exception.
    """
    occurrence, rule = current_occurrence(event), event.rule
    start_ms = parse_optional_timestamp(body.scheduled_start_time) or occurrence.start_ms
    end_ms = (
        occurrence.end_ms
        if body.scheduled_end_time is UNSET
        else parse_optional_timestamp(body.scheduled_end_time)
    )
    if body.recurrence_rule is not UNSET:
        rule = body.recurrence_rule.to_rule() if body.recurrence_rule else None
    elif rule is not None and start_ms != occurrence.start_ms:
        rule = replace(rule, start_ms=start_ms)
    if start_ms != occurrence.start_ms or _without_end(rule) != _without_end(event.rule):
        return replace(event, start_ms=start_ms, end_ms=end_ms, rule=rule, exceptions=())
    if rule is not None and rule != event.rule:
        within = (
            exception
            for exception in event.exceptions
            if exception.original_ms <= (rule.end_ms or MAX_EVENT_TIME_MS)
        )
        event = replace(event, rule=rule, exceptions=tuple(within))
    if end_ms == occurrence.end_ms:
        return event
    exceptions = [
        replace(exception, end_ms=None)
        if exception.original_ms == occurrence.original_ms
        else exception
        for exception in event.exceptions
    ]
    end_ms = None if end_ms is None else event.start_ms + end_ms - start_ms
    return replace(event, end_ms=end_ms, exceptions=tuple(exceptions))


def _without_end(rule: Recurrence | None) -> Recurrence | None:
    """Strip a rule's end date, because changing it does not start a new series."""
    return rule and replace(rule, end_ms=None)


def _with_status(event: ScheduledEvent, status: int, wall_ms: int) -> ScheduledEvent:
    if status == event.status:
        return event
    if (event.status, status) == (SCHEDULED, ACTIVE):
        return start_occurrence(event)
    if (event.status, status) == (ACTIVE, COMPLETED):
        return finish_occurrence(event, wall_ms)
    if (event.status, status) == (SCHEDULED, CANCELED):
        return replace(event, status=CANCELED)
    text = "A scheduled event can start or be canceled, and an active one can be completed."
    raise invalid_form((("status",), "GUILD_SCHEDULED_EVENT_INVALID_STATUS_TRANSITION", text))


def _validate_event(
    scope: GuildScope, before: ScheduledEvent | None, event: ScheduledEvent
) -> None:
    """Validate an event's location and times, and the caller's permission to host it."""
    problems = list(_location_problems(scope, event))
    if not problems or event.entity_type == EXTERNAL:
        require_host(scope, event)
    occurrence = current_occurrence(event)
    if before is None or occurrence.start_ms != current_occurrence(before).start_ms:
        if event.status == ACTIVE:
            problems.append((("scheduled_start_time",), *ALREADY_STARTED))
        elif occurrence.start_ms < scope.runtime.wall_ms() - MAX_CLOCK_SKEW_MS:
            problems.append((("scheduled_start_time",), *STARTS_IN_PAST))
    if occurrence.end_ms is not None and occurrence.end_ms <= occurrence.start_ms:
        problems.append((("scheduled_end_time",), *ENDS_BEFORE_START))
    if before is not None and before.status == ACTIVE and before.channel_id != event.channel_id:
        problems.append((("channel_id",), *ALREADY_STARTED))
    last_ms = event.rule and event.rule.end_ms
    if last_ms and (last_ms < event.start_ms or next_occurrence(event) is None):
        text = "The series would have no coming occurrence."
        problems.append((("recurrence_rule", "end"), "RECURRENCE_RULE_INVALID", text))
    if problems:
        raise invalid_form(*problems)


def _location_problems(scope: GuildScope, event: ScheduledEvent) -> Iterable[FormProblem]:
    if event.entity_type == EXTERNAL:
        if event.channel_id is not None:
            yield ("channel_id",), "CHANNEL_INVALID", "An external event has no channel."
        if event.location is None:
            yield ("entity_metadata", "location"), *_REQUIRED
        if event.end_ms is None:
            yield ("scheduled_end_time",), *_REQUIRED
    elif event.channel_id is None:
        yield ("channel_id",), *_REQUIRED
    elif not scope.can_view(event.channel_id):
        yield ("channel_id",), "CHANNEL_INVALID", "Channel does not exist."
    elif scope.snapshot.channels[event.channel_id].type != _CHANNEL_TYPES[event.entity_type]:
        yield ("channel_id",), "CHANNEL_INVALID_TYPE", "The channel has the wrong type."
    elif scope.snapshot.channels[event.channel_id].temporary:
        yield ("channel_id",), "CHANNEL_INVALID_TYPE", "Choose a channel that isn't a voice room."


def _channel_scope(scope: GuildScope, event: ScheduledEvent) -> ChannelScope:
    channel_scope = ChannelScope(
        scope.runtime, scope.aggregate, scope.caller, {"channel_id": event.channel_id or 0}
    )
    channel_scope.authorize()
    return channel_scope


async def _sync_stage(
    scope: GuildScope, before: ScheduledEvent, after: ScheduledEvent
) -> ScheduledEvent:
    """Open the stage of an event that has started, or close the stage of one that has ended."""
    channel_scope = _channel_scope(scope, after)
    channel_id = channel_scope.channel.id
    stage = channel_scope.snapshot.stages.get(channel_id)
    if after.status != ACTIVE:
        if stage is not None and stage.id == before.stage_id:
            await delete_stage_instance(channel_scope)
        return after
    if stage is not None:
        return await commit_event(scope, after, replace(after, stage_id=stage.id))
    form = StageCreate(topic=after.name, channel_id=channel_id, guild_scheduled_event_id=after.id)
    return replace(after, stage_id=int((await open_stage(channel_scope, form)).id))


async def _prepare_cover(
    scope: GuildScope, event: ScheduledEvent, body: EventCreate | EventPatch
) -> ImageChange:
    if body.image is UNSET:
        return ImageChange(event.image, [], [])
    path = event.cover_path
    return await prepare_image_change(scope, "image", body.image, path, guild_id=event.guild_id)


def _event_audit(
    action: AuditAction, before: ScheduledEvent | None, after: ScheduledEvent | None
) -> AuditDraft:
    event = before or after
    assert event is not None
    return AuditDraft(action, event.id, event_changes(before, after))


async def _render_events(
    scope: GuildScope, events: Sequence[ScheduledEvent]
) -> list[ScheduledEventObject]:
    """Serialize events with their creators and the caller's RSVPs."""
    runtime = scope.runtime
    await runtime.load_users({event.creator_id for event in events if event.creator_id})
    attendances = await runtime.metadata.member_attendances(scope.guild.id, scope.caller.user_id)
    my_attendances = {
        (attendance.event_id, attendance.occurrence_id): attendance_object(attendance)
        for attendance in attendances
    }
    rendered: list[ScheduledEventObject] = []
    for event in events:
        rendered.append(scheduled_event_object(event, runtime.cached_user(event.creator_id or 0)))
        rendered[-1].user_rsvp = my_attendances.get((event.id, 0))
        occurrence_id = current_occurrence(event).id
        rendered[-1].occurrence_rsvp = my_attendances.get((event.id, occurrence_id), UNSET)
    return rendered

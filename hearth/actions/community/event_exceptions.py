"""Moves and cancels single occurrences of a recurring event."""

from collections.abc import Iterable

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.scheduled_events import ENDS_EARLY, EVENT, HAS_STARTED, LATE_MS, PAST
from hearth.actions.voice.event_changes import commit_event, event_of, require_host
from hearth.core.errors import EVENT_FINISHED, UNKNOWN_SCHEDULED_EVENT, Refused, invalid_form
from hearth.core.events.scheduled_events import (
    EventExceptionCreate,
    EventExceptionDelete,
    EventExceptionUpdate,
)
from hearth.core.models.audit import AuditAction
from hearth.core.models.event_forms import ExceptionCreate, ExceptionPatch, ms_of
from hearth.core.models.event_objects import ExceptionObject, exception_object
from hearth.core.models.scheduled_events import ACTIVE, EventException, ScheduledEvent
from hearth.core.operations import operation
from hearth.core.patch import changes
from hearth.core.recurrence import current, is_occurrence, keeps_order, occurrence_at, upcoming
from hearth.core.wire import Problem
from hearth.world.scopes import Audit, InGuild

MOST_EXCEPTIONS = 50
"""Maximum exceptions of a series. Those of past occurrences do not count."""

_INVALID = "GUILD_SCHEDULED_EVENT_EXCEPTION_INVALID"
_OUT_OF_ORDER = (
    "GUILD_SCHEDULED_EVENT_EXCEPTION_ORDER",
    "Must be between the previous and the next occurrence.",
)
_AUDITED = ("scheduled_start_time", "scheduled_end_time", "is_canceled")


@operation("POST", EVENT + "/exceptions", commits=True)
async def create_guild_scheduled_event_exception(
    here: InGuild, body: ExceptionCreate
) -> ExceptionObject:
    """Move or cancel one occurrence of a series. A moved one stays between its neighbours."""
    event = await _series(here)
    original_ms = ms_of(body.original_scheduled_start_time) or 0
    fault = None
    if not is_occurrence(event, original_ms):
        fault = "The event has no coming occurrence at this time."
    elif any(each.original_ms == original_ms for each in event.exceptions):
        fault = "This occurrence has an exception already. Change that one."
    elif len(event.exceptions) >= MOST_EXCEPTIONS:
        fault = f"A series can have {MOST_EXCEPTIONS} exceptions. Delete one first."
    if fault is not None:
        raise invalid_form((("original_scheduled_start_time",), _INVALID, fault))
    exception = _patched(EventException(original_ms=original_ms), body)
    await _change(here, event, None, exception)
    return exception_object(event.id, exception)


@operation("PATCH", EVENT + "/exceptions/{exception_id}", commits=True)
async def update_guild_scheduled_event_exception(
    here: InGuild, exception_id: int, body: ExceptionPatch
) -> ExceptionObject:
    """Change the exception of an occurrence."""
    event = await _series(here)
    before = _exception(event, exception_id)
    after = _patched(before, body)
    if after != before:
        await _change(here, event, before, after)
    return exception_object(event.id, after)


@operation("DELETE", EVENT + "/exceptions/{exception_id}", commits=True)
async def delete_guild_scheduled_event_exception(here: InGuild, exception_id: int) -> None:
    """Let an occurrence follow its series again."""
    event = await _series(here)
    await _change(here, event, _exception(event, exception_id), None)


async def _series(here: InGuild) -> ScheduledEvent:
    event = await event_of(here)
    require_host(here, event)
    if not event.is_open:
        raise Refused(EVENT_FINISHED)
    return event


def _exception(event: ScheduledEvent, exception_id: int) -> EventException:
    for each in event.exceptions:
        if each.id == exception_id:
            return each
    raise Refused(UNKNOWN_SCHEDULED_EVENT)


def _patched(exception: EventException, body: ExceptionPatch) -> EventException:
    if body.scheduled_start_time is not UNSET:
        exception = replace(exception, start_ms=ms_of(body.scheduled_start_time))
    if body.scheduled_end_time is not UNSET:
        exception = replace(exception, end_ms=ms_of(body.scheduled_end_time))
    if body.is_canceled is not UNSET:
        exception = replace(exception, is_canceled=bool(body.is_canceled))
    return exception


async def _change(
    here: InGuild, event: ScheduledEvent, old: EventException | None, new: EventException | None
) -> None:
    """Check and commit a new, changed or deleted exception."""
    exception = new or old
    assert exception is not None
    kept = [each for each in (*event.exceptions, new) if each is not None and each is not old]
    after = replace(event, exceptions=tuple(sorted(kept, key=lambda each: each.original_ms)))
    if problems := list(_problems(event, after, exception.original_ms, here.world.wall_ms())):
        raise invalid_form(*problems)
    if old is None:
        action, told = AuditAction.GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE, EventExceptionCreate
    elif new is None:
        action, told = AuditAction.GUILD_SCHEDULED_EVENT_EXCEPTION_DELETE, EventExceptionDelete
    else:
        action, told = AuditAction.GUILD_SCHEDULED_EVENT_EXCEPTION_UPDATE, EventExceptionUpdate
    was, now = (each and exception_object(event.id, each) for each in (old, new))
    options = {"event_exception_id": str(exception.id)}
    await commit_event(
        here,
        event,
        after,
        audit=[Audit(action, event.id, changes(was, now, _AUDITED), options)],
        tell=[told(event.guild_id, event.channel_id or 0, event.id, exception)],
    )


def _problems(
    before: ScheduledEvent, after: ScheduledEvent, original_ms: int, wall_ms: int
) -> Iterable[Problem]:
    was, now = occurrence_at(before, original_ms), occurrence_at(after, original_ms)
    start = ("scheduled_start_time",)
    moves = now.start_ms != was.start_ms
    if before.status == ACTIVE and was == current(before) and (moves or now.is_canceled):
        yield ("is_canceled",) if now.is_canceled else start, *HAS_STARTED
    elif not now.is_canceled and (moves or was.is_canceled) and now.start_ms < wall_ms - LATE_MS:
        yield start, *PAST
    elif not keeps_order(after, now):
        yield start, *_OUT_OF_ORDER
    if now.end_ms is not None and now.end_ms <= now.start_ms:
        yield ("scheduled_end_time",), *ENDS_EARLY
    if upcoming(after) is None:
        yield ("is_canceled",), _INVALID, "This is the last occurrence. Cancel the event instead."

"""Rescheduling and canceling individual occurrences of a recurring event."""

from collections.abc import Iterable

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.scheduled_events.manage import (
    ALREADY_STARTED,
    ENDS_BEFORE_START,
    EVENT_PATH,
    MAX_CLOCK_SKEW_MS,
    STARTS_IN_PAST,
)
from hearth.actions.community.scheduled_events.reminders import (
    build_occurrence_reminders,
    send_reminders,
)
from hearth.actions.voice.scheduled_events import commit_event, load_event, require_host
from hearth.core.community.scheduled_events.events import (
    EventExceptionCreate,
    EventExceptionDelete,
    EventExceptionUpdate,
)
from hearth.core.community.scheduled_events.forms import (
    ExceptionCreate,
    ExceptionPatch,
    parse_optional_timestamp,
)
from hearth.core.community.scheduled_events.models import ACTIVE, EventException, ScheduledEvent
from hearth.core.community.scheduled_events.objects import ExceptionObject, exception_object
from hearth.core.community.scheduled_events.recurrence import (
    current_occurrence,
    is_in_order,
    is_occurrence,
    next_occurrence,
    occurrence_at,
)
from hearth.core.errors import EVENT_FINISHED, UNKNOWN_SCHEDULED_EVENT, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.idempotency import Action
from hearth.core.operations import operation
from hearth.core.patch import diff_fields
from hearth.core.validation import FormProblem
from hearth.runtime.scopes import AuditDraft, GuildScope

MAX_EXCEPTIONS = 50
"""Maximum exceptions per series. Those of past occurrences do not count."""

_INVALID_CODE = "GUILD_SCHEDULED_EVENT_EXCEPTION_INVALID"
_OUT_OF_ORDER = (
    "GUILD_SCHEDULED_EVENT_EXCEPTION_ORDER",
    "Must be between the previous and the next occurrence.",
)
_AUDITED_FIELDS = ("scheduled_start_time", "scheduled_end_time", "is_canceled")


@operation("POST", EVENT_PATH + "/exceptions", lock="call", retry=Action(stores_response=True))
async def create_guild_scheduled_event_exception(
    scope: GuildScope, body: ExceptionCreate
) -> ExceptionObject:
    """Reschedule or cancel one occurrence. It cannot move past the previous or next one."""
    event = await _require_editable_series(scope)
    original_ms = parse_optional_timestamp(body.original_scheduled_start_time) or 0
    problem = None
    if not is_occurrence(event, original_ms):
        problem = "The event has no coming occurrence at this time."
    elif any(exception.original_ms == original_ms for exception in event.exceptions):
        problem = "This occurrence has an exception already. Change that one."
    elif len(event.exceptions) >= MAX_EXCEPTIONS:
        problem = f"A series can have {MAX_EXCEPTIONS} exceptions. Delete one first."
    if problem is not None:
        raise invalid_form((("original_scheduled_start_time",), _INVALID_CODE, problem))
    exception = _apply_patch(EventException(original_ms=original_ms), body)
    await _commit_exception(scope, event, None, exception)
    return exception_object(event.id, exception)


@operation("PATCH", EVENT_PATH + "/exceptions/{exception_id}", lock="call")
async def update_guild_scheduled_event_exception(
    scope: GuildScope, exception_id: int, body: ExceptionPatch
) -> ExceptionObject:
    """Update the exception of an occurrence."""
    event = await _require_editable_series(scope)
    before = _require_exception(event, exception_id)
    after = _apply_patch(before, body)
    if after != before:
        await _commit_exception(scope, event, before, after)
    return exception_object(event.id, after)


@operation("DELETE", EVENT_PATH + "/exceptions/{exception_id}", lock="call")
async def delete_guild_scheduled_event_exception(scope: GuildScope, exception_id: int) -> None:
    """Restore an occurrence to its regular schedule."""
    event = await _require_editable_series(scope)
    await _commit_exception(scope, event, _require_exception(event, exception_id), None)


async def _require_editable_series(scope: GuildScope) -> ScheduledEvent:
    event = await load_event(scope)
    require_host(scope, event)
    if not event.is_open:
        raise ApiError(EVENT_FINISHED)
    return event


def _require_exception(event: ScheduledEvent, exception_id: int) -> EventException:
    for exception in event.exceptions:
        if exception.id == exception_id:
            return exception
    raise ApiError(UNKNOWN_SCHEDULED_EVENT)


def _apply_patch(exception: EventException, body: ExceptionPatch) -> EventException:
    if body.scheduled_start_time is not UNSET:
        exception = replace(exception, start_ms=parse_optional_timestamp(body.scheduled_start_time))
    if body.scheduled_end_time is not UNSET:
        exception = replace(exception, end_ms=parse_optional_timestamp(body.scheduled_end_time))
    if body.is_canceled is not UNSET:
        exception = replace(exception, is_canceled=bool(body.is_canceled))
    return exception


async def _commit_exception(
    scope: GuildScope, event: ScheduledEvent, old: EventException | None, new: EventException | None
) -> None:
    """Check and commit a new, changed or deleted exception."""
    exception = new or old
    assert exception is not None
    exceptions = [item for item in (*event.exceptions, new) if item is not None and item is not old]
    after = replace(event, exceptions=tuple(sorted(exceptions, key=lambda item: item.original_ms)))
    if problems := list(
        _exception_problems(event, after, exception.original_ms, scope.runtime.wall_ms())
    ):
        raise invalid_form(*problems)
    if old is None:
        action, event_type = (
            AuditAction.GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE,
            EventExceptionCreate,
        )
    elif new is None:
        action, event_type = (
            AuditAction.GUILD_SCHEDULED_EVENT_EXCEPTION_DELETE,
            EventExceptionDelete,
        )
    else:
        action, event_type = (
            AuditAction.GUILD_SCHEDULED_EVENT_EXCEPTION_UPDATE,
            EventExceptionUpdate,
        )
    previous, updated = (item and exception_object(event.id, item) for item in (old, new))
    options = {"event_exception_id": str(exception.id)}
    reminders = await build_occurrence_reminders(scope, event, after, exception.original_ms)
    await commit_event(
        scope,
        event,
        after,
        audit=[
            AuditDraft(action, event.id, diff_fields(previous, updated, _AUDITED_FIELDS), options)
        ],
        events=[event_type(event.guild_id, event.channel_id or 0, event.id, exception)],
    )
    send_reminders(scope, reminders)


def _exception_problems(
    before: ScheduledEvent, after: ScheduledEvent, original_ms: int, wall_ms: int
) -> Iterable[FormProblem]:
    previous, updated = occurrence_at(before, original_ms), occurrence_at(after, original_ms)
    start = ("scheduled_start_time",)
    moves = updated.start_ms != previous.start_ms
    if (
        before.status == ACTIVE
        and previous == current_occurrence(before)
        and (moves or updated.is_canceled)
    ):
        yield ("is_canceled",) if updated.is_canceled else start, *ALREADY_STARTED
    elif (
        not updated.is_canceled
        and (moves or previous.is_canceled)
        and updated.start_ms < wall_ms - MAX_CLOCK_SKEW_MS
    ):
        yield start, *STARTS_IN_PAST
    elif not is_in_order(after, updated):
        yield start, *_OUT_OF_ORDER
    if updated.end_ms is not None and updated.end_ms <= updated.start_ms:
        yield ("scheduled_end_time",), *ENDS_BEFORE_START
    if next_occurrence(after) is None:
        yield (
            ("is_canceled",),
            _INVALID_CODE,
            "This is the last occurrence. Cancel the event instead.",
        )

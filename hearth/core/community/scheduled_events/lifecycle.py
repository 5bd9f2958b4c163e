"""Automatic status transitions of scheduled events."""

from typing import Final

from msgspec.structs import replace

from hearth.core.community.scheduled_events.models import (
    ACTIVE,
    CANCELED,
    COMPLETED,
    EXTERNAL,
    SCHEDULED,
    STAGE,
    EventException,
    ScheduledEvent,
)
from hearth.core.community.scheduled_events.recurrence import (
    Occurrence,
    current_occurrence,
    iter_occurrences,
    next_start,
)
from hearth.core.guilds.models import Snapshot

REMINDER_LEAD_MS: Final = 15 * 60_000
"""Time before the start at which attendees are reminded."""

START_TIMEOUT_MS: Final = 3 * 3_600_000
"""How long an event without an end time waits for its first participant."""

EMPTY_CHANNEL_TIMEOUT_MS: Final = 5 * 60_000
"""An empty channel ends its event after this. Long enough to reconnect after a restart."""

FINISHED_EVENT_TTL_MS: Final = 90 * 86_400_000
"""How long a completed or canceled event and its attendees can still be read."""

PAST_DAYS: Final = 30
"""How long calendars keep a date that is over. A series has at most one date a day."""


def with_due_time(
    before: ScheduledEvent | None, event: ScheduledEvent, wall_ms: int
) -> ScheduledEvent:
    """Return an event with `due_ms` set to when the scheduler must next handle it."""
    if not event.is_open:
        return replace(event, due_ms=wall_ms + FINISHED_EVENT_TTL_MS)
    occurrence = current_occurrence(event)
    if event.status == SCHEDULED:
        if before is not None and current_occurrence(before).start_ms != occurrence.start_ms:
            event = replace(event, reminded=0)
        return replace(
            event, due_ms=occurrence.start_ms - (0 if event.reminded else REMINDER_LEAD_MS)
        )
    # An active event in a channel is always due, because its channel can become empty.
    waits = event.entity_type == EXTERNAL and event.reminded == ACTIVE
    return replace(event, due_ms=(occurrence.end_ms or 0) if waits else 0)


def start_occurrence(event: ScheduledEvent) -> ScheduledEvent:
    """Return an event whose next occurrence has begun."""
    return replace(_advance_to(event, current_occurrence(event)), status=ACTIVE)


def finish_occurrence(
    event: ScheduledEvent, wall_ms: int, status: int = COMPLETED
) -> ScheduledEvent:
    """Advance an event to its next occurrence, or end it with `status` if there is none."""
    done = current_occurrence(event)
    if event.rule is not None and event.status == ACTIVE:
        date = EventException(
            original_ms=done.original_ms, start_ms=done.start_ms, end_ms=done.end_ms
        )
        event = replace(event, past_dates=(*event.past_dates, date)[-PAST_DAYS:])
    for candidate in iter_occurrences(event):
        if (
            candidate.original_ms > done.original_ms
            and not candidate.is_canceled
            and _start_deadline_ms(candidate) > wall_ms
        ):
            event, status = _advance_to(event, candidate), SCHEDULED
            event = replace(event, stage_id=None, reminded=0)
            break
    return replace(event, status=status, empty_since_ms=None)


def next_event_state(event: ScheduledEvent, snapshot: Snapshot, wall_ms: int) -> ScheduledEvent:
    """Return an open event's next state, given the time and its channel's occupancy."""
    occurrence = current_occurrence(event)
    if event.status == SCHEDULED and wall_ms < occurrence.start_ms:
        return event
    if event.entity_type == EXTERNAL:
        if wall_ms >= _start_deadline_ms(occurrence):
            return finish_occurrence(event, wall_ms)
        return event if event.status == ACTIVE else start_occurrence(event)
    if event.channel_id not in snapshot.channels:
        return replace(event, status=COMPLETED if event.status == ACTIVE else CANCELED)
    occupied = any(
        candidate.channel_id == event.channel_id for candidate in snapshot.voice_states.values()
    )
    if event.status == ACTIVE:
        since_ms = None if occupied else event.empty_since_ms or wall_ms
        if since_ms is not None and wall_ms - since_ms >= EMPTY_CHANNEL_TIMEOUT_MS:
            return finish_occurrence(event, wall_ms)
        return replace(event, empty_since_ms=since_ms)
    if wall_ms >= _start_deadline_ms(occurrence):
        return finish_occurrence(event, wall_ms, CANCELED)
    stage = snapshot.stages.get(event.channel_id or 0)
    if not occupied or (event.entity_type == STAGE and stage is None):
        return event
    return replace(start_occurrence(event), stage_id=None if stage is None else stage.id)


def is_missed(event: ScheduledEvent, wall_ms: int) -> bool:
    """Return whether it is too late to start an event's next occurrence."""
    return event.status == SCHEDULED and wall_ms >= _start_deadline_ms(current_occurrence(event))


def undo_skip(event: ScheduledEvent, wall_ms: int) -> ScheduledEvent:
    """Return an event at its first date that isn't missed, after the clock was set back."""
    length_ms = START_TIMEOUT_MS if event.end_ms is None else event.end_ms - event.start_ms
    start_ms = event.start_ms
    if event.rule is not None:
        start_ms = min(start_ms, next_start(event.rule, wall_ms - length_ms) or start_ms)
    if start_ms + length_ms <= wall_ms:
        return event
    event = _advance_to(event, Occurrence(start_ms, start_ms, None))
    return replace(event, status=SCHEDULED, reminded=0)


def is_reminder_due(event: ScheduledEvent, wall_ms: int) -> bool:
    """Return whether attendees have yet to learn that an event starts soon, or has started."""
    if not event.is_open or event.reminded >= event.status:
        return False
    return (
        event.status == ACTIVE or wall_ms >= current_occurrence(event).start_ms - REMINDER_LEAD_MS
    )


def _start_deadline_ms(occurrence: Occurrence) -> int:
    """Return the time from which an occurrence does not start anymore."""
    return occurrence.end_ms or occurrence.start_ms + START_TIMEOUT_MS


def _advance_to(event: ScheduledEvent, occurrence: Occurrence) -> ScheduledEvent:
    """Advance a series to an occurrence, dropping earlier exceptions."""
    start_ms = occurrence.original_ms
    return replace(
        event,
        start_ms=start_ms,
        end_ms=None if event.end_ms is None else start_ms + event.end_ms - event.start_ms,
        exceptions=tuple(
            candidate for candidate in event.exceptions if candidate.original_ms >= start_ms
        ),
    )

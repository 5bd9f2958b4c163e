"""The course of a scheduled event: when it starts and ends by itself, and what follows then."""

from typing import Final

from msgspec.structs import replace

from hearth.core.models.guilds import Snapshot
from hearth.core.models.scheduled_events import (
    ACTIVE,
    CANCELED,
    COMPLETED,
    EXTERNAL,
    SCHEDULED,
    STAGE,
    ScheduledEvent,
)
from hearth.core.recurrence import Occurrence, current, occurrences

REMIND_MS: Final = 15 * 60_000
"""Time before the start at which attendees are reminded."""

WAIT_MS: Final = 3 * 3_600_000
"""Time after the start for which an event without an end waits for its first person."""

EMPTY_MS: Final = 5 * 60_000
"""Time after which an empty channel ends its event. People return within it after a restart."""

KEEP_MS: Final = 90 * 86_400_000
"""Time for which a completed or cancelled event and its attendees can still be read."""


def timed(before: ScheduledEvent | None, event: ScheduledEvent, wall_ms: int) -> ScheduledEvent:
    """Return a changed event as it is saved: with the time at which it needs the server next."""
    if not event.is_open:
        return replace(event, due_ms=wall_ms + KEEP_MS)
    now = current(event)
    if event.status == SCHEDULED:
        if before is not None and current(before).start_ms != now.start_ms:
            event = replace(event, reminded=0)
        return replace(event, due_ms=now.start_ms - (0 if event.reminded else REMIND_MS))
    # An active event in a channel is always due, because its channel can become empty.
    waits = event.entity_type == EXTERNAL and event.reminded == ACTIVE
    return replace(event, due_ms=(now.end_ms or 0) if waits else 0)


def started(event: ScheduledEvent) -> ScheduledEvent:
    """Return an event whose next occurrence has begun."""
    return replace(_at(event, current(event)), status=ACTIVE)


def finished(event: ScheduledEvent, wall_ms: int, status: int = COMPLETED) -> ScheduledEvent:
    """Return an event after its occurrence: with the next date of its series, or with `status`."""
    done = current(event)
    for each in occurrences(event):
        if each.original_ms > done.original_ms and not each.is_canceled and _over(each) > wall_ms:
            event, status = _at(event, each), SCHEDULED
            event = replace(event, stage_id=None, reminded=0)
            break
    return replace(event, status=status, empty_since_ms=None)


def advanced(event: ScheduledEvent, snapshot: Snapshot, wall_ms: int) -> ScheduledEvent:
    """Return an open event after the next step that the time and its channel ask for."""
    now = current(event)
    if event.status == SCHEDULED and wall_ms < now.start_ms:
        return event
    if event.entity_type == EXTERNAL:
        if wall_ms >= _over(now):
            return finished(event, wall_ms)
        return event if event.status == ACTIVE else started(event)
    if event.channel_id not in snapshot.channels:
        return replace(event, status=COMPLETED if event.status == ACTIVE else CANCELED)
    occupied = any(each.channel_id == event.channel_id for each in snapshot.voice_states.values())
    if event.status == ACTIVE:
        since_ms = None if occupied else event.empty_since_ms or wall_ms
        if since_ms is not None and wall_ms - since_ms >= EMPTY_MS:
            return finished(event, wall_ms)
        return replace(event, empty_since_ms=since_ms)
    if wall_ms >= _over(now):
        return finished(event, wall_ms, CANCELED)
    stage = snapshot.stages.get(event.channel_id or 0)
    if not occupied or (event.entity_type == STAGE and stage is None):
        return event
    return replace(started(event), stage_id=None if stage is None else stage.id)


def owes_reminder(event: ScheduledEvent, wall_ms: int) -> bool:
    """Return whether attendees have yet to learn that an event starts soon, or has started."""
    if not event.is_open or event.reminded >= event.status:
        return False
    return event.status == ACTIVE or wall_ms >= current(event).start_ms - REMIND_MS


def _over(occurrence: Occurrence) -> int:
    """Return the time from which an occurrence does not start any more."""
    return occurrence.end_ms or occurrence.start_ms + WAIT_MS


def _at(event: ScheduledEvent, occurrence: Occurrence) -> ScheduledEvent:
    """Return a series that goes on at an occurrence, without the exceptions before it."""
    start_ms = occurrence.original_ms
    return replace(
        event,
        start_ms=start_ms,
        end_ms=None if event.end_ms is None else start_ms + event.end_ms - event.start_ms,
        exceptions=tuple(each for each in event.exceptions if each.original_ms >= start_ms),
    )

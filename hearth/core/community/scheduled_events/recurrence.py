"""Computes the occurrences of scheduled events from their rules and exceptions."""

from collections.abc import Iterator
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise
from typing import Final, NamedTuple

from hearth.core.community.scheduled_events.models import (
    DAILY,
    WEEKLY,
    YEARLY,
    EventException,
    Recurrence,
    ScheduledEvent,
)
from hearth.core.ids import raw_id
from hearth.core.notifications.models import find_time_zone

MAX_GAP_DAYS: Final = 8 * 366
"""Days after which the search for the next occurrence ends. February 29 can take eight years."""

_DAY: Final = timedelta(days=1)


class Occurrence(NamedTuple):
    """One date of an event: its regular start, and its times after an exception."""

    original_ms: int
    start_ms: int
    end_ms: int | None
    is_canceled: bool = False

    @property
    def id(self) -> int:
        """The regular start time as a snowflake. Exceptions and RSVPs refer to it."""
        return raw_id(self.original_ms)


def next_start(rule: Recurrence, after_ms: int) -> int | None:
    """Return the first regular start after a time, or None if the series is over.

    Local time is preserved across DST changes. A nonexistent time moves forward by the gap, and an
    ambiguous time occurs once.
    """
    tz = find_time_zone(rule.time_zone or "UTC") or UTC
    first = datetime.fromtimestamp(rule.start_ms // 1000, tz)
    clock = first.time().replace(fold=0)
    day = max(first.date(), datetime.fromtimestamp(after_ms // 1000, tz).date())
    for _ in range(MAX_GAP_DAYS):
        if _falls_on(rule, first.date(), day):
            start_ms = int(datetime.combine(day, clock, tz).timestamp()) * 1000
            start_ms += rule.start_ms % 1000
            if start_ms > after_ms:
                return start_ms if rule.end_ms is None or start_ms <= rule.end_ms else None
        day += _DAY
    return None


def _falls_on(rule: Recurrence, first: date, day: date) -> bool:
    """Return whether a rule that begins on the day `first` has an occurrence on `day`."""
    if rule.frequency == DAILY:
        return not rule.weekdays or day.weekday() in rule.weekdays
    if rule.frequency == WEEKLY:
        weeks = ((day - first).days + first.weekday()) // 7
        return weeks % rule.interval == 0 and day.weekday() in (rule.weekdays or (first.weekday(),))
    if rule.frequency == YEARLY and day.month not in (rule.months or (first.month,)):
        return False
    if rule.n_weekdays:
        if (day + 7 * _DAY).month != day.month and (-1, day.weekday()) in rule.n_weekdays:
            return True
        return ((day.day + 6) // 7, day.weekday()) in rule.n_weekdays
    days = rule.month_days or (first.day,)
    return day.day in days or (-1 in days and (day + _DAY).day == 1)


def occurrence_at(event: ScheduledEvent, original_ms: int) -> Occurrence:
    """Return the occurrence with this regular start. A moved one keeps its length."""
    matches = (exception for exception in event.exceptions if exception.original_ms == original_ms)
    exception = next(matches, None) or EventException(original_ms=original_ms)
    start_ms, end_ms = exception.start_ms or original_ms, exception.end_ms
    if end_ms is None and event.end_ms is not None:
        end_ms = start_ms + event.end_ms - event.start_ms
    return Occurrence(original_ms, start_ms, end_ms, exception.is_canceled)


def iter_occurrences(event: ScheduledEvent) -> Iterator[Occurrence]:
    """Yield the occurrences that are not over, including canceled ones. A series may never end."""
    original_ms = event.start_ms
    while original_ms is not None:
        yield occurrence_at(event, original_ms)
        original_ms = None if event.rule is None else next_start(event.rule, original_ms)


def next_occurrence(event: ScheduledEvent) -> Occurrence | None:
    """Return the occurrence that runs or comes next, or None if all are canceled."""
    return next(
        (occurrence for occurrence in iter_occurrences(event) if not occurrence.is_canceled), None
    )


def current_occurrence(event: ScheduledEvent) -> Occurrence:
    """Return the occurrence that an event shows."""
    return next_occurrence(event) or occurrence_at(event, event.start_ms)


def is_occurrence(event: ScheduledEvent, original_ms: int) -> bool:
    """Return whether a series has an occurrence with this regular start that is not over."""
    if event.rule is None or original_ms < event.start_ms:
        return False
    return original_ms in (event.start_ms, next_start(event.rule, original_ms - 1))


def is_in_order(event: ScheduledEvent, moved: Occurrence) -> bool:
    """Return whether a moved occurrence still lies between its neighbors."""
    assert event.rule is not None
    starts = [exception.start_ms or exception.original_ms for exception in event.exceptions]
    if any(earlier >= later for earlier, later in pairwise(starts)):
        return False
    if moved.start_ms >= moved.original_ms:
        following = next_start(event.rule, moved.original_ms)
        return following is None or moved.start_ms < following
    if moved.original_ms == event.start_ms:
        return True
    is_next = next_start(event.rule, moved.start_ms - 1) == moved.original_ms
    return is_next and moved.start_ms > event.start_ms

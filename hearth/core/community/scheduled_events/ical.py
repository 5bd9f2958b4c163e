"""Writes calendars as iCalendar files (RFC 5545). The library is large, so import this late."""

# pyright: reportUnknownMemberType=false
import re
from bisect import bisect_left
from calendar import monthrange, weekday
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta, tzinfo
from functools import lru_cache
from typing import Final

from icalendar import Calendar, Component, Event, Timezone, TimezoneDaylight, TimezoneStandard
from icalendar.prop import vDuration, vText

from hearth.core.community.scheduled_events.calendars import CalendarEntry
from hearth.core.community.scheduled_events.forms import MAX_EVENT_TIME_MS
from hearth.core.community.scheduled_events.models import (
    CANCELED,
    DAILY,
    MONTHLY,
    WEEKLY,
    YEARLY,
    Recurrence,
)
from hearth.core.community.scheduled_events.recurrence import (
    Occurrence,
    is_occurrence,
    next_start,
    occurrence_at,
)
from hearth.core.ids import created_ms, raw_ms
from hearth.core.notifications.models import find_time_zone

DEFAULT_LENGTH_MS: Final = 3_600_000
"""An event without an end would be a thin line in a calendar."""

_REFRESH: Final = timedelta(hours=1)
_LAST_YEAR: Final = datetime.fromtimestamp(MAX_EVENT_TIME_MS // 1000, UTC).year - 1
_WEEK_S: Final = 7 * 86_400
_WEEKDAYS: Final = "MO", "TU", "WE", "TH", "FR", "SA", "SU"
_LINE_BREAK: Final = re.compile(r"\r\n|[\r\x0b\x0c\x85\u2028\u2029]")
_CONTROL: Final = re.compile(r"[\x00-\x08\x0e-\x1f\x7f]")


class _Text(vText):
    """A user's text."""

    def to_ical(self) -> bytes:
        text = _CONTROL.sub("", _LINE_BREAK.sub("\n", str(self)))
        # The library would take the middle of `C:\New` for a line break.
        return b"\\\\".join(vText(part).to_ical() for part in text.split("\\"))


def write_calendar(entries: Sequence[CalendarEntry], wall_ms: int, name: str | None = None) -> str:
    """Return a calendar file. Only a subscription has a `name`.

    With a name, Outlook would open an imported file as a separate calendar.
    """
    calendar = Calendar(version="2.0", prodid="-//Hearth//Events//EN", method="PUBLISH")
    if name is not None:
        calendar.add("x-wr-calname", _Text(name))
        calendar.add("x-published-ttl", vDuration(_REFRESH))
        calendar.add("refresh-interval", vDuration(_REFRESH), parameters={"VALUE": "DURATION"})
    first_ms = min((entry.event.start_ms for entry in entries), default=wall_ms)
    # Readers look for the last change of the clocks before a date.
    year = _moment(first_ms, UTC).year - 1
    zones = {_zone_of(entry.event.rule) for entry in entries} - {UTC}
    events = [event for entry in entries for event in _build_events(entry, wall_ms)]
    # A calendar needs at least one component.
    for zone in sorted(zones, key=str) if events else [UTC]:
        calendar.add_component(_build_zone(zone, year))
    for event in events:
        calendar.add_component(event)
    return calendar.to_ical().decode()


def _build_events(entry: CalendarEntry, wall_ms: int) -> Iterator[Event]:
    """Yield a single event, or a series with its exceptions."""
    event, rule = entry.event, entry.event.rule
    uid = f"{event.id}-{event.guild_id}@hearth"
    # The rule can't describe past dates, because it may have changed since then.
    for past in event.past_dates:
        date = Occurrence(past.original_ms, past.start_ms or past.original_ms, past.end_ms)
        if _is_shown(entry, date):
            yield _build_event(entry, f"{date.id}-{uid}", date, UTC, wall_ms)
    if rule is None:
        if entry.answers.get(0, True) and event.status != CANCELED:
            yield _build_event(entry, uid, occurrence_at(event, event.start_ms), UTC, wall_ms)
        return
    if not event.is_open:
        return
    starts = {event.start_ms, *(exception.original_ms for exception in event.exceptions)}
    starts |= {raw_ms(id) for id in entry.answers if is_occurrence(event, raw_ms(id))}
    dates = [occurrence_at(event, original_ms) for original_ms in sorted(starts)]
    # RFC 5545 needs a series to start on a date of its rule. The API accepts any first date.
    first_ms = next_start(rule, event.start_ms - 1) if entry.answers.get(0, True) else None
    for date in dates:
        if (first_ms is None or date.original_ms < first_ms) and _is_shown(entry, date):
            yield _build_event(entry, f"{date.id}-{uid}", date, UTC, wall_ms)
    if first_ms is None:
        return
    zone = _zone_of(rule)
    end_ms = None if event.end_ms is None else first_ms + event.end_ms - event.start_ms
    series = _build_event(entry, uid, Occurrence(0, first_ms, end_ms), zone, wall_ms)
    first = _regular_start(rule, first_ms)
    series.start = first
    series.add("rrule", _build_rule(rule, first))
    yield series
    for date in dates:
        if date.original_ms < first_ms:
            continue
        # Apple and Google only match a date that is written in the zone of the series.
        regular = _regular_start(rule, date.original_ms)
        if not _is_shown(entry, date):
            series.add("exdate", regular)
        elif date.id in entry.answers or any(other.id == date.id for other in event.exceptions):
            changed = _build_event(entry, uid, date, zone, wall_ms)
            changed.add("recurrence-id", regular)
            yield changed


def _is_shown(entry: CalendarEntry, date: Occurrence) -> bool:
    return not date.is_canceled and entry.answers.get(date.id, entry.answers.get(0, True))


def _build_event(
    entry: CalendarEntry, uid: str, date: Occurrence, zone: tzinfo, wall_ms: int
) -> Event:
    event, component = entry.event, Event(uid=uid)
    component.add("dtstamp", _moment(wall_ms, UTC))
    # Apps ignore a change unless this grows. The event's age also does for changes outside the
    # event, such as an answer, a renamed channel or a restored backup.
    component.add("sequence", max(wall_ms - created_ms(event.id), 0) // 1000)
    component.add("dtstart", _moment(date.start_ms, zone))
    component.add("dtend", _moment(date.end_ms or date.start_ms + DEFAULT_LENGTH_MS, zone))
    component.add("summary", _Text(event.name))
    component.add("location", _Text(event.location or ""))
    component.add("url", entry.url)
    # Google doesn't show the URL.
    component.add("description", _Text(f"{event.description or ''}\n\n{entry.url}".lstrip()))
    attends = entry.answers.get(date.id, entry.answers.get(0))
    component.add("transp", "OPAQUE" if attends else "TRANSPARENT")
    return component


def _build_rule(rule: Recurrence, first: datetime) -> dict[str, object]:
    weekdays = [_WEEKDAYS[day] for day in rule.weekdays or [first.weekday()]]
    month_days = [day for day in rule.month_days or [first.day] if day]
    parts: dict[str, object]
    if rule.frequency == DAILY and not rule.weekdays:
        parts = {"freq": "DAILY"}
    elif rule.frequency in (DAILY, WEEKLY):
        parts = {"freq": "WEEKLY", "interval": rule.interval, "byday": weekdays, "wkst": "MO"}
    elif rule.frequency == YEARLY:
        months = list(rule.months or [first.month])
        parts = {"freq": "YEARLY", "bymonth": months, "bymonthday": month_days}
    elif rule.frequency == MONTHLY and rule.n_weekdays:
        days = [f"{n}{_WEEKDAYS[day]}" for n, day in rule.n_weekdays]
        parts = {"freq": "MONTHLY", "byday": days}
    else:
        parts = {"freq": "MONTHLY", "bymonthday": month_days}
    if rule.end_ms is not None:
        parts["until"] = _moment(rule.end_ms - rule.start_ms % 1000, UTC)
    return parts


def _zone_of(rule: Recurrence | None) -> tzinfo:
    if rule is None or rule.time_zone in (None, "UTC"):
        return UTC
    return find_time_zone(rule.time_zone) or UTC


def _moment(wall_ms: int, zone: tzinfo) -> datetime:
    """Return a time in a zone, or in UTC if the zone's clocks show that time twice."""
    local = datetime.fromtimestamp(wall_ms // 1000, zone)
    is_ambiguous = local.utcoffset() != local.replace(fold=1 - local.fold).utcoffset()
    return local.astimezone(UTC) if is_ambiguous else local


def _regular_start(rule: Recurrence, original_ms: int) -> datetime:
    """Return a date's start at the rule's time of day, even if the clocks skip that time."""
    zone = _zone_of(rule)
    clock = datetime.fromtimestamp(rule.start_ms // 1000, zone).time()
    local = datetime.fromtimestamp(original_ms // 1000, zone)
    day = local.date() - timedelta(days=local.time() < clock)
    return datetime.combine(day, clock, zone)


@lru_cache(32)
def _build_zone(zone: tzinfo, first_year: int) -> Timezone:
    """Describe a zone by yearly rules, if it has any.

    The library would list the dates of the changes, which Outlook ignores. It also starts daylight
    saving time an hour late.
    """
    start = datetime(first_year, 1, 1, tzinfo=zone)
    changes = _find_clock_changes(zone, int(start.timestamp()))
    weeks = [_find_yearly_week(dates, first_year) for dates in changes.values()]
    component = Timezone(tzid=str(zone))
    if weeks and all(weeks):
        for (offsets, (date, *_)), week in zip(changes.items(), weeks, strict=True):
            # Some readers take London for UTC unless its rules reach far back.
            month = range(1, monthrange(1970, date.month)[1] + 1)
            days = [day for day in month if weekday(1970, date.month, day) == date.weekday()]
            first = date.replace(year=1970, day=days[week - 1 if week > 0 else week])
            period = _add_period(component, first, *offsets)
            day = f"{week}{_WEEKDAYS[date.weekday()]}"
            period.add("rrule", {"freq": "YEARLY", "bymonth": date.month, "byday": day})
        return component
    offset = _offset_at(zone, int(start.timestamp()))
    _add_period(component, datetime(1970, 1, 1), offset, offset)
    for offsets, dates in changes.items():
        period = _add_period(component, dates[0], *offsets)
        for date in dates:
            period.add("rdate", date)
    return component


def _add_period(zone: Timezone, start: datetime, before: timedelta, after: timedelta) -> Component:
    period = TimezoneDaylight() if after > before else TimezoneStandard()
    period.add("dtstart", start)
    period.add("tzoffsetfrom", before)
    period.add("tzoffsetto", after)
    zone.add_component(period)
    return period


def _offset_at(zone: tzinfo, wall_s: int) -> timedelta:
    return datetime.fromtimestamp(wall_s, zone).utcoffset() or timedelta()


def _find_clock_changes(
    zone: tzinfo, start_s: int
) -> dict[tuple[timedelta, timedelta], list[datetime]]:
    """Return the local times at which the clocks change, by the offsets before and after."""
    changes: dict[tuple[timedelta, timedelta], list[datetime]] = {}
    for week_s in range(start_s, MAX_EVENT_TIME_MS // 1000, _WEEK_S):
        before, after = _offset_at(zone, week_s), _offset_at(zone, week_s + _WEEK_S)
        if before != after:
            week = range(week_s, week_s + _WEEK_S + 1)
            index = bisect_left(week, True, key=lambda s, old=before: _offset_at(zone, s) != old)
            local = datetime.fromtimestamp(week[index], UTC).replace(tzinfo=None) + before
            changes.setdefault((before, after), []).append(local)
    return changes


def _find_yearly_week(dates: list[datetime], first_year: int) -> int:
    """Return 2 for dates such as every second Sunday of March, -1 for every last one, or 0."""
    is_yearly = [date.year for date in dates] == [*range(first_year, _LAST_YEAR + 1)]
    if not is_yearly or len({(date.month, date.weekday(), date.time()) for date in dates}) > 1:
        return 0
    if all(date.day + 7 > monthrange(date.year, date.month)[1] for date in dates):
        return -1
    weeks = {(date.day + 6) // 7 for date in dates}
    return weeks.pop() if len(weeks) == 1 else 0

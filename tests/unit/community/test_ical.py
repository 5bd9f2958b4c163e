"""Calendar files, as an independent parser reads them."""

import random
from datetime import UTC, datetime, timedelta
from itertools import islice, takewhile
from zoneinfo import ZoneInfo

import pytest
from msgspec.structs import replace

from hearth.core.community.scheduled_events.calendars import CalendarEntry
from hearth.core.community.scheduled_events.ical import write_calendar
from hearth.core.community.scheduled_events.models import (
    DAILY,
    EXTERNAL,
    MONTHLY,
    WEEKLY,
    YEARLY,
    EventException,
    Recurrence,
    ScheduledEvent,
)
from hearth.core.community.scheduled_events.recurrence import iter_occurrences, next_start
from hearth.core.ids import raw_id
from tests.support.calendars import parse_events, read_dates

HOUR_MS, DAY_MS = 3_600_000, 86_400_000
NOW_MS = 1_800_000_000_000
ZONES = (
    *(None, "UTC", "Etc/UTC", "Europe/Berlin", "Europe/Dublin", "America/New_York", "Asia/Tokyo"),
    *("Asia/Calcutta", "Australia/Lord_Howe", "America/Santiago", "Africa/Casablanca"),
    *("Asia/Jerusalem", "Africa/Cairo", "America/Nuuk", "Pacific/Chatham", "Africa/Abidjan"),
)


def berlin(month: int, day: int, hour: int = 19, minute: int = 0) -> int:
    moment = datetime(2027, month, day, hour, minute, tzinfo=ZoneInfo("Europe/Berlin"))
    return int(moment.timestamp()) * 1000


def series(start_ms: int = berlin(3, 21), **fields) -> ScheduledEvent:
    event = ScheduledEvent(
        id=raw_id(NOW_MS),
        guild_id=2,
        creator_id=None,
        name="Game night",
        entity_type=EXTERNAL,
        start_ms=start_ms,
        end_ms=start_ms + HOUR_MS,
        rule=Recurrence(start_ms=start_ms, frequency=WEEKLY, time_zone="Europe/Berlin"),
    )
    return replace(event, **fields)


def write(event: ScheduledEvent, answers=None, wall_ms: int = NOW_MS) -> str:
    entry = CalendarEntry(event=event, url="https://chat.example/e", answers=answers or {})
    return write_calendar([entry], wall_ms)


def test_a_series_keeps_its_time_of_day_when_the_clocks_change() -> None:
    dates = read_dates(write(series()), berlin(11, 1) // 1000)
    hours = {f"{(utc := datetime.fromtimestamp(s, UTC)):%m-%d}": utc.hour for s, _ in dates}
    assert [hours[day] for day in ("03-21", "03-28", "10-24", "10-31")] == [18, 17, 17, 18]


def test_outlook_gets_yearly_rules_for_a_zone() -> None:
    """It ignores RDATE there (iCalcreator#86). Thunderbird needs the zone too (ihasmail#216)."""
    text = write(series())
    assert "RDATE" not in text
    for kind, start, month in ("DAYLIGHT", "19700329T02", 3), ("STANDARD", "19701025T03", 10):
        period = text.partition(f"BEGIN:{kind}")[2].partition("END:")[0]
        assert f"DTSTART:{start}0000\r\n" in period
        assert f"RRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH={month}\r\n" in period


@pytest.mark.parametrize(("zone", "form"), [("Europe/Berlin", ";TZID=Europe/Berlin"), (None, "")])
def test_exceptions_are_written_like_the_start(zone: str | None, form: str) -> None:
    """Otherwise Apple drops the series (keeper.sh#397), and Google the exception (chroncal#492)."""
    event = series(berlin(1, 17))
    exceptions = (
        EventException(original_ms=berlin(1, 24), is_canceled=True),
        EventException(original_ms=berlin(1, 31), start_ms=berlin(2, 1)),
    )
    text = write(replace(event, rule=replace(event.rule, time_zone=zone), exceptions=exceptions))
    clock = "T190000\r\n" if zone else "T180000Z\r\n"
    for name, day in ("DTSTART", 17), ("EXDATE", 24), ("RECURRENCE-ID", 31):
        assert f"{name}{form}:202701{day}{clock}" in text


def test_a_later_file_has_the_same_uid_and_a_higher_sequence() -> None:
    """Google keeps the old time otherwise (OpenACalendar-Web-Core#176)."""
    (old,) = parse_events(write(series()))
    (new,) = parse_events(write(series(berlin(3, 22), rule=None), wall_ms=NOW_MS + 1000))
    assert new.uid.value == old.uid.value
    assert (old.sequence.value, new.sequence.value) == ("0", "1")
    assert parse_events(write(series(), wall_ms=NOW_MS - DAY_MS))[0].sequence.value == "0"


def test_a_time_that_the_clocks_skip_does_not_shift_the_series() -> None:
    rule = Recurrence(start_ms=berlin(3, 21, 2, 30), frequency=WEEKLY, time_zone="Europe/Berlin")
    text = write(series(berlin(3, 28, 3, 30), rule=rule))
    assert "DTSTART;TZID=Europe/Berlin:20270328T023000" in text
    assert read_dates(text, berlin(4, 5) // 1000)[1][0] == berlin(4, 4, 2, 30) // 1000


def test_an_empty_calendar_has_a_component() -> None:
    text = write_calendar([], NOW_MS, "Hearth")
    assert "BEGIN:VTIMEZONE" in text
    assert parse_events(text) == []


def random_rule(rng: random.Random) -> Recurrence:
    def some(values) -> tuple:
        return tuple(sorted(rng.sample([*values], rng.randrange(4))))

    start_ms = NOW_MS + rng.randrange(400 * 48) * HOUR_MS // 2 + rng.choice([0, 250])
    frequency = rng.choice([DAILY, WEEKLY, WEEKLY, MONTHLY, MONTHLY, YEARLY])
    rule = Recurrence(start_ms=start_ms, frequency=frequency, time_zone=rng.choice(ZONES))
    if rng.random() < 0.3:
        rule = replace(rule, end_ms=start_ms + rng.randrange(400) * DAY_MS - rng.choice([0, 1]))
    if frequency == DAILY:
        return replace(rule, weekdays=some(range(7)))
    if frequency == WEEKLY:
        return replace(rule, weekdays=some(range(7)), interval=rng.choice([1, 2]))
    if frequency == MONTHLY and rng.random() < 0.5:
        pairs = [(n, day) for n in (-1, 1, 2, 3, 4, 5) for day in range(7)]
        return replace(rule, n_weekdays=some(pairs))
    months = some(range(1, 13)) if frequency == YEARLY else ()
    return replace(rule, months=months, month_days=some([-1, 0, 1, 15, 29, 30, 31]))


@pytest.mark.parametrize("seed", range(80))
def test_another_parser_finds_the_same_dates(seed: int) -> None:
    rng = random.Random(seed)
    rule = random_rule(rng)
    # The series may have advanced, or start on a day that its rule doesn't have.
    later_ms = next_start(rule, rule.start_ms + rng.randrange(90) * DAY_MS)
    event = series(rng.choice([rule.start_ms, later_ms or rule.start_ms]), rule=rule)
    upcoming = [*islice(iter_occurrences(event), 10)]
    exceptions = tuple(
        EventException(
            original_ms=date.original_ms,
            start_ms=rng.choice([None, date.original_ms + 5 * HOUR_MS]),
            end_ms=rng.choice([None, date.original_ms + 9 * HOUR_MS]),
            is_canceled=rng.random() < 0.4,
        )
        for date in upcoming
        if rng.random() < 0.3
    )
    event = replace(event, exceptions=exceptions)
    ids = [0, *(date.id for date in upcoming)]
    answers = {id: rng.random() < 0.5 for id in ids if rng.random() < 0.3}
    until_ms = upcoming[-1].original_ms + 400 * DAY_MS
    expected = [
        (date.start_ms // 1000, date.end_ms // 1000)
        for date in takewhile(lambda date: date.original_ms < until_ms, iter_occurrences(event))
        if not date.is_canceled and answers.get(date.id, answers.get(0, True))
    ]
    found = read_dates(write(event, answers), until_ms // 1000)
    assert len(found) == len(expected)
    zone = ZoneInfo(rule.time_zone or "UTC")
    for (start_s, end_s), date in zip(expected, found, strict=True):
        # In a skipped hour, this parser takes the offset after the change. RFC 5545 doesn't.
        before, at = (datetime.fromtimestamp(start_s - s, zone).utcoffset() for s in (3600, 0))
        skipped_s = max(at - before, timedelta()).seconds
        assert date in {(start_s, end_s), (start_s - skipped_s, end_s - skipped_s)}


@pytest.mark.parametrize("seed", range(20))
def test_text_stays_text(seed: int) -> None:
    pieces = ["\\", "\\N", "\\n", ";", ",", ":", '"', "\n", "\nEND:VEVENT\n", "🌱", "é", " ", "%2C"]
    text = "a" + "".join(random.Random(seed).choices(pieces, k=80)) + "z"
    file = write(series(name=text, description=text, location=text))
    (event,) = parse_events(file)
    assert event.summary.value == event.location.value == text
    assert event.description.value == f"{text}\n\nhttps://chat.example/e"
    assert max(len(line.encode()) for line in file.split("\r\n")) <= 75


def test_control_characters_do_not_reach_the_file() -> None:
    (event,) = parse_events(write(series(name="a\x00\x1b\r\nb\rc\u2028d")))
    assert event.summary.value == "a\nb\nc\nd"

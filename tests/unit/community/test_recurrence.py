"""The dates of recurring events."""

from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from hearth.core.community.scheduled_events.models import DAILY, MONTHLY, WEEKLY, YEARLY, Recurrence
from hearth.core.community.scheduled_events.recurrence import next_start

BERLIN = {"time_zone": "Europe/Berlin"}


def ms(text: str) -> int:
    return int(datetime.fromisoformat(text).timestamp()) * 1000


@pytest.mark.parametrize(
    ("first", "frequency", "more", "following"),
    [
        # The clocks go forward on 28 March 2027, and back on 31 October.
        ("2027-03-21T19:00+01:00", WEEKLY, BERLIN, "03-28T19:00+02:00 04-04T19:00+02:00"),
        ("2027-03-21T19:00+01:00", WEEKLY, {}, "03-28T18:00+00:00 04-04T18:00+00:00"),
        ("2027-03-27T02:30+01:00", DAILY, BERLIN, "03-28T03:30+02:00 03-29T02:30+02:00"),
        ("2027-10-30T02:30+02:00", DAILY, BERLIN, "10-31T02:30+02:00 11-01T02:30+01:00"),
        # It is Monday in Berlin, and still Sunday in UTC.
        ("2027-01-04T00:30+01:00", WEEKLY, BERLIN | {"weekdays": (0,)}, "01-11T00:30+01:00"),
        ("2027-01-08T09:00Z", DAILY, {"weekdays": (0, 1, 2, 3, 4)}, "01-11T09:00+00:00"),
        (
            "2027-01-06T09:00Z",
            WEEKLY,
            {"interval": 2, "weekdays": (0, 2)},
            "01-18T09:00+00:00 01-20T09:00+00:00 02-01T09:00+00:00",
        ),
        ("2027-01-12T09:00Z", MONTHLY, {"n_weekdays": ((2, 1),)}, "02-09T09:00+00:00"),
        ("2027-01-29T09:00Z", MONTHLY, {"n_weekdays": ((-1, 4),)}, "02-26T09:00+00:00"),
        ("2027-03-26T09:00Z", MONTHLY, {"n_weekdays": ((-1, 4),)}, "04-30T09:00+00:00"),
        ("2027-01-29T09:00Z", MONTHLY, {"n_weekdays": ((5, 4),)}, "04-30T09:00+00:00"),
        ("2027-01-31T09:00Z", MONTHLY, {}, "03-31T09:00+00:00 05-31T09:00+00:00"),
        ("2027-01-31T09:00Z", MONTHLY, {"month_days": (-1,)}, "02-28T09:00+00:00"),
        ("2027-01-01T09:00Z", YEARLY, {"months": (7,), "month_days": (4,)}, "07-04T09:00+00:00"),
    ],
)
def test_the_next_dates(first: str, frequency: int, more: dict[str, Any], following: str) -> None:
    rule = Recurrence(start_ms=ms(first), frequency=frequency, **more)
    start_ms, zone = rule.start_ms, ZoneInfo(rule.time_zone or "UTC")
    for wanted in following.split():
        start_ms = next_start(rule, start_ms) or 0
        found = datetime.fromtimestamp(start_ms // 1000, zone).isoformat(timespec="minutes")
        assert found == f"2027-{wanted}"


def test_a_leap_day_waits_for_the_next_leap_year() -> None:
    rule = Recurrence(start_ms=ms("2028-02-29T09:00Z"), frequency=YEARLY)
    assert next_start(rule, rule.start_ms) == ms("2032-02-29T09:00Z")


def test_a_series_includes_its_end() -> None:
    last_ms = ms("2027-01-02T09:00Z")
    rule = Recurrence(start_ms=ms("2027-01-01T09:00Z"), frequency=DAILY, end_ms=last_ms)
    assert next_start(rule, rule.start_ms) == last_ms
    assert next_start(rule, last_ms) is None

"""Reads calendar files with vobject, which shares no code with the library that writes them."""

import hashlib
import re
from itertools import takewhile

import vobject


def parse_events(text: str) -> list:
    """Return the VEVENTs. Zones get unknown names, so that only the file explains them."""
    salt = hashlib.sha256(text.encode()).hexdigest()[:8]
    renamed = re.sub(r"TZID([:=])", rf"TZID\1x{salt}", text.replace("\r\n ", ""))
    return vobject.readOne(renamed).contents.get("vevent", [])


def read_dates(text: str, until_s: int) -> list[tuple[int, int]]:
    """Return the start and end of every date whose regular start is before a time."""
    dates = {}
    for event in sorted(parse_events(text), key=lambda event: "recurrence-id" in event.contents):
        start_s, end_s = int(event.dtstart.value.timestamp()), int(event.dtend.value.timestamp())
        if "recurrence-id" in event.contents:
            key = event.uid.value, int(event.recurrence_id.value.timestamp())
            assert key in dates or key[1] >= until_s, "it replaces no date of the series"
            if key in dates:
                dates[key] = start_s, end_s
            continue
        starts = (int(start.timestamp()) for start in event.rruleset or [event.dtstart.value])
        for regular_s in takewhile(lambda s: s < until_s, starts):
            dates[event.uid.value, regular_s] = regular_s, regular_s + end_s - start_s
    return sorted(dates.values())

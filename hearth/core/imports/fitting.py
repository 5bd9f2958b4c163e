"""Makes foreign texts, numbers and IDs fit, and counts what is lost on the way."""

import re
from collections import Counter
from typing import Any, cast

from hearth.core import display_names
from hearth.core.ids import MAX_ID
from hearth.core.imports.foreign import Loss
from hearth.core.text.unicode import truncate
from hearth.core.wire import parse_timestamp

Json = dict[str, Any]

MOST_SUBJECTS = 200
"""Maximum losses with a subject between two reports. Further ones are only counted."""

_UNSTORABLE = re.compile("[\x00\ud800-\udfff]")
"""PostgreSQL cannot store NUL, and UTF-8 has no form for half of a surrogate pair."""

_NOT_IN_NAMES = re.compile("[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


def storable(text: str) -> str:
    """Return a text with U+FFFD in place of each character that cannot be stored."""
    if text.isascii() and "\x00" not in text:
        return text
    return _UNSTORABLE.sub("\ufffd", text)


class Losses:
    """Counts losses by reason and subject."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()

    def add(self, reason: str, subject: str = "", count: int = 1) -> None:
        """Count a loss, unless `count` is 0 or less."""
        if count > 0:
            key = reason, storable(subject[:100])
            if key not in self._counts and len(self._counts) >= MOST_SUBJECTS:
                key = reason, ""
            self._counts[key] += count

    def take(self) -> list[Loss]:
        """Return the losses since the last call."""
        counts, self._counts = self._counts, Counter()
        return [Loss(reason=key[0], subject=key[1], count=n) for key, n in counts.items()]

    def text(self, text: str | None, most: int, subject: str = "") -> str | None:
        """Return a text that can be stored, with at most `most` characters; None if it is empty."""
        if text and len(text) > most:
            self.add("text_cut", subject)
        return storable(truncate(text, most)) if text else None

    def name(self, name: str | None, most: int, otherwise: str, least: int = 1) -> str:
        """Return a name that the API would accept, or `otherwise` if nothing visible is left."""
        name = display_names.clean(_NOT_IN_NAMES.sub(" ", name or ""))
        name = (self.text(name, most, name) or "").rstrip()
        return otherwise if display_names.fault(name, least, most) else name


def within(value: int, least: int, most: int) -> int:
    """Return the nearest number between two limits."""
    return max(least, min(value, most))


def valid_id(id: int | None) -> int | None:
    """Return a number if it can be an ID."""
    return id if id is not None and 0 < id <= MAX_ID else None


def moment(text: object) -> int | None:
    """Return the epoch milliseconds of an ISO 8601 time, or None for anything else."""
    return parse_timestamp(text) if isinstance(text, str) else None


# Values in JSON of an unknown form. A value of the wrong type counts as missing.


def text_in(value: object) -> str:
    """Return a text that can be stored."""
    return storable(value) if isinstance(value, str) else ""


def number_in(value: object) -> int | None:
    """Return a number from 0 to the greatest ID, which may be written as a text."""
    if isinstance(value, str) and value.isascii() and value.isdecimal() and len(value) <= 19:
        value = int(value)
    return value if type(value) is int and 0 <= value <= MAX_ID else None


def object_in(value: object) -> Json:
    """Return an object."""
    return cast("Json", value) if isinstance(value, dict) else {}


def objects_in(value: object) -> list[Json]:
    """Return the objects of an array."""
    items = cast("list[object]", value) if isinstance(value, list) else []
    return [found for each in items if (found := object_in(each))]

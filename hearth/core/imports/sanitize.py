"""Sanitizes foreign strings, numbers and IDs, and tracks what is lost."""

import re
from collections import Counter
from typing import Any, cast

from hearth.core.guilds import display_names
from hearth.core.ids import MAX_ID
from hearth.core.imports.foreign import ImportLoss
from hearth.core.serialization import parse_timestamp
from hearth.core.text.unicode import truncate

Json = dict[str, Any]

MAX_SUBJECTS = 200
"""Maximum subjects of one reason between two reports. Further losses are only counted."""

_UNSTORABLE = re.compile("[\x00\ud800-\udfff]")
"""PostgreSQL cannot store NUL, and UTF-8 cannot encode lone surrogates."""

_NOT_IN_NAMES = re.compile("[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


def sanitize_text(text: str) -> str:
    """Return a text with U+FFFD instead of each character that cannot be stored."""
    if text.isascii() and "\x00" not in text:
        return text
    return _UNSTORABLE.sub("\ufffd", text)


class LossTracker:
    """Counts losses by reason and subject."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()
        self._subjects: Counter[str] = Counter()

    def add(self, reason: str, subject: str = "", count: int = 1) -> None:
        """Count a loss, unless `count` is 0 or less."""
        if count > 0:
            key = reason, sanitize_text(subject[:100])
            if key not in self._counts:
                self._subjects[reason] += 1
                if self._subjects[reason] > MAX_SUBJECTS:
                    key = reason, ""
            self._counts[key] += count

    def take(self) -> list[ImportLoss]:
        """Return the losses since the last call."""
        counts, self._counts = self._counts, Counter()
        self._subjects.clear()
        return [ImportLoss(reason=key[0], subject=key[1], count=n) for key, n in counts.items()]

    def clean_text(self, text: str | None, maximum: int, subject: str = "") -> str | None:
        """Sanitize text and truncate it to `maximum` characters. Return None if it is empty."""
        if text and len(text) > maximum:
            self.add("text_cut", subject)
        return sanitize_text(truncate(text, maximum)) if text else None

    def clean_name(self, name: str | None, maximum: int, default: str, minimum: int = 1) -> str:
        """Return a name that the API would accept, or `default` if nothing visible is left."""
        name = display_names.clean_name(_NOT_IN_NAMES.sub(" ", name or ""))
        name = (self.clean_text(name, maximum, name) or "").rstrip()
        return default if display_names.name_problem(name, minimum, maximum) else name


def clamp(value: int, minimum: int, maximum: int) -> int:
    """Clamp a value to a range."""
    return max(minimum, min(value, maximum))


def valid_id(id: int | None) -> int | None:
    """Return the number if it is a valid ID, or else None."""
    return id if id is not None and 0 < id <= MAX_ID else None


def as_timestamp_ms(text: object) -> int | None:
    """Return the epoch milliseconds of an ISO 8601 time, or None for anything else."""
    return parse_timestamp(text) if isinstance(text, str) else None


# Accessors for untrusted JSON. A value of the wrong type counts as missing.


def as_text(value: object) -> str:
    """Return the value as a sanitized string."""
    return sanitize_text(value) if isinstance(value, str) else ""


def as_number(value: object) -> int | None:
    """Return the value as an integer from 0 to `MAX_ID`. Numeric strings are accepted."""
    if isinstance(value, str) and value.isascii() and value.isdecimal() and len(value) <= 19:
        value = int(value)
    return value if type(value) is int and 0 <= value <= MAX_ID else None


def as_dict(value: object) -> Json:
    """Return the value if it is an object, or else an empty one."""
    return cast("Json", value) if isinstance(value, dict) else {}


def as_dicts(value: object) -> list[Json]:
    """Return the objects of an array."""
    items = cast("list[object]", value) if isinstance(value, list) else []
    return [mapping for item in items if (mapping := as_dict(item))]

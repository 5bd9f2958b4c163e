"""Validation of guild, channel, role and member names.

Annotate a request field with `name_limits(min, max)`. The request decoder then cleans the name and
rejects it if it is invalid.
"""

import re
import unicodedata

from msgspec import Meta

CONTROL_CHARACTERS = re.compile(r"[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""Unicode's category Cc, and the characters that change the direction of the text around a name."""

_BLANK = frozenset("\u115f\u1160\u2800\u3164\uffa0")
"""Letters and symbols that show nothing."""

_INVISIBLE = frozenset(("Cc", "Cf", "Mn", "Me", "Zs", "Zl", "Zp"))
"""Unicode categories of characters that show nothing by themselves."""

_MAX_UNCLEANED_LENGTH = 4096

_DASHES = re.compile(r"[-\s]*\s[-\s]*")


def name_limits(min_length: int, max_length: int) -> Meta:
    """Return a length constraint that applies after cleaning."""
    return Meta(
        extra={"display_name": (min_length, max_length)},
        extra_json_schema={"minLength": min_length, "maxLength": max_length},
    )


def clean_name(name: str) -> str:
    """Trim a name and collapse its whitespace. A huge one stays, and fails the length check."""
    if len(name) > _MAX_UNCLEANED_LENGTH:
        return name
    return " ".join(name.split())


def name_problem(name: str, min_length: int, max_length: int) -> tuple[str, str] | None:
    """Return the error code and message for a cleaned name, or None if it is valid."""
    if not min_length <= len(name) <= max_length:
        if min_length:
            return (
                "BASE_TYPE_BAD_LENGTH",
                f"Must be between {min_length} and {max_length} in length.",
            )
        return "BASE_TYPE_MAX_LENGTH", f"Must be {max_length} or fewer in length."
    if CONTROL_CHARACTERS.search(name):
        return "NAME_INVALID_CHARACTERS", "Must not contain control characters."
    if name and all(char in _BLANK or unicodedata.category(char) in _INVISIBLE for char in name):
        return "NAME_INVISIBLE", "Must contain a visible character."
    return None


def text_channel_name(name: str) -> str:
    """Return the name of a text channel: in lower case, and with a hyphen for each space."""
    # Python would turn Turkish İ into an i with a second dot.
    return _DASHES.sub("-", name.lower().replace("i\u0307", "i"))

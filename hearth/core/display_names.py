"""Names that people see: of guilds, channels, roles and members.

A request field that holds such a name has the type `Annotated[str, limits(least, most)]`. The
decoder of requests (`core.wire`) then cleans the name and refuses it if it is invalid.
"""

import re
import unicodedata

from msgspec import Meta

_DIRECTIONS = frozenset("\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069")
"""Characters that change the direction of the text around a name."""

_BLANK = frozenset("\u115f\u1160\u2800\u3164\uffa0")
"""Letters and symbols that show nothing."""

_INVISIBLE = frozenset(("Cc", "Cf", "Mn", "Me", "Zs", "Zl", "Zp"))
"""Unicode categories of characters that show nothing by themselves."""

_DASHES = re.compile(r"[-\s]*\s[-\s]*")


def limits(least: int, most: int) -> Meta:
    """Return the limits of a name's length, which count after the name was cleaned."""
    return Meta(
        extra={"display_name": (least, most)},
        extra_json_schema={"minLength": least, "maxLength": most},
    )


def clean(name: str) -> str:
    """Return a name without outer white space, and with one space for each run of white space."""
    return " ".join(name.split())


def fault(name: str, least: int, most: int) -> tuple[str, str] | None:
    """Return the error code and the text for an invalid name, or None for a valid one.

    `name` was cleaned before.
    """
    if not least <= len(name) <= most:
        if least:
            return "BASE_TYPE_BAD_LENGTH", f"Must be between {least} and {most} in length."
        return "BASE_TYPE_MAX_LENGTH", f"Must be {most} or fewer in length."
    if any(unicodedata.category(each) == "Cc" or each in _DIRECTIONS for each in name):
        return "NAME_INVALID_CHARACTERS", "Must not contain control characters."
    if name and all(each in _BLANK or unicodedata.category(each) in _INVISIBLE for each in name):
        return "NAME_INVISIBLE", "Must contain a visible character."
    return None


def text_channel_name(name: str) -> str:
    """Return the name of a text channel: in lower case, and with a hyphen for each space."""
    # Python would turn Turkish İ into an i with a second dot.
    return _DASHES.sub("-", name.lower().replace("i\u0307", "i"))

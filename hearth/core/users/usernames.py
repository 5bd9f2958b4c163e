"""Rules for usernames (Discord, "Usernames"; UTS #39).

Usernames are lowercase and have 2 to 32 letters a to z, digits, dots and underscores. Two names
that look alike have the same `skeleton`, and only one of them can be used.
"""

import re
import unicodedata

from hearth.core.guilds import display_names
from hearth.core.text.unicode import JOINERS
from hearth.core.validation import FormProblem

_NAME = re.compile(r"[a-z0-9._]{2,32}")

RESERVED = frozenset(
    (
        "everyone", "here", "system", "discord", "hearth", "admin", "administrator", "moderator",
        "operator", "owner", "root", "server", "staff", "support", "official", "webhook", "bot",
        "clyde", "deleted_user", "deleteduser",
    )
)  # fmt: skip
"""Names that look official or like a mass mention."""

_CONFUSABLES = str.maketrans(
    {
        # Characters that usernames can contain.
        "0": "o", "1": "l", "|": "l", "m": "rn", "w": "vv",
        # Cyrillic and Greek letters, which the names of bots can contain.
        "а": "a", "в": "b", "с": "c", "ԁ": "d", "е": "e", "һ": "h", "і": "i",  # noqa: RUF001
        "ӏ": "l", "ј": "j", "к": "k", "ո": "n", "о": "o", "р": "p", "ѕ": "s",  # noqa: RUF001
        "т": "t", "у": "y", "х": "x", "ѵ": "v", "ѡ": "vv", "м": "rn", "α": "a",  # noqa: RUF001
        "ε": "e", "ι": "i", "κ": "k", "ν": "v", "ο": "o", "ρ": "p", "τ": "t",  # noqa: RUF001
        "υ": "u", "χ": "x", "ı": "i", "ɑ": "a", "ɡ": "g",  # noqa: RUF001
    }
)  # fmt: skip
"""Characters from the table of UTS #39 that look like Latin letters, and those letters."""


_BAD_LENGTH: FormProblem = (
    ("username",), "BASE_TYPE_BAD_LENGTH", "Must be between 2 and 32 in length."
)  # fmt: skip


def normalize_username(text: str) -> str:
    """Return a name in the form in which it is stored and searched."""
    return unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold()).strip()


def parse_username(text: str) -> str:
    """Return the username that somebody has typed, in any case and with or without an "@"."""
    return normalize_username(text).removeprefix("@").lstrip()


def bot_display_name(text: str) -> str | None:
    """Return a bot's name with its capitals, as its display name. Without any, return None."""
    written = unicodedata.normalize("NFKC", text).strip()
    return None if written == normalize_username(text) else written


def skeleton(name: str) -> str:
    """Return what a name looks like. Names that can be confused have the same skeleton."""
    parts = unicodedata.normalize("NFD", normalize_username(name))
    bare = "".join(
        char for char in parts if not unicodedata.combining(char) and char not in JOINERS
    )
    return bare.translate(_CONFUSABLES)


_RESERVED = frozenset(map(skeleton, RESERVED))
_MASS_MENTIONS = frozenset(map(skeleton, ("everyone", "here")))


def username_problem(name: str, *, by_operator: bool = False) -> FormProblem | None:
    """Return the validation error for a normalized username, or None.

    The operator may use official-looking names.
    """
    path = ("username",)
    if not 2 <= len(name) <= 32:
        return _BAD_LENGTH
    if _NAME.fullmatch(name) is None:
        message = "Username can only use letters, numbers, underscores and periods."
        return path, "USERNAME_INVALID_CHARACTERS", message
    if ".." in name:
        return path, "USERNAME_INVALID_CHARACTERS", "Username cannot contain consecutive periods."
    reserved = _MASS_MENTIONS if by_operator else _RESERVED
    if skeleton(name) in reserved or name.startswith("deleted_user"):
        return path, "USERNAME_INVALID", "Username is reserved."
    return None


def _is_allowed(character: str) -> bool:
    """Return whether a bot's name may have a character. Emoji can be newer than Python's tables."""
    return character.isprintable() or character in JOINERS or 0x1F300 <= ord(character) <= 0x1FAFF


def bot_name_problem(name: str, *, by_operator: bool = False) -> FormProblem | None:
    """Return the validation error for a normalized bot name, or None. Any script is allowed.

    The operator may use official-looking names.
    """
    path = ("username",)
    if not 2 <= len(name) <= 32:
        return _BAD_LENGTH
    if display_names.name_problem(name, 2, 32) or not all(map(_is_allowed, name)):
        return path, "USERNAME_INVALID_CHARACTERS", "Username cannot contain control characters."
    reserved = _MASS_MENTIONS if by_operator else _RESERVED
    if skeleton(name) in reserved or name.startswith("deleted_user"):
        return path, "USERNAME_INVALID", "Username is reserved."
    return None

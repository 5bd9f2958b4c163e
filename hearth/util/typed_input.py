"""Reads lists, numbers and codes as people type and paste them, on any keyboard."""

import re
from unicodedata import category, decimal, normalize

_QUOTES = "\"'\u201c\u201d\u201e\u2018\u2019«»「」"
_SEPARATORS = (
    r"\s,;\u037e\u055d\u060c\u061b\u07f8\u104a\u1363\u1364\u1802\u1808\u3001\ua4fe\ua60d\ua6f5"
    r"\ufe10\ufe11\ufe14\ufe50\ufe51\ufe54\uff0c\uff1b\uff64"
)
"""Whitespace, and the commas and semicolons of all scripts."""


def strip_quotes(text: str) -> str:
    """Remove surrounding whitespace and a pair of quotes, which `docker --env-file` passes on."""
    text = text.strip()
    is_quoted = len(text) > 1 and text[0] in _QUOTES and text[-1] in _QUOTES
    return text[1:-1].strip() if is_quoted else text


def split_list(text: str) -> list[str]:
    """Split a list whose entries have no spaces. It may be written as a JSON or TOML array."""
    text = strip_quotes(text)
    # Brackets also surround IPv6 addresses.
    if text[:1] + text[-1:] == "[]" and not re.match(r"\[[0-9A-Fa-f]*:[0-9A-Fa-f]*:", text):
        text = text[1:-1]
    # Only a comma ends the path of a socket.
    return re.findall(rf"(?<![^\s,])unix:[^\s,]+|[^{_SEPARATORS}{_QUOTES}]+", text)


def normalize_digits(text: str) -> str:
    """Convert digits and full-width characters to ASCII, and remove invisible characters."""
    return "".join(
        normalize("NFKC", char) if "\uff01" <= char <= "\uff5e" else str(decimal(char, char))
        for char in text
        if category(char) != "Cf"
    )


def normalize_code(text: str) -> str:
    """Return a one-time code with ASCII digits, and without spaces and dashes."""
    # Japanese keyboards type U+30FC for a hyphen.
    return re.sub(r"[\s\-\u2010-\u2015\u2212\u30fc]", "", normalize_digits(text))

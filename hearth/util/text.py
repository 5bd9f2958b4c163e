"""Shows text of unknown origin in a terminal or a log, so that it cannot pose as other output.

Control characters can delete or overwrite lines, and bidirectional overrides can reorder them.
"""

import unicodedata

INDENT = "    "

_ALLOWED = {"\t", "\u200c", "\u200d"}
"""Harmless controls: a tab, and the joiners that Persian, Hindi and many emojis need."""

_ESCAPED_CATEGORIES = {"Cc", "Cf", "Cs", "Zl", "Zp"}
"""Unicode categories of controls, invisible format characters, surrogates and line separators."""


def escape_controls(text: str) -> str:
    """Return `text` with each control character as an escape such as `\\x1b` or `\\n`."""
    if text.isprintable():  # Most text is, and this check is fast.
        return text
    return "".join(
        char.encode("unicode_escape").decode()
        if char not in _ALLOWED and unicodedata.category(char) in _ESCAPED_CATEGORIES
        else char
        for char in text
    )


def escape_and_indent(text: str) -> str:
    """Return `text` like `escape_controls`, but keep its line ends and indent each further line."""
    lines = text.replace("\r\n", "\n").split("\n")
    return f"\n{INDENT}".join(map(escape_controls, lines))

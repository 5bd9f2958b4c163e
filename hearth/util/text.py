"""Escapes untrusted text for terminals and logs, so it cannot spoof other output.

Control characters can erase or overwrite lines, and bidirectional overrides can reorder them.
"""

import unicodedata

INDENT = "    "

_ALLOWED = {"\t", "\u200c", "\u200d"}
"""Harmless controls: a tab, and the joiners that Persian, Hindi and many emojis need."""

_ESCAPED_CATEGORIES = {"Cc", "Cf", "Cs", "Zl", "Zp"}
"""Unicode categories of controls, invisible format characters, surrogates and line separators."""


def escape_controls(text: str) -> str:
    """Return `text` with each control character as an escape such as `\\x1b` or `\\n`."""
    if text.isprintable():  # Fast path for the common case.
        return text
    return "".join(
        char.encode("unicode_escape").decode()
        if char not in _ALLOWED and unicodedata.category(char) in _ESCAPED_CATEGORIES
        else char
        for char in text
    )


def escape_and_indent(text: str) -> str:
    """Like `escape_controls`, but keep line breaks and indent continuation lines."""
    lines = text.replace("\r\n", "\n").split("\n")
    return f"\n{INDENT}".join(map(escape_controls, lines))

"""The result type of all doctor checks."""

from typing import Literal, NamedTuple


class Finding(NamedTuple):
    """One finding, and what to do about it."""

    subject: str
    state: Literal["ok", "warning", "trouble"]
    text: str
    todo: str = ""
    advice: Literal["", "listen", "mail", "contact", "backups"] = ""
    """A stable identifier for `todo`, if the console has a button for it."""

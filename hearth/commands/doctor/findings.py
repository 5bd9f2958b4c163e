"""The checks of `hearth doctor`. Each returns findings in plain words."""

from typing import Literal, NamedTuple


class Finding(NamedTuple):
    """One finding, and what to do about it."""

    subject: str
    state: Literal["ok", "warning", "trouble"]
    text: str
    todo: str = ""
    advice: Literal["", "listen", "mail", "contact", "backups"] = ""
    """A fixed name of `todo`, if the console has a button of its own for it."""

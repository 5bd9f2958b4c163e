"""The doubts about a place of backups that a take-over overrides, each with its remedy."""

from typing import Literal

TakeoverReason = Literal["other_copy", "owner_missing", "backups_missing"]

_COMMAND = "hearth backups run --take-over"

TAKEOVER_REMEDIES: dict[TakeoverReason, str] = {
    "other_copy": f"If this copy replaces the other one, run: {_COMMAND}",
    "owner_missing": f"If the backups there are those of this server, run: {_COMMAND}",
    "backups_missing": f"Check that the disk is mounted. To start anew there, run: {_COMMAND}",
}
"""Stored alerts have only these words, so a changed remedy would hide their button."""


def get_takeover_reason(remedy: str) -> TakeoverReason | None:
    """Return the doubt that has this remedy, or None if a take-over would not help."""
    return next((reason for reason, text in TAKEOVER_REMEDIES.items() if text == remedy), None)

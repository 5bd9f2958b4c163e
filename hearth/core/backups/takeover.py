"""Reasons why a backup destination needs an explicit failover, each with its remedy."""

from typing import Literal

TakeoverReason = Literal["other_copy", "owner_missing", "backups_missing"]

_COMMAND = "hearth backups run --take-over"

TAKEOVER_REMEDIES: dict[TakeoverReason, str] = {
    "other_copy": f"If this copy replaces the other one, run: {_COMMAND}",
    "owner_missing": f"If the backups there are those of this server, run: {_COMMAND}",
    "backups_missing": f"Check that the disk is mounted. To start anew there, run: {_COMMAND}",
}
"""Do not reword these: stored alerts are matched by this text to show the failover button."""


def get_takeover_reason(remedy: str) -> TakeoverReason | None:
    """Return the reason that belongs to a remedy, or None if a failover would not help."""
    return next((reason for reason, text in TAKEOVER_REMEDIES.items() if text == remedy), None)

"""The errors of encrypted backups, each with a remedy."""

import os

from hearth.core.ports.backup_schedule import Trouble
from hearth.core.ports.failures import StorageFull, Unusable


class VaultFailed(Unusable):
    """Backups cannot be written or read."""

    def __init__(self, text: str, remedy: str) -> None:
        super().__init__(f"{text} {remedy}")
        self.trouble = Trouble(text, remedy)


class Damaged(VaultFailed):
    """The place answers, but a part of a backup is missing or has other bytes."""

    def __init__(self, text: str) -> None:
        super().__init__(text, "`hearth backups list` names the other backups.")


FAILURES = (Unusable, StorageFull, OSError)
"""Errors that a place, a disk or damaged data can cause."""


def is_interruption(error: BaseException) -> bool:
    """Return whether a restore that has ended with this error can continue later."""
    return isinstance(error, VaultFailed | KeyboardInterrupt) and not isinstance(error, Damaged)


def trouble_of(error: Exception) -> Trouble:
    """Return one of `FAILURES` in words for the operator."""
    if isinstance(error, VaultFailed):
        return error.trouble
    text = str(error)
    if isinstance(error, OSError) and error.errno:
        text = f"{error.filename or 'A file'}: {os.strerror(error.errno)}."
    return Trouble(text, "Remove the cause, then run: hearth backups run")

"""The errors of encrypted backups, each with a remedy."""

import os

from hearth.core.backups.schedule import BackupProblem
from hearth.core.ports.errors import StorageError, StorageOpenError


class RepositoryError(StorageOpenError):
    """Backups cannot be written or read."""

    def __init__(self, text: str, remedy: str) -> None:
        super().__init__(f"{text} {remedy}")
        self.problem = BackupProblem(text, remedy)


class CorruptBackupError(RepositoryError):
    """The destination is reachable, but part of a backup is missing or corrupt."""

    def __init__(self, text: str) -> None:
        super().__init__(text, "`hearth backups list` shows the other backups.")


BACKUP_ERRORS = (StorageOpenError, StorageError, OSError)
"""Errors that a destination, a disk or damaged data can cause."""


def is_resumable(error: BaseException) -> bool:
    """Return whether a restore that has ended with this error can continue later."""
    return isinstance(error, RepositoryError | KeyboardInterrupt) and not isinstance(
        error, CorruptBackupError
    )


def describe_backup_error(error: Exception) -> BackupProblem:
    """Return one of `BACKUP_ERRORS` in words for the operator."""
    if isinstance(error, RepositoryError):
        return error.problem
    text = str(error)
    if isinstance(error, OSError) and error.errno:
        text = f"{error.filename or 'A file'}: {os.strerror(error.errno)}."
    return BackupProblem(text, "Fix the cause, then run: hearth backups run")

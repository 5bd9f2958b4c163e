"""The port for scheduled, encrypted backups."""

from typing import Protocol

from msgspec import Struct

from hearth.core.backups.manifest import BackupCounts
from hearth.core.backups.retention import BackupRecord
from hearth.core.operator.maintenance import BackupsState
from hearth.core.operator.stamps import Stamp


class BackupProblem(Struct, frozen=True):
    """A backup problem and its remedy. Neither contains secrets."""

    text: str
    remedy: str


class BackupReport(Struct, kw_only=True):
    """The result of one run: backup, test restore and pruning, each with its own problem field.

    `backup` is None if none was created. `sent_files` and `sent_bytes` count new uploads. `removed`
    names the pruned backups, and `kept` are the remaining ones. `stamp` is what the run wrote to
    the destination.
    """

    backup: BackupRecord | None = None
    counts: BackupCounts | None = None
    sent_files: int = 0
    sent_bytes: int = 0
    removed: list[str] = []
    kept: list[BackupRecord] = []
    backup_trouble: BackupProblem | None = None
    test_trouble: BackupProblem | None = None
    place_trouble: BackupProblem | None = None
    stamp: Stamp | None = None


class BackupSchedule(Protocol):
    """Makes the scheduled backups of a server."""

    destination: str | None
    """Where the backups go, as in the settings."""

    async def run(self, *, test: bool, take_over: bool) -> BackupReport:
        """Create a backup now, and update the backup alerts.

        `test` forces a test restore. `take_over` claims the destination even if an earlier copy of
        this server has used it, or its backups are gone.
        """
        ...

    async def has_taken_over(self) -> bool:
        """Return whether a takeover lets unconfirmed data prune at this destination."""
        ...

    def state(self) -> BackupsState:
        """Return the last known state, without contacting the destination."""
        ...

    async def close(self) -> None:
        """Stop a running backup, without an alert. Idempotent."""
        ...

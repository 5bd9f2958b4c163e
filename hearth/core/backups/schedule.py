"""The port by which a server sends an encrypted backup to the place in its settings."""

from typing import Protocol

from msgspec import Struct

from hearth.core.backups.manifest import BackupCounts
from hearth.core.backups.retention import BackupRecord
from hearth.core.operator.maintenance import BackupsState


class BackupProblem(Struct, frozen=True):
    """A sentence about a problem of backups, and one about what to do. Neither has secrets."""

    text: str
    remedy: str


class BackupReport(Struct, kw_only=True):
    """The result of one run: backup, test restore and thinning.

    `backup` is None if none was made. `sent_files` and `sent_bytes` count what the place did not
    have yet, and `removed` names the backups that were thinned out. `kept` are those that remain.
    Each of the three steps has a field for its trouble.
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


class BackupSchedule(Protocol):
    """Makes the scheduled backups of a server."""

    destination: str | None
    """Where the backups go, as in the settings."""

    async def run(self, *, test: bool, take_over: bool) -> BackupReport:
        """Make a backup now, and raise or clear the alerts about backups.

        `test` restores it for a test even if none is due. `take_over` uses the place although an
        earlier copy of this server did, or although its backups are gone.
        """
        ...

    def state(self) -> BackupsState:
        """Return what the server knows of its backups, without a look at their place."""
        ...

    async def close(self) -> None:
        """Stop a running backup, without an alert. May be called again."""
        ...

"""Per-process state for backups."""

from hearth.core.backups.local import LocalBackups
from hearth.core.backups.manifest import BackupWriter
from hearth.core.backups.schedule import BackupSchedule


class BackupState:
    """The backup writer, schedule and local backups, if this process has them."""

    def __init__(self, creator: BackupWriter | None) -> None:
        self.creator = creator
        self.schedule: BackupSchedule | None = None
        self.local: LocalBackups | None = None

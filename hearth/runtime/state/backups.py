"""Per-process state for backups."""

from hearth.core.backups.manifest import BackupWriter
from hearth.core.backups.schedule import BackupSchedule


class BackupState:
    """The backup writer and schedule, if this process has them."""

    def __init__(self, creator: BackupWriter | None) -> None:
        self.creator = creator
        self.schedule: BackupSchedule | None = None

"""The input of `backup_process`, kept apart so that the child needn't import the server."""

from pathlib import Path

from msgspec import Struct

from hearth.config.sections import BackupsConfig, StorageConfig

BACKUP_WORK_DIR = "backups/work"
"""A path in the data directory. It exists only during a backup."""

SNAPSHOT = "snapshot"
"""The snapshot's directory in `BACKUP_WORK_DIR`, and the line with which the child requests it."""


class BackupRequest(Struct, frozen=True, kw_only=True):
    """The input of `backup_process`.

    `marks`, `used`, `take_over` and the stamps are passed to `BackupRepository.claim`. The run is
    skipped if the destination has a backup newer than `due_at`, because another node created it.
    """

    settings: BackupsConfig
    storage: StorageConfig
    data: Path
    marks: tuple[str, ...]
    used: bool
    take_over: bool
    test: bool
    due_at: float | None
    uplink_descriptor: int = -1
    """The inherited file of the server's `SharedUplink`."""
    stamp_history: dict[int, int]
    stamp_value: int
    may_prune: bool = True
    estimated_wall: float | None = None
    """The server's time, if it ignores the system clock."""

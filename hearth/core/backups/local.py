"""The rules and the port for local backups, which a server makes without any setup."""

from collections.abc import Sequence
from typing import Protocol

from hearth.core.backups.retention import BackupRecord
from hearth.core.backups.schedule import BackupReport
from hearth.core.operator.disk_space import low_space_threshold

LOCAL_PREFIX = "local/"
"""Starts the name of every local backup, such as `local/2026-12-25.17`."""

LOCAL_BACKUPS_DIR = "backups/local"
"""A path in the data directory."""

OFFSITE_ALERT = "backup-offsite"
"""Stays until a backup has left the data's disk, or `backups.external` is set."""


def is_local(name: str) -> bool:
    """Return whether a backup's name is that of a local one."""
    return name.startswith(LOCAL_PREFIX)


def find_best(records: Sequence[BackupRecord]) -> BackupRecord | None:
    """Return the newest backup without known damage, or else the newest. Pass the oldest first."""
    candidates = [record for record in records if record.is_good] or records
    return candidates[-1] if candidates else None


def find_outdated(
    records: Sequence[BackupRecord], *, keep_s: float, wall: float, expiry_wall: float
) -> list[BackupRecord]:
    """Return the backups that are older than the undo period, or dated that far ahead.

    Downtime looks like a clock that jumped. So the best backup ages only as fast as the expiry
    clock, which leaves time to replace it, or to repair damaged data from it.
    """
    best = find_best(records)

    def is_outdated(record: BackupRecord) -> bool:
        made_at = record.made_at.timestamp()
        if record is best:
            return expiry_wall - made_at >= keep_s
        return abs(wall - made_at) >= keep_s

    return [record for record in records if is_outdated(record)]


def get_free_space_goal(
    *, total_bytes: int, reserve_bytes: int, store_bytes: int, is_last: bool
) -> int:
    """Return the free space below which a backup is deleted.

    Spare backups leave room for uploads, and for the copies of the stores that a compaction, an
    upgrade or a repair writes. The last one yields only to messages, so no upload can push it out.
    """
    margin_bytes = low_space_threshold(total_bytes, reserve_bytes) - reserve_bytes
    if is_last:
        return reserve_bytes + margin_bytes // 2
    return reserve_bytes + 2 * margin_bytes + 2 * store_bytes


class LocalBackups(Protocol):
    """Makes, tests and deletes the backups in the data directory."""

    def is_enabled(self) -> bool:
        """Return whether this server makes local backups."""
        ...

    def is_running(self) -> bool:
        """Return whether a backup or its test is running."""
        ...

    def start(self) -> None:
        """Start the schedule. Old backups expire even if no new ones are made."""
        ...

    async def list_backups(self) -> list[BackupRecord]:
        """Return the backups, oldest first."""
        ...

    async def run(self) -> BackupReport:
        """Make and test a backup now, and update its alert."""
        ...

    async def prune(self) -> None:
        """Delete the backups that are too old, or whose space is needed."""
        ...

    async def delete_all(self) -> None:
        """Wait for a running backup, and then delete all. Raises OSError."""
        ...

    async def close(self) -> None:
        """Stop a running test, and raise no more alerts. Idempotent."""
        ...

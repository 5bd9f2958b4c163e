"""Records of scheduled backups, and their retention policy."""

from collections.abc import Callable, Hashable, Sequence
from datetime import datetime, timedelta

from msgspec import Struct

from hearth.core.backups.manifest import FileDigest

RECORD_FORMAT = 1
"""Format of a record, and of the files that it describes."""


class BackupRecord(Struct, frozen=True, kw_only=True):
    """Unencrypted metadata about a complete backup.

    `name` is a date and a sequence number, such as `2026-12-25.17`. The number orders the backups
    independently of the clock. `archive` is the encrypted file with everything except uploads, and
    `needs` is the list of uploads.

    `damaged` counts files and messages that were already corrupt on the server. `faults` come from
    the test restore at `tested_at`, and `archive_damaged` from a later checksum verification.
    """

    format: int = RECORD_FORMAT
    name: str
    made_at: datetime
    version: str
    public_keys: tuple[str, ...]
    archive: FileDigest
    needs: FileDigest
    files: int
    file_bytes: int
    damaged: int = 0
    tested_at: datetime | None = None
    faults: tuple[str, ...] = ()
    archive_damaged: bool = False

    @property
    def is_intact(self) -> bool:
        """Whether the backup has no known problems."""
        return not self.faults and not self.archive_damaged

    @property
    def is_good(self) -> bool:
        """Whether neither the backup nor the data that it was made from has known damage."""
        return self.is_intact and not self.damaged

    @property
    def is_verified(self) -> bool:
        """Whether the backup has passed a test restore."""
        return self.tested_at is not None and self.is_intact


class RetentionPolicy(Struct, frozen=True):
    """How many daily, weekly and monthly backups to keep."""

    days: int
    weeks: int
    months: int


def parse_backup_number(name: str) -> int:
    """Return the number in the name of a backup."""
    return int(name.rpartition(".")[2])


def find_expired(records: Sequence[BackupRecord], policy: RetentionPolicy) -> list[BackupRecord]:
    """Return the backups that can be deleted, newest first.

    Only periods that have a backup count, so long downtime or a clock jump deletes no more than a
    normal run.
    """
    newest_first = sorted(
        records, key=lambda record: parse_backup_number(record.name), reverse=True
    )
    retained = {
        record.name
        for record in newest_first
        if abs(newest_first[0].made_at - record.made_at) < timedelta(days=1)
    }
    periods: list[tuple[int, Callable[[datetime], Hashable]]] = [
        (policy.days, datetime.date),
        (policy.weeks, lambda at: at.isocalendar()[:2]),
        (policy.months, lambda at: (at.year, at.month)),
    ]
    for count, period_of in periods:
        last: dict[Hashable, str] = {}
        for record in newest_first:
            last.setdefault(period_of(record.made_at), record.name)
        retained.update(list(last.values())[:count])
    retained.update([record.name for record in newest_first if record.is_verified][:1])
    retained.update([record.name for record in newest_first if record.is_good][:1])
    return [record for record in newest_first if record.name not in retained]

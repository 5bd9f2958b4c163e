"""The records of scheduled backups, and the rule that thins them by age."""

from collections.abc import Callable, Hashable, Sequence
from datetime import datetime, timedelta

from msgspec import Struct

from hearth.core.backups.manifest import FileDigest

RECORD_FORMAT = 1
"""Format of a record, and of the files that it describes."""


class BackupRecord(Struct, frozen=True, kw_only=True):
    """The facts about a complete backup that can be read without the private key.

    `name` is a date and a number, such as `2026-12-25.17`. The number counts the backups of a
    place, so their order does not depend on a clock. `archive` is the encrypted file with
    everything but people's files, and `needs` the list of those.

    `damaged` counts files and messages that were damaged on the server already. `faults` is what a
    test restore at `tested_at` found, and `archive_damaged` what a later comparison found.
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
        """Whether no fault of this backup is known."""
        return not self.faults and not self.archive_damaged

    @property
    def is_verified(self) -> bool:
        """Whether a test restore of this backup found no fault."""
        return self.tested_at is not None and self.is_intact


class RetentionPolicy(Struct, frozen=True):
    """For how many days, weeks and months one backup each is kept."""

    days: int
    weeks: int
    months: int


def parse_backup_number(name: str) -> int:
    """Return the number in the name of a backup."""
    return int(name.rpartition(".")[2])


def find_expired(records: Sequence[BackupRecord], policy: RetentionPolicy) -> list[BackupRecord]:
    """Return the backups that can be deleted, the newest first.

    Only days, weeks and months that have a backup count. A long pause or a jump of the clock
    therefore deletes no more than a normal night.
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
    retained.update(
        [record.name for record in newest_first if record.is_intact and not record.damaged][:1]
    )
    return [record for record in newest_first if record.name not in retained]

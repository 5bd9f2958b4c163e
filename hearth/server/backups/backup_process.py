"""The child process for one scheduled backup: upload, test restore and pruning.

It reads a `BackupRequest` from stdin, asks the server for a snapshot, and prints a `BackupReport`.
It is safe to kill at any time.
"""

import asyncio
import logging
import os
import secrets
import sys
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth.core.backups.manifest import KEY_FILE, REPAIR_HINT
from hearth.core.backups.retention import (
    BackupRecord,
    RetentionPolicy,
    find_expired,
    parse_backup_number,
)
from hearth.core.backups.schedule import BackupProblem, BackupReport
from hearth.server.backups.destinations import open_repository
from hearth.server.backups.request import BACKUP_WORK_DIR, SNAPSHOT, BackupRequest
from hearth.server.storage.files import get_bucket_location
from hearth.store.backups import age
from hearth.store.backups.destinations import BucketDestination
from hearth.store.backups.errors import BACKUP_ERRORS, RepositoryError, describe_backup_error
from hearth.store.backups.repository import ARCHIVE_SUFFIX, BackupRepository, backup_key
from hearth.store.backups.restore import read_manifest
from hearth.store.backups.sources import EncryptedBackup
from hearth.store.backups.upload import BackupUploader
from hearth.store.files.bucket import S3Bucket
from hearth.store.filesystem import FileCopier, digest_file, make_private_dirs, read_or_empty
from hearth.store.repair.identity import try_read
from hearth.store.retry import Retrier
from hearth.store.secret_key import SPARE_KEY_FILE, find_secret_key, read_fingerprint
from hearth.util.parent_process import init_child
from hearth.util.shared_uplink import SharedUplink
from hearth.util.socket_pacing import ANY_PORT, SocketPacer

MAX_REPORTED_FAULTS = 3
"""Maximum number of problems listed in a record or an alert."""

_TEST_SLACK = timedelta(hours=12)
"""How early a test restore may run, so that it stays on the same weekday."""


async def run_backup(
    request: BackupRequest, now: datetime, snapshot: Callable[[], None]
) -> BackupReport:
    """Run one backup. `snapshot` creates the unencrypted backup in `BACKUP_WORK_DIR`."""
    report, work = BackupReport(), request.data / BACKUP_WORK_DIR
    try:
        age.require_public_keys(request.settings.public_keys)
        _require_outside_data_dir(request)
        make_private_dirs(work)
        async with open_repository(
            request.settings, work, request.storage.reserve_bytes
        ) as repository:
            with SocketPacer(SharedUplink(request.uplink_descriptor)).pacing([ANY_PORT]):
                await _BackupRun(request, repository, now, report).run(snapshot)
    except BACKUP_ERRORS as error:
        if report.backup is None:
            report.backup_trouble = describe_backup_error(error)
        else:
            problem = describe_backup_error(error)
            text = f"Older backups were not verified or pruned. {problem.text}"
            report.place_trouble = BackupProblem(text, problem.remedy)
    return report


def is_test_due(records: Sequence[BackupRecord], days: int, now: datetime) -> bool:
    """Return whether the next backup needs a test restore, with one every `days`."""
    if not days:
        return False
    for record in reversed(records):
        if record.faults:  # Only a test that passes clears the alert.
            return True
        if record.tested_at is not None:
            return not timedelta() <= now - record.tested_at < timedelta(days=days) - _TEST_SLACK
    return True


def _require_outside_data_dir(request: BackupRequest) -> None:
    destination = request.settings.place or ""
    if destination.startswith("/") and Path(destination).resolve().is_relative_to(
        request.data.resolve()
    ):
        raise RepositoryError(
            f"{destination} is in the data directory.",
            "Set backups.place to a directory on another disk.",
        )


def _read_key(request: BackupRequest) -> bytes:
    """Return the server's key. With a damaged one, the destination would look like another's."""
    data, fingerprint = request.data, 0
    if read_or_empty(data / KEY_FILE) != read_or_empty(data / SPARE_KEY_FILE):
        fingerprint = try_read(data, request.storage.metadata, read_fingerprint) or 0
    if (key := find_secret_key(data, fingerprint)) is None:
        raise RepositoryError(f"{data / KEY_FILE} is damaged or missing.", REPAIR_HINT)
    return key


class _BackupRun:
    """The steps of a run, which fill `report`."""

    def __init__(
        self,
        request: BackupRequest,
        repository: BackupRepository,
        now: datetime,
        report: BackupReport,
    ) -> None:
        self._request, self._repository, self._now, self._report = request, repository, now, report
        self._work_dir = request.data / BACKUP_WORK_DIR
        settings = request.settings
        self._keys = age.FileKeyring(_read_key(request), settings.public_keys)
        self._retention = RetentionPolicy(
            settings.keep_days, settings.keep_weeks, settings.keep_months
        )

    async def run(self, snapshot: Callable[[], None]) -> None:
        request, repository, report = self._request, self._repository, self._report
        report.stamp = await repository.claim(
            self._keys.server,
            request.marks,
            request.stamp_history,
            request.stamp_value,
            used=request.used,
            force=request.take_over,
        )
        # Back up even if the destination rejects deletions. The last step reports that.
        with suppress(RepositoryError):
            await repository.sweep_backups()
        contents = await repository.list_backups()
        report.kept = older = contents.records
        newest_at = older[-1].made_at.timestamp() if older else 0
        if request.due_at is not None and request.due_at <= newest_at <= self._now.timestamp():
            return
        await asyncio.to_thread(snapshot)
        uploader = self._create_uploader()
        if find_expired(older, self._retention):  # A tighter policy can free a full destination.
            with suppress(RepositoryError):
                await self._prune(spare=uploader.referenced_files())
        number = parse_backup_number(contents.names[-1]) + 1 if contents.names else 1
        is_tested = request.test or is_test_due(older, request.settings.test_days, self._now)
        # The test key exists only in this process, so the server cannot decrypt the archive later.
        test_key = age.generate_private_key() if is_tested else None
        more_keys = [] if test_key is None else [age.derive_public_key(test_key)]
        try:
            record = await uploader.upload(f"{self._now.date()}.{number}", self._now, more_keys)
        except BACKUP_ERRORS:
            # Uploaded files are complete. Keep them, so that the next attempt can resume.
            with suppress(*BACKUP_ERRORS):
                await repository.sweep_backups()
            raise
        finally:
            report.sent_files, report.sent_bytes = uploader.sent_files, uploader.sent_bytes
        report.backup, report.counts = record, uploader.manifest.counts
        report.kept = [*report.kept, record]
        if test_key is not None:
            await self._test_restore(uploader, record, test_key)
            await self._verify_older(report.kept[:-1])
        if faults := await self._prune():
            report.place_trouble = BackupProblem(
                f"Backups in {repository.destination.name} are damaged."
                f" {' '.join(truncate_faults(faults))}",
                "Check the destination's disk. To discard a backup, delete its file"
                " backups/NAME.json.",
            )

    def _create_uploader(self) -> BackupUploader:
        folder, storage = self._work_dir / SNAPSHOT, self._request.storage
        manifest, bucket = read_manifest(folder), None
        if manifest.bucket:
            bucket = BucketDestination(
                S3Bucket(get_bucket_location(storage, manifest.bucket)), Retrier(), "storage"
            )
        copier = FileCopier(self._work_dir, reserve_bytes=storage.reserve_bytes)
        return BackupUploader(self._repository, folder, manifest, self._keys, copier, bucket)

    async def _test_restore(self, uploader: BackupUploader, record: BackupRecord, key: str) -> None:
        """Test-restore the new backup, and upload any corrupt files again."""
        from hearth.server.backups.verify import verify_backup

        report = self._report
        try:
            backup = EncryptedBackup(
                self._repository, record.name, [key], lambda hash: [self._keys.private_key(hash)]
            )
            result = await verify_backup(backup, self._work_dir / "scratch", self._request.storage)
            record = replace(record, tested_at=self._now, faults=truncate_faults(result.faults))
            await self._repository.save(record)
            report.backup = report.kept[-1] = record
            await uploader.reupload(result.damaged_files)
        except BACKUP_ERRORS as error:
            problem = describe_backup_error(error)
            text = f"The test restore of {record.name} did not finish. {problem.text}"
            report.test_trouble = BackupProblem(text, problem.remedy)
            return
        if record.faults:
            note = "The damaged files were uploaded again. " if result.damaged_files else ""
            report.test_trouble = BackupProblem(
                f"The test restore of {record.name} failed. {' '.join(record.faults)}",
                f"{note}Check the disk of {self._repository.destination.name}, and the server's"
                " data with `hearth admin check`. Then run: hearth backups test",
            )

    async def _verify_older(self, records: Sequence[BackupRecord]) -> None:
        """Compare the archive of one older backup with its hash, which needs no key."""
        if intact := [record for record in records if not record.archive_damaged]:
            record = secrets.choice(intact)
            with self._repository.temp_file() as path:
                downloaded = await self._repository.destination.get(
                    backup_key(record.name, ARCHIVE_SUFFIX), path
                )
                if downloaded and await asyncio.to_thread(digest_file, path) != record.archive:
                    await self._repository.save(replace(record, archive_damaged=True))

    async def _prune(self, spare: Collection[str] = ()) -> list[str]:
        """Delete expired backups, and return the problems found in the others."""
        self._repository.require_undisputed()
        contents = await self._repository.list_backups()
        expired = find_expired(contents.records, self._retention) if self._request.may_prune else []
        names = [record.name for record in expired]
        await self._repository.remove(names)
        self._report.removed += names
        self._report.kept = [record for record in contents.records if record.name not in names]
        return await self._repository.sweep(spare)


def truncate_faults(faults: Sequence[str]) -> tuple[str, ...]:
    """Return the first faults, and the number of the others."""
    more = len(faults) - MAX_REPORTED_FAULTS
    return (*faults[:MAX_REPORTED_FAULTS], *([f"Additional problems: {more}."] if more > 0 else []))


def _request_snapshot() -> None:
    _write_line(SNAPSHOT.encode())
    if not sys.stdin.buffer.readline():
        os._exit(1)


def _write_line(line: bytes) -> None:
    sys.stdout.buffer.write(line + b"\n")
    sys.stdout.buffer.flush()


def main() -> None:
    """Make one backup for the server whose process ID is the argument."""
    init_child()
    if not (line := sys.stdin.buffer.readline()):
        return
    os.umask(0o077)
    logging.disable()  # The report has the reason of each failure.
    request = msgspec.json.decode(
        line, type=BackupRequest, dec_hook=lambda kind, value: kind(value)
    )
    wall = request.estimated_wall or time.time()
    now = datetime.fromtimestamp(wall).astimezone().replace(microsecond=0)
    _write_line(msgspec.json.encode(asyncio.run(run_backup(request, now, _request_snapshot))))


if __name__ == "__main__":
    main()

"""Repairs everything in the data directory but the message log and the metadata.

Each step replaces or removes one file, so a repair that was killed continues with the next run.
"""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.backups.manifest import BLOBS_DIR, KEY_FILE
from hearth.store.data_directory import delete_search_index
from hearth.store.files.bucket_claim import (
    is_claim_lost,
    new_bucket_claim,
    save_bucket_claim,
)
from hearth.store.filesystem import read_or_empty
from hearth.store.repair.certificates import FILE_SETS, find_damaged_sets, is_intact_set
from hearth.store.repair.identity import require_same_server, try_read
from hearth.store.repair.originals import set_aside
from hearth.store.repair.report import RepairReport
from hearth.store.repair.uploads import Uploads, find_intact_copy
from hearth.store.search.integrity import is_index_intact, list_index_files
from hearth.store.secret_key import KEY_BYTES, SPARE_KEY_FILE, find_secret_key, read_fingerprint
from hearth.store.upgrades.snapshot import SNAPSHOT_DIR
from hearth.util.atomic_write import write_atomically
from hearth.util.session_files import delete_session_files

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket

_CACHE_DIRS = "cache", "recent"


def repair_files(
    data: Path,
    backup: Path | None,
    originals: Path,
    *,
    dry_run: bool,
    progress: Callable[[float], None],
    metadata: str | None = None,
    bucket: "S3Bucket | None" = None,
) -> RepairReport:
    """Repair the files of `data`, which the caller has locked, from the plain `backup`.

    Damaged files move to `originals`. `metadata` is the `storage.metadata` setting, and `bucket`
    has the uploaded files if they aren't on the disk. `progress` receives values up to 1. Raises
    `StorageOpenError`, `StorageFullError`, OSError.
    """
    if backup is not None:
        require_same_server(data, backup, metadata)
    # The snapshot of the last upgrade is a backup that every server has.
    backups = [folder for folder in (backup, data / SNAPSHOT_DIR) if folder is not None]
    repair = _FileRepair(data, backups, originals, dry_run=dry_run)
    repair.repair_key(try_read(data, metadata, read_fingerprint) or 0)
    repair.repair_certificates()
    if bucket is not None:
        repair.repair_bucket_claim(bucket.location.name)
    repair.repair_uploads(Uploads(data, metadata, bucket), progress)
    repair.delete_derived_data()
    repair.report.lacks_content = not repair.report.is_whole
    return repair.report


class _FileRepair:
    """The steps of a repair, which fill `report`."""

    def __init__(self, data: Path, backups: list[Path], originals: Path, *, dry_run: bool) -> None:
        self._data = data
        self._backups = backups
        self._originals = originals
        self._dry_run = dry_run
        self._replaced = "can be replaced" if dry_run else "was replaced"
        self.report = RepairReport()

    def repair_key(self, fingerprint: int) -> None:
        path = self._data / KEY_FILE
        key = find_secret_key(self._data, fingerprint, self._backups)
        if key is None:
            # A new key would disown the backups, which may yet turn up.
            self.report.add_loss(
                f"{path} is damaged or missing, and there is no intact copy. Repair again with a"
                f" backup. Without one, write the same {KEY_BYTES} random bytes to {KEY_FILE} and"
                f" {SPARE_KEY_FILE}: authenticators, email addresses and console settings must"
                " then be set up again."
            )
        elif key != read_or_empty(path):
            self.report.lines.append(f"The damaged or missing {KEY_FILE} {self._replaced}.")
            self._replace(KEY_FILE, key)

    def repair_certificates(self) -> None:
        for names in find_damaged_sets(self._data):
            subject = f"The damaged or incomplete {' with '.join(names)}"
            source = next((each for each in self._backups if is_intact_set(each, names)), None)
            if source is None:
                self.report.add_loss(f"{subject} is lost. {FILE_SETS[names]}")
            else:
                self.report.lines.append(f"{subject} {self._replaced}.")
            for name in names:
                self._replace(name, b"" if source is None else read_or_empty(source / name))

    def repair_bucket_claim(self, place: str) -> None:
        """Tie the data to its bucket again, without the right to delete there."""
        if not is_claim_lost(self._data):
            return
        self.report.lines.append(
            f"The damaged or missing claim on {place} {self._replaced}. The server deletes no files"
            " there until you run `hearth admin confirm-data`."
        )
        if not self._dry_run:
            save_bucket_claim(self._data, new_bucket_claim(place))

    def repair_uploads(self, uploads: Uploads, progress: Callable[[float], None]) -> None:
        survey = uploads.survey(lambda share: progress(0.9 * share))
        folders = [*(backup / BLOBS_DIR for backup in self._backups), self._data / "recent"]
        written_off = uploads.scrubber.written_off()
        lost: list[str] = []
        for number, name in enumerate(sorted(survey.needed)):
            progress(0.9 + 0.1 * number / len(survey.needed))
            if (source := find_intact_copy(name, folders)) is None:
                lost.append(name)
            elif not self._dry_run:
                uploads.replace(name, source, self._originals)
        if count := len(survey.needed) - len(lost):
            verb = "can be replaced" if self._dry_run else "were replaced"
            self.report.lines.append(f"Damaged or missing uploads that {verb}: {count}.")
        for name in lost:
            when = " in an earlier repair" if name in written_off else ""
            self.report.add_loss(f"Lost{when}: {uploads.describe(name)}.")
        if not survey.is_complete:
            self.report.lines.append("Missing uploads show only once the metadata is repaired.")
        if not self._dry_run:
            for name in (*lost, *survey.unused):
                uploads.remove(name, self._originals)
            uploads.record_repair(lost)
        progress(1.0)

    def delete_derived_data(self) -> None:
        is_damaged = not all(map(is_index_intact, list_index_files(self._data)))
        if is_damaged:
            self.report.lines.append("The search index is damaged. The server will rebuild it.")
        if self._dry_run:
            return
        if is_damaged:
            delete_search_index(self._data)
        if self.report.lines:
            # Checking these would cost more than making them again.
            delete_session_files(self._data)
            for name in _CACHE_DIRS:
                shutil.rmtree(self._data / name, ignore_errors=True)

    def _replace(self, name: str, content: bytes) -> None:
        """Set a small file aside, and write `content` in its place unless that is empty."""
        path = self._data / name
        if self._dry_run or (content and content == read_or_empty(path)):
            return
        set_aside(path, self._originals / name)
        if content:
            write_atomically(path, content)

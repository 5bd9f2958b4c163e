"""The local backups of a data directory: plain backups whose uploads are hard links.

backups/local/DATE.NUMBER             a plain backup
backups/local/DATE.NUMBER/test.json   the result of its test restore
backups/local/*.part                  is being written, tested or deleted
"""

import os
import re
import secrets
import shutil
from contextlib import suppress
from datetime import date, datetime
from pathlib import Path

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.backups.local import LOCAL_BACKUPS_DIR, LOCAL_PREFIX
from hearth.core.backups.manifest import (
    BLOBS_DIR,
    MANIFEST_FILE,
    MESSAGES_FILE,
    METADATA_FILE,
    BackupManifest,
    FileDigest,
)
from hearth.core.backups.retention import BackupRecord, parse_backup_number
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import write_atomically

UNFINISHED_SUFFIX = ".part"

_TEST_FILE = "test.json"
_FOLDER_NAME = re.compile(r"\d{4}-\d\d-\d\d\.\d{1,9}")
_NO_DIGEST = FileDigest(0, "")

_FOLDER_BYTES = 4_096
"""Space that a folder with some links takes."""


class LocalTestResult(Struct):
    """When a local backup was restored as a test, and the problems found."""

    tested_at: datetime
    faults: tuple[str, ...]


def get_local_path(data: Path, name: str) -> Path:
    """Return the directory of a local backup."""
    return data / LOCAL_BACKUPS_DIR / name.removeprefix(LOCAL_PREFIX)


def list_local_backups(data: Path) -> list[BackupRecord]:
    """Return the complete local backups, oldest first. `archive` has the size of their stores."""
    folders = (data / LOCAL_BACKUPS_DIR).glob("*")
    records: list[BackupRecord] = []
    for folder in folders:
        if _FOLDER_NAME.fullmatch(folder.name):
            with suppress(ValueError):  # The name has no real date.
                records.append(read_record(folder))
    return sorted(records, key=lambda record: parse_backup_number(record.name))


def read_record(folder: Path) -> BackupRecord:
    """Describe a local backup. One without a readable manifest counts too, so that it expires."""
    record = BackupRecord(
        name=LOCAL_PREFIX + folder.name,
        made_at=datetime.fromisoformat(folder.stem).astimezone(),
        version="",
        public_keys=(),
        archive=_NO_DIGEST,
        needs=_NO_DIGEST,
        files=0,
        file_bytes=0,
    )
    try:
        manifest = msgspec.json.decode(read_or_empty(folder / MANIFEST_FILE), type=BackupManifest)
        made_at = datetime.fromisoformat(manifest.made_at).astimezone()
    except (ValueError, OSError):
        return replace(record, archive_damaged=True)
    record = replace(
        record,
        made_at=made_at,
        version=manifest.version,
        archive=FileDigest(sum(digest.size for digest in manifest.files.values()), ""),
        files=manifest.counts.blobs,
        file_bytes=manifest.counts.blob_bytes,
        damaged=manifest.count_damage(),
    )
    try:
        test = msgspec.json.decode(read_or_empty(folder / _TEST_FILE), type=LocalTestResult)
    except (ValueError, OSError):
        return record
    return replace(record, tested_at=test.tested_at, faults=test.faults)


def choose_local_name(records: list[BackupRecord], today: date) -> str:
    """Return the name of the backup that follows `records`."""
    number = parse_backup_number(records[-1].name) + 1 if records else 1
    return f"{LOCAL_PREFIX}{today}.{number}"


def save_test_result(data: Path, name: str, tested_at: datetime, faults: tuple[str, ...]) -> None:
    """Record the test restore of a local backup."""
    content = msgspec.json.encode(LocalTestResult(tested_at, faults))
    write_atomically(get_local_path(data, name) / _TEST_FILE, content)


def choose_scratch_path(data: Path) -> Path:
    """Return a path for temporary data, which `delete_unfinished` removes after a crash."""
    return data / LOCAL_BACKUPS_DIR / f"{secrets.token_hex(8)}{UNFINISHED_SUFFIX}"


def delete_local_backup(data: Path, name: str) -> None:
    """Delete a backup. The rename keeps a crash from leaving half of it listed."""
    scratch = choose_scratch_path(data)
    with suppress(FileNotFoundError):
        get_local_path(data, name).rename(scratch)
        shutil.rmtree(scratch)


def delete_unfinished(data: Path) -> None:
    """Delete what an interrupted backup, test or deletion has left. No backup may be running."""
    for folder in list((data / LOCAL_BACKUPS_DIR).glob(f"*{UNFINISHED_SUFFIX}")):
        with suppress(FileNotFoundError):  # A deletion is still at work on it.
            shutil.rmtree(folder)


def measure_stores(data: Path) -> int:
    """Return the size of the metadata and the messages."""
    size = 0
    for name in (METADATA_FILE, f"{METADATA_FILE}-wal", MESSAGES_FILE):
        with suppress(FileNotFoundError):
            size += (data / name).stat().st_size
    return size


def measure_unshared(data: Path, name: str) -> int:
    """Return the space that deleting a backup would free."""
    size = 0
    for folder, _, names in os.walk(get_local_path(data, name)):
        for file in names:
            status = os.lstat(f"{folder}/{file}")
            if status.st_nlink == 1:
                size += status.st_size
    return size


def estimate_local_bytes(data: Path) -> int:
    """Return about how much space a new local backup takes."""
    folders = sum(1 for _ in (data / BLOBS_DIR).glob("*/*"))
    return measure_stores(data) + folders * _FOLDER_BYTES

"""A restore takes deletions only from newer data of the same server."""

import os
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.backups.manifest import (
    BACKUP_FORMAT,
    KEY_FILE,
    METADATA_FILE,
    BackupCounts,
    BackupManifest,
)
from hearth.core.ports.errors import StorageOpenError
from hearth.core.serialization import timestamp
from hearth.core.users.auth.models import ACTIVE, DELETED
from hearth.store.backups.restore import select_newer

NOW = 1_700_000_000


def directory(path: Path, key: str, logged: int, written: int, state: int) -> Path:
    path.mkdir()
    (path / KEY_FILE).write_text(key)
    with closing(sqlite3.connect(path / METADATA_FILE)) as sql:
        sql.execute("CREATE TABLE operator_log AS SELECT ? AS at_ms", (logged * 1000,))
        sql.execute("CREATE TABLE users AS SELECT 1 AS id")
        sql.execute("CREATE TABLE accounts AS SELECT 1 AS user_id, ? AS disabled", (state,))
    os.utime(path / METADATA_FILE, (written, written))
    return path


@pytest.mark.parametrize(
    ("key", "logged", "written", "state", "error"),
    [
        ("ours", 5, NOW, DELETED, None),
        ("ours", 5, 5, ACTIVE, None),
        ("theirs", 6, NOW, DELETED, "a different server"),
        ("ours", 4, NOW, DELETED, "older than the backup"),
        ("ours", 6, 6, DELETED, "older than the backup"),
    ],
)
def test_other_data_are_skipped_or_rejected(
    tmp_path: Path, key: str, logged: int, written: int, state: int, error: str | None
) -> None:
    stage = directory(tmp_path / "stage", "ours", 5, NOW, ACTIVE)
    data = [directory(tmp_path / "data", key, logged, written, state)]
    counts = BackupCounts(*[0] * len(BackupCounts.__struct_fields__))
    manifest = BackupManifest(
        format=BACKUP_FORMAT,
        version="1",
        made_at=timestamp(NOW * 1000),
        schema=(),
        counts=counts,
        files={},
    )
    assert select_newer(stage, manifest, data, required=False) == ([] if error else data)
    if error:
        with pytest.raises(StorageOpenError, match=error):
            select_newer(stage, manifest, data, required=True)

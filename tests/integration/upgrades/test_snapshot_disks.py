"""The snapshot and the rollback on unusual disks, and with files that are damaged or foreign."""

import errno
import os
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups.offline import estimate_backup_bytes
from hearth.store.backups.restore import restore
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import SNAPSHOT_DIR, take_snapshot
from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.earlier_versions import FILES, blob_path, content_hashes
from tests.support.requirements import require_chown

UNREADABLE = "/proc/self/mem"
"""A file whose first byte gives an I/O error, even to root."""


@pytest.fixture
def data(tmp_path: Path) -> Path:
    earlier_versions.unpack_old_data(tmp_path / "data")
    return tmp_path / "data"


def without_links(monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    def link(*given: Any) -> None:
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr(os, "link", link)


def snapshot(data: Path) -> Path:
    take_snapshot(StoredMetadata(data, None), 0, 0)
    return data / SNAPSHOT_DIR


def restored(backup: Path, other: Path) -> Path:
    other.mkdir()
    restore(backup, other)
    return other


@pytest.mark.parametrize("number", [errno.EPERM, errno.EACCES, errno.EIO])
def test_without_links_files_are_counted_and_copied(
    data: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, number: int
) -> None:
    linked = estimate_backup_bytes(StoredMetadata(data, None))
    without_links(monkeypatch, number)
    assert estimate_backup_bytes(StoredMetadata(data, None)) >= linked + sum(map(len, FILES))
    assert content_hashes(restored(snapshot(data), tmp_path / "other")) == content_hashes(data)


def test_foreign_files_are_left_out(data: Path, tmp_path: Path) -> None:
    old = content_hashes(data)
    for name in ("a copy", os.fsdecode(b"\xff")):
        blob_path(data, FILES[0]).with_name(name).touch()
    assert content_hashes(restored(snapshot(data), tmp_path / "other")) == old


def test_unreadable_files_are_left_out(
    data: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    without_links(monkeypatch, errno.EPERM)
    (data / "tls").mkdir(exist_ok=True)
    for path in (blob_path(data, FILES[0]), data / "tls/old.pem"):
        path.unlink(missing_ok=True)
        path.symlink_to(UNREADABLE)
    created = snapshot(data)
    assert [blob_path(created, item).exists() for item in FILES[:2]] == [False, True]
    assert caplog.text.count("unreadable file skipped") == 2


def test_a_store_that_cannot_be_read_names_the_way_out(data: Path) -> None:
    (data / "key").unlink()
    (data / "key").symlink_to(UNREADABLE)
    with pytest.raises(
        StorageOpenError, match=r"Nothing was changed.*Input/output error.*snapshot = false"
    ):
        snapshot(data)
    assert not (data / "upgrades").exists()


def test_a_damaged_table_stops_no_snapshot(data: Path) -> None:
    with closing(sqlite3.connect(data / "metadata.db")) as sql:
        (page,) = sql.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'bans'").fetchone()
    with (data / "metadata.db").open("r+b") as file:
        file.seek((page - 1) * 4096)
        file.write(b"\xff" * 4096)
    assert (snapshot(data) / "metadata.db").exists()


def test_roots_rollback_leaves_linked_messages_to_their_owner(data: Path, tmp_path: Path) -> None:
    require_chown(4242, 4242)
    (data / "messages").symlink_to((data / "messages").rename(tmp_path / "disk"))
    for path in (data, *tmp_path.rglob("*")):
        os.chown(path, 4242, 4242)
    for args in (("admin", "--data", data, "guild", "list"), ("rollback", "--data", data)):
        done = hearth(*args)
        assert done.returncode == 0, done.stderr
    assert (tmp_path / "disk/data.mdb").stat().st_uid == 4242

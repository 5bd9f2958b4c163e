"""Repair of metadata pages that still parse, but have wrong cells or pointers."""

import asyncio
import random
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.ports.errors import StorageFullError, StorageOpenError
from hearth.store.repair.metadata import replace
from hearth.store.repair.preconditions import require_repairable
from hearth.store.sql.wal import wal_path
from tests.support.damaged_metadata import USER_IDS, DamagedData, create_metadata
from tests.support.file_damage import PAGE_BYTES


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("backup") / "metadata.db"
    asyncio.run(create_metadata(path))
    return path


@pytest.fixture
def data(source: Path, tmp_path: Path) -> DamagedData:
    return DamagedData(source, tmp_path / "data")


def edit(data: DamagedData, name: str, change, page: int = 1) -> None:
    """Call `change` with a page of a tree, by default a leaf, and the offsets of its cells."""
    content = bytearray(data.path.read_bytes())
    start = (data.pages(name)[page] - 1) * PAGE_BYTES
    view = memoryview(content)[start : start + PAGE_BYTES]
    first = 8 if view[0] > 5 else 12
    count = int.from_bytes(view[3:5])
    change(view, [int.from_bytes(view[at : at + 2]) for at in range(first, first + 2 * count, 2)])
    data.path.write_bytes(content)


def rowid_at(page, cell: int) -> int:
    return cell + 1 + (page[cell] >= 0x80)


def hide_cells(page, cells) -> None:
    page[4] -= 2


def raise_rowid(page, cells) -> None:
    page[rowid_at(page, cells[1])] ^= 0x40


def repeat_rowid(page, cells) -> None:
    first, second = (rowid_at(page, cell) for cell in cells[1:3])
    size = next(n for n in range(1, 10) if page[first + n - 1] < 0x80)
    page[second : second + size] = page[first : first + size]


def point_beyond_the_file(page, cells) -> None:
    page[cells[0]] ^= 0x80


def point_to_a_sibling(page, cells) -> None:
    page[cells[0] : cells[0] + 4] = page[8:12]


def shorten_record(page, cells) -> None:
    page[rowid_at(page, cells[1]) - 1] ^= 1


LEAF_FAULTS = hide_cells, raise_rowid, repeat_rowid, shorten_record
BRANCH_FAULTS = point_beyond_the_file, point_to_a_sibling


@pytest.mark.parametrize("fault", [*LEAF_FAULTS, *BRANCH_FAULTS])
def test_a_wrong_cell_loses_and_invents_no_row(data: DamagedData, fault) -> None:
    """As in NousResearch/hermes-agent#101168, and for pointers, Mithril-mine/libmdbx#234."""
    before = data.rows()
    for table in ("users", "members", "audit_log", "read_states"):
        edit(data, table, fault, page=int(fault in LEAF_FAULTS))
    edit(data, "tokens_spare", hide_cells if fault is hide_cells else shorten_record)
    assert data.repair(with_backup=True, keep_uncertain=None).lines
    after = data.rows()
    assert {name: rows ^ before[name] for name, rows in after.items() if rows != before[name]} == {}


def test_invalid_text_comes_from_the_backup(data: DamagedData) -> None:
    """As in sqlitebrowser/sqlitebrowser#3433."""
    before = data.rows()
    (name,) = data.sql(f"SELECT filename FROM attachments WHERE id = {USER_IDS[0] + 2}")
    data.flip("attachments", name.encode(), bit=0x80)
    data.flip("users", b"user%d" % USER_IDS[5], bit=0x80)
    assert data.repair(with_backup=True, keep_uncertain=None).is_whole
    assert data.rows() == before


def test_two_rows_with_one_unique_name_are_told_apart(data: DamagedData) -> None:
    """As in matrix-org/synapse#16445."""
    data.sql(f"UPDATE users SET username = 'twin0' WHERE id = {USER_IDS[0]}")
    data.sql(f"UPDATE users SET username = 'twin1' WHERE id = {USER_IDS[1]}")
    before = data.rows()
    data.flip("users", b"twin1")
    assert data.repair().is_whole
    assert data.rows() == before


def test_noise_over_the_start_of_the_file_is_repaired(data: DamagedData) -> None:
    """As in home-assistant/core#46612."""
    users = data.sql("SELECT id FROM users")
    with data.path.open("r+b") as file:
        file.write(random.Random(0).randbytes(500 * 512))
    data.repair(with_backup=True, keep_uncertain=True)
    assert {*users} <= {*data.sql("SELECT id FROM users")}


def test_an_old_file_beside_a_newer_wal_ends_no_fewer_sessions(data: DamagedData) -> None:
    """As in TriliumNext/Trilium#1835, somebody has put a copy back, and left the WAL."""
    live = Path(shutil.copy(data.path, data.data.parent / "live.db"))
    with closing(sqlite3.connect(live, isolation_level=None)) as sql:
        sql.execute(f"DELETE FROM tokens WHERE user_id > {USER_IDS[20]}")
        sql.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        sql.execute(f"DELETE FROM tokens WHERE user_id = {USER_IDS[1]}")
        shutil.copy(wal_path(live), wal_path(data.path))
    assert data.repair(dry_run=True).lines
    data.repair(with_backup=True)
    assert data.sql(f"SELECT 1 FROM tokens WHERE user_id = {USER_IDS[1]}") == []
    assert len(data.rows()["members"]) > len(USER_IDS)


def test_a_repair_that_cannot_finish_changes_nothing(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch
) -> None:
    data.blank(data.pages("members")[1])
    damaged = data.path.read_bytes()
    monkeypatch.setattr(replace, "find_damage", lambda path: ["Still damaged."])
    with pytest.raises(StorageOpenError, match="is unchanged"):
        data.repair()
    monkeypatch.setattr(replace, "free_bytes", lambda path: len(damaged))
    with pytest.raises(StorageFullError):
        data.repair()
    assert data.path.read_bytes() == damaged
    assert not list(data.data.glob("metadata.repair*"))


def test_newer_data_and_an_unmounted_disk_are_not_damage(data: DamagedData) -> None:
    data.sql(
        "INSERT INTO _sqlite_migrations (migration_set, name, applied_at)"
        " VALUES ('hearth', '9999_later', '')"
    )
    with pytest.raises(StorageOpenError, match="newer version"):
        require_repairable(data.data, None, None)
    data.blank(data.pages("members")[1])
    with pytest.raises(StorageOpenError, match="newer version"):
        data.repair()
    shutil.rmtree(data.data / "messages")
    (data.data / "messages").symlink_to(data.data / "disk" / "messages")
    with pytest.raises(StorageOpenError, match="Mount its disk"):
        require_repairable(data.data, None, None)

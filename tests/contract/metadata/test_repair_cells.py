"""Repair of metadata pages that still parse, but have wrong cells or pointers."""

import asyncio
import random
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.ports.errors import StorageFullError, StorageOpenError
from hearth.store.data_directory import CASSANDRA_ID_FILE, POSTGRES_ID_FILE
from hearth.store.repair.identity import require_same_server
from hearth.store.repair.metadata import rebuild, replace
from hearth.store.repair.metadata.pages import write_image
from hearth.store.repair.metadata.policies import NOBODY
from hearth.store.repair.preconditions import require_repairable
from hearth.store.repair.uploads import Uploads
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
    assert not list(data.data.glob("hearth-*.tmp"))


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


def test_a_tie_between_two_copies_goes_to_the_valid_reference(data: DamagedData) -> None:
    data.sql(f"UPDATE guilds SET owner_id = {USER_IDS[1]}")
    others = "type = 'index' AND tbl_name = 'guilds' AND name <> 'guilds_spare'"
    names = data.sql(f"SELECT name FROM sqlite_schema WHERE {others}")
    data.blank(*[page for name in names for page in data.pages(name)])
    data.flip("guilds", USER_IDS[1].to_bytes(8))
    assert data.repair().is_whole
    assert data.sql("SELECT owner_id FROM guilds") == [USER_IDS[1]]


def undo_write(data: DamagedData, statement: str, *names: str) -> None:
    """Run a statement whose write to these tables or indexes the disk loses."""
    earlier = data.path.read_bytes()
    data.sql(statement)
    pages = [page for name in names for page in data.pages(name)]
    with data.path.open("r+b") as file:
        for page in pages:
            file.seek((page - 1) * PAGE_BYTES)
            file.write(earlier[(page - 1) * PAGE_BYTES : page * PAGE_BYTES])


def test_a_backup_does_not_settle_a_permission_that_differs_in_one_bit(data: DamagedData) -> None:
    undo_write(data, "UPDATE roles SET permissions = permissions & (permissions - 1)", "roles")
    assert not data.repair(with_backup=True).is_whole
    assert data.sql("SELECT max(permissions) FROM roles") == [0]


@pytest.mark.parametrize("stale", [["tokens", "tokens_user"], ["tokens_spare", "tokens_user"]])
def test_a_damaged_wal_lets_no_majority_revive_a_session(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch, stale: list[str]
) -> None:
    undo_write(data, f"DELETE FROM tokens WHERE user_id = {USER_IDS[1]}", *stale)
    monkeypatch.setattr(rebuild, "write_image", lambda *paths: not write_image(*paths))
    data.repair()
    assert data.sql(f"SELECT 1 FROM tokens WHERE user_id = {USER_IDS[1]}") == []
    assert data.sql(f"SELECT 1 FROM tokens WHERE user_id = {USER_IDS[2]}") == [1]


def test_a_name_that_another_user_has_taken_does_not_come_back(data: DamagedData) -> None:
    first, last = USER_IDS[0], USER_IDS[-1]
    data.sql(f"UPDATE users SET username = 'renamed' WHERE id = {first}")
    data.sql(f"UPDATE users SET username = 'user{first}' WHERE id = {last}")
    names = data.sql("SELECT name FROM sqlite_schema WHERE type = 'index' AND tbl_name = 'users'")
    data.blank(data.pages("users")[1], *[page for name in names for page in data.pages(name)])
    data.repair(with_backup=True)
    assert data.sql(f"SELECT id FROM users WHERE username = 'user{first}'") == [last]
    assert data.sql(f"SELECT username FROM users WHERE id = {first}") == [f"recovered_{first}"]


def test_a_backup_is_known_by_its_first_account_if_the_key_is_lost(data: DamagedData) -> None:
    require_same_server(data.data, data.backup)
    data.sql("DELETE FROM accounts")
    with pytest.raises(StorageOpenError, match="another server"):
        require_same_server(data.data, data.backup)


def test_data_that_has_moved_to_a_database_is_not_rebuilt(data: DamagedData) -> None:
    (data.data / CASSANDRA_ID_FILE).write_text("id")
    with pytest.raises(StorageOpenError, match=r"storage\.messages"):
        require_repairable(data.data, None, None)
    (data.data / POSTGRES_ID_FILE).write_text("id")
    data.path.unlink()
    assert data.repair(with_backup=True).lines == []
    assert not data.path.exists()


def test_no_upload_counts_as_unused_while_its_table_is_damaged(data: DamagedData) -> None:
    uploads = Uploads(data.data, None, None)
    assert uploads.survey(lambda share: None).is_complete
    edit(data, "attachments", hide_cells)
    assert not uploads.survey(lambda share: None).is_complete


def test_a_second_factor_that_only_one_copy_has_still_applies(data: DamagedData) -> None:
    undo_write(
        data, f"INSERT INTO second_factors VALUES ({USER_IDS[1]}, x'01', 0)", "second_factors"
    )
    data.repair(with_backup=True)
    assert data.sql(f"SELECT 1 FROM second_factors WHERE user_id = {USER_IDS[1]}") == [1]


def test_a_ban_of_which_only_the_user_is_known_pauses_invites(data: DamagedData) -> None:
    data.sql("UPDATE guilds SET invites_disabled_until_ms = NULL")
    names = data.sql("SELECT name FROM sqlite_schema WHERE tbl_name = 'bans'")
    names.remove("bans_user")
    data.blank(*[page for name in names for page in data.pages(name)])
    data.repair()
    assert data.sql("SELECT invites_disabled_until_ms > 4e12 FROM guilds") == [1]


def test_a_page_whose_last_version_the_wal_has_lost_is_not_trusted(data: DamagedData) -> None:
    live = Path(shutil.copy(data.path, data.data.parent / "live.db"))
    with closing(sqlite3.connect(live, isolation_level=None)) as sql:
        sql.execute("UPDATE roles SET permissions = 0")
        for _ in range(4):
            sql.execute("UPDATE cursors SET n = n + 1")
        content = bytearray(wal_path(live).read_bytes())
    content[1000] ^= 1  # Within the first frame's page.
    wal_path(data.path).write_bytes(content)
    data.repair(with_backup=True)
    assert data.sql("SELECT max(permissions) FROM roles") == [0]


def test_no_upload_counts_as_lost_during_a_transfer(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch
) -> None:
    uploads = Uploads(data.data, None, None)
    assert uploads.survey(lambda share: None).needed
    monkeypatch.setattr("hearth.store.repair.uploads.is_transferring", lambda data: True)
    assert not uploads.survey(lambda share: None).needed


def renumber_second_row(page, cells) -> None:
    page[rowid_at(page, cells[1])] ^= 1


def test_a_renumbered_row_beside_a_gap_does_not_count_as_lost(data: DamagedData) -> None:
    data.sql("DELETE FROM tokens WHERE rowid = 3")
    before = data.rows()
    names = data.sql("SELECT name FROM sqlite_schema WHERE tbl_name = 'tokens'")
    names.remove("tokens_spare")
    data.blank(*[data.pages(name)[-1] for name in names])
    edit(data, "tokens", renumber_second_row)
    assert data.repair().is_whole
    assert data.rows() == before


def test_a_fragment_that_no_index_lists_revives_no_deleted_row(data: DamagedData) -> None:
    row = f"id = {USER_IDS[1] + 2}"
    data.sql(f"UPDATE attachments SET filename = 'regretted' WHERE {row}")
    undo_write(data, f"DELETE FROM attachments WHERE {row}", "attachments")
    data.flip("attachments", b"regretted", bit=0x80)
    data.repair(with_backup=True)
    assert data.sql(f"SELECT 1 FROM attachments WHERE {row}") == []


def test_a_tie_between_two_valid_owners_goes_to_neither(data: DamagedData) -> None:
    undo_write(data, f"UPDATE guilds SET owner_id = {USER_IDS[1]}", "guilds")
    others = "type = 'index' AND tbl_name = 'guilds' AND name <> 'guilds_spare'"
    names = data.sql(f"SELECT name FROM sqlite_schema WHERE {others}")
    data.blank(*[page for name in names for page in data.pages(name)])
    data.repair(with_backup=True)
    assert data.sql("SELECT owner_id FROM guilds") == [NOBODY]

"""Repair of a damaged metadata file: what it keeps, what it locks, and what it never revives."""

import asyncio
import errno
import json
import os
import random
import shutil
import sqlite3
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager, closing
from pathlib import Path

import msgspec
import pytest

from hearth.core.ports.errors import StorageOpenError
from hearth.core.users.settings import UserSettingsPatch
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.damage import explain_damage, find_damage
from hearth.store.repair.metadata.locks import LOCKS
from hearth.store.repair.metadata.policies import NOBODY, POLICIES
from hearth.store.sql import sqlite
from hearth.store.sql.integrity import ALTERED_RULE
from hearth.store.sql.wal import BlockReader, read_wal, wal_path
from hearth.store.upgrades.metadata import StoredMetadata
from tests.contract.samples.entities import ANN, BOB, CHANNEL, GUILD, ROLE
from tests.support.damaged_metadata import CROWDED_CHANNEL, USER_IDS, DamagedData, create_metadata
from tests.support.file_damage import PAGE_BYTES, damage_file
from tests.support.paths import GOLDEN_SCHEMAS
from tests.support.sizes import seeds

USER = USER_IDS[1]
FRAME_BYTES = PAGE_BYTES + 24


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("backup") / "metadata.db"
    asyncio.run(create_metadata(path))
    return path


@pytest.fixture
def data(source: Path, tmp_path: Path) -> DamagedData:
    return DamagedData(source, tmp_path / "data")


def contents(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_every_table_has_a_policy_and_every_locked_one_a_spare_copy(data: DamagedData) -> None:
    tables = data.sql("SELECT name FROM sqlite_schema WHERE type = 'table'")
    assert {*tables} - {"_sqlite_migrations"} == {*POLICIES}, "see repair/metadata/policies.py"
    spared = data.sql("SELECT tbl_name FROM sqlite_schema WHERE name = tbl_name || '_spare'")
    others = {"deleted_channels", "recipients", "thread_members"}
    missing = ({lock.table for lock in LOCKS} | others) - {*spared}
    assert not missing, "Add the line `-- spare: TABLE` to a migration."


def test_an_intact_file_stays_untouched(data: DamagedData) -> None:
    before = contents(data.data)
    assert data.repair(with_backup=True).lines == []
    assert contents(data.data) == before


@pytest.mark.parametrize("seed", seeds(3, 300))
def test_a_bad_block_costs_nothing_that_a_backup_has(data: DamagedData, seed: int) -> None:
    before = data.rows()
    damage_file(data.path, random.Random(seed).choice(["blank", "noise"]), seed)
    report = data.repair(with_backup=True)
    after = data.rows()
    for name in (name for name in POLICIES if before[name] - after[name]):
        assert not report.is_whole
        assert not POLICIES[name].uses_backup or "Discord is paused" in "".join(report.lines)


PLACES: dict[str, Callable[[DamagedData], list[int]]] = {
    "header": lambda data: [1],
    "schema": lambda data: data.pages("sqlite_schema")[1:2],
    "history": lambda data: data.pages("_sqlite_migrations")[-1:],
    "interior": lambda data: data.pages("audit_log")[:1],
    "index and freelist": lambda data: [
        data.pages("members_spare")[1],
        int.from_bytes(data.path.read_bytes()[32:36]),
    ],
    "access rules": lambda data: [data.pages(lock.table)[-1] for lock in LOCKS],
    "overflow": lambda data: [
        data.path.read_bytes().index(b'{"id":%d' % USER_IDS[-2]) // PAGE_BYTES + 1
    ],
}


@pytest.mark.parametrize("place", PLACES)
def test_these_pages_need_no_backup(data: DamagedData, place: str) -> None:
    before = data.rows()
    data.blank(*PLACES[place](data))
    damaged = data.path.read_bytes()
    report = data.repair()
    assert report.lines == ["The damaged or missing metadata.db was rebuilt, without any loss."]
    assert data.rows() == before
    assert (data.originals / "metadata.db").read_bytes() == damaged


def test_an_unreadable_block_costs_only_itself(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = data.rows()
    page = data.pages("members")[1]
    data.blank(page)
    inode = data.path.stat().st_ino
    pread = os.pread

    def fail(descriptor: int, size: int, offset: int) -> bytes:
        if os.fstat(descriptor).st_ino == inode and 0 <= (page - 1) * PAGE_BYTES - offset < size:
            raise OSError(errno.EIO, "Input/output error")
        return pread(descriptor, size, offset)

    monkeypatch.setattr(os, "pread", fail)
    assert data.repair().is_whole
    assert data.rows() == before


def test_a_backup_fills_only_the_gaps(data: DamagedData) -> None:
    data.sql(f"DELETE FROM attachments WHERE id = {USER + 2}")
    data.sql(f"UPDATE attachments SET filename = 'newer' WHERE id = {USER_IDS[-1] + 2}")
    before = data.rows()
    data.blank(data.pages("attachments")[1])
    damaged = contents(data.data)
    preview = data.repair(dry_run=True)
    assert not preview.is_whole
    assert "A later repair cannot fill gaps" in preview.lines[-1]
    assert contents(data.data) == damaged
    assert data.repair(with_backup=True).is_whole
    assert data.rows() == before


def test_a_flipped_permission_is_found_and_a_backup_settles_a_flipped_text(
    data: DamagedData,
) -> None:
    data.sql(f"UPDATE roles SET permissions = 0x12345670 WHERE id = {ROLE}")
    before = data.rows()
    (password,) = data.sql(f"SELECT password_hash FROM credentials WHERE user_id = {USER}")
    data.flip("roles", bytes.fromhex("12345670"), bit=8)
    data.flip("credentials", password.encode())
    assert f"Table roles is damaged: {ALTERED_RULE}." in find_damage(data.path)
    data.repair(with_backup=True)
    assert data.sql(f"SELECT permissions FROM roles WHERE id = {ROLE}") == [0]
    assert data.rows()["credentials"] == before["credentials"]


def test_a_flipped_name_or_an_unreadable_page_alters_no_rule(data: DamagedData) -> None:
    data.flip("users", "Ünal".encode())
    data.blank(data.pages("members")[1], data.pages("tokens_spare")[1])
    assert [ALTERED_RULE in line for line in find_damage(data.path)] == [False] * 3


_HIDDEN = (
    f"SELECT max(value ->> 'allow' & 1024) = 0 AND max(value ->> 'id' = {GUILD}"
    " AND value ->> 'deny' & 1024) FROM channels c, json_each(overwrites) WHERE c.id = {}"
)
_MINE = f"WHERE user_id = {USER}"

NEWER_RULES = {
    "tokens": (f"DELETE FROM tokens {_MINE}", f"SELECT count(*) = 0 FROM tokens {_MINE}"),
    "credentials": (
        f"UPDATE credentials SET password_hash = 'new' {_MINE}",
        f"SELECT password_hash = '' FROM credentials {_MINE}",
    ),
    "second_factors": (
        f"INSERT INTO second_factors VALUES ({USER}, x'01', 0)",
        f"SELECT count(*) FROM second_factors {_MINE}",
    ),
    "accounts": (
        "UPDATE accounts SET operator = 0, disabled = 2",
        f"SELECT disabled = 2 AND NOT operator FROM accounts WHERE user_id = {ANN}",
    ),
    "members": (
        f"UPDATE members SET roles = '[]', communication_disabled_until_ms = 1 << 60 {_MINE}",
        f"SELECT count(*) = 0 FROM members {_MINE} AND (roles <> '[]' OR NOT holds)",
    ),
    "roles": ("UPDATE roles SET permissions = 0", "SELECT max(permissions) = 0 FROM roles"),
    "channels": ("UPDATE channels SET overwrites = '[]'", _HIDDEN.format(CROWDED_CHANNEL)),
    "bans": (
        f"INSERT INTO bans (guild_id, user_id) VALUES ({GUILD}, {USER})",
        f"SELECT invites_disabled_until_ms > 4e12 OR (SELECT 1 FROM bans {_MINE}) FROM guilds",
    ),
    "invites": ("DELETE FROM invites", "SELECT count(*) = 0 FROM invites"),
    "webhooks": ("UPDATE webhooks SET token_hash = x'01'", "SELECT count(*) = 0 FROM webhooks"),
    "guilds": (
        f"UPDATE guilds SET owner_id = {BOB}",
        f"SELECT owner_id IN ({BOB}, {NOBODY}) FROM guilds",
    ),
    "relationships": (
        f"INSERT INTO relationships VALUES ({USER}, {BOB}, 2, 0, NULL)",
        f"SELECT type = 2 FROM relationships {_MINE} UNION"
        f" SELECT CAST(data AS TEXT) ->> 'default_guilds_restricted' FROM settings {_MINE}",
    ),
    "archive_consents": (
        "UPDATE archive_consents SET choice = 'none'",
        "SELECT min(choice = 'none') FROM archive_consents",
    ),
    "retention_rules": (
        f"REPLACE INTO retention_rules VALUES (-{CHANNEL}, {GUILD}, {CHANNEL}, 1,"
        " '{\"exempt\":true}', '{}', 0, 0, NULL)",
        "SELECT count(*) = 0 FROM retention_rules",
    ),
    "deleted_channels": (
        "DELETE FROM deleted_channels",
        "SELECT count(*) = 0 FROM deleted_channels",
    ),
}
"""A change after the backup, and what must hold once both copies of the table are lost."""


@pytest.mark.parametrize("keeps_witnesses", [True, False])
@pytest.mark.parametrize(
    "tables",
    [
        "tokens credentials second_factors roles bans invites webhooks retention_rules",
        "accounts members guilds relationships archive_consents deleted_channels",
        "channels",
    ],
)
def test_an_outdated_backup_lets_nobody_in(
    data: DamagedData, tables: str, keeps_witnesses: bool
) -> None:
    """No table of a group causes another's lock."""
    for table in tables.split():
        data.sql(NEWER_RULES[table][0])
    for table in tables.split():
        data.destroy(table, keeps_witnesses=keeps_witnesses)
    assert not data.repair(with_backup=True).is_whole
    for table in tables.split():
        assert data.sql(NEWER_RULES[table][1]) == [1], table
    assert "repair-locks" in data.sql("SELECT key FROM alerts")
    for settings in data.sql(f"SELECT data FROM settings {_MINE}"):
        assert msgspec.json.decode(settings, type=UserSettingsPatch).default_guilds_restricted


def test_a_deleted_account_stays_deleted(data: DamagedData) -> None:
    data.sql("DELETE FROM erasures")  # The sample belongs to a user who still has a name.
    data.sql(f"DELETE FROM users WHERE id = {USER}")
    data.sql(f"INSERT INTO users (id, username) VALUES ({USER}, 'deleted_user_{USER:x}')")
    data.sql(f"INSERT INTO accounts (user_id, disabled) VALUES ({USER}, 3)")
    before = data.rows()
    for table in ("users", "read_states"):
        data.destroy(table, keeps_witnesses=False)
    data.repair(with_backup=True, keep_uncertain=True)
    assert data.rows() == before


def test_a_backup_fills_a_missing_file_even_after_a_repair_without_one(data: DamagedData) -> None:
    channels = data.sql("SELECT id FROM channels ORDER BY id")
    data.path.unlink()
    assert not data.repair().is_whole
    assert data.sql("SELECT key FROM alerts") == ["repair-files"]
    data.repair(with_backup=True)
    assert data.sql("SELECT id FROM channels ORDER BY id") == channels
    assert data.sql("SELECT 1 FROM tokens UNION SELECT 1 FROM invites") == []


def leave_wal(data: DamagedData) -> None:
    """Leave five transactions in the WAL, as a crash does. The last ends a session."""
    live = shutil.copy(data.path, data.data.parent / "live.db")
    with closing(sqlite3.connect(live, isolation_level=None)) as sql:
        for _ in range(4):
            sql.execute("UPDATE cursors SET n = n + 1")
        sql.execute(f"DELETE FROM tokens {_MINE}")
        shutil.copy(wal_path(Path(live)), wal_path(data.path))


@pytest.mark.parametrize("block", [0, 2])
@pytest.mark.low_thresholds
def test_a_bad_block_in_the_wal_undoes_no_later_change(data: DamagedData, block: int) -> None:
    leave_wal(data)
    assert not read_wal(data.path).is_damaged
    damage_file(wal_path(data.path), "blank", page=block)
    with pytest.raises(StorageOpenError, match="hearth admin repair"):
        StoredMetadata(data.data, None).schema()
    assert "write-ahead log is damaged" in data.repair().lines[1]
    assert data.sql(f"SELECT 1 FROM tokens {_MINE}") == []
    assert data.sql("SELECT n FROM cursors") == [13]


def test_a_wal_that_restarts_during_the_read_is_not_damage(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch
) -> None:
    write = "UPDATE cursors SET n = n + 1;"
    read = BlockReader.read
    with closing(sqlite3.connect(data.path, isolation_level=None)) as sql:
        sql.executescript(f"{write * 9} PRAGMA wal_checkpoint")

        def read_and_write(reader: BlockReader, offset: int, size: int) -> bytes:
            content = read(reader, offset, size)
            sql.execute(write)
            return content

        monkeypatch.setattr(BlockReader, "read", read_and_write)
        assert not read_wal(data.path).is_damaged


def test_a_torn_last_transaction_is_not_damage(data: DamagedData) -> None:
    leave_wal(data)
    damage_file(wal_path(data.path), "blank", page=9 * FRAME_BYTES // PAGE_BYTES)
    assert data.repair().lines == []


@pytest.mark.parametrize("renames", [0, 1, 3])
def test_a_killed_repair_continues(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch, renames: int
) -> None:
    leave_wal(data)
    data.blank(data.pages("members")[1])
    rename = Path.rename
    allowed = iter(range(renames))

    def rename_or_die(path: Path, target: Path) -> Path:
        if next(allowed, None) is None:
            raise SystemExit
        return rename(path, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", rename_or_die)
        with pytest.raises(SystemExit):
            data.repair()
    before = data.path.exists(), sorted(os.listdir(data.data))
    data.repair(dry_run=True)
    assert (data.path.exists(), sorted(os.listdir(data.data))) == before
    assert data.repair().lines[0].endswith("without any loss.")
    assert data.sql(f"SELECT 1 FROM tokens {_MINE}") == []
    assert sorted(os.listdir(data.data)) == ["messages", "metadata.db", "originals"]


def test_damage_that_an_upgrade_finds_is_repaired_from_an_old_backup(tmp_path: Path) -> None:
    """As in jellyfin/jellyfin#17940, and for statistics, louislam/uptime-kuma#5630."""
    with closing(sqlite3.connect(tmp_path / "metadata.db")) as sql:
        sql.executescript((GOLDEN_SCHEMAS / "0069_bridge.sql").read_text("utf-8"))
    data = DamagedData(tmp_path / "metadata.db", tmp_path / "data")
    figures = data.sql("SELECT online FROM figures")
    data.blank(*data.pages("figures"))
    report = data.repair(with_backup=True)
    assert "Statistics taken from the backup: 1." in report.lines
    assert data.sql("SELECT online FROM figures") == figures
    assert data.sql("SELECT 1 FROM sqlite_schema WHERE name = 'bans_spare'")


@pytest.mark.parametrize("stale", ["tokens", "tokens_user", "tokens_spare"])
def test_a_lost_write_is_outvoted(data: DamagedData, stale: str) -> None:
    """As in gotify/server#835, an index has the wrong number of entries."""
    earlier = data.path.read_bytes()
    data.sql(f"DELETE FROM tokens {_MINE}")
    before = data.rows()
    with data.path.open("r+b") as file:
        for page in data.pages(stale):
            file.seek((page - 1) * PAGE_BYTES)
            file.write(earlier[(page - 1) * PAGE_BYTES : page * PAGE_BYTES])
    assert data.repair(with_backup=True).lines
    assert data.rows() == before


async def test_a_query_on_a_bad_page_asks_for_a_check(
    data: DamagedData, monkeypatch: pytest.MonkeyPatch
) -> None:
    reasons: list[str] = []
    monkeypatch.setattr(sqlite, "report_suspicion", reasons.append)
    monkeypatch.delattr(sqlite.SqliteConnection, "check_integrity")  # Only a child may check.
    data.blank(*data.pages("roles"))
    store = await SqlMetadataStore.open(data.path)
    try:
        with pytest.raises(StorageOpenError, match="hearth admin repair"):
            await store.load_snapshot(GUILD)
        assert reasons
        assert (await store.check())[0].startswith("Table roles is damaged")
    finally:
        await store.close()


async def test_a_failed_start_is_blamed_only_on_real_damage(data: DamagedData) -> None:
    with pytest.raises(json.JSONDecodeError):
        async with explain_damage(data.path):
            json.loads("{")
    data.flip("sqlite_schema", b"busy_permille")
    with pytest.raises(StorageOpenError, match=r"busy_permille.*hearth admin repair"):
        async with explain_damage(data.path):
            json.loads("{")


@asynccontextmanager
async def open_store(data: DamagedData) -> AsyncGenerator[SqlMetadataStore]:
    store = await SqlMetadataStore.open(data.path)
    try:
        yield store
    finally:
        await store.close()


def ban_user(data: DamagedData) -> None:
    data.sql(f"INSERT INTO bans (guild_id, user_id) VALUES ({GUILD}, {USER})")


def test_a_ban_that_an_index_hides_is_reported_and_applied(data: DamagedData) -> None:
    ban_user(data)
    data.flip("sqlite_autoindex_bans_1", USER.to_bytes(8))
    assert find_damage(data.path) == [f"Table bans is damaged: {ALTERED_RULE}."]
    assert f"because they are banned: 1 (user{USER})" in "".join(data.repair().lines)
    assert data.sql(f"SELECT 1 FROM members {_MINE}") == []


@pytest.mark.parametrize(
    ("table", "column", "value", "needle"),
    [
        ("channels", "overwrites", '[{"id":1,"type":0,"allow":0,"deny":1024}]', b'"deny":1024'),
        ("accounts", "bio", "ABCD", b"ABCD"),
    ],
)
def test_an_altered_row_is_reported_and_a_backup_restores_it(
    data: DamagedData, table: str, column: str, value: str, needle: bytes
) -> None:
    data.sql(f"UPDATE {table} SET {column} = '{value}'")
    data.backup = data.data / "backup"
    data.backup.mkdir()
    shutil.copy(data.path, data.backup)
    rows = data.rows()[table]
    data.flip(table, needle, bit=4)
    assert data.rows()[table] != rows
    assert find_damage(data.path)[0].startswith(f"Table {table} is damaged")
    assert data.repair(with_backup=True).is_whole
    assert data.rows()[table] == rows


def test_an_altered_record_of_a_deleted_channel_is_reported_and_repaired(data: DamagedData) -> None:
    data.sql(f"UPDATE deleted_channels SET channel_id = {CROWDED_CHANNEL}")
    rows = data.rows()
    data.flip("deleted_channels", bytes.fromhex("8480808080808000"))  # The row ID, as a varint.
    assert data.sql("SELECT channel_id FROM deleted_channels") == [CROWDED_CHANNEL + 1]
    assert find_damage(data.path) == [f"Table deleted_channels is damaged: {ALTERED_RULE}."]
    data.repair()
    assert data.rows()["deleted_channels"] == rows["deleted_channels"]


async def test_an_unreadable_spare_fails_no_read(data: DamagedData) -> None:
    data.blank(*data.pages("roles_spare"))
    async with open_store(data) as store:
        assert await store.load_snapshot(GUILD)


async def test_an_idle_wal_moves_into_the_file(data: DamagedData) -> None:
    async with open_store(data) as store:
        await store.set_cursors({"the last write": 1})
        os.utime(wal_path(data.path), (0, 0))
        await store.empty_idle_wal()
        assert wal_path(data.path).stat().st_size == 0
        assert b"the last write" in data.path.read_bytes()


def test_deleted_content_stays_deleted_without_a_witness(data: DamagedData) -> None:
    tables = "notes", "moderator_notes", "reports", "emojis"
    for table in tables:
        data.sql(f"DELETE FROM {table}")
    for table in tables:
        data.destroy(table, keeps_witnesses=False)
    report = "".join(data.repair(with_backup=True).lines).lower()
    for table in tables:
        assert data.sql(f"SELECT 1 FROM {table}") == []
        assert f"{POLICIES[table].label} left in the backup" in report


def test_the_report_names_a_ban_that_has_lost_its_reason(data: DamagedData) -> None:
    ban_user(data)
    data.destroy("bans", keeps_witnesses=True)
    report = "".join(data.repair(with_backup=True).lines)
    assert f"placeholders: 1 (this affects user{USER}). These users are still banned" in report

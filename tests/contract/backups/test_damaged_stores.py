"""A backup of damaged stores is made and marked, and is restored only on request."""

import asyncio
import sqlite3
from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path

import lmdb
import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from hearth.commands.backups import backups
from hearth.config import Config, ServerConfig
from hearth.core.backups.manifest import KEY_FILE, MESSAGES_FILE, METADATA_FILE, BackupManifest
from hearth.core.ports.errors import StorageOpenError
from hearth.server.bootstrap import open_runtime
from hearth.store.backups import log_view, online
from hearth.store.backups.restore import read_manifest, restore
from hearth.store.files.bucket import blob_key
from hearth.store.filesystem import FileCopier
from hearth.store.messages.gaps import GAPS_KEY, LogGaps, encode_gaps
from hearth.store.secret_key import verify_secret_key
from hearth.store.suspicion import is_suspected
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import SNAPSHOT_DIR, take_snapshot
from tests.support.contract.backups import CHANNEL, bytes_of, opened
from tests.support.contract.repository import NONE_KEPT, BackupEnv
from tests.support.file_damage import PAGE_BYTES, damage_file
from tests.support.memory_metadata import new_database

KEY = bytes(range(32))
STORES = METADATA_FILE, MESSAGES_FILE, KEY_FILE


@pytest.fixture
async def data(tmp_path: Path) -> Path:
    (data := tmp_path / "data").mkdir()
    (data / KEY_FILE).write_bytes(KEY)
    (data / METADATA_FILE).write_bytes(new_database())
    stores = await opened(data)
    await verify_secret_key(data, KEY, stores.directory)
    for number in range(1, 60):
        await stores.pair(number)
    await stores.blobs.put(bytes_of("picture"), 100)
    await stores.close()
    return data


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[BackupEnv]:
    async with open_runtime(Config(server=ServerConfig(data=tmp_path / "data"))) as runtime:
        yield BackupEnv(runtime, tmp_path)


def damage_store(data: Path, name: str) -> None:
    path = data / name
    if name == KEY_FILE:
        damage_file(path, "flip")
        (data / "key.spare").unlink()
    elif name == METADATA_FILE:
        with closing(sqlite3.connect(path)) as sql:
            sql.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            (root,) = sql.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'assets'")
        damage_file(path, "blank", page=root[0] - 1)
    else:
        content, key = path.read_bytes(), CHANNEL.to_bytes(8) + (25).to_bytes(8)
        for start in range(0, len(content), PAGE_BYTES):
            if key in content[start : start + PAGE_BYTES]:
                damage_file(path, "blank", page=start // PAGE_BYTES)


async def back_up(data: Path, name: str = "backup") -> BackupManifest:
    stores = await opened(data)
    try:
        return (await stores.backups.create(str(data.parent / name), None))[0]
    finally:
        await stores.close()


@pytest.mark.parametrize("name", STORES)
async def test_damage_is_named_by_the_backup_and_by_its_restore(
    data: Path, tmp_path: Path, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    suspicions: list[str] = []
    monkeypatch.setattr(online, "report_suspicion", suspicions.append)
    if name == MESSAGES_FILE:
        monkeypatch.setattr(log_view, "MAX_INLINE_PAGES", 0)
    assert ((await back_up(data, "good")).count_damage(), suspicions) == (0, [])
    damage_store(data, name)
    manifest = await back_up(data)
    assert (manifest.damaged_stores, len(suspicions)) == ((name,), 1)
    assert manifest.counts.blobs == (name == METADATA_FILE), "any file may be in use"

    # Earlier versions wrote no damage into the manifest.
    backup, target = tmp_path / "backup", tmp_path / "restored"
    for path in backup.glob("manifest.*"):
        path.unlink()
    online.write_manifest(FileCopier(backup), backup, replace(manifest, damaged_stores=()))
    target.mkdir()
    with pytest.raises(StorageOpenError, match=f"{name}.*--without-damaged"):
        restore(backup, target)
    assert not list(target.iterdir())
    with closing(sqlite3.connect(data / METADATA_FILE)) as sql, sql:
        sql.execute("INSERT INTO erased_messages (channel_id, id) VALUES (?, 25)", [CHANNEL])
    assert restore(backup, target, without_damaged=True, newer=[data]).damaged_stores == (name,)
    assert is_suspected(target)


@pytest.mark.parametrize("needs_repair", [True, False])
async def test_gaps_count_until_a_repair(data: Path, needs_repair: bool) -> None:
    with (
        lmdb.open(str(data / "messages"), max_dbs=16) as env,
        env.begin(db=env.open_db(b"meta"), write=True) as txn,
    ):
        txn.put(GAPS_KEY, encode_gaps(LogGaps(missing=7, needs_repair=needs_repair)))
    assert (await back_up(data)).count_damage() == 7 * needs_repair


@pytest.mark.parametrize("name", STORES)
def test_a_damaged_snapshot_keeps_the_last_good_one(data: Path, name: str) -> None:
    take_snapshot(StoredMetadata(data, None), 0, 0)
    damage_store(data, name)
    for _ in range(2):
        take_snapshot(StoredMetadata(data, None), 0, 0)
        assert read_manifest(data / SNAPSHOT_DIR).damaged_stores == (name,)
        assert read_manifest(data / SNAPSHOT_DIR / "previous").count_damage() == 0


async def test_damaged_backups_do_not_displace_the_last_good_one(site: BackupEnv) -> None:
    upload = await site.add()
    site.change(test_days=0, **NONE_KEPT)
    await site.good_night(0)
    damage_store(site.data, METADATA_FILE)
    await site.night(2)
    report = await site.night(4, test=True)
    assert [(each.name, each.damaged) for each in report.kept] == [
        ("2026-01-01.1", 0),
        ("2026-01-05.3", 1),
    ]
    assert METADATA_FILE in report.test_trouble.text
    target = site.root / "restored"
    command = ["restore", "--key", "-", "--place", str(site.folder), "--data", str(target)]
    for options, code in (([], 1), (["--without-damaged"], 0)):
        done = await asyncio.to_thread(CliRunner().invoke, backups, command + options, site.key)
        assert (done.exit_code, "hearth admin repair" in done.output) == (code, True), done.output
    assert (target / "blobs" / blob_key(upload)).exists()


async def test_a_spare_key_and_a_written_off_file_leave_a_backup_good(site: BackupEnv) -> None:
    await site.good_night(0)
    lost = await site.add()
    (site.data / "blobs" / blob_key(lost)).unlink()
    site.runtime.blobs.scrubber.record_repair([], [lost])
    damage_file(site.data / KEY_FILE, "flip")
    assert (await site.good_night(1, test=True)).backup.is_good
    await site.runtime.backups.creator.create(str(site.root / "plain"), None)
    (target := site.root / "restored").mkdir()
    restore(site.root / "plain", target)
    assert (await back_up(target)).count_damage() == 0

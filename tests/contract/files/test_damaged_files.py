"""Damaged files and messages: `check` finds them, and backups omit them."""

import json
import os
import shutil
import sqlite3
from collections.abc import AsyncIterator
from pathlib import Path

import lmdb
import msgspec
import pytest

from hearth.core.backups.manifest import BackupManifest
from hearth.core.messages.files.assets import Asset
from hearth.core.users.models import User
from hearth.store.backups.restore import restore
from hearth.store.files.disk import SCRUB_BATCH_SIZE, DiskBlobStore
from hearth.store.files.scrub import HASH_PREFIXES, SCRUB_INTERVAL_S, STATE_FILE
from hearth.store.metadata import SqlMetadataStore
from tests.support.contract.backups import CHANNEL, Stores, bytes_of, opened

DAY_S = 86_400.0


class FakeWallClock:
    """A clock that a test moves."""

    seconds = 1_764_000_000.0

    def __call__(self) -> float:
        return self.seconds


@pytest.fixture
def wall() -> FakeWallClock:
    return FakeWallClock()


@pytest.fixture
async def blobs(tmp_path: Path, wall: FakeWallClock) -> AsyncIterator[DiskBlobStore]:
    created = DiskBlobStore(tmp_path / "blobs", wall=wall)
    yield created
    await created.close()


@pytest.fixture
async def stores(tmp_path: Path, wall: FakeWallClock) -> AsyncIterator[Stores]:
    data = tmp_path / "data"
    data.mkdir()
    (data / "key").write_bytes(bytes(32))
    created = await opened(data, wall)
    yield created
    await created.close()


def damage(path: Path) -> None:
    """Change one byte without changing the size or the timestamps."""
    status = path.stat()
    data = bytearray(path.read_bytes())
    data[0] ^= 1
    path.write_bytes(data)
    os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))


async def avatar(stores: Stores, i: int) -> str:
    """Store a file that a user refers to, and return its name."""
    blob = await stores.blobs.put(bytes_of(f"picture {i}"), 100)
    asset = Asset(path=f"avatars/{i}", hash="h", blob=blob.hash, type="png", user_id=i)
    await stores.directory.commit([User(id=i, username=f"u{i}")], [])
    await stores.directory.commit([asset], [])
    return blob.hash.hex()


def text(file: Path) -> str:
    return file.read_text()


def place(name: str) -> Path:
    return Path("blobs", name[:2], name[2:4], name)


async def test_a_damaged_file_is_found_and_replaced_by_the_next_upload(
    blobs: DiskBlobStore, tmp_path: Path, wall: FakeWallClock, caplog: pytest.LogCaptureFixture
) -> None:
    good, bad = [await blobs.put(bytes_of(text), 100) for text in ("good", "bad")]
    file = Path(await blobs.local_path(bad.hash))
    damage(file)
    for _ in range(2):
        await blobs.verify_all()
        assert blobs.damaged() == [bad.hash]
    assert caplog.messages.count(f"damaged file hash={bad.hash.hex()}") == 1
    await blobs.close()
    reopened = DiskBlobStore(tmp_path / "blobs", wall=wall)
    assert reopened.damaged() == [bad.hash], "it is remembered"
    await reopened.put(bytes_of("bad"), 100)
    assert text(file) == "bad"
    assert reopened.damaged() == []
    assert text(Path(await reopened.local_path(good.hash))) == "good"
    await reopened.close()


async def test_every_file_is_checked_once_a_week(blobs: DiskBlobStore, wall: FakeWallClock) -> None:
    bad = await blobs.put(bytes_of("bad"), 100)
    await blobs.verify_all()
    damage(Path(await blobs.local_path(bad.hash)))
    for _ in range(int(SCRUB_INTERVAL_S / 3600)):
        wall.seconds += 3600
        await blobs.verify_batch()
    assert blobs.damaged() == [bad.hash]
    assert not any(map(blobs.scrubber.is_due, HASH_PREFIXES))
    assert len(HASH_PREFIXES) / 7 <= SCRUB_BATCH_SIZE * 24


async def test_all_files_are_checked_if_the_record_of_checks_is_damaged(
    blobs: DiskBlobStore, tmp_path: Path
) -> None:
    await blobs.verify_all()
    (tmp_path / "blobs" / STATE_FILE).write_text("{")
    reopened = DiskBlobStore(tmp_path / "blobs", wall=FakeWallClock())
    assert all(map(reopened.scrubber.is_due, HASH_PREFIXES))
    await reopened.close()


async def test_a_damaged_database_page_is_reported_with_its_table(tmp_path: Path) -> None:
    path = tmp_path / "metadata.db"
    store = await SqlMetadataStore.open(path)
    await store.commit([User(id=i, username=f"u{i}") for i in range(1, 9)], [])
    await store.close()
    sql = sqlite3.connect(path)
    (page,) = sql.execute("SELECT rootpage FROM sqlite_master WHERE name = 'users'").fetchone()
    sql.close()
    with path.open("r+b") as file:
        file.seek((page - 1) * 4096 + 3)
        file.write(b"\x00\x90")  # the page has fewer rows than this number
    store = await SqlMetadataStore.open(path)
    try:
        (fault,) = await store.check()
        assert fault.startswith("Table users is damaged: ")
    finally:
        await store.close()


async def test_a_backup_links_only_recently_checked_files(
    stores: Stores, tmp_path: Path, wall: FakeWallClock
) -> None:
    name = await avatar(stores, 1)
    first, _ = await stores.backups.create(str(tmp_path / "first"), None)
    assert (first.lost, first.counts.blobs) == ((), 1)
    assert (tmp_path / "first" / place(name)).samefile(stores.data / place(name))
    damage(stores.data / place(name))
    wall.seconds += 8 * DAY_S
    # The earlier backup contains the same damaged file, because of the hard link.
    second, _ = await stores.backups.create(str(tmp_path / "second"), str(tmp_path / "first"))
    assert (second.lost, second.replaced, second.counts.blobs) == ((name,), (), 0)
    assert not (tmp_path / "second" / place(name)).exists()
    assert stores.blobs.damaged() == [bytes.fromhex(name)]


@pytest.mark.parametrize("how", ["damaged", "gone"])
async def test_a_backup_replaces_a_damaged_file_from_an_earlier_one(
    stores: Stores, tmp_path: Path, wall: FakeWallClock, how: str
) -> None:
    name = await avatar(stores, 1)
    await stores.backups.create(str(tmp_path / "first"), None)
    shutil.copytree(
        tmp_path / "first", tmp_path / "elsewhere"
    )  # as on another disk, without hard links
    shutil.rmtree(tmp_path / "first")
    damage(stores.data / place(name))
    if how == "gone":
        (stores.data / place(name)).unlink()
    wall.seconds += 8 * DAY_S
    created, _ = await stores.backups.create(str(tmp_path / "second"), str(tmp_path / "elsewhere"))
    assert (created.lost, created.replaced, created.counts.blobs) == ((), (name,), 1)
    assert (tmp_path / "second" / place(name)).read_text() == "picture 1"


async def test_a_backup_reports_damaged_messages_and_contains_the_others(
    stores: Stores, tmp_path: Path, wall: FakeWallClock
) -> None:
    for i in (1, 2, 3):
        await stores.pair(i)
    await stores.backups.create(str(tmp_path / "first"), None)
    await stores.pair(4)
    await stores.close()
    with (
        lmdb.open(str(stores.data / "messages"), max_dbs=16, map_size=1 << 30) as env,
        env.begin(db=env.open_db(b"messages"), write=True) as txn,
    ):
        for key, stored in list(txn.cursor()):
            if key[-1] in (2, 4):
                txn.put(key, stored[:-1] + b"y")
    reopened = await opened(stores.data, wall)
    try:
        alone, _ = await reopened.backups.create(str(tmp_path / "alone"), None)
        created, _ = await reopened.backups.create(
            str(tmp_path / "second"), str(tmp_path / "first")
        )
    finally:
        await reopened.close()
    assert alone.damaged_messages == (f"{CHANNEL}/2", f"{CHANNEL}/4")
    assert created.damaged_messages == (f"{CHANNEL}/4",)
    assert created.replaced_messages == (f"{CHANNEL}/2",)
    assert sorted(file.name for file in (tmp_path / "second" / "messages").iterdir()) == [
        "data.mdb"
    ]
    back = tmp_path / "back"
    back.mkdir()
    done = restore(tmp_path / "second", back, without_damaged=True)
    assert (done.counts.messages, done.damaged_messages) == (4, (f"{CHANNEL}/4",))
    restored = await opened(back, wall)
    try:
        assert [restored.log.get(CHANNEL, i) is not None for i in (1, 2, 3, 4)] == [
            True, True, True, False,
        ]  # fmt: skip
    finally:
        await restored.close()


async def test_messages_of_a_damaged_backup_are_not_used(
    stores: Stores, tmp_path: Path, wall: FakeWallClock
) -> None:
    await stores.pair(1)
    manifest, _ = await stores.backups.create(str(tmp_path / "first"), None)
    assert manifest == read(tmp_path / "first")
    with (tmp_path / "first" / "messages" / "data.mdb").open("r+b") as file:
        file.truncate(5000)
    await stores.close()
    with (
        lmdb.open(str(stores.data / "messages"), max_dbs=16, map_size=1 << 30) as env,
        env.begin(db=env.open_db(b"messages"), write=True) as txn,
    ):
        txn.put(CHANNEL.to_bytes(8) + (1).to_bytes(8), b"\x02damaged")
    reopened = await opened(stores.data, wall)
    try:
        created, _ = await reopened.backups.create(
            str(tmp_path / "second"), str(tmp_path / "first")
        )
    finally:
        await reopened.close()
    assert created.damaged_messages == (f"{CHANNEL}/1",)


def read(backup: Path) -> BackupManifest:
    return msgspec.convert(json.loads((backup / "manifest.json").read_text()), BackupManifest)

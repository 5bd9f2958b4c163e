"""Backups: consistency of both stores, errors, and restoring."""

import asyncio
import errno
import hashlib
import json
import os
import shutil
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest

from hearth.core.backups.manifest import BackupCounts, BackupError
from hearth.core.messages.files.assets import Asset
from hearth.core.ports.errors import StorageOpenError
from hearth.core.users.models import User
from hearth.store.backups import files
from hearth.store.backups.restore import restore
from hearth.store.sql.database import Database
from hearth.store.sql.migrate import load_migrations, migrate
from hearth.store.sql.sqlite import SqliteEngine
from tests.support.contract.backups import CHANNEL, Stores, bytes_of, opened
from tests.support.harness import wait_until
from tests.support.memory_metadata import new_database


@pytest.fixture
async def stores(tmp_path: Path) -> AsyncIterator[Stores]:
    data = tmp_path / "data"
    data.mkdir()
    (data / "key").write_bytes(bytes(32))
    (data / "metadata.db").write_bytes(new_database())
    created = await opened(data)
    yield created
    await created.close()


async def test_a_backup_shows_both_stores_at_the_same_time(stores: Stores, tmp_path: Path) -> None:
    """Each message is written after its user. No backup has the message without the user."""
    done, over, counts = 0, asyncio.Event(), None

    async def write() -> None:
        nonlocal done
        while not over.is_set():
            await stores.pair(done + 1)
            done += 1

    writing = asyncio.create_task(write())
    try:
        for i in range(8):
            at_least = done + 3
            await wait_until(lambda at_least=at_least: done >= at_least)
            before = done
            manifest, barrier_ms = await stores.backups.create(str(tmp_path / f"b{i}"), None)
            counts = manifest.counts
            assert before <= counts.messages <= counts.users <= counts.messages + 1
            assert barrier_ms > 0
    finally:
        over.set()
        await writing
    back = tmp_path / "back"
    back.mkdir()
    assert counts is not None
    assert restore(tmp_path / "b7", back).counts == counts
    reopened = await opened(back)
    try:
        assert len(await reopened.log.page(CHANNEL, 10_000)) == counts.messages
        assert await reopened.directory.check() == []
    finally:
        await reopened.close()


async def test_simultaneous_backups_run_one_after_the_other(stores: Stores, tmp_path: Path) -> None:
    await stores.pair(1)
    one, two = (stores.backups.create(str(tmp_path / name), None) for name in ("one", "two"))
    await asyncio.gather(one, two)
    assert (tmp_path / "one").exists()
    assert (tmp_path / "two").exists()
    three, four = (stores.backups.create(str(tmp_path / "three"), None) for _ in range(2))
    outcome = await asyncio.gather(three, four, return_exceptions=True)
    assert [type(item) for item in outcome if isinstance(item, Exception)] == [BackupError]


async def test_write_errors_are_reported(stores: Stores, tmp_path: Path) -> None:
    with pytest.raises(BackupError, match="No such file"):
        await stores.backups.create(str(tmp_path / "none" / "backup"), None)
    (tmp_path / "file").write_text("")
    with pytest.raises(BackupError, match="already exists"):
        await stores.backups.create(str(tmp_path / "file"), None)
    (stores.data / "key").unlink()
    with pytest.raises(BackupError, match="key"):
        await stores.backups.create(str(tmp_path / "backup"), None)
    assert not (tmp_path / "backup.part").exists()
    await stores.pair(1)  # all locks are released


async def test_no_backup_starts_after_closing(stores: Stores, tmp_path: Path) -> None:
    await stores.backups.close()
    with pytest.raises(BackupError, match="stopping"):
        await stores.backups.create(str(tmp_path / "backup"), None)


def damage(file: str) -> None:
    Path(file).write_text("mad")


async def test_files_are_copied_if_hard_links_fail(
    stores: Stores, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Copying notices a damaged blob. Files of an earlier backup are linked from there."""
    real = os.link

    def link(source: Path, target: Path) -> None:
        if stores.data in source.parents:  # the data directory is on another disk
            raise OSError(errno.EXDEV, os.strerror(errno.EXDEV))
        real(source, target)

    monkeypatch.setattr(files.os, "link", link)

    good = await stores.blobs.put(bytes_of("good"), 100)
    bad = await stores.blobs.put(bytes_of("bad"), 100)
    damage(await stores.blobs.local_path(bad.hash))
    for i, blob in enumerate((good, bad), 1):
        await stores.directory.commit([User(id=i, username=f"u{i}")], [])
        asset = Asset(path=f"avatars/{i}", hash="h", blob=blob.hash, type="png", user_id=i)
        await stores.directory.commit([asset], [])
    first, _ = await stores.backups.create(str(tmp_path / "first"), None)
    assert first.lost == (bad.hash.hex(),)
    name = good.hash.hex()
    path = Path("blobs", name[:2], name[2:4], name)
    assert (tmp_path / "first" / path).read_text() == "good"
    assert not (tmp_path / "first" / path).samefile(stores.data / path)
    await stores.backups.create(str(tmp_path / "second"), str(tmp_path / "first"))
    assert (tmp_path / "first" / path).samefile(tmp_path / "second" / path)


@pytest.fixture
async def whole(stores: Stores, tmp_path: Path) -> Path:
    """Create a backup with a few messages, two images and a certificate."""
    for i in (1, 2, 3):
        await stores.pair(i)
        blob = await stores.blobs.put(bytes_of(f"picture {i % 2}"), 100)
        asset = Asset(path=f"avatars/{i}", hash="h", blob=blob.hash, type="png", user_id=i)
        await stores.directory.commit([asset], [])
    (stores.data / "tls").mkdir()
    (stores.data / "tls" / "ca.pem").write_text("a certificate")
    manifest, _ = await stores.backups.create(str(tmp_path / "whole"), None)
    assert manifest.counts == BackupCounts(3, 0, 0, 3, 2, 18)
    # Replace hard links by copies, because tests modify the files.
    shutil.copytree(tmp_path / "whole", tmp_path / "copy")
    return tmp_path / "copy"


@pytest.fixture
def empty(tmp_path: Path) -> Path:
    """Return an empty directory for restoring."""
    created = tmp_path / "empty"
    created.mkdir()
    return created


NAMES = [
    "manifest.json",
    "manifest.sha256",
    "metadata.db",
    "messages/data.mdb",
    "key",
    "blobs.list",
    "blobs/*/*/*",
    "tls/ca.pem",
]


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("how", ["a byte", "cut", "longer", "gone"])
def test_damaged_backups_are_rejected(whole: Path, empty: Path, name: str, how: str) -> None:
    (file, *_) = sorted(whole.glob(name))
    data = bytearray(file.read_bytes())
    if how == "a byte":
        data[len(data) // 2] ^= 1
    file.write_bytes(data[:-1] if how == "cut" else data + b"x" if how == "longer" else data)
    if how == "gone":
        file.unlink()
    text = "damaged|missing|not a complete backup"
    with pytest.raises(StorageOpenError, match=text):
        restore(whole, empty)
    assert list(empty.iterdir()) == []
    if not name.startswith("blobs/"):
        with pytest.raises(StorageOpenError, match=text):
            restore(whole, empty, without_damaged=True)
        return
    assert restore(whole, empty, without_damaged=True).left_out == [file.name]
    assert len([*(empty / "blobs").glob("*/*/*")]) == 1


def change(backup: Path, alter: Callable[[dict[str, Any]], None]) -> None:
    """Change the manifest, and write its checksum as Hearth does."""
    manifest = json.loads((backup / "manifest.json").read_text())
    alter(manifest)
    text = json.dumps(manifest).encode()
    (backup / "manifest.json").write_bytes(text)
    seal = f"{hashlib.sha256(text).hexdigest()}  manifest.json\n"
    (backup / "manifest.sha256").write_text(seal)


UNFIT: list[tuple[Callable[[dict[str, Any]], object], str]] = [
    (lambda m: m["schema"].append("9999_later"), "newer version .*9999_later"),
    (lambda m: m.update(format=2, files=[]), "newer version"),
    (lambda m: m.pop("files"), "damaged"),
    (lambda m: m["files"].pop("key"), "damaged"),
    (lambda m: m["files"].update({"../x": m["files"]["key"]}), "damaged"),
    (lambda m: m["files"].update({"tls/../../x": m["files"]["key"]}), "damaged"),
    (lambda m: m["counts"].update(messages=4), "counts do not match"),
    (lambda m: m["counts"].update(users=2), "counts do not match"),
    (lambda m: m["counts"].update(blobs=1), "lists 2 files"),
    (lambda m: m["counts"].update(blob_bytes=17), "lists 2 files"),
]


@pytest.mark.parametrize(("alter", "said"), UNFIT)
def test_inconsistent_manifests_are_rejected(
    whole: Path, empty: Path, alter: Any, said: str
) -> None:
    change(whole, alter)
    with pytest.raises(StorageOpenError, match=said):
        restore(whole, empty)
    assert list(empty.iterdir()) == []


def test_backups_are_readable_only_by_their_owner(whole: Path, empty: Path) -> None:
    restore(whole, empty)
    paths = [*whole.parent.joinpath("whole").rglob("*"), *empty.rglob("*")]
    assert [path for path in paths if path.stat().st_mode & 0o077] == []


async def test_the_next_start_migrates_a_backup_of_an_older_version(
    tmp_path: Path, empty: Path
) -> None:
    """A backup contains the database unchanged, without the data that later versions add."""
    data = tmp_path / "data"
    data.mkdir()
    (data / "key").write_bytes(bytes(32))
    engine = SqliteEngine(data / "metadata.db")
    old = load_migrations()[:-1]
    database = Database(engine, lambda c: migrate(c, engine.keywords, old))
    await database.close()
    stores = await opened(data)
    try:
        await stores.backups.create(str(tmp_path / "whole"), None)
    finally:
        await stores.close()
    # Write the metadata as the older version did, with fewer tables.
    older = tmp_path / "whole" / "metadata.db"
    older.unlink()
    database = Database(SqliteEngine(older), lambda c: migrate(c, engine.keywords, old))
    await database.close()

    def alter(manifest: dict[str, Any]) -> None:
        manifest["schema"] = [item.name for item in old]
        digest = hashlib.sha256(older.read_bytes()).hexdigest()
        manifest["files"]["metadata.db"] = {"size": older.stat().st_size, "sha256": digest}

    change(tmp_path / "whole", alter)
    restore(tmp_path / "whole", empty)
    reopened = await opened(empty)
    try:
        assert await reopened.directory.check() == []
    finally:
        await reopened.close()

"""The repair of files: uploads, the key and certificates, from plain and encrypted backups."""

import asyncio
import errno
import io
import os
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from click import ClickException

from hearth.commands.admin.client import AdminClient
from hearth.commands.config import load_config
from hearth.commands.repair_backup import fetch_backup
from hearth.config import Config, ServerConfig
from hearth.core.ports.errors import StorageOpenError
from hearth.net.tls.local_ca import LocalCa
from hearth.runtime.maintenance import check_stores
from hearth.server.bootstrap import open_runtime
from hearth.store.backups.restore import read_manifest
from hearth.store.files.bucket import blob_key
from hearth.store.repair.files import RepairReport, repair_files
from hearth.store.repair.originals import keep_copy, set_aside
from hearth.store.repair.preconditions import require_usable_backup
from tests.support.cli import hearth
from tests.support.contract.repository import BackupEnv, flip
from tests.support.file_damage import KINDS, damage_file


def config_of(data: Path) -> Config:
    return Config(server=ServerConfig(data=data))


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[BackupEnv]:
    async with open_runtime(config_of(tmp_path / "data")) as runtime:
        yield BackupEnv(runtime, tmp_path)


async def back_up(site: BackupEnv) -> Path:
    """Return a plain backup that shares no file with the data."""
    assert site.runtime.backups.creator is not None
    await site.runtime.backups.creator.create(str(site.root / "linked"), None)
    return Path(shutil.copytree(site.root / "linked", site.root / "backup"))


def repair(site: BackupEnv, backup: Path | None, *, dry_run: bool = False) -> RepairReport:
    originals = site.root / "originals"
    return repair_files(site.data, backup, originals, dry_run=dry_run, progress=lambda _: None)


async def fetch(site: BackupEnv, name: str | None = None, data: Path | None = None) -> str:
    return await asyncio.to_thread(
        fetch_backup,
        AdminClient(None, str(data or site.data), False),
        site.root / "fetched",
        key=io.BytesIO(site.key.encode()),
        name=name,
        place=str(site.folder),
    )


def upload(data: Path, hash: str) -> Path:
    return data / "blobs" / blob_key(hash)


def fetched_uploads(site: BackupEnv) -> set[str]:
    return {path.name for path in (site.root / "fetched/blobs").glob("*/*/*")}


async def test_a_backup_replaces_uploads_with_each_kind_of_damage(site: BackupEnv) -> None:
    paths = [upload(site.data, await site.add(10_000)) for _ in KINDS]
    contents = [path.read_bytes() for path in paths]
    backup = await back_up(site)
    for seed, (path, kind) in enumerate(zip(paths, KINDS, strict=True)):
        damage_file(path, kind, seed)
    expected = f"Damaged or missing uploads that can be replaced: {len(KINDS)}."
    assert repair(site, backup, dry_run=True) == RepairReport([expected], True)
    assert not (site.root / "originals").exists()
    assert repair(site, backup).is_whole
    assert [path.read_bytes() for path in paths] == contents
    assert len(list((site.root / "originals/blobs").iterdir())) == len(KINDS) - 1
    assert repair(site, backup) == RepairReport([], True)


async def test_lost_uploads_are_named_and_deleted_ones_stay_deleted(site: BackupEnv) -> None:
    lost, deleted = await site.add(), await site.add()
    backup = await back_up(site)
    await site.forget(deleted)
    upload(site.data, deleted).unlink()
    flip(upload(site.data, lost))
    # A hard link shares the damage.
    expected = RepairReport(["Lost: the image avatars/1."], False, lacks_content=True)
    assert repair(site, site.root / "linked") == expected
    assert not upload(site.data, lost).exists()
    assert repair(site, backup).is_whole
    assert upload(site.data, lost).exists()
    assert not upload(site.data, deleted).exists()


async def test_scrubs_report_a_missing_upload_while_it_matters(site: BackupEnv) -> None:
    blobs: Any = site.runtime.blobs
    lost, deleted, _ = await site.add(), await site.add(), await site.add()
    for hash in (lost, deleted):
        upload(site.data, hash).unlink()
    for _ in range(128):
        await blobs.verify_batch()
    assert {hash.hex() for hash in blobs.damaged()} == {lost, deleted}
    await site.forget(deleted)
    await blobs.verify_all()
    assert blobs.damaged() == [bytes.fromhex(lost)]
    blobs.scrubber.record_repair([], [lost])
    assert await check_stores(site.runtime) == []
    assert blobs.damaged() == []


@pytest.mark.parametrize("kind", KINDS)
async def test_a_damaged_key_stops_the_start_and_is_repaired(tmp_path: Path, kind: str) -> None:
    data = tmp_path / "data"
    async with open_runtime(config_of(data)) as runtime:
        await (site := BackupEnv(runtime, tmp_path)).add()
        backup = await back_up(site)
    key = (data / "key").read_bytes()
    damage_file(data / "key", kind)
    with pytest.raises(StorageOpenError, match="hearth admin repair"):
        async with open_runtime(config_of(data)):
            pass
    assert repair(site, None).is_whole
    assert (data / "key").read_bytes() == key
    for seed, name in enumerate(("key", "key.spare")):
        damage_file(data / name, kind, seed)
    assert not repair(site, None).is_whole
    assert repair(site, backup).is_whole
    assert (data / "key").read_bytes() == key


async def test_certificates_come_back_as_a_set_or_are_set_aside(site: BackupEnv) -> None:
    tls = site.data / "tls"
    LocalCa.create(tls / "authority.pem", "home.lan")
    (tls / "setup.toml").write_text('[tls]\nnames = ["home.lan"]\n')
    backup = await back_up(site)
    for kind in KINDS:
        for name in ("authority.pem", "authority.key"):
            damage_file(tls / name, kind, 1)
            assert repair(site, backup).is_whole
            assert (tls / name).read_bytes() == (backup / "tls" / name).read_bytes(), (name, kind)
    damage_file(tls / "setup.toml", "blank")
    assert repair(site, backup).lines == ["The damaged or incomplete tls/setup.toml was replaced."]
    (tls / "setup.toml").unlink()  # The operator may have done this.
    damage_file(tls / "authority.key", "noise")
    assert not repair(site, None).is_whole
    assert repair(site, backup).is_whole
    assert not list(tls.iterdir())


async def test_only_needed_files_are_downloaded_from_the_best_backup(site: BackupEnv) -> None:
    old, intact = await site.add(), await site.add()
    await site.good_night(0)
    new = await site.add()
    await site.good_night(1)
    flip(site.folder / "backups/2026-01-02.2.tar.zst.age")
    flip(upload(site.data, old))
    upload(site.data, new).unlink()
    assert await fetch(site) == ("2026-01-01.1", None)
    assert fetched_uploads(site) == {old, new}
    read_manifest(site.root / "fetched")
    for path in (site.object(old), site.folder / "backups/2026-01-01.1.tar.zst.age"):
        path.unlink()
    assert await fetch(site, "2026-01-01.1") == ("2026-01-01.1", None), "no second download"
    assert repair(site, site.root / "fetched").is_whole
    assert all(upload(site.data, hash).exists() for hash in (old, intact, new))


async def test_a_download_needs_no_metadata_but_the_same_server(site: BackupEnv) -> None:
    missing, _ = await site.add(), await site.add()
    await site.good_night(0)
    copy = await back_up(site)
    upload(copy, missing).unlink()
    damage_file(copy / "metadata.db", "noise", page=0)
    await fetch(site, data=copy)
    assert fetched_uploads(site) == {missing}
    async with open_runtime(config_of(site.root / "other")):
        with pytest.raises(StorageOpenError, match="another server"):
            await fetch(site, data=site.root / "other")


async def test_the_command_repairs_from_an_encrypted_backup(tmp_path: Path) -> None:
    data = tmp_path / "data"
    async with open_runtime(config_of(data)) as runtime:
        site = BackupEnv(runtime, tmp_path)
        (data / "tls").mkdir()
        (data / "tls/setup.toml").write_text('[http]\npublic_url = "https://home.lan"\n')
        paths = upload(data, await site.add()), data / "tls/setup.toml", data / "key"
        site.change(test_days=0)
        await site.good_night(0)
    contents = [path.read_bytes() for path in paths]
    for seed, path in enumerate((*paths, data / "key.spare")):
        damage_file(path, "noise", seed)
    with pytest.raises(ClickException, match="hearth admin repair"):
        load_config(None, str(data))
    (tmp_path / "private").write_text(site.key)
    options = "--data", data, "--key", tmp_path / "private", "--place", site.folder
    done = await asyncio.to_thread(hearth, "admin", "repair", *options)
    assert done.returncode == 0, done
    assert [path.read_bytes() for path in paths] == contents


async def test_a_backup_with_a_damaged_store_is_refused(site: BackupEnv) -> None:
    backup = await back_up(site)
    require_usable_backup(site.data, backup, None)
    flip(backup / "messages/data.mdb")
    with pytest.raises(StorageOpenError, match="damaged too"):
        require_usable_backup(site.data, backup, None)


@pytest.mark.parametrize("keep", [set_aside, keep_copy])
def test_an_original_is_copied_to_another_disk(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, keep: Any
) -> None:
    def refuse(*paths: Path) -> None:
        raise OSError(errno.EXDEV, "Invalid cross-device link")

    monkeypatch.setattr(Path, "rename", refuse)
    monkeypatch.setattr(os, "link", refuse)
    (tmp_path / "store").write_bytes(b"damaged")
    keep(tmp_path / "store", tmp_path / "originals/store")
    assert (tmp_path / "originals/store").read_bytes() == b"damaged"
    assert (tmp_path / "store").exists() == (keep is keep_copy)

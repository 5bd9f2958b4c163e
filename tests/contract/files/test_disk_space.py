"""Files leave room for messages, and are never stored while their disk is missing."""

import asyncio
import hashlib
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from aiohttp.test_utils import make_mocked_request

from hearth.actions.messages.files.assets import store_blob
from hearth.commands.doctor.resources import check_disk
from hearth.config import Config
from hearth.config.sections import MediaConfig, ServerConfig, StorageConfig
from hearth.core.errors import ApiError
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.operator.disk_space import low_space_threshold
from hearth.core.ports.errors import StorageFullError, StorageOpenError
from hearth.net.rest.files import FileRoutes
from hearth.runtime.disk_space import file_reserve_bytes, max_recent_bytes, max_user_bytes
from hearth.runtime.settings import RuntimeSettings
from hearth.server.bootstrap import open_runtime
from hearth.server.operator.alerts import DISK_MISSING_ALERT, check_files_disk
from hearth.server.storage.checks import check_stores
from hearth.store.files.marker import EXPECTED_FILE, MARKER_FILE
from hearth.store.imports.import_folder import DiskImportFolder
from hearth.store.repair.files import repair_files
from tests.support.contract.blobs import pieces
from tests.support.samples.images import still


def config_for(data: Path) -> Config:
    return Config(server=ServerConfig(data=data))


async def start(data: Path, *files: bytes) -> None:
    """Open the stores, and add files that something refers to."""
    async with open_runtime(config_for(data)) as runtime:
        for file in files:
            blob = await store_blob(runtime, file)
            await runtime.write([Asset(path=blob.hash.hex(), hash=None, blob=blob.hash, type="")])


def unmount(data: Path) -> None:
    (data / "blobs").rename(data / "disk")
    (data / "blobs").mkdir()


def mount(data: Path) -> None:
    shutil.rmtree(data / "blobs")
    (data / "disk").rename(data / "blobs")


def remove_markers(data: Path) -> None:
    """Make a directory like one of an earlier version."""
    (data / "blobs" / MARKER_FILE).unlink()
    (data / EXPECTED_FILE).unlink()


async def assert_refused(data: Path) -> None:
    with pytest.raises(StorageOpenError, match="disk is mounted"):
        await start(data)
    with pytest.raises(StorageOpenError, match="disk is mounted"):
        await asyncio.to_thread(check_stores, config_for(data))
    findings = await asyncio.to_thread(check_disk, config_for(data))
    assert "lacks this server's uploaded files" in findings[-1].text


async def test_files_stop_before_messages(tmp_path: Path) -> None:
    await start(tmp_path)
    disk = shutil.disk_usage(tmp_path)
    reserve_bytes = disk.free - low_space_threshold(disk.total, 0) // 2
    storage = StorageConfig(reserve_bytes=reserve_bytes)
    async with open_runtime(Config(server=ServerConfig(data=tmp_path), storage=storage)) as runtime:
        runtime.require_log_space()
        for store in (runtime.blobs, runtime.files.parts, runtime.images.cache):
            with pytest.raises(StorageFullError) as caught:
                await store.put(pieces(b"file"), 100)
            assert caught.value.reason == "file storage full"
        with pytest.raises(StorageFullError):
            await runtime.images.store(pieces(still()), 1 << 20)
        assert file_reserve_bytes(runtime.settings) > disk.free
    folder = DiskImportFolder(tmp_path, wall=lambda: 0.0, reserve_bytes=reserve_bytes)
    assert folder.available_bytes() == 0


@pytest.mark.parametrize("configured", [None, 0, 5])
async def test_the_default_allowance_is_a_quarter(tmp_path: Path, configured: int | None) -> None:
    config = Config(server=ServerConfig(data=tmp_path), media=MediaConfig(user_bytes=configured))
    expected = shutil.disk_usage(tmp_path).total // 4 if configured is None else configured
    async with open_runtime(config) as runtime:
        assert await max_user_bytes(runtime.settings) == expected


@pytest.mark.parametrize(
    ("allowance", "free", "limit"), [(None, 900, 850), (None, 100, 250), (0, 900, 0)]
)
async def test_recent_uploads_leave_as_much_as_they_take(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, allowance: int | None, free: int, limit: int
) -> None:
    media = MediaLimits(user_bytes=allowance)
    settings = RuntimeSettings(data=tmp_path, reserve_bytes=0, media=media)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=1000, free=free))
    assert await max_recent_bytes(settings) == limit


@pytest.mark.parametrize("files", [(), (b"old",)], ids=["no files", "files"])
async def test_a_missing_disk_stops_the_start(tmp_path: Path, files: tuple[bytes, ...]) -> None:
    await start(tmp_path, *files)
    unmount(tmp_path)
    await assert_refused(tmp_path)
    assert not list((tmp_path / "blobs").iterdir())
    mount(tmp_path)
    await start(tmp_path)


async def test_an_old_directory_gets_its_marker_only_on_its_disk(tmp_path: Path) -> None:
    await start(tmp_path, b"one", b"two", b"stray")
    remove_markers(tmp_path)
    unmount(tmp_path)
    stray = next((tmp_path / "disk").glob("??"))
    stray.rename(tmp_path / "blobs" / stray.name)
    await assert_refused(tmp_path)
    mount(tmp_path)
    await start(tmp_path)
    assert (tmp_path / "blobs" / MARKER_FILE).exists()


async def test_a_repair_gives_up_on_a_lost_disk(tmp_path: Path) -> None:
    await start(tmp_path, b"old")
    unmount(tmp_path)
    await asyncio.to_thread(
        repair_files, tmp_path, None, tmp_path / "aside", dry_run=False, progress=lambda _: None
    )
    await start(tmp_path, b"new")


async def test_nothing_is_stored_while_the_disk_is_gone(tmp_path: Path) -> None:
    await start(tmp_path, b"old")
    async with open_runtime(config_for(tmp_path)) as runtime:
        unmount(tmp_path)
        with pytest.raises(ApiError) as caught:
            await store_blob(runtime, b"new")
        assert caught.value.error.status == 503
        await runtime.blobs.verify_batch()
        assert not list((tmp_path / "blobs").iterdir())
        await check_files_disk(runtime)
        assert [alert.key for alert in runtime.alerts.active()] == [DISK_MISSING_ALERT]
        mount(tmp_path)
        await store_blob(runtime, b"new")
        await check_files_disk(runtime)
        assert not runtime.alerts.active()


async def test_an_image_is_served_at_full_size_without_room_for_a_copy(tmp_path: Path) -> None:
    image = still()
    await start(tmp_path, image)
    asset = Asset(path="a", hash=None, blob=hashlib.sha256(image).digest(), type="png")
    storage = StorageConfig(reserve_bytes=1 << 45)
    async with open_runtime(Config(server=ServerConfig(data=tmp_path), storage=storage)) as runtime:
        request = make_mocked_request("HEAD", "/cdn/a.webp?size=16")
        response = await FileRoutes(runtime)._serve_image(request, asset, "webp")
    assert (response.status, response.content_type) == (200, "image/png")
    assert response.content_length == len(image)

"""The local store for parts of uploads."""

import time
from pathlib import Path

import pytest

from hearth.config import Config
from hearth.config.sections import ServerConfig, StorageConfig
from hearth.core.ports.errors import StorageFullError
from hearth.server.storage.files import open_upload_parts
from hearth.store import free_space
from tests.support.contract.blobs import put


async def test_a_server_with_a_bucket_refuses_parts_before_messages(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    storage = StorageConfig(files="s3://bucket", reserve_bytes=1000)
    config = Config(server=ServerConfig(data=tmp_path), storage=storage)
    parts = open_upload_parts(config, time.time)
    assert parts is not None
    needed = free_space.file_reserve_bytes(tmp_path, 2 * storage.reserve_bytes)
    monkeypatch.setattr(free_space, "free_bytes", lambda _: needed + 1)
    await put(parts, b"a")
    monkeypatch.setattr(free_space, "free_bytes", lambda _: needed - 1)
    with pytest.raises(StorageFullError):
        await put(parts, b"b")
    await parts.close()

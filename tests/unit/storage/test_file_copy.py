"""Copying files between backends never discards the only intact copy."""

import hashlib
import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.ports.errors import StorageUnavailableError
from hearth.store.files.bucket import blob_key
from hearth.store.files.disk import DiskBlobStore
from hearth.store.transfer.files import DiskEndpoint, FileCopyResult, copy_files

CONTENT = b"a picture"
NAME = hashlib.sha256(CONTENT).hexdigest()


def store(folder: Path, content: bytes) -> Path:
    path = folder / blob_key(NAME)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


class BadDisk(DiskEndpoint):
    """A place that keeps other bytes than it gets."""

    async def write(self, name: str, size: int, chunks: AsyncIterator[bytes]) -> None:
        store(self._path, b"".join([piece async for piece in chunks]).upper())


async def copy(root: Path, target: DiskEndpoint) -> FileCopyResult:
    return await copy_files(DiskEndpoint(root / "old"), target, "new", root, lambda at, done: None)


async def test_a_file_that_is_cut_short_does_not_replace_a_sound_one(tmp_path: Path) -> None:
    store(tmp_path / "old", CONTENT[:3])
    blobs = DiskBlobStore(tmp_path / "new", wall=time.time, reserve_bytes=0)
    sound = store(tmp_path / "new", CONTENT)
    try:
        done = await copy(tmp_path, DiskEndpoint(tmp_path / "new", blobs))
    finally:
        await blobs.close()
    assert sound.read_bytes() == CONTENT
    assert done == FileCopyResult(files=1, bytes=len(CONTENT))


async def test_a_target_that_damages_a_file_stops_the_copy(tmp_path: Path) -> None:
    await copy(tmp_path, BadDisk(tmp_path / "new"))  # All folders count as compared now.
    store(tmp_path / "old", CONTENT)
    for _ in range(2):  # The next attempt must not trust what the first one left.
        with pytest.raises(StorageUnavailableError, match=f"{NAME} in new"):
            await copy(tmp_path, BadDisk(tmp_path / "new"))

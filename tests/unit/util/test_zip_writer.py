"""The zip writer buffers small writes, but never a whole file."""

import errno
import tracemalloc
import zipfile
from pathlib import Path

import pytest

from hearth.util.zip_writer import BATCH_SIZE, ZipWriter


async def test_small_writes_all_arrive_in_order(tmp_path: Path) -> None:
    names = [f"{i}.txt" for i in range(BATCH_SIZE + 1)]
    async with ZipWriter(tmp_path / "a.zip") as archive:
        for name in names:
            for data in (b"", name.encode(), b"!"):
                await archive.write(name, data)
    with zipfile.ZipFile(tmp_path / "a.zip") as result:
        assert [result.read(name).decode() for name in result.namelist()] == [
            f"{name}!" for name in names
        ]


async def test_memory_does_not_grow_with_a_file(tmp_path: Path) -> None:
    tracemalloc.start()
    try:
        async with ZipWriter(tmp_path / "a.zip") as archive:
            for _ in range(32):
                await archive.write("video.mp4", bytes(256 << 10), compress=False)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 2 << 20


async def test_a_full_disk_fails_the_last_buffered_write(tmp_path: Path) -> None:
    with pytest.raises(OSError, match="No space") as caught:
        async with ZipWriter(tmp_path / "exports" / "a.zip", reserve_bytes=1 << 60) as archive:
            await archive.write("a.txt", b"small")
    assert caught.value.errno == errno.ENOSPC
    assert [*(tmp_path / "exports").iterdir()] == []

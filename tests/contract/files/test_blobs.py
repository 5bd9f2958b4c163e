"""The `BlobStore` contract on disk, in memory and in S3, and details of the disk store."""

import asyncio
import os
import resource
import signal
import subprocess
import sys
from collections.abc import AsyncIterator
from hashlib import sha256
from pathlib import Path

import pytest

from hearth.core.messages.files.blobs import (
    CHUNK_BYTES,
    Blob,
    BlobNotFoundError,
    BlobStore,
    BlobTooLargeError,
)
from hearth.core.ports.errors import StorageFullError
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.disk import DiskBlobStore
from hearth.store.files.scrub import ScrubStoppedError, is_intact
from tests.support.contract.blobs import MANY, FakeWallClock, in_bucket, pieces, put, read
from tests.support.memory_stores import MemoryBlobStore
from tests.support.requirements import require_strace
from tests.support.services.s3 import S3Server

LONG = os.urandom(3 * CHUNK_BYTES + 5)


@pytest.fixture
def wall() -> FakeWallClock:
    return FakeWallClock()


@pytest.fixture(params=["disk", "memory", "s3"])
async def blobs(
    request: pytest.FixtureRequest, tmp_path: Path, wall: FakeWallClock
) -> AsyncIterator[BlobStore]:
    created: BlobStore = MemoryBlobStore(wall=wall)
    if request.param == "disk":
        created = DiskBlobStore(tmp_path / "blobs", wall=wall)
    if request.param == "s3":
        server: S3Server = request.getfixturevalue("s3")
        created = in_bucket(S3Bucket(server.place()), tmp_path, wall)
    yield created
    await created.close()


async def older(blobs: BlobStore, than: float) -> set[bytes]:
    return {hash async for some in blobs.iter_older_than(than) for hash in some}


async def test_a_stored_blob_can_be_read(blobs: BlobStore) -> None:
    kept = await blobs.put(pieces(LONG[:1], b"", LONG[1:]), MANY)
    assert kept == Blob(sha256(LONG).digest(), len(LONG))
    assert await blobs.size(kept.hash) == len(LONG)
    assert await read(blobs, kept.hash) == LONG
    assert all([len(piece) <= CHUNK_BYTES async for piece in blobs.read(kept.hash)])
    for span in ((0, 1), (5, 5), (CHUNK_BYTES - 1, CHUNK_BYTES + 1), (7,), (len(LONG),)):
        start, end = span[0], span[1] if len(span) > 1 else None
        assert await read(blobs, kept.hash, *span) == LONG[start:end]
    assert Path(await blobs.local_path(kept.hash)).read_bytes() == LONG  # noqa: ASYNC240


async def test_a_blob_can_be_empty(blobs: BlobStore) -> None:
    kept = await blobs.put(pieces(), 0)
    assert kept == Blob(sha256(b"").digest(), 0)
    assert await read(blobs, kept.hash) == b""


async def test_missing_blobs_are_reported(blobs: BlobStore) -> None:
    assert await blobs.size(bytes(32)) is None
    assert not await blobs.touch(bytes(32))
    assert not await blobs.delete(bytes(32), 1e12)
    with pytest.raises(BlobNotFoundError):
        await blobs.local_path(bytes(32))
    with pytest.raises(BlobNotFoundError):
        await read(blobs, bytes(32))


async def test_equal_content_is_stored_once(blobs: BlobStore, wall: FakeWallClock) -> None:
    first = await put(blobs, b"same")
    assert await put(blobs, b"same") == first
    assert await older(blobs, wall.seconds + 1) == {first}


@pytest.mark.low_thresholds
async def test_only_old_blobs_are_deleted(blobs: BlobStore, wall: FakeWallClock) -> None:
    one, two, three = [await put(blobs, text) for text in (b"1", b"2", b"3")]
    start = wall.seconds
    wall.seconds += 100
    assert await blobs.touch(two)
    assert await put(blobs, b"3") == three
    assert await older(blobs, start) == set()
    assert await older(blobs, wall.seconds) == {one}
    for young in (two, three):
        assert not await blobs.delete(young, wall.seconds)
        assert await blobs.size(young) == 1
    assert await blobs.delete(one, wall.seconds)
    assert not await blobs.delete(one, wall.seconds)
    assert await blobs.size(one) is None


async def test_an_oversized_upload_leaves_nothing(blobs: BlobStore, wall: FakeWallClock) -> None:
    read_on = False

    async def long() -> AsyncIterator[bytes]:
        nonlocal read_on
        yield b"123"
        yield b"45"
        read_on = True

    with pytest.raises(BlobTooLargeError):
        await blobs.put(long(), 4)
    assert not read_on
    assert (await blobs.put(pieces(b"1234"), 4)).size == 4
    assert len(await older(blobs, wall.seconds + 1)) == 1


async def test_errors_of_the_source_are_raised(blobs: BlobStore, wall: FakeWallClock) -> None:
    async def broken() -> AsyncIterator[bytes]:
        yield b"123"
        raise ConnectionResetError

    with pytest.raises(ConnectionResetError):
        await blobs.put(broken(), MANY)
    assert await older(blobs, wall.seconds + 1) == set()


async def test_recently_used_blobs_are_kept(blobs: BlobStore, wall: FakeWallClock) -> None:
    hashes: list[bytes] = []
    for text in (b"aaaa", b"bbb", b"cc", b"d"):
        hashes.append(await put(blobs, text))
        wall.seconds += 1
    assert await blobs.trim(10) == 10
    await blobs.touch(hashes[0])
    assert await blobs.trim(9) == 7
    assert [await blobs.size(hash) for hash in hashes] == [4, None, 2, 1]
    assert await blobs.trim(4) == 4
    assert await blobs.trim(0) == 4, "the one that was asked for last"
    assert [await blobs.size(hash) for hash in hashes] == [4, None, None, None]


# On disk


def files(path: Path) -> list[Path]:
    return sorted(file for file in path.rglob("*") if file.is_file())


async def test_a_blob_is_a_file_two_folders_deep(tmp_path: Path, wall: FakeWallClock) -> None:
    blobs = DiskBlobStore(tmp_path, wall=wall)
    name = (await put(blobs, b"hello")).hex()
    assert files(tmp_path) == [tmp_path / name[:2] / name[2:4] / name]
    assert files(tmp_path)[0].stat().st_mode & 0o777 == 0o600
    assert tmp_path.stat().st_mode & 0o777 == 0o700  # noqa: ASYNC240
    await blobs.close()
    reopened = DiskBlobStore(tmp_path, wall=wall)
    assert await read(reopened, bytes.fromhex(name)) == b"hello"
    await reopened.close()


async def test_a_cancelled_upload_leaves_nothing(tmp_path: Path, wall: FakeWallClock) -> None:
    blobs = DiskBlobStore(tmp_path, wall=wall)
    reached = asyncio.Event()

    async def endless() -> AsyncIterator[bytes]:
        yield bytes(1 << 20)
        reached.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(blobs.put(endless(), MANY))
    await reached.wait()
    assert len(files(tmp_path / "tmp")) == 1
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    await blobs.close()
    assert files(tmp_path) == []


async def test_a_blob_deleted_during_a_read_is_read_completely(
    tmp_path: Path, wall: FakeWallClock
) -> None:
    blobs = DiskBlobStore(tmp_path, wall=wall)
    hash = await put(blobs, LONG)
    reading = blobs.read(hash)
    found = await anext(reading)
    assert await blobs.delete(hash, wall.seconds + 1)
    async for piece in reading:
        found += piece
    assert found == LONG
    await blobs.close()


async def test_a_nearly_full_disk_rejects_uploads_but_not_reads(
    tmp_path: Path, wall: FakeWallClock
) -> None:
    blobs = DiskBlobStore(tmp_path, wall=wall)
    hash = await put(blobs, b"hello")
    await blobs.close()
    full = DiskBlobStore(tmp_path, wall=wall, reserve_bytes=1 << 60)
    with pytest.raises(StorageFullError):
        await put(full, b"more")
    assert await read(full, hash) == b"hello"
    await full.close()
    assert len(files(tmp_path)) == 1


async def test_a_file_size_limit_counts_as_a_full_disk(tmp_path: Path, wall: FakeWallClock) -> None:
    blobs = DiskBlobStore(tmp_path, wall=wall)
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, hard))
    try:
        with pytest.raises(StorageFullError):
            await put(blobs, bytes(3 << 20))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    await blobs.close()
    assert files(tmp_path) == []


WRITER = """
import asyncio, os, sys, time
from pathlib import Path
from hearth.store.files.disk import DiskBlobStore

async def main():
    blobs = DiskBlobStore(Path(sys.argv[1]), wall=time.time)
    async def chunks(i):
        for _ in range(10):
            yield bytes([i % 256]) * 100_000
    for i in range(1_000):
        kept = await blobs.put(chunks(i), 1 << 30)
        print(kept.hash.hex(), flush=True)

asyncio.run(main())
"""


async def test_a_crash_leaves_no_partial_blobs(tmp_path: Path, wall: FakeWallClock) -> None:
    def write() -> list[str]:
        with subprocess.Popen([sys.executable, "-c", WRITER, tmp_path], stdout=-1) as writer:
            assert writer.stdout is not None
            lines = [writer.stdout.readline() for _ in range(7)]
            writer.send_signal(signal.SIGKILL)
            lines += writer.stdout.readlines()
        return [line.decode().strip() for line in lines if line.endswith(b"\n")]

    output = await asyncio.to_thread(write)
    blobs = DiskBlobStore(tmp_path, wall=wall)
    assert files(tmp_path / "tmp") == []
    for file in files(tmp_path):
        assert sha256(file.read_bytes()).hexdigest() == file.name
    assert {file.name for file in files(tmp_path)} >= set(output)
    await blobs.close()


ONE = """
import asyncio, sys, time
from pathlib import Path
from hearth.store.files.disk import DiskBlobStore

async def main():
    blobs = DiskBlobStore(Path(sys.argv[1]), wall=time.time)
    async def chunks():
        yield b"hello"
    await blobs.put(chunks(), 9)
    print("ack", flush=True)

asyncio.run(main())
"""


@pytest.mark.slow
def test_a_blob_is_flushed_before_it_gets_its_name(tmp_path: Path) -> None:
    strace = require_strace()
    command = [strace, "-f", "-y", "-e", "trace=fsync,rename,renameat2,write"]
    command += ["-o", str(tmp_path / "trace"), sys.executable, "-c", ONE, str(tmp_path / "blobs")]
    ran = subprocess.run(command, capture_output=True, check=False, timeout=60)
    assert ran.returncode == 0, ran.stderr
    lines = (tmp_path / "trace").read_text().splitlines()

    def place(call: str, name: str) -> int:
        return next(i for i, line in enumerate(lines) if call in line and name in line)

    folder = sha256(b"hello").hexdigest()[2:4]
    order = [
        place("write(", "hello"),
        place("fsync(", "/tmp/"),
        place("rename", "/tmp/"),
        place("fsync(", f"/{folder}>"),
        place("write(", "ack"),
    ]
    assert order == sorted(order), lines


async def test_closing_ends_a_comparison(tmp_path: Path, wall: FakeWallClock) -> None:
    blobs = DiskBlobStore(tmp_path / "blobs", wall=wall)
    large = tmp_path / "blobs" / "ab" / "cd" / ("abcd" * 16)
    large.parent.mkdir(parents=True)
    with large.open("wb") as file:
        file.truncate(1 << 40)  # Reading this file would take hours.
    comparing = asyncio.create_task(blobs.verify_all())
    await blobs.close()
    with pytest.raises(ScrubStoppedError):
        await comparing
    assert blobs.damaged() == []


def test_a_busy_system_makes_no_file_damaged(tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_bytes(b"")
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
    try:
        with pytest.raises(OSError, match="Too many open files"):
            is_intact(file)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert not is_intact(file)

"""Files in a bucket: failures of the server, damage, and memory, with a real S3 server."""

import asyncio
import os
import re
import socket
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from pathlib import Path

import msgspec
import pytest

from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.files import bucket as requests
from hearth.store.files.bucket import PART_BYTES, S3Bucket
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.files.s3 import S3BlobStore
from tests.support.contract.blobs import MANY, FakeWallClock, in_bucket, pieces, put, read
from tests.support.services.s3 import S3Server, settings


@pytest.fixture
def place(s3: S3Server) -> BucketLocation:
    return s3.place()


@pytest.fixture
async def blobs(place: BucketLocation, tmp_path: Path) -> AsyncIterator[S3BlobStore]:
    created = in_bucket(S3Bucket(place), tmp_path, FakeWallClock())
    yield created
    await created.close()


def object_of(s3: S3Server, place: BucketLocation, hash: bytes) -> Path:
    name = hash.hex()
    return s3.path(place, f"{name[:2]}/{name[2:4]}/{name}")


async def test_objects_have_the_names_of_files(
    s3: S3Server, place: BucketLocation, blobs: S3BlobStore
) -> None:
    hash = await put(blobs, b"hello")
    assert object_of(s3, place, hash).read_bytes() == b"hello"


async def test_files_are_read_without_local_copies(
    place: BucketLocation, blobs: S3BlobStore, tmp_path: Path
) -> None:
    data = os.urandom(PART_BYTES + 12_345)
    hash = await put(blobs, data)
    other = in_bucket(S3Bucket(place), tmp_path / "other", FakeWallClock())
    assert await read(other, hash) == data
    assert await read(other, hash, 1 << 20, PART_BYTES + 7) == data[1 << 20 : PART_BYTES + 7]
    assert await read(other, hash, len(data)) == b""
    assert Path(await other.local_path(hash)).read_bytes() == data  # noqa: ASYNC240
    await other.close()


async def test_the_deleting_process_hears_only_of_reused_files(
    place: BucketLocation, tmp_path: Path
) -> None:
    now, held = time.time(), list[bytes]()
    blobs = in_bucket(S3Bucket(place), tmp_path, lambda: now)
    blobs.delegate_holds(lambda hash: asyncio.sleep(0, held.append(hash)))
    hash = await put(blobs, b"hello")
    assert held == []
    await put(blobs, b"hello")
    await blobs.touch(hash)
    assert held == [hash, hash]
    now += 7200
    blobs.take_over_holds()
    assert not await blobs.delete(hash, now - 1)
    assert await blobs.delete(hash, now + 1)
    await blobs.close()


@pytest.mark.low_thresholds
async def test_damage_is_found_and_repaired(
    s3: S3Server, place: BucketLocation, blobs: S3BlobStore, tmp_path: Path
) -> None:
    one, two = [await put(blobs, text) for text in (b"one", b"two")]
    object_of(s3, place, one).write_bytes(b"bad")
    await blobs.verify_all()
    assert blobs.damaged() == [one]
    # An image process must not get it.
    other = in_bucket(S3Bucket(place), tmp_path / "other", FakeWallClock())
    with pytest.raises(BlobNotFoundError):
        await other.local_path(one)
    await other.close()
    assert await put(blobs, b"one") == one
    await blobs.verify_all()
    assert blobs.damaged() == []
    assert await read(blobs, two) == b"two"


async def test_missing_files_are_found_without_reading(
    s3: S3Server, place: BucketLocation, tmp_path: Path
) -> None:
    blobs = in_bucket(S3Bucket(place), tmp_path, FakeWallClock())
    hashes = sorted([await put(blobs, str(number).encode()) for number in range(30)])

    async def held(after: bytes, limit: int) -> list[bytes]:
        return [item for item in hashes if item > after][:3]

    blobs._list_referenced = held  # pyright: ignore[reportPrivateUsage]
    object_of(s3, place, hashes[1]).unlink()
    while not blobs.damaged():  # A few of the 256 folders at a time, in order.
        await blobs.verify_batch()
    assert blobs.damaged() == [hashes[1]]
    await blobs.close()


async def test_a_local_copy_that_was_damaged_is_not_sent(
    blobs: S3BlobStore, place: BucketLocation
) -> None:
    hash = await put(blobs, b"hello")
    copy = Path(await blobs.local_path(hash))
    copy.write_bytes(b"world")  # noqa: ASYNC240
    with pytest.raises(StorageUnavailableError):
        await put(blobs, b"hello")
    assert await S3Bucket(place).read(f"{hash.hex()[:2]}/{hash.hex()[2:4]}/{hash.hex()}", 0, 5) == (
        b"hello"
    )


async def test_a_cancelled_upload_stores_nothing(
    s3: S3Server, place: BucketLocation, blobs: S3BlobStore
) -> None:
    reached = asyncio.Event()

    async def endless() -> AsyncIterator[bytes]:
        yield bytes(PART_BYTES)
        reached.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(blobs.put(endless(), MANY))
    await reached.wait()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert [file for file in s3.path(place).rglob("*") if file.is_file()] == []


async def test_pauses_grow_until_the_server_is_back(
    s3: S3Server, place: BucketLocation, blobs: S3BlobStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    hash = await put(blobs, b"hello")
    now = 1000.0
    monkeypatch.setattr(requests.time, "monotonic", lambda: now)
    waits: list[float] = []
    s3.kill()
    try:
        for _ in range(3):
            with pytest.raises(StorageUnavailableError, match="s3_endpoint") as away:
                await put(blobs, b"new")
            waits.append(away.value.retry_s)
            # Until then, calls fail without a request.
            sent = blobs.bucket.requests
            with pytest.raises(StorageUnavailableError):
                await put(blobs, b"other")
            assert blobs.bucket.requests == sent
            now += away.value.retry_s
    finally:
        s3.start()
    assert waits == [1.0, 2.0, 4.0]
    assert await read(blobs, hash) == b"hello"
    await put(blobs, b"new")
    assert (await blobs.put(pieces(b"more"), MANY)).size == 4


async def test_every_request_to_a_silent_server_ends(
    s3: S3Server, place: BucketLocation, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = [
        lambda bucket: bucket.put("any", pieces(b"data"), 4),
        lambda bucket: bucket.head("any"),
        lambda bucket: bucket.get("any"),
        lambda bucket: bucket.read("any", 0, 1),
        lambda bucket: anext(bucket.pages()),
        lambda bucket: asyncio.to_thread(bucket.sizes),
        lambda bucket: bucket.delete("other"),
    ]
    monkeypatch.setattr(requests, "MIN_BACKOFF_S", 0)
    monkeypatch.setattr(requests, "REQUEST_TIMEOUT_S", 3600)
    bucket = S3Bucket(place)  # The library's own timeouts never fire.
    s3.freeze()
    try:
        with monkeypatch.context() as patch:
            patch.setattr(requests, "REQUEST_TIMEOUT_S", 0.05)
            for call in calls:
                with pytest.raises(StorageUnavailableError, match="timed out"):
                    await asyncio.wait_for(call(bucket), 30)
    finally:
        s3.thaw()
    for call in calls:
        await call(bucket)
    assert await bucket.get("any") == b"data"


@pytest.mark.parametrize(
    ("wrong", "advice"),
    [
        ({"bucket": "other"}, "change storage.files"),
        ({"key_id": "other"}, "Change storage.s3_key_id"),
        ({"secret": "other"}, "Change storage.s3_secret"),
    ],
)
async def test_wrong_settings_are_named(
    place: BucketLocation, wrong: dict[str, str], advice: str
) -> None:
    with pytest.raises(StorageUnavailableError, match=re.escape(advice)) as away:
        await S3Bucket(msgspec.structs.replace(place, **wrong)).get("any")
    assert place.secret not in str(away.value)


def test_a_missing_driver_is_named(place: BucketLocation, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "obstore", None)
    with pytest.raises(StorageOpenError, match=r"-m pip install 'hearth\[cluster\]'"):
        S3Bucket(place)


MEMORY = """
import asyncio, os, resource, sys, time
from pathlib import Path
from tests.support.contract.blobs import MANY, FakeWallClock, in_bucket, put
from hearth.store.files.bucket import S3Bucket, BucketLocation

def peak():
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10

async def main():
    place = BucketLocation(*sys.argv[2:])
    blobs = in_bucket(S3Bucket(place), Path(sys.argv[1]), FakeWallClock())
    await put(blobs, bytes(1 << 20))
    async def chunks():
        for number in range(1600):
            yield bytes([number % 256]) * 65_536
    before = peak()
    kept = await blobs.put(chunks(), MANY)
    sent = peak()
    await blobs._cache.delete(kept.hash, MANY)
    size = 0
    async for piece in blobs.read(kept.hash):
        size += len(piece)
    assert size == kept.size == 1600 * 65_536
    await blobs.close()
    print(sent - before, peak() - sent)

asyncio.run(main())
"""


def test_memory_stays_flat_for_100_mb(s3: S3Server, place: BucketLocation, tmp_path: Path) -> None:
    args = [place.bucket, place.prefix, place.endpoint, place.region, place.key_id, place.secret]
    done = subprocess.run(
        [sys.executable, "-c", MEMORY, str(tmp_path), *args],
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, **settings(place), "PYTHONPATH": "."},
        timeout=120,
    )
    assert done.returncode == 0, done.stderr
    sent, got = map(int, done.stdout.split())
    assert sent < 60, done.stdout
    assert got < 20, done.stdout


async def test_the_next_endpoint_replaces_one_that_is_away(place: BucketLocation) -> None:
    """Each request is the first one of its bucket, so it meets the endpoint that is away."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        away = f"http://127.0.0.1:{closed.getsockname()[1]}"
        both = msgspec.structs.replace(place, endpoint=f"{away},{place.endpoint}")
        key = requests.blob_key("ab" * 32)
        for data in (bytes(PART_BYTES + 1), b"small"):
            await S3Bucket(both).put(key, pieces(data), len(data))
            assert await asyncio.to_thread(S3Bucket(both).sizes) == {"ab" * 32: len(data)}
        assert await S3Bucket(both).read(key, 1, 5) == b"mall"
        assert [item.key async for page in S3Bucket(both).pages() for item in page] == [key]
        with pytest.raises(StorageUnavailableError):
            await S3Bucket(msgspec.structs.replace(place, endpoint=f"{away},{away}")).head(key)

"""A file that a client sends again reaches the bucket once."""

import asyncio
from email.utils import formatdate
from pathlib import Path

import pytest

from hearth.store.files import bucket, s3
from hearth.store.files.bucket import BucketError, S3Bucket
from tests.support.contract.blobs import FakeWallClock, in_bucket, put
from tests.support.fakes.s3 import error, fake_s3

DATA = bytes(s3.MIN_DEDUPLICATED_BYTES)


@pytest.mark.parametrize("has_failed", [False, True])
async def test_a_worker_waits_for_the_same_file_of_another(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_failed: bool
) -> None:
    is_waiting = asyncio.Event()
    try_lock = s3._try_lock

    def watch_lock(descriptor: int) -> bool:
        if not (is_locked := try_lock(descriptor)):
            is_waiting.set()
        return is_locked

    monkeypatch.setattr(s3, "_try_lock", watch_lock)
    monkeypatch.setattr(bucket, "RETRIES", 0)
    async with fake_s3() as server:
        wall = FakeWallClock()
        first, second = (in_bucket(S3Bucket(server.place), tmp_path, wall) for _ in range(2))
        server.uplink.clear()
        attempt = asyncio.create_task(put(first, DATA))
        while "PUT" not in server.requests:  # noqa: ASYNC110
            await asyncio.sleep(0.005)
        wall.seconds += 15
        retry = asyncio.create_task(put(second, DATA))
        await is_waiting.wait()
        replies = [error(500, "InternalError")] if has_failed else []
        server.intercept = lambda _: replies.pop() if replies else None
        server.uplink.set()
        (result,) = await asyncio.gather(attempt, return_exceptions=True)
        assert isinstance(result, BucketError) == has_failed
        await retry
        assert server.written == [DATA]
        await first.close()
        await second.close()


async def test_only_a_recent_and_intact_object_is_not_sent_again(tmp_path: Path) -> None:
    async with fake_s3() as server:
        wall = FakeWallClock()
        server.headers["Last-Modified"] = formatdate(wall(), usegmt=True)
        blobs = in_bucket(S3Bucket(server.place), tmp_path, wall)
        hash = await put(blobs, DATA)
        await put(blobs, DATA)
        assert len(server.written) == 1
        blobs.scrubber.record(hash.hex(), damaged=True)
        await put(blobs, DATA)
        assert len(server.written) == 2
        wall.seconds += s3.RETRY_WINDOW_S
        await put(blobs, DATA)
        assert len(server.written) == 3
        await blobs.close()

"""A file crosses the uplink once, however slow the bucket is and whichever worker gets a retry."""

import asyncio
import io
import os
from collections.abc import AsyncIterator
from email.utils import formatdate
from pathlib import Path

import aiohttp
import pytest

from hearth.actions.messages.files import resumable_uploads
from tests.support.fakes.s3 import FakeS3, fake_s3
from tests.support.fork_server import override_constants
from tests.support.harness import Server
from tests.support.integration.s3 import fetched, send
from tests.support.services.s3 import settings

SIZE = 3_000_000
CHUNK = 240_000
TUS = {"Tus-Resumable": "1.0.0", "Content-Type": "application/offset+octet-stream"}


class Sender:
    """Ann, with one announced file. Each request has a new connection, and so any worker."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.ann = server.create_user("ann")
        _, self.channel = server.guild("Den", "ann")
        self.data = os.urandom(SIZE)
        self.name = ""

    async def announce(self) -> None:
        body = {"files": [{"filename": "a.bin", "file_size": SIZE}]}
        created = await self.ann.post(f"/channels/{self.channel}/attachments", body)
        self.name = created.body["attachments"][0]["upload_filename"]

    async def request(self, method: str, offset: int = 0, size: int = 0) -> int:
        """Send a part of the file, and return the server's offset."""
        url = f"{self.server.url}/upload/{self.name}"
        headers = TUS | {"Upload-Offset": str(offset), "Prefer": "respond-async"}
        data = io.BytesIO(self.data[offset : offset + size]) if size else None
        async with aiohttp.request(method, url, headers=headers, data=data) as response:
            assert response.status < 300, await response.text()
            return int(response.headers.get("Upload-Offset", SIZE))

    async def send_until(self, end: int) -> None:
        offset = await self.request("HEAD")
        while offset < end:
            offset = await self.request("PATCH", offset, CHUNK)

    async def post_and_download(self) -> bytes:
        body = {"attachments": [{"id": "0", "uploaded_filename": self.name}]}
        posted = await self.ann.post(f"/channels/{self.channel}/messages", body)
        async with aiohttp.ClientSession() as http:
            return await fetched(http, posted.body["attachments"][0]["url"])


@pytest.fixture
async def bucket() -> AsyncIterator[FakeS3]:
    async with fake_s3() as running:
        yield running
        running.uplink.set()


@pytest.fixture
async def sender(tmp_path: Path, bucket: FakeS3) -> AsyncIterator[Sender]:
    wait = {f"{resumable_uploads.__name__}.FINISH_WAIT_S": 0.05}
    env = settings(bucket.place) | override_constants(wait)
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **env)
    await asyncio.to_thread(server.start)
    sender = await asyncio.to_thread(Sender, server)
    await sender.announce()
    bucket.uplink.clear()
    yield sender
    await sender.ann.close()
    await asyncio.to_thread(server.kill)


async def wait_for_put(bucket: FakeS3) -> None:
    async with asyncio.timeout(30):
        while "PUT" not in bucket.requests:  # noqa: ASYNC110
            await asyncio.sleep(0.02)


async def test_retries_join_the_finish_in_any_worker(sender: Sender, bucket: FakeS3) -> None:
    await sender.send_until(SIZE - 1)
    await wait_for_put(bucket)
    for _ in range(8):
        assert await sender.request("HEAD") == SIZE - 1
        assert await sender.request("PATCH", SIZE - 1, 1) == SIZE - 1
    bucket.uplink.set()
    await sender.send_until(SIZE)
    assert bucket.requests == ["HEAD", "PUT"]
    assert await sender.post_and_download() == sender.data
    assert set(bucket.requests[2:]) <= {"HEAD"}


async def test_a_crash_during_the_finish_costs_the_client_one_byte(
    sender: Sender, bucket: FakeS3
) -> None:
    await sender.send_until(SIZE - 1)
    await wait_for_put(bucket)
    await asyncio.to_thread(sender.server.kill)
    await asyncio.to_thread(sender.server.start)
    assert await sender.request("HEAD") == SIZE - 1
    assert await sender.request("PATCH", SIZE - 1, 1) == SIZE - 1
    bucket.uplink.set()
    await sender.send_until(SIZE)
    assert await sender.post_and_download() == sender.data


async def test_abandoned_puts_and_a_multipart_retry_send_one_copy(
    sender: Sender, bucket: FakeS3
) -> None:
    abandoned = asyncio.create_task(sender.request("PUT", 0, SIZE))
    await wait_for_put(bucket)
    abandoned.cancel()
    retries = asyncio.gather(
        sender.request("PUT", 0, SIZE), send(sender.ann, sender.channel, sender.data)
    )
    bucket.headers["Last-Modified"] = formatdate(usegmt=True)
    await asyncio.sleep(0.3)
    assert bucket.requests.count("PUT") == 1
    bucket.uplink.set()
    _, posted = await retries
    assert posted.status == 200
    assert await sender.post_and_download() == sender.data
    assert bucket.requests.count("PUT") == 1

"""Crashes during uploads: confirmed messages have complete files, and no other files remain."""

import asyncio
import json
import os
import random
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from tests.support.cli import hearth as command
from tests.support.harness import Client, Server
from tests.support.sizes import SOAK

ROUNDS = 200 if SOAK else 6
SEED = int(os.environ.get("HEARTH_SEED", "20150102"))
AT_ONCE = 4


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    running = Server(tmp_path / "data", HEARTH_MEDIA_USER_BYTES_PER_HOUR=str(1 << 40)).start()
    yield running
    if running.process is not None:
        running.kill()


@pytest.fixture
async def ann(server: Server) -> AsyncIterator[Client]:
    client = server.create_user("ann")
    yield client
    await client.close()


async def send(ann: Client, channel: int, data: bytes) -> dict[str, Any]:
    form = aiohttp.FormData(default_to_multipart=True)
    form.add_field("files[0]", data, filename="f.bin")
    form.add_field("payload_json", json.dumps({"content": data[:8].hex()}))
    response = await ann.call("POST", f"/channels/{channel}/messages", data=form)
    assert response.status == 200, response.body
    return response.body


@pytest.mark.timeout(0 if SOAK else 120)
async def test_crashes_during_uploads_leave_no_partial_files(server: Server, ann: Client) -> None:
    _, channel = server.guild("Den", "ann")
    chance, sent, answered = random.Random(SEED), dict[str, bytes](), set[str]()

    async def go_on(enough: asyncio.Event) -> None:
        while True:
            data = os.urandom(chance.randrange(8, 700_000))
            sent[data[:8].hex()] = data
            try:
                shown = await send(ann, channel, data)
            except aiohttp.ClientError:
                return
            answered.add(shown["content"])
            enough.set()

    for _ in range(ROUNDS):
        enough = asyncio.Event()
        work = [asyncio.create_task(go_on(enough)) for _ in range(AT_ONCE)]
        await enough.wait()
        # Do not synchronise with the server, so that it is killed at a random moment.
        await asyncio.sleep(chance.random() * 0.1)
        await asyncio.to_thread(server.kill)
        await asyncio.gather(*work)
        await asyncio.to_thread(server.start)
        assert list((server.data / "blobs" / "tmp").iterdir()) == []
    seen = set[str]()
    before: dict[str, str] = {}
    async with aiohttp.ClientSession() as http:
        while messages := (
            await ann.get(f"/channels/{channel}/messages", params={"limit": "100", **before})
        ).body:
            before = {"before": messages[-1]["id"]}
            for message in messages:
                (file,) = message["attachments"]
                async with http.get(file["url"]) as got:
                    assert got.status == 200
                    assert await got.read() == sent[message["content"]]
                seen.add(message["content"])
    assert answered <= seen, "an answered message is gone"
    assert await asyncio.to_thread(server.stop) == 0
    code, output = await asyncio.to_thread(check, server.data)
    assert code == 0, output


def check(data: Path) -> tuple[int, str]:
    done = command("admin", "--data", data, "check")
    return done.returncode, done.stdout + done.stderr


async def test_scheduled_and_partial_files_survive_a_crash(server: Server, ann: Client) -> None:
    _, channel = server.guild("Den", "ann")
    wish = {"files": [{"filename": "a.txt", "file_size": 5}]}
    (place,) = (await ann.post(f"/channels/{channel}/attachments", wish)).body["attachments"]
    async with aiohttp.request("PUT", place["upload_url"], data=b"hello") as response:
        assert response.status < 300
    later = {
        "channel_id": str(channel),
        "scheduled_at": "2100-01-01T00:00:00Z",
        "attachments": [{"id": "0", "uploaded_filename": place["upload_filename"]}],
    }
    created = await ann.post("/users/@me/scheduled-messages", later)
    assert created.status == 200, created.body
    (partial,) = (await ann.post(f"/channels/{channel}/attachments", wish)).body["attachments"]

    async def append(offset: int, data: bytes) -> None:
        url = f"{server.url}/upload/{partial['upload_filename']}"
        headers = {
            "Tus-Resumable": "1.0.0",
            "Upload-Offset": str(offset),
            "Content-Type": "application/offset+octet-stream",
        }
        async with aiohttp.request("PATCH", url, data=data, headers=headers) as response:
            assert response.headers["Upload-Offset"] == str(offset + len(data))

    await append(0, b"he")
    server.kill()
    server.start()
    await append(2, b"llo")
    assert server.admin_call("check_storage")["faults"] == []
    await ann.connect()
    now = {"scheduled_at": "2020-01-01T00:00:00Z"}
    path = f"/users/@me/scheduled-messages/{created.body['id']}"
    assert (await ann.patch(path, now)).status == 200
    (file,) = (await ann.event("MESSAGE_CREATE"))["attachments"]
    assert file["id"] == created.body["attachments"][0]["id"]
    async with aiohttp.request("GET", file["url"]) as response:
        assert await response.read() == b"hello"
    assert server.admin_call("check_storage")["faults"] == []

"""Presigned downloads and uploads, directly between clients and the bucket."""

import asyncio
import hashlib
import io
import json
import os
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import aiohttp
import discord
import pytest

from hearth.actions.messages.files.direct_uploads import collect_direct_uploads
from hearth.actions.messages.files.garbage_collection import UPLOAD_TTL_S, collect_files
from hearth.config import load
from hearth.server.bootstrap import open_runtime
from hearth.store.files.bucket import S3Bucket, blob_key
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.files.presigned_urls import COPY_SOURCE_HEADER
from hearth.store.transfer.file_state import is_transferring
from hearth.util.clock import SystemClock
from tests.support.cli import hearth
from tests.support.harness import ApiResponse, Client, Server, reserve_port, wait_until
from tests.support.integration.s3 import DIRECT, fetched, sent
from tests.support.samples.images import SECRET, photograph
from tests.support.services.s3 import S3Server, settings
from tests.support.services.seaweedfs import SeaweedServer

LIMITS = {
    "HEARTH_MEDIA_USER_BYTES": "6000000",
    "HEARTH_MEDIA_USER_BYTES_PER_HOUR": "20000",  # The scale of tests makes this 20 MB.
    "HEARTH_MEDIA_DENIED_TYPES": ".exe",
}


class PresignedEnv:
    """A server, its bucket, and a user with a channel."""

    def __init__(self, server: Server, place: BucketLocation, http: aiohttp.ClientSession) -> None:
        self.server, self.place, self.http = server, place, http
        self.me: Client = server.create_user(f"p{os.urandom(4).hex()}")
        self.guild, self.channel = server.guild("Den", self.me.name)

    async def ask(self, size: int, name: str = "f.bin") -> ApiResponse:
        """Announce a file."""
        wish = {"files": [{"filename": name, "file_size": size}]}
        return await self.me.post(f"/channels/{self.channel}/attachments", wish)

    async def upload(self, data: bytes, name: str = "f.bin") -> dict[str, str]:
        """Announce a file and send it to its address."""
        (place,) = (await self.ask(len(data), name)).body["attachments"]
        assert await self.put(place, data) == 200
        return place

    async def put(self, place: dict[str, str], data: bytes, **headers: str) -> int:
        """Send bytes to the address of an upload, and return the status."""
        async with self.http.put(
            place["upload_url"], data=io.BytesIO(data), headers=headers
        ) as got:
            return got.status

    async def say(
        self, place: dict[str, str], who: Client | None = None, **more: Any
    ) -> ApiResponse:
        """Write a message that names an upload."""
        body = {"attachments": [{"id": 0, "uploaded_filename": place["upload_filename"]}], **more}
        return await (who or self.me).post(f"/channels/{self.channel}/messages", body)

    async def waits(self, place: dict[str, str]) -> bool:
        """Return whether the bucket has the client's object."""
        return await S3Bucket(self.place).head(f"uploads/{place['upload_filename']}") is not None


@pytest.fixture(scope="module", params=["nanio", "seaweedfs"])
def running(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[tuple[Server, BucketLocation]]:
    """A single process with nanio, or two workers with SeaweedFS."""
    location = request.getfixturevalue("s3" if request.param == "nanio" else "weed").place()
    workers = {"HEARTH_SERVER_WORKERS": "1" if request.param == "nanio" else "2"}
    data = tmp_path_factory.mktemp("direct") / "data"
    server = Server(data, **settings(location), **DIRECT, **LIMITS, **workers).start()
    yield server, location
    assert server.stop() == 0
    log = server.log.read_text()
    assert "Traceback" not in log, log
    assert "X-Amz" not in log


@pytest.fixture
async def guild_env(running: tuple[Server, BucketLocation]) -> AsyncIterator[PresignedEnv]:
    async with aiohttp.ClientSession() as http:
        env = PresignedEnv(*running, http)
        yield env
        await env.me.close()


async def test_a_direct_upload_is_cleaned_and_stored_under_its_hash(
    guild_env: PresignedEnv,
) -> None:
    photo = photograph("jpeg", 6)
    assert (await guild_env.upload(photo, "p.jpg"))["upload_url"].startswith(guild_env.server.url)
    place = await guild_env.upload(photo, "renamed.bin")
    assert place["upload_url"].startswith(guild_env.place.endpoint)
    bob = guild_env.server.create_user(f"{guild_env.me.name}b")
    guild_env.server.join(guild_env.guild, bob.name)
    assert (await guild_env.say(place, bob)).status == 400
    await bob.close()
    message = await guild_env.say(place, nonce="1", enforce_nonce=True)
    (file,) = message.body["attachments"]
    assert (file["content_type"], file["width"]) == ("image/jpeg", 20)
    stored = await fetched(guild_env.http, file["url"])
    assert SECRET in photo
    assert SECRET not in stored
    key = blob_key(hashlib.sha256(stored).hexdigest())
    assert await S3Bucket(guild_env.place).get(key) == stored
    assert not await guild_env.waits(place)

    # The address still takes bytes, but they reach no message.
    assert await guild_env.put(place, b"x" * len(photo)) == 200
    assert (await guild_env.say(place, nonce="1", enforce_nonce=True)).body["id"] == message.body[
        "id"
    ]
    assert (await guild_env.say(place)).status == 400
    assert await S3Bucket(guild_env.place).get(key) == stored


async def test_an_address_takes_only_its_own_bytes(guild_env: PresignedEnv) -> None:
    file = await sent(guild_env.me, guild_env.channel, b"mine!")
    key = blob_key(hashlib.sha256(b"mine!").hexdigest())
    (place,) = (await guild_env.ask(5)).body["attachments"]
    assert await guild_env.put(place, b"longer") == 403
    source = f"/{guild_env.place.bucket}/{guild_env.place.prefix}/{key}"
    assert await guild_env.put(place, b"12345", **{COPY_SOURCE_HEADER: source}) == 403
    onto = place["upload_url"].replace(f"uploads/{place['upload_filename']}", key)
    assert await guild_env.put({"upload_url": onto}, b"yours") == 403
    refused = await guild_env.say(place)
    assert "ATTACHMENT_NOT_FOUND" in json.dumps(refused.body)
    assert await fetched(guild_env.http, file["url"]) == b"mine!"

    # A client that cannot reach the bucket sends the file to the server.
    own = f"{guild_env.server.url}/upload/{place['upload_filename']}"
    assert await guild_env.put({"upload_url": own}, b"hello") == 200
    assert (await guild_env.say(place)).body["attachments"][0]["size"] == 5
    assert (await guild_env.say(await guild_env.upload(b""))).body["attachments"][0]["size"] == 0


async def test_limits_hold_for_direct_uploads(guild_env: PresignedEnv) -> None:
    program = await guild_env.upload(b"MZ", "a.exe")
    async with guild_env.http.post(
        f"{guild_env.server.url}/upload/{program['upload_filename']}"
    ) as got:
        assert "FILE_TYPE_NOT_ALLOWED" in await got.text()
    assert not await guild_env.waits(program)
    assert await guild_env.put(program, b"ZM") == 200
    assert "ATTACHMENT_NOT_FOUND" in json.dumps((await guild_env.say(program)).body)

    large = os.urandom(5_000_000)
    (file,) = (await guild_env.say(await guild_env.upload(large))).body["attachments"]
    assert await fetched(guild_env.http, file["url"]) == large
    assert (await guild_env.ask(2_000_000)).status == 413
    assert (await guild_env.ask(1 << 30)).code == 50045
    # Announced bytes count for the hour, each of them once.
    for size in (*[900_000] * 16, 500_000):
        (place,) = (await guild_env.ask(size)).body["attachments"]
        await guild_env.me.call("DELETE", f"/attachments/{place['upload_filename']}")
    assert (await guild_env.ask(200_000)).status == 429


@pytest.mark.parametrize("running", ["seaweedfs"], indirect=True)
async def test_downloads_come_from_the_bucket_with_a_safe_type(guild_env: PresignedEnv) -> None:
    async def headers(name: str, more: str = "") -> tuple[str, str]:
        file = await sent(guild_env.me, guild_env.channel, b"<script>alert(1)</script>", name)
        async with guild_env.http.get(file["url"] + more) as got:
            assert str(got.url).startswith(guild_env.place.endpoint)
            assert await got.read() == b"<script>alert(1)</script>"
            return got.headers["Content-Type"], got.headers["Content-Disposition"].split(";")[0]

    for name in ("a.html", "a.svg", "a.xml", "a.pdf", "a.tiff"):
        assert await headers(name) == ("application/octet-stream", "attachment")
    assert await headers("a.txt") == ("text/plain; charset=utf-8", "inline")
    assert await headers("a.txt", "&download=true") == ("text/plain; charset=utf-8", "attachment")
    pdf = await sent(guild_env.me, guild_env.channel, b"%PDF-1.4", "a.pdf")
    async with guild_env.http.get(pdf["url"] + "&inline=true", allow_redirects=False) as got:
        assert (got.status, got.content_type) == (200, "application/pdf")
        assert got.headers["Content-Security-Policy"].endswith("sandbox")

    photo = await sent(guild_env.me, guild_env.channel, photograph(), "p.jpg")
    async with guild_env.http.get(photo["proxy_url"], allow_redirects=False) as got:
        assert got.status == 302
        signed = got.headers["Location"]
    assert int(parse_qs(urlsplit(signed).query)["X-Amz-Expires"][0]) <= 16 * 60
    assert await fetched(guild_env.http, photo["url"], Range="bytes=0-1") == b"\xff\xd8"
    for method, url, status in (
        ("GET", signed.replace("image%2Fjpeg", "text%2Fhtml"), 403),
        ("PUT", signed, 403),
        ("GET", photo["url"][:-1], 404),
        ("HEAD", photo["url"], 200),
        ("GET", f"{photo['proxy_url']}&width=16", 200),
    ):
        async with guild_env.http.request(method, url, allow_redirects=False) as got:
            assert got.status == status, (method, url)


@pytest.mark.parametrize("running", ["seaweedfs"], indirect=True)
async def test_a_bot_library_reads_a_file_from_the_bucket(guild_env: PresignedEnv) -> None:
    place = await guild_env.upload(b"hello", "Grüße & 100% + mehr.txt")
    (file,) = (await guild_env.say(place)).body["attachments"]
    async with guild_env.http.get(file["url"]) as got:
        assert str(got.url).startswith(guild_env.place.endpoint)
        assert got.content_disposition is not None
        assert got.content_disposition.filename == "Grüße & 100% + mehr.txt"
    async with discord.Client(intents=discord.Intents.none()) as bot:
        # A login would create this session, and would need the library to be pointed here.
        vars(bot.http)["_HTTPClient__session"] = aiohttp.ClientSession()
        attachment = discord.Attachment(data=file, state=bot._connection)  # pyright: ignore[reportPrivateUsage]
        assert await attachment.read() == await attachment.read(use_cached=True) == b"hello"


@pytest.mark.parametrize("running", ["nanio"], indirect=True)
async def test_a_bucket_that_ignores_names_gets_no_readers(guild_env: PresignedEnv) -> None:
    file = await sent(guild_env.me, guild_env.channel, b"hello")
    async with guild_env.http.get(file["url"], allow_redirects=False) as got:
        assert got.status == 200
    assert "direct downloads are off" in guild_env.server.log.read_text()
    done = hearth(
        "doctor", "files", "--data", guild_env.server.data, **settings(guild_env.place), **DIRECT
    )
    assert (done.returncode, "turn off storage.direct_downloads" in done.stdout) == (1, True)


class Tomorrow(SystemClock):
    def wall(self) -> float:
        return super().wall() + UPLOAD_TTL_S + 60


async def test_abandoned_uploads_are_deleted(s3: S3Server, tmp_path: Path) -> None:
    location = s3.place()
    server = Server(tmp_path / "data", **settings(location), **DIRECT).start()
    async with aiohttp.ClientSession() as http:
        guild_env = PresignedEnv(server, location, http)
        left, used = await guild_env.upload(b"left"), await guild_env.upload(b"used")
        assert (await guild_env.say(used)).status == 200
        assert await guild_env.put(used, b"late") == 200
        await guild_env.me.close()
    assert server.stop() == 0
    # Also after the operator has turned direct uploads off.
    config = load(None, settings(location), {"server.data": str(server.data)})
    async with open_runtime(config, clock=Tomorrow()) as runtime:
        assert await collect_direct_uploads(runtime) == 1
        assert (await guild_env.waits(left), await guild_env.waits(used)) == (True, False)
        await runtime.expiry_clock.confirm()
        await collect_files(runtime)
        assert await collect_direct_uploads(runtime) == 1
        assert not await guild_env.waits(left)


async def test_waiting_uploads_survive_a_move(s3: S3Server, tmp_path: Path) -> None:
    old, new = s3.place(), s3.place()
    server = Server(tmp_path / "data", port=reserve_port(), **settings(old), **DIRECT).start()
    async with aiohttp.ClientSession() as http:
        guild_env = PresignedEnv(server, old, http)
        early, (late,) = (
            await guild_env.upload(b"early"),
            (await guild_env.ask(4)).body["attachments"],
        )
        args = "files", "copy", "--to", new.name, "--data", server.data
        assert (await asyncio.to_thread(hearth, *args, **settings(old))).returncode == 0
        server.kill()
        server.env |= settings(new)
        server.start()
        await wait_until(lambda: not is_transferring(server.data))
        await S3Bucket(old).delete(f"uploads/{early['upload_filename']}")
        assert await guild_env.put(late, b"late") == 200
        for place, data in ((early, b"early"), (late, b"late")):
            message = await guild_env.say(place)
            assert message.status == 200, message.body
            assert await fetched(http, message.body["attachments"][0]["url"]) == data
        await guild_env.me.close()
    assert server.stop() == 0


def test_the_doctor_prints_the_rule_that_browsers_need(weed: SeaweedServer, tmp_path: Path) -> None:
    location = weed.place()

    def findings(**more: str) -> dict[str, Any]:
        env = {
            **settings(location),
            **DIRECT,
            "HEARTH_HTTP_PUBLIC_URL": "http://localhost:81",
            **more,
        }
        done = hearth("doctor", "files", "--data", tmp_path, "--json", **env)
        assert location.secret not in done.stdout
        received = json.loads(done.stdout)["findings"]
        return {event["subject"]: event for event in received if event["state"] != "ok"}

    (cors,) = findings().values()
    assert (cors["subject"], cors["state"]) == ("cors", "trouble")
    weed.set_cors(location, cors["todo"])
    assert findings() == {}
    other = findings(HEARTH_HTTP_PUBLIC_URL="https://localhost")
    assert "no HTTPS" in other["address"]["text"]
    assert '["https://localhost"]' in other["cors"]["todo"]
    (away,) = findings(
        HEARTH_STORAGE_S3_PUBLIC_ENDPOINT=f"http://127.0.0.1:{reserve_port()}"
    ).values()
    assert "s3_public_endpoint" in away["todo"]

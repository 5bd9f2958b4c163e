"""A server with its files in S3: normal use, failures, backups and transfers."""

import asyncio
import json
import os
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import aiohttp
import pytest
from msgspec.structs import astuple

from hearth.core.operator.exports import FAILED
from hearth.store.files.bucket_location import BucketLocation
from tests.support.cli import hearth
from tests.support.harness import METRICS_HEADERS, PASSWORD, Client, Server, poll_until, wait_until
from tests.support.integration.imports import exported
from tests.support.integration.personal_data import download_export, wait_for_export
from tests.support.integration.s3 import fetched, send, sent
from tests.support.samples.images import data_uri, decode_image, photograph, still
from tests.support.services.s3 import S3Server, settings


@pytest.fixture
def place(s3: S3Server) -> BucketLocation:
    return s3.place()


@pytest.fixture
def server(tmp_path: Path, place: BucketLocation) -> Iterator[Server]:
    running = Server(tmp_path / "data", **settings(place)).start()
    yield running
    if running.process is not None:
        running.kill()


@pytest.fixture
async def ann(server: Server) -> AsyncIterator[Client]:
    client = server.create_user("ann", PASSWORD)
    yield client
    await client.close()


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession() as created:
        yield created


def files_in(s3: S3Server, place: BucketLocation) -> int:
    return sum(len(file.name) == 64 for file in s3.path(place).rglob("*") if file.is_file())


async def test_files_and_images_live_in_the_bucket(
    s3: S3Server, place: BucketLocation, server: Server, ann: Client, http: aiohttp.ClientSession
) -> None:
    guild, channel = server.guild("Den", "ann")
    large = os.urandom(9 << 20)
    file = await sent(ann, channel, large)
    photo = await sent(ann, channel, photograph("jpeg", 6), "p.jpg")
    assert photo["width"] == 20
    avatar = (await ann.patch("/users/@me", {"avatar": data_uri(still())})).body
    emoji = {"name": "den", "image": data_uri(still())}
    assert (await ann.post(f"/guilds/{guild}/emojis", emoji)).status == 201
    assert not (server.data / "blobs").exists()
    assert files_in(s3, place) >= 3
    # A restart, and local copies that are gone, change nothing.
    assert server.stop() == 0
    for copy in (server.data / "recent").rglob("*"):
        if copy.is_file():
            copy.unlink()
    server.start()
    assert await fetched(http, file["url"]) == large
    assert (
        await fetched(http, file["url"], Range="bytes=2000000-2999999")
        == (large[2_000_000:3_000_000])
    )
    small = await fetched(http, f"{photo['proxy_url']}&format=webp&width=16&height=16")
    assert decode_image(small).format == "WEBP"
    url = f"{server.url}/cdn/avatars/{avatar['id']}/{avatar['avatar']}.png?size=16"
    assert decode_image(await fetched(http, url)).format == "PNG"
    assert server.admin_call("check_storage")["faults"] == []
    assert (
        "hearth_bucket_requests_total"
        in await (await http.get(f"{server.url}/metrics", headers=METRICS_HEADERS)).text()
    )


async def test_text_goes_on_while_the_bucket_is_away(
    s3: S3Server, server: Server, ann: Client, http: aiohttp.ClientSession
) -> None:
    _, channel = server.guild("Den", "ann")
    data = os.urandom(5 << 20)
    file = await sent(ann, channel, data)
    for copy in (server.data / "recent").rglob("*"):
        if copy.is_file():
            copy.unlink()
    # The server dies in the middle of a download: the client must not take a part for the whole.
    async with http.get(file["url"]) as got:
        await got.content.readexactly(1000)
        s3.kill()
        with pytest.raises(aiohttp.ClientPayloadError):
            await got.read()
    try:
        refused = await send(ann, channel, b"lost?")
        assert (refused.status, refused.code) == (503, 130000)
        assert refused.body["reason"] == "file storage unavailable"
        assert int(refused.headers["Retry-After"]) == refused.body["retry_after"] >= 1
        async with http.get(file["url"]) as got:
            assert got.status == 503
            assert int(got.headers["Retry-After"]) >= 1
        reported = await ann.post(f"/channels/{channel}/messages", {"content": "words"})
        assert reported.status == 200
        # Also a restart needs no bucket.
        assert server.stop() == 0
        server.start()
        history = (await ann.get(f"/channels/{channel}/messages")).body
        assert [message["content"] for message in history] == ["words", ""]
    finally:
        s3.start()

    async def is_back() -> bool:
        return (await send(ann, channel, b"found")).status == 200

    await poll_until(is_back)
    assert await fetched(http, file["url"]) == data
    assert "s3_secret" not in server.log.read_text()


@pytest.mark.parametrize(
    ("name", "value", "advice"),
    [
        ("FILES", "s3://nobody/x", "Create the bucket, or change storage.files."),
        ("S3_KEY_ID", "nobody", "Change storage.s3_key_id."),
        ("S3_SECRET", "nothing", "Change storage.s3_secret."),
        ("S3_SECRET", "two words", "storage.s3_secret must be text without spaces."),
        ("FILES", "ftp://x", "must be disk, or s3://BUCKET or s3://BUCKET/PREFIX"),
    ],
)
def test_wrong_settings_stop_the_start(
    place: BucketLocation, tmp_path: Path, name: str, value: str, advice: str
) -> None:
    env = {**settings(place), f"HEARTH_STORAGE_{name}": value}
    done = hearth("serve", "--data", tmp_path / "data", "--listen", "127.0.0.1:0", **env)
    assert (done.returncode, done.stdout) == (1, "")
    assert advice in done.stderr
    assert place.secret not in done.stderr


def test_doctor_checks_the_bucket(s3: S3Server, place: BucketLocation, server: Server) -> None:
    args = ("doctor", "files", "--data", server.data, "--json")
    done = hearth(*args, **settings(place))
    result = json.loads(done.stdout)
    subjects = ["write", "list", "read", "delete", "clock", "owner"]
    assert [(finding["subject"], finding["state"]) for finding in result["findings"]] == [
        (subject, "ok") for subject in subjects
    ]
    assert [path.name for path in s3.path(place).iterdir() if path.name.startswith("doctor")] == []
    done = hearth(*args, **{**settings(place), "HEARTH_STORAGE_S3_SECRET": "wrong"})
    assert done.returncode == 1
    assert "Change storage.s3_secret" in json.loads(done.stdout)["findings"][0]["todo"]


def test_a_command_without_the_settings_keeps_the_owner_of_a_bucket(
    place: BucketLocation, server: Server
) -> None:
    """Without files, the command cannot know that they belong into a bucket."""
    server.stop()
    done = hearth("admin", "--data", server.data, "user", "list")
    assert done.returncode == 0, done.stderr
    server.start()
    assert server.stop() == 0
    done = hearth("doctor", "files", "--data", server.data, "--json", **settings(place))
    owner = json.loads(done.stdout)["findings"][-1]
    assert (owner["subject"], owner["state"]) == ("owner", "ok"), owner


async def test_a_backup_has_a_list_and_a_restore_compares_it(
    s3: S3Server,
    place: BucketLocation,
    server: Server,
    ann: Client,
    http: aiohttp.ClientSession,
    tmp_path: Path,
) -> None:
    _, channel = server.guild("Den", "ann")
    file = await sent(ann, channel, b"precious")
    backup, again = tmp_path / "backup", tmp_path / "again"
    done = hearth("admin", "--data", server.data, "backup", backup)
    assert f"The files stay in {place.name}." in done.stdout
    assert not (backup / "blobs").exists()
    assert len((backup / "blobs.list").read_text().splitlines()) == 1
    args = ("admin", "restore", backup, "--data", again)
    assert f"This backup only lists its files, which are in {place.name}" in hearth(*args).stderr
    done = hearth(*args, **settings(place))
    assert f"The files stay in {place.name}" in done.stdout, done.stderr
    # The restored server reads the files, but never deletes those of the first one.
    other = Server(again, **settings(place)).start()
    try:
        url = file["url"].replace(server.url, other.url)
        assert await fetched(http, url) == b"precious"
    finally:
        assert other.stop() == 0
    received = hearth("doctor", "files", "--data", again, **settings(place)).stdout
    assert "Another server owns" in received
    # If the first server is gone, the restored one takes its place.
    assert server.stop() == 0
    done = hearth("admin", "--data", again, "confirm-data", "--yes", **settings(place))
    assert done.returncode == 0, done.stderr
    received = hearth("doctor", "files", "--data", again, **settings(place)).stdout
    assert "This server owns the bucket" in received
    found = next(path for path in s3.path(place).rglob("*") if len(path.name) == 64)
    found.unlink()
    done = hearth("admin", "restore", backup, "--data", tmp_path / "third", **settings(place))
    assert f"File {found.name} is damaged or missing in {place.name}" in done.stderr
    assert not (tmp_path / "third").exists()


async def test_files_move_to_a_bucket_and_back(
    s3: S3Server, place: BucketLocation, tmp_path: Path, http: aiohttp.ClientSession
) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann", PASSWORD)
    _, channel = server.guild("Den", "ann")
    texts = [f"file {number}".encode() * 1000 for number in range(12)]
    files = [await sent(ann, channel, text) for text in texts]
    keys = {name: text for name, text in settings(place).items() if "FILES" not in name}
    copy = ("files", "copy", "--data", server.data, "--to")

    # While the server runs, and the bucket fails in between.
    s3.kill()
    done = await asyncio.to_thread(hearth, *copy, place.name, **keys)
    assert (done.returncode, "s3_endpoint" in done.stderr) == (1, True)
    s3.start()
    done = await asyncio.to_thread(hearth, *copy, place.name, **keys)
    assert done.stdout.splitlines() == [
        f"12 files (74 kB) in {place.name} verified by hash. Newly copied: 12.",
        f'Set storage.files = "{place.name}", keep the bucket\'s access key configured, and'
        " restart the server. With several workers, SIGHUP is enough. The server then copies the"
        " rest.",
    ]
    files.append(await sent(ann, channel, b"late"))
    texts.append(b"late")
    assert server.stop() == 0

    # The settings must name the place that has the files.
    other = settings(s3.place())
    refused = hearth("serve", "--data", server.data, "--listen", "127.0.0.1:0", **other)
    assert "This server's files are on the disk" in refused.stderr
    done = hearth(*copy, place.name, **keys)
    assert "13 files" in done.stdout
    assert "Newly copied: 1." in done.stdout
    assert f'Set storage.files = "{place.name}"' in done.stdout
    refused = hearth("serve", "--data", server.data, "--listen", "127.0.0.1:0")
    assert f"This server's files are in {place.name}" in refused.stderr
    assert "Pass the server's config file with --config." in refused.stderr

    there = Server(server.data, port=server.port, **settings(place)).start()
    assert [await fetched(http, file["url"]) for file in files] == texts
    files.append(await sent(ann, channel, b"only there"))
    texts.append(b"only there")
    assert there.stop() == 0
    done = hearth(*copy, "disk", **keys)
    assert "Newly copied: 1." in done.stdout, done
    s3.kill()
    try:
        server.start()
        assert [await fetched(http, file["url"]) for file in files] == texts
        assert server.stop() == 0
    finally:
        s3.start()
        await ann.close()


async def test_data_exports_live_in_the_bucket(
    s3: S3Server, place: BucketLocation, server: Server, ann: Client
) -> None:
    await ann.post("/users/@me/harvest")
    export = await wait_for_export(ann)
    assert not [*(server.data / "exports").iterdir()]
    assert b"ann" in await download_export(ann, server, export)
    guild, _ = server.guild("Den", "ann")
    await ann.post(f"/guilds/{guild}/export", {"password": PASSWORD})
    assert b"manifest.json" in await exported(ann, server, guild)
    assert not [*(server.data / "exports").iterdir()]
    await ann.post(f"/guilds/{guild}/delete", {"password": PASSWORD})

    # A lost export can be repeated at once, and a file without an export is deleted.
    await ann.close()
    server.stop()
    s3.path(place, f"exports/{export['harvest_id']}").rename(stray := s3.path(place, "exports/1"))
    server.start()
    await wait_for_export(ann, FAILED)
    assert not stray.exists()
    again = (await ann.post("/users/@me/harvest")).body
    await wait_for_export(ann)
    file = s3.path(place, f"exports/{again['harvest_id']}")
    assert file.exists()
    server.admin_call("delete_user", {"user": "ann", "purge": False})
    await wait_until(lambda: not file.exists())


LATE_CALLBACK = """
import asyncio, sys, time
from hearth.store.files.bucket import S3Bucket, BucketLocation

class Loop(asyncio.SelectorEventLoop):
    def call_soon_threadsafe(self, *args, **named):
        handle = super().call_soon_threadsafe(*args, **named)
        time.sleep(0.1)  # On a busy machine, the thread loses its core here.
        return handle

class SlowEnd:
    def __del__(self, sleep=time.sleep):
        sleep(0.3)

sys.modules["slow"] = SlowEnd()
with asyncio.Runner(loop_factory=Loop) as runner:
    assert runner.run(S3Bucket(BucketLocation(*sys.argv[1:])).head("none")) is None
"""


def test_a_program_ends_cleanly_right_after_a_request(place: BucketLocation) -> None:
    command = [sys.executable, "-c", LATE_CALLBACK, *astuple(place)]
    assert subprocess.run(command, timeout=60, check=False).returncode == 0

"""Backup and restore with the commands of an operator, and with all kinds of interruptions."""

import asyncio
import hashlib
import json
import os
import random
import shutil
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from tests.support.cli import WITH_SMALL_FILES, hearth
from tests.support.harness import PASSWORD, Client, Server, poll_until, wait_until
from tests.support.integration.backups import history, made, open_to_others, send

AT_ONCE = 3
BEFORE = 30
"""Number of confirmed messages before the backup starts."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    running = Server(tmp_path / "data", HEARTH_MEDIA_USER_BYTES_PER_HOUR=str(1 << 40)).start()
    yield running
    if running.process is not None:
        running.kill()


@pytest.fixture
def again(tmp_path: Path) -> Iterator[Server]:
    """Return a server for the restored data. The test starts it."""
    other = Server(tmp_path / "again")
    yield other
    if other.process is not None:
        other.kill()


@pytest.fixture
async def ann(server: Server) -> AsyncIterator[Client]:
    client = server.create_user("ann", PASSWORD)
    yield client
    await client.close()


def expect_error(*words: str | Path, **env: str) -> str:
    """Return the error message of a command."""
    done = hearth("admin", *words, **env)
    assert (done.returncode, done.stdout) == (1, ""), done
    # Ignore earlier log lines.
    reported = done.stderr.splitlines()[-1]
    assert reported.startswith("Error: "), done.stderr
    return reported


async def found_again(reader: Client, path: str) -> bool:
    """Return whether the search index is ready and finds messages."""
    response = await reader.get(path)
    assert response.status == 202 or response.body["total_results"] >= 1
    return response.status == 200


async def test_a_backup_under_load_can_be_restored_elsewhere(
    server: Server, again: Server, ann: Client, tmp_path: Path
) -> None:
    """The restored data has every message that was confirmed before the backup started."""
    _, channel = server.guild("Den", "ann")
    answered: list[dict[str, Any]] = []
    over, enough = asyncio.Event(), asyncio.Event()

    async def go_on(chance: random.Random) -> None:
        while not over.is_set():
            data = (
                chance.randbytes(chance.randrange(100, 300_000)) if chance.random() < 0.5 else None
            )
            answered.append(await send(ann, channel, data))
            if len(answered) >= BEFORE:
                enough.set()

    work = [asyncio.create_task(go_on(random.Random(seed))) for seed in range(AT_ONCE)]
    await enough.wait()
    gone, kept = answered[0], answered[1]
    assert (await ann.delete(f"/channels/{channel}/messages/{gone['id']}")).status == 204
    before = answered[1:]
    backup = tmp_path / "backup"
    output = await asyncio.to_thread(made, server.data, "backup", backup)
    more = len(answered) + 5
    await wait_until(lambda: len(answered) >= more)  # the load continues
    over.set()
    await asyncio.gather(*work)
    assert 0 < output["barrier_ms"] < 10_000
    assert output["lost"] == []
    assert output["counts"]["messages"] >= len(before)
    assert (output["counts"]["users"], output["counts"]["guilds"]) == (1, 1)
    assert not (tmp_path / "backup.part").exists()
    assert open_to_others(backup) == []

    restored = await asyncio.to_thread(made, again.data, "restore", backup)
    assert (restored["counts"], restored["left_out"]) == (output["counts"], [])
    checked = await asyncio.to_thread(hearth, "admin", "--data", again.data, "check")
    assert (checked.returncode, checked.stdout) == (0, "All is well.\n")
    await asyncio.to_thread(again.start)
    reader = Client(again, ann.id, ann.token, name="ann")  # the token is still valid
    try:
        found = await history(reader, channel)
        assert gone["id"] not in found
        assert {item["id"] for item in before} <= found.keys()
        assert len(found) == output["counts"]["messages"]
        files = 0
        async with aiohttp.ClientSession() as http:
            for message in found.values():
                for file in message["attachments"]:
                    async with http.get(file["url"]) as got:
                        assert got.status == 200
                        assert hashlib.sha256(await got.read()).hexdigest() == message["content"]
                    files += 1
        assert files == output["counts"]["blobs"]
        after = await send(reader, channel, b"after the restore")
        assert int(after["id"]) > max(map(int, found))
        login = await reader.post("/auth/login", {"login": "ann", "password": PASSWORD})
        assert login.status == 200
        path = f"/channels/{channel}/messages/search?content={kept['content'].split()[0]}"
        async with asyncio.timeout(30):
            await poll_until(lambda: found_again(reader, path))  # the index is rebuilt
    finally:
        await reader.close()
    assert await asyncio.to_thread(again.stop) == 0


@pytest.fixture(scope="module")
def backup(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a backup of one user and two files, without a server. Tests must not change it."""
    folder = tmp_path_factory.mktemp("backup")
    server = Server(folder / "data").start()
    try:
        server.create_user("ann")
        _, channel = server.guild("Den", "ann")

        async def fill() -> None:
            token = server.admin_call("create_token", {"user": "ann"})["token"]
            ann = Client(server, 0, token, name="ann")
            for data in (b"one", b"two" * 1000):
                await send(ann, channel, data)
            await ann.close()

        asyncio.run(fill())
    finally:
        assert server.stop() == 0
    (folder / "data" / "tls").mkdir()
    (folder / "data" / "tls" / "ca.pem").write_text("a certificate")
    reported = made(folder / "data", "backup", folder / "backup")
    assert (reported["counts"]["messages"], reported["counts"]["blobs"]) == (2, 2)
    return folder / "backup"


def texts(path: Path) -> dict[str, bytes]:
    return {str(item.relative_to(path)): item.read_bytes() for item in path.rglob("*.*")}


def test_restoring_needs_an_empty_directory(backup: Path, tmp_path: Path) -> None:
    data = tmp_path / "data"
    (data / "lost+found").mkdir(parents=True)
    made(data, "restore", backup)
    assert (data / "tls" / "ca.pem").read_text() == "a certificate"
    assert made(data, "check") == {"faults": []}
    full = texts(data)
    assert "not empty" in expect_error("--data", data, "restore", backup)
    assert texts(data) == full
    mine = tmp_path / "mine"
    mine.mkdir()
    (mine / "letter").write_text("dear ann")
    assert "not empty" in expect_error("restore", backup, "--data", mine)
    assert [path.name for path in mine.iterdir()] == ["letter"]
    assert "already exists" in expect_error("--data", data, "backup", mine)
    assert "no data" in expect_error("--data", tmp_path / "none", "backup", tmp_path / "b")
    assert "not a complete backup" in expect_error("--data", tmp_path / "other", "restore", mine)
    assert {path.name for path in tmp_path.iterdir()} == {"data", "mine"}


def test_restoring_is_rejected_while_the_server_runs(server: Server, backup: Path) -> None:
    assert "running" in expect_error("--data", server.data, "restore", backup)


def test_an_existing_empty_directory_can_be_used(backup: Path, tmp_path: Path) -> None:
    data = tmp_path / "data"
    data.mkdir()
    copy = tmp_path / "copy"
    shutil.copytree(backup, copy)
    (copy / "key").unlink()
    assert "key is missing" in expect_error("--data", data, "restore", copy)
    assert list(data.iterdir()) == []
    made(data, "restore", backup)
    assert made(data, "check") == {"faults": []}


def test_damaged_files_can_be_omitted_from_a_restore(backup: Path, tmp_path: Path) -> None:
    copy, data = tmp_path / "copy", tmp_path / "data"
    shutil.copytree(backup, copy)
    file = sorted(copy.glob("blobs/*/*/*"))[0]
    file.write_bytes(file.read_bytes()[:-1])
    error = expect_error("--data", data, "restore", copy)
    assert file.name in error
    assert "--without-damaged" in error
    assert not data.exists()
    assert made(data, "restore", copy, "--without-damaged")["left_out"] == [file.name]
    (fault,) = json.loads(hearth("admin", "--data", data, "--json", "check").stdout)["faults"]
    assert file.name in fault


def test_restoring_to_a_full_disk_is_rejected(backup: Path, tmp_path: Path) -> None:
    data, target = tmp_path / "data", tmp_path / "target"
    much = {"HEARTH_STORAGE_RESERVE_BYTES": str(1 << 46)}
    assert "Free at least" in expect_error("--data", data, "restore", backup, **much)
    assert not data.exists()
    made(data, "restore", backup)
    assert "Free at least" in expect_error("--data", data, "backup", target, **much)
    # A limit on the file size stops the process as a disk quota does.
    for args in (
        ("--data", tmp_path / "b", "restore", backup),
        ("--data", data, "backup", target),
    ):
        done = hearth("admin", *args, program=WITH_SMALL_FILES)
        assert done.returncode == 1
        assert "Free at least" in done.stderr
    assert sorted(path.name for path in tmp_path.iterdir()) == ["data"]


def test_an_interrupted_restore_is_complete_or_rejected(backup: Path, tmp_path: Path) -> None:
    """Kill the process at random moments. The server refuses to start on partial data."""
    chance = random.Random()
    for i in range(3):
        data = tmp_path / f"data{i}"
        command = [sys.executable, "-m", "hearth", "admin", "--data", str(data)]
        with subprocess.Popen([*command, "restore", str(backup)], stdout=subprocess.DEVNULL) as run:
            # The restore has just started, is running, or has ended.
            while not data.exists() and run.poll() is None:
                time.sleep(0.001)
            try:
                run.wait(chance.random() * 0.05)
            except subprocess.TimeoutExpired:
                run.kill()
        if (data / "restore.part").exists():
            assert "was interrupted" in expect_error("--data", data, "check")
        elif (data / "metadata.db").exists():
            assert made(data, "check") == {"faults": []}
    (tmp_path / "broken" / "restore.part").mkdir(parents=True)
    assert "was interrupted" in expect_error("--data", tmp_path / "broken", "check")


def backing_up(server: Server, target: Path) -> "asyncio.Task[Any]":
    """Start a backup of a running server."""
    return asyncio.create_task(
        asyncio.to_thread(hearth, "admin", "--data", server.data, "backup", target)
    )


async def test_an_interrupted_backup_is_not_usable(
    server: Server, ann: Client, tmp_path: Path
) -> None:
    _, channel = server.guild("Den", "ann")
    await send(ann, channel, os.urandom(900_000))
    chance = random.Random()
    for i in range(2):
        target = tmp_path / f"backup{i}"
        part = target.with_name(f"{target.name}.part")
        run = backing_up(server, target)
        await wait_until(lambda part=part, run=run: part.exists() or run.done())
        # Do not synchronise with the server, so that it is killed at a random moment.
        await asyncio.sleep(chance.random() * 0.05)
        await asyncio.to_thread(server.kill)
        await run
        await asyncio.to_thread(server.start)
        if target.exists():
            await asyncio.to_thread(made, tmp_path / f"data{i}", "restore", target)
        else:
            assert not (part / "manifest.sha256").exists() or (part / "manifest.json").exists()
            # The remains of the backup do not disturb the next one.
            await asyncio.to_thread(made, server.data, "backup", target)
            assert not part.exists()


@pytest.mark.low_thresholds
async def test_stopping_the_server_cancels_a_running_backup(server: Server, ann: Client) -> None:
    """The server does not wait for the backup, and deletes the partial files."""
    _, channel = server.guild("Den", "ann")
    for _ in range(5):
        await send(ann, channel, os.urandom(900_000))
    target = server.data.with_name("target")
    run = backing_up(server, target)
    part = target.with_name("target.part")
    await wait_until(lambda: part.exists() or run.done())
    assert await asyncio.to_thread(server.stop) == 0
    done = await run
    assert not part.exists()
    assert (done.returncode == 0) is target.exists()
    assert await asyncio.to_thread(made, server.data, "check") == {"faults": []}


async def test_backups_share_unchanged_files(server: Server, ann: Client, tmp_path: Path) -> None:
    """A file is stored once per disk. A missing file is reported."""
    _, channel = server.guild("Den", "ann")
    digests: list[str] = []
    for _ in range(2):
        data = os.urandom(1000)
        await send(ann, channel, data)
        digests.append(hashlib.sha256(data).hexdigest())
    first, second = tmp_path / "first", tmp_path / "second"

    def place(folder: Path, name: str) -> Path:
        return folder / "blobs" / name[:2] / name[2:4] / name

    await asyncio.to_thread(made, server.data, "backup", first)
    assert all(place(first, name).samefile(place(server.data, name)) for name in digests)
    place(server.data, digests[0]).unlink()
    command = "admin", "--data", server.data, "--json", "backup", tmp_path / "alone"
    done = await asyncio.to_thread(hearth, *command)
    assert (done.returncode, "hearth admin repair" in done.stderr) == (1, True)
    output = json.loads(done.stdout)
    assert (output["lost"], output["counts"]["blobs"]) == ([digests[0]], 1)
    output = await asyncio.to_thread(made, server.data, "backup", second, "--previous", first)
    assert (output["lost"], output["replaced"], output["counts"]["blobs"]) == ([], [digests[0]], 2)
    assert (await asyncio.to_thread(made, tmp_path / "data2", "restore", second))["left_out"] == []
    (entry, *_) = (await asyncio.to_thread(made, server.data, "log"))["entries"]
    assert (entry["action"], entry["uid"]) == ("create_backup", os.getuid())

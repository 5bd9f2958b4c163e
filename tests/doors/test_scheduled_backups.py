"""Scheduled backups of a real server, and the commands `hearth backups`."""

import asyncio
import hashlib
import json
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import AsyncIterator
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from hearth.commands.checkup_backups import check_backups
from hearth.config.load import load
from tests import postgres
from tests.command import hearth
from tests.doors.test_backup import history, open_to_others, send
from tests.harness import Client, Server, runs, until
from tests.nodes import cluster, owner
from tests.requirements import missing, probe
from tests.s3_server import S3Server, settings
from tests.sizes import seeds
from tests.support.paths import ROOT

PICTURE = random.Random(1).randbytes(200_000)


def done(*words: str | Path, **env: str) -> dict[str, Any]:
    """Run `hearth backups WORDS`, which must succeed, and return its JSON."""
    result = hearth("backups", *words, "--json", **env)
    assert result.returncode == 0, result
    return json.loads(result.stdout)


def refused(*words: str | Path, **env: str) -> str:
    result = hearth("backups", *words, **env)
    assert result.returncode == 1, result
    return result.stderr[result.stderr.index("Error: ") :]


def everything(folder: Path) -> set[Path]:
    return {*folder.rglob("*")}


def hours_ago() -> str:
    """Return a time of day that does not come again during a test."""
    return f"{datetime.now() - timedelta(hours=6):%H:%M}"


class Home:
    """A server with one person and one channel, and a folder for its backups."""

    def __init__(self, root: Path) -> None:
        self.root, self.place, self.key = root, root / "place", root / "private.key"
        self.env = {
            "HEARTH_BACKUPS_PLACE": str(self.place),
            "HEARTH_BACKUPS_PUBLIC_KEYS": done("key", self.key)["public_key"],
            "HEARTH_BACKUPS_AT": "",
            "HEARTH_BACKUPS_TEST_DAYS": "0",
        }
        self.servers: list[Server] = []
        self.clients: list[Client] = []

    async def begin(self, **env: str) -> None:
        self.server = self.start("data", **self.env | env)
        self.ann = self.server.person("ann")
        self.clients.append(self.ann)
        _, self.channel = self.server.guild("Den", "ann")
        await send(self.ann, self.channel, PICTURE)
        await send(self.ann, self.channel, None)

    def start(self, name: str, **env: str) -> Server:
        self.servers.append(Server(self.root / name, **env).start())
        return self.servers[-1]

    def alerts(self) -> dict[str, str]:
        alerts = self.server.operate("list_alerts")["alerts"]
        return {each["key"]: each["text"] for each in alerts if each["key"].startswith("backup")}

    def process(self) -> int | None:
        """Return the ID of the process of a running backup."""
        assert self.server.process is not None
        pid = self.server.process.pid
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            with suppress(OSError):
                if b"backup_process" in Path(f"/proc/{child}/cmdline").read_bytes():
                    return int(child)
        return None

    async def require_restored(self, **env: str) -> Server:
        """Restore the newest backup with only the place and the key, and read it as a member."""
        again = self.root / "again"
        done("restore", "--place", self.place, "--key", self.key, "--data", again, **env)
        assert open_to_others(again) == []
        restored = self.start("again", **env)
        reader = Client(restored, self.ann.id, self.ann.token, name="ann")
        self.clients.append(reader)
        messages = await history(reader, self.channel)
        assert messages.keys() == (await history(self.ann, self.channel)).keys()
        (url,) = [each["url"] for one in messages.values() for each in one["attachments"]]
        async with aiohttp.ClientSession() as http, http.get(url) as got:
            assert await got.read() == PICTURE
        return restored


@pytest.fixture
async def home(tmp_path: Path) -> AsyncIterator[Home]:
    made = Home(tmp_path)
    yield made
    for client in made.clients:
        await client.close()
    for server in made.servers:
        if server.process is not None:
            server.kill()


async def test_the_schedule_makes_a_tested_backup_that_a_new_machine_restores(home: Home) -> None:
    await home.begin()
    server = home.server
    await home.ann.close()
    assert server.stop() == 0
    server.env |= {"HEARTH_BACKUPS_AT": hours_ago(), "HEARTH_BACKUPS_TEST_DAYS": "7"}
    server.start()
    await until(lambda: re.search("restored and compared|key=backup", server.log.read_text()))
    assert home.alerts() == {}
    async with aiohttp.ClientSession() as http, http.get(f"{server.url}/metrics") as got:
        metrics = dict(line.rsplit(" ", 1) for line in (await got.text()).splitlines())
    assert float(metrics["hearth_backup_last_test_timestamp_seconds"]) > 0
    assert int(metrics["hearth_backup_sent_bytes_total"]) > len(PICTURE)
    (backup,) = done("list", "--place", home.place)["backups"]
    assert (backup["files"], backup["faults"]) == (1, [])
    assert open_to_others(home.place) == []
    assert [each.name for each in (server.data / "backups").iterdir()] == ["state.json"]

    other = home.root / "other.key"
    done("key", other)
    assert "exists already" in refused("key", home.key)
    words = ["--place", home.place, "--data", home.root / "again"]
    assert "does not open" in refused("restore", *words, "--key", other)
    assert not (home.root / "again").exists()
    assert done("test", "--place", home.place, "--key", home.key)["counts"]["messages"] == 2

    home.server = await home.require_restored(**home.env)
    assert "--take-over" in refused("run", "--data", home.server.data)
    assert "Another copy of this server" in home.alerts()["backup"]
    assert done("run", "--take-over", "--data", home.server.data)["sent_files"] == 0
    assert home.alerts() == {}


async def test_a_start_without_the_place_raises_an_alert_until_it_is_cleared(home: Home) -> None:
    server = home.server = home.start("data", **home.env)
    with_place = dict(server.env)
    without = {name: value for name, value in with_place.items() if name not in home.env}
    told = server.data / "backups" / "off"

    def restart(env: dict[str, str]) -> None:
        assert server.stop() == 0
        server.env = env
        server.start()

    async def doctor(env: dict[str, str]) -> str:
        config = load(None, env, {"server.data": str(server.data)})
        first, *_ = await asyncio.to_thread(check_backups, config)
        return f"{first.state}: {first.text}"

    server.operate("send_backup", {})
    assert (await doctor(home.env)).startswith(f"ok: {home.place} has 1 backup")
    assert f"warning: The running server sends its backups to {home.place}" in await doctor({})
    restart(without)
    await until(told.exists)
    assert "trouble: The running server makes no backups" in await doctor(home.env)
    restart(without)
    assert "Backups have stopped" in home.alerts()["backup-off"]
    restart(with_place)
    await until(lambda: not home.alerts())
    restart(without)
    await until(told.exists)
    assert server.operate("delete_alert", {"key": "backup-off"})["found"]
    restart(without)
    assert "makes no backups by itself" in await doctor({})
    assert home.alerts() == {}


@pytest.mark.slow
def test_the_command_that_a_restore_prints_takes_the_place_over(home: Home) -> None:
    file = home.root / "my settings.toml"
    key = home.env["HEARTH_BACKUPS_PUBLIC_KEYS"]
    file.write_text(f'[backups]\nplace = "{home.place}"\npublic_keys = ["{key}"]\ntest_days = 0\n')
    server = home.start("data", **home.env)
    server.operate("send_backup", {})
    assert server.stop() == 0
    for option, value in (("--config", file), ("--place", home.place)):
        data = home.root / f"again{option}"
        said = hearth("backups", "restore", option, value, "--key", home.key, "--data", data)
        assert said.returncode == 0, said
        words = shlex.split(said.stdout.partition(": hearth backups ")[2].splitlines()[0])
        assert ("FILE" in words) == (option == "--place")
        assert done(*(file if each == "FILE" else each for each in words))["backup"]


async def test_files_of_a_bucket_are_in_the_backup_and_age_opens_it(
    home: Home, s3: S3Server
) -> None:
    if not (shutil.which("age") and shutil.which("zstd")):
        missing("age or zstd")
    await home.begin(**settings(s3.place()))
    name = done("run", "--data", home.server.data)["backup"]["name"]
    page = (ROOT / "docs" / "backups.md").read_text()
    script = page.partition("## Open a backup without Hearth")[2].split("```")[1][2:]
    words = {"PLACE": str(home.place), "NAME": name, "KEY": str(home.key)}
    by_hand = await asyncio.create_subprocess_exec(
        "sh", "-ec", script, cwd=home.root, env=os.environ | words
    )
    assert await by_hand.wait() == 0
    result = hearth("admin", "restore", home.root / "plain", "--data", home.root / "by-hand")
    assert "2 messages, 1 user and 1 file" in result.stdout, result

    (file,) = home.place.glob("files/*/*.age")
    file.write_bytes(file.read_bytes()[:-1])
    again = ["restore", "--place", home.place, "--key", home.key, "--data", home.root / "again"]
    assert "--without-damaged" in refused(*again)
    assert not (home.root / "again").exists()
    assert done(*again, "--without-damaged")["left_out"] == [hashlib.sha256(PICTURE).hexdigest()]


async def test_a_backup_that_hangs_ends_with_its_server(home: Home) -> None:
    """The place blocks as a lost network share does: its first object is a pipe."""
    await home.begin()
    server, pipe = home.server, home.place / "backups" / "owner.json"
    pipe.parent.mkdir(parents=True)
    os.mkfifo(pipe)

    async def hanging() -> "tuple[asyncio.Task[subprocess.CompletedProcess[str]], int]":
        words = "backups", "run", "--data", server.data
        running = asyncio.create_task(asyncio.to_thread(hearth, *words))
        await until(lambda: (server.data / "backups" / "work").exists())
        pid = home.process()
        assert pid is not None
        return running, pid

    running, pid = await hanging()
    await send(home.ann, home.channel, None)
    os.kill(pid, signal.SIGKILL)
    assert (await running).returncode == 1
    assert "ended with status -9" in home.alerts()["backup"]
    running, pid = await hanging()
    assert await asyncio.to_thread(server.stop) == 0
    assert "The server is stopping" in (await running).stderr
    assert not runs(pid)
    assert not (server.data / "backups" / "work").exists()


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1, 4))
async def test_kills_at_any_moment_leave_whole_backups(home: Home, seed: int) -> None:
    chance = random.Random(seed)
    await home.begin(HEARTH_BACKUPS_TEST_DAYS="7")
    server = home.server
    done("run", "--data", server.data)
    for _ in range(8):
        for _ in range(10):
            await send(home.ann, home.channel, chance.randbytes(300_000))
        before = everything(home.place)
        running = asyncio.create_task(asyncio.to_thread(server.operate, "send_backup", {}))
        changes = chance.randrange(1, 20)
        while not running.done() and len(before ^ everything(home.place)) < changes:  # noqa: ASYNC110
            await asyncio.sleep(0.001)
        pid = home.process()
        server.kill()
        await asyncio.gather(running, return_exceptions=True)
        await until(lambda pid=pid: pid is None or not runs(pid))
        done("test", "--place", home.place, "--key", home.key)
        server.start()
    assert done("test", "--data", server.data)["counts"]["blobs"] == 81
    assert list(home.place.rglob("*.part")) == []
    assert len(list(home.place.glob("files/*/*"))) == 81


@pytest.mark.slow
async def test_a_small_disk_for_backups_is_not_filled(home: Home) -> None:
    home.place.mkdir()
    mount = 'mount -t tmpfs -o size=1m tmpfs "$0" && exec "$@"'
    prefix = ("unshare", "-r", "-m", "sh", "-c", mount, str(home.place))
    probe("mounts in a user namespace", *prefix, "true")
    await home.begin()
    server = home.server
    await home.ann.close()
    assert server.stop() == 0
    server.prefix = prefix
    server.start()
    done("run", "--data", server.data)
    assert server.process is not None
    place = Path(f"/proc/{server.process.pid}/root{home.place}")
    before = everything(place)
    await send(home.ann, home.channel, random.Random(2).randbytes(900_000))
    assert "too little space" in refused("run", "--data", server.data)
    assert "too little space" in home.alerts()["backup"]
    assert everything(place) == before != set()
    await send(home.ann, home.channel, None)


@pytest.mark.slow
async def test_postgres_and_several_workers(home: Home) -> None:
    database = postgres.server().create()
    await home.begin(HEARTH_STORAGE_METADATA=database, HEARTH_SERVER_WORKERS="2")
    assert done("test", "--data", home.server.data)["backup"]["tested_at"]
    await home.require_restored(HEARTH_STORAGE_METADATA=postgres.server().create())
    assert home.server.stop() == 0


@pytest.mark.slow
async def test_only_the_owner_of_a_cluster_makes_backups(home: Home, s3: S3Server) -> None:
    nodes = (await cluster(home.root, s3))[:3]
    home.servers += nodes
    for node in nodes:
        node.env |= home.env | {"HEARTH_BACKUPS_AT": hours_ago()}
    await asyncio.gather(*(asyncio.to_thread(node.start) for node in nodes))
    first = await owner(nodes)
    await first.shows("hearth_backups_kept", 1)
    first.kill()
    nodes.remove(first)
    second = await owner(nodes)
    await second.shows("hearth_backups_kept", 1)
    assert len(done("list", "--place", home.place)["backups"]) == 1
    nodes.remove(second)
    report = await asyncio.to_thread(nodes[0].operate, "send_backup", {"test": True})
    assert (len(report["kept"]), report["backup"]["faults"]) == (2, [])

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

from hearth.commands.doctor.backups import check_backups
from hearth.config.load import load
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, coordinator
from tests.support.harness import METRICS_HEADERS, Client, Server, is_running, wait_until
from tests.support.integration.backups import history, open_to_others, send
from tests.support.paths import ROOT
from tests.support.requirements import missing, probe
from tests.support.services import postgres
from tests.support.services.s3 import S3Server, settings
from tests.support.sizes import seeds, size

IMAGE = random.Random(1).randbytes(200_000)


def done(*words: str | Path, **env: str) -> dict[str, Any]:
    """Run `hearth backups WORDS`, which must succeed, and return its JSON."""
    result = hearth("backups", *words, "--json", **env)
    assert result.returncode == 0, result
    return json.loads(result.stdout)


def expect_error(*words: str | Path, **env: str) -> str:
    result = hearth("backups", *words, **env)
    assert result.returncode == 1, result
    return result.stderr[result.stderr.index("Error: ") :]


def everything(folder: Path) -> set[Path]:
    return {*folder.rglob("*")}


def hours_ago() -> str:
    """Return a time of day that does not come again during a test."""
    return f"{datetime.now() - timedelta(hours=6):%H:%M}"


class BackupEnv:
    """A server with one user and one channel, and a folder for its backups."""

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
        self.ann = self.server.create_user("ann")
        self.clients.append(self.ann)
        _, self.channel = self.server.guild("Den", "ann")
        await send(self.ann, self.channel, IMAGE)
        await send(self.ann, self.channel, None)

    def start(self, name: str, **env: str) -> Server:
        self.servers.append(Server(self.root / name, **env).start())
        return self.servers[-1]

    def alerts(self) -> dict[str, str]:
        alerts = self.server.admin_call("list_alerts")["alerts"]
        return {
            alert["key"]: alert["text"] for alert in alerts if alert["key"].startswith("backup")
        }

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
        """Restore the newest backup with only the destination and the key, and read it as a
        member.
        """
        again = self.root / "again"
        done("restore", "--place", self.place, "--key", self.key, "--data", again, **env)
        assert open_to_others(again) == []
        restored = self.start("again", **env)
        reader = Client(restored, self.ann.id, self.ann.token, name="ann")
        self.clients.append(reader)
        messages = await history(reader, self.channel)
        assert messages.keys() == (await history(self.ann, self.channel)).keys()
        (url,) = [
            attachment["url"]
            for message in messages.values()
            for attachment in message["attachments"]
        ]
        async with aiohttp.ClientSession() as http, http.get(url) as got:
            assert await got.read() == IMAGE
        return restored


@pytest.fixture
async def backup_env(tmp_path: Path) -> AsyncIterator[BackupEnv]:
    env = BackupEnv(tmp_path)
    yield env
    for client in env.clients:
        await client.close()
    for server in env.servers:
        if server.process is not None:
            server.kill()


async def test_the_schedule_makes_a_tested_backup_that_a_new_machine_restores(
    backup_env: BackupEnv,
) -> None:
    await backup_env.begin()
    server = backup_env.server
    await backup_env.ann.close()
    assert server.stop() == 0
    server.env |= {"HEARTH_BACKUPS_AT": hours_ago(), "HEARTH_BACKUPS_TEST_DAYS": "7"}
    server.start()
    await wait_until(lambda: re.search("restored and verified|key=backup", server.log.read_text()))
    assert backup_env.alerts() == {}
    async with (
        aiohttp.ClientSession() as http,
        http.get(f"{server.url}/metrics", headers=METRICS_HEADERS) as got,
    ):
        metrics = dict(line.rsplit(" ", 1) for line in (await got.text()).splitlines())
    assert float(metrics["hearth_backup_last_test_timestamp_seconds"]) > 0
    assert int(metrics["hearth_backup_sent_bytes_total"]) > len(IMAGE)
    (backup,) = done("list", "--place", backup_env.place)["backups"]
    assert (backup["files"], backup["faults"]) == (1, [])
    assert open_to_others(backup_env.place) == []
    assert [path.name for path in (server.data / "backups").iterdir()] == ["state.json"]

    other = backup_env.root / "other.key"
    done("key", other)
    assert "already exists" in expect_error("key", backup_env.key)
    args = ["--place", backup_env.place, "--data", backup_env.root / "again"]
    assert "cannot decrypt" in expect_error("restore", *args, "--key", other)
    assert not (backup_env.root / "again").exists()
    assert (
        done("test", "--place", backup_env.place, "--key", backup_env.key)["counts"]["messages"]
        == 2
    )

    backup_env.server = await backup_env.require_restored(**backup_env.env)
    assert "--take-over" in expect_error("run", "--data", backup_env.server.data)
    assert "Another copy of this server" in backup_env.alerts()["backup"]
    assert done("run", "--take-over", "--data", backup_env.server.data)["sent_files"] == 0
    assert backup_env.alerts() == {}


async def test_a_start_without_the_destination_raises_an_alert_until_it_is_cleared(
    backup_env: BackupEnv,
) -> None:
    server = backup_env.server = backup_env.start("data", **backup_env.env)
    with_place = dict(server.env)
    without = {name: value for name, value in with_place.items() if name not in backup_env.env}
    received = server.data / "backups" / "off"

    def restart(env: dict[str, str]) -> None:
        assert server.stop() == 0
        server.env = env
        server.start()

    async def doctor(env: dict[str, str]) -> str:
        config = load(None, env, {"server.data": str(server.data)})
        first, *_ = await asyncio.to_thread(check_backups, config)
        return f"{first.state}: {first.text}"

    server.admin_call("send_backup", {})
    assert (await doctor(backup_env.env)).startswith(f"ok: {backup_env.place} has 1 backup")
    assert f"warning: The running server sends its backups to {backup_env.place}" in await doctor(
        {}
    )
    restart(without)
    await wait_until(received.exists)
    assert "trouble: The running server is not making backups" in await doctor(backup_env.env)
    restart(without)
    assert "Backups have stopped" in backup_env.alerts()["backup-off"]
    restart(with_place)
    await wait_until(lambda: not backup_env.alerts())
    restart(without)
    await wait_until(received.exists)
    assert server.admin_call("delete_alert", {"key": "backup-off"})["found"]
    restart(without)
    assert "No backup destination is set" in await doctor({})
    assert backup_env.alerts() == {}


def test_the_command_that_a_restore_prints_takes_the_destination_over(
    backup_env: BackupEnv,
) -> None:
    file = backup_env.root / "my settings.toml"
    key = backup_env.env["HEARTH_BACKUPS_PUBLIC_KEYS"]
    file.write_text(
        f'[backups]\nplace = "{backup_env.place}"\npublic_keys = ["{key}"]\ntest_days = 0\n'
    )
    server = backup_env.start("data", **backup_env.env)
    server.admin_call("send_backup", {})
    assert server.stop() == 0
    for option, value in (("--config", file), ("--place", backup_env.place)):
        data = backup_env.root / f"again{option}"
        output = hearth(
            "backups", "restore", option, value, "--key", backup_env.key, "--data", data
        )
        assert output.returncode == 0, output
        words = shlex.split(output.stdout.partition(": hearth backups ")[2].splitlines()[0])
        assert ("FILE" in words) == (option == "--place")
        assert done(*(file if word == "FILE" else word for word in words))["backup"]


async def test_files_of_a_bucket_are_in_the_backup_and_age_opens_it(
    backup_env: BackupEnv, s3: S3Server
) -> None:
    if not (shutil.which("age") and shutil.which("zstd")):
        missing("age or zstd")
    await backup_env.begin(**settings(s3.place()))
    name = done("run", "--data", backup_env.server.data)["backup"]["name"]
    page = (ROOT / "docs/reference/backups.md").read_text()
    script = page.partition("## Open a backup without Hearth")[2].split("```")[1][2:]
    words = {"PLACE": str(backup_env.place), "NAME": name, "KEY": str(backup_env.key)}
    by_hand = await asyncio.create_subprocess_exec(
        "sh", "-ec", script, cwd=backup_env.root, env=os.environ | words
    )
    assert await by_hand.wait() == 0
    result = hearth(
        "admin", "restore", backup_env.root / "plain", "--data", backup_env.root / "by-hand"
    )
    assert "2 messages, 1 user and 1 file" in result.stdout, result

    (file,) = backup_env.place.glob("files/*/*.age")
    file.write_bytes(file.read_bytes()[:-1])
    again = [
        "restore",
        "--place",
        backup_env.place,
        "--key",
        backup_env.key,
        "--data",
        backup_env.root / "again",
    ]
    assert "--without-damaged" in expect_error(*again)
    assert not (backup_env.root / "again").exists()
    assert done(*again, "--without-damaged")["left_out"] == [hashlib.sha256(IMAGE).hexdigest()]


async def test_a_backup_that_hangs_ends_with_its_server(backup_env: BackupEnv) -> None:
    """The destination blocks as a lost network share does: its first object is a pipe."""
    await backup_env.begin()
    server, pipe = backup_env.server, backup_env.place / "backups" / "owner.json"
    pipe.parent.mkdir(parents=True)
    os.mkfifo(pipe)

    async def hanging() -> "tuple[asyncio.Task[subprocess.CompletedProcess[str]], int]":
        args = "backups", "run", "--data", server.data
        running = asyncio.create_task(asyncio.to_thread(hearth, *args))
        await wait_until(lambda: (server.data / "backups" / "work").exists())
        pid = backup_env.process()
        assert pid is not None
        return running, pid

    running, pid = await hanging()
    await send(backup_env.ann, backup_env.channel, None)
    os.kill(pid, signal.SIGKILL)
    assert (await running).returncode == 1
    assert "exited with status -9" in backup_env.alerts()["backup"]
    running, pid = await hanging()
    assert await asyncio.to_thread(server.stop) == 0
    assert "The server is stopping" in (await running).stderr
    assert re.findall("backup interrupted .* retry=(.*)", server.log.read_text()) == ["manual"]
    assert not is_running(pid)
    assert not (server.data / "backups" / "work").exists()


@pytest.mark.parametrize("seed", seeds(1, 4))
async def test_kills_at_any_moment_leave_whole_backups(backup_env: BackupEnv, seed: int) -> None:
    chance = random.Random(seed)
    await backup_env.begin(HEARTH_BACKUPS_TEST_DAYS="7")
    server = backup_env.server
    done("run", "--data", server.data)
    kills = size(3, 8)
    for _ in range(kills):
        for _ in range(10):
            await send(backup_env.ann, backup_env.channel, chance.randbytes(300_000))
        before = everything(backup_env.place)
        running = asyncio.create_task(asyncio.to_thread(server.admin_call, "send_backup", {}))
        changes = chance.randrange(1, 20)
        while not running.done() and len(before ^ everything(backup_env.place)) < changes:  # noqa: ASYNC110
            await asyncio.sleep(0.001)
        pid = backup_env.process()
        server.kill()
        await asyncio.gather(running, return_exceptions=True)
        await wait_until(lambda pid=pid: pid is None or not is_running(pid))
        done("test", "--place", backup_env.place, "--key", backup_env.key)
        server.start()
    assert done("test", "--data", server.data)["counts"]["blobs"] == 10 * kills + 1
    assert list(backup_env.place.rglob("*.part")) == []
    assert len(list(backup_env.place.glob("files/*/*"))) == 10 * kills + 1


async def test_a_small_disk_for_backups_is_not_filled(backup_env: BackupEnv) -> None:
    backup_env.place.mkdir()
    mount = 'mount -t tmpfs -o size=1m tmpfs "$0" && exec "$@"'
    prefix = ("unshare", "-r", "-m", "sh", "-c", mount, str(backup_env.place))
    probe("mounts in a user namespace", *prefix, "true")
    await backup_env.begin()
    server = backup_env.server
    await backup_env.ann.close()
    assert server.stop() == 0
    server.prefix = prefix
    server.start()
    done("run", "--data", server.data)
    assert server.process is not None
    path = Path(f"/proc/{server.process.pid}/root{backup_env.place}")
    before = everything(path)
    await send(backup_env.ann, backup_env.channel, random.Random(2).randbytes(900_000))
    assert "too little space" in expect_error("run", "--data", server.data)
    assert "too little space" in backup_env.alerts()["backup"]
    assert everything(path) == before != set()
    await send(backup_env.ann, backup_env.channel, None)


async def test_postgres_and_several_workers(backup_env: BackupEnv) -> None:
    database = postgres.server().create()
    await backup_env.begin(HEARTH_STORAGE_METADATA=database, HEARTH_SERVER_WORKERS="2")
    assert done("test", "--data", backup_env.server.data)["backup"]["tested_at"]
    await backup_env.require_restored(HEARTH_STORAGE_METADATA=postgres.server().create())
    assert backup_env.server.stop() == 0


async def test_only_the_owner_of_a_cluster_makes_backups(
    backup_env: BackupEnv, s3: S3Server
) -> None:
    nodes = (await cluster(backup_env.root, s3))[:3]
    backup_env.servers += nodes
    for node in nodes:
        node.env |= backup_env.env | {"HEARTH_BACKUPS_AT": hours_ago()}
    await asyncio.gather(*(asyncio.to_thread(node.start) for node in nodes))
    first = await coordinator(nodes)
    await first.shows("hearth_backups_kept", 1)
    first.kill()
    nodes.remove(first)
    second = await coordinator(nodes)
    await second.shows("hearth_backups_kept", 1)
    assert len(done("list", "--place", backup_env.place)["backups"]) == 1
    nodes.remove(second)
    report = await asyncio.to_thread(nodes[0].admin_call, "send_backup", {"test": True})
    assert (len(report["kept"]), report["backup"]["faults"]) == (2, [])

"""Settings, statistics, backups and restarts from the console, with two workers."""

import asyncio
import json
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import aiohttp
import pytest

from hearth.config import load
from hearth.server.bootstrap import open_runtime
from hearth.server.operator.statistics import StatisticsCollector
from tests.support.cli import hearth
from tests.support.harness import Server, SocketActivatedServer
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.maintenance import (
    change_settings,
    run_task,
    setting_errors,
    wait_for_state,
)
from tests.support.services.smtp import mailbox
from tests.support.variants import variants

pytestmark = pytest.mark.usefixtures("clean_log")

CONNECTIONS = 12
"""Enough new connections that each of two workers gets one."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    data = tmp_path_factory.mktemp("maintenance") / "data"
    running = Server(data, HEARTH_SERVER_WORKERS="2", HEARTH_DISCOVERY_ENABLED="false").start()
    yield running
    assert running.stop() == 0


async def test_a_change_counts_at_once_in_every_worker(guild_env: GuildEnv) -> None:
    change_settings(guild_env.server, {"registration.mode": "closed", "media.file_bytes": 10})
    assert (await guild_env.ann.get("/auth/registration")).body["mode"] == "closed"
    # The worker that receives a file measures it.
    for _ in range(CONNECTIONS):
        form = aiohttp.FormData()
        form.add_field("files[0]", b"x" * 11, filename="a.txt")
        url = f"{guild_env.server.url}/api/v10/channels/{guild_env.channel}/messages"
        async with aiohttp.request(
            "POST", url, data=form, headers={"Authorization": guild_env.ann.token}
        ) as response:
            assert (await response.json())["code"] == 50045
    shown = change_settings(guild_env.server, {"registration.mode": None, "media.file_bytes": None})
    assert (shown["registration.mode"]["value"], shown["media.file_bytes"]["stored"]) == (
        "invite",
        False,
    )


def test_a_bad_change_is_rejected_whole(server: Server, tmp_path: Path) -> None:
    found = setting_errors(
        server,
        {
            "server.name": "Club",
            "registration.mode": "ajar",
            "discovery.enabled": True,
            "updates.public_key": "RW" + "x" * 54,
            "mail.server": "127.0.0.1",
        },
    )
    assert found.pop("registration.mode") == "Must be one of open, invite, closed."
    assert {*found} == {"discovery.enabled", "updates.public_key", "mail.sender"}
    shown = server.admin_call("show_server_settings")["settings"]
    assert (shown["server.name"]["value"], shown["discovery.enabled"]["fixed"]) == ("Hearth", True)
    key = {"backups.public_keys": [server.admin_call("create_backup_key")["public_key"]]}
    (tmp_path / "files").mkdir()
    (tmp_path / "files" / "link").symlink_to(server.data)
    for place, why in (
        (tmp_path, "other files"),
        (server.data / "new", "outside the data"),
        (tmp_path / "files" / "link" / "new", "outside the data"),
        (tmp_path / "disk" / "new", "mounted"),
    ):
        assert why in setting_errors(server, key | {"backups.place": str(place)})["backups.place"]
    mistyped = {"backups.public_keys": ["age1" + "q" * 58]}
    assert "typo" in setting_errors(server, mistyped)["backups.public_keys"]


async def test_mail_begins_without_a_restart_and_its_password_stays_secret(
    guild_env: GuildEnv,
) -> None:
    server, secret = guild_env.server, "the password of the mailbox"
    assert (await run_task(server, "mail", address="ann@example.org"))[0]["text"] == "Email is off."
    async with mailbox(auth_require_tls=False) as box:
        box.password = secret
        mail = {"server": "127.0.0.1", "port": box.port, "tls": "none", "sender": "h@example.org"}
        mail |= {"user": "hearth", "password": secret}
        shown = change_settings(server, {f"mail.{key}": value for key, value in mail.items()})
        assert shown["mail.password"]["value"] is True
        assert (await guild_env.ann.get("/auth/registration")).body["mail"]
        assert (await run_task(server, "mail", address="ann@example.org"))[0]["state"] == "ok"
        await box.next("Test email")
        for wrong in ("", "@", "a@["):
            assert "not a valid" in (await run_task(server, "mail", address=wrong))[0]["text"]
    assert "Enter this again" in setting_errors(server, {"mail.port": 1})["mail.password"]
    listed = hearth("admin", "--data", server.data, "settings", "list").stdout
    assert 'mail.user = "hearth"\nmail.password = (secret)\n' in listed
    kept = [server.log, *server.data.glob("metadata.db*")]
    assert not any(secret.encode() in item.read_bytes() for item in kept)
    assert hearth("admin", "--data", server.data, "settings", "reset", "mail").returncode == 0
    assert not (await guild_env.ann.get("/auth/registration")).body["mail"]


async def test_backups_begin_at_once_and_open_with_the_shown_key(
    server: Server, tmp_path: Path
) -> None:
    keys, place = server.admin_call("create_backup_key"), str(tmp_path / "place")
    change_settings(server, {"backups.place": place, "backups.public_keys": [keys["public_key"]]})
    state = await wait_for_state(server, lambda state: state["machine"]["backups"]["kept"])
    assert state["machine"]["backups"]["kept"][0]["tested_at"]
    # The command finds the place although no file names it.
    args = "backups", "--data", server.data, "test", "--key", "-"
    assert "All is well" in hearth(*args, stdin=keys["private_key"]).stdout
    change_settings(server, {"backups.place": None})
    state = await wait_for_state(server, lambda state: not state["machine"]["backups"]["place"])
    assert (await run_task(server, "take_over"))[0]["text"] == "No backup destination is set."
    assert server.admin_call("list_alerts")["alerts"] == []


async def test_statistics_count_the_users_of_all_workers(guild_env: GuildEnv) -> None:
    for client in (guild_env.bot(), *(guild_env.member("cat") for _ in range(CONNECTIONS // 2))):
        await client.connect()
    await guild_env.say(guild_env.ann, "hello")
    while (now := guild_env.server.admin_call("show_figures")["now"])["online"] != CONNECTIONS // 2:  # noqa: ASYNC110
        await asyncio.sleep(0.1)
    assert now["messages"] >= 1
    assert min(now["memory_bytes"], now["free_bytes"], now["busy_permille"]) > 0


async def test_statistics_outlast_a_restart(tmp_path: Path) -> None:
    config = load(None, {}, {"server.data": str(tmp_path / "data")})

    async def report() -> str:
        return "hearth_resident_bytes 7\n"

    async with open_runtime(config) as runtime:
        measures = StatisticsCollector(runtime, report)
        await measures.add_minute()
        await measures.save()
    async with open_runtime(config) as runtime:
        _, past = await StatisticsCollector(runtime, report).get_series(14_400)
    assert [item.memory_bytes for item in past] == [7]


async def test_damaged_settings_keep_no_server_from_starting(tmp_path: Path) -> None:
    config = load(None, {}, {"server.data": str(tmp_path / "data")})
    async with open_runtime(config) as runtime:
        assert runtime.operator.settings is not None
        await runtime.operator.settings.change({"server.name": "Club"})
    async with open_runtime(config) as runtime:
        assert runtime.settings.name == "Club"
    with closing(sqlite3.connect(tmp_path / "data" / "metadata.db")) as sql, sql:
        sql.execute("UPDATE stored_settings SET content = x'00'")
    async with open_runtime(config) as runtime:
        assert runtime.settings.name == "Hearth"
        assert runtime.operator.settings is not None
        await runtime.operator.settings.change({"server.name": "Club again"})
        assert runtime.settings.name == "Club again"


async def test_the_checks_run_with_the_settings_of_the_console(server: Server) -> None:
    async with mailbox() as box:
        mail = {"server": "127.0.0.1", "port": box.port, "tls": "none", "sender": "h@example.org"}
        change_settings(server, {f"mail.{key}": value for key, value in mail.items()})
        found = await run_task(server, "doctor")
        change_settings(server, {f"mail.{key}": None for key in mail})
    states = {(item["check"], item["state"]) for item in found}
    assert {("server", "ok"), ("ports", "ok"), ("mail", "ok")} <= states, json.dumps(found)
    assert {item["check"] for item in await run_task(server, "voice")} == {"voice"}
    assert await run_task(server, "check") == await run_task(server, "search") == []
    await run_task(server, "stats")
    assert "disk" in server.admin_call("show_server")["tasks"]["stats"]["value"]


@pytest.mark.parametrize(
    ("kind", "workers"), variants((Server, 1), (SocketActivatedServer, 1), (Server, 2))
)
async def test_a_restart_applies_the_settings_that_wait(
    tmp_path: Path, kind: type[Server], workers: int
) -> None:
    file = tmp_path / "config.toml"
    file.touch()
    server = kind(tmp_path / "data", HEARTH_SERVER_WORKERS=str(workers))
    server.words = ("--config", str(file))
    server.start()
    try:
        change_settings(server, {"voice.upload_kbps": 5000})
        assert server.admin_call("show_server")["machine"]["waiting"] == ["voice.upload_kbps"]
        file.write_text("no settings")
        assert "is not valid TOML" in (await run_task(server, "restart"))[0]["text"]
        file.write_text("")
        server.admin_call("start_task", {"name": "restart"})
        await wait_for_state(server, lambda state: not state["machine"]["waiting"])
        async with aiohttp.request("GET", f"{server.url}/readyz") as response:
            assert response.status == 200
    finally:
        assert server.stop() == 0
        if isinstance(server, SocketActivatedServer):
            server.socket.close()


async def test_a_restored_server_knows_its_destination_and_takes_it_over(tmp_path: Path) -> None:
    first, second = Server(tmp_path / "first").start(), Server(tmp_path / "second")
    first.create_user("ann")
    keys, place = first.admin_call("create_backup_key"), str(tmp_path / "place")
    change_settings(first, {"backups.place": place, "backups.public_keys": [keys["public_key"]]})
    await wait_for_state(first, lambda state: state["machine"]["backups"]["kept"])
    assert first.stop() == 0
    args = "backups", "restore", "--place", place, "--key", "-", "--data", second.data
    assert hearth(*args, stdin=keys["private_key"]).returncode == 0
    second.start()
    await wait_for_state(second, lambda state: len(state["alerts"]) == 2)
    second.admin_call("confirm_data")
    (alert,) = (await wait_for_state(second, lambda state: state["alerts"]))["alerts"]
    assert "--take-over" in alert["remedy"]  # The console shows its button for these words.
    assert await run_task(second, "take_over") == []
    assert second.admin_call("list_alerts")["alerts"] == []
    assert second.stop() == 0

"""A server that nobody has set up makes backups, which the console and the commands use."""

import asyncio
import json
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from hearth.server.backups.schedule import next_due
from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Client, Server
from tests.support.integration.console_restore import Start, start
from tests.support.integration.maintenance import change_settings, run_task, wait_for_state
from tests.support.integration.rollback import good
from tests.support.simulated_time import SimulatedServer

__all__ = ["start"]

HOUR_S, DAY_S = 3600, 86_400
MINUTES = b"ten years of minutes\n" * 5000


@pytest.fixture
def simulated(tmp_path: Path) -> Iterator[SimulatedServer]:
    server = SimulatedServer(tmp_path / "data")
    yield server
    if server.process is not None:
        server.stop()


def night_after(wall: float) -> float:
    return next_due(["03:00"], wall) + 90


async def call(user: Client, method: str, path: str, **more: Any) -> Any:
    """Use a new connection, because the server closes an idle one when time passes."""
    async with aiohttp.ClientSession() as user.session:
        response = await user.call(method, path, **more)
    assert response.status < 300, response.body
    return response.body


async def send_file(user: Client, channel: int | str) -> Any:
    form = aiohttp.FormData({"payload_json": json.dumps({"content": "the file"})})
    form.add_field("files[0]", MINUTES, filename="minutes.txt")
    return await call(user, "POST", f"/channels/{channel}/messages", data=form)


async def read_file(user: Client, channel: int | str) -> bytes:
    [message] = await call(user, "GET", f"/channels/{channel}/messages?limit=1")
    async with aiohttp.ClientSession() as http, http.get(message["attachments"][0]["url"]) as got:
        return await got.read()


def local_backups(state: Any) -> list[Any]:
    return state["machine"]["backups"]["local"]


def names(server: Server) -> list[str]:
    return [backup["name"] for backup in local_backups(server.admin_call("show_server"))]


def alerts(server: Server) -> list[str]:
    return [alert["key"] for alert in server.admin_call("list_alerts")["alerts"]]


async def wait_for_backup(server: Server, number: int) -> Any:
    """Return a backup once it has been tested."""

    def is_done(state: Any) -> bool:
        newest = local_backups(state)[-1:]
        is_idle = not state["machine"]["backups"]["running"]
        return is_idle and any(backup["name"].endswith(f".{number}") for backup in newest)

    return local_backups(await wait_for_state(server, is_done))[-1]


def files_with(data: Path, text: bytes) -> list[Path]:
    return [path for path in data.rglob("*") if path.is_file() and text in path.read_bytes()]


async def test_the_console_restores_a_channel_from_a_backup_that_nobody_set_up(
    simulated: SimulatedServer,
) -> None:
    # The restart for the restore has the real clock, so this night must be over by then.
    night = night_after(time.time() - 2 * DAY_S)
    server = simulated.boot(night - 9 * HOUR_S)
    ann, bob = server.create_user("ann", PASSWORD), server.create_user("bob")
    server.admin_call("add_operator", {"user": "ann"})
    guild, _ = server.guild("Den", "ann")
    server.join(guild, "bob")
    channel = (await call(ann, "POST", f"/guilds/{guild}/channels", json={"name": "board"}))["id"]
    await call(bob, "POST", f"/channels/{channel}/messages", json={"content": "Any minutes?"})
    await send_file(ann, channel)
    await server.run_until(night - HOUR_S)
    assert (names(server), alerts(server)) == ([], [])

    await server.run_until(night)
    backup = await wait_for_backup(server, 1)
    assert backup["tested_at"]
    assert (backup["faults"], backup["files"]) == ([], 1)
    assert alerts(server) == ["backup-offsite"]
    assert len({path.stat().st_ino for path in files_with(server.data, MINUTES)}) == 1
    assert not [path for path in server.data.glob("backups/**/*") if path.stat().st_mode & 0o077]
    await call(ann, "DELETE", f"/channels/{channel}")
    server.admin_call("erase_deleted_as_operator", {"guild": "Den"})

    proof = (await call(ann, "POST", "/console/proof", json={"password": PASSWORD}))["proof"]

    async def console(name: str, **arguments: Any) -> None:
        headers = {"X-Hearth-Proof": proof}
        body = {"arguments": arguments}
        await call(ann, "POST", f"/console/calls/{name}", json=body, headers=headers)

    await console("change_server_settings", values={"backups.external": True})
    await console("start_recovery", step="prepare", backup=backup["name"])
    state = await wait_for_state(server, lambda state: state["tasks"]["prepare"]["ended_at"])
    assert state["tasks"]["prepare"]["findings"] == []
    preparation = state["machine"]["recovery"]["prepared"]["id"]
    await console("start_recovery", step="restore", backup=backup["name"], preparation=preparation)
    state = await wait_for_state(server, lambda state: state["machine"]["recovery"]["last"])

    history = await call(bob, "GET", f"/channels/{channel}/messages")
    assert [message["content"] for message in history] == ["the file", "Any minutes?"]
    assert await read_file(bob, channel) == MINUTES
    assert names(server) == [backup["name"]]
    assert not [*server.data.glob("upgrades/*/backups")]
    assert state["machine"]["backups"]["external"]
    assert len({path.stat().st_ino for path in files_with(server.data, MINUTES)}) == 1


async def test_backups_follow_the_undo_period(simulated: SimulatedServer) -> None:
    night = night_after(time.time())
    server = simulated.boot(night - HOUR_S)
    server.create_user("ann")
    for number in (1, 2, 3):
        await server.run_until(night)
        await wait_for_backup(server, number)
        last_night, night = night, night_after(night)

    # A shorter period deletes nothing for a day.
    change_settings(server, {"moderation.keep_deleted_hours": 30})
    await server.run_until(last_night + HOUR_S)
    await server.run_until(night)
    await wait_for_backup(server, 4)
    assert len(names(server)) == 4
    for hours in (2, 3):
        await server.run_until(night + hours * HOUR_S)
    await wait_for_state(server, lambda state: len(local_backups(state)) == 2)

    # A machine that was off for a month backs up by day, and then keeps nothing older.
    server.stop()
    noon = night + 30 * DAY_S + 9 * HOUR_S
    server.boot(noon)
    await server.run_until(noon + 90)
    assert [(await wait_for_backup(server, 5))["name"]] == names(server)


async def test_the_alert_stays_until_the_operator_has_other_backups(
    simulated: SimulatedServer, tmp_path: Path
) -> None:
    night = night_after(time.time())
    simulated.env["HEARTH_BACKUPS_LOCAL"] = "false"
    server = simulated.boot(night - HOUR_S)
    server.create_user("ann")
    key = server.admin_call("create_backup_key")["public_key"]
    change_settings(server, {"backups.public_keys": [key], "backups.place": str(tmp_path / "near")})
    await wait_for_state(server, lambda state: state["machine"]["backups"]["kept"])
    for minutes in (0, 2, 4):  # Neither a destination on the same disk nor a dismissal ends it.
        server.admin_call("delete_alert", {"key": "backup-offsite"})
        await server.run_until(night + minutes * 60)
    await wait_for_state(server, lambda state: state["alerts"])
    assert (alerts(server), names(server)) == (["backup-offsite"], [])
    good(await asyncio.to_thread(hearth, "backups", "--data", server.data, "external"))
    assert alerts(server) == []
    await server.run_until(night + HOUR_S)
    assert alerts(server) == []


async def test_an_operator_erases_a_message_from_the_backups(start: Start) -> None:
    server = start("data")
    bob = server.create_user("bob")
    server.create_user("ann")
    guild, channel = server.guild("Den", "ann")
    server.join(guild, "bob")
    await call(bob, "POST", f"/channels/{channel}/messages", json={"content": "needle"})
    assert await run_task(server, "backup") == []
    admin = "admin", "--data", server.data
    assert "--delete-backups" in good(hearth(*admin, "user", "delete", "bob", "--purge", "--yes"))
    assert f"may remain in {server.data}/backups/local" in good(hearth(*admin, "compact"))
    assert files_with(server.data, b"needle")
    assert "may remain" not in good(hearth(*admin, "compact", "--delete-backups"))
    assert not files_with(server.data, b"needle")
    await run_task(server, "backup")
    assert await run_task(server, "delete_backups") == []
    assert names(server) == []


async def test_the_commands_repair_and_restore_without_a_key(start: Start, tmp_path: Path) -> None:
    server = start("data")
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    await send_file(ann, channel)
    server.stop()
    backups = "backups", "--data", server.data
    assert "no local backup yet" in hearth(*backups, "list").stderr
    for _ in range(2):
        assert "All is well" in good(hearth(*backups, "run"))
    first, second = (line.split()[0] for line in good(hearth(*backups, "list")).splitlines())

    # The repair passes over a backup that is damaged itself.
    (server.data / "backups" / second / "metadata.db").write_bytes(b"damaged")
    next(server.data.glob("blobs/??/??/*")).unlink()
    assert f"Backup used: {first}" in good(hearth("admin", "--data", server.data, "repair"))

    old = server.data.rename(tmp_path / "old")
    assert "needs --key" in hearth(*backups, "restore").stderr
    assert "There is no backup" in hearth(*backups, "restore", "../x", "--newer", old).stderr
    assert f"Restored backup {first}" in good(hearth(*backups, "restore", first, "--newer", old))
    server.start()
    assert await read_file(ann, channel) == MINUTES
    assert names(server) == [first, second]

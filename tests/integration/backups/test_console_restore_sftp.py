"""Restores in the console from an SFTP server."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from tests.support import earlier_versions
from tests.support.earlier_versions import FILES, TEXTS, history
from tests.support.integration.console_restore import (
    Start,
    back_up,
    confirmation,
    files_in,
    logged,
    people,
    run_restarting_step,
    start,
    step,
)
from tests.support.integration.maintenance import run_task, wait_for_state
from tests.support.integration.sftp_restore import PASSWORD, typed
from tests.support.services.sftp import SftpServer

__all__ = ["start"]


@pytest.fixture
async def sftp(tmp_path: Path) -> AsyncIterator[SftpServer]:
    async with SftpServer(tmp_path / "home") as server:
        server.password = PASSWORD
        yield server


async def test_a_new_machine_restores_with_a_typed_password(sftp: SftpServer, start: Start) -> None:
    lost, place = start("lost"), typed(sftp)
    lived = await earlier_versions.populate(lost)
    first = await back_up(lost, place)
    assert lost.stop() == 0
    before = files_in(sftp.home)

    server = start("new", HEARTH_SERVER_WORKERS="2")
    server.create_user("newcomer")
    wrong = place | {"backups.sftp_password": "wrong"}
    assert "rejected the login for user" in await step(server, "find", place=wrong)
    unknown = {name: value for name, value in place.items() if name != "backups.sftp_host_keys"}
    assert place["backups.sftp_host_keys"][0] in await step(server, "find", place=unknown)
    assert await step(server, "find", place=place) == ""
    found = server.admin_call("show_server")["tasks"]["find"]["value"]
    assert [item["name"] for item in found] == [first["backup"]]

    assert "127.0.0.1" in await step(server, "prepare", **first, place=wrong)
    assert not any(server.data.glob("restore*"))
    sftp.cuts = [300]  # The fetch reconnects.
    assert await step(server, "prepare", **first, place=place) == ""
    await run_restarting_step(server, "restore", **confirmation(server))
    assert await history(server, lived) == [*TEXTS, *FILES]
    await wait_for_state(server, lambda state: "--take-over" in str(state["alerts"]))
    assert files_in(sftp.home) == before
    assert await run_task(server, "take_over") == []
    assert len(server.admin_call("show_server")["machine"]["backups"]["kept"]) == 2
    assert not any(PASSWORD in item for item in (*logged(server), server.log.read_text()))


async def test_a_server_restores_with_the_ssh_key_of_its_settings(
    sftp: SftpServer, start: Start
) -> None:
    settings = sftp.settings()
    sftp.password = None
    server = start("data")
    await earlier_versions.populate(server)
    server.admin_call("add_operator", {"user": "ann"})
    keys = server.admin_call("create_backup_key")
    assert server.stop() == 0
    server = start(
        "data",
        HEARTH_BACKUPS_PLACE=settings["place"],
        HEARTH_BACKUPS_SFTP_KEY=str(settings["sftp_key"]),
        HEARTH_BACKUPS_SFTP_HOST_KEYS=settings["sftp_host_keys"][0],
        HEARTH_BACKUPS_PUBLIC_KEYS=keys["public_key"],
    )
    state = await wait_for_state(server, lambda state: state["machine"]["backups"]["kept"])
    first = {"backup": state["machine"]["backups"]["kept"][0]["name"], "key": keys["private_key"]}
    server.create_user("bob")
    assert await step(server, "prepare", **first) == ""
    await run_restarting_step(server, "restore", **confirmation(server))
    assert "bob" not in people(server.data)
    assert await run_task(server, "backup") == []

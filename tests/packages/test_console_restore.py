"""The single executable restores a backup from the console, in an empty root directory."""

from pathlib import Path

import pytest

from tests import earlier
from tests.doors.maintenance import task
from tests.doors.test_recovery import back_up, confirmation, go_back, step
from tests.doors.test_recovery_sftp import PASSWORD, typed
from tests.earlier import FILES, TEXTS, history
from tests.harness import own_port
from tests.packages.roots import Release, Root
from tests.packages.test_forms import executable
from tests.sftp_server import SftpServer


@pytest.mark.slow
@pytest.mark.parametrize(("workers", "kind"), [("1", "folder"), ("2", "sftp")])
async def test_the_executable_restores_and_starts_itself_anew(
    release: Release, place: Path, workers: str, kind: str
) -> None:
    server = executable(release, Root(place / "root"))
    server.root.variables |= {
        "HEARTH_HTTP_LISTEN": f"127.0.0.1:{own_port()}",
        "HEARTH_PREVIEWS_ENABLED": "false",
        "HEARTH_SERVER_WORKERS": workers,
    }
    async with SftpServer(place / "home") as sftp:
        sftp.password = PASSWORD
        server.start()
        try:
            lived = await earlier.live(server)
            first = await back_up(server, typed(sftp) if kind == "sftp" else Path("/place"))
            server.person("bob")
            assert await step(server, "prepare", **first) == ""
            state = await go_back(server, "restore", **confirmation(server))
            assert state["machine"]["recovery"]["last"]["failure"] == ""
            assert "bob" not in str(server.operate("list_users", {}))
            assert await history(server, lived) == [*TEXTS, *FILES]
            assert await task(server, "check") == await task(server, "backup_test") == []
            assert await step(server, "delete_kept") == ""
        finally:
            status = server.stop()
    assert status == 0
    assert "Traceback" not in server.log.read_text()

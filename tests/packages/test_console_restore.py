"""The single executable restores a backup from the console, in an empty root directory."""

from pathlib import Path

import pytest

from tests.packages.chroot import Chroot, Release
from tests.support import earlier_versions
from tests.support.earlier_versions import FILES, TEXTS, history
from tests.support.harness import reserve_port
from tests.support.integration.console_restore import (
    back_up,
    confirmation,
    run_restarting_step,
    step,
)
from tests.support.integration.maintenance import run_task
from tests.support.integration.sftp_restore import PASSWORD, typed
from tests.support.packages.formats import executable
from tests.support.services.sftp import SftpServer
from tests.support.variants import variants


@pytest.mark.parametrize(("workers", "kind"), variants(("1", "folder"), ("2", "sftp")))
async def test_the_executable_restores_and_starts_itself_anew(
    release: Release, place: Path, workers: str, kind: str
) -> None:
    server = executable(release, Chroot(place / "root"))
    server.root.variables |= {
        "HEARTH_HTTP_LISTEN": f"127.0.0.1:{reserve_port()}",
        "HEARTH_PREVIEWS_ENABLED": "false",
        "HEARTH_SERVER_WORKERS": workers,
    }
    async with SftpServer(place / "home") as sftp:
        sftp.password = PASSWORD
        server.start()
        try:
            lived = await earlier_versions.populate(server)
            first = await back_up(server, typed(sftp) if kind == "sftp" else Path("/place"))
            server.create_user("bob")
            assert await step(server, "prepare", **first) == ""
            state = await run_restarting_step(server, "restore", **confirmation(server))
            assert state["machine"]["recovery"]["last"]["failure"] == ""
            assert "bob" not in str(server.admin_call("list_users", {}))
            assert await history(server, lived) == [*TEXTS, *FILES]
            assert await run_task(server, "check") == await run_task(server, "backup_test") == []
            assert await step(server, "delete_kept") == ""
        finally:
            status = server.stop()
    assert status == 0
    assert "Traceback" not in server.log.read_text()

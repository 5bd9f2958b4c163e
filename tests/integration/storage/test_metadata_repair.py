"""A real server on damaged metadata, before and after a repair."""

import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from functools import partial
from pathlib import Path

import aiohttp
import pytest

from hearth.server.storage.damaged_start import EXIT_NEEDS_REPAIR
from hearth.store.repair.metadata import repair_metadata
from hearth.store.suspicion import SUSPICION_FILE
from tests.support.cli import hearth
from tests.support.damaged_metadata import DamagedData
from tests.support.file_damage import PAGE_BYTES
from tests.support.fork_server import override_constants
from tests.support.harness import Server, poll_until
from tests.support.variants import variants


async def test_an_owner_learns_of_the_locks_and_lifts_them(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    bob = server.create_user("bob")
    guild, channel = server.guild("Den", "ann")
    server.join(guild, "bob")
    messages = f"/channels/{channel}/messages"
    assert (await bob.post(messages, {"content": "before"})).status == 200
    assert server.stop() == 0
    data = DamagedData(server.data / "metadata.db", tmp_path / "copy")
    for table in ("users", "guilds", "channels", "roles", "members"):
        data.destroy(table, keeps_witnesses=True)
    shutil.copy(data.path, server.data)
    refused = hearth("serve", "--data", server.data, "--listen", "127.0.0.1:0")
    assert refused.returncode == EXIT_NEEDS_REPAIR
    assert "hearth admin repair" in refused.stderr
    assert "Traceback" not in refused.stderr

    data.repair()
    shutil.copy(data.path, server.data)
    server.start()
    try:
        assert (await bob.get(messages)).status == 403

        async def is_mentioned() -> bool:
            return f"<@{ann.id}>" in (await ann.get(messages)).body[0]["content"]

        await poll_until(is_mentioned)
        assert "may have been deleted" in (await ann.get(messages)).body[0]["content"]
        entries = (await ann.get(f"/guilds/{guild}/audit-logs")).body["audit_log_entries"]
        assert any("can only read: 2 (ann, bob)" in entry.get("reason", "") for entry in entries)
        alerts = server.admin_call("list_alerts")["alerts"]
        assert "repair-locks" in [alert["key"] for alert in alerts]

        for reply in (
            await ann.patch(f"/guilds/{guild}/roles/{guild}", {"permissions": "68608"}),
            await ann.delete(f"/channels/{channel}/permissions/{guild}"),
            await ann.post(f"/guilds/{guild}/raid-queue", {"action": "admit"}),
            await ann.put(f"/guilds/{guild}/incident-actions", {"invites_disabled_until": None}),
            await bob.post(messages, {"content": "after"}),
        ):
            assert reply.status < 300, reply.body
        assert "before" in [message["content"] for message in (await bob.get(messages)).body]
    finally:
        await ann.close()
        await bob.close()
        assert server.stop() == 0


async def test_a_backup_brings_back_only_the_files_of_existing_messages(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    try:
        messages = f"/channels/{server.guild('Den', 'ann')[1]}/messages"
        sent = []
        for name in ("deleted", "kept"):
            form = aiohttp.FormData()
            form.add_field("files[0]", name.encode(), filename=name)
            sent.append((await ann.call("POST", messages, data=form)).body)
        server.admin_call("create_backup", {"directory": str(tmp_path / "backup")})
        await ann.delete(f"{messages}/{sent[0]['id']}")
        server.admin_call("compact_storage", {})  # The journal's consumers catch up.
        assert server.stop() == 0
        data = DamagedData(server.data / "metadata.db", tmp_path / "copy")
        data.backup = tmp_path / "backup"
        data.destroy("attachments", keeps_witnesses=False)
        assert "removes the deleted ones: 2" in "".join(data.repair(with_backup=True).lines)
        shutil.copy(data.path, server.data)
        assert server.start().stop() == 0
        shutil.copy(server.data / "metadata.db", data.path)
        assert data.sql("SELECT filename FROM attachments") == ["kept"]
    finally:
        await ann.close()
        if server.process is not None:
            server.kill()


@pytest.mark.parametrize("starts_between", [False, True])
def test_an_interrupted_repair_reports_its_losses_later(
    tmp_path: Path, starts_between: bool
) -> None:
    server = Server(tmp_path / "data").start()
    server.create_user("ann")
    assert server.stop() == 0
    data = DamagedData(server.data / "metadata.db", tmp_path / "copy")
    data.destroy("tokens", keeps_witnesses=True)
    shutil.copy(data.path, server.data)
    # The command ends after this step if it is killed, or has a question about the messages.
    report = repair_metadata(
        server.data, None, data.originals, dry_run=False, progress=lambda share: None
    )
    repair = partial(hearth, "admin", "--data", server.data, "repair")
    if starts_between:
        assert server.start().stop() == 0
    else:
        assert repair("--dry-run").returncode == 3
        done = repair()
        assert done.returncode == 3
        assert report.lines[1] in done.stdout
    assert "Nothing is damaged" in repair().stdout


def flip_in_place(server: Server, copy: Path, table: str, needle: bytes) -> None:
    """Flip a bit in a table of one page, without replacing the file."""
    data = DamagedData(server.data / "metadata.db", copy)
    data.flip(table, needle, bit=8)
    offset = (data.pages(table)[0] - 1) * PAGE_BYTES
    with (server.data / "metadata.db").open("r+b") as file:
        file.seek(offset)
        file.write(data.path.read_bytes()[offset : offset + PAGE_BYTES])


def run_sql(server: Server, statement: str) -> None:
    with closing(sqlite3.connect(server.data / "metadata.db", isolation_level=None)) as sql:
        sql.execute(statement)


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_the_daily_check_reports_a_flipped_permission(tmp_path: Path, workers: str) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    try:
        guild, channel = server.guild("Den", "ann")
        assert server.stop() == 0
        run_sql(server, f"UPDATE roles SET permissions = 0x12345670 WHERE id = {guild}")
        flip_in_place(server, tmp_path / "copy", "roles", bytes.fromhex("12345670"))
        server.env["HEARTH_SERVER_WORKERS"] = workers
        server.env |= override_constants({"hearth.server.storage.integrity.MIN_UPTIME_S": 0})
        os.utime(server.data / SUSPICION_FILE, (0, 0))  # The last check was long ago.
        server.start()

        async def is_alerted() -> bool:
            return "damaged-rule" in str(server.admin_call("list_alerts"))

        await poll_until(is_alerted)
        assert (await ann.post(f"/channels/{channel}/messages", {"content": "up"})).status == 200
        keys = {alert["key"] for alert in server.admin_call("list_alerts")["alerts"]}
        assert not keys & {"damage", "database"}
        assert server.stop() == 0
        done = hearth("admin", "--data", server.data, "repair")
        assert done.returncode == 3
        assert "lost messages" not in done.stdout
        assert server.start().admin_call("check_storage")["faults"] == []
    finally:
        await ann.close()
        if server.process is not None:
            server.kill()


@pytest.mark.parametrize("workers", variants("1", "2"))
def test_the_image_waits_for_a_repair_instead_of_exiting(tmp_path: Path, workers: str) -> None:
    server = Server(tmp_path / "data").start()
    assert server.stop() == 0
    data = DamagedData(server.data / "metadata.db", tmp_path / "copy")
    data.blank(*data.pages("stored_settings"))
    shutil.copy(data.path, server.data)
    program = (
        "from hearth.util import containers; containers.IMAGE_MARKER_FILE = '/';"
        "import runpy; runpy.run_module('hearth', run_name='__main__')"
    )
    command = [sys.executable, "-c", program, "serve", "--data", server.data]
    env = os.environ | server.env | {"HEARTH_SERVER_WORKERS": workers}
    command += ["--listen", "127.0.0.1:0"]
    process = subprocess.Popen(command, stderr=subprocess.PIPE, env=env, text=True)
    try:
        assert any("not serving until you run" in line for line in process.stderr)
        assert hearth("admin", "--data", server.data, "repair").returncode in (0, 3)
        assert process.poll() is None
        process.terminate()
        assert process.wait(30) == EXIT_NEEDS_REPAIR
    finally:
        process.kill()
        process.communicate()

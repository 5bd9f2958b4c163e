"""A real server on damaged metadata, before and after a repair."""

import shutil
from pathlib import Path

import aiohttp
import pytest

from hearth.server.storage.integrity import EXIT_ALTERED_RULE
from hearth.store.suspicion import clear_suspicion
from tests.support.cli import hearth
from tests.support.damaged_metadata import DamagedData
from tests.support.file_damage import PAGE_BYTES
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
    assert refused.returncode == 1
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


@pytest.mark.parametrize("workers", variants("1", "2"))
def test_a_flipped_permission_stops_the_server_until_a_repair(tmp_path: Path, workers: str) -> None:
    server = Server(tmp_path / "data").start()
    try:
        server.create_user("ann")
        server.guild("Den", "ann")
        assert server.stop() == 0
        data = DamagedData(server.data / "metadata.db", tmp_path / "copy")
        data.sql("UPDATE roles SET permissions = 0x12345670")
        shutil.copy(data.path, server.data)
        server.env["HEARTH_SERVER_WORKERS"] = workers
        server.start()
        data.flip("roles", bytes.fromhex("12345670"), bit=8)
        offset = (data.pages("roles")[0] - 1) * PAGE_BYTES
        with (server.data / "metadata.db").open("r+b") as file:
            file.seek(offset)
            file.write(data.path.read_bytes()[offset : offset + PAGE_BYTES])
        hearth("admin", "--data", server.data, "check")
        assert server.process.wait(60) == EXIT_ALTERED_RULE
        server.kill()
        assert (
            "Hearth has stopped" in hearth("admin", "--data", server.data, "alert", "list").stdout
        )
        clear_suspicion(server.data)  # A start finds the damage by itself.
        options = "--data", server.data, "--listen", "127.0.0.1:0"
        refused = hearth("serve", *options, HEARTH_SERVER_WORKERS=workers)
        assert (refused.returncode, refused.stdout) == (EXIT_ALTERED_RULE, "")
        assert "wrong people" in refused.stderr
        assert hearth("admin", "--data", server.data, "repair").returncode == 3
        assert server.start().admin_call("check_storage")["faults"] == []
    finally:
        if server.process is not None:
            server.kill()

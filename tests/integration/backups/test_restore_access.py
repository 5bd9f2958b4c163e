"""A restore or rollback lets nobody back in, and shows nothing that an author has taken back."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import aiohttp
import msgspec
import pytest

from hearth.core.backups.manifest import CHECKSUM_FILE, MANIFEST_FILE, METADATA_FILE
from hearth.store.backups.restore import read_manifest
from hearth.store.filesystem import digest_file
from tests.support.cli import hearth
from tests.support.harness import Client, Server, wait_until
from tests.support.integration.console_restore import (
    Start,
    back_up,
    confirmation,
    run_restarting_step,
    start,
    step,
)
from tests.support.integration.rollback import good
from tests.support.integration.self_upgrade import MIGRATION, Machine

__all__ = ["start"]


class Scene:
    """A community with a message and its file, before and after the backup."""

    async def prepare(self, server: Server) -> None:
        self.ann, self.bob = server.create_user("ann"), server.create_user("bob")
        self.guild, channel = server.guild("Den", "ann")
        server.join(self.guild, "bob")
        server.admin_call("change_server_settings", {"values": {"registration.mode": "open"}})
        self.messages = f"/channels/{channel}/messages"
        form = aiohttp.FormData({"payload_json": json.dumps({"content": "my number is 555"})})
        form.add_field("files[0]", b"private", filename="id.txt")
        self.edited = (await self.ann.call("POST", self.messages, data=form)).body
        self.moderated = (await self.bob.post(self.messages, {"content": "at 12 Elm St"})).body
        await self.ann.close()
        await self.bob.close()

    def connect(self, server: Server) -> list[Client]:
        return [Client(server, old.id, old.token, name=old.name) for old in (self.ann, self.bob)]

    async def change(self, server: Server) -> None:
        ann, bob = self.connect(server)
        edit = {"content": "ask me", "attachments": []}
        await ann.patch(f"{self.messages}/{self.edited['id']}", edit)
        await bob.patch(f"{self.messages}/{self.moderated['id']}", {"content": "at home"})
        await ann.delete(f"{self.messages}/{self.moderated['id']}")
        await ann.put(f"/guilds/{self.guild}/bans/{self.bob.id}", {})
        server.admin_call("change_server_settings", {"values": {"registration.mode": "invite"}})
        await ann.close()
        await bob.close()

    async def check(self, server: Server) -> None:
        ann, bob = self.connect(server)
        page = [each for each in (await ann.get(self.messages)).body if each["type"] == 0]
        assert [(each["content"], each["attachments"]) for each in page] == [
            ("at home", []),
            ("ask me", []),
        ]
        path = "/" + self.edited["attachments"][0]["url"].split("/", 3)[3]
        async with aiohttp.ClientSession() as session, session.get(server.url + path) as response:
            assert response.status == 404
        assert (await bob.get(self.messages)).status in (403, 404)
        assert registration(server) == "invite"
        listed = good(hearth("admin", "--data", server.data, "restriction", "list"))
        assert "ban bob in Den" in listed
        assert "Lifted: 2." in good(
            hearth("admin", "--data", server.data, "restriction", "lift", "--yes")
        )
        assert (await bob.get(self.messages)).status == 200
        assert registration(server) == "open"
        await ann.close()
        await bob.close()


def registration(server: Server) -> str:
    return server.admin_call("show_server_settings")["settings"]["registration.mode"]["value"]


async def test_in_the_console(start: Start, tmp_path: Path) -> None:
    server, scene = start("data"), Scene()
    await scene.prepare(server)
    backup = await back_up(server, tmp_path / "place")
    await scene.change(server)
    await step(server, "prepare", **backup)
    await run_restarting_step(server, "restore", **confirmation(server))
    await scene.check(server)


@pytest.mark.parametrize("has_table", [True, False])
async def test_on_the_command_line(start: Start, tmp_path: Path, has_table: bool) -> None:
    server, scene = start("data"), Scene()
    await scene.prepare(server)
    good(hearth("admin", "--data", server.data, "backup", tmp_path / "backup"))
    await scene.change(server)
    server.stop()
    if not has_table:
        drop_table(tmp_path / "backup")
    arguments = "restore", tmp_path / "backup", "--newer", server.data
    assert "bans (bob in Den)" in good(hearth("admin", "--data", tmp_path / "new", *arguments))
    restored = start("new")
    await wait_until(lambda: restored.admin_call("list_kept_restrictions", {})["counts"])
    await scene.check(restored)


def drop_table(backup: Path) -> None:
    """Make a backup look like that of a version without the list."""
    with closing(sqlite3.connect(backup / METADATA_FILE)) as sql:
        sql.executescript(
            "DROP TABLE kept_restrictions;"
            "DELETE FROM _sqlite_migrations WHERE name LIKE '%kept_restrictions'"
        )
    manifest = read_manifest(backup)
    manifest.files[METADATA_FILE] = digest_file(backup / METADATA_FILE)
    (backup / MANIFEST_FILE).write_bytes(msgspec.json.encode(manifest))
    checksum = digest_file(backup / MANIFEST_FILE).sha256
    (backup / CHECKSUM_FILE).write_text(f"{checksum}  {MANIFEST_FILE}\n")


async def test_in_a_rollback(tmp_path: Path) -> None:
    machine, scene = Machine(tmp_path), Scene()
    server = machine.serve(Server(machine.data))
    await scene.prepare(server)
    server.stop()
    good(machine.run("upgrade", machine.release("9.0.0", MIGRATION)))
    server = machine.serve(Server(machine.data))
    await scene.change(server)
    server.stop()
    assert "bans (bob in Den)" in good(machine.run("rollback", "--yes"))
    server = machine.serve(Server(machine.data))
    try:
        await scene.check(server)
    finally:
        server.stop()

"""Exports of a community on real servers: the download, the command, a crash, and the import."""

import io
import json
import zipfile
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from tests.command import hearth
from tests.harness import Client, Server, until_yes

PASSWORD = "correct horse"


async def exported(owner: Client, server: Server, guild: int) -> bytes:
    """Wait for the export of a guild, and download it without a token."""
    shown: Any = None

    async def is_written() -> bool:
        nonlocal shown
        shown = (await owner.get(f"/guilds/{guild}/export")).body
        return shown["status"] != "running"

    await until_yes(is_written)
    async with aiohttp.ClientSession() as http, http.get(server.url + shown["download_url"]) as got:
        assert got.headers["Content-Disposition"] == f'attachment; filename="community-{guild}.zip"'
        return await got.read()


@pytest.mark.soak
async def test_a_community_moves_to_another_server(tmp_path: Path) -> None:
    old = Server(tmp_path / "old", HEARTH_SERVER_WORKERS="2").start()
    ann = old.person("ann", PASSWORD)
    guild, channel = old.guild("Den", "ann")
    form = aiohttp.FormData({"payload_json": json.dumps({"content": "Minutes ä"})})
    form.add_field("files[0]", b"of the meeting", filename="minutes.txt")
    assert (await ann.call("POST", f"/channels/{channel}/messages", data=form)).status == 200
    assert (await ann.post(f"/guilds/{guild}/export", {"password": PASSWORD})).status == 200
    old.kill()
    await ann.close()
    old.start()
    with zipfile.ZipFile(io.BytesIO(await exported(ann, old, guild))) as archive:
        assert "Minutes ä" in archive.read(f"messages/{channel}.jsonl").decode()
    file = tmp_path / "den.zip"
    assert hearth("admin", "--data", old.data, "guild", "export", "Den", file).returncode == 0
    assert hearth("admin", "--data", old.data, "guild", "export", "Den", file).returncode == 1
    await ann.close()
    assert old.stop() == 0

    new = Server(tmp_path / "new", HEARTH_SERVER_WORKERS="2").start()
    bob = new.person("bob")
    checked = hearth("admin", "--data", new.data, "import", "check", file, "--json")
    id = json.loads(checked.stdout)["id"]
    started = hearth("admin", "--data", new.data, "import", "start", id, "--owner", "bob")
    assert started.returncode == 0, started
    message = (await bob.get(f"/channels/{channel}/messages")).body[0]
    assert (message["content"], message["author"]["username"]) == ("Minutes ä", "ann")
    async with aiohttp.ClientSession() as http, http.get(message["attachments"][0]["url"]) as got:
        assert await got.read() == b"of the meeting"
    assert new.operate("check_storage")["faults"] == []
    await bob.close()
    assert new.stop() == 0

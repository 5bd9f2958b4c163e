"""Exports of a community on real servers: the download, the command, a crash, and the import."""

import io
import json
import re
import zipfile
from pathlib import Path

import aiohttp
import pytest

from tests.support.actions.exports import GOLDEN
from tests.support.cli import hearth
from tests.support.harness import Server
from tests.support.integration.imports import exported, start_import, wait_for_import
from tests.support.samples.dce_export import write_export
from tests.support.services import cassandra, postgres

PASSWORD = "correct horse"


async def test_a_community_moves_to_another_server(tmp_path: Path) -> None:
    old = Server(tmp_path / "old", HEARTH_SERVER_WORKERS="2").start()
    ann = old.create_user("ann", PASSWORD)
    guild, channel = old.guild("Den", "ann")
    form = aiohttp.FormData({"payload_json": json.dumps({"content": "Minutes ä"})})
    form.add_field("files[0]", b"of the meeting", filename="minutes.txt")
    first = (await ann.post(f"/guilds/{guild}/channels", {"name": "first"})).body["id"]
    sent_id = (await ann.call("POST", f"/channels/{first}/messages", data=form)).body["id"]
    move = {"channel_id": str(channel), "messages": [sent_id]}
    assert (await ann.post(f"/channels/{first}/messages/move", move)).status == 200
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
    bob = new.create_user("bob")
    checked = hearth("admin", "--data", new.data, "import", "check", file, "--json")
    id = json.loads(checked.stdout)["id"]
    started = hearth("admin", "--data", new.data, "import", "start", id, "--owner", "bob")
    assert started.returncode == 0, started
    message = (await bob.get(f"/channels/{channel}/messages")).body[0]
    assert (message["content"], message["author"]["username"]) == ("Minutes ä", "ann")
    (notice,) = (await bob.get(f"/channels/{first}/messages")).body
    found = await bob.get(f"/guilds/{guild}/moved-messages/{notice['moved']['message_id']}")
    assert found.body["message"]["channel_id"] == str(channel)
    async with aiohttp.ClientSession() as http, http.get(message["attachments"][0]["url"]) as got:
        assert await got.read() == b"of the meeting"
    assert new.admin_call("check_storage")["faults"] == []
    await bob.close()
    assert new.stop() == 0


def aged(path: Path) -> Path:
    """Write the golden export, four years older. The clock that wrote it was ahead of ours."""

    def older(data: bytes) -> bytes:
        shift = 1461 * 86_400_000 << 22
        data = re.sub(rb"\b1[0-9]{18}\b", lambda id: b"%d" % (int(id[0]) - shift), data)
        return data.replace(b'"2027-', b'"2023-')

    with zipfile.ZipFile(GOLDEN) as golden, zipfile.ZipFile(path, "w") as archive:
        for name in golden.namelist():
            data = golden.read(name)
            archive.writestr(
                older(name.encode()).decode(), older(data) if ".json" in name else data
            )
    return path


def passed_through(folder: Path, sources: list[Path], **storage: str) -> list[dict[str, bytes]]:
    """Import each source into a new server, and return the files of its export."""
    server, found = Server(folder, **storage).start(), []
    try:
        server.create_user("dan")
        for source in sources:
            run = wait_for_import(server, start_import(server, source, "dan"), "done")
            path = server.admin_call("export_guild", {"guild": run["guild_id"]})["path"]
            with zipfile.ZipFile(path) as archive:
                files = {name: archive.read(name) for name in archive.namelist()}
            # These files have the time and the owner of this server.
            del files["manifest.json"], files["members.jsonl"]
            files["guild.json"] = files["guild.json"].replace(run["owner_id"].encode(), b"")
            lines = (data.count(b"\n") for name, data in files.items() if "messages/" in name)
            assert sum(lines) == run["done"]["messages"] > 0
            found.append(files)
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        server.kill()
    assert "Traceback" not in server.log.read_text()
    return found


@pytest.mark.timeout(600)
def test_postgres_and_cassandra_convert_and_export_alike(tmp_path: Path) -> None:
    write_export(tmp_path / "export", 500, channels=2, people=5, file_every=100)
    sources = [aged(tmp_path / "old.zip"), tmp_path / "export"]
    storage = {
        "HEARTH_STORAGE_METADATA": postgres.server().create(),
        "HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace(),
    }
    large = passed_through(tmp_path / "large", sources, **storage)
    assert large == passed_through(tmp_path / "local", sources)

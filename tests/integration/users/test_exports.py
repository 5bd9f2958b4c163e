"""Data exports on a real server: download, command line, and crashes."""

import asyncio
import io
import json
import zipfile
from pathlib import Path
from typing import Any

import aiohttp

from tests.support.cli import hearth
from tests.support.harness import Client, Server, wait_until
from tests.support.integration.guilds import GuildEnv


async def finished(client: Client) -> Any:
    """Wait until the caller's export is finished, and return it."""
    while True:
        response = await client.get("/users/@me/harvest")
        if response.status == 200 and response.body["status"] != 0:
            return response.body


async def fetch(server: Server, url: str, token: str) -> tuple[int, Any, bytes]:
    """Download a path from the server."""
    async with (
        aiohttp.ClientSession() as http,
        http.get(f"{server.url}{url}", headers={"Authorization": token}) as response,
    ):
        return response.status, response.headers, await response.read()


def messages(data: bytes | Path) -> list[str]:
    """Return the texts of all messages in an export, after checking that the file is complete."""
    with zipfile.ZipFile(io.BytesIO(data) if isinstance(data, bytes) else data) as archive:
        assert archive.testzip() is None
        lines = archive.read("messages.jsonl").decode().splitlines()
    return [json.loads(line)["content"] for line in lines]


def names(server: Server) -> list[str]:
    """Return the sorted names of the export files."""
    return sorted(path.name for path in (server.data / "exports").glob("*"))


async def test_users_can_download_their_data(guild_env: GuildEnv) -> None:
    assert (await guild_env.bob.get("/users/@me/harvest")).status == 204
    await guild_env.say(guild_env.bob, "mine ä")
    await guild_env.say(guild_env.ann, "not mine")
    response = await guild_env.bob.post("/users/@me/harvest")
    assert (response.status, response.body["user_id"]) == (200, str(guild_env.bob.id))
    again = await guild_env.bob.post("/users/@me/harvest")
    assert (again.status, again.headers["Via"]) == (429, "1.1 hearth")
    received = await finished(guild_env.bob)
    url = received["download_url"]
    status, headers, data = await fetch(guild_env.server, url, guild_env.bob.token)
    assert (status, messages(data)) == (200, ["mine ä"])
    assert headers["Content-Type"] == "application/octet-stream"
    assert (
        headers["Content-Disposition"]
        == f'attachment; filename="data-{received["harvest_id"]}.zip"'
    )
    assert headers["Cache-Control"] == "no-store"
    assert headers["X-RateLimit-Remaining"]
    # Other users cannot download the export.
    status, _, body = await fetch(guild_env.server, url, guild_env.ann.token)
    assert (status, json.loads(body)["code"]) == (404, 0)
    status, _, body = await fetch(guild_env.server, url, "x")
    assert (status, json.loads(body)["code"]) == (401, 0)


async def test_the_command_writes_a_file(guild_env: GuildEnv, tmp_path: Path) -> None:
    server, file = guild_env.server, tmp_path / "bob.zip"
    await guild_env.say(guild_env.bob, "mine")

    def export(name: str) -> Any:
        return hearth("admin", "--data", server.data, "user", "export", name, file, "--json")

    before = names(server)
    done = await asyncio.to_thread(export, guild_env.bob.name)
    assert (done.returncode, json.loads(done.stdout)) == (0, {"file": str(file)}), done
    assert await asyncio.to_thread(messages, file) == ["mine"]
    assert names(server) == before
    # The command does not overwrite existing files.
    done = await asyncio.to_thread(export, guild_env.bob.name)
    assert (done.returncode, done.stderr) == (1, f"Error: {file} cannot be created: File exists.\n")
    await asyncio.to_thread(file.unlink)
    done = await asyncio.to_thread(export, "nobody")
    assert done.returncode == 1
    assert "There is no such user" in done.stderr
    assert not await asyncio.to_thread(file.exists)
    log = server.admin_call("read_operator_log")["entries"][0]
    assert (log["action"], log["target"]) == ("export_user", str(guild_env.bob.id))


async def test_the_command_needs_no_server(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    assert await asyncio.to_thread(server.stop) == 0
    args = "admin", "--data", server.data, "user", "export", "ann", tmp_path / "ann.zip"
    done = await asyncio.to_thread(hearth, *args)
    assert (done.returncode, done.stderr) == (0, ""), done
    assert await asyncio.to_thread(messages, tmp_path / "ann.zip") == []
    await ann.close()


async def test_an_export_restarts_after_a_crash(tmp_path: Path) -> None:
    """After a crash at any moment there is a complete file or none. In the end there is a complete
    one.
    """
    server = Server(tmp_path / "data", scale=1_000_000.0).start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    texts = [f"{i} {'x' * 1000}" for i in range(400)]
    for text in texts:
        response = await ann.post(f"/channels/{channel}/messages", {"content": text})
        assert response.status == 200
    for _ in range(3):
        response = await ann.post("/users/@me/harvest")
        while response.status == 429:  # the limit of one export a day lasts only a moment here
            response = await ann.post("/users/@me/harvest")
        assert response.status == 200
        whole = f"{response.body['harvest_id']}.zip"
        await wait_until(lambda whole=whole: {whole, f"{whole}.new"} & {*names(server)})
        await asyncio.to_thread(server.kill)
        for name in names(server):
            if name.endswith(".zip"):
                assert len(messages(server.data / "exports" / name)) == len(texts)
        await asyncio.to_thread(server.start)
        received = await finished(ann)
        assert (received["harvest_id"], received["status"]) == (response.body["harvest_id"], 3)
        assert names(server) == [whole]
        _, _, data = await fetch(server, received["download_url"], ann.token)
        assert messages(data) == texts
    await ann.close()
    assert await asyncio.to_thread(server.stop) == 0

"""A move on real engines: it survives a kill, and old links to its files still work."""

import json
from pathlib import Path

import aiohttp
import pytest

from tests.support.harness import Server
from tests.support.services import cassandra
from tests.support.variants import variants


@pytest.mark.parametrize("engine", variants("lmdb", "cassandra"))
async def test_a_move_and_its_undo_survive_a_kill(tmp_path: Path, engine: str) -> None:
    env = {"HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace()} if engine == "cassandra" else {}
    server = Server(tmp_path / "data", **env).start()
    ann = server.create_user("ann")
    guild, source = server.guild("Den", "ann")
    forum = (await ann.post(f"/guilds/{guild}/channels", {"name": "help", "type": 15})).body["id"]
    messages = f"/channels/{source}/messages"
    form = aiohttp.FormData({"payload_json": json.dumps({"content": "Why?"})})
    form.add_field("files[0]", b"the log", filename="log.txt")
    first = (await ann.call("POST", messages, data=form)).body
    post, url = first["id"], first["attachments"][0]["url"]
    reply = {"content": "Because", "message_reference": {"message_id": post}}
    ids = [post, (await ann.post(messages, reply)).body["id"]]
    assert (await ann.call("PUT", f"{messages}/{post}/reactions/👍/@me")).status == 204
    assert (await ann.call("PUT", f"{messages}/pins/{post}")).status == 204

    async def check_after_kill(place: object, other: object) -> None:
        server.kill()
        server.start()
        found = {each["id"]: each for each in (await ann.get(f"/channels/{place}/messages")).body}
        assert (found[post]["pinned"], found[post]["reactions"][0]["count"]) == (True, 1)
        assert found[ids[1]]["referenced_message"]["content"] == "Why?"
        assert (await ann.get(f"/channels/{other}/messages/{post}")).status == 404
        async with aiohttp.ClientSession() as http, http.get(url) as response:
            assert await response.read() == b"the log"
        assert server.admin_call("check_storage")["faults"] == []

    body = {"channel_id": forum, "messages": ids, "name": "Why?"}
    moved = (await ann.post(f"{messages}/move", body)).body
    await check_after_kill(post, source)
    undone = await ann.post(f"/guilds/{guild}/actions/undo", {"action_ids": [moved["action_id"]]})
    assert undone.body["undone"] == [moved["action_id"]]
    await check_after_kill(source, post)
    await ann.close()
    assert server.stop() == 0

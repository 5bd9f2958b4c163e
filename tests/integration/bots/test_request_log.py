"""The request log of a bot on a real server with two workers and the usual rate limits."""

import asyncio
import json
from collections.abc import Iterator
from typing import Any

import pytest

from hearth.core.events.base import Intent
from hearth.core.permissions import P
from tests.support.harness import PASSWORD, Client, Gateway, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.interactions import logged
from tests.support.samples.images import data_uri, still

pytestmark = pytest.mark.usefixtures("clean_log")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, scale=1.0, HEARTH_SERVER_WORKERS="2").start()
    yield running
    assert running.stop() == 0


async def test_rejected_requests_are_explained_without_secrets(guild_env: GuildEnv) -> None:
    bot, messages = guild_env.bot(), f"/channels/{guild_env.channel}/messages"
    assert (await bot.post(messages, {"content": "fine"})).status == 200
    # Requests at the same time use several connections, and so reach both workers.
    await asyncio.gather(*(bot.get(f"/guilds/{guild_env.guild}/bans") for _ in range(8)))
    await bot.post(messages, {"content": ["a private text"], "embeds": [{"title": "x" * 300}]})
    await bot.get(f"/no-route/{bot.token}?q=a private text")
    codes = [(await bot.patch("/users/@me", {"username": f"{bot.name}{i}"})).status for i in "abc"]
    assert codes == [200, 200, 429]
    await guild_env.bob.get(f"/guilds/{guild_env.guild}/bans")

    log = await logged(guild_env, bot, 11)
    by_subject = {entry["subject"]: entry for entry in log}
    assert len(by_subject) == len(log) == 4
    bans = by_subject[f"GET /guilds/{guild_env.guild}/bans"]
    assert (bans["count"], bans["code"], bans["details"]) == (8, 50013, ["BAN_MEMBERS"])
    fields = [detail.partition(":")[0] for detail in by_subject[f"POST {messages}"]["details"]]
    assert fields == ["content", "embeds.0.title"]
    assert by_subject["GET /no-route/…"]["status"] == 404
    assert "retry_after" in by_subject["PATCH /users/@me"]["remedy"]
    assert not any(secret in json.dumps(log) for secret in ("private", bot.token[-20:]))


async def test_the_gateway_says_why_it_rejected_a_bot(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    assert (await bot.patch("/applications/@me", {"flags": 1 << 15})).status == 200

    async def close_code(**identify: Any) -> int | None:
        gateway = await Gateway.open(guild_env.server)
        await gateway.send(2, {"token": bot.token, "intents": 1, **identify})
        code = await gateway.closed()
        await gateway.close()
        return code

    assert await close_code(intents=Intent.GUILD_MEMBERS | Intent.MESSAGE_CONTENT) == 4014
    assert await close_code(shard=[3, 1]) == 4010
    gateway = await bot.connect(intents=1)
    await gateway.send(8, {"guild_id": str(guild_env.guild), "query": "", "limit": 0})
    await gateway.send(4, {"guild_id": str(guild_env.guild), "channel_id": str(guild_env.channel)})
    await logged(guild_env, bot, 4)
    guild_env.server.admin_call("reset_bot_token", {"user": bot.name})
    assert await gateway.closed() == 4004
    assert await close_code() == 4004
    assert (await bot.get("/users/@me")).status == 401

    log = await logged(guild_env, bot, 7)
    assert sorted((e["code"], e["subject"], e["count"], e["details"]) for e in log) == [
        (0, "GET /users/@me", 1, []),
        (0, "request_guild_members", 1, []),
        (4004, "", 2, []),
        (4010, "", 1, []),
        (4014, "", 1, ["MESSAGE_CONTENT"]),
        (50024, "request_voice_state", 1, []),
    ]


async def test_rejected_answers_to_interactions_are_logged(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    await bot.connect(intents=1)
    ping = {"name": "ping", "description": "Pings"}
    command = (await bot.post(f"/applications/{bot.id}/commands", ping)).body
    data = {key: command[key] for key in ("id", "version", "name", "type")}
    use = {"type": 2, "application_id": bot.id, "channel_id": guild_env.channel, "data": data}
    assert (await guild_env.bob.post("/interactions", use)).status == 204
    interaction = await bot.event("INTERACTION_CREATE")
    # Libraries send no Authorization header to this route.
    nobody = Client(guild_env.server, 0, "", name="anonymous")
    guild_env.clients.append(nobody)
    path = f"/interactions/{interaction['id']}/{interaction['token']}/callback"
    for content in ("x" * 2001, "pong", "again"):
        await nobody.post(path, {"type": 4, "data": {"content": content}})

    log = await logged(guild_env, bot, 2)
    assert {(entry["source"], entry["subject"]) for entry in log} == {
        ("interaction", f"POST /interactions/{interaction['id']}/…/callback")
    }
    fields = {entry["code"]: [line.partition(":")[0] for line in entry["details"]] for entry in log}
    assert fields == {50035: ["data.content"], 40060: []}


@pytest.mark.parametrize("password", [PASSWORD], ids=["password"])
async def test_rejected_access_tokens_are_logged(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    proof = {"password": PASSWORD}
    secret = (await guild_env.ann.post(f"/applications/{bot.id}/reset", proof)).body["secret"]
    form = {"grant_type": "client_credentials", "scope": "identify"}
    form |= {"client_id": str(bot.id), "client_secret": secret}
    token = (await guild_env.bob.call("POST", "/oauth2/token", data=form)).body["access_token"]
    for path in ("/users/@me", "/users/@me/guilds", "/applications"):
        await guild_env.bob.get(path, headers={"Authorization": f"Bearer {token}"})

    remedies = {entry["subject"]: entry["remedy"] for entry in await logged(guild_env, bot, 2)}
    assert remedies.keys() == {"GET /users/@me/guilds", "GET /applications"}
    assert "OAuth2" in remedies["GET /applications"]


async def test_images_of_an_application_are_served(guild_env: GuildEnv) -> None:
    bot = guild_env.bot(P.SEND_MESSAGES)
    images = {"icon": data_uri(still()), "cover_image": data_uri(still(width=20))}
    result = (await bot.patch("/applications/@me", images)).body
    wish = {"name": "tick", "image": data_uri(still())}
    emoji = (await bot.post(f"/applications/{bot.id}/emojis", wish)).body
    assert result["icon"] != result["cover_image"]
    paths = [f"app-icons/{bot.id}/{result[name]}" for name in images]
    assert bot.session is not None
    for path in (*paths, f"emojis/{emoji['id']}"):
        async with bot.session.get(f"{guild_env.server.url}/cdn/{path}.png") as response:
            assert (response.status, response.content_type) == (200, "image/png")

"""Interactions on a real server: shards, files, workers, restarts, and endpoints of bots."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from tests.support.harness import ApiResponse, Client, Gateway, Server
from tests.support.integration.attachments import form
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.interactions import EPHEMERAL, PORT, Endpoint, callback, hook, logged
from tests.support.samples.components import Json, button, row


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    running = Server(
        tmp_path_factory.mktemp("server") / "data",
        HEARTH_SERVER_WORKERS="2",
        HEARTH_INTERACTIONS_BY_HTTP="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=f"127.0.0.1:{PORT}",
        HEARTH_LOG_LEVEL="debug",
    ).start()
    yield running
    assert running.stop() == 0
    log = running.log.read_text()
    assert "Traceback" not in log
    assert "aW50ZXJhY3Rpb246" not in log


async def clicker(guild_env: GuildEnv, bot: Client) -> Json:
    """Let a bot post a button, and return the request that presses it."""
    message = await guild_env.say(bot, "Go", components=[row(button())])
    place = {"application_id": bot.id, "channel_id": guild_env.channel, "message_id": message["id"]}
    return {"type": 3, **place, "nonce": "n", "data": {"component_type": 2, "custom_id": "b"}}


async def downloaded(url: str) -> bytes:
    async with aiohttp.ClientSession() as http, http.get(url) as response:
        return await response.read()


async def test_only_the_shard_of_the_guild_gets_its_interactions(guild_env: GuildEnv) -> None:
    bot, own = guild_env.bot(), (guild_env.guild >> 22) % 1000
    twin = Client(guild_env.server, bot.id, bot.token, name=bot.name, bot=True)
    guild_env.clients.append(twin)
    await bot.connect(intents=0, shard=[own, 1000])
    other = await twin.connect(intents=0, shard=[0 if own else 1, 1000])
    assert (await guild_env.bob.post("/interactions", await clicker(guild_env, bot))).status == 204
    assert (await bot.event("INTERACTION_CREATE"))["guild_id"] == str(guild_env.guild)
    await other.send(1, None)
    await other.other(11)
    assert "INTERACTION_CREATE" not in other.names()


async def test_files_go_both_ways_and_an_ephemeral_answer_has_one_reader(
    guild_env: GuildEnv,
) -> None:
    bot = guild_env.bot()
    option = {"type": 11, "name": "file", "description": "A file"}
    wish = {"name": "read", "description": "Read", "options": [option]}
    command = (await bot.post(f"/applications/{bot.id}/commands", wish)).body
    gateways = [await item.connect() for item in (bot, guild_env.ann, guild_env.bob)]
    data = {"id": command["id"], "version": command["version"], "options": [option | {"value": 0}]}
    body = {"type": 2, "application_id": bot.id, "channel_id": guild_env.channel, "data": data}
    sent = await guild_env.bob.call(
        "POST", "/interactions", data=form(body, n0=("a.txt", b"question"))
    )
    assert sent.status == 204, sent.body
    got = await bot.event("INTERACTION_CREATE")
    (file,) = got["data"]["resolved"]["attachments"].values()
    assert await downloaded(file["url"]) == b"question"
    assert (await bot.call("POST", callback(got), data=form(n0=("b.txt", b"x")))).code == 50035
    answer = form({"type": 4, "data": {"flags": EPHEMERAL}}, n0=("b.txt", b"answer"))
    assert (await bot.call("POST", callback(got), data=answer)).status == 204
    secret = await guild_env.bob.event("MESSAGE_CREATE")
    assert await downloaded(secret["attachments"][0]["url"]) == b"answer"
    assert (await bot.post(hook(got), {"content": "For all"})).status == 200
    for gateway in gateways:
        assert (await gateway.event("MESSAGE_CREATE"))["content"] == "For all"


async def test_tokens_and_ephemeral_buttons_outlast_a_restart(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    guild_env = GuildEnv(server)
    try:
        bot = guild_env.bot()
        before, click = await bot.connect(), await clicker(guild_env, bot)
        await guild_env.bob.post("/interactions", click)
        got = await bot.event("INTERACTION_CREATE")
        data = {"flags": EPHEMERAL, "components": [row(button())]}
        await bot.post(callback(got), {"type": 4, "data": data})
        assert await asyncio.to_thread(server.stop) == 0
        assert (server.data / "sessions").exists()
        for file in filter(Path.is_file, server.data.rglob("*")):
            with file.open("rb") as content:
                assert got["token"].encode() not in content.read(1 << 23), file
        await asyncio.to_thread(server.start)
        await before.close()
        bot.gateway = await Gateway.open(server)
        resume = {"token": bot.token, "session_id": before.session_id, "seq": before.seq - 1}
        await bot.gateway.send(6, resume)
        assert await bot.event("INTERACTION_CREATE") == got
        edited = await bot.patch(f"{hook(got)}/messages/@original", {"content": "Still here"})
        for message_id in (click["message_id"], edited.body["id"]):
            await guild_env.bob.post("/interactions", click | {"message_id": message_id})
            assert (await bot.event("INTERACTION_CREATE"))["message"]["id"] == message_id
        wish = {"interactions_endpoint_url": f"http://127.0.0.1:{PORT}/"}
        assert "by_http" in reason(await bot.patch("/applications/@me", wish))
    finally:
        for client in guild_env.clients:
            await client.close()
        assert await asyncio.to_thread(server.stop) == 0


@pytest.fixture
async def endpoint(guild_env: GuildEnv) -> AsyncIterator[Endpoint]:
    async with Endpoint.running(guild_env.bot()) as running:
        yield running


def reason(answer: ApiResponse) -> str:
    return answer.body["errors"]["interactions_endpoint_url"]["_errors"][0]["message"]


async def test_an_endpoint_must_prove_itself(guild_env: GuildEnv, endpoint: Endpoint) -> None:
    local_url = f"http://127.0.0.1:{PORT}"
    for url, why in (
        (f"{local_url}/careless", "status 401"),
        (f"{local_url}/confused", '{"type": 1}'),
        (f"{local_url}/moved", "status 307"),
        (f"http://localhost:{PORT}/other", "https://"),
        (f"https://localhost:{PORT}/other", "is not allowed"),
    ):
        assert why in reason(await endpoint.choose(url)), url
    assert {*endpoint.paths} == {"/careless", "/confused", "/moved"}
    assert (await endpoint.choose(f"{local_url}/hikari")).status == 200
    assert (await endpoint.choose(local_url)).body["interactions_endpoint_url"] == local_url


async def test_an_endpoint_answers_in_its_response_or_by_the_callback(
    guild_env: GuildEnv, endpoint: Endpoint
) -> None:
    bot, bob = endpoint.bot, guild_env.bob
    assert (await endpoint.choose(f"http://127.0.0.1:{PORT}/")).status == 200
    click = await clicker(guild_env, bot)
    await bob.connect()

    async def press(answer: Callable[[Json], Awaitable[web.StreamResponse]], event: str) -> Any:
        endpoint.answer = answer
        assert (await bob.post("/interactions", click)).status == 204
        return await bob.event(event)

    async def with_a_file(got: Json) -> web.Response:
        return web.Response(body=form({"type": 4, "data": {}}, n0=("a.txt", b"file"))())

    assert (await press(with_a_file, "MESSAGE_CREATE"))["attachments"][0]["size"] == 4

    async def by_callback(got: Json) -> web.Response:
        await bot.post(callback(got), {"type": 7, "data": {"content": "Called back"}})
        return web.Response(status=202)

    assert (await press(by_callback, "MESSAGE_UPDATE"))["content"] == "Called back"
    following: list[asyncio.Task[ApiResponse]] = []

    async def deferring(got: Json) -> web.Response:
        # This follow-up can overtake the response.
        following.append(asyncio.create_task(bot.post(hook(got), {"content": "Later"})))
        await bot.get("/users/@me")
        return web.json_response({"type": 5})

    assert (await press(deferring, "MESSAGE_UPDATE"))["content"] == "Later"
    assert (await following[0]).status == 200
    for wrong in (web.Response(status=500), web.json_response({"type": 8}), web.Response(text="?")):

        async def failing(got: Json, response: web.Response = wrong) -> web.Response:
            return response

        assert (await press(failing, "INTERACTION_FAILURE"))["nonce"] == "n"


@pytest.fixture
async def hasty(tmp_path: Path) -> AsyncIterator[GuildEnv]:
    """A guild on a server that gives bots only 3 seconds."""
    running = Server(
        tmp_path / "data", HEARTH_SERVER_WORKERS="2", HEARTH_INTERACTIONS_ANSWER_SECONDS="3"
    ).start()
    env = GuildEnv(running)
    yield env
    for client in env.clients:
        await client.close()
    assert running.stop() == 0


async def test_a_rejected_answer_is_not_logged_as_silence(hasty: GuildEnv) -> None:
    bot = hasty.bot()
    await bot.connect(intents=0)
    await hasty.bob.connect()
    await hasty.bob.post("/interactions", await clicker(hasty, bot))
    got = await bot.event("INTERACTION_CREATE")
    wrong = {"type": 4, "data": {"embeds": [{"title": "x" * 257}]}}
    assert (await bot.post(callback(got), wrong)).status == 400
    assert not (await hasty.bob.event("INTERACTION_FAILURE"))["offline"]
    reasons = {entry["subject"]: entry["reason"] for entry in await logged(hasty, bot, 2)}
    assert reasons["Component b"] == "The bot responded, but its response was rejected."

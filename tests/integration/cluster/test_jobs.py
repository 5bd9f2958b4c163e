"""Background work runs in a guild's leader, and continues in the next one after a crash."""

import asyncio
import re
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from hearth.actions.notifications.audiences import REFRESH_INTERVAL_S
from hearth.core.serialization import timestamp
from tests.support.cluster.nodes import Node, leader_of, wait_balanced
from tests.support.cluster.outages import take_down, three_nodes
from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.harness import poll_until, reserve_port
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.personal_data import download_export, has_indexed, wait_for_export
from tests.support.samples.images import still
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(300)]


@pytest.fixture
def port() -> int:
    """Return the port of the pages and of the push service."""
    return reserve_port()


@pytest.fixture
def nodes(tmp_path: Path, s3: S3Server, port: int) -> Iterator[list[Node]]:
    with three_nodes(
        tmp_path,
        s3,
        roles=("jobs", "jobs", "gateway,rest"),
        HEARTH_PREVIEWS_ENABLED="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=f"127.0.0.1:{port}",
    ) as created:
        yield created


async def serve_page(request: web.Request) -> web.Response:
    if request.match_info["name"] == "cat.png":
        return web.Response(body=still(), content_type="image/png")
    tags = "<title>Cats</title><meta property=og:image content=cat.png>"
    return web.Response(text=tags, content_type="text/html")


async def search(env: GuildEnv, word: str) -> list[str]:
    """Return the texts that ann finds, once the guild has a leader and an index."""
    path = f"/guilds/{env.guild}/messages/search?content={word}"
    while (response := await env.ann.get(path)).status in (202, 503):  # noqa: ASYNC110
        await asyncio.sleep(0.1)
    assert response.body["total_results"] == len(response.body["messages"])
    return [message["content"] for [message] in response.body["messages"]]


async def check_preview(env: GuildEnv, link: str) -> None:
    path = f"/channels/{env.channel}/messages/{(await env.say(env.bob, link))['id']}"

    async def embeds() -> list[Any]:
        return (await env.ann.get(path)).body["embeds"]

    await poll_until(embeds)
    [embed] = await embeds()
    image_path = embed["thumbnail"]["proxy_url"].split("/", 3)[3]
    async with aiohttp.request("GET", f"{env.server.url}/{image_path}") as image:
        assert (embed["title"], image.status, image.content_type) == ("Cats", 200, "image/webp")


async def check_push(
    env: GuildEnv, service: PushService, keys: SubscriptionKeys, word: str
) -> None:
    """Mention bob, and check that the next push is about that message alone."""
    sent = await env.say(env.ann, f"<@{env.bob.id}> {word}")
    _, _, body = await service.posted.get()
    assert keys.read(body)["notification"]["body"].endswith(word)

    async def is_saved() -> bool:
        decisions = (await env.bob.get("/users/@me/notification-decisions")).body
        return (sent["id"], "sent") in [(each["message_id"], each["result"]) for each in decisions]

    await poll_until(is_saved)


async def test_jobs_follow_their_guild(nodes: list[Node], port: int) -> None:
    service, keys = PushService(), SubscriptionKeys()
    service.app.add_routes([web.get("/pages/{name}", serve_page)])
    env = await asyncio.to_thread(GuildEnv, nodes[2])
    bobs_leader = await leader_of(nodes, env.bob.id)
    while (first := await leader_of(nodes, env.guild)) is bobs_leader:
        env.guild, env.channel = await asyncio.to_thread(nodes[2].guild, "Den", env.ann.name)
        await asyncio.to_thread(nodes[2].join, env.guild, env.bob.name)
    async with serve_app(service.app, port) as service.url:
        device = {"provider": "web_push", "keys": keys.keys, "token": service.subscribe()}
        assert (await env.bob.post("/users/@me/devices", device)).status == 204
        await asyncio.sleep(REFRESH_INTERVAL_S)  # Fanout notices a new device within this time.
        await check_push(env, service, keys, "before")
        await check_preview(env, f"{service.url}/pages/cats")
        plum = await env.say(env.bob, "plum")
        assert await search(env, "plum") == ["plum"]
        assert (has_indexed(first, "plum"), has_indexed(bobs_leader, "plum")) == (True, False)
        for job in ("search", "preview", "push"):
            await first.shows(f'hearth_cluster_jobs_total{{job="{job}"}}', 1)
        everywhere = (await env.bob.get("/users/@me/messages/search?content=plum")).body
        assert [message["id"] for [message] in everywhere["messages"]] == [plum["id"]]

        due = timestamp(int(time.time() * 1000) + 1000)
        later = {"channel_id": str(env.channel), "scheduled_at": due, "content": "quince"}
        assert (await env.bob.post("/users/@me/scheduled-messages", later)).status == 200
        async with take_down(first, "kill"):
            assert await search(env, "plum") == ["plum"]
            path = f"/channels/{env.channel}/messages/{plum['id']}"
            assert (await env.bob.call("DELETE", path)).status == 204
            await check_push(env, service, keys, "after")
        await wait_balanced(nodes)
        assert await search(env, "plum") == []
        await asyncio.to_thread(first.admin_call, "compact_storage", {})
        assert not any(has_indexed(node, "plum") for node in nodes)

        async def is_sent() -> bool:
            return (await env.bob.get("/users/@me/scheduled-messages")).body == []

        await poll_until(is_sent)
        assert await search(env, "quince") == ["quince"]
        assert service.posted.empty()

    await env.bob.post("/users/@me/harvest", {})
    assert b"quince" in await download_export(env.bob, nodes[2], await wait_for_export(env.bob))
    await asyncio.to_thread(
        nodes[2].admin_call, "delete_user", {"user": env.bob.name, "purge": True}
    )
    assert await search(env, "quince") == []
    for client in env.clients:
        await client.close()
    for node in nodes:
        assert not re.search("job failed", node.log.read_text())

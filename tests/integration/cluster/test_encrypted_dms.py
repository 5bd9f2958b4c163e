"""An encrypted DM works across processes, and a new card stops sends at once on any of them."""

import asyncio
from collections.abc import Sequence
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from hearth.core.e2ee.signed import signed_hash
from hearth.core.errors import KEYS_CHANGED
from tests.support.actions.conversations import encrypt, sign_roster
from tests.support.cluster.nodes import leader_of, wait_connected
from tests.support.cluster.outages import three_nodes
from tests.support.e2ee import Keys
from tests.support.harness import PASSWORD, Client, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(400)]


async def publish(client: Client, previous: Keys | None = None) -> Keys:
    keys = Keys(client.id)
    response = await client.post("/users/@me/dm-keys", keys.card_body(previous, password=PASSWORD))
    assert response.status == 200, response.body
    return keys


async def converse(ann: Client, bob: Client) -> None:
    """Encrypt a DM, and write in it before and after Bob replaces his card."""
    id = (await ann.post("/users/@me/channels", {"recipient_id": str(bob.id)})).body["id"]
    messages = f"/channels/{id}/messages"

    async def add_roster(members: Sequence[Keys], previous: str | None) -> str:
        roster = sign_roster(members[0], id, [*members], previous=previous, start=start)
        response = await ann.post(f"/channels/{id}/rosters", {"roster": roster})
        assert response.status == 204, response.body
        assert (await bob.event("CHANNEL_UPDATE"))["roster"] == signed_hash(roster)
        return signed_hash(roster)

    await bob.connect()
    start = (await ann.post(messages, {"content": "plain"})).body["id"]
    members = [await publish(ann), await publish(bob)]
    body = {"ciphertext": encrypt("hi", members), "roster": await add_roster(members, None)}
    assert (await ann.post(messages, {"content": "plain"})).code == KEYS_CHANGED.code
    first = (await ann.post(messages, body | {"nonce": "1", "enforce_nonce": True})).body
    events = [await bob.event("MESSAGE_CREATE") for _ in range(3)]
    assert (events[1]["encryption"], events[2]["ciphertext"]) == ("started", body["ciphertext"])

    members[1] = await publish(bob, members[1])
    refused = await ann.post(messages, body)
    assert (refused.status, refused.code) == (409, KEYS_CHANGED.code)
    roster = await add_roster(members, body["roster"])
    body = {"ciphertext": encrypt("x" * 30_000, members), "roster": roster}
    retry = await ann.post(messages, body | {"nonce": "1", "enforce_nonce": True})
    assert retry.body == first
    assert (await ann.post(messages, body)).status == 200
    listed = (await bob.get(f"{messages}?limit=2")).body
    assert [each["ciphertext"] for each in listed] == [body["ciphertext"], first["ciphertext"]]


async def test_with_workers(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2").start()
    async with AsyncExitStack() as stack:
        stack.callback(server.stop)
        env = GuildEnv(server, PASSWORD)
        for client in env.clients:
            stack.push_async_callback(client.close)
        await converse(env.ann, env.bob)


async def test_across_leaders(tmp_path: Path, s3: S3Server) -> None:
    async with AsyncExitStack() as stack:
        nodes = stack.enter_context(three_nodes(tmp_path, s3))
        await wait_connected(nodes)
        # A DM has the leader of its creator.
        env = await asyncio.to_thread(GuildEnv, nodes[0], PASSWORD)
        while await leader_of(nodes, env.ann.id) is await leader_of(nodes, env.bob.id):
            env = await asyncio.to_thread(GuildEnv, nodes[0], PASSWORD)
        env.bob.server = await leader_of(nodes, env.bob.id)
        for client in env.clients:
            stack.push_async_callback(client.close)
        await converse(env.ann, env.bob)

"""HAProxy and nginx in front of three nodes with different roles."""

import asyncio
from collections.abc import Iterator
from contextlib import AsyncExitStack, ExitStack
from functools import partial

import pytest

from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import retry_on_lease_loss, three_nodes
from tests.support.harness import Gateway, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.tls import connect
from tests.support.services.proxies import Proxy, haproxy, nginx
from tests.support.services.s3 import S3Server

pytestmark = pytest.mark.timeout(400)

ROLES = "gateway,rest,voice,jobs", "gateway,jobs", "rest,jobs"

WRITE_S = 0.05
"""Pause between two requests of a client, in seconds."""


@pytest.fixture
def nodes(tmp_path_factory: pytest.TempPathFactory, s3: S3Server) -> Iterator[list[Node]]:
    """Start a node with all roles, one without REST, and one without the gateway."""
    folder = tmp_path_factory.mktemp("nodes")
    with three_nodes(folder, s3, roles=ROLES, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1") as created:
        yield created


@pytest.fixture
def proxies(nodes: list[Node]) -> Iterator[list[Proxy]]:
    """Start both proxies in front of the same nodes."""
    created: list[Proxy] = []
    with ExitStack() as stack:
        for recipe in (haproxy, nginx):
            created.append(Proxy(recipe, nodes[0].data.parent, *nodes))
            stack.callback(created[-1].stop)
        yield created


async def test_a_node_that_stops_costs_no_request_and_no_session(
    nodes: list[Node], proxies: list[Proxy]
) -> None:
    for left_out in ("rest/node2", "gateway/node3"):
        await wait_until(lambda name=left_out: f"{name} is DOWN" in proxies[0].log.read_text())
    await retry_on_lease_loss(nodes, partial(_stop_under_load, nodes[0], proxies))


async def _stop_under_load(node: Node, proxies: list[Proxy]) -> None:
    guild_env = await asyncio.to_thread(GuildEnv, node)
    async with AsyncExitStack() as stack:
        # Each proxy spreads its two sessions over the two nodes with the gateway.
        sessions = [(item, await _enter(stack, item, guild_env)) for item in proxies * 2]
        stopping = asyncio.create_task(asyncio.to_thread(node.stop))
        stack.push_async_callback(asyncio.wait, [stopping])
        async with asyncio.TaskGroup() as group:
            writing = [group.create_task(_write(item, guild_env, stopping)) for item in proxies * 2]
        assert stopping.result() == 0
        due = sorted(id for item in writing for id in item.result())
        for proxy, first in sessions:
            await first.close(4000)
            second = await _enter(stack, proxy, guild_env, first)
            received = [
                int(d["id"])
                for _, name, d in first.dispatches
                if name == "MESSAGE_CREATE" and d["content"]
            ]
            while len(received) < len(due):
                received.append(int((await second.event("MESSAGE_CREATE"))["id"]))
            assert received == due


async def _enter(
    stack: AsyncExitStack, proxy: Proxy, guild_env: GuildEnv, before: Gateway | None = None
) -> Gateway:
    """Begin a session of a new member, or resume the session of an earlier connection."""
    url = f"wss://localhost:{proxy.port}/gateway"
    if before is None:
        who = await asyncio.to_thread(guild_env.member, "cat")
        gateway = await connect(proxy, 2, {"token": who.token, "properties": {}}, url)
    else:
        _, _, ready = before.dispatches[0]
        [who] = [client for client in guild_env.clients if str(client.id) == ready["user"]["id"]]
        wish = {"token": who.token, "session_id": ready["session_id"], "seq": before.seq}
        gateway = await connect(proxy, 6, wish, url)
    stack.push_async_callback(gateway.close)
    await gateway.event("READY" if before is None else "RESUMED")
    return gateway


async def _write(proxy: Proxy, guild_env: GuildEnv, stopping: asyncio.Task[int]) -> list[int]:
    """Post messages, each in one attempt, until the node has ended. Return their IDs."""
    url, headers = (
        f"{proxy.url}/api/v10/channels/{guild_env.channel}/messages",
        {"Authorization": guild_env.ann.token},
    )
    created: list[int] = []
    later = 3
    async with proxy.http() as http:
        while later:
            later -= stopping.done()
            async with http.post(url, json={"content": "hello"}, headers=headers) as response:
                assert response.status == 200, (proxy.log, await response.text())
                created.append(int((await response.json())["id"]))
            await asyncio.sleep(WRITE_S)
    return created

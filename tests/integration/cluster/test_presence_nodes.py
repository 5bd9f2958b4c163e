"""Presence between three real nodes does not depend on their leaders."""

import asyncio
import os
import signal
from collections.abc import Iterator
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from tests.support.cluster.nodes import Node, wait_balanced
from tests.support.cluster.outages import kill, three_nodes
from tests.support.harness import Client
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(300)]


@pytest.fixture
def nodes(tmp_path: Path, s3: S3Server) -> Iterator[list[Node]]:
    with three_nodes(tmp_path, s3) as started:
        yield started


async def next_status(viewer: Client, user: Client) -> str:
    while (shown := await viewer.event("PRESENCE_UPDATE", 60))["user"]["id"] != str(user.id):
        assert shown["status"] == "online", "the viewer stays online"
    return shown["status"]


async def test_status_spreads_while_all_leaders_are_frozen(nodes: list[Node]) -> None:
    ann, bob = [await asyncio.to_thread(nodes[0].create_user, name) for name in ("ann", "bob")]
    guild_id, _ = await asyncio.to_thread(nodes[0].guild, "Den", "ann")
    await asyncio.to_thread(nodes[0].join, guild_id, "bob")
    bob.server = nodes[2]
    async with AsyncExitStack() as stack:
        for user in (ann, bob):
            stack.push_async_callback(user.close)
        await ann.connect()
        gateway = await bob.connect()
        assert await next_status(ann, bob) == "online"

        leaders = [node.member() for node in nodes]
        for pid in leaders:
            os.kill(pid, signal.SIGSTOP)
        for status, shown in (("idle", "idle"), ("invisible", "offline"), ("dnd", "dnd")):
            await gateway.send(3, {"status": status})
            assert await next_status(ann, bob) == shown
        for pid in leaders[:2]:
            os.kill(pid, signal.SIGCONT)

        os.kill(leaders[2], signal.SIGKILL)
        await wait_balanced(nodes)
        await gateway.send(3, {"status": "idle"})
        assert await next_status(ann, bob) == "idle", "the agent's restart caused no event"
        guild = await ann.get(f"/guilds/{guild_id}?with_counts=true")
        assert guild.body["approximate_presence_count"] == 2

        stack.callback(kill, nodes[2])
        nodes[2].signal(signal.SIGSTOP)  # Its sockets stay open, as after a loss of power.
        assert await next_status(ann, bob) == "offline"

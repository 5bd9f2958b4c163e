"""Relays gossip over real sockets, whatever happens to the agents or to one worker."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

import pytest

from hearth.core.cluster.nodes import Node, NodeAddress
from hearth.core.cluster.presence import gossip, home
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import ClusterView, Discovery
from hearth.net.cluster.presence import client, relay
from hearth.net.cluster.services import NodeServices
from hearth.runtime.presence import uplink
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.util.clock import SystemClock
from hearth.util.tasks import BackgroundTasks
from tests.support.harness import reserve_port, wait_until
from tests.support.integration.gateway import ANN, BOB, GatewayEnv
from tests.support.integration.gossip_workers import worker_runtime


class RelayNode:
    """A node's port, one process, and any number of relays."""

    def __init__(self, env: GatewayEnv, data: Path, key: ClusterKey, stack: AsyncExitStack) -> None:
        data.mkdir()
        self.data, self.address = data, NodeAddress("127.0.0.1", reserve_port())
        self.tasks, self.discovery = BackgroundTasks(), Discovery(data.name, key)
        self.agent = NodeServices(data.name, key)
        self.agent.pass_to_relay = partial(relay.pass_to_relay, data)
        runtime = worker_runtime(env.runtime)
        runtime.clock = SystemClock()
        self.directory, self.uplink = runtime.presence, PresenceUplink(runtime)
        self.directory.demands.append(lambda: [ANN, BOB])
        self.uplink.watch([ANN, BOB])
        self.ended: list[int] = []
        self.directory.session_ended.append(lambda user_id, session_id: self.ended.append(user_id))
        stack.callback(self.agent.close)
        stack.push_async_callback(self.tasks.close)
        self.relay, self.client = self.start_relay(), self.start_client()

    def start_relay(self) -> asyncio.Task[None]:
        running = relay.run_relay(self.data, (self.address, self.discovery))
        return self.tasks.start(running, name="relay")

    def start_client(self) -> asyncio.Task[None]:
        return self.tasks.start(
            client.RelayClient(self.data, self.uplink, self.directory.origin).run(), name="client"
        )

    def show(self, user_id: int, status: str) -> None:
        self.directory.report(SessionPresence(user_id, "s", "web", PresencePut(status=status)))

    async def sees(self, user_id: int, status: str) -> None:
        await wait_until(lambda: getattr(self.directory.get(user_id), "status", "") == status)


@pytest.fixture
async def nodes(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[list[RelayNode]]:
    for module, name in (
        *((gossip, "ROUND_S"), (uplink, "REWATCH_DELAY_S"), (relay, "RETRY_DELAY_S")),
        *((client, "RETRY_DELAY_S"), (client, "HEARTBEAT_INTERVAL_S")),
    ):
        monkeypatch.setattr(module, name, 0.02)
    async with AsyncExitStack() as stack:
        key = ClusterKey("secret")
        nodes = [RelayNode(gateway_env, tmp_path / name, key, stack) for name in "ab"]
        for node, other in (nodes, nodes[::-1]):
            await node.agent.open(node.address)
            node.discovery.update(ClusterView(peers=(Node(1, "peer", other.address),)))
        nodes[0].show(ANN, "online")
        await nodes[1].sees(ANN, "online")
        yield nodes


async def test_gossip_outlives_a_relay_and_all_agents(
    nodes: list[RelayNode], monkeypatch: pytest.MonkeyPatch
) -> None:
    one, other = nodes
    one.start_relay()
    one.relay.cancel()
    await asyncio.wait([one.relay])
    one.show(ANN, "idle")
    await other.sees(ANN, "idle")
    for node in nodes:
        node.agent.close()
        node.discovery.update(ClusterView())
    other.show(BOB, "dnd")
    await one.sees(BOB, "dnd")
    await wait_until(lambda: one.directory.is_complete)
    assert one.ended == other.ended == []
    monkeypatch.setattr(home, "GRACE_S", 0.5)
    one.client.cancel()
    await wait_until(lambda: other.ended == [ANN])

"""An in-process cluster: a leader and its workers, connected by real sockets.

The test replaces the lease: it decides when a leader stops and when a worker finds out. Clients
stay connected while their worker is partitioned, so they get what a resume would deliver.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, Self

import msgspec

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.ids import SnowflakeGenerator
from hearth.core.ports.workers import LocalPlacement
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.feed import Feed
from hearth.net.cluster.follower import ClusterLeaderClient
from hearth.net.cluster.job_dispatch import NodeHelpers, Rules
from hearth.net.cluster.leader import ClusterLeader, WorkerJoinRequest
from hearth.net.cluster.leader_discovery import ClusterView, DiscoveryClient, DiscoveryServer
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.resync import ReplicaSync
from hearth.net.workers.session_transfer import SessionTransfers
from hearth.runtime.bus import MemoryBus
from hearth.runtime.runtime import Runtime
from hearth.store.messages.log import LmdbLog
from hearth.util.tasks import BackgroundTasks
from tests.integration.support.gateway import ANN, TEXT, GatewayEnv, MemoryClient
from tests.support.harness import WAIT_TIMEOUT_S, wait_until

LOCAL_ADDRESS = NodeAddress("127.0.0.1", 7000)
KEY = ClusterKey("the-secret-of-this-cluster")


class Follower:
    """One worker and its node agent."""

    def __init__(self, group: "InProcessCluster", number: int, migrations: int) -> None:
        self.group, path = group, group.folder / f"{number}.sock"
        self.member = DiscoveryServer(path, lambda job: asyncio.sleep(0, b""))
        me = WorkerJoinRequest(f"node{number}", LOCAL_ADDRESS, ("gateway",), "", number, migrations)
        line = self.line = ClusterLeaderClient(
            group.path, me, DiscoveryClient(path, me.name, KEY), MemoryBus(), BackgroundTasks()
        )
        self.runtime = group.make_runtime(line.log, line.bus, line, line.tasks)
        self.gateway = Gateway(self.runtime, scale=1000.0)
        self.gateway.on_user_left, line.revoke = (
            line.report_user_left,
            self.runtime.tokens.apply_commit,
        )
        line.transfers = SessionTransfers(self.gateway, number, line)

    async def start(self) -> Self:
        """Connect to the leader."""
        line, stack = self.line, self.group.stack
        await self.member.open()
        stack.callback(self.member.close)
        stack.push_async_callback(wait_until, lambda: not self.member.loads)
        stack.push_async_callback(line.tasks.close)
        stack.push_async_callback(line.close)
        line.tasks.start(line.discovery.run(), name="guide")
        self.member.publish(ClusterView(LOCAL_ADDRESS, self.group.epoch))
        await line.connect()
        line.follow(ReplicaSync(self.runtime, self.gateway, line, voice_grace_s=0.0).resync)
        return self

    async def cut(self) -> None:
        """Cut the worker off."""
        self.member.publish(ClusterView(LOCAL_ADDRESS, self.group.epoch, cut_off=True))
        await wait_until(lambda: self.line.isolated.is_set() and not self.line._synced.is_set())

    async def reconnect(self) -> None:
        """Let the worker find the current leader, and wait until its clients have all events."""
        self.member.publish(ClusterView(LOCAL_ADDRESS, self.group.epoch))

        def has_all() -> bool:
            feed = self.group.feed
            for wire in feed.connections:
                feed.tell_position(wire)
            return self.line._position == feed.position

        await wait_until(has_all)
        await wait_until(
            lambda: not any(session.unsent for session in self.gateway.sessions.values())
        )

    async def confirmed(self) -> None:
        """Wait until the worker has compared everything with the current leader."""
        await self.reconnect()
        await self.line.wait_synced()
        await self.line.tasks.wait("copies")
        await self.reconnect()

    async def connect(self, user_id: int) -> MemoryClient:
        """Return a client of a user that the leader shows as online."""
        client = MemoryClient(self.gateway)
        client.say((2, {"token": f"token{user_id}", "properties": {}}))
        await next_event(client, "PRESENCE_UPDATE")
        return client


class InProcessCluster:
    """Successive leaders on the stores of `gateway_env`, and workers that `stack` closes."""

    def __init__(self, gateway_env: GatewayEnv, folder: Path, stack: AsyncExitStack) -> None:
        self.gateway_env, self.folder, self.stack = gateway_env, folder, stack
        self.path = folder / "owner.sock"
        self.epoch = 0
        self._owning = AsyncExitStack()
        stack.push_async_callback(self._owning.aclose)

    def make_runtime(
        self, log: Any, bus: MemoryBus, placement: Any, tasks: BackgroundTasks
    ) -> Runtime:
        """Return the runtime of one process."""
        shared = ("metadata", "blobs", "images", "clock", "settings")
        extra = {name: getattr(self.gateway_env.runtime, name) for name in shared}
        ids = SnowflakeGenerator(self.epoch)
        return Runtime(log=log, bus=bus, placement=placement, ids=ids, tasks=tasks, **extra)

    async def replace_leader(self, migrations: int = 1) -> None:
        """Stop the leader and start a new one, on which `gateway_env.call` then runs."""
        await self._owning.aclose()
        self.epoch += 1
        self.feed, tasks = Feed(self.epoch), BackgroundTasks()
        log = LmdbLog(self.folder / "log", map_size_bytes=1 << 26, reserve_bytes=0, sync=False)
        runtime = self.runtime = self.make_runtime(log, self.feed, LocalPlacement(), tasks)
        self.gateway_env.runtimes.append(runtime)
        owner = self.owner = ClusterLeader(
            runtime,
            Gateway(runtime, scale=1000.0),
            self.path,
            LOCAL_ADDRESS,
            NodeHelpers(Rules(0, b"", b""), lambda: (0, 0)),
            lambda: (),
            migrations=migrations,
            count=lambda who: None,
            metrics=str,
            unready=lambda: None,
        )
        for close in (log.close, tasks.close, owner.close):
            self._owning.push_async_callback(close)
        await owner.open(0)
        owner.start_serving()

    async def follower(self, number: int = 1, migrations: int = 1) -> Follower:
        """Return a new worker."""
        return await Follower(self, number, migrations).start()

    async def say(self, content: str, to: int = TEXT) -> int:
        """Let Ann write a message at the leader; return its ID."""
        created = await self.gateway_env.call(
            "create_message", ANN, {"content": content}, channel_id=to
        )
        return id_of(created)


@asynccontextmanager
async def in_process_cluster(
    gateway_env: GatewayEnv, folder: Path
) -> AsyncIterator[InProcessCluster]:
    """Yield a first leader without workers."""
    async with AsyncExitStack() as stack:
        created = InProcessCluster(gateway_env, folder, stack)
        await created.replace_leader()
        yield created


def id_of(reply: Any) -> int:
    """Return the ID in the reply of an operation."""
    return int(msgspec.json.decode(msgspec.json.encode(reply))["id"])


async def next_event(client: MemoryClient, name: str) -> Any:
    """Return the next event with this name. Events that have come with it are skipped."""
    found: list[Any] = []
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        await wait_until(lambda: found.extend(d for t, d in client.take() if t == name) or found)
    return found[0]

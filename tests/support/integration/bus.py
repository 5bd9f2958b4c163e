"""A cluster in the test's process: real routers, buses and hubs, connected by Unix sockets.

The test replaces the leases. It assigns the partitions, and decides when a leader fails.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import (
    PARTITIONS,
    LeaseHolder,
    PartitionGrant,
    PartitionMap,
    partition_of,
)
from hearth.core.ids import SnowflakeGenerator
from hearth.core.operator.releases import PREVIOUS_MIGRATION_COUNT
from hearth.core.ports.broker import Broker, OnEntry, Position, Publication, Topic
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster import protocol, remote_broker
from hearth.net.cluster.bus.records import BROADCAST
from hearth.net.cluster.client import ClusterClient
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import ClusterView, Discovery
from hearth.net.cluster.leader_network import LeaderNetwork
from hearth.net.cluster.leader_service import LeaderService
from hearth.net.cluster.protocol import ProcessIdentity
from hearth.net.cluster.remote_broker import BrokerService, RemoteBroker
from hearth.net.gateway.connection import Gateway
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.follow_ups import drain_outbox
from hearth.runtime.handover import release_partitions
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.runtime import Runtime
from hearth.store.broker.memory import MemoryBroker
from hearth.util.tasks import BackgroundTasks
from tests.support.cluster.presence import SharedPresenceTable
from tests.support.harness import wait_until
from tests.support.integration.followers import id_of, next_event
from tests.support.integration.gateway import ANN, GUILD_ID, TEXT, GatewayEnv, MemoryClient
from tests.support.memory_log import LogData, PartitionedMemoryLog

KEY = ClusterKey("the-secret-of-this-cluster")


class UnreliableBroker:
    """One process's connection to a broker, with faults. It is also the first subscription."""

    def __init__(self, broker: Broker) -> None:
        self.inner = broker
        self.is_cut = False
        self.blocks_publishing = False
        self.lost_replies = 0
        """How many of the next batches take effect, but fail."""
        self.muted: set[str] = set()
        """The kinds of topics whose entries pub/sub drops without notice."""
        self.topics: set[Topic] = set()
        self._subscription: Any = None

    def cut(self) -> None:
        """Break the connection until `is_cut` is cleared."""
        self.is_cut = True
        self._on_reset([*self.topics])

    async def switch(self, broker: Broker) -> None:
        """Reconnect to another primary."""
        await self._subscription.close()
        self.inner, self._subscription = broker, None
        self.subscription(self._on_entry, self._on_reset)
        self._on_reset([*self.topics])

    def _fail_if(self, condition: object) -> None:
        if condition:
            raise StorageUnavailableError("The broker does not answer.", "broker away", 1)

    def __getattr__(self, name: str) -> Any:
        async def call(*arguments: object) -> object:
            self._fail_if(self.is_cut)
            return await getattr(self.inner, name)(*arguments)

        return call

    async def publish(self, producer: int, sequence: int, entries: Sequence[Publication]) -> Any:
        self._fail_if(self.is_cut or self.blocks_publishing)
        positions = await self.inner.publish(producer, sequence, entries)
        is_lost, self.lost_replies = self.lost_replies, max(0, self.lost_replies - 1)
        self._fail_if(is_lost)
        return positions

    def subscription(self, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]) -> Any:
        def forward(topic: Topic, position: Position, data: bytes) -> None:
            if not self.is_cut and topic.kind not in self.muted:
                on_entry(topic, position, data)

        created = self.inner.subscription(forward, on_reset)
        if self._subscription is not None:
            return created
        self._subscription, self._on_entry, self._on_reset = created, on_entry, on_reset
        self.ping, self.close = created.ping, created.close
        return self

    async def subscribe(self, topics: Sequence[Topic]) -> list[Position]:
        self._fail_if(self.is_cut)
        self.topics.update(topics)
        return await self._subscription.subscribe(topics)

    def unsubscribe(self, topics: Sequence[Topic]) -> None:
        self.topics.difference_update(topics)
        self._subscription.unsubscribe(topics)


class _Process(Discovery):
    """A leader or worker on a node of its own."""

    runtime: Runtime

    def __init__(self, cluster: "InProcessCluster", migrations: int) -> None:
        self.cluster, self.id = cluster, next(cluster.ids)
        super().__init__(f"node{self.id}", KEY)
        address = NodeAddress("127.0.0.1", self.id)
        self.identity = ProcessIdentity(self._name, address, ("gateway",), "", self.id, migrations)
        self.path = self.socket(self.id, protocol.SERVICE)
        self.stack = AsyncExitStack()
        cluster.stack.push_async_callback(self.stack.aclose)
        self.update(cluster.view)

    def socket(self, node: int, service: str) -> Path:
        return self.cluster.folder / f"{service[0]}{node}"

    async def connect(self, address: NodeAddress, service: str, factory: Any) -> Any:
        path = str(self.socket(address.port, service))
        return (await asyncio.get_running_loop().create_unix_connection(factory, path))[1]

    def create_runtime(self, **parts: Any) -> None:
        for name in "metadata", "blobs", "images", "clock", "settings":
            parts[name] = getattr(self.cluster.env.runtime, name)
        self.runtime = Runtime(apply_rules=apply_rules, ids=SnowflakeGenerator(self.id), **parts)
        self.gateway = Gateway(self.runtime, scale=1000.0)

    async def call(self, name: str, caller: Any, body: Any = None, **params: Any) -> Any:
        """Run an operation from this process. In its leader, it doesn't wait for the broker."""
        self.cluster.env.runtimes[1:] = [self.runtime]
        return await self.cluster.env.call(name, caller, body, **params)

    async def say(self, content: str, to: int = TEXT, **body: object) -> int:
        """Let Ann post a message; return its ID."""
        body["content"] = content
        return id_of(await self.call("create_message", ANN, body, channel_id=to))


class ClusterLeader(_Process):
    """A leader. `fatal` collects the reasons for which it would have exited."""

    async def start(self) -> None:
        cluster, partitions, tasks = self.cluster, LedPartitions(), BackgroundTasks()
        self.fatal: list[str] = []
        self.broker: Any = UnreliableBroker(cluster.broker or MemoryBroker(cluster.env.clock))
        network = self.network = LeaderNetwork(
            self.identity,
            self.id,
            partitions,
            self,
            self.path,
            self.broker,
            is_durable=cluster.broker is not None,
            on_fatal=self.fatal.append,
        )
        self.log = await cluster.open_log(self)
        self.create_runtime(
            log=self.log,
            bus=network.bus,
            placement=network.placement,
            tasks=tasks,
            partitions=partitions,
        )
        network.attach(self.runtime)
        cluster.presence.add(self.runtime)
        self.service = LeaderService(
            network,
            self.runtime,
            self.gateway,
            self.path,
            count=lambda caller: None,
            metrics=str,
            unready=lambda: None,
        )
        for close in network.close, tasks.close, self.service.close:
            self.stack.push_async_callback(close)
        self.stack.callback(cluster.presence.expire, self.runtime)
        if cluster.broker is None:
            host, loop = BrokerService(self.broker.inner), asyncio.get_running_loop()
            path = str(self.socket(self.id, remote_broker.SERVICE))
            self.stack.push_async_callback(host.close)
            self.stack.push_async_callback(_close, await loop.create_unix_server(host.accept, path))
        await self.service.open()
        self.stack.push_async_callback(_close, self.service._server)
        self.service.start_serving()


async def _close(server: asyncio.Server) -> None:
    """Close a server. asyncio leaks a connection that it has accepted in the same iteration."""
    for listener in server.sockets:
        asyncio.get_running_loop().remove_reader(listener)
    for _ in range(3):
        await asyncio.sleep(0)
    server.close()


class ClusterWorker(_Process):
    """A worker."""

    async def start(self) -> None:
        cluster = self.cluster
        self.broker: Any = UnreliableBroker(cluster.broker or RemoteBroker(self))
        if cluster.broker is None:
            self.stack.push_async_callback(self.broker.inner.close)
        client = self.client = ClusterClient(
            self.identity, self, self.path, self.broker, is_durable=cluster.broker is not None
        )
        self.stack.push_async_callback(client.close)
        await client.connect()
        self.create_runtime(log=client.log, bus=client.bus, placement=client, tasks=client.tasks)
        client.attach(self.gateway)
        cluster.presence.add(self.runtime, self.gateway)
        self.stack.callback(cluster.presence.expire, self.runtime)

    def identify(self, user_id: int) -> MemoryClient:
        """Return a client that has just begun to log in."""
        client = MemoryClient(self.gateway)
        client.say((2, {"token": f"token{user_id}", "properties": {}}))
        return client

    async def log_in(self, user_id: int) -> MemoryClient:
        """Return a client that has received READY."""
        client = self.identify(user_id)
        await next_event(client, "READY")
        return client

    async def catch_up(self) -> None:
        """Reconnect to the broker, and wait until the clients have everything published."""
        self.broker.is_cut = False
        for leader in self.cluster.leaders:
            await leader.runtime.tasks.wait("bus-replay")
            await leader.runtime.tasks.wait("follow-up")
            await leader.network.flush()
            await leader.runtime.outbox.flush()
        for _ in range(2):
            await self.client.subscriber.sync([*self.broker.topics])
            for name in "follow", "welcome", "bus-compare", "bus-reload", "bus-users":
                await self.runtime.tasks.wait(name)
        await wait_until(lambda: not any(each.unsent for each in self.gateway.sessions.values()))

    async def verify(self) -> None:
        """Like `catch_up`, but also wait for the background checks after a failover."""
        await self.catch_up()
        await self.runtime.tasks.wait("bus-verify")
        await self.catch_up()


class InProcessCluster:
    """Leaders and workers on the stores of `env`. Without a `broker`, the one leader hosts it."""

    def __init__(
        self, env: GatewayEnv, folder: Path, broker: Broker | None, stack: AsyncExitStack
    ) -> None:
        self.env, self.folder, self.broker, self.stack = env, folder, broker, stack
        self.messages, self.presence, self.ids = LogData(), SharedPresenceTable(), count(1)
        self.leaders: list[ClusterLeader] = []
        self.workers: list[ClusterWorker] = []
        self.view = ClusterView()

    async def open_log(self, leader: ClusterLeader) -> Any:
        return PartitionedMemoryLog(self.messages, wall=self.env.clock.wall)

    def leader_of(self, aggregate_id: int) -> ClusterLeader:
        return next(leader for leader in self.leaders if leader.runtime.leads(aggregate_id))

    @property
    def leader(self) -> ClusterLeader:
        """The leader of the guild that Ann and Bob share."""
        return self.leader_of(GUILD_ID)

    async def add_worker(self, migrations: int = PREVIOUS_MIGRATION_COUNT) -> ClusterWorker:
        worker = ClusterWorker(self, migrations)
        self.workers.append(worker)
        await worker.start()
        return worker

    async def add_leader(self, migrations: int = PREVIOUS_MIGRATION_COUNT) -> ClusterLeader:
        leader = ClusterLeader(self, migrations)
        self.leaders.append(leader)
        await leader.start()
        return leader

    async def assign(self, to: ClusterLeader, partitions: Iterable[int], *, is_clean: bool) -> None:
        """Give a leader some partitions, and tell all processes."""
        before = self.view.partitions
        holders, epochs = [*before.holders], [*before.epochs]
        grants = [PartitionGrant(each, epochs[each] + 1, is_clean) for each in partitions]
        for grant in grants:
            holders[grant.partition], epochs[grant.partition] = to.id, grant.epoch
        leaders = {
            e.id: LeaseHolder(e.id, e.identity.name, e.identity.address) for e in self.leaders
        }
        self.view = ClusterView(PartitionMap(before.version + 1, leaders, (*holders,), (*epochs,)))
        for process in *self.leaders, *self.workers:
            process.update(self.view)
        await to.log.open_partitions(grants)
        await to.runtime.partitions.acquire(grants)
        await drain_outbox(to.runtime)

    async def fail_over(
        self,
        old: ClusterLeader | None = None,
        *,
        is_frozen: bool = False,
        migrations: int = PREVIOUS_MIGRATION_COUNT,
    ) -> ClusterLeader:
        """Replace a leader that has crashed, or that lives on without knowing it."""
        old = old or self.leader
        self.leaders.remove(old)
        if not is_frozen:
            await old.stack.aclose()
        new = await self.add_leader(migrations)
        await self.assign(new, old.runtime.partitions.epochs, is_clean=False)
        return new

    async def hand_over(self, aggregate_id: int = GUILD_ID) -> None:
        """Move an aggregate's partition to another leader, in an orderly way."""
        old, moved = self.leader_of(aggregate_id), [partition_of(aggregate_id)]
        await release_partitions(old.runtime, moved)
        await old.network.flush()
        await old.log.close_partitions(moved)
        await self.assign(next(e for e in self.leaders if e is not old), moved, is_clean=True)


@asynccontextmanager
async def in_process_cluster(
    env: GatewayEnv, folder: Path, broker: Broker | None
) -> AsyncIterator[InProcessCluster]:
    """Yield a cluster without workers. With a `broker`, `GUILD_ID` has a leader of its own."""
    async with AsyncExitStack() as stack:
        cluster = InProcessCluster(env, folder, broker, stack)
        apart = set() if broker is None else {partition_of(GUILD_ID)}
        for partitions in filter(None, ({*range(PARTITIONS)} - apart, apart)):
            await cluster.assign(await cluster.add_leader(), partitions, is_clean=True)
        for leader in cluster.leaders if broker else ():
            await leader.network.subscriber.sync([BROADCAST])  # They agree on the primary.
        yield cluster


with_and_without_valkey = pytest.mark.parametrize("cluster", ["shared", "hosted"], indirect=True)

"""Three leaders and a follower in one process, connected only by serialized calls and commits."""

import asyncio
from collections.abc import Collection, Sequence
from typing import Any

from msgspec import Struct

from hearth.core.cluster.invalidations import StandingChange
from hearth.core.cluster.partitions import PARTITIONS, PartitionGrant, partition_of
from hearth.core.commits import Commit, broadcast_part, decode_commit, encode_commit
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import OperationResult, Principal
from hearth.core.ports.workers import RpcClient
from hearth.core.rate_limits import RateLimitStatus
from hearth.runtime import rpc
from hearth.runtime.bus import MemoryBus
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.counters import AtomicCounters
from hearth.runtime.handover import release_partitions
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.runtime import Runtime
from hearth.store.broker.memory import MemoryBroker
from tests.support.memory_log import LogData, MemoryLog, PartitionedMemoryLog

LEADERS = 3


class InProcessRpc:
    """An RPC client for another runtime in this process. It serializes everything."""

    is_synced = True

    def __init__(self, leader: Runtime, requests: list[str] | None = None) -> None:
        self._leader = leader
        self._requests = [] if requests is None else requests

    async def call(
        self,
        name: str,
        caller: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> OperationResult:
        """Run the call at the leader."""
        self._requests.append(name)
        frame = rpc.encode_call(name, caller, params, body, query, reason, uploads)
        if self._leader.has_peers:
            await asyncio.sleep(0)  # The caller's earlier broadcasts arrive first.
        return rpc.decode_result(name, await rpc.handle_call(self._leader, frame))

    async def count(
        self, name: str, caller: Principal, params: dict[str, int | str]
    ) -> RateLimitStatus | None:
        """Count the call at the leader."""
        answer = await rpc.handle_call(self._leader, rpc.encode_count(name, caller, params))
        await asyncio.sleep(0)  # As on a wire, the answer follows all earlier commits.
        return rpc.decode_result(name, answer).limit

    async def snapshot(
        self, aggregate_id: int, members: Collection[int] | None = None
    ) -> Snapshot | None:
        """Return the leader's snapshot."""
        self._requests.append("snapshot")
        aggregate = await self._leader.load_aggregate(aggregate_id)
        frame = rpc.encode_snapshot(aggregate.snapshot, aggregate.version, members)
        return rpc.decode_snapshot(frame)


class MemoryCluster:
    """The last leader has only the partition of `guild_id`. The others alternate between the rest.

    Consecutive user IDs thus have different leaders, and so do new guilds and DMs.
    """

    def __init__(self, guild_id: int, commits: list[Commit]) -> None:
        self.holders = [partition % 2 for partition in range(PARTITIONS)]
        self.holders[partition_of(guild_id)] = LEADERS - 1
        self.leaders: list[Runtime] = []
        self.follower: Runtime
        self.data = LogData()
        self.logs: list[PartitionedMemoryLog] = []
        self.peer_requests: list[str] = []
        """What leaders have asked of each other: operation names, and "snapshot"."""
        self._commits = commits

    def add_leader(self, **options: Any) -> None:
        """Start the next leader. `options` are those of `Runtime`."""
        number = len(self.leaders)
        held = [partition for partition, holder in enumerate(self.holders) if holder == number]
        log, node = (
            PartitionedMemoryLog(self.data, held, wall=options["clock"].wall),
            _Node(self, number),
        )
        self.logs.append(log)
        self.leaders.append(
            Runtime(
                **options,
                apply_rules=apply_rules,
                log=log,
                bus=node,
                placement=node,
                partitions=LedPartitions(held),
            )
        )

    def add_follower(self, **options: Any) -> None:
        """Start the worker at which calls enter, and let the leaders share their counters."""
        node = _Node(self, None)
        self.follower = Runtime(**options, apply_rules=apply_rules, bus=node, placement=node)
        broker = MemoryBroker(self.follower.clock)
        for leader in self.leaders:
            leader.counters.shared = AtomicCounters(leader.counters, broker, leader.clock)

    def stored_messages(self) -> MemoryLog:
        """Return a view of all leaders' messages that needs no preloading."""
        log = MemoryLog()
        log.data = self.data
        return log

    def expire_caches(self) -> None:
        """Make leaders forget what earlier calls have loaded, so that no call can rely on it."""
        for leader, log in zip(self.leaders, self.logs, strict=True):
            log.expire()
            for _ in range(2):
                leader.users.sweep(leader.member_ids())

    async def move(self, aggregate_id: int, to: Runtime) -> None:
        """Hand an aggregate's partition over to another leader."""
        partition = partition_of(aggregate_id)
        old, new = self.holders[partition], self.leaders.index(to)
        grants = [
            PartitionGrant(partition, self.leaders[old].partitions.epochs[partition] + 1, True)
        ]
        await release_partitions(self.leaders[old], {partition})
        await self.logs[old].close_partitions([partition])
        await self.logs[new].open_partitions(grants)
        self.follower.evict([i for i in self.follower.aggregates if partition_of(i) == partition])
        self.holders[partition] = new
        await to.partitions.acquire(grants)

    def deliver(self, origin: MemoryBus, frame: bytes) -> None:
        """Give a commit to the processes that would get it from a broker."""
        commit, follower = decode_commit(frame), self.follower
        if (broadcast := broadcast_part(commit)) is not None:
            for runtime in (*self.leaders, follower):
                assert isinstance(runtime.bus, _Node)
                if runtime.bus is not origin:
                    runtime.bus.receive(broadcast)
        replica = follower.aggregates.get(commit.aggregate_id)
        if commit.version and (
            (replica and replica.snapshot) or commit.aggregate_id in follower._loading
        ):
            follower.receive(commit)
        if not any(type(entity) is StandingChange for entity in commit.save):
            self._commits.append(commit)


class _Node(MemoryBus):
    """One process's bus and placement. The follower has no `number`."""

    receive = MemoryBus.publish

    def __init__(self, cluster: MemoryCluster, number: int | None) -> None:
        super().__init__()
        self._cluster, self._number = cluster, number

    def publish(self, commit: Commit) -> None:
        # The frame is encoded last, because applying a commit can add to it.
        asyncio.get_running_loop().call_soon(lambda: self._cluster.deliver(self, frame))
        self.receive(commit)
        frame = encode_commit(commit)

    def leader_key(self, aggregate_id: int) -> object:
        return self._cluster.holders[partition_of(aggregate_id)]

    def leader_for(self, aggregate_id: int) -> RpcClient | None:
        return self._client(self._cluster.holders[partition_of(aggregate_id)])

    def leaders(self) -> list[RpcClient | None]:
        return [self._client(number) for number in range(LEADERS)]

    def _client(self, number: int) -> RpcClient | None:
        if number == self._number:
            return None
        requests = None if self._number is None else self._cluster.peer_requests
        return InProcessRpc(self._cluster.leaders[number], requests)

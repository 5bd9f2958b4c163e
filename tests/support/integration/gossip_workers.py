"""Workers with gossiped presence and partial replicas, around the leader of a `GatewayEnv`."""

import asyncio
from collections.abc import Collection
from typing import Any

from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import find_bots, replica_snapshot
from hearth.core.operations import OperationResult
from hearth.net.gateway.connection import Gateway
from hearth.runtime import rpc
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.runtime import Runtime
from tests.support.actions.cluster import InProcessRpc
from tests.support.cluster.presence import share_presence
from tests.support.integration.gateway import GatewayEnv, MemoryClient


class WorkerLink(InProcessRpc):
    """A worker's placement and RPC client. Responses wait while `responding` is cleared."""

    def __init__(self, leader: Runtime, *, is_partial: bool) -> None:
        self.requests: list[str] = []
        super().__init__(leader, self.requests)
        self._is_partial = is_partial
        self.responding = asyncio.Event()
        self.responding.set()

    def leader_key(self, aggregate_id: int) -> object:
        """Group calls by their client."""
        return self.leader_for(aggregate_id)

    def leader_for(self, aggregate_id: int) -> "WorkerLink":
        return self

    def leaders(self) -> list["WorkerLink"]:
        return [self]

    async def call(self, *args: Any) -> OperationResult:
        result = await super().call(*args)
        await asyncio.sleep(0)  # A response follows all earlier commits.
        await self.responding.wait()
        return result

    async def snapshot(
        self, aggregate_id: int, members: Collection[int] | None = None
    ) -> Snapshot | None:
        aggregate = await self._leader.load_aggregate(aggregate_id)
        if (snapshot := aggregate.snapshot) and self._is_partial:
            snapshot = replica_snapshot(snapshot, find_bots(snapshot))
        return rpc.decode_snapshot(rpc.encode_snapshot(snapshot, aggregate.version))


def worker_runtime(leader: Runtime, *, is_partial: bool = True) -> Runtime:
    """Return the runtime of a new worker."""
    shared = "metadata", "log", "blobs", "images", "bus", "clock", "ids", "tasks", "settings"
    link = WorkerLink(leader, is_partial=is_partial)
    return Runtime(
        **{name: getattr(leader, name) for name in shared}, apply_rules=apply_rules, placement=link
    )


class GossipWorkers:
    """Adds workers to `env`, whose own calls keep going straight to the leader."""

    def __init__(self, env: GatewayEnv) -> None:
        self.env = env
        self.shared = share_presence([env.runtime])

    def add(self, *, is_partial: bool = True) -> Gateway:
        """Start a worker. Unless it `is_partial`, it holds all members and sorts its own lists."""
        runtime = worker_runtime(self.env.runtime, is_partial=is_partial)
        gateway = Gateway(runtime, scale=1000.0)
        self.shared.add(runtime, gateway, is_partial=is_partial)
        self.env.gateways.append(gateway)
        return gateway

    async def connect(self, worker: Gateway, user_id: int, **identify: Any) -> MemoryClient:
        """Identify at a worker."""
        number = self.env.gateways.index(worker)
        return await self.env.connect(f"token{user_id}", gateway=number, **identify)

"""Compares what each node reports about its health with what it can do."""

import asyncio

from hearth.core.cluster.partitions import partition_of
from tests.support.cluster.chaos.actors import serial
from tests.support.cluster.chaos.clients import Api
from tests.support.cluster.chaos.deployment import Deployment, Node

HEALTHY = {
    "hearth_ready": 1,
    "hearth_storage_away": 0,
    "hearth_counters_away": 0,
    "hearth_cluster_linked": 1,
    "hearth_cluster_broken_links": 0,
    "hearth_cluster_stepped_down": 0,
}
"""The shipped alert rules fire on any other value, and on a failed scrape."""


def find_alerts(metrics: dict[str, float]) -> list[str]:
    tripped = [name for name, n in metrics.items() if HEALTHY.get(name.split("{")[0], n) != n]
    return tripped if metrics else ["up"]


class Monitor:
    """Writes to its own guilds, because a new event could repair a gap in the workload's."""

    def __init__(self, deployment: Deployment, api: Api) -> None:
        self._deployment, self._api, self._nodes = deployment, api, deployment.nodes
        self._who = self._nodes[0].server.create_user("monitor")
        self._guilds: list[tuple[int, int]] = []
        self._channels: dict[str, int] = {}
        """A channel of each leader."""

    async def check_settled(self) -> None:
        """Check that every node leads its share again, serves, and has no alert."""
        await self._deployment.check_balanced()
        leaders = await self._deployment.leaders()
        while True:
            self._channels = {leaders.get(partition_of(id), ""): at for id, at in self._guilds}
            if self._channels.keys() >= {*leaders.values()}:
                break
            self._guilds.append(self._nodes[0].server.guild("Probe", "monitor"))
        for node in self._nodes:
            assert not (alerts := find_alerts(await node.metrics())), f"{node.name}: {alerts}"
        await self.check_healed()

    async def check_healed(self) -> None:
        await self._deployment.check_ready()
        await asyncio.gather(*map(self._check_serves, self._nodes))

    async def check_honest(self, *, is_local: bool) -> int:
        """Check during a fault that each node serves or says otherwise. Return how many serve."""

        async def check(node: Node) -> bool:
            if is_ready := await node.is_ready():
                await self._check_serves(node)
            metrics = await node.metrics()
            leads = metrics.get("hearth_cluster_partitions")
            if not is_ready or (self._deployment.leader_count > 1 and not leads):
                assert find_alerts(metrics), f"{node.name} trips no alert: {is_ready=} {leads=}"
            assert is_ready or not (is_local and leads), f"{node.name} keeps its partitions"
            return is_ready

        ready = sum(await asyncio.gather(*map(check, self._nodes)))
        assert not is_local or ready >= len(self._nodes) - 1, f"only {ready} nodes are ready"
        return ready

    async def _check_serves(self, node: Node) -> None:
        for leader, channel in self._channels.items():
            for request in (
                ("POST", f"/channels/{channel}/messages", {"content": "probe"}),
                ("PATCH", f"/channels/{channel}", {"topic": str(next(serial))}),
            ):
                reply = await self._api.call(self._who, *request, node=node, timeout_s=4.0)
                assert reply.is_ok, f"{node.name} is ready, but {request[0]} to {leader}: {reply}"

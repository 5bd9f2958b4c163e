"""Full servers on their engines, as an operator sees them."""

import asyncio
import socket
import sys
from pathlib import Path

import aiohttp

from hearth.core.cluster.partitions import PARTITIONS
from tests.support.cluster.chaos.engines import Engines
from tests.support.cluster.chaos.machines import START_TIMEOUT_S, Machine, Network, eventually
from tests.support.cluster.nodes import KEY
from tests.support.harness import Server
from tests.support.paths import SITECUSTOMIZE_DIR


class Node(Machine):
    def __init__(self, network: Network, name: str) -> None:
        super().__init__(network, name)
        self.server = Server(self.folder, scale=100_000.0, port=8080)
        self.server.host = self.host
        self.url = self.server.url
        self.env = self.server.env | self.env | {"PYTHONPATH": str(SITECUSTOMIZE_DIR)}
        options = "--data", self.folder, "--listen", f"{self.host}:8080"
        self.command = sys.executable, "-m", "hearth", "serve", *options

    def configure(self, section: str, **settings: object) -> None:
        self.env |= {f"HEARTH_{section}_{name}": str(value) for name, value in settings.items()}

    def processes(self, role: str) -> list[int]:
        """Return the `supervisor`, the `leader`, each `worker`, or each `helper` of theirs."""
        assert self.process is not None
        first = self.process.pid
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(str(self.folder / "admin.sock"))
            leader = admin.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED)
        children = {*map(int, Path(f"/proc/{first}/task/{first}/children").read_text().split())}
        workers = {first} if leader == first else children - {leader}
        helpers = {*self.pids()} - {first, leader, *workers}
        roles = {"supervisor": {first}, "leader": {leader}, "worker": workers, "helper": helpers}
        return sorted(roles[role])

    async def is_ready(self) -> bool:
        return bool(await self._get("/readyz", 3))

    async def metrics(self) -> dict[str, float]:
        lines = (await self._get("/metrics", 8)).splitlines()
        pairs = (line.rsplit(" ", 1) for line in lines if line.startswith("hearth_"))
        return {name: float(value) for name, value in pairs}

    async def _get(self, path: str, timeout_s: float) -> str:
        headers = {"Authorization": f"Bearer {KEY}"}
        try:
            async with (
                asyncio.timeout(timeout_s),
                aiohttp.ClientSession(headers=headers, raise_for_status=True) as http,
                http.get(self.url + path) as response,
            ):
                return await response.text()
        except (aiohttp.ClientError, OSError):
            return ""


class Deployment:
    """A cluster, or with one node a single machine without `[cluster]`."""

    def __init__(self, folder: Path, nodes: int, workers: int, cassandra: int, shards: int) -> None:
        self.network = Network(folder)
        self.nodes = [Node(self.network, f"node{n + 1}") for n in range(nodes)]
        self.engines = Engines(self.network, cassandra, shards)
        self.is_cluster = nodes > 1
        self.leader_count = nodes if shards else 1
        seeds = ",".join(f"{node.host}:7000" for node in self.nodes)
        for node in self.nodes:
            node.configure("STORAGE", **self.engines.settings())
            node.configure("SERVER", WORKERS=workers)
            node.configure("VOICE", PROCESSES=int(workers > 1))
            node.configure("METRICS", TOKEN=KEY)
            node.configure("HTTP", CONNECTIONS_PER_ADDRESS=10_000)
            if self.is_cluster:
                address = f"{node.host}:7000"
                node.configure("CLUSTER", NAME=node.name, ADDRESS=address, KEY=KEY, NODES=seeds)

    async def start(self) -> None:
        """Start whatever doesn't run, and wait until all nodes serve."""
        for machine in reversed(self.network.machines):
            await machine.start()
        await eventually(self.check_ready, START_TIMEOUT_S)

    async def check_ready(self) -> None:
        for node in self.nodes:
            if not node.is_running:
                raise RuntimeError(f"{node.name} has exited: {node.log.read_text()[-1000:]}")
            assert await node.is_ready(), f"{node.name} is not ready"

    async def check_balanced(self) -> None:
        if self.is_cluster:
            reports = [await node.metrics() for node in self.nodes]
            counts = [n for report in reports if (n := report.get("hearth_cluster_partitions"))]
            assert (len(counts), sum(counts)) == (self.leader_count, PARTITIONS), counts
            assert max(counts) - min(counts) <= 1, f"partitions are unbalanced: {counts}"

    async def leaders(self) -> dict[int, str]:
        """Return each partition's node. This is the test's only look inside, to aim its posts."""
        if not self.is_cluster:
            return dict.fromkeys(range(PARTITIONS), self.nodes[0].name)
        query = "SELECT partition, name FROM hearth_partitions JOIN hearth_leaders ON holder = id"
        return dict(await self.engines.postgres[0].query(query))

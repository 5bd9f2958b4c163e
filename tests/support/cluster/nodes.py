"""A test cluster: three nodes at 127.0.0.1 to 127.0.0.3, with real storage servers."""

import asyncio
import atexit
import json
import os
import shutil
import signal
import socket
import ssl
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from itertools import combinations
from pathlib import Path
from typing import Any, Self
from urllib.parse import urlsplit

import aiohttp

from hearth.core.cluster.partitions import PARTITIONS, partition_of
from hearth.core.cluster.status import STATUS_SOCKET
from tests.support import hang_injection
from tests.support.cluster.namespaces import NamespaceBridge, NetworkNamespace
from tests.support.cluster.waits import waiting_for
from tests.support.harness import (
    METRICS_HEADERS,
    WAIT_TIMEOUT_S,
    Client,
    Server,
    backoff,
    is_running,
    reserve_port,
)
from tests.support.services import cassandra, postgres, valkey
from tests.support.services.s3 import S3Server, settings

REQUEST_TIMEOUT_S = 10.0
"""Time for a node to answer a request. One that was stopped never does."""

POLL_INTERVAL_S, POLL_TIMEOUT_S = 0.1, 3.0

KEY = "the-secret-of-this-cluster"


class Node(Server):
    """One node. `url` is its own address."""

    def __init__(self, folder: Path, number: int, port: int, env: dict[str, str]) -> None:
        host = f"127.0.0.{number}"
        own = {
            "HEARTH_CLUSTER_NAME": f"node{number}",
            "HEARTH_CLUSTER_KEY": KEY,
            "HEARTH_CLUSTER_ADDRESS": f"{host}:{port}",
        }
        super().__init__(folder / f"node{number}", scale=1000.0, port=reserve_port(), **(own | env))
        self.host = host
        self.place = host, port
        """The address for other nodes."""
        self.tls: ssl.SSLContext | None = None
        """A client context that trusts the node, if it has a certificate."""
        self.machine: NetworkNamespace | None = None
        """Its own network, if `isolate_nodes` has made one."""
        self.cables: NamespaceBridge | None = None
        """What then connects it to the other nodes and the engines."""

    def start(self) -> Self:
        """Start the node. Clients reach an isolated one even during a partition."""
        if self.machine is None:
            return super().start()
        self.namespace_pid = self.machine.pid
        with self._listen() as self.listener:
            return super().start()

    def _listen(self) -> socket.socket:
        deadline = time.monotonic() + WAIT_TIMEOUT_S
        while True:
            try:
                return socket.create_server((self.host, self.port), backlog=4096)
            except OSError:  # The workers of a killed node hold the port until they have ended.
                if time.monotonic() > deadline:
                    raise
                time.sleep(POLL_INTERVAL_S)

    def install(self, checkout: Path) -> None:
        """Run the code of another checkout from the next start on."""
        self.prefix = "env", "-C", str(checkout)

    async def status(self, query: str = "") -> tuple[int, str]:
        """Return the answer of `/readyz`, or 0 if there is none."""
        status, text = await self._get(f"/readyz{query}", REQUEST_TIMEOUT_S)
        return status, json.loads(text)["status"] if status else ""

    async def waits_for(self, reason: str) -> bool:
        """Return whether `/readyz` gives a reason that contains this text."""
        status, text = await self._get("/readyz")
        return status == 503 and reason in json.loads(text).get("reason", "")

    async def shows(self, name: str, value: float) -> None:
        """Wait until a metric has a value."""
        for delay_s in backoff(POLL_INTERVAL_S):
            if await self.metric(name) == value:
                return
            await asyncio.sleep(delay_s)

    async def metric(self, name: str) -> float | None:
        """Return one of the node's metrics, or None if it is unavailable."""
        return (await self.metrics()).get(name)

    async def metrics(self) -> dict[str, float]:
        """Return all of the node's metrics, or nothing if they are unavailable."""
        lines = (await self._get("/metrics"))[1].splitlines()
        pairs = (line.rsplit(" ", 1) for line in lines if line.startswith("hearth_"))
        return {name: float(value) for name, value in pairs}

    async def _get(self, path: str, within_s: float = POLL_TIMEOUT_S) -> tuple[int, str]:
        try:
            timeout = aiohttp.ClientTimeout(total=within_s)
            async with (
                aiohttp.ClientSession(timeout=timeout, headers=METRICS_HEADERS) as http,
                http.get(self.url + path, ssl=self.tls or True) as response,
            ):
                return response.status, await response.text()
        except (aiohttp.ClientError, TimeoutError):
            return 0, ""

    def hang(self) -> None:
        """Block the node agent's event loop for an hour."""
        os.kill(self.member(), hang_injection.SIGNAL)

    def member(self) -> int:
        """Return the ID of the process that runs the agent and the leader."""
        assert self.process is not None
        with socket.socket(socket.AF_UNIX) as status:
            status.connect(str(self.data / STATUS_SOCKET))
            peer = status.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
        pid = int.from_bytes(peer[:4], sys.byteorder)
        assert pid in _descendants(self.process.pid)
        return pid

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to all processes of the node."""
        assert self.process is not None
        pids = self.process.pid, *_descendants(self.process.pid)
        for pid in pids:
            with suppress(ProcessLookupError):  # A node that lost its lease ends with its helpers.
                os.kill(pid, number)
        # A killed process keeps its sockets and locks until the scheduler lets it exit.
        while number == signal.SIGKILL and any(map(_has_live_threads, pids)):
            time.sleep(0.01)


def _has_live_threads(pid: int) -> bool:
    """A process shows as a zombie while its other threads still hold its files."""
    try:
        return is_running(pid) or len([*Path(f"/proc/{pid}/task").iterdir()]) > 1
    except (FileNotFoundError, ProcessLookupError):
        return False


def _descendants(pid: int) -> list[int]:
    """Return all processes that a process has started, and those that they have started."""
    try:
        received = Path(f"/proc/{pid}/task/{pid}/children").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return []
    children = [int(item) for item in received.split()]
    return [*children, *(item for child in children for item in _descendants(child))]


@cache
def shared_valkey() -> valkey.Valkey:
    """Return the server that all clusters of this process share. Each has its own key prefix."""
    folder = Path(tempfile.mkdtemp(prefix="hearth-valkey-"))
    atexit.register(shutil.rmtree, folder)
    server = valkey.Valkey(folder)
    server.start()
    atexit.register(server.kill)
    return server


async def cluster(
    folder: Path,
    s3: S3Server,
    database: str | None = None,
    count: int = 4,
    counters: str | None = None,
) -> list[Node]:
    """Return the nodes of a new cluster, not yet started. `counters=""` leaves Valkey out."""
    port = reserve_port()
    env = {
        "HEARTH_CLUSTER_NODES": ",".join(f"127.0.0.{n}:{port}" for n in (1, 2, 3)[:count]),
        "HEARTH_STORAGE_METADATA": database or postgres.server().create(),
        "HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace(),
        **settings(s3.place()),
    }
    if counters != "":
        env["HEARTH_STORAGE_COUNTERS"] = counters or valkey.address(shared_valkey().port)
    return [Node(folder, number, port, env) for number in range(1, count + 1)]


def isolate_nodes(nodes: Sequence[Node]) -> NamespaceBridge:
    """Give each node a machine of its own. Call this before they start."""
    cables = NamespaceBridge()
    for node in nodes:
        node.cables = cables
        node.machine = cables.machine()
        node.machine.name = node.env["HEARTH_CLUSTER_NAME"]
        cables.expose(node.machine, (node.host, node.port))
        for name in ("METADATA", "MESSAGES", "S3_ENDPOINT", "COUNTERS"):
            if port := urlsplit(node.env.get(f"HEARTH_STORAGE_{name}", "")).port:
                cables.serve(node.machine, port)
    for one, two in combinations(nodes, 2):
        assert one.machine is not None
        assert two.machine is not None
        cables.join(one.machine, one.place, two.machine, two.place)
    return cables


def assignment(node: Node) -> list[tuple[str | None, int]]:
    """Return the name of each partition's leader and its epoch, as the database has them."""
    import psycopg

    with psycopg.connect(node.env["HEARTH_STORAGE_METADATA"]) as connection:
        return connection.execute(
            "SELECT name, epoch FROM hearth_partitions LEFT JOIN hearth_leaders ON holder = id"
            " ORDER BY partition"
        ).fetchall()


async def leader_of(nodes: Sequence[Node], aggregate_id: int) -> Node:
    """Return the leader of a guild, DM or user, as soon as one of these nodes is."""
    for delay_s in backoff(POLL_INTERVAL_S):
        name, _ = (await asyncio.to_thread(assignment, nodes[0]))[partition_of(aggregate_id)]
        for node in nodes:
            if node.process is not None and node.env["HEARTH_CLUSTER_NAME"] == name:
                return node
        await asyncio.sleep(delay_s)


async def coordinator(nodes: Sequence[Node]) -> Node:
    """Return the coordinator, as soon as one of these nodes is. Old versions have one leader."""
    for delay_s in backoff(POLL_INTERVAL_S):
        for node in nodes:
            metrics = await node.metrics()
            is_leading = "hearth_log_queue" in metrics and metrics.get(
                "hearth_cluster_partitions", 1
            )
            if is_leading and metrics.get("hearth_cluster_owner"):
                return node
        await asyncio.sleep(delay_s)


async def wait_connected(nodes: Sequence[Node]) -> None:
    """Wait until all these nodes serve, and agree on the coordinator."""
    for delay_s in backoff(POLL_INTERVAL_S):
        metrics = [await node.metrics() for node in nodes]
        epochs = {found.get("hearth_cluster_epoch") for found in metrics}
        if len(epochs) == 1 and all(found.get("hearth_cluster_linked") for found in metrics):
            return
        await asyncio.sleep(delay_s)


async def wait_balanced(nodes: Sequence[Node]) -> None:
    """Wait until these nodes lead all partitions, and none is about to move."""
    leaders = [node for node in nodes if "jobs" in node.env.get("HEARTH_CLUSTER_ROLES", "jobs")]
    spread = 1 if nodes[0].env.get("HEARTH_STORAGE_COUNTERS") else PARTITIONS
    counts: list[float] = []
    with waiting_for("balanced, connected nodes", lambda: [f"partitions: {counts}"]):
        for delay_s in backoff(2 * POLL_INTERVAL_S):
            counts = [await node.metric("hearth_cluster_partitions") or 0 for node in leaders]
            if sum(counts) == PARTITIONS and max(counts) - min(counts) <= spread:
                return await wait_connected(nodes)
            await asyncio.sleep(delay_s)


async def guild_led_by(nodes: Sequence[Node], leader: Node, owner: str) -> tuple[int, int]:
    """Create guilds until `leader` leads one. Return its ID and that of its channel."""
    while True:
        guild, channel = await asyncio.to_thread(leader.guild, "Den", owner)
        if await leader_of(nodes, guild) is leader:
            return guild, channel


async def retry_at_leader(
    who: Client, nodes: Sequence[Node], method: str, path: str, **more: Any
) -> Any:
    """Repeat a request at the coordinator until it succeeds. Return the body."""
    timeout = aiohttp.ClientTimeout(total=REQUEST_TIMEOUT_S)
    for delay_s in backoff():
        who.server = await coordinator(nodes)
        try:
            response = await who.call(method, path, timeout=timeout, **more)
        except (aiohttp.ClientError, TimeoutError):
            continue
        if response.status < 300:
            return response.body
        assert response.status >= 500, response.body
        await asyncio.sleep(delay_s)


async def try_post(node: Node, who: Client, place: str) -> int:
    """Post a message at a node; return the status, or 0 if there is no answer."""
    headers = {"Authorization": who.token}
    try:
        async with (
            aiohttp.ClientSession(headers=headers) as http,
            http.post(f"{node.url}/api/v10{place}", json={"content": "late"}) as response,
        ):
            return response.status
    except aiohttp.ClientError:
        return 0

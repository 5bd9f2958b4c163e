"""Leader discovery within a node: the agent tells its workers who leads each partition."""

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import TypeVar

import msgspec
from msgspec import Struct

from hearth.core.cluster.nodes import Node, NodeAddress, NodeRecord
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, LeaseHolder, PartitionMap
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.services import connect_service
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.net.workers.voice_relay import listen_unix, unlink_socket
from hearth.runtime.periodic import supervise

P = TypeVar("P", bound=asyncio.Protocol)

AGENT_SOCKET = "node.sock"
"""The agent's socket in the data directory."""

RETRY_DELAY_S = 0.05


class ClusterView(Struct, frozen=True):
    """The cluster as a node's agent sees it."""

    partitions: PartitionMap = PartitionMap()
    """A hint for routing. A listed leader may not have opened a partition yet, or have let go."""
    peers: tuple[Node, ...] = ()
    """The other nodes that gossip has not declared dead, whatever their roles."""
    cut_off: bool = False
    """Whether this node has lost its peers or the database, and others serve in its place."""
    in_doubt: bool = False
    """Whether this node is about to be cut off."""
    broken_links: int = 0
    """The number of running nodes that this one cannot reach, or that cannot reach it."""
    address: NodeAddress | None = None
    """This node's resolved address."""
    obstacle: str = ""
    """Why this node doesn't lead although it should, or an empty string."""

    @property
    def coordinator(self) -> LeaseHolder | None:
        """The leader that runs the server-wide jobs, if there is one."""
        return self.partitions.leader_of(COORDINATOR_PARTITION)


class WorkerLoad(Struct, frozen=True):
    """The state of one worker."""

    sessions: int = 0
    lag_s: float | None = None
    """The slowest leader's latest round-trip time. None while the worker cannot serve."""
    wants_record: bool = False
    """Asks for the node's `NodeRecord`."""


class Discovery:
    """One process's view of the cluster, on the node `name`."""

    def __init__(self, name: str, key: ClusterKey) -> None:
        self._name, self.key = name, key
        self.view = ClusterView()
        self.has_view = asyncio.Event()
        """Set with the first view."""
        self.hooks: list[Callable[[], None]] = []
        """Called after each new view."""
        self._is_closed = False
        self._healed_at = -inf

    @property
    def since_split_s(self) -> float:
        """Time since a link to another node was last broken."""
        return 0.0 if self.view.broken_links else time.monotonic() - self._healed_at

    def close(self) -> None:
        """Ignore further views."""
        self._is_closed = True

    def update(self, view: ClusterView) -> None:
        """Replace the view, and call the hooks."""
        if self._is_closed:
            return
        if self.view.broken_links:
            self._healed_at = time.monotonic()
        self.view = view
        self.has_view.set()
        for hook in self.hooks:
            hook()

    async def connect(self, address: NodeAddress, service: str, factory: Callable[[], P]) -> P:
        """Open a connection to a service of any node; return its protocol. Raises OSError."""
        return await connect_service(address, self.key, service, self._name, factory)


class DiscoveryServer:
    """The agent's side, which listens at `path`."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._server: asyncio.Server | None = None
        self.view: ClusterView | None = None
        self.loads: dict[RpcConnection, WorkerLoad] = {}
        self.get_record: Callable[[], NodeRecord] = lambda: NodeRecord("")

    async def open(self) -> None:
        self._server = await listen_unix(
            self._path, lambda: RpcConnection(self._on_frame, self._on_close)
        )

    def close(self) -> None:
        if self._server is not None:
            self._server.close()
            unlink_socket(self._path)

    def publish(self, view: ClusterView) -> None:
        """Send a changed view immediately, because this process may be about to exit."""
        if view != self.view:
            self.view = view
            for connection in self.loads:
                connection.send(FrameKind.VIEW, msgspec.msgpack.encode(view))
                connection.flush()

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if connection not in self.loads and self.view is not None:
            connection.send(FrameKind.VIEW, msgspec.msgpack.encode(self.view))
        load = self.loads[connection] = msgspec.msgpack.decode(data, type=WorkerLoad)
        if load.wants_record:
            connection.send(FrameKind.LOAD, msgspec.msgpack.encode(self.get_record()))

    def _on_close(self, connection: RpcConnection) -> None:
        self.loads.pop(connection, None)


class DiscoveryClient(Discovery):
    """A worker's side, on the node `name`. It keeps the last view while the agent restarts."""

    def __init__(self, path: Path, name: str, key: ClusterKey) -> None:
        super().__init__(name, key)
        self._path = path
        self._wire: RpcConnection | None = None
        self.record = NodeRecord(name)
        """This node's measurements. They change too often to be part of the view."""

    async def run(self) -> None:
        """Stay connected to the agent until canceled."""
        loop, closed = asyncio.get_running_loop(), asyncio.Event()

        async def connect() -> None:
            with suppress(OSError):
                closed.clear()
                _, self._wire = await loop.create_unix_connection(
                    lambda: RpcConnection(self._on_frame, lambda connection: closed.set()),
                    str(self._path),
                )
                self.report(WorkerLoad())
                try:
                    await closed.wait()
                finally:
                    self._wire.abort()

        await supervise("discovery", connect, RETRY_DELAY_S)

    def report(self, load: WorkerLoad) -> None:
        """Report this worker's load to the agent."""
        if self._wire is not None:
            self._wire.send(FrameKind.LOAD, msgspec.msgpack.encode(load))

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if kind is FrameKind.LOAD:
            self.record = msgspec.msgpack.decode(data, type=NodeRecord)
        else:
            self.update(msgspec.msgpack.decode(data, type=ClusterView))

"""Leader discovery within a node: the agent notifies its workers of the leader's address.

Workers use the same connection to pass search jobs to the agent.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

import msgspec
from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.services import connect_service
from hearth.net.workers.connection import FrameKind, PeerClosedError, RpcConnection
from hearth.net.workers.voice_relay import listen_unix, unlink_socket
from hearth.util.tasks import BackgroundTasks

P = TypeVar("P", bound=asyncio.Protocol)

AGENT_SOCKET = "node.sock"
"""The agent's socket in the data directory."""

RETRY_DELAY_S = 0.05


class ClusterView(Struct, frozen=True):
    """The cluster as a node's agent sees it."""

    owner: NodeAddress | None = None
    epoch: int = 0
    cut_off: bool = False
    """Whether this node has lost its quorum."""
    searches: bool = False
    """Whether the agent accepts search jobs."""
    in_doubt: bool = False
    """Whether this node is about to lose its quorum."""


class WorkerLoad(Struct, frozen=True):
    """The state of one worker."""

    sessions: int = 0
    lag_s: float | None = None
    """The latest round-trip time to the leader, queued behind events. None without a leader."""
    rules: tuple[str, str] | None = None
    """`NodeLoad.rules`, if this worker does jobs."""


class DiscoveryServer:
    """The agent's side. It listens at `path`, and passes workers' jobs to `run_job`."""

    def __init__(self, path: Path, run_job: Callable[[bytes], Awaitable[bytes]]) -> None:
        self._path, self._run_job = path, run_job
        self._tasks = BackgroundTasks()
        self._server: asyncio.Server | None = None
        self.view: ClusterView | None = None
        self.loads: dict[RpcConnection, WorkerLoad] = {}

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
        if kind is FrameKind.JOB:
            self._tasks.start(self._respond(connection, number, data), name="job")
            return
        if connection not in self.loads and self.view is not None:
            connection.send(FrameKind.VIEW, msgspec.msgpack.encode(self.view))
        self.loads[connection] = msgspec.msgpack.decode(data, type=WorkerLoad)

    async def _respond(self, connection: RpcConnection, number: int, data: bytes) -> None:
        response = b""
        try:
            response = await self._run_job(data)
        finally:
            connection.send(FrameKind.ANSWER, response, number)

    def _on_close(self, connection: RpcConnection) -> None:
        self.loads.pop(connection, None)


class DiscoveryClient:
    """A worker's side, on the node `name`. It keeps the last view while the agent restarts."""

    def __init__(self, path: Path, name: str, key: ClusterKey) -> None:
        self._path, self._name, self._key = path, name, key
        self._wire: RpcConnection | None = None
        self.view = ClusterView()
        self.has_view = asyncio.Event()
        """Set with the first view."""
        self.hooks: list[Callable[[], None]] = []
        """Called after each new view."""

    async def run(self) -> None:
        """Stay connected to the agent until canceled."""
        loop, closed = asyncio.get_running_loop(), asyncio.Event()
        while True:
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
            await asyncio.sleep(RETRY_DELAY_S)

    def report(self, load: WorkerLoad) -> None:
        """Report this worker's load to the agent."""
        if self._wire is not None:
            self._wire.send(FrameKind.LOAD, msgspec.msgpack.encode(load))

    async def run_job(self, job: bytes) -> bytes:
        """Return the agent's result for a job, or empty bytes."""
        if self._wire is not None and self.view.searches:
            with suppress(PeerClosedError):
                return await self._wire.request(FrameKind.JOB, job)
        return b""

    async def connect(self, address: NodeAddress, service: str, factory: Callable[[], P]) -> P:
        """Open a connection to a service of any node; return its protocol. Raises OSError."""
        return await connect_service(address, self._key, service, self._name, factory)

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        self.view = msgspec.msgpack.decode(data, type=ClusterView)
        self.has_view.set()
        for hook in self.hooks:
            hook()

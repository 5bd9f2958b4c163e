"""A node's presence relay: the sockets and timers around a `PresenceRouter`.

It runs in a worker, so that presence does not depend on a leader. The agent has the node's only
port, and passes the connections of other relays on before their TLS handshake.
"""

import asyncio
import fcntl
import random
import socket
import ssl
from contextlib import suppress
from hashlib import shake_128
from pathlib import Path
from time import monotonic, time

import msgspec
from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.presence import gossip
from hearth.core.cluster.presence.gossip import PresenceMessage
from hearth.core.cluster.presence.records import Request
from hearth.core.cluster.presence.router import PresenceRouter
from hearth.net.cluster.connections import accept_node, connect_node
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.net.workers.voice_relay import bind_private_socket, listen_unix, unlink_socket
from hearth.runtime.periodic import supervise
from hearth.util.tasks import BackgroundTasks

RELAY_SOCKET = "topics.sock"
"""Where the node's processes reach the relay."""

PEERS_SOCKET = "relays.sock"
"""Where the agent sends the connections of other relays."""

LOCK_FILE = "topics.lock"

RETRY_DELAY_S = 0.5

GOODBYE_S = 0.01
"""Lets the event loop write the last messages."""

PROCESS_TIMEOUT_S = 10.0
"""A silent process is disconnected after this long, because its notices would pile up."""


class ProcessReport(Struct, frozen=True, array_like=True):
    """A process's message to the relay. It also serves as a heartbeat."""

    origin: int
    requests: list[Request]


_encode = msgspec.msgpack.Encoder().encode
_decode_report = msgspec.msgpack.Decoder(ProcessReport).decode
_decode_message = msgspec.msgpack.Decoder(PresenceMessage).decode


def pass_to_relay(data: Path, connection: socket.socket) -> None:
    """Give the relay a peer's connection. If there is no relay, the peer tries again."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as relay, suppress(OSError):
        relay.setblocking(False)
        relay.connect(str(data / PEERS_SOCKET))
        socket.send_fds(relay, [b"\0"], [connection.fileno()])


async def run_relay(data: Path, cluster: tuple[NodeAddress, Discovery] | None) -> None:
    """Wait until no other worker is the node's relay, and then be it until canceled."""
    with (data / LOCK_FILE).open("wb") as lock:
        while True:
            with suppress(BlockingIOError):
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            await asyncio.sleep(RETRY_DELAY_S)
        await _Relay(cluster).serve(data)


class _Relay:
    def __init__(self, cluster: tuple[NodeAddress, Discovery] | None) -> None:
        self._cluster, self._tasks = cluster, BackgroundTasks()
        name = f"{cluster[0].host} {cluster[0].port}" if cluster else ""
        self._router = PresenceRouter[RpcConnection](
            int.from_bytes(shake_128(name.encode()).digest(8)),
            random.SystemRandom(),
            lambda peer, message: peer.send(FrameKind.CALL, _encode(message)),
        )
        self._gossip = self._router.gossip
        self._processes: dict[int, tuple[RpcConnection, float]] = {}
        """Each local process's connection, and when it last reported."""
        self._peers: set[RpcConnection] = set()
        self._dialing: set[NodeAddress] = set()
        self._changed = asyncio.Event()
        self._is_closed = False

    async def serve(self, data: Path) -> None:
        loop = asyncio.get_running_loop()
        with bind_private_socket(data / PEERS_SOCKET, socket.SOCK_DGRAM) as inbox:
            inbox.setblocking(False)
            server = await listen_unix(
                data / RELAY_SOCKET, lambda: RpcConnection(self._on_report, self._detach)
            )
            if self._cluster is not None:
                tls = self._cluster[1].key.tls_context(ssl.PROTOCOL_TLS_SERVER)
                loop.add_reader(inbox, self._receive_socket, inbox, tls)
            self._tasks.start(self._run_rounds(), name="presence-gossip")
            try:
                await supervise("presence-relay", self._flush, gossip.ROUND_S, wakeup=self._changed)
            finally:
                self._is_closed = True
                loop.remove_reader(inbox)
                server.close()
                for name in (RELAY_SOCKET, PEERS_SOCKET):
                    unlink_socket(data / name)
                self._gossip.greet([*self._peers], is_leaving=True)
                connections = *self._peers, *(process for process, _ in self._processes.values())
                for connection in connections:
                    connection.flush()
                    loop.call_later(GOODBYE_S, connection.abort)
                await self._tasks.close()
                await asyncio.sleep(2 * GOODBYE_S)

    async def _flush(self) -> None:
        for origin, notice in self._router.flush().items():
            self._processes[origin][0].send(FrameKind.CALL, _encode(notice))
        await asyncio.sleep(self._router.flush_interval_s)

    async def _run_rounds(self) -> None:
        ticked_at = monotonic()

        async def run_round() -> None:
            nonlocal ticked_at
            elapsed_s, ticked_at = monotonic() - ticked_at, monotonic()
            self._router.tick(elapsed_s, time(), [*self._peers])
            self._changed.set()
            for process, reported_at in [*self._processes.values()]:
                if self._gossip.uptime_s - reported_at > PROCESS_TIMEOUT_S:
                    process.abort()
            if self._cluster is not None:
                self._dial_peers(*self._cluster)

        await supervise("presence-gossip", run_round, gossip.ROUND_S)

    # Local processes

    def _on_report(self, process: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        if self._is_closed or not process.is_open:
            process.abort()
            return
        report = _decode_report(data)
        previous, _ = self._processes.get(report.origin, (None, 0.0))
        if previous is not process:
            if previous is not None:
                self._detach(previous)
                previous.abort()
            self._router.attach(report.origin)
        self._processes[report.origin] = process, self._gossip.uptime_s
        self._router.submit(report.origin, report.requests)
        self._changed.set()

    def _detach(self, process: RpcConnection) -> None:
        for origin, (connection, reported_at) in [*self._processes.items()]:
            if connection is process and not self._is_closed:
                del self._processes[origin]
                self._router.detach(origin, self._gossip.uptime_s - reported_at)

    # Peers

    def _dial_peers(self, own: NodeAddress, discovery: Discovery) -> None:
        for address in {node.address for node in discovery.view.peers} - self._dialing:
            # One connection serves both directions, so normally only the lower address dials.
            if own < address or (own != address and not self._peers):
                self._dialing.add(address)
                self._tasks.start(self._dial(address, discovery), name="presence-dial")

    async def _dial(self, address: NodeAddress, discovery: Discovery) -> None:
        """Hold a connection until it fails. It outlives the peer's agent."""
        closed = asyncio.Event()
        peer = RpcConnection(self._on_message, lambda connection: closed.set())
        with suppress(OSError):
            await connect_node(address, discovery.key, lambda: peer, to_relay=True)
            self._peers.add(peer)
            self._gossip.greet([peer])
            await closed.wait()
            self._forget(peer)
        self._dialing.remove(address)

    def _forget(self, peer: RpcConnection) -> None:
        self._peers.discard(peer)
        self._gossip.disconnect(peer)

    def _receive_socket(self, inbox: socket.socket, tls: ssl.SSLContext) -> None:
        with suppress(BlockingIOError):
            for descriptor in socket.recv_fds(inbox, 1, 1)[1]:
                sock = socket.socket(fileno=descriptor)
                sock.setblocking(False)
                accepting = accept_node(
                    sock, tls, lambda: RpcConnection(self._on_message, self._forget)
                )
                self._tasks.start(accepting, name="presence-accept")

    def _on_message(self, peer: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        if self._is_closed:  # Another worker may be the relay by now.
            peer.abort()
            return
        self._peers.add(peer)
        self._gossip.receive(peer, _decode_message(data))
        self._changed.set()

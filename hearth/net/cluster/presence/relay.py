"""A node's presence relay: writes the table, gossips with peers and notifies local processes.

It runs in a worker, so that presence does not depend on a leader. The agent has the node's only
port, and passes the connections of other relays on before their TLS handshake.
"""

import asyncio
import fcntl
import logging
import random
import socket
import ssl
from collections.abc import Generator
from contextlib import contextmanager, suppress
from math import inf
from pathlib import Path
from time import monotonic

import msgspec
from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.presence.gossip import ORIGIN_TIMEOUT_S, PresenceGossip, PresenceMessage
from hearth.core.cluster.presence.records import OriginDelta, TableChanges
from hearth.core.cluster.presence.table import PresenceTable
from hearth.net.cluster.connections import accept_node, connect_node
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.net.workers.voice_relay import bind_private_socket, listen_unix, unlink_socket
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

RELAY_SOCKET = "relay.sock"
"""Where the node's processes reach the relay."""

PEERS_SOCKET = "peers.sock"
"""Where the agent sends the connections of other relays."""

LOCK_FILE = "relay.lock"

RETRY_DELAY_S = 0.5
WARNING_INTERVAL_S = 60.0


class OriginReport(Struct, frozen=True, array_like=True):
    """A process's message to the relay."""

    heartbeat: int
    delta: OriginDelta


class RelayNotice(Struct, frozen=True, array_like=True):
    """The relay's message to a process. The first one has no changes: anything may be new."""

    changes: TableChanges | None
    is_complete: bool


_encode = msgspec.msgpack.Encoder().encode
_decode_report = msgspec.msgpack.Decoder(OriginReport).decode
_decode_message = msgspec.msgpack.Decoder(PresenceMessage).decode


def pass_to_relay(data: Path, connection: socket.socket) -> None:
    """Give the relay a peer's connection. If there is no relay, the peer tries again."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as relay, suppress(OSError):
        relay.setblocking(False)
        relay.connect(str(data / PEERS_SOCKET))
        socket.send_fds(relay, [b"\0"], [connection.fileno()])


async def run_relay(
    data: Path, table: PresenceTable, address: NodeAddress, discovery: Discovery
) -> None:
    """Wait until no other worker is the node's relay, and then be it until canceled."""
    with (data / LOCK_FILE).open("wb") as lock:
        while True:
            with suppress(BlockingIOError):
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            await asyncio.sleep(RETRY_DELAY_S)
        await _Relay(table, address, discovery).serve(data)


class _Relay:
    def __init__(self, table: PresenceTable, address: NodeAddress, discovery: Discovery) -> None:
        self._address, self._key, self._discovery = address, discovery.key, discovery
        self._tls = self._key.tls_context(ssl.PROTOCOL_TLS_SERVER)
        self._tasks = BackgroundTasks()
        self._gossip = PresenceGossip[RpcConnection](
            table, monotonic(), random.SystemRandom(), self._on_changes
        )
        self._processes: dict[RpcConnection, float] = {}
        """When each local process last reported."""
        self._peers: set[RpcConnection] = set()
        self._dialing: set[NodeAddress] = set()
        self._changed = asyncio.Event()
        self._warned_at = -inf
        self._is_closed = False

    async def serve(self, data: Path) -> None:
        loop = asyncio.get_running_loop()
        with bind_private_socket(data / PEERS_SOCKET, socket.SOCK_DGRAM) as inbox:
            inbox.setblocking(False)
            server = await listen_unix(
                data / RELAY_SOCKET, lambda: RpcConnection(self._on_report, self._forget)
            )
            loop.add_reader(inbox, self._receive_socket, inbox)
            try:
                while True:
                    self._run_round()
                    await self._wait_for_round()
            finally:
                self._is_closed = True
                loop.remove_reader(inbox)
                server.close()
                for name in (RELAY_SOCKET, PEERS_SOCKET):
                    unlink_socket(data / name)
                for connection in (*self._processes, *self._peers):
                    connection.abort()
                await self._tasks.close()

    async def _wait_for_round(self) -> None:
        """Sleep until the next round, which a change brings forward on an idle node."""
        self._changed.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(self._gossip.wake_at - monotonic()):
                await self._changed.wait()
        await asyncio.sleep(self._gossip.wake_at - monotonic())

    def _run_round(self) -> None:
        now, was_complete = monotonic(), self._gossip.is_complete
        with self._logging_failures():
            for peer, message in self._gossip.tick(now, [*self._peers]):
                peer.send(FrameKind.CALL, _encode(message))
        if self._gossip.is_complete != was_complete:
            self._notify(TableChanges())
        for process, reported_at in [*self._processes.items()]:
            if now - reported_at > ORIGIN_TIMEOUT_S:
                process.abort()  # Notices for a frozen process would pile up.
        for address in {node.address for node in self._discovery.view.peers} - self._dialing:
            # One connection serves both directions, so normally only the lower address dials.
            if self._address < address or (self._address != address and not self._peers):
                self._dialing.add(address)
                self._tasks.start(self._dial(address), name="presence-dial")

    @contextmanager
    def _logging_failures(self) -> Generator[None]:
        try:
            yield
        except OSError as error:
            if monotonic() - self._warned_at > WARNING_INTERVAL_S:
                self._warned_at = monotonic()
                logger.warning("presence table not updated reason=%s", error)

    def _forget(self, connection: RpcConnection) -> None:
        self._processes.pop(connection, None)
        self._peers.discard(connection)

    # Local processes

    def _on_report(self, process: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        if process not in self._processes:
            process.send(FrameKind.CALL, _encode(RelayNotice(None, self._gossip.is_complete)))
        self._processes[process] = monotonic()
        report = _decode_report(data)
        with self._logging_failures():
            if self._is_closed or not self._gossip.publish(report.heartbeat, report.delta):
                process.abort()  # It reconnects, and starts over.

    def _on_changes(self, changes: TableChanges) -> None:
        self._changed.set()
        if changes:
            self._notify(changes)

    def _notify(self, changes: TableChanges) -> None:
        notice = _encode(RelayNotice(changes, self._gossip.is_complete))
        for process in self._processes:
            process.send(FrameKind.CALL, notice)

    # Peers

    async def _dial(self, address: NodeAddress) -> None:
        """Hold a connection until it fails. It outlives the peer's agent."""
        closed = asyncio.Event()
        peer = RpcConnection(self._on_message, lambda connection: closed.set())
        with suppress(OSError):
            await connect_node(address, self._key, lambda: peer, to_relay=True)
            self._peers.add(peer)
            await closed.wait()
            self._forget(peer)
        await asyncio.sleep(RETRY_DELAY_S)
        self._dialing.remove(address)

    def _receive_socket(self, inbox: socket.socket) -> None:
        with suppress(BlockingIOError):
            for descriptor in socket.recv_fds(inbox, 1, 1)[1]:
                sock = socket.socket(fileno=descriptor)
                sock.setblocking(False)
                accepting = accept_node(
                    sock, self._tls, lambda: RpcConnection(self._on_message, self._forget)
                )
                self._tasks.start(accepting, name="presence-accept")

    def _on_message(self, peer: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        if self._is_closed:  # Another worker may be writing the table by now.
            peer.abort()
            return
        self._peers.add(peer)
        with self._logging_failures():
            if response := self._gossip.receive(peer, _decode_message(data)):
                peer.send(FrameKind.CALL, _encode(response))

"""The UDP transport for the gossip state machine."""

import asyncio
import logging
import random
import secrets
import socket
import time
from collections.abc import Callable, Iterable, Set
from typing import cast

import msgspec

from hearth.core.cluster.gossip import Gossip
from hearth.core.cluster.nodes import GossipPacket, Node, NodeAddress, NodeReport
from hearth.net.cluster.encryption import (
    ClockSkewError,
    ClusterKey,
    DatagramDecryptor,
    DatagramEncryptor,
)

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decoder = msgspec.msgpack.Decoder(GossipPacket)

WARNING_INTERVAL_S = 60.0
"""Interval between clock skew warnings."""


class JoinError(Exception):
    """This node conflicts with another. The message names that node and the fix."""


def now() -> float:
    """Return monotonic seconds, including time that the machine was suspended."""
    clock = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
    return time.clock_gettime(clock)


def new_node_id() -> int:
    """Return a new node ID. IDs increase with the start time."""
    return int(time.time() * 1000) << 20 | secrets.randbits(20)


def describe_conflict(me: Node, other: Node) -> str:
    """Describe why `me` cannot join because of `other`, and how to fix it."""
    address = f"{other.address.host}:{other.address.port}"
    if not me.is_compatible(other):
        return (
            f"The node {other.name} at {address} has a version of Hearth that cannot work with"
            " this one. Stop all processes, then start the new version."
        )
    if me.address == other.address:
        text = f"The node {other.name} already uses the address {address}."
        return f"{text} Set a different cluster.address."
    text = f"The node at {address} already has the name {other.name}."
    return f"{text} Set a different cluster.name."


class LocalNode(asyncio.DatagramProtocol):
    """This process's cluster endpoint. It ignores nodes with a different `key`.

    `on_report` receives each update about a peer. `on_evicted` receives the reason if this node
    must exit.
    """

    def __init__(
        self,
        name: str,
        key: ClusterKey,
        *,
        on_report: Callable[[NodeReport], None] = lambda report: None,
        on_evicted: Callable[[str], None] = lambda reason: None,
    ) -> None:
        self._name = name
        self._encryptor = DatagramEncryptor(key, secrets.token_bytes(16))
        self._decryptor = DatagramDecryptor(key)
        self._on_report, self._on_evicted = on_report, on_evicted
        self.received_at = now()
        """When the last packet arrived from any peer."""
        self.gossip: Gossip | None = None
        self._transport: asyncio.DatagramTransport | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._joined: asyncio.Future[None] | None = None
        self._warned_at = 0.0

    @property
    def address(self) -> NodeAddress:
        """Return the address of this node, which has joined."""
        assert self.gossip is not None
        return self.gossip.me.address

    async def join(self, address: NodeAddress, seeds: Callable[[], Set[NodeAddress]]) -> None:
        """Bind to `address` and join the cluster through any running node in `seeds()`.

        Raises `JoinError` or OSError. Canceling aborts the attempt.
        """
        loop = asyncio.get_running_loop()
        kind = socket.AF_INET6 if ":" in address.host else socket.AF_INET
        await loop.create_datagram_endpoint(lambda: self, (address.host, address.port), family=kind)
        self._joined = loop.create_future()
        me = Node(new_node_id(), self._name, address)
        self.gossip = Gossip(me, seeds, now(), random.SystemRandom(), self._on_report)
        self._tick()
        try:
            await self._joined
        except BaseException:
            self.close()
            raise

    def leave(self) -> None:
        """Notify peers of a graceful exit, and close the socket."""
        if self.gossip is not None and self.gossip.joined:
            self._send(self.gossip.leave())
        self.close()

    def close(self) -> None:
        """Close the socket without notifying peers. They notice after a few seconds."""
        if self._timer is not None:
            self._timer.cancel()
        if self._transport is not None:
            self._transport.close()
        self._transport = None

    def _tick(self) -> None:
        """Run due timers, and schedule the next tick."""
        if self._transport is None or self.gossip is None:
            return
        if self._timer is not None:
            self._timer.cancel()
        self._send(self.gossip.tick(now()))
        due = self.gossip.wake_at
        self._check_membership()
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(max(0.0, due - now()), self._tick)

    def _check_membership(self) -> None:
        """Complete or fail the join, or report an eviction."""
        gossip, joined = self.gossip, self._joined
        assert gossip is not None
        assert joined is not None
        if gossip.conflicting_node is not None and self._transport is not None:
            reason = describe_conflict(gossip.me, gossip.conflicting_node)
            if not joined.done():
                joined.set_exception(JoinError(reason))
            elif not joined.cancelled() and joined.exception() is None:
                self.close()
                self._on_evicted(reason)
        elif gossip.joined and not joined.done():
            joined.set_result(None)

    # Datagrams

    def _send(self, contents: Iterable[tuple[NodeAddress, GossipPacket]]) -> None:
        for target, content in contents:
            if self.gossip is not None and target == self.gossip.me.address:
                asyncio.get_running_loop().call_soon(self._receive, target, content)
            elif self._transport is not None:
                data = self._encryptor.seal(time.time(), _encode(content))
                self._transport.sendto(data, tuple(target))

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.DatagramTransport, transport)

    def error_received(self, exc: Exception) -> None:
        """Ignore network errors, because gossip detects unreachable nodes."""

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        """Handle a datagram of a node with the same key, and nothing else."""
        try:
            plaintext = self._decryptor.open(time.time(), data)
            if plaintext is not None:
                self._receive(NodeAddress(*addr[:2]), _decoder.decode(plaintext))
        except ClockSkewError as skewed:
            if now() - self._warned_at > WARNING_INTERVAL_S:
                self._warned_at = now()
                logger.warning("clock skew detected node=%s ahead_s=%.0f", addr[0], skewed.ahead_s)
        except msgspec.DecodeError as error:
            logger.debug("invalid datagram node=%s reason=%s", addr[0], error)

    def _receive(self, source: NodeAddress, content: GossipPacket) -> None:
        if self.gossip is None or self._transport is None:
            return
        self.received_at = now()
        self._send(self.gossip.receive(now(), source, content))
        self._check_membership()

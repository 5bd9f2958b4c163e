"""Gossip between relays: finds the living ones, and keeps an ordered stream to each of them.

In each round, a relay exchanges its digest, a heartbeat per relay, with two random neighbors.
Without a direct connection, a stream goes through the neighbor that brought the newest heartbeat.
Messages may be lost, repeated or reordered, and no decision depends on a wall clock.
"""

from collections.abc import Callable, Sequence
from typing import Generic, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.nodes import RandomSource

Link = TypeVar("Link")

FANOUT = 2
ROUND_S = 0.5

PEER_TIMEOUT_S = 6.0
"""Silence after which a relay's topics move to the others."""

MAX_RETRANSMITTED = 1024
"""Batches per round, once a peer has acknowledged nothing for two rounds."""

MAX_HOPS = 8

Digest = dict[int, tuple[int, int, int]]
"""Each relay's heartbeat, the age of that heartbeat in seconds, and its count of people.

Without the age, each node that starts would give a dead relay a new timeout.
"""


class PresenceMessage(Struct, frozen=True, array_like=True):
    """A part of the stream to `target`, or else gossip for whoever receives it."""

    source: int
    run: int
    """Changes when the node's relay restarts."""
    target: int = 0
    epoch: int = 0
    received: int = 0
    """Acknowledges this many batches."""
    start: int = 0
    batches: list[bytes] = []
    hops: int = 0
    digest: Digest = {}
    wants_digest: bool = False
    is_leaving: bool = False
    wall_s: int = 0


class _Peer(Generic[Link]):
    def __init__(self) -> None:
        self.run = self.heartbeat = self.people = self.skew_s = 0
        self.heard_at = 0.0
        self.direct: Link | None = None
        self.detour: Link | None = None
        self.restart_stream(0)

    def restart_stream(self, epoch: int) -> None:
        self.epoch, self.received, self.acknowledged = epoch, 0, 0
        self.unacknowledged: list[bytes] = []
        self.retransmit_at = 0.0
        self.owes_ack = False


class PresenceGossip(Generic[Link]):
    """One relay's side of the protocol. `node` identifies its node across restarts.

    `on_batch` gets each peer's batches once and in order, until `on_reset` reports that the stream
    starts over and how long the peer has been silent. The peer then learns of the reset too.
    """

    def __init__(
        self,
        node: int,
        random: RandomSource,
        transmit: Callable[[Link, PresenceMessage], None],
        on_batch: Callable[[int, bytes], None],
        on_reset: Callable[[int, float], None],
    ) -> None:
        self._node, self._random = node, random
        (self._run,) = random.sample(range(1, 1 << 31), 1)
        self._transmit, self._on_batch, self._on_reset = transmit, on_batch, on_reset
        self._peers: dict[int, _Peer[Link]] = {}
        """Includes the dead, so that a slower peer's digest cannot revive them."""
        self.live: dict[int, _Peer[Link]] = {}
        self.changes = 0
        """Grows when a peer enters or leaves `live`."""
        self.uptime_s = 0.0
        """The clock for timeouts. It skips pauses, in which this relay could hear nobody."""
        self._heartbeat = self._people = self._wall_s = 0

    def tick(self, elapsed_s: float, wall: float, links: Sequence[Link], people: int) -> None:
        """Run a round."""
        self.uptime_s += min(elapsed_s, 2 * ROUND_S)
        self._heartbeat, self._people, self._wall_s = self._heartbeat + 1, people, int(wall)
        for node, peer in [*self.live.items()]:
            if self.uptime_s - peer.heard_at > PEER_TIMEOUT_S:
                self._remove(node, peer)
            elif peer.unacknowledged and self.uptime_s >= peer.retransmit_at:
                self._send(node, peer, 0, peer.unacknowledged[:MAX_RETRANSMITTED])
            elif peer.owes_ack:
                self._send(node, peer, 0, [])
        self.greet(self._random.sample(links, min(FANOUT, len(links))))

    def greet(self, links: Sequence[Link], *, is_leaving: bool = False) -> None:
        """Start an exchange of digests, or say goodbye."""
        message = replace(self._gossip(), wants_digest=not is_leaving, is_leaving=is_leaving)
        for link in links:
            self._transmit(link, message)

    def send(self, node: int, batch: bytes) -> None:
        """Append to the stream to a live peer."""
        peer = self.live[node]
        if not peer.unacknowledged:
            peer.retransmit_at = self.uptime_s + 2 * ROUND_S
        peer.unacknowledged.append(batch)
        self._send(node, peer, len(peer.unacknowledged) - 1, [batch])

    def reset_streams(self) -> None:
        """Start over with all peers."""
        for node, peer in self.live.items():
            self._reset(node, peer, peer.epoch + 1)

    def disconnect(self, link: Link) -> None:
        """Stop using a link as a direct route."""
        for peer in self._peers.values():
            if peer.direct == link:
                peer.direct = None

    def receive(self, link: Link, message: PresenceMessage) -> None:
        """Handle or forward a message."""
        node = message.source
        if message.target not in (0, self._node):
            if message.hops < MAX_HOPS and (target := self.live.get(message.target)):
                self._route(target, replace(message, hops=message.hops + 1))
            return
        if node == self._node:
            return
        peer = self._peers.get(node) or self._peers.setdefault(node, _Peer())
        if not message.hops:
            peer.direct = link
        has_restarted, peer.run = peer.run not in (0, message.run), message.run
        self._hear(node, peer, 0)
        if has_restarted:
            self._reset(node, peer, max(peer.epoch, message.epoch) + 1)
        if message.target:
            self._receive_stream(node, peer, message)
            return
        peer.skew_s = abs(message.wall_s - self._wall_s)
        self._merge(link, message.digest)
        if message.is_leaving:
            self._remove(node, peer)
        elif message.wants_digest:
            self._transmit(link, self._gossip())

    def _gossip(self) -> PresenceMessage:
        digest = {
            node: (peer.heartbeat, int(self.uptime_s - peer.heard_at), peer.people)
            for node, peer in self.live.items()
        }
        digest[self._node] = self._heartbeat, 0, self._people
        return PresenceMessage(self._node, self._run, digest=digest, wall_s=self._wall_s)

    def _merge(self, link: Link, digest: Digest) -> None:
        for node, (heartbeat, age_s, people) in digest.items():
            if node == self._node:  # Continue from the heartbeat of this node's previous relay.
                self._heartbeat = max(self._heartbeat, heartbeat)
                continue
            peer = self._peers.get(node) or self._peers.setdefault(node, _Peer())
            if heartbeat > peer.heartbeat:
                peer.heartbeat, peer.people, peer.detour = heartbeat, people, link
                self._hear(node, peer, age_s)

    def _hear(self, node: int, peer: _Peer[Link], age_s: int) -> None:
        if node in self.live:
            peer.heard_at = max(peer.heard_at, self.uptime_s - age_s)
        else:
            self.live[node], peer.heard_at = peer, self.uptime_s - age_s
            self.changes += 1
            self.send(node, b"")  # It must learn of our run and epoch, even if we need nothing.

    def _remove(self, node: int, peer: _Peer[Link]) -> None:
        del self.live[node]
        self.changes += 1
        self._reset(node, peer, peer.epoch + 1)

    def _reset(self, node: int, peer: _Peer[Link], epoch: int) -> None:
        peer.restart_stream(epoch)
        if node in self.live:
            self.send(node, b"")
        self._on_reset(node, self.uptime_s - peer.heard_at)

    def _receive_stream(self, node: int, peer: _Peer[Link], message: PresenceMessage) -> None:
        if message.epoch > peer.epoch:
            self._reset(node, peer, message.epoch)
        peer.owes_ack |= bool(message.batches)
        if message.epoch < peer.epoch:
            return
        if (count := message.received - peer.acknowledged) > 0:
            del peer.unacknowledged[:count]
            peer.acknowledged = message.received
            peer.retransmit_at = self.uptime_s + 2 * ROUND_S
        if message.start <= peer.received:
            for batch in message.batches[peer.received - message.start :]:
                peer.received += 1
                if batch:
                    self._on_batch(node, batch)

    def _send(self, node: int, peer: _Peer[Link], offset: int, batches: list[bytes]) -> None:
        peer.owes_ack = False
        position = peer.epoch, peer.received, peer.acknowledged + offset
        self._route(peer, PresenceMessage(self._node, self._run, node, *position, batches))

    def _route(self, peer: _Peer[Link], message: PresenceMessage) -> None:
        if (link := peer.detour if peer.direct is None else peer.direct) is not None:
            self._transmit(link, message)

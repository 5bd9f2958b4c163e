"""The cluster leader. It serves the workers of all nodes, which join and leave at any time."""

import asyncio
import logging
import random
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from math import inf
from pathlib import Path
from weakref import WeakKeyDictionary

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.commits import Commit, decode_commit
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.visibility import VisibilityIndex
from hearth.net.cluster.channel_heads import channel_head
from hearth.net.cluster.feed import Feed, Position
from hearth.net.cluster.job_dispatch import NodeHelpers
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.net.workers.leader import Leader, LeaderInfo
from hearth.net.workers.missed_messages import MissedChanges, find_missed_changes
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode

SERVICE = "workers"
"""The name of the service at which workers reach the leader."""

JOIN_GRACE_S = 2.0
"""Time for all workers to find a new leader. Until then, a missing session may turn up."""

SESSION_HANDOVER_TIMEOUT_S = 20.0
"""How long a stopping leader waits for workers to hand over their sessions."""

REJOIN_GRACE_S = 1.0
"""Time for a worker to reconnect with its sessions, after a stall has cost it its connection."""

POLL_INTERVAL_S = 0.03
"""How often a session lookup checks whether a hung node is blocking a voice call."""


class WorkerJoinRequest(Struct, frozen=True):
    """Identifies a connecting worker and its node."""

    name: str
    address: NodeAddress
    roles: tuple[str, ...]
    region: str
    number: int
    """The number of the worker on its node."""
    migrations: int
    """The schema version that this worker requires, as a migration count."""
    position: Position | None = None
    """The worker's position in the feed. None for a new worker."""
    calls: tuple[str, ...] = ()
    """The operations that the worker calls by itself."""
    helps: bool = False
    """Whether the worker does jobs for a leader on another node."""
    copies: frozenset[int] | None = None
    """The aggregates that the worker replicates. Older versions omit this."""
    crew: int = 0
    """The number of workers on its node. Older versions omit this."""
    place: int = 0
    """The worker's slot, which it shares with its successor."""
    replaces: bool = False
    """Whether another worker held this slot when it started."""


class WorkerJoinResponse(Struct):
    """The leader's response to `WorkerJoinRequest`."""

    told: LeaderInfo
    position: Position
    """The position from which the worker gets the feed."""
    missed: MissedChanges


def session_digest(session_id: str) -> int:
    """Return a session's contribution to a digest. Contributions are XORed."""
    return int(session_id[:15], 16)


class ClusterLeader(Leader):
    """The leader on the node at `address`.

    `healthy_nodes` returns the nodes that have not failed.
    """

    def __init__(
        self,
        runtime: Runtime,
        gateway: Gateway,
        path: Path,
        address: NodeAddress,
        helpers: NodeHelpers,
        healthy_nodes: Callable[[], Collection[NodeAddress]],
        *,
        migrations: int,
        count: Callable[[Principal], None],
        metrics: Callable[[], str],
        unready: Callable[[], str | None],
    ) -> None:
        super().__init__(
            runtime,
            gateway,
            path,
            migrations=migrations,
            count=count,
            metrics=metrics,
            unready=unready,
        )
        assert isinstance(runtime.bus, Feed)
        feed = self._feed = runtime.bus
        feed.log, feed.aggregates = runtime.log, runtime.aggregates
        self._address, self._helpers, self._healthy_nodes = address, helpers, healthy_nodes
        self._first_row = feed.position.row = feed.row
        self._started_at = runtime.clock.now()
        self._draining = False
        self.workers: dict[RpcConnection, WorkerJoinRequest] = {}
        """The connected workers of all nodes."""
        self._digests: dict[RpcConnection, int] = {}
        """The digest of the sessions that each worker has announced."""
        self._disconnected_at = WeakKeyDictionary[RpcConnection, float]()
        """When each connection has ended, in monotonic seconds."""
        self._closed: set[str] = set()
        """Announced sessions whose connection has closed."""
        runtime.receivers.append(self._send_heads)

    def start_serving(self) -> None:
        """Start serving workers."""
        self._started_at = self._runtime.clock.now()
        super().start_serving()

    def stop(self) -> None:
        """Do nothing: if this node stops, the workers continue with the next leader."""

    async def drain(self) -> None:
        """Let workers finish their requests, and accept no new ones.

        Stopping workers hand over their sessions first, because there may be no next leader.
        """
        await self._wait_until(
            lambda: self._connections.keys().isdisjoint(self._leaving), SESSION_HANDOVER_TIMEOUT_S
        )
        self._draining = True
        await super().drain()

    def disconnect_node(self, address: NodeAddress) -> None:
        """Stop waiting for the workers of a node that is dead."""
        for connection in self._node_connections(address):
            connection.abort()

    def _node_connections(self, address: NodeAddress) -> list[RpcConnection]:
        return [
            connection for connection, worker in self.workers.items() if worker.address == address
        ]

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if self._draining and connection not in self.workers:
            connection.abort()
        elif kind is FrameKind.VANISHED:
            user_id, ago_s = _decode(data, type=tuple[int, float])
            self._runtime.activity.on_client_lost(user_id, self._runtime.clock.now() - ago_s)
        elif kind is FrameKind.LEFT:
            self._handle_user_left(connection, _decode(data, type=int))
        else:
            super()._on_frame(connection, kind, number, data)

    async def _handle_request(
        self, connection: RpcConnection, kind: FrameKind, data: bytes
    ) -> bytes:
        if kind is FrameKind.JOIN:
            return _encode(
                await self._handle_join(connection, _decode(data, type=WorkerJoinRequest))
            )
        if kind is FrameKind.DIGEST:
            return _encode(self._digests.get(connection, 0))
        if kind is FrameKind.PRESENT:
            return _encode(self._reconcile_sessions(connection, _decode(data, type=set[str])))
        if kind is FrameKind.HEADS:
            self._write_heads(connection, _decode(data, type=list[int]))
            return b""
        if kind is FrameKind.UNREADY:  # Each worker asks every second.
            self._feed.tell_position(connection)
        if kind is FrameKind.REPORT and connection in self.workers:
            address = self.workers[connection].address
            return (
                await self._collect_metrics(
                    self._node_connections(address), own=address == self._address
                )
            ).encode()
        return await super()._handle_request(connection, kind, data)

    async def _handle_join(
        self, connection: RpcConnection, worker: WorkerJoinRequest
    ) -> WorkerJoinResponse | None:
        """Send a worker what it has missed. Return None if it needs a leader of a newer version."""
        await self._serving.wait()
        if worker.migrations > self._migrations or not OPERATIONS.keys() >= {*worker.calls}:
            return None
        feed = self._feed
        position, missing = worker.position or feed.position, MissedChanges()
        if position.epoch != feed.position.epoch:
            missing = await find_missed_changes(
                self._runtime, position.row, self._first_row, worker.copies
            )
            if missing is not None:
                # All events of the worker wait for these aggregates, so they load before others.
                await self._runtime.load_aggregates(
                    {decode_commit(commit).aggregate_id for commit in missing.commits}
                )
            position = Position(feed.position.epoch, 0, self._first_row)
        if self._draining or not connection.is_open:
            raise ApiError(SHUTTING_DOWN)
        # No await follows, so the worker gets each frame once.
        frames = None if missing is None else feed.after(position.frames)
        for kind, data in frames or ():
            connection.send(kind, data)
        connection.worker, self.workers[connection] = worker.number, replace(worker, copies=None)
        feed.add(connection, worker.copies)
        self._digests[connection] = 0
        self._changed.set()
        if worker.helps and worker.address != self._address:
            self._helpers.add(worker.name, connection)
        logger.info("worker joined node=%s worker=%d", worker.name, worker.number)
        info = self._info(complete=frames is not None)
        position = replace(feed.position if frames is None else position)
        return WorkerJoinResponse(info, position, missing or MissedChanges())

    def _follow(self, connection: RpcConnection, aggregate_id: int, snapshot: Snapshot) -> None:
        super()._follow(connection, aggregate_id, snapshot)
        self._feed.tell_position(
            connection
        )  # The next leader must not repeat older messages of the aggregate.
        self._write_heads(connection, (*snapshot.channels, *snapshot.threads, *snapshot.archived))

    def _write_heads(self, connection: RpcConnection, channel_ids: Iterable[int]) -> None:
        connection.send(
            FrameKind.HEADS, _encode([channel_head(self._runtime.log, i) for i in channel_ids])
        )

    def _send_heads(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Send the heads of channels that may be new in a snapshot, such as archived threads."""
        if not commit.save or commit.is_presence:
            return
        if heads := [
            channel_head(self._runtime.log, n.id) for n in commit.save if isinstance(n, Channel)
        ]:
            for connection in self._followers.get(commit.aggregate_id, ()):
                connection.send(FrameKind.HEADS, _encode(heads))

    def _on_close(self, connection: RpcConnection) -> None:
        self._disconnected_at[connection] = self._runtime.clock.now()
        self.workers.pop(connection, None)
        self._digests.pop(connection, None)
        self._helpers.remove(connection)
        self._feed.forget(connection)
        super()._on_close(connection)

    # Sessions

    async def _find(self, session_id: str, requester: RpcConnection | None) -> bytes:
        now, location = self._runtime.clock.now, self._sessions.get(session_id)
        is_early = now() < self._started_at + JOIN_GRACE_S and not self._have_all_joined()
        description = await self._search(session_id, requester)
        rejoin_s = (
            0.0
            if location is None
            else self._disconnected_at.get(location[1], -inf) + REJOIN_GRACE_S - now()
        )
        if description or not (is_early or rejoin_s > 0):
            return description
        await asyncio.sleep(max(0.0, rejoin_s))
        await self._wait_until(self._have_all_joined, self._started_at + JOIN_GRACE_S - now())
        return await self._search(session_id, requester)

    def _have_all_joined(self) -> bool:
        """Return whether all workers have found this leader, except those of failed nodes."""
        # A successor that has just started has no sessions, and its predecessor may still come.
        workers = [w for w in self.workers.values() if w.position is not None or not w.replaces]
        joined = Counter(address for address, _ in {(w.address, w.place) for w in workers})
        complete = {w.address for w in workers if 0 < w.crew <= joined[w.address]}
        return complete >= {self._address, *self._healthy_nodes()}

    async def _search(self, session_id: str, requester: RpcConnection | None) -> bytes:
        """Look for a session in all workers. Give up if the lookup blocks a voice call."""
        search = asyncio.ensure_future(super()._find(session_id, requester))
        try:
            while True:
                await asyncio.wait((search,), timeout=POLL_INTERVAL_S)
                if search.done():
                    return search.result()
                if self._is_node_hung(session_id) and self._blocks_call(session_id):
                    logger.info("session given up for its call session=%s", session_id)
                    return b""
        finally:
            search.cancel()

    def _is_node_hung(self, session_id: str) -> bool:
        """Return whether the node of a session hangs."""
        nodes, location = self._runtime.voice.nodes, self._sessions.get(session_id)
        worker = None if location is None else self.workers.get(location[1])
        return nodes is not None and worker is not None and nodes.is_hung(worker.name)

    def _blocks_call(self, session_id: str) -> bool:
        """Return whether an unused voice token waits for a session."""
        nodes, (user_id, _) = self._runtime.voice.nodes, self._sessions[session_id]
        assert nodes is not None
        for aggregate_id in (
            aggregate_id for aggregate_id, users in nodes.aggregates.items() if user_id in users
        ):
            aggregate = self._runtime.aggregates.get(aggregate_id)
            if aggregate is not None and aggregate.snapshot is not None:
                state, ticket = (
                    aggregate.snapshot.voice_states.get(user_id),
                    aggregate.tickets.get(user_id),
                )
                if state and ticket and state.session == session_id and not ticket.used:
                    return True
        return False

    def _successors(self) -> list[RpcConnection]:
        successors = [
            connection
            for connection in super()._successors()
            if "gateway" in self.workers[connection].roles
        ]
        random.shuffle(successors)
        return successors

    def _set_location(self, session_id: str, location: tuple[int, RpcConnection] | None) -> None:
        for entry in (self._sessions.get(session_id), location):
            if entry is not None and entry[1] in self._digests:
                self._digests[entry[1]] ^= session_digest(session_id)
        super()._set_location(session_id, location)
        self._closed.discard(session_id)
        if location is not None:
            self._runtime.activity.on_connect(location[0])

    def _handle_user_left(self, connection: RpcConnection, user_id: int) -> None:
        """Record that a user has left, unless another worker has a connection."""
        ids = {presence.session_id for presence in self._runtime.user_aggregate(user_id).presences}
        self._closed |= {
            session_id
            for session_id in ids
            if self._sessions.get(session_id) == (user_id, connection)
        }
        if ids <= self._closed:
            self._runtime.activity.on_disconnect(user_id)

    def _reconcile_sessions(self, connection: RpcConnection, present: set[str]) -> list[str]:
        """Return the sessions that a worker must announce again, and forget those that it lacks."""
        known = {
            i: user_id for i, (user_id, holder) in self._sessions.items() if holder is connection
        }
        if extra := known.keys() - present:
            # They may have moved. Then their new worker announces them before they are forgotten.
            placeholder = self.accept()
            for session_id in extra:
                self._set_location(session_id, (known[session_id], placeholder))
            self._runtime.tasks.start(self._expire_sessions(placeholder), name="forget-sessions")
        return [*(present - known.keys())]

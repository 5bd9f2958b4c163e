"""A leader's RPC service, for the workers and the other leaders of all nodes."""

import asyncio
import logging
import time
from collections.abc import Callable, Set
from contextlib import suppress
from pathlib import Path

import msgspec

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.operator.releases import PREVIOUS_MIGRATION_COUNT, describe_outdated
from hearth.core.ports.errors import StorageError
from hearth.net.cluster.bus.leader_bus import CallEffects, call_effects
from hearth.net.cluster.bus.publisher import bus_unavailable
from hearth.net.cluster.bus.records import BROADCAST, aggregate_topic
from hearth.net.cluster.bus.subscriber import MAX_STALENESS_S
from hearth.net.cluster.huge_guilds.commits import seed_snapshot
from hearth.net.cluster.leader_network import LeaderNetwork
from hearth.net.cluster.protocol import (
    ProcessIdentity,
    ReplicaSeed,
    Request,
    Response,
    Status,
    Welcome,
)
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.net.workers.service import DRAIN_TIMEOUT_S, RpcService, ask_all
from hearth.net.workers.voice_relay import listen_unix, unlink_socket
from hearth.runtime import rpc
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime
from hearth.util.metrics import merge_metrics

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.decode
_decode_request = msgspec.msgpack.Decoder(Request).decode

ACQUIRE_TIMEOUT_S = 1.0
"""How long a request waits here for a partition that is still opening."""

MAX_BACKGROUND_LOADS = 8


class _MovedError(Exception):
    """This process does not lead the request's aggregate."""


class LeaderService(RpcService):
    """Listens at `path` for this node's processes. Other nodes connect through `accept`."""

    def __init__(
        self,
        network: LeaderNetwork,
        runtime: Runtime,
        gateway: Gateway,
        path: Path,
        *,
        count: Callable[[Principal], None],
        metrics: Callable[[], str],
        unready: Callable[[], str | None],
    ) -> None:
        super().__init__(runtime, gateway, path, count=count, metrics=metrics, unready=unready)
        self._network = network
        self._identity = network.placement.identity
        self._refused_nodes: set[str] = set()
        self.peers: dict[RpcConnection, ProcessIdentity] = {}
        self._is_draining = False
        self._acquired = asyncio.Event()
        self._served_epochs: dict[int, int] = {}
        self._caches_expire_at = 0.0
        self._background_loads = asyncio.Semaphore(MAX_BACKGROUND_LOADS)
        runtime.partitions.acquired.append(self._on_acquired)

    async def open(self) -> None:
        """Start listening. Callers wait for `start_serving`."""
        self._server = await listen_unix(self._path, self.accept)

    async def drain(self) -> None:
        """Finish the running requests, and have callers hold new ones for the next leader.

        A request that crossed the closing of its connection would have an unknown outcome.
        """
        self._is_draining = True
        with suppress(TimeoutError):
            await asyncio.wait_for(self._runtime.tasks.wait("request"), DRAIN_TIMEOUT_S)
        await ask_all(self.peers, FrameKind.HOLD)

    async def close(self) -> None:
        """Stop listening, and close all connections."""
        self._is_draining = True
        if self._server is not None:
            self._server.close()
            unlink_socket(self._path)
        await asyncio.gather(*(connection.close() for connection in [*self.peers]))

    def is_in_use(self, aggregate_id: int) -> bool:
        """Return False: replicas outlast an eviction here, so workers pin nothing."""
        return False

    async def collect_metrics(self, node: ProcessIdentity | None = None) -> str:
        """Return the merged metrics of a node, by default this one."""
        address = (node or self._identity).address
        workers = [c for c, peer in self.peers.items() if peer.address == address and peer.number]
        texts = [self._metrics()] if address == self._identity.address else []
        texts += map(bytes.decode, await ask_all(workers, FrameKind.METRICS))
        return merge_metrics(texts)

    # Connections

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if self._is_draining and connection not in self.peers:
            connection.abort()
        else:
            self._runtime.tasks.start(self._respond(connection, kind, number, data), name="request")

    def _on_close(self, connection: RpcConnection) -> None:
        self.peers.pop(connection, None)

    async def _respond(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        try:
            if kind is FrameKind.JOIN:
                response = await self._join(connection, _decode(data, type=ProcessIdentity))
            else:
                response = await self._serve(connection, kind, _decode_request(data))
        except _MovedError:
            response = Response(Status.MOVED)
        except (ApiError, StorageError):
            response = Response(Status.UNAVAILABLE)
        except Exception:
            logger.exception("request failed kind=%s", kind.name)
            connection.send(FrameKind.FAILED, b"", number)
            return
        connection.send(FrameKind.ANSWER, _encode(response), number)

    async def _join(self, connection: RpcConnection, peer: ProcessIdentity) -> Welcome:
        if peer.migrations < PREVIOUS_MIGRATION_COUNT:
            # Its running workers would ignore `is_compatible`, and they reconnect at once.
            if peer.name not in self._refused_nodes:
                logger.error("node refused reason=%s", describe_outdated(peer.name))
            self._refused_nodes.add(peer.name)
            connection.abort()
        elif connection.is_open:
            self.peers[connection] = msgspec.structs.replace(peer, calls=())
        await self._serving.wait()
        migrations = self._identity.migrations
        return Welcome(
            self._network.holder_id,
            self._runtime.settings.origin,
            self._gateway.has_voice,
            migrations,
            peer.migrations <= migrations and OPERATIONS.keys() >= {*peer.calls},
        )

    # Requests

    async def _serve(
        self, connection: RpcConnection, kind: FrameKind, request: Request
    ) -> Response:
        network, aggregate_id = self._network, request.aggregate_id
        bus, subscriber = network.bus, network.subscriber
        if kind is FrameKind.RESEND:  # It must not wait for this leader's own repair.
            return Response(Status.OK, await network.resend(request.payload))
        if kind is FrameKind.SYNC:
            return Response(Status.OK, await network.primary.answer(request.payload))
        if aggregate_id is not None and not self._runtime.leads(aggregate_id):
            await self._wait_for_partition(aggregate_id)
        is_client = request.authenticated_at is not None
        if kind is FrameKind.CALL:
            self._require_led(aggregate_id)
            is_current = await network.check_current(request.broadcast, is_client=is_client)
            is_degraded = not is_current or request.is_stale or not bus.publisher.is_available
            try:
                if is_degraded:
                    await self._admit_without_broker(request, is_current=is_current)
                elif (at := request.authenticated_at) and not network.knows_revocations_after(at):
                    await self._require_stored_token(request)
            except ApiError as error:
                return Response(Status.OK, rpc.encode_error(error), is_published=False)
        # No await follows before the dispatcher counts the call, so a handover waits for it.
        self._require_led(aggregate_id)
        epoch = 0 if aggregate_id is None else bus.epochs[partition_of(aggregate_id)]
        added, topic = bus.publisher.added, aggregate_topic(aggregate_id or 0)
        call_effects.set(effects := CallEffects())
        payload = await self._handle(connection, kind, aggregate_id or 0, request.payload)
        if request.is_read:
            has_unsent = bus.publisher.added != added or bus.publisher.has_unsent(topic)
            if network.is_broker_unavailable() or (has_unsent and not await network.try_publish()):
                return Response(Status.OK, payload, is_published=False)
        elif is_client and network.may_answer_early(effects):
            pass
        elif bus.publisher.added != added:
            await network.publish()
        elif bus.publisher.has_unsent(topic):  # The response may reflect those commits.
            if not bus.publisher.is_available:
                raise bus_unavailable()
            await network.publish()
        position = bus.publisher.positions.get(topic)
        return Response(Status.OK, payload, subscriber.position(BROADCAST), position, epoch)

    async def _admit_without_broker(self, request: Request, *, is_current: bool) -> None:
        """Reject clients' writes, and authenticate their reads in SQL. Raises `ApiError`."""
        caller = rpc.decode_request(request.payload).who
        if caller.kind in ("system", "operator"):
            return  # Voice heartbeats and the operator's diagnosis must go on.
        if not request.is_read or self._network.bus.publisher.is_full:
            raise bus_unavailable()
        if not is_current and time.monotonic() > self._caches_expire_at:
            self._caches_expire_at = time.monotonic() + MAX_STALENESS_S
            self._runtime.clear_caches()
        if caller.token and not await self._runtime.tokens.verify(caller):
            raise ApiError(UNAUTHORIZED)

    async def _require_stored_token(self, request: Request) -> None:
        token = rpc.decode_request(request.payload).who.token
        if await self._runtime.metadata.token_owner(token) is None:
            raise ApiError(UNAUTHORIZED)

    async def _wait_for_partition(self, aggregate_id: int) -> None:
        """Hold a request while its partition opens, which spares its caller from polling."""
        link = self._network.placement.link_for(aggregate_id)
        is_assigned = link is not None and link.holder.id == self._network.holder_id
        epoch = self._network.discovery.view.partitions.epochs[partition_of(aggregate_id)]
        if is_assigned and epoch > self._served_epochs.get(partition_of(aggregate_id), 0):
            with suppress(TimeoutError):
                async with asyncio.timeout(ACQUIRE_TIMEOUT_S):
                    while not self._runtime.leads(aggregate_id):
                        await self._acquired.wait()

    def _on_acquired(self, partitions: Set[int]) -> None:
        self._served_epochs |= self._runtime.partitions.epochs
        self._acquired.set()
        self._acquired = asyncio.Event()

    def _require_led(self, aggregate_id: int | None) -> None:
        led = self._runtime.partitions
        if self._is_draining or (
            aggregate_id is not None
            and (not led.leads(aggregate_id) or partition_of(aggregate_id) in led.draining)
        ):
            raise _MovedError

    async def _handle(
        self, connection: RpcConnection, kind: FrameKind, aggregate_id: int, payload: bytes
    ) -> bytes:
        runtime = self._runtime
        match kind:
            case FrameKind.CALL:
                async with self._network.revocation_barrier():
                    return await rpc.handle_call(runtime, payload, self._admit)
            case FrameKind.SNAPSHOT:
                return _encode(self._seed(await self._load(aggregate_id), int.from_bytes(payload)))
            case FrameKind.COPY:
                aggregate = await self._load(aggregate_id)
                members = _decode(payload, type=set[int] | None)
                return rpc.encode_snapshot(aggregate.snapshot, aggregate.version, members)
            case FrameKind.FOLLOW:
                await self._load_for_replica(aggregate_id, is_urgent=_decode(payload, type=bool))
            case FrameKind.MISSED:
                rows = _decode(payload, type=dict[int, int])
                if not all(map(runtime.leads, rows)):
                    raise bus_unavailable()  # The worker groups them by leader again.
                return _encode(await self._network.recovery.find_missed(rows))
            case FrameKind.REPORT:
                return (await self.collect_metrics(self.peers.get(connection))).encode()
            case _:
                return await self._handle_storage_request(kind, payload)
        return b""

    async def _load(self, aggregate_id: int) -> Aggregate:
        if self._network.bus.publisher.is_full and aggregate_id not in self._runtime.aggregates:
            raise bus_unavailable()
        aggregate = await self._runtime.load_aggregate(aggregate_id, members=())
        is_copy = aggregate.snapshot and self._runtime.aggregates.get(aggregate_id) is not aggregate
        if is_copy or not self._runtime.leads(aggregate_id):
            raise _MovedError
        return aggregate

    async def _load_for_replica(self, aggregate_id: int, *, is_urgent: bool) -> None:
        """Load an aggregate for its fingerprint. Loads that nobody waits for are throttled."""
        if is_urgent or aggregate_id in self._runtime.aggregates:
            await self._load(aggregate_id)
            return
        async with self._background_loads:
            started_at = time.monotonic()
            await self._load(aggregate_id)
            await throttle_since(started_at)

    def _seed(self, aggregate: Aggregate, user_id: int) -> ReplicaSeed:
        bus, snapshot = self._network.bus, seed_snapshot(aggregate, user_id)
        return ReplicaSeed(
            rpc.encode_snapshot(snapshot, bus.qualify(aggregate.id, aggregate.version)),
            bus.next_sequence(aggregate.id),
            bus.rows[partition_of(aggregate.id)],
            [] if snapshot is None else bus.heads(snapshot),
        )

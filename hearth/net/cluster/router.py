"""Routes the calls of a worker or leader to the leaders of their partitions."""

import asyncio
import secrets
import time
from collections.abc import Awaitable, Callable, Collection, Sequence, Set
from contextlib import suppress
from pathlib import Path
from typing import Protocol

import msgspec
from msgspec import Struct

from hearth.core.cluster.partitions import PARTITIONS, LeaseHolder, partition_of
from hearth.core.errors import INTERNAL, SHUTTING_DOWN, ApiError
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import OPERATIONS, OperationResult, Principal
from hearth.core.ports.broker import Position
from hearth.core.ports.workers import LeaderChangedError
from hearth.core.rate_limits import RateLimitStatus
from hearth.net.cluster.bus.records import BROADCAST
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.link import LeaderLink
from hearth.net.cluster.protocol import SERVICE, ProcessIdentity, Request, Response, Status
from hearth.net.workers.connection import FrameKind, PeerClosedError, RemoteError, RpcConnection
from hearth.runtime import rpc
from hearth.runtime.partitions import LedPartitions
from hearth.util.tasks import BackgroundTasks

_encode = msgspec.msgpack.Encoder().encode
_decode_response = msgspec.msgpack.Decoder(Response).decode

FAILOVER_TIMEOUT_S = 30.0
"""How long a call waits for its partition to get a leader."""

RETRY_DELAY_S = 0.25
"""How long a call waits for a connection or a new map before it looks again."""


def leader_unavailable() -> ApiError:
    """Return the 503 for a call that no leader has answered."""
    return ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})


class ReplicaSource(Protocol):
    """A worker's replicas."""

    async def load(self, aggregate_id: int) -> Snapshot | None:
        """Follow an aggregate, and return the snapshot for its replica."""
        ...

    async def settle(self, aggregate_id: int, response: Response) -> None:
        """Wait until an aggregate's replica, if any, is as new as a response."""
        ...


class LocalLeader(Struct, frozen=True):
    """The leader in this process."""

    holder_id: int
    partitions: LedPartitions
    publish: Callable[[], Awaitable[None]]
    """Publishes its commits, which must precede those of the leader that it calls."""
    try_publish: Callable[[], Awaitable[bool]]
    """The same for a read, which doesn't wait out an outage."""


class Router:
    """The `Placement` of a cluster process. A leader on the same node listens at `path`."""

    def __init__(
        self,
        identity: ProcessIdentity,
        discovery: Discovery,
        path: Path,
        subscriber: Subscriber,
        tasks: BackgroundTasks,
        local: LocalLeader | None = None,
    ) -> None:
        self.identity, self.local = identity, local
        self._discovery, self._path = discovery, path
        self.subscriber, self._tasks = subscriber, tasks
        self.replicas: ReplicaSource | None = None
        self.metrics: Callable[[], str] = str
        self.isolated = asyncio.Event()
        """While this is set, calls fail instead of waiting for a leader."""
        self.leader_change_hooks: list[Callable[[Set[int]], None]] = []
        """Called with the partitions that the map has just given to a leader."""
        self.links: dict[int, LeaderLink] = {}
        """A link for each leader in the map, by holder ID."""
        self.serving: dict[int, RemoteLeader] = {}
        """A client for each leader that has partitions."""
        self._map = discovery.view.partitions
        self._view_changed = asyncio.Event()
        self._update_links()
        discovery.hooks.append(self._on_view_changed)

    def leader_key(self, aggregate_id: int) -> object:
        """Return the link to an aggregate's leader, or this router if it is local."""
        return self if self.leader_for(aggregate_id) is None else self.link_for(aggregate_id)

    def leader_for(self, aggregate_id: int) -> "RemoteLeader | None":
        """Return a client for whoever leads an aggregate, or None if this process does."""
        if self.local is not None and self.local.partitions.leads(aggregate_id):
            return None
        return RemoteLeader(self, aggregate_id)

    def leaders(self) -> "Sequence[RemoteLeader | None]":
        """Return a client for each leader. None stands for this process."""
        if self.local is None:
            return [*self.serving.values()]
        own_id = self.local.holder_id
        return [None, *(client for id, client in self.serving.items() if id != own_id)]

    def link_for(self, target: int | LeaderLink) -> LeaderLink | None:
        """Return the current link for an aggregate ID. A link is current until its leader ends."""
        if isinstance(target, LeaderLink):
            return self.links.get(target.holder.id)
        return self.links.get(self._map.holders[partition_of(target)])

    def epoch_for(self, aggregate_id: int) -> int:
        """Return the epoch of an aggregate's partition, according to the map."""
        return self._map.epochs[partition_of(aggregate_id)]

    def close(self) -> None:
        """Close all connections, and fail the waiting calls."""
        self.isolated.set()
        self._discovery.hooks.remove(self._on_view_changed)
        for link in self.links.values():
            link.abort()

    async def request(
        self,
        target: int | LeaderLink,
        kind: FrameKind,
        payload: bytes = b"",
        *,
        is_idempotent: bool = True,
        any_leader: bool = False,
        is_read: bool = False,
        is_stale: bool = False,
        authenticated_at: Position | None = None,
        is_urgent: bool = True,
    ) -> Response:
        """Send a request to the leader of an aggregate, or to one leader. Raises `ApiError`.

        If the leader fails before it answers, only an idempotent request goes to the next one. A
        request that has reached a live leader has no timeout, because its outcome would be unknown.
        With `any_leader`, the target is only a preference. Urgent requests bypass a new leader's
        backlog. `Request` explains the other options.
        """
        is_pinned = isinstance(target, LeaderLink)
        aggregate_id = None if isinstance(target, LeaderLink) or any_leader else target
        request = Request(aggregate_id, None, payload, is_read, is_stale, authenticated_at)
        deadline = time.monotonic() + FAILOVER_TIMEOUT_S
        link = self.link_for(target)
        while not self._discovery.view.cut_off and (link or not is_pinned):
            view_changed = self._view_changed
            if link and (link.connection or await link.connect(RETRY_DELAY_S)):
                try:
                    response = await self._send(link, kind, request, is_urgent=is_urgent)
                    if response.status is Status.OK:
                        return response
                    if response.status is Status.UNAVAILABLE:
                        break
                except PeerClosedError:
                    if not is_idempotent:
                        break
            if self.isolated.is_set() or time.monotonic() > deadline:
                break
            with suppress(TimeoutError):
                async with asyncio.timeout(RETRY_DELAY_S):
                    await view_changed.wait()
            if any_leader and not is_pinned and self.serving:
                link = self.links[secrets.choice([*self.serving])]
            else:
                link = self.link_for(target)
        raise leader_unavailable()

    async def read(self, aggregate_id: int, kind: FrameKind, payload: bytes) -> bytes:
        """Read the message log for a call that runs on a replica. Raises `LeaderChangedError`."""
        link = self.link_for(aggregate_id)
        if link is not None and link.connection is not None and self.shares_formats(link):
            with suppress(PeerClosedError):
                response = await self._send(
                    link, kind, Request(aggregate_id, None, payload, is_read=True)
                )
                if response.status is Status.OK:
                    return response.payload
        raise LeaderChangedError

    def shares_formats(self, link: LeaderLink) -> bool:
        """Return whether this version can read what a leader stores."""
        return link.welcome is not None and link.welcome.migrations == self.identity.migrations

    async def settle(self, target: int | LeaderLink, response: Response) -> None:
        """Apply the commits that a response has overtaken. Raises a 503."""
        if response.broadcast is not None:
            await self.subscriber.catch_up(BROADCAST, response.broadcast)
        if self.replicas is not None and response.epoch and isinstance(target, int):
            await self.replicas.settle(target, response)

    async def _send(
        self, link: LeaderLink, kind: FrameKind, request: Request, *, is_urgent: bool = True
    ) -> Response:
        backlog = None
        if not is_urgent and request.aggregate_id is not None:
            backlog = link.backlog_of(partition_of(request.aggregate_id))
        if backlog is not None:
            await backlog.acquire()
        try:
            if (connection := link.connection) is None:
                return Response(Status.MOVED)  # It closed during the wait, so nothing was sent.
            request.broadcast = self.subscriber.position(BROADCAST)
            return _decode_response(await connection.request(kind, _encode(request)))
        except RemoteError:
            raise ApiError(INTERNAL) from None
        finally:
            if backlog is not None:
                backlog.release()

    async def _dial(self, holder: LeaseHolder, connection: RpcConnection) -> None:
        if holder.address == self.identity.address:
            loop = asyncio.get_running_loop()
            await loop.create_unix_connection(lambda: connection, str(self._path))
        else:
            await self._discovery.connect(holder.address, SERVICE, lambda: connection)

    def _on_view_changed(self) -> None:
        view = self._discovery.view
        before, after = self._map, view.partitions
        self._map = after
        self._update_links()
        for link in self.links.values() if view.cut_off else ():
            link.abort()
        self._view_changed.set()
        self._view_changed = asyncio.Event()
        granted = {
            partition
            for partition in range(PARTITIONS)
            if (leader := after.leader_of(partition)) is not None
            and (leader, after.epochs[partition])
            != (before.leader_of(partition), before.epochs[partition])
        }
        # A leader's calls are steps of calls that have already had their turn.
        for partition in granted if self.local is None else ():
            self.links[after.holders[partition]].throttle(partition)
        for hook in self.leader_change_hooks if granted else ():
            hook(granted)

    def _update_links(self) -> None:
        leaders = self._map.leaders
        for holder_id in self.links.keys() - leaders.keys():
            link = self.links.pop(holder_id)
            if holder_id in self._map.unassigned:
                link.drain()
            else:
                link.abort()
        for holder_id in leaders.keys() - self.links.keys():
            self.links[holder_id] = LeaderLink(
                leaders[holder_id], self.identity, self._dial, self._render_metrics, self._tasks
            )
        self.serving = {
            holder_id: self.serving.get(holder_id) or RemoteLeader(self, self.links[holder_id])
            for holder_id in sorted(leaders.keys() & self._map.holders)
        }

    def _render_metrics(self) -> str:
        return self.metrics()


class RemoteLeader:
    """The `RpcClient` for whoever leads an aggregate, or for one particular leader."""

    __slots__ = ("_is_behind", "_router", "_target")

    def __init__(self, router: Router, target: int | LeaderLink) -> None:
        self._router, self._target = router, target
        self._is_behind = False
        """Whether the broker has kept the last response's commits from this process."""

    @property
    def is_synced(self) -> bool:
        """Whether reads may run on a replica."""
        if self._is_behind or self._router.subscriber.is_down:
            return False
        link = self._router.link_for(self._target)
        return link is not None and bool(link.connection) and self._router.shares_formats(link)

    async def call(
        self,
        name: str,
        caller: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> OperationResult:
        """Run an operation. If its leader fails meanwhile, it is repeated only if that is safe."""
        router, operation = self._router, OPERATIONS.get(name)
        is_read = operation is not None and operation.method == "GET" and not operation.commits
        if router.local is not None:
            await (router.local.try_publish() if is_read else router.local.publish())
        # A worker's internal calls set state. A leader's can be any step of a larger change.
        safe_methods = ("GET",) if router.local else ("GET", "")
        is_safe = operation is None or operation.method in safe_methods or rpc.has_nonce(body)
        authenticated_at = self._authenticated_at(caller)
        response = await router.request(
            self._target,
            FrameKind.CALL,
            rpc.encode_call(name, caller, params, body, query, reason, uploads),
            is_idempotent=is_safe,
            any_leader=operation is not None and operation.any_leader,
            is_read=is_read,
            is_stale=await self._is_stale(caller),
            authenticated_at=authenticated_at,
            is_urgent=caller.kind == "system",
        )
        await self._settle(response)
        return rpc.decode_result(name, response.payload)

    async def count(
        self, name: str, caller: Principal, params: dict[str, int | str]
    ) -> RateLimitStatus | None:
        """Charge a call's rate limit, and bring the replica up to date or clear `is_synced`."""
        authenticated_at = self._authenticated_at(caller)
        is_stale = not await self._router.subscriber.check_current()
        frame = rpc.encode_count(name, caller, params)
        response = await self._router.request(
            self._target,
            FrameKind.CALL,
            frame,
            is_read=True,
            is_stale=is_stale,
            authenticated_at=authenticated_at,
            is_urgent=False,
        )
        await self._settle(response)
        self._is_behind |= is_stale
        return rpc.decode_result(name, response.payload).limit

    def _authenticated_at(self, caller: Principal) -> Position | None:
        router = self._router
        return router.subscriber.position(BROADCAST) if caller.token and not router.local else None

    async def _is_stale(self, caller: Principal) -> bool:
        """A new leader doesn't know the tokens that were revoked before it, so workers must."""
        router = self._router
        return bool(caller.token) and not (router.local or await router.subscriber.check_current())

    async def _settle(self, response: Response) -> None:
        self._is_behind = True
        if response.is_published and not self._router.subscriber.is_down:
            with suppress(ApiError):  # The call has taken effect, even if its events are late here.
                await self._router.settle(self._target, response)
                seen, has_generation = response.broadcast, self._router.subscriber.has_generation
                self._is_behind = seen is not None and not has_generation(
                    BROADCAST, seen.generation
                )

    async def snapshot(
        self, aggregate_id: int, members: Collection[int] | None = None
    ) -> Snapshot | None:
        """Return a snapshot. A worker that asks for all members follows the aggregate from then."""
        if self._router.replicas is not None and members is None:
            return await self._router.replicas.load(aggregate_id)
        wanted = _encode(None if members is None else [*members])
        response = await self._router.request(aggregate_id, FrameKind.COPY, wanted, is_read=True)
        return rpc.decode_snapshot(response.payload)

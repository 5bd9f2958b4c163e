"""Connects a worker to its cluster: calls go to the leaders, and commits come from the bus."""

import asyncio
import logging
import secrets
import time
from collections.abc import Callable, Set
from contextlib import suppress
from functools import partial
from pathlib import Path

from hearth.core.cluster.partitions import COORDINATOR_PARTITION
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Broker, Position, Topic
from hearth.core.ports.errors import StorageError
from hearth.net.cluster.bus.broadcast import BroadcastListener
from hearth.net.cluster.bus.digests.reader import DigestReader
from hearth.net.cluster.bus.failover import FailoverChecks
from hearth.net.cluster.bus.publisher import OUTAGE_GRACE_S
from hearth.net.cluster.bus.records import AGGREGATE, BROADCAST, USER, aggregate_topic
from hearth.net.cluster.bus.repair import StreamRepair
from hearth.net.cluster.bus.replicas import ReplicaFeed
from hearth.net.cluster.bus.split_brain import WorkerPrimaryCheck
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.cluster.bus.users import UserFeed
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.link import LeaderLink
from hearth.net.cluster.protocol import ProcessIdentity, Response, Welcome
from hearth.net.cluster.read_states import ClusterReadStates
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.cluster.router import FAILOVER_TIMEOUT_S, Router
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.cache_reload import end_revoked_sessions
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.stale_state import retry_until_available
from hearth.runtime.bus import MemoryBus
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

ISOLATED_STATUS = "another node serves"
"""The response of `/readyz` on an isolated node. Proxies look for this text."""

ISOLATION_TIMEOUT_S = 15.0
"""How long a worker keeps its clients without a leader, or without a broker that others reach."""

POLL_INTERVAL_S = 1.0

STATUS_TIMEOUT_S = 5.0

RETRY_DELAY_S = 0.05


class ClusterClient:
    """One worker's side of the cluster. A leader on the same node listens at `path`.

    `is_durable` says whether the broker outlives the leaders.
    """

    def __init__(
        self,
        identity: ProcessIdentity,
        discovery: Discovery,
        path: Path,
        broker: Broker,
        *,
        is_durable: bool,
    ) -> None:
        self.identity, self.discovery, self.broker = identity, discovery, broker
        self.number, self.is_durable = identity.number, is_durable
        self.bus, self.tasks = MemoryBus(), BackgroundTasks()
        # An in-memory broker is away during every failover, which calls wait for.
        self.subscriber = Subscriber(broker, OUTAGE_GRACE_S if is_durable else FAILOVER_TIMEOUT_S)
        self.router = Router(identity, discovery, path, self.subscriber, self.tasks)
        self.leader_for, self.leaders = self.router.leader_for, self.router.leaders
        self.leader_key = self.router.leader_key
        self._primary = WorkerPrimaryCheck(self.router, self._nearest_leader)
        if is_durable:
            self.subscriber.verify_primary = self._primary.verify
        self._checking_tokens: asyncio.Task[None] | None = None
        pages = broker if is_durable else None
        self.log = RemoteLog(self.router.read, self._aggregate_id_of, pages)
        self.isolated = self.router.isolated
        """Set while this worker is cut off, or has long been worse off than other nodes."""
        self.isolation_hooks: list[Callable[[], None]] = []
        self.lag_s: float | None = None
        """The latest round-trip time to the nearest leader."""
        self.wait_reason = "it cannot connect to the coordinator"
        """The reason why `connect` has not returned."""
        self._unready_reason: str | None = None
        self._healthy_at = 0.0
        self._gateway: Gateway
        self._users: UserFeed
        self.replicas: ReplicaFeed
        self.broadcast: BroadcastListener

    async def connect(self) -> None:
        """Wait for the broker, and until all leaders have what this version needs."""
        has_warned = False
        while True:
            links = [self.router.links[holder_id] for holder_id in self.router.serving]
            await asyncio.gather(*(k.connect(POLL_INTERVAL_S) for k in links if not k.welcome))
            welcomes = [link.welcome for link in links if link.welcome is not None]
            if not all(welcome.is_compatible for welcome in welcomes):
                if not has_warned:
                    logger.warning("waiting for a leader that runs this node's version")
                has_warned = True
                self.wait_reason = "a leader runs an earlier version"
            elif (link := self.router.link_for(COORDINATOR_PARTITION)) and link.welcome:
                break
            await asyncio.sleep(RETRY_DELAY_S)
        self._welcome = link.welcome
        for unused in {*links} - {self._nearest_leader()}:
            unused.abort()
        if self.is_durable:
            self.wait_reason = "Valkey does not answer, or the leaders use another primary"
        self.subscriber.start(self.tasks)
        await self.subscriber.wait_until_current()

    def attach(self, gateway: Gateway) -> None:
        """Start feeding a gateway, whose runtime must use this client's bus, log and router."""
        self._gateway, self._healthy_at = gateway, time.monotonic()
        runtime, hub = gateway.runtime, gateway.hub
        router, subscriber = self.router, self.subscriber
        self.replicas = ReplicaFeed(hub, self.log, router, subscriber)
        self._users = UserFeed(hub, subscriber, self.replicas)
        self.broadcast = BroadcastListener(runtime, self.bus.publish)
        subscriber.listeners = {
            AGGREGATE: self.replicas,
            USER: self._users,
            BROADCAST.kind: self.broadcast,
        }
        checks = FailoverChecks(
            gateway, router, subscriber, self.broadcast, self.replicas, is_durable=self.is_durable
        )
        streams = StreamRepair(router, self.discovery, checks.recover, is_durable=self.is_durable)
        subscriber.repair = streams.repair
        router.replicas, hub.follow_user = self.replicas, self._users.follow
        digests = DigestReader(hub, subscriber, self.replicas, self.discovery)
        router.leader_change_hooks.append(digests.on_leader_change)
        runtime.read_states = ClusterReadStates(runtime, router, subscriber, self.replicas)
        self._apply_welcome(self._welcome)
        self.broadcast.refresh_soon()  # The runtime has read its settings in the meantime.
        self.discovery.hooks.append(self._on_view_changed)

    async def close(self) -> None:
        """Close the connections to the leaders."""
        self.router.close()
        await self.tasks.close()

    def evict_idle(self) -> None:
        """Drop idle replicas and users, and stop following what no session needs."""
        runtime, hub = self._gateway.runtime, self._gateway.hub
        runtime.evict_idle(self._gateway.is_in_use)
        if runtime.users.needs_sweep:
            runtime.users.sweep(runtime.member_ids().union(hub.by_user, runtime.tokens.user_ids()))
        self.replicas.sweep()
        self._users.sweep()

    def position(self, topic: Topic) -> Position | None:
        """Return the last entry of a topic that the hub has seen."""
        if topic.kind != AGGREGATE:
            return self.subscriber.position(topic)
        replica = self.replicas.followed.get(topic.id)
        return None if replica is None else replica.position

    async def wait_synced(self) -> None:
        """Wait until this worker receives the bus."""
        await self.subscriber.wait_until_current()

    async def sync_calls(self, partitions: Set[int]) -> list[int]:
        """Return the aggregates with calls, once they have their previous leader's last changes."""
        ids = [replica.id for replica in self.replicas.with_calls(partitions)]
        await retry_until_available(partial(self.subscriber.sync, [*map(aggregate_topic, ids)]))
        return [replica.id for replica in self.replicas.with_calls(partitions)]

    async def retain_blob(self, hash: bytes) -> None:
        """Protect a file from the coordinator's garbage collection."""
        await self.router.request(COORDINATOR_PARTITION, FrameKind.KEEP, hash)

    async def _aggregate_id_of(self, channel_id: int) -> int | None:
        return await self._gateway.runtime.aggregate_id_of(channel_id)

    # Health

    def is_ready(self) -> bool:
        """Return whether there is no `unready_reason`."""
        return not (self.isolated.is_set() or self._unready_reason)

    async def unready_reason(self) -> str | None:
        """Return why this node is not ready. It stays ready during a failover, while calls wait."""
        return ISOLATED_STATUS if self.isolated.is_set() else self._unready_reason

    async def collect_metrics(self) -> str:
        """Return the metrics of this node. Without a leader, they are those of this worker."""
        link = self._nearest_leader()
        report = await self._ask(link, FrameKind.REPORT) if link and link.connection else None
        return (report and report.payload.decode()) or self.router.metrics()

    async def check_health(self) -> None:
        """Poll the nearest leader, and begin or end isolation. Call this every second."""
        started_at, link = time.monotonic(), self._nearest_leader()
        status = None if link is None else await self._ask(link, FrameKind.UNREADY)
        now = time.monotonic()
        self._unready_reason = (status and status.payload.decode()) or None
        self.lag_s = None if status is None else now - started_at
        if link is not None and link.welcome is not None:
            self._apply_welcome(link.welcome)
        if status and status.broadcast:
            self._primary.compare(status.broadcast)
        is_healthy = status and (self.subscriber.is_current or await self._is_outage_shared())
        is_idle = self._checking_tokens is None or self._checking_tokens.done()
        if self.subscriber.is_down and is_idle and not (is_healthy or self.isolated.is_set()):
            self._checking_tokens = self.tasks.start(self._check_tokens(), name="bus-tokens")
        if is_healthy and not self.discovery.view.cut_off:
            self._healthy_at = now
            self.isolated.clear()
        elif now - self._healthy_at > ISOLATION_TIMEOUT_S:
            self._isolate()

    async def _check_tokens(self) -> None:
        """End revoked sessions without the broker, because other nodes still accept logouts."""
        with suppress(StorageError):
            # They may identify again, because a rotated token looks the same in SQL.
            await end_revoked_sessions(self._gateway, self._gateway.invalidate)

    async def _is_outage_shared(self) -> bool:
        """Return whether another node lacks the broker too, so clients gain nothing by leaving."""
        links = [self.router.links[holder_id] for holder_id in self.router.serving]
        links = [link for link in links if link.holder.address != self.identity.address] or links
        status = await self._ask(secrets.choice(links), FrameKind.UNREADY) if links else None
        return status is not None and not status.is_published

    def _nearest_leader(self) -> LeaderLink | None:
        """Return the leader that all workers of this node report to."""
        links = map(self.router.links.__getitem__, reversed(self.router.serving))
        local = next((link for link in links if link.holder.address == self.identity.address), None)
        return local or self.router.link_for(COORDINATOR_PARTITION)

    async def _ask(self, link: LeaderLink, kind: FrameKind) -> Response | None:
        with suppress(ApiError, TimeoutError):
            async with asyncio.timeout(STATUS_TIMEOUT_S):
                return await self.router.request(link, kind, is_read=True)
        return None

    def _apply_welcome(self, welcome: Welcome) -> None:
        self._gateway.runtime.settings.origin = welcome.origin
        self._gateway.has_voice = welcome.has_voice

    def _on_view_changed(self) -> None:
        if self.discovery.view.cut_off:
            self._isolate()

    def _isolate(self) -> None:
        if not self.isolated.is_set():
            logger.warning("clients are sent to other nodes worker=%d", self.number)
            self.isolated.set()
            for hook in self.isolation_hooks:
                hook()

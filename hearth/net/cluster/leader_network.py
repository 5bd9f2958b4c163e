"""Connects a leader's runtime to the rest of its cluster."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Broker, Position, Topic
from hearth.net.cluster.bus.broadcast import BroadcastListener
from hearth.net.cluster.bus.leader_bus import CallEffects, ClusterBus, revocations
from hearth.net.cluster.bus.publisher import OUTAGE_GRACE_S, Publisher, bus_unavailable
from hearth.net.cluster.bus.records import BROADCAST
from hearth.net.cluster.bus.recovery import BusRecovery
from hearth.net.cluster.bus.repair import StreamRepair, resend
from hearth.net.cluster.bus.split_brain import LeaderPrimaryCheck
from hearth.net.cluster.bus.stream_positions import confirm_published
from hearth.net.cluster.bus.subscriber import REVOCATION_DELAY_S, Gap, Subscriber
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.protocol import ProcessIdentity
from hearth.net.cluster.router import LocalLeader, Router
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.runtime import Runtime
from hearth.util.tasks import BackgroundTasks

PUBLISH_TIMEOUT_S = 20.0
"""How long a call whose change is already stored waits for the broker before it gets a 503."""


class LeaderNetwork:
    """The `bus` and `placement` for a leader's runtime.

    `is_durable` says whether the broker outlives this process. `on_fatal` must end the process.
    """

    def __init__(
        self,
        identity: ProcessIdentity,
        holder_id: int,
        partitions: LedPartitions,
        discovery: Discovery,
        path: Path,
        broker: Broker,
        *,
        is_durable: bool,
        on_fatal: Callable[[str], None],
    ) -> None:
        self.holder_id, self.discovery, self.broker = holder_id, discovery, broker
        self._is_durable = is_durable
        self._tasks = BackgroundTasks()
        self.bus = ClusterBus(Publisher(broker, on_fatal, is_durable=is_durable))
        self.subscriber = Subscriber(broker)
        local = LocalLeader(holder_id, partitions, self.publish, self.try_publish)
        self.placement = Router(identity, discovery, path, self.subscriber, self._tasks, local)
        self.primary = LeaderPrimaryCheck(holder_id, self.placement, discovery, self.bus, on_fatal)
        if is_durable:
            self.subscriber.verify_primary = self.primary.verify
        self.recovery: BusRecovery
        self.broadcast: BroadcastListener
        self._tasks.start(self.bus.publisher.run(), name="bus-publish")

    def attach(self, runtime: Runtime) -> None:
        """Connect the runtime. Call this before it acquires a partition."""
        self.bus.attach(runtime)
        runtime.outbox.confirm = partial(
            confirm_published, runtime, self.bus.publisher, self.broker
        )
        self.recovery = BusRecovery(runtime, self.bus, self.broker, is_durable=self._is_durable)
        self.broadcast = BroadcastListener(runtime, self.bus.deliver, self.bus.publisher.producer)
        self.primary.reload_caches = self.broadcast.refresh_soon
        self.broadcast.loss_hooks.append(self.recovery.save_all_soon)
        self.subscriber.listeners[BROADCAST.kind] = self.broadcast
        streams = StreamRepair(
            self.placement, self.discovery, self._recover, is_durable=self._is_durable
        )
        self.subscriber.repair = streams.repair
        runtime.revocation_barrier = self.revocation_barrier
        runtime.voice.has_bus = lambda: self.subscriber.is_current
        runtime.tasks.start(self.recovery.run(), name="bus-checkpoints")
        runtime.tasks.start(self._subscribe(runtime), name="bus-subscribe")

    async def _subscribe(self, runtime: Runtime) -> None:
        """Follow the broadcast topic, and reload what the runtime has cached before that."""
        if not self._is_durable:
            await runtime.partitions.coordinating.wait()  # Until then, another broker is in use.
        self.subscriber.start(runtime.tasks)
        await self.subscriber.wait_until_current()
        self.broadcast.refresh_soon()

    async def _recover(self, gaps: Mapping[Topic, Gap]) -> set[Topic]:
        """Accept a loss, because a leader's caches can all be reloaded."""
        return {*gaps}

    async def resend(self, payload: bytes) -> bytes:
        """Return the entries that a subscriber has lost with the broker. Raises a 503."""
        self.recovery.save_all_soon()
        version = self.discovery.view.partitions.version
        return await resend(self.broker, self.bus.publisher, version, payload)

    async def check_current(self, seen: Position | None, *, is_client: bool = False) -> bool:
        """Return whether the caches have `seen`, and every acknowledged revocation."""
        if self._is_durable:
            if is_client:  # Internal calls go on in an idle cluster.
                self.subscriber.keep_fresh()
            return await self.subscriber.check_revocations(seen)
        return await self.subscriber.check_current(seen)

    def knows_revocations_after(self, position: Position) -> bool:
        """Return whether this leader has received every revocation after a broadcast."""
        start, takeover = self.subscriber.start_of(BROADCAST), self.broadcast.unannounced_at
        if start is None or start.generation != position.generation or position < start:
            return False
        return takeover is None or takeover.generation != start.generation or takeover <= position

    @asynccontextmanager
    async def revocation_barrier(self) -> AsyncGenerator[None]:
        """Make a block's revocations hold in all leaders, without calling them. Raises a 503."""
        revoked: list[Commit] = []
        revocations.set(revoked)
        yield
        if revoked:
            await self.publish()
            if self._is_durable:
                await self.subscriber.sync([BROADCAST])  # Fails on a primary that others don't use.
                await asyncio.sleep(REVOCATION_DELAY_S)

    async def publish(self) -> None:
        """Wait until the broker has all commits so far. Raises a 503."""
        publisher = self.bus.publisher
        if publisher.buffered_bytes:
            try:
                async with asyncio.timeout(PUBLISH_TIMEOUT_S):
                    await publisher.flush()
            except TimeoutError:
                raise bus_unavailable() from None
        # Requests and responses carry the subscriber's position, which must cover own broadcasts.
        position = publisher.positions.get(BROADCAST)
        if position is not None and self.subscriber.position(BROADCAST) is not None:
            await self.subscriber.catch_up(BROADCAST, position)
            if publisher.positions.get(BROADCAST) == position:
                del publisher.positions[BROADCAST]

    def may_answer_early(self, effects: CallEffects) -> bool:
        """Return whether a client needn't wait until its call's events are published.

        That holds for changes of the message log. They are durable, the next leader replays them
        after a crash, and a read waits for its topic's unsent records.
        """
        is_journaled = effects.has_appended and not effects.has_published
        return is_journaled and self._is_durable and not self.is_broker_unavailable()

    async def try_publish(self) -> bool:
        """Like `publish`, but return False instead of waiting out an outage."""
        if not self.is_broker_unavailable():
            with suppress(ApiError, TimeoutError):
                async with asyncio.timeout(OUTAGE_GRACE_S):
                    await self.publish()
                return True
        return False

    async def flush(self) -> None:
        """Publish all commits and checkpoints, however long it takes. Precedes a clean release."""
        await self.recovery.flush()

    def is_broker_unavailable(self) -> bool:
        """Return whether this leader rejects writes because of the broker."""
        return self.subscriber.is_down or not self.bus.publisher.is_available

    async def close(self) -> None:
        """Stop publishing, and close the connections to other leaders."""
        self.placement.close()
        await self._tasks.close()

"""Opens a cluster's broker: Valkey if the `counters` setting names one, or else the coordinator's.

Gateway sessions outlast a restart of the whole cluster in the broker. They are valid only if every
change since then was published. A note in the database proves that: it holds a random *lineage*,
and commands that write without a leader delete it.
"""

import asyncio
import logging
import secrets
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager, suppress

import msgspec
from msgspec import Struct

from hearth.config import Config
from hearth.core.cluster.partitions import LeaseHolder
from hearth.core.ports.broker import Broker, Topic
from hearth.core.ports.errors import StorageError
from hearth.net.cluster import remote_broker
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.remote_broker import BrokerService, RemoteBroker
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.runtime.counters import AtomicCounters, PartitionCounters, RequestTotals
from hearth.runtime.periodic import Backoff, RetryLaterError, supervise
from hearth.runtime.runtime import Runtime
from hearth.server.cluster.ports import ClusterMembership
from hearth.server.storage.cache import register_counter_metric, valkey_broker
from hearth.store.broker.memory import BrokerDump, MemoryBroker
from hearth.store.health import StoreHealth
from hearth.store.sql.postgres_claim import SESSIONS_NOTE
from hearth.util.clock import SystemClock
from hearth.util.metrics import Metrics

logger = logging.getLogger(__name__)

LINEAGE_SERVICE = "lineage"

LINEAGE_TIMEOUT_S = 5.0

RETRY_DELAY_S = 0.1

DRAINING = Topic("draining", 0)
"""Stopping workers subscribe to this, so that an in-memory broker waits for their sessions."""

DRAIN_TIMEOUT_S = 20.0


class BrokerNote(Struct):
    """The note in the database. A coordinator without Valkey adds its broker when it exits."""

    lineage: bytes
    epoch: int = 0
    dump: BrokerDump | None = None


class BrokerHost:
    """A leader's broker. `key` is the server's secret key."""

    def __init__(self, config: Config, agent: ClusterMembership, key: bytes) -> None:
        self._agent = agent
        self.health = StoreHealth()
        self.broker: Broker = valkey_broker(config, key, self.health) or MemoryBroker(SystemClock())
        self._service = BrokerService(self.broker)
        self._note: BrokerNote | None = None

    async def start(self, epoch: int) -> None:
        """Take on the coordinator's duties, before anything is published."""
        agent = self._agent
        found = BrokerNote(secrets.token_bytes(8))
        if sealed := await agent.read_note(SESSIONS_NOTE):
            with suppress(msgspec.DecodeError):  # Older versions stored something else.
                found = msgspec.msgpack.decode(agent.key.unseal(sealed) or b"", type=BrokerNote)
        await self._write(BrokerNote(found.lineage))
        self._note = BrokerNote(found.lineage, epoch)
        if isinstance(self.broker, MemoryBroker):
            if found.dump is not None and found.epoch + 1 == epoch:
                self.broker.load(found.dump)
            agent.services.register(remote_broker.SERVICE, self._service.accept)
        agent.services.register_handler(LINEAGE_SERVICE, lambda _: asyncio.sleep(0, found.lineage))

    async def close(self) -> None:
        """Close the broker after the last commit. One in memory passes to the next coordinator."""
        with suppress(TimeoutError):
            async with asyncio.timeout(DRAIN_TIMEOUT_S):
                while isinstance(self.broker, MemoryBroker) and DRAINING in self.broker.subscribers:  # noqa: ASYNC110
                    await asyncio.sleep(RETRY_DELAY_S)
        await self._service.close()
        note, self._note = self._note, None
        if note is not None and isinstance(self.broker, MemoryBroker):
            note.dump = self.broker.dump()
            try:
                await self._write(note)
            except StorageError as error:
                logger.warning("sessions were not saved: %s", error)
        await self.broker.close()

    async def _write(self, note: BrokerNote) -> None:
        sealed = self._agent.key.seal(msgspec.msgpack.encode(note))
        await self._agent.write_note(SESSIONS_NOTE, sealed)


def worker_broker(config: Config, discovery: Discovery, key: bytes) -> Broker:
    """Return a worker's broker, which connects at first use."""
    return valkey_broker(config, key) or RemoteBroker(discovery)


@asynccontextmanager
async def hold_broker(broker: Broker) -> AsyncGenerator[None]:
    """Keep the coordinator's broker open during the block, in case all nodes stop at once."""
    subscription = broker.subscription(lambda topic, position, data: None, lambda topics: None)
    if isinstance(broker, RemoteBroker):
        with suppress(StorageError):
            await subscription.subscribe([DRAINING])
    try:
        yield
    finally:
        await subscription.close()


async def watch_lineage(discovery: Discovery, on_lineage: Callable[[bytes], None]) -> None:
    """Ask each new coordinator for the lineage, until canceled."""
    changed = asyncio.Event()
    asked: LeaseHolder | None = None
    discovery.hooks.append(changed.set)

    async def ask() -> None:
        nonlocal asked
        coordinator = discovery.view.coordinator
        if coordinator is None or coordinator == asked:
            return
        connection = RpcConnection(
            lambda connection, kind, number, data: None, lambda connection: None
        )
        try:
            async with asyncio.timeout(LINEAGE_TIMEOUT_S):
                await discovery.connect(coordinator.address, LINEAGE_SERVICE, lambda: connection)
                on_lineage(await connection.request(FrameKind.CALL))
            asked = coordinator
        except OSError as error:
            raise RetryLaterError from error
        finally:
            connection.abort()

    await supervise("lineage", ask, wakeup=changed, backoff=Backoff(RETRY_DELAY_S, RETRY_DELAY_S))


def share_counters(runtime: Runtime, broker: Broker, metrics: Metrics) -> None:
    """Make a leader's limits hold across the cluster."""
    counters, clock = runtime.counters, runtime.clock
    counters.shared = AtomicCounters(counters, broker, clock)
    totals = RequestTotals(broker, clock, lambda: len(runtime.placement.leaders()))
    counters.request_totals = totals
    by_partition = PartitionCounters(
        counters, broker, clock, runtime.partitions, runtime.cached_aggregate_id_of
    )
    register_counter_metric(metrics, lambda: by_partition.last_error)
    runtime.tasks.start(by_partition.run(), name="counters")
    runtime.tasks.start(totals.run(), name="request-totals")

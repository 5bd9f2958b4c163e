"""The node agent: joins the cluster and waits to become the leader.

Gossip and leases run on a dedicated thread and event loop, so a busy server keeps its lease. The
process exits immediately if the lease is lost.
"""

import asyncio
import logging
import os
import socket
from collections.abc import Coroutine, Sequence
from contextlib import suppress
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

import msgspec

from hearth.config import Config
from hearth.config.sections import ClusterConfig
from hearth.core.cluster.leases import SILENT_S
from hearth.core.cluster.nodes import Node, NodeAddress, NodeReport, NodeState
from hearth.core.cluster.status import STATUS_SOCKET, ClusterStatus, NodeLoad
from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.net.admin_server import AdminServer
from hearth.net.cluster.admin import AdminForwarder
from hearth.net.cluster.election import Owner, Ownership
from hearth.net.cluster.encryption import MAX_CLOCK_SKEW_S, ClusterKey
from hearth.net.cluster.feed import Feed
from hearth.net.cluster.leader import SERVICE, ClusterLeader
from hearth.net.cluster.leader_discovery import AGENT_SOCKET, ClusterView, DiscoveryServer
from hearth.net.cluster.node import JoinError, LocalNode, now
from hearth.net.cluster.services import NodeServices
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.voice_relay import (
    VOICE_SERVICE,
    VOICE_SOCKET,
    NodeVoiceBridge,
    listen_unix,
    unlink_socket,
)
from hearth.runtime.runtime import Runtime
from hearth.server.cluster.health import HealthMonitor
from hearth.server.cluster.jobs import open_helpers
from hearth.server.cluster.saved_sessions import ClusterSessionStore
from hearth.server.cluster.standby import Standby
from hearth.server.cluster.status import (
    LOAD_SERVICE,
    StatusProtocol,
    collect_status,
    measure_clock_skew,
)
from hearth.server.cluster.storage_check import check_storage
from hearth.server.jobs import run_periodically
from hearth.server.storage.retry import connect_with_retry
from hearth.server.upgrades.snapshot_expiry import run_snapshot_expiry
from hearth.server.workers.supervisor import HANDOVER_TIMEOUT_S
from hearth.store.data_directory import POSTGRES_ID_FILE, has_data
from hearth.store.identity import ServerIdentity, adopt_identity, read_identity
from hearth.store.known_addresses import KnownAddresses
from hearth.store.lock import lock_directory
from hearth.store.messages.backend import follow_messages
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.sql.postgres_slots import PostgresSlotStore
from hearth.store.upgrades.snapshot import require_no_rollback
from hearth.util.tasks import BackgroundTasks

if TYPE_CHECKING:
    from hearth.server.cluster.tls import NodeTls
    from hearth.store.cassandra.following import Follower

T = TypeVar("T")

logger = logging.getLogger(__name__)

SLOT, SLOTS = 0, 1
"""One node owns all aggregates."""

EXIT_LEASE_LOST = 75
"""Exit code of a node that must restart, because another one may now be the leader."""

MAX_DATABASE_SKEW_S = MAX_CLOCK_SKEW_S / 3
"""Maximum clock skew between a node and the database."""

GOSSIP_DELAY_S = 2.0
"""How long gossip takes to reveal that other nodes are stopping too."""

LEADER_STOP_TIMEOUT_S = 20.0
"""How long a stopping node waits for a leader that is also stopping."""

POLL_INTERVAL_S = 0.1
"""How often the workers' cluster view is refreshed."""


class NodeAgent:
    """The agent of a node whose workers listen at `url`. Create it on the main event loop."""

    def __init__(self, config: Config, url: str) -> None:
        cluster = config.cluster
        assert cluster.address is not None
        assert cluster.key is not None
        self._config, self.url = config, url
        self._data = config.server.data
        self._addresses = KnownAddresses(self._data, config.storage)
        self.name = node_name(cluster)
        self._address = parse_node_address(cluster.address)
        self._seeds = [parse_node_address(node) for node in cluster.nodes] or [self._address]
        self._loop = asyncio.new_event_loop()
        self._server_loop = asyncio.get_running_loop()
        self.key = ClusterKey(cluster.key)
        self._node: LocalNode | None = None
        self._store: PostgresSlotStore | None = None
        self._election: Ownership | None = None
        self._status: asyncio.Server | None = None
        self._elected: asyncio.Future[FencingToken] | None = None
        self.leadership: FencingToken | None = None
        """The slot, once this node owns it."""
        self._follower: Follower | None = None
        self._standby = BackgroundTasks()
        self._index: Standby | None = None
        self.health = HealthMonitor(
            self._data, config.storage.reserve_bytes, is_candidate="jobs" in cluster.roles
        )
        self._monitors: list[asyncio.Task[None]] = []
        self._lock = -1
        self.services = NodeServices(self.name, self.key)
        """The services for other nodes."""
        self.services.expect(SERVICE)
        self.services.register_handler(LOAD_SERVICE, self._report_load)
        self.services.register(
            VOICE_SERVICE, lambda node: NodeVoiceBridge(self._data / VOICE_SOCKET)
        )
        self.admin = AdminForwarder(self.services, lambda: self._remote_leader)
        self._admin_server: AdminServer | None = None
        self._remote_leader: Node | None = None
        self._leader: ClusterLeader | None = None
        self._discovery = DiscoveryServer(self._data / AGENT_SOCKET, self._search)
        self._prepared = False
        """Whether the data directory belongs to the server."""
        self._initialized_elsewhere = False
        """Whether another node has begun to create the server. Only that node can finish."""
        self._newest = 0, 0.0
        """The ID of the node that started last, and when this one heard of it."""
        self._lease_deadline = 0.0
        """When a node that has just joined should have its first lease."""
        self._healthy_nodes: set[NodeAddress] = set()
        """The other nodes that have not failed. The server's thread reads this."""
        self.saved_sessions = ClusterSessionStore(config, self)
        self.tls: NodeTls | None = None
        if config.tls.names:
            from hearth.server.cluster import tls

            self.tls = tls.NodeTls(config, self)

    async def join(self, *, rejoining: bool) -> None:
        """Join the cluster. `rejoining` means that this node's workers are already running.

        Raises OSError, or `StorageOpenError` naming the setting to change.
        """
        self._lock = lock_directory(self._data)
        require_no_rollback(self._data)
        Thread(target=self._loop.run_forever, name="cluster", daemon=True).start()
        await self._run_on_cluster_loop(self._join(rejoining))
        try:
            await self.services.open(self._address)
        except OSError as error:
            raise OSError(error.errno, error.strerror, self._config.cluster.address) from None
        self._admin_server = AdminServer(self.admin.handle, self._data / "admin.sock")
        await self._admin_server.open()
        if self.tls is not None:
            await self.tls.open()
        self._standby.start(run_snapshot_expiry(self._config), name="updates")
        if not self.health.is_candidate:
            return
        storage = self._config.storage
        assert storage.messages is not None
        # With a current replica, this node can take over within a second.
        self._follower = follow_messages(self._data, storage.messages, storage.map_size_bytes)
        self.health.follower = self._follower
        self._index = Standby(self._config, self._follower.confirmed, self._follower.compact)
        self._standby.start(self._index.run(), name="standby")

    async def wait_for_leadership(self) -> None:
        """Wait until this node is the leader, and prepare the data directory."""
        assert self._elected is not None
        leadership = await self._run_on_cluster_loop(_await_shielded(self._elected))
        await self._stop_following()
        await self._run_on_cluster_loop(self._prepare())
        if self.tls is not None:
            await self.tls.on_elected()
        self.leadership = leadership
        logger.info("this node is the leader now epoch=%d", leadership.epoch)

    def has_lease(self) -> bool:
        """Return whether this node's lease is valid. Thread-safe."""
        lease = None if self._node is None else self._node.lease
        return lease is not None and lease.holds(now(), SLOT)

    def create_feed(self) -> Feed:
        """Return the bus of this node, which is the leader."""
        assert self.leadership is not None
        return Feed(self.leadership.epoch)

    def create_leader(
        self, runtime: Runtime, gateway: Gateway, path: Path, **kwargs: Any
    ) -> ClusterLeader:
        """Return the leader service, and expose it to the workers of all nodes."""
        helpers, address = open_helpers(runtime), self._address
        leader = ClusterLeader(
            runtime, gateway, path, address, helpers, lambda: self._healthy_nodes, **kwargs
        )
        self._leader = leader
        self.services.register(SERVICE, lambda node: leader.accept())
        return leader

    async def retire(self, *, entire_node: bool) -> None:
        """Stop standing for election, and wait until this process is no longer needed.

        With `entire_node`, its workers exit first. A freshly started node cannot vote yet, so
        leaving early could cost the others their quorum. If all nodes are stopping, the leader
        needs its lease until it has saved their sessions.
        """
        self.health.is_candidate = False
        deadline, gossiped_at = now() + HANDOVER_TIMEOUT_S, now() + GOSSIP_DELAY_S
        while entire_node and self._discovery.loads and now() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(POLL_INTERVAL_S)
        await asyncio.sleep(max(0.0, self._newest[1] + SILENT_S - now()))
        deadline = now() + LEADER_STOP_TIMEOUT_S
        while entire_node and self._remote_leader is not None and now() < deadline:
            if now() > gossiped_at and await self._run_on_cluster_loop(self._has_standby()):
                break
            await asyncio.sleep(POLL_INTERVAL_S)

    async def share_identity(self) -> None:
        """Let other nodes use the same stores. Call this once they are open."""
        await self._run_on_cluster_loop(self._share_identity())

    async def peer_addresses(self) -> list[NodeAddress]:
        """Return the addresses of the other live nodes."""

        async def collect() -> list[NodeAddress]:
            assert self._node is not None
            assert self._node.gossip is not None
            return [*{peer.address for peer in self._node.gossip.running} - {self._address}]

        return await self._run_on_cluster_loop(collect())

    async def wait_until_serving(self) -> None:
        """Wait until a worker of this node serves clients."""
        while all(load.lag_s is None for load in [*self._discovery.loads.values()]):  # noqa: ASYNC110
            await asyncio.sleep(POLL_INTERVAL_S)

    async def read_note(self, name: str) -> bytes:
        """Return a cluster-wide note, empty if unset. Raises `DatabaseUnavailableError`."""
        assert self._store is not None
        return await self._run_on_cluster_loop(self._store.read_note(name))

    async def write_note(self, name: str, content: bytes) -> None:
        """Replace a note. Leader only. Raises `DatabaseUnavailableError`."""
        assert self._store is not None
        assert self.leadership is not None
        await self._run_on_cluster_loop(self._store.write_note(name, content, self.leadership))

    async def close(self) -> None:
        """Let another node take over at once. The stores are closed already."""
        self.services.close()
        if self.tls is not None:
            await self.tls.close()
        if self._admin_server is not None:
            await self._admin_server.close()
        await self._stop_following()
        if self._election is not None:
            await self._run_on_cluster_loop(self._leave())
        self._loop.call_soon_threadsafe(self._loop.stop)
        if self._lock >= 0:
            os.close(self._lock)

    def _can_lead(self) -> bool:
        """Return False while another node could serve users better than this one.

        A node that loads messages cannot serve at all. That can take an hour.
        """
        assert self._node is not None
        assert self._node.gossip is not None
        if self.health.newer_migrations or (self._initialized_elsewhere and not self._prepared):
            return False
        if not self.health.is_candidate or (
            self._follower is not None and self._follower.is_loading
        ):
            return False
        return not self.health.reason or not self._node.gossip.has_standby

    async def _stop_following(self) -> None:
        await self._standby.close()
        follower, self._follower = self._follower, None
        self.health.follower = None
        if follower is not None:
            await asyncio.to_thread(follower.close)

    async def _report_load(self, request: bytes) -> bytes:
        cluster, loads = self._config.cluster, [*self._discovery.loads.values()]
        lags = [load.lag_s for load in loads if load.lag_s is not None]
        lag_s = round(max(lags), 4) if lags and len(lags) == len(loads) else None
        replica_lag_s = None if self._follower is None else self._follower.lag_s
        sessions = sum(load.sessions for load in loads)
        replica_lag_s, counters = (
            replica_lag_s and round(replica_lag_s, 2),
            self._config.storage.counters is not None,
        )
        rules = next((load.rules for load in loads if load.rules), None)
        work = NodeLoad(
            cluster.roles, cluster.region, sessions, lag_s, replica_lag_s, counters, rules
        )
        return msgspec.msgpack.encode(work)

    async def _run_on_cluster_loop(self, work: Coroutine[Any, Any, T]) -> T:
        """Run `work` on the cluster thread."""
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    # Cluster thread

    async def _search(self, job: bytes) -> bytes:
        """Run a search index job on the main event loop, which owns the index."""
        if self._index is None:
            return b""
        response = asyncio.run_coroutine_threadsafe(self._index.answer(job), self._server_loop)
        return await asyncio.wrap_future(response)

    async def _join(self, rejoining: bool) -> None:
        storage = self._config.storage
        assert storage.metadata is not None
        store = self._store = await self._open_store(storage.metadata)
        try:
            check_clock(await measure_clock_skew(store))
            await self.health.compare_version(store)
            if not rejoining:  # Running workers keep their clients until this node is updated.
                check_version(self.health.newer_migrations)
                await check_storage(self._config, await self._load_identity(store))
            # A failover would be too late to reject a foreign directory.
            if not await self._prepare() and not has_data(self._data):
                await self._check_new(store)
            await asyncio.to_thread(self._addresses.record, "metadata")
            node = self._node = LocalNode(
                self.name, self.key, on_report=self._on_report, on_evicted=self._exit
            )
            await node.join(self._address, self._seeds)
            # A node that cannot join must never be the only voter.
            await store.begin(self._address)
            self._elected = self._loop.create_future()
            tasks = BackgroundTasks()
            self._lease_deadline = now() + 2 * SILENT_S
            election = self._election = Ownership(
                node, store, tasks, self._on_leader_changed, ready=self._can_lead
            )
            await election.open()
            self._monitors = [
                tasks.start(self._step_down_if_unhealthy(), name="health"),
                tasks.start(self.health.poll_version(store), name="version"),
                tasks.start(self._prepare_later(), name="identity"),
                tasks.start(run_periodically(POLL_INTERVAL_S, self._publish_view), name="guide"),
            ]
        except JoinError as error:
            raise StorageOpenError(f"This node cannot join the cluster. {error}") from None
        except DatabaseUnavailableError as error:
            raise StorageOpenError(str(error)) from error
        except OSError as error:
            raise OSError(error.errno, error.strerror, self._config.cluster.address) from None
        await self._discovery.open()
        self._status = await listen_unix(
            self._data / STATUS_SOCKET, lambda: StatusProtocol(self._build_status)
        )

    async def _open_store(self, database: str) -> PostgresSlotStore:
        """Connect to the database, waiting for it if this address has worked before."""

        async def connect() -> PostgresSlotStore:
            with self._addresses.fail_if_changed():
                return await PostgresSlotStore.open(database, SLOTS)

        return await (connect_with_retry(connect) if has_data(self._data) else connect())

    async def _check_new(self, store: PostgresSlotStore) -> None:
        """Guard against replacing a server whose data directory is on another machine.

        If another node has just become the leader, wait for it to share the server.
        """
        self._initialized_elsewhere = await store.has_server()
        if self._initialized_elsewhere and not await store.had_leader():
            raise StorageOpenError(
                "The database has a server that is no cluster yet. Start Hearth first on the"
                " machine whose data directory belongs to it, with the same section [cluster]."
            )
        if self._initialized_elsewhere:
            logger.info("no data here, waiting for the node that has the server's data directory")

    async def _load_identity(self, store: PostgresSlotStore) -> ServerIdentity | None:
        """Return the cluster identity. Raises `StorageOpenError` on a key mismatch."""
        plaintext = self.key.unseal(await store.shared(self.key.seal(b"")))
        if plaintext is None:
            raise StorageOpenError(
                "key in section [cluster] differs from the key of the other nodes. Set the same key"
                " on all machines."
            )
        return msgspec.msgpack.decode(plaintext, type=ServerIdentity) if plaintext else None

    async def _prepare(self) -> bool:
        """Bind the data directory to this server. Return False if there is no server yet."""
        assert self._store is not None
        identity = await self._load_identity(self._store)
        if identity is not None:
            adopt_identity(self._data, identity, self._config.storage.files)
            self._prepared = True
        return identity is not None

    async def _prepare_later(self) -> None:
        """Wait until the first leader has created the server."""
        assert self._store is not None
        while not self._prepared:
            await asyncio.sleep(2 * POLL_INTERVAL_S)
            try:
                if not await self._prepare() and not (self._data / POSTGRES_ID_FILE).exists():
                    self._initialized_elsewhere = await self._store.has_server()
            except DatabaseUnavailableError:
                continue
            except StorageOpenError as error:
                self._exit(str(error))

    async def _share_identity(self) -> None:
        assert self._store is not None
        identity = read_identity(self._data)
        if identity is not None and identity != await self._load_identity(self._store):
            await self._store.share(self.key.seal(msgspec.msgpack.encode(identity)))

    async def _has_standby(self) -> bool:
        """Return whether any other node, including the leader, is healthy and not stopping."""
        assert self._node is not None
        assert self._node.gossip is not None
        return self._node.gossip.has_standby

    async def _leave(self) -> None:
        assert self._election is not None
        assert self._node is not None
        assert self._store is not None
        self._elected = None
        for task in self._monitors:
            task.cancel()
        self._discovery.close()
        await self._election.close()
        self._node.leave()
        if self._status is not None:
            self._status.close()
            unlink_socket(self._data / STATUS_SOCKET)
        await self._store.close()

    async def _step_down_if_unhealthy(self) -> None:
        """Restart once another node should take over as leader."""
        assert self._election is not None
        assert self._node is not None
        reason = await self.health.run(self._node, self._election, SLOT)
        self._elected = None
        # Nothing is acknowledged from here on, so the next leader need not wait.
        await self._election.close()
        self._node.leave()
        self._restart(reason)

    def _on_leader_changed(self, leader: Owner) -> None:
        elected = self._elected
        if elected is None:  # This node is exiting.
            return
        self._publish_view()
        if leader.here and not elected.done():
            elected.set_result(FencingToken(leader.slot, leader.epoch))
        elif elected.done() and not leader.here:
            self._restart("its lease is over")

    def _publish_view(self) -> None:
        """Tell this node's workers where the leader is, and whether they are partitioned."""
        node = self._node
        assert node is not None
        assert node.lease is not None
        assert node.gossip is not None
        assert self._election is not None
        leader = self._election.owners.get(SLOT)
        if leader is None:
            return
        if valid := node.lease.is_valid(now()):
            self._lease_deadline = 0.0
        address = leader.address if self._prepared else None
        cut_off = not valid and now() > self._lease_deadline
        in_doubt = valid and node.lease.is_late(now())
        self._discovery.publish(
            ClusterView(address, leader.epoch, cut_off, searches=True, in_doubt=in_doubt)
        )
        found = (
            peer for peer in node.gossip.running if peer.address == address and not leader.here
        )
        self._remote_leader = next(found, None)
        self._healthy_nodes = node.gossip.healthy_addresses

    def _on_report(self, report: NodeReport) -> None:
        if report.node.id > self._newest[0]:
            self._newest = report.node.id, now()
        if report.state is not NodeState.DEAD or self._leader is None:
            return
        assert self._node is not None
        assert self._node.gossip is not None
        # A node's workers keep running if only its agent has restarted.
        if all(peer.address != report.node.address for peer in self._node.gossip.running):
            with suppress(RuntimeError):  # The server has just stopped.
                self._server_loop.call_soon_threadsafe(
                    self._leader.disconnect_node, report.node.address
                )

    def _restart(self, reason: str) -> NoReturn:
        logger.error("this node is restarting reason=%s", reason)
        os._exit(EXIT_LEASE_LOST)

    def _exit(self, reason: str) -> None:
        logger.error("this node is exiting reason=%s", reason)
        os._exit(1)

    async def _build_status(self) -> ClusterStatus:
        assert self._node is not None
        assert self._store is not None
        assert self._election is not None
        leader = self._election.owners.get(SLOT)
        return await collect_status(self._node, leader, self._store, self.services, self.health)


async def _await_shielded(future: asyncio.Future[T]) -> T:
    """Await a future, shielding it from cancellation."""
    return await asyncio.shield(future)


def node_name(cluster: ClusterConfig) -> str:
    return cluster.name or socket.gethostname()


def parse_node_address(text: str) -> NodeAddress:
    """Return an address such as `10.0.0.1:7000` or `[fd00::1]:7000`."""
    host, _, port = text.rpartition(":")
    return NodeAddress(host.removeprefix("[").removesuffix("]"), int(port))


def check_version(newer: Sequence[str]) -> None:
    """Raise `StorageOpenError` if the database has migrations that this version lacks."""
    if newer:
        raise StorageOpenError(
            f"The database was changed by a newer version of Hearth ({', '.join(newer)})."
            " Install the version of the other nodes on this machine."
        )


def check_clock(ahead_s: float) -> None:
    """Raise `StorageOpenError` on clock skew. Peers ignore nodes with old timestamps."""
    if abs(ahead_s) > MAX_DATABASE_SKEW_S:
        side = "ahead of" if ahead_s > 0 else "behind"
        raise StorageOpenError(
            f"The clock of this machine is {abs(ahead_s):.0f} s {side} the clock of the database."
            " Set both clocks, for example with `timedatectl set-ntp true`."
        )

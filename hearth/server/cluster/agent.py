"""The node agent: the main event loop's access to the cluster.

It serves the node's sockets, and runs the `Membership` on a dedicated thread.
"""

import asyncio
import logging
import os
import socket
from collections.abc import Coroutine
from contextlib import AsyncExitStack, suppress
from functools import partial
from threading import Thread
from typing import TYPE_CHECKING, Any, TypeVar

from hearth.config import Config
from hearth.config.sections import ClusterConfig
from hearth.core.cluster.leases import Lease, LeaseState
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import LeaseHolder
from hearth.core.cluster.ports import PartitionHost
from hearth.core.cluster.status import STATUS_SOCKET, ClusterStatus
from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.net.admin_server import AdminServer
from hearth.net.cluster.addresses import AddressError, resolve_own_address
from hearth.net.cluster.admin import AdminForwarder
from hearth.net.cluster.directory import NodeDirectory
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import (
    AGENT_SOCKET,
    ClusterView,
    Discovery,
    DiscoveryServer,
)
from hearth.net.cluster.node import JoinError, LocalNode, now
from hearth.net.cluster.presence.relay import pass_to_relay
from hearth.net.cluster.services import NodeServices
from hearth.net.workers.voice_relay import (
    VOICE_SERVICE,
    VOICE_SOCKET,
    NodeVoiceBridge,
    listen_unix,
    unlink_socket,
)
from hearth.server.cluster.health import HealthMonitor
from hearth.server.cluster.identity import SharedIdentity
from hearth.server.cluster.join import check_node, open_cluster_store
from hearth.server.cluster.load import LoadReporter
from hearth.server.cluster.membership import Membership, exit_agent, restart_agent
from hearth.server.cluster.status import LOAD_SERVICE, StatusProtocol, collect_status
from hearth.server.workers.supervisor import HANDOVER_TIMEOUT_S
from hearth.store.lock import lock_directory
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.upgrades.snapshot import require_no_rollback

if TYPE_CHECKING:
    from hearth.server.cluster.tls import NodeTls

T = TypeVar("T")

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 0.1

RESOLVE_RETRY_DELAY_S = 1.0


class NodeAgent:
    """The agent of a node whose workers listen at `url`. It implements `ClusterMembership`."""

    _membership: Membership
    """Set by `join`."""
    address: NodeAddress
    """Set by `join`."""
    lease: Lease
    """Set by `acquire_lease`."""

    def __init__(self, config: Config, url: str) -> None:
        cluster = config.cluster
        assert cluster.key is not None
        self._config, self._data, self.url = config, config.server.data, url
        self.name = node_name(cluster)
        self._wait_reason = "it is starting"
        self.key = ClusterKey(cluster.key)
        self._main_loop, self._cluster_loop = asyncio.get_running_loop(), asyncio.new_event_loop()
        self._main_stack, self._cluster_stack = AsyncExitStack(), AsyncExitStack()
        self._workers = DiscoveryServer(self._data / AGENT_SOCKET)
        self.discovery = Discovery(self.name, self.key)
        self.health = HealthMonitor(self._data, config.storage.reserve_bytes)
        self.load = LoadReporter(config, self._workers)
        self.services = NodeServices(self.name, self.key)
        self.services.register_handler(LOAD_SERVICE, self.load.report)
        self.services.register(
            VOICE_SERVICE, lambda node: NodeVoiceBridge(self._data / VOICE_SOCKET)
        )
        self._node = LocalNode(self.name, self.key, on_evicted=exit_agent)
        self.admin = AdminForwarder(self.services, self._remote_coordinator)
        self.tls: NodeTls | None = None
        if config.tls.names:
            from hearth.server.cluster import tls

            self.tls = tls.NodeTls(config, self)

    async def join(self, *, rejoining: bool) -> None:
        """Join the cluster. `rejoining` means that this node's workers are already running.

        Raises OSError, or `StorageOpenError` naming the setting to change.
        """
        stack, loop = self._main_stack, self._cluster_loop
        stack.callback(os.close, lock_directory(self._data))
        require_no_rollback(self._data)
        self.services.pass_to_relay = partial(pass_to_relay, self._data)
        Thread(target=loop.run_forever, name="cluster", daemon=True).start()
        stack.callback(loop.call_soon_threadsafe, loop.stop)
        stack.push_async_callback(lambda: self._call(self._cluster_stack.aclose()))
        try:
            await self._call(self._join(rejoining))
            await self.services.open(self.address)
        except JoinError as error:
            raise StorageOpenError(f"This node cannot join the cluster. {error}") from None
        except DatabaseUnavailableError as error:
            raise StorageOpenError(str(error)) from error
        except OSError as error:
            subject = error.filename or self._config.cluster.address
            raise OSError(error.errno, error.strerror, subject) from None
        stack.callback(self.services.close)
        admin_server = AdminServer(self.admin.handle, self._data / "admin.sock")
        await admin_server.open()
        stack.push_async_callback(admin_server.close)
        if self.tls is not None:
            stack.push_async_callback(self.tls.close)
            await self.tls.open()

    def describe_wait(self) -> str:
        """Return what `join` is waiting for."""
        gossip = self._node.gossip
        if gossip is not None and gossip.rival is not None and not gossip.joined:
            return "another node still has its cluster.name or cluster.address"
        return self._wait_reason

    async def close(self) -> None:
        """Leave the cluster. The stores are closed already."""
        await self._main_stack.aclose()

    async def status(self) -> ClusterStatus:
        """Return the state of all nodes."""
        return await self._call(self._collect_status())

    def find_node_problems(self) -> set[str]:
        """See `Membership.problems`."""
        return self._membership.problems

    async def wait_until_serving(self) -> None:
        """Wait until a worker of this node serves clients."""
        while all(load.lag_s is None for load in [*self._workers.loads.values()]):  # noqa: ASYNC110
            await asyncio.sleep(POLL_INTERVAL_S)

    async def wait_for_workers(self) -> None:
        """Wait until this node's workers have exited. They need the agent until then."""
        deadline = now() + HANDOVER_TIMEOUT_S
        while self._workers.loads and now() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(POLL_INTERVAL_S)

    async def read_note(self, name: str) -> bytes:
        """Return a cluster-wide note, empty if unset. Raises `DatabaseUnavailableError`."""
        return await self._call(self._membership.store.read_note(name))

    # A leader's life, in order

    async def acquire_lease(self) -> None:
        """Wait until this process may open the stores. Raises `StorageOpenError`."""
        self.lease = await self._call(self._membership.acquire_lease())
        logger.info("this node is now a leader holder=%d", self.holder.id)

    @property
    def holder(self) -> LeaseHolder:
        """This process as the partition map names it."""
        return self.lease.holder

    @property
    def leadership(self) -> FencingToken:
        """The token that every SQL write must present."""
        return FencingToken(self.holder.id)

    @property
    def is_first(self) -> bool:
        """Whether this leader started alone, so that it could create or migrate the stores."""
        return self.lease.state is LeaseState.PREPARING

    async def write_note(self, name: str, content: bytes) -> None:
        """Replace a note. Raises `DatabaseUnavailableError`."""
        await self._call(self._membership.store.write_note(name, content, self.leadership))

    async def admit_others(self) -> None:
        """See `Membership.admit_others`."""
        await self._call(self._membership.admit_others())

    async def lead(self, host: PartitionHost) -> None:
        """See `Membership.lead`. The cluster thread calls `host`."""
        await self._call(self._membership.lead(host))

    def on_fenced(self) -> None:
        """Exit, because the message log has found this leader fenced."""
        restart_agent("another leader has fenced it")

    async def hand_over(self) -> None:
        """See `Leadership.hand_over`."""
        await self._call(self._membership.leadership.hand_over())

    async def stop_serving(self) -> None:
        """See `Leadership.stop_serving`."""
        await self._call(self._membership.leadership.stop_serving())

    def _remote_coordinator(self) -> LeaseHolder | None:
        coordinator = self.discovery.view.coordinator
        return None if coordinator is None or coordinator.address == self.address else coordinator

    async def _call(self, work: Coroutine[Any, Any, T]) -> T:
        """Run `work` on the cluster thread."""
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._cluster_loop))

    # Cluster thread

    async def _join(self, rejoining: bool) -> None:
        config, stack = self._config, self._cluster_stack
        self.address = await self._wait_for_address()
        self._wait_reason = "PostgreSQL does not answer"
        store = await open_cluster_store(config)
        stack.push_async_callback(store.close)
        identity = SharedIdentity(config, self.key, store)
        self._wait_reason = "it is checking the storage servers"
        await check_node(config, store, identity, self.health, rejoining=rejoining)
        self._wait_reason = "it is looking for other nodes"
        directory = NodeDirectory(self.name, self.address, store, config.cluster.nodes)
        await directory.open()
        await self._node.join(self.address, lambda: directory.seeds)
        self._membership = Membership(
            config, self._node, directory, store, identity, self.health, self._publish
        )
        self._workers.get_record = lambda: directory.own
        stack.push_async_callback(self._membership.leave)
        await self._membership.open()
        await self._workers.open()
        stack.callback(self._workers.close)
        path = self._data / STATUS_SOCKET
        status_server = await listen_unix(path, lambda: StatusProtocol(self._collect_status))
        stack.callback(unlink_socket, path)
        stack.callback(status_server.close)

    async def _wait_for_address(self) -> NodeAddress:
        """Resolve `cluster.address`. A new machine can start before DNS knows it."""
        assert self._config.cluster.address is not None
        while True:
            try:
                return (await resolve_own_address(self._config.cluster.address))[0]
            except AddressError as error:
                self._wait_reason = str(error)
            await asyncio.sleep(RESOLVE_RETRY_DELAY_S)

    def _publish(self, view: ClusterView) -> None:
        self._workers.publish(view)
        with suppress(RuntimeError):  # The main loop has just stopped.
            self._main_loop.call_soon_threadsafe(self.discovery.update, view)

    async def _collect_status(self) -> ClusterStatus:
        return await collect_status(self._membership, self.services)


def node_name(cluster: ClusterConfig) -> str:
    return cluster.name or socket.gethostname()

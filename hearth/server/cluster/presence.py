"""Wires presence gossip and partial replicas into the processes of a node."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from hearth.actions.users.presence import on_user_gone
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.presence.table import PresenceTable
from hearth.net.cluster.huge_guilds.commits import CommitAnnotator
from hearth.net.cluster.huge_guilds.list_client import MemberListClient
from hearth.net.cluster.huge_guilds.list_server import MemberListServer
from hearth.net.cluster.huge_guilds.replicas import PartialReplicas
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.presence.client import RelayClient
from hearth.net.cluster.presence.relay import run_relay
from hearth.net.cluster.presence.sessions import GossipedSessions
from hearth.net.gateway.connection import Gateway
from hearth.runtime.presence.gossiped import GossipDirectory
from hearth.runtime.runtime import Runtime
from hearth.server.jobs import run_periodically
from hearth.store.presence import PresenceStore

SWEEP_INTERVAL_S = 15.0


def start_leader_presence(runtime: Runtime, data: Path, discovery: Discovery) -> None:
    """Connect a leader to its node's table. Call this before it acquires partitions."""
    directory = GossipDirectory(runtime, PresenceTable(PresenceStore(data)))
    _start(runtime, data, discovery, directory, configure_leader(runtime, directory))


def start_worker_presence(
    gateway: Gateway, data: Path, address: NodeAddress, discovery: Discovery
) -> None:
    """Connect a worker to its node's table. Call this before it accepts clients."""
    runtime, table = gateway.runtime, PresenceTable(PresenceStore(data))
    directory = GossipDirectory(runtime, table)
    runtime.tasks.start(run_relay(data, table, address, discovery), name="presence-relay")
    _start(runtime, data, discovery, directory, configure_worker(gateway, directory))


def configure_leader(runtime: Runtime, directory: GossipDirectory) -> Callable[[], None]:
    """Create a leader's services, and return their periodic sweep."""
    directory.on_user_gone = partial(on_user_gone, runtime)
    CommitAnnotator(runtime)
    return MemberListServer(runtime, directory).sweep


def configure_worker(gateway: Gateway, directory: GossipDirectory) -> Callable[[], None]:
    """Create a worker's services, and return their periodic sweep."""
    GossipedSessions(gateway, directory)
    MemberListClient(gateway.hub, directory)
    return PartialReplicas(gateway, directory).sweep


def _start(
    runtime: Runtime,
    data: Path,
    discovery: Discovery,
    directory: GossipDirectory,
    sweep: Callable[[], None],
) -> None:
    directory.activity.holder_of = lambda partition: discovery.view.partitions.holders[partition]
    runtime.tasks.start(RelayClient(data, directory).run(), name="presence")
    runtime.tasks.start(run_periodically(SWEEP_INTERVAL_S, sweep), name="huge-guilds")

"""Wires presence gossip and partial replicas into the processes of a node."""

from collections.abc import Callable
from pathlib import Path

from hearth.core.cluster.nodes import PRESENCE_TOPICS_VERSION, NodeAddress
from hearth.net.cluster.huge_guilds.commits import CommitAnnotator
from hearth.net.cluster.huge_guilds.list_client import MemberListClient
from hearth.net.cluster.huge_guilds.list_server import MemberListServer
from hearth.net.cluster.huge_guilds.replicas import PartialReplicas
from hearth.net.cluster.huge_guilds.rosters import serve_rosters
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.gateway.connection import Gateway
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime
from hearth.server.jobs import run_periodically
from hearth.server.workers.presence import start_presence

SWEEP_INTERVAL_S = 15.0


def start_leader_presence(runtime: Runtime, data: Path, discovery: Discovery) -> None:
    """Connect a leader to its node's relay. Call this before it acquires partitions."""
    uplink = start_presence(runtime, data)
    runtime.presence.has_older_peers = lambda: any(
        peer.newest < PRESENCE_TOPICS_VERSION for peer in discovery.view.peers
    )
    _start(runtime, discovery, uplink, configure_leader(runtime, uplink))


def start_worker_presence(
    gateway: Gateway, data: Path, address: NodeAddress, discovery: Discovery
) -> None:
    """Connect a worker to its node's relay. Call this before it accepts clients."""
    runtime = gateway.runtime
    uplink = start_presence(runtime, data, (address, discovery))
    _start(runtime, discovery, uplink, configure_worker(gateway, uplink))


def configure_leader(runtime: Runtime, uplink: PresenceUplink) -> Callable[[], None]:
    """Create a leader's services, and return their periodic sweep."""
    CommitAnnotator(runtime)
    serve_rosters(runtime)
    return MemberListServer(runtime, uplink).sweep


def configure_worker(gateway: Gateway, uplink: PresenceUplink) -> Callable[[], None]:
    """Create a worker's services, and return their periodic sweep."""
    MemberListClient(gateway.hub, uplink)
    return PartialReplicas(gateway).sweep


def _start(
    runtime: Runtime,
    discovery: Discovery,
    uplink: PresenceUplink,
    sweep: Callable[[], None],
) -> None:
    uplink.activity.holder_of = lambda partition: discovery.view.partitions.holders[partition]
    runtime.tasks.start(run_periodically(SWEEP_INTERVAL_S, sweep), name="huge-guilds")

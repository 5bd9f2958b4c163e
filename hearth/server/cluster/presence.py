"""Wires presence gossip and partial replicas into the processes of a node."""

from collections.abc import Callable
from pathlib import Path

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.gateway.connection import Gateway
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime
from hearth.server.workers.partial_replicas import configure_leader, configure_worker, start_sweep
from hearth.server.workers.presence import start_presence


def start_leader_presence(runtime: Runtime, data: Path, discovery: Discovery) -> None:
    """Connect a leader to its node's relay. Call this before it acquires partitions."""
    uplink = start_presence(runtime, data)
    _start(runtime, discovery, uplink, configure_leader(runtime, uplink))


def start_worker_presence(
    gateway: Gateway, data: Path, address: NodeAddress, discovery: Discovery
) -> None:
    """Connect a worker to its node's relay. Call this before it accepts clients."""
    runtime = gateway.runtime
    uplink = start_presence(runtime, data, (address, discovery))
    _start(runtime, discovery, uplink, configure_worker(gateway, uplink))


def _start(
    runtime: Runtime,
    discovery: Discovery,
    uplink: PresenceUplink,
    sweep: Callable[[], None],
) -> None:
    uplink.activity.holder_of = lambda partition: discovery.view.partitions.holders[partition]
    start_sweep(runtime, sweep)

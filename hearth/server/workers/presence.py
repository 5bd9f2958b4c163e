"""Connects a process to the presence relay of its machine."""

from pathlib import Path

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.presence.client import RelayClient
from hearth.net.cluster.presence.relay import run_relay
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime


def start_presence(
    runtime: Runtime, data: Path, cluster: tuple[NodeAddress, Discovery] | None = None
) -> PresenceUplink:
    """Share presence with other processes. Call this before the first session arrives."""
    uplink = PresenceUplink(runtime)
    if not runtime.is_leader:
        runtime.tasks.start(run_relay(data, cluster), name="presence-relay")
    runtime.tasks.start(RelayClient(data, uplink, runtime.presence.origin).run(), name="presence")
    return uplink

"""Starts the services for partial replicas, in a cluster or on a machine with many members."""

from collections.abc import Callable

from hearth.net.cluster.huge_guilds.commits import CommitAnnotator
from hearth.net.cluster.huge_guilds.list_client import MemberListClient
from hearth.net.cluster.huge_guilds.list_server import MemberListServer
from hearth.net.cluster.huge_guilds.replicas import PartialReplicas
from hearth.net.cluster.huge_guilds.rosters import serve_rosters
from hearth.net.gateway.connection import Gateway
from hearth.runtime.periodic import run_periodically
from hearth.runtime.preload import Preload
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime

MAX_REPLICATED_MEMBERSHIPS = 250_000
"""Up to this many, one machine's workers hold all members, which spares the leader's core."""

SWEEP_INTERVAL_S = 15.0


def configure_leader(runtime: Runtime, uplink: PresenceUplink) -> Callable[[], None]:
    """Create a leader's services, and return their periodic sweep."""
    CommitAnnotator(runtime)
    serve_rosters(runtime)
    return MemberListServer(runtime, uplink).sweep


def configure_worker(gateway: Gateway, uplink: PresenceUplink) -> Callable[[], None]:
    """Create a worker's services, and return their periodic sweep."""
    MemberListClient(gateway.hub, uplink)
    return PartialReplicas(gateway).sweep


def start_sweep(runtime: Runtime, sweep: Callable[[], None]) -> None:
    """Run the sweep of a process's services."""
    runtime.tasks.start(
        run_periodically("huge-guilds", SWEEP_INTERVAL_S, sweep), name="huge-guilds"
    )


async def start_if_needed(runtime: Runtime, uplink: PresenceUplink, preload: Preload) -> None:
    """Let one machine's leader serve partial replicas, if full ones would be too large."""
    if await runtime.metadata.has_more_memberships(MAX_REPLICATED_MEMBERSHIPS):
        runtime.adopt(preload)
        start_sweep(runtime, configure_leader(runtime, uplink))
    else:
        preload.clear()

"""Sets up the voice gateway and the media server behind it."""

import asyncio
import logging
import socket
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from importlib import import_module

from hearth.config import Config
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import TICK_INTERVAL_S
from hearth.core.voice.ports import MediaBackend, MediaListener, MediaSettings
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.app import HttpApp
from hearth.net.rest.http_server import HttpServer
from hearth.net.voice.connection import VoiceConnection
from hearth.net.voice.gateway import VoiceGateway
from hearth.net.voice.placement import ORPHAN_SWEEP_INTERVAL_S, RoomPlacer
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.net.voice.turn import GUEST, PROBE_TTL_S, TurnCredentials, stun_urls
from hearth.runtime.periodic import run_periodically
from hearth.runtime.runtime import Runtime
from hearth.server.metrics import register_voice_metrics
from hearth.server.network.media_addresses import MediaAddresses
from hearth.server.operator.service_alerts import alert_reporter
from hearth.server.operator.stored_settings import get_live_settings
from hearth.sfu.transport.udp import bind_udp
from hearth.util import kept_sockets
from hearth.util.metrics import Metrics
from hearth.util.network_status import NETWORK_STATUS_FILE
from hearth.util.shared_uplink import uplink_descriptor

logger = logging.getLogger(__name__)

SocketAddress = tuple[str, int]
"""A host and a port."""

WAITING_REQUESTS_S = 0.1
"""Time for the requests that have waited for a restart, before WebRTC's libraries load."""


def start_voice(
    config: Config,
    runtime: Runtime,
    gateway: Gateway,
    rest: HttpApp,
    http: HttpServer,
    metrics: Metrics,
    addresses: Sequence[SocketAddress],
) -> VoiceGateway | None:
    """Offer voice to clients. `addresses` are the TCP addresses that the server listens on.

    Return None if there is no address for media.
    """
    voice = create_voice_gateway(config, gateway, http, addresses)
    if voice is None:
        gateway.has_voice = False
        return None

    def connect(
        transport: asyncio.Transport, caller: VoiceClientInfo, on_close: Callable[[], None]
    ) -> VoiceConnection:
        return VoiceConnection(voice, transport, caller, on_close)

    rest.voice = connect
    rest.same_address = config.voice.same_address
    runtime.voice.check = voice.probe_routes
    _enable_connection_tests(config, runtime)
    runtime.voice.health = voice.health
    runtime.tasks.start(run_periodically("voice-sweep", 1.0, voice.sweep), name="voice")
    register_voice_metrics(metrics, voice)
    if any(not runtime.user(state.user_id).bot for state in _restored_states(runtime)):
        runtime.tasks.start(_prepare_for_browsers(config, voice), name="voice")
    return voice


def _restored_states(runtime: Runtime) -> list[VoiceState]:
    """Return the voice states of those who were in a call before this process started."""
    snapshots = (aggregate.snapshot for aggregate in runtime.aggregates.values())
    return [state for snapshot in snapshots if snapshot for state in snapshot.voice_states.values()]


async def _prepare_for_browsers(config: Config, voice: VoiceGateway) -> None:
    """Start the media server while the callers are still reconnecting."""
    if not config.voice.processes:
        await asyncio.sleep(WAITING_REQUESTS_S)
        # A thread would compete for the GIL with everybody's return, and take many times as long.
        import_module("hearth.sfu.transport.webrtc")
    with suppress(OSError):  # The first caller tries again, and that reports it.
        await voice.probe_routes()


def start_voice_placement(config: Config, runtime: Runtime, name: str) -> None:
    """Start assigning voice rooms to nodes. `name` is the leader's node."""
    placement = RoomPlacer(runtime, name)
    runtime.voice.check, runtime.voice.health = placement.probe_routes, placement.health
    _enable_connection_tests(config, runtime)
    runtime.tasks.start(
        run_periodically("voice-placement", TICK_INTERVAL_S, placement.tick), name="voice"
    )
    runtime.tasks.start(
        run_periodically("voice-orphans", ORPHAN_SWEEP_INTERVAL_S, placement.end_orphans),
        name="voice",
    )


def _enable_connection_tests(config: Config, runtime: Runtime) -> None:
    """Let browsers test their connection, with short-lived passwords. User 0 is a guest."""
    turn = TurnCredentials(config.voice.turn, config.voice.turn_secret or "")
    runtime.voice.relays = lambda user_id: turn.servers(
        user_id or GUEST, runtime.clock.wall(), PROBE_TTL_S
    )


def create_voice_gateway(
    config: Config,
    gateway: Gateway,
    http: HttpServer,
    addresses: Sequence[SocketAddress],
    node: str = "",
    wait_for_sync: Callable[[], Awaitable[object]] | None = None,
) -> VoiceGateway | None:
    """Return the voice gateway, which starts the media server at its first use."""
    address = _udp_address(config, addresses)
    if address is None:
        logger.info("voice disabled: the server has no TCP address, and voice.udp is not set")
        return None
    settings = _media_settings(config, address, addresses)
    bound_early: dict[int, socket.socket] = {}

    def bind(number: int) -> socket.socket:
        """Bind the UDP port of process `number`."""
        if number in bound_early:
            return bound_early.pop(number)
        port = address[1] + number if address[1] else 0
        try:
            return bind_udp(address[0], port)
        except (OSError, OverflowError) as error:
            if config.voice.udp is not None:
                raise
            # Another program uses this port. Clients are told the port that is used instead.
            logger.warning("UDP port unavailable port=%d reason=%s", port, error)
            return bind_udp(address[0], 0)

    was_bound = any(endpoint.kind == socket.SOCK_DGRAM for endpoint in kept_sockets.unclaimed())
    if not node and (was_bound or _restored_states(gateway.runtime)):
        # Bots keep playing through a restart. If their last packet hits a closed port, the ICMP
        # error fails their next send, which is IP discovery, and discord.py never recovers.
        with suppress(OSError, OverflowError):  # `open_media` tries again, and reports it.
            for number in range(config.voice.processes or 1):
                bound_early[number] = bind(number)

    async def open_media(listener: MediaListener) -> MediaBackend:
        # The modules are large, and a server without voice calls needs none of them.
        media: MediaBackend
        if config.voice.processes:
            module = await asyncio.to_thread(import_module, "hearth.sfu.processes")
            udp = [bind(number) for number in range(config.voice.processes)]
            media = module.MediaProcessPool(listener, udp, settings)
        else:
            module = await asyncio.to_thread(import_module, "hearth.sfu.media")
            media = module.open_media(listener, bind(0), settings)
        http.media = media.accept_tcp
        return media

    runtime, live = gateway.runtime, get_live_settings(gateway.runtime)
    report = alert_reporter(runtime, "voice-addresses", str(config.cluster.address or ""))
    advertised = MediaAddresses(live.config, address[0], report)
    voice = VoiceGateway(
        runtime,
        open_media,
        is_afk=gateway.is_afk,
        scale=config.limits.scale,
        turn=TurnCredentials(config.voice.turn, config.voice.turn_secret or ""),
        p2p=config.voice.p2p,
        stun=stun_urls(config.voice.turn, config.voice.stun),
        node=node,
        wait_synced=wait_for_sync,
        addresses=advertised,
    )
    advertised.on_change = voice.apply_addresses
    live.hooks.append(advertised.reconfigure)
    runtime.tasks.start(advertised.run(), name="voice-addresses")
    return voice


def get_media_sockets(config: Config, addresses: Sequence[SocketAddress]) -> list[SocketAddress]:
    """Return the UDP address of each media process, unless the system picks the ports."""
    host, port = _udp_address(config, addresses) or ("", 0)
    return [(host, port + number) for number in range(config.voice.processes or 1) if port]


def _udp_address(config: Config, addresses: Sequence[SocketAddress]) -> SocketAddress | None:
    """Return the media UDP address: `voice.udp`, or else the first TCP address."""
    if config.voice.udp is not None:
        host, _, port = config.voice.udp.rpartition(":")
        return host.removeprefix("[").removesuffix("]"), int(port)
    return addresses[0] if addresses else None


def _media_settings(
    config: Config, address: SocketAddress, addresses: Sequence[SocketAddress]
) -> MediaSettings:
    status_path = config.server.data.absolute() / NETWORK_STATUS_FILE
    return MediaSettings(
        host=address[0],
        hosts=(),
        tcp_port=addresses[0][1] if addresses else 0,
        stun=config.voice.stun or "",
        viewer_kbps=config.voice.viewer_kbps,
        upload_kbps=config.voice.upload_kbps,
        network_status=str(status_path) if config.network.port_mapping else "",
        uplink_descriptor=uplink_descriptor(),
    )

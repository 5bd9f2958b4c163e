"""The set-up of the voice gateway and of the media server behind it."""

import asyncio
import logging
import socket
from collections.abc import Awaitable, Callable, Sequence
from importlib import import_module

from hearth.config import Config
from hearth.core.ports.voice import Media, MediaListener, MediaSettings
from hearth.core.voice_nodes import TICK_S
from hearth.edge.addresses import LOOPBACK, own_ipv4
from hearth.edge.metrics import Metrics
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.serve import Rest
from hearth.net.rest.sockets import HttpServer
from hearth.net.voice.connection import VoiceConnection
from hearth.net.voice.conversation import Caller
from hearth.net.voice.door import VoiceDoor
from hearth.net.voice.placing import Placing
from hearth.net.voice.turn import GUEST, TRY_S, Turn, stun_of
from hearth.server.jobs import every
from hearth.server.metrics import count_voice
from hearth.sfu.udp import bound
from hearth.world.world import World

logger = logging.getLogger(__name__)

Place = tuple[str, int]
"""A host and a port."""


def open_voice(
    config: Config,
    world: World,
    gateway: Gateway,
    rest: Rest,
    http: HttpServer,
    metrics: Metrics,
    places: Sequence[Place],
) -> VoiceDoor | None:
    """Offer voice to clients. `places` are the TCP addresses that the server listens on.

    Return None if there is no address for media.
    """
    voice = voice_door(config, gateway, http, places)
    if voice is None:
        gateway.has_voice = False
        return None

    def connect(
        transport: asyncio.Transport, caller: Caller, left: Callable[[], None]
    ) -> VoiceConnection:
        return VoiceConnection(voice, transport, caller, left)

    rest.voice = connect
    rest.same_address = config.voice.same_address
    rest.voice_ip = next((ip for ip in config.voice.addresses if "." in ip), "")
    world.check_voice = voice.check
    _offer_tests(config, world)
    world.voice_health = voice.health
    world.tasks.start(every(1.0, voice.sweep), name="voice")
    count_voice(metrics, voice)
    return voice


def place_voice(config: Config, world: World, name: str) -> None:
    """Place the rooms of a cluster, as its owner on the node `name`."""
    placing = Placing(world, name)
    world.check_voice, world.voice_health = placing.check, placing.health
    _offer_tests(config, world)
    world.tasks.start(every(TICK_S, placing.tick), name="voice")


def _offer_tests(config: Config, world: World) -> None:
    """Let browsers test their connection, with short-lived passwords. User 0 is a guest."""
    turn = Turn(config.voice.turn, config.voice.turn_secret or "")
    world.voice_relays = lambda user_id: turn.servers(user_id or GUEST, world.clock.wall(), TRY_S)


def voice_door(
    config: Config,
    gateway: Gateway,
    http: HttpServer,
    places: Sequence[Place],
    node: str = "",
    level: Callable[[], Awaitable[object]] | None = None,
) -> VoiceDoor | None:
    """Return the voice gateway, which starts the media server at its first use."""
    place = _place(config, places)
    if place is None:
        logger.info("no voice: the server has no TCP address, and [voice] udp is not set")
        return None
    settings = _settings(config, place, places)

    def bind(number: int) -> socket.socket:
        """Bind the UDP port of process `number`."""
        port = place[1] + number if place[1] else 0
        try:
            return bound(place[0], port)
        except (OSError, OverflowError) as error:
            if config.voice.udp is not None:
                raise
            # Another program uses this port. Clients are told the port that is used instead.
            logger.warning("UDP port taken port=%d reason=%s", port, error)
            return bound(place[0], 0)

    async def open_media(listener: MediaListener) -> Media:
        # The modules are large, and a server without voice calls needs none of them.
        media: Media
        if config.voice.processes:
            module = await asyncio.to_thread(import_module, "hearth.sfu.processes")
            udp = [bind(number) for number in range(config.voice.processes)]
            media = module.Processes(listener, udp, settings)
        else:
            module = await asyncio.to_thread(import_module, "hearth.sfu.media")
            media = module.open_media(listener, bind(0), settings)
        http.media = media.stream
        return media

    return VoiceDoor(
        gateway.world,
        open_media,
        away=gateway.is_away,
        scale=config.limits.scale,
        turn=Turn(config.voice.turn, config.voice.turn_secret or ""),
        p2p=config.voice.p2p,
        stun=stun_of(config.voice.turn, config.voice.stun),
        node=node,
        level=level,
    )


def media_ip_of(config: Config, places: Sequence[Place]) -> str:
    """Return the address of this node for the media of bots, which know only IPv4."""
    place = _place(config, places)
    hosts = () if place is None else _settings(config, place, places).hosts
    return next((host for host in hosts if "." in host), "") or own_ipv4()


def _place(config: Config, places: Sequence[Place]) -> Place | None:
    """Return where media arrives by UDP: the setting, or else the first TCP address."""
    if config.voice.udp is not None:
        host, _, port = config.voice.udp.rpartition(":")
        return host.removeprefix("[").removesuffix("]"), int(port)
    return places[0] if places else None


def _settings(config: Config, place: Place, places: Sequence[Place]) -> MediaSettings:
    """Return what the media server must know."""
    everywhere = place[0] in ("", "0.0.0.0", "::")  # noqa: S104
    # Plain text can be sent to another process; no encoder knows the class `Ip`.
    named = tuple(map(str, config.voice.addresses))
    hosts = named or ((own_ipv4(), LOOPBACK) if everywhere else (place[0],))
    return MediaSettings(
        host=place[0],
        hosts=hosts,
        tcp_port=places[0][1] if places else 0,
        stun=config.voice.stun or "",
        viewer_kbps=config.voice.viewer_kbps,
        upload_kbps=config.voice.upload_kbps,
    )

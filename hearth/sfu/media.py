"""The in-process media server for browsers and bots."""

import asyncio
import math
import os
import socket
from collections.abc import Callable, Sequence
from typing import cast

from hearth.core.voice.ports import (
    ENCRYPTION_MODES,
    Advertisement,
    MediaBackend,
    MediaEndpoint,
    MediaHealth,
    MediaListener,
    MediaPeer,
    MediaPermissions,
    MediaRoute,
    MediaSettings,
)
from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from hearth.sfu.transport.bot_udp import UdpBotServer
from hearth.util.loop_lag import LoopLagMonitor
from hearth.util.metrics import resident_bytes
from hearth.util.shared_uplink import SharedUplink


class InProcessMedia:
    """One `Sfu` and the bots of its socket."""

    def __init__(self, sfu: Sfu) -> None:
        self.sfu = sfu
        self.bots = UdpBotServer(sfu.udp, sfu.now)
        self._lag = LoopLagMonitor()

    def join(self, room_id: int, user_id: int, permissions: MediaPermissions) -> MediaPeer:
        return self.sfu.join(room_id, user_id, permissions)

    async def expect_bot(self, peer: MediaPeer, ip: str) -> None:
        self.bots.expect(cast(Peer, peer), ip)

    async def select_mode(self, peer: MediaPeer, mode: str) -> bytes:
        if mode not in ENCRYPTION_MODES:
            raise ValueError("There is no such mode.")
        return self.bots.select(cast(Peer, peer), mode)

    def accept_tcp(self, on_close: Callable[[], None]) -> asyncio.Protocol | None:
        return self.sfu.accept_tcp(on_close)

    def advertise(self, advertisement: Advertisement) -> None:
        self.sfu.advertise(advertisement)

    async def probe_routes(self) -> Sequence[MediaRoute]:
        server = await self.sfu.load_webrtc()
        name = server.ice.probe_credentials(self.sfu.now())
        return [
            MediaRoute(candidate.protocol, candidate.host, candidate.port, *name)
            for candidate in server.candidates
        ]

    def health(self) -> Sequence[MediaHealth]:
        """Return statistics. All but the room count cover the whole process."""
        rooms = self.sfu.rooms.values()
        peers = [peer for room in rooms for peer in room.peers]
        limit = self.sfu.uplink.limit
        return [
            MediaHealth(
                process="main",
                pid=os.getpid(),
                port=self.sfu.port,
                rooms=len(rooms),
                peers=len(peers),
                lag_s=self._lag.worst_s,
                resident_bytes=resident_bytes(),
                drops=self.sfu.udp.drops,
                restarts=0,
                video_bitrate=int(sum(peer.bandwidth.rate for peer in peers)),
                capped_viewers=sum(peer.is_capped for peer in peers),
                upload_limit=0 if limit == math.inf else int(limit),
            )
        ]

    async def close(self) -> None:
        self._lag.close()
        self.sfu.close()


def open_media(
    listener: MediaListener, udp: socket.socket, settings: MediaSettings
) -> MediaBackend:
    """Return a media server in this process that uses a bound UDP socket."""
    sfu = Sfu(listener)
    configure(sfu, udp, settings)
    return InProcessMedia(sfu)


def configure(sfu: Sfu, udp: socket.socket, settings: MediaSettings) -> None:
    """Apply the settings, and start to read the socket."""
    sfu.stun = settings.stun
    sfu.network_status = settings.network_status
    sfu.viewer_bits = settings.viewer_kbps * 1000 or math.inf
    sfu.upload.bitrate = settings.upload_kbps * 1000 or math.inf
    sfu.process_index = sfu.uplink.process_index = settings.process_index
    sfu.uplink.shared = SharedUplink(settings.uplink_descriptor)
    sfu.advertise(Advertisement(tuple(map(MediaEndpoint, settings.hosts))))
    sfu.tcp_port = settings.tcp_port
    sfu.name = settings.name
    sfu.attach_socket(udp, settings.host)

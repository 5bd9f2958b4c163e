"""The media server: all rooms of one UDP socket."""

from __future__ import annotations

import asyncio
import logging
import math
import secrets
import socket
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.voice.ports import (
    Advertisement,
    MediaEndpoint,
    MediaListener,
    MediaPermissions,
    offset_port,
)
from hearth.sfu.allocator import UploadDemand, divide_upload, fair_shares
from hearth.sfu.room import ESTIMATE_INTERVAL_S, Peer, Room
from hearth.sfu.transport.udp import UdpSocket, bind_udp
from hearth.sfu.uplink.control import UplinkControl
from hearth.sfu.upload import UploadPacer
from hearth.util.network_status import read_network_status

if TYPE_CHECKING:
    from hearth.sfu.transport.webrtc import WebRtcTransport
    from hearth.sfu.transport.webrtc_server import WebRtcServer
    from hearth.sfu.transport.websocket import WebSocketTransport

logger = logging.getLogger(__name__)

TICK_INTERVAL_S = 0.05

MAX_ACTIVE_SPEAKERS = 8
"""How many users are heard at once in a large room."""

_PAYLOAD_SHARE = 0.9
"""The part of the upload limit that is left after packet headers and retransmissions."""

_SCREEN_GROWTH = 0.6
"""A screen's bitrate follows its allowance, so it is taken to want this much more."""

_SHARP_DROP = 0.9
"""Viewers and senders learn at once that the upload limit has fallen below this share."""

_STUN_TIMEOUT_S = 1.0
"""How long the first browser waits for the public address."""


class Sfu:
    """All rooms of one UDP socket. Create it inside the event loop that it runs in."""

    def __init__(self, listener: MediaListener, *, loudest: int = MAX_ACTIVE_SPEAKERS) -> None:
        self.listener = listener
        self.loudest = loudest
        self.udp = UdpSocket()
        self.rooms: dict[int, Room] = {}
        self.webrtc: WebRtcServer | None = None
        self._advertisement = Advertisement()
        self.process_index = 0
        self.viewer_bits = math.inf
        """Maximum bits/s of video to one viewer."""
        self.upload = UploadPacer()
        self.uplink = UplinkControl(self.upload, secrets.SystemRandom())
        self.screen_allowance = math.inf
        """The bits/s that each viewer of a screen can get."""
        self.tcp_port = 0
        """The TCP port that also accepts media, or 0."""
        self.name = ""
        """The prefix for its ICE usernames."""
        self.stun = ""
        """`HOST:PORT` of a STUN server for public address discovery, or empty."""
        self.network_status = ""
        """The path of the file with the router's current public address, or empty."""
        self._stun_address: tuple[str, int] | None = None
        self._loop = asyncio.get_running_loop()
        self._host = ""
        self._timer: asyncio.TimerHandle | None = None
        self._shared_at = self._tick_due_at = 0.0
        self._shared_limit = math.inf

    def now(self) -> float:
        """Return monotonic seconds."""
        return self._loop.time()

    async def open(self, host: str, port: int) -> None:
        """Bind the UDP socket. Port 0 chooses a free one. Raises OSError."""
        self.attach_socket(bind_udp(host, port), host)

    def attach_socket(self, sock: socket.socket, host: str) -> None:
        """Receive media at a socket that is bound to `host`. `close` closes it too."""
        self.udp.open(sock)
        self._host = host

    @property
    def port(self) -> int:
        """The UDP port that is bound."""
        return self.udp.port

    async def load_webrtc(self) -> WebRtcServer:
        """Return the WebRTC server. The first call imports it, in a thread because it is large."""
        if self.webrtc is None:
            await asyncio.to_thread(_import_webrtc)
        if self.webrtc is None:
            from hearth.sfu.transport.webrtc_server import WebRtcServer

            self.webrtc = WebRtcServer(self.udp, self.now, self.name)
            self._set_candidates(None)
            if self.stun:
                from hearth.sfu.transport.public_address import StunClient

                self.webrtc.stun_client = StunClient(self.udp, self.stun, self._set_candidates)
                await self.webrtc.stun_client.wait(_STUN_TIMEOUT_S)
        if self.network_status:
            self._set_candidates(self._stun_address)
        return self.webrtc

    async def connect(self, peer: Peer) -> WebRtcTransport:
        """Return a new WebRTC connection for a peer."""
        server = await self.load_webrtc()
        from hearth.sfu.transport.webrtc import WebRtcTransport

        return WebRtcTransport(server, peer)

    def connect_websocket(self, peer: Peer) -> WebSocketTransport:
        """Return a new WebSocket transport for a peer."""
        from hearth.sfu.transport.websocket import WebSocketTransport

        return WebSocketTransport(peer)

    def advertise(self, advertisement: Advertisement) -> None:
        """Set the addresses that browsers connect to. Without any, they get the bound one."""
        self._advertisement = advertisement
        if self.webrtc is not None:
            self._set_candidates(self._stun_address)

    def _set_candidates(self, public: tuple[str, int] | None) -> None:
        """Set the advertised addresses. `public` is the one that a STUN server sees."""
        from hearth.sfu.sdp import IceCandidate

        assert self.webrtc is not None
        advertised = self._advertisement
        endpoints = [*advertised.endpoints] or [MediaEndpoint(self._host)]
        self._stun_address = public
        if self.network_status:
            mapped = read_network_status(Path(self.network_status)).public_address
            endpoints = [MediaEndpoint(mapped), *endpoints] if mapped else endpoints
        if public is not None:
            endpoints.insert(0, MediaEndpoint(public[0], advertised.udp_port, advertised.tcp_port))
        routes = [
            (host, offset_port(udp_port, self.process_index) or self.port, tcp_port)
            for host, udp_port, tcp_port in endpoints
        ]
        if public is not None:
            # A NAT may map outgoing packets to another port than the forwarded one.
            routes.insert(0, (*public, advertised.tcp_port))
        candidates: dict[IceCandidate, None] = {}
        for host, udp_port, tcp_port in routes:
            candidates[IceCandidate("udp", host, udp_port)] = None
            if self.tcp_port:
                candidates[IceCandidate("tcp", host, tcp_port or self.tcp_port)] = None
        self.webrtc.candidates = list(candidates)
        self.uplink.own_hosts = [candidate.host for candidate in candidates]

    def accept_tcp(
        self, on_close: Callable[[], None] = lambda: None, first: bytes = b""
    ) -> asyncio.Protocol | None:
        """Return the protocol of a TCP connection that carries media, or None before any browser.

        `first` was read from the connection already. `on_close` is called when it ends.
        """
        if self.webrtc is None:
            return None
        from hearth.sfu.transport.tcp import TcpMediaConnection

        return TcpMediaConnection(self.webrtc, on_close, first)

    def close(self) -> None:
        """Disconnect every peer and close the socket. Idempotent."""
        for room in list(self.rooms.values()):
            for peer in list(room.peers):
                peer.close()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self.webrtc is not None:
            self.webrtc.close()
        self.upload.close()
        self.udp.close()

    def join(
        self, room_id: int, user_id: int, permissions: MediaPermissions, ssrc: int | None = None
    ) -> Peer:
        """Return a new peer. The first peer creates the room."""
        room = self.rooms.get(room_id)
        if room is None:
            room = self.rooms[room_id] = Room(self, room_id)
        peer = Peer(self, room, user_id, permissions, ssrc or new_ssrc())
        room.peers.append(peer)
        room.invalidate_routes()
        if self._timer is None:
            self._schedule_tick()
        return peer

    def on_peer_left(self, room: Room) -> None:
        """Remove a room that has become empty."""
        if not room.peers:
            self.rooms.pop(room.id, None)
        else:
            room.invalidate_routes()

    def peers(self, room_id: int) -> Sequence[Peer]:
        """Return the peers of a room, in the order in which they joined."""
        room = self.rooms.get(room_id)
        return () if room is None else tuple(room.peers)

    def share_upload(self) -> None:
        """Divide the upload limit among all viewers."""
        peers: list[Peer] = []
        for peer in self._all_peers():
            if self.upload.is_metered(peer):
                peers.append(peer)
            else:
                peer.cap = self.viewer_bits
        self._shared_limit = self.uplink.video_limit
        capacity = _PAYLOAD_SHARE * min(self.upload.bitrate, self._shared_limit)
        demands: list[UploadDemand] = []
        greedy: list[float] = []
        for peer in peers:
            most = min(peer.bandwidth.ceiling, self.viewer_bits)
            ideal = min(peer.ideal_bitrate, most)
            demands.append(UploadDemand(min(peer.min_bitrate, most), ideal, not peer.cap))
            screens = sum(peer.screen_bitrates)
            greedy.append(min(most, max(ideal, screens) + _SCREEN_GROWTH * screens))
        self.uplink.demand = min(sum(greedy) / _PAYLOAD_SHARE, self.upload.bitrate)
        shares = divide_upload(demands, capacity)
        for peer, demand, share in zip(peers, demands, shares, strict=True):
            peer.cap = share if share < demand.ideal - 1 else self.viewer_bits
        spare = max(0.0, capacity - sum(greedy))
        watchers = sum(bool(peer.screen_bitrates) for peer in peers)
        level = max(fair_shares(greedy, capacity), default=0.0) + spare / max(1, watchers)
        self.screen_allowance = min(level, self.viewer_bits)

    def on_pong(self, peer: Peer, token: int) -> None:
        """A peer has answered a ping."""
        self.uplink.on_pong(peer, token, self.now())

    def _all_peers(self) -> Iterator[Peer]:
        return (peer for room in self.rooms.values() for peer in room.peers)

    def _schedule_tick(self) -> None:
        self._tick_due_at = self.now() + TICK_INTERVAL_S
        self._timer = self._loop.call_later(TICK_INTERVAL_S, self._tick)

    def _tick(self) -> None:
        self._timer = None
        now = self.now()
        try:
            self.uplink.tick(self._all_peers(), max(0.0, now - self._tick_due_at), now)
        except Exception:
            logger.exception("uplink measurement failed")
        has_dropped = self.uplink.video_limit < _SHARP_DROP * self._shared_limit
        if has_dropped or now - self._shared_at >= ESTIMATE_INTERVAL_S:
            self._shared_at = now
            self.share_upload()
        for room in list(self.rooms.values()):
            if has_dropped:
                room.schedule_assignment()
            try:
                room.tick(now)
            except Exception:
                logger.exception("tick failed room=%d", room.id)
        if self.rooms:
            self._schedule_tick()
        else:
            self.uplink.reset(now)


def new_ssrc() -> int:
    """Return a random SSRC. Collisions within a room are practically impossible."""
    return secrets.randbits(31) | 1


def _import_webrtc() -> None:
    import hearth.sfu.transport.webrtc  # noqa: F401  # pyright: ignore[reportUnusedImport]

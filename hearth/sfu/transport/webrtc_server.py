"""WebRTC state shared by all browser connections to one media server."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any, Protocol

from hearth.sfu.fanout import BatchSender
from hearth.sfu.sdp import IceCandidate
from hearth.sfu.transport.aiortc_internals import DtlsIdentity, ffi
from hearth.sfu.transport.ice_lite import IceLite
from hearth.sfu.transport.ping import parse_pong
from hearth.sfu.transport.public_address import StunClient
from hearth.sfu.transport.udp import MAX_DATAGRAM_BYTES, SocketAddress, UdpSocket, is_tcp

_IDENTITY_TTL_S = 7 * 86_400.0
"""How long new connections get the same certificate. Existing connections keep theirs."""


class TcpStream(Protocol):
    """A TCP connection that carries media (`hearth.sfu.transport.tcp`)."""

    def write(self, data: bytes) -> bool:
        """Send one datagram. Return whether it was sent."""
        ...

    def abort(self) -> None:
        """Close the connection."""
        ...


class WebRtcServer:
    """Routes each datagram to its browser connection."""

    def __init__(self, udp: UdpSocket, now: Callable[[], float], name: str = "") -> None:
        self.udp = udp
        self.now = now
        self.ice = IceLite(name)
        self.sender = BatchSender(udp)
        self.candidates: list[IceCandidate] = []
        self.stun_client: StunClient | None = None
        self.inbox: Any = ffi.new("char[]", MAX_DATAGRAM_BYTES)
        """The current datagram. libsrtp decrypts it in place."""
        self.length: Any = ffi.new("int *")
        self.streams: dict[SocketAddress, TcpStream] = {}
        """The TCP connections that carry media."""
        self._epoch = time.time() - now()
        self._identity: DtlsIdentity | None = None
        self._identity_until = 0.0
        udp.inbox = memoryview(ffi.buffer(self.inbox)).cast("B")
        udp.browsers = self.receive

    def identity(self) -> DtlsIdentity:
        """Return the certificate for new connections."""
        now = time.monotonic()
        if self._identity is None or now > self._identity_until:
            self._identity = DtlsIdentity()
            self._identity_until = now + _IDENTITY_TTL_S
        return self._identity

    def wall(self, now: float) -> float:
        """Convert monotonic `now` to epoch seconds, unaffected by clock adjustments."""
        return self._epoch + now

    def send(self, data: bytes, address: SocketAddress, is_video: bool = False) -> bool:
        """Send a datagram to a browser, or drop it. Return whether it was sent."""
        if is_tcp(address):
            stream = self.streams.get(address)
            return stream is not None and stream.write(data)
        return self.udp.send(data, address, is_video)

    def close(self) -> None:
        """Close the TCP connections and stop asking for the public address."""
        if self.stun_client is not None:
            self.stun_client.close()
        for stream in list(self.streams.values()):
            stream.abort()

    def on_stream_closed(self, address: SocketAddress) -> None:
        """Forget the address of a TCP connection that ended."""
        agent = self.ice.by_address.get(address)
        if agent is not None:
            self.ice.remove_address(agent, address)
            agent.listener.on_check(agent)

    def receive(self, data: memoryview, address: SocketAddress) -> None:
        """Handle the datagram in the inbox. Its first byte tells the protocol (RFC 7983)."""
        if not data:
            return
        first = data[0]
        now = self.now()
        if 128 <= first < 192:
            agent = self.ice.by_address.get(address)
            if agent is not None:
                if address != agent.address:
                    agent.follow(address, now)
                agent.listener.receive_media(data, now)
        elif first == 1 and (token := parse_pong(data)) is not None:
            agent = self.ice.by_address.get(address)
            if agent is not None:
                agent.listener.on_pong(token)
        elif first < 4:
            if self.stun_client is not None and self.stun_client.receive(bytes(data)):
                return
            result = self.ice.receive(bytes(data), address, now)
            if result is not None:
                agent, response = result
                self.send(response, address)
                if agent is not None:
                    agent.listener.on_check(agent)
        elif 20 <= first < 64:
            # Send the certificate only to verified addresses.
            agent = self.ice.by_address.get(address)
            if agent is not None:
                agent.listener.receive_handshake(bytes(data), address, now)

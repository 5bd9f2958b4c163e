"""Voice for bots: IP discovery, and encrypted Opus (Discord topic "Voice connections")."""

import logging
import secrets
from collections.abc import Callable
from typing import TYPE_CHECKING

from hearth.sfu.audio import TrackPublisher
from hearth.sfu.transport.bot_ciphers import (
    OPUS_PAYLOAD_TYPE,
    AeadCipher,
    EncryptionMode,
    XSalsa20Cipher,
    cipher_for,
)
from hearth.sfu.transport.udp import SocketAddress, UdpSocket, is_tcp

if TYPE_CHECKING:
    from hearth.sfu.room import Peer

logger = logging.getLogger(__name__)

PACKETS_PER_S, BYTES_PER_S = 100, 64_000
"""Limits for a microphone: twice the packets of Opus at 20 ms, and its highest bitrate."""

VERIFICATION_TTL_S = 30.0
"""A bot with an unverified address must send a valid packet within this time."""

RETRANSMIT_DELAY_S = 0.25
"""The discovery response is resent once after this delay, unless opcode 1 has arrived."""

MIN_MOVE_SILENCE_S = 1.0
"""A bot's port must be silent for this long before a packet from another port can replace it."""

_PING, _PONG = b"\x13\x37\xca\xfe", b"\x13\x37\xf0\x0d"
_REQUEST = b"\x00\x01\x00\x46"


class UdpBotTransport:
    """One bot's UDP connection. Implements `BotTransport`."""

    def __init__(self, udp: UdpSocket, peer: "Peer", ip: str, now: Callable[[], float]) -> None:
        self._udp = udp
        self.peer = peer
        self._ip = ip
        self._now = now
        self._address: SocketAddress | None = None
        self._cipher: AeadCipher | XSalsa20Cipher | None = None
        self._verified_at = 0.0
        self._discovered_at = 0.0
        self._allowance: tuple[float, float, float] = (now(), PACKETS_PER_S, BYTES_PER_S)
        self._retransmit: tuple[float, bytes] | None = None
        self._lost = False
        self._warned = False

    # Receiving

    def handle_discovery(self, data: memoryview, address: SocketAddress) -> None:
        """Respond to an IP discovery request, and adopt its source address."""
        host = host_of(address)
        # If the gateway connection used the other IP version, a valid packet must prove the
        # address.
        if self._ip and host != self._ip and (":" in self._ip) == (":" in host):
            if not self._warned:
                self._warned = True
                logger.info(
                    "media from another address than the gateway connection user=%d",
                    self.peer.user_id,
                )
            return
        self._adopt_address(address)
        self._discovered_at = self._now()
        # Set it here, not earlier: a peer that never asks for its address is a browser.
        self.peer.bot = self
        response = discovery_response(bytes(data), address)
        self._udp.send(response, address)
        if self._cipher is None:
            self._retransmit = (self._now() + RETRANSMIT_DELAY_S, response)

    def handle_stray(self, data: memoryview, address: SocketAddress) -> None:
        """Follow a valid packet to the new port that the bot's router has chosen."""
        if self._address is None or host_of(address) != host_of(self._address) or is_tcp(address):
            return
        verified_at = self._verified_at
        if self._now() - max(verified_at, self._discovered_at) < MIN_MOVE_SILENCE_S:
            return
        self._handle_packet(bytes(data))
        if self._verified_at != verified_at:
            self._adopt_address(address)

    def select(self, mode: EncryptionMode) -> bytes:
        """Return a new key (opcode 1)."""
        key = secrets.token_bytes(32)
        self._cipher = cipher_for(mode, key)
        self._retransmit = None
        self.peer.bot = self
        return key

    def receive(self, data: memoryview, address: SocketAddress) -> None:
        """Handle a datagram from the bot's address."""
        length = len(data)
        if length == 74 and bytes(data[:4]) == _REQUEST:
            if int.from_bytes(data[4:8]) == self.peer.ssrc:
                self.handle_discovery(data, address)
            elif self._udp.discovery is not None:
                # The request belongs to another bot that uses the same socket.
                self._udp.discovery(data, address)
            return
        if length == 8:
            if bytes(data[:4]) == _PING:
                self._udp.send(_PONG + bytes(data[4:]), address)
            return
        self._handle_packet(bytes(data))

    def _handle_packet(self, data: bytes) -> None:
        cipher = self._cipher
        if (
            cipher is None
            or not cipher.is_well_formed(data)
            or int.from_bytes(data[8:12]) != self.peer.ssrc
        ):
            return
        if not self._within_limit(len(data)):
            return
        if cipher.reuses_server_nonce(data):
            self._fail("nonce")
            return
        payload = cipher.open(data)
        if payload is None:
            return
        self._verified_at = self._now()
        if payload:
            self.peer.receive_bot_audio(
                int.from_bytes(data[2:4]), int.from_bytes(data[4:8]), bool(data[1] & 0x80), payload
            )

    def _within_limit(self, size: int) -> bool:
        """Count a packet against the limits before it is decrypted."""
        at, packets, octets = self._allowance
        now = self._now()
        packets = min(PACKETS_PER_S, packets + (now - at) * PACKETS_PER_S) - 1
        octets = min(BYTES_PER_S, octets + (now - at) * BYTES_PER_S) - size
        if packets < 0 or octets < 0:
            return False
        self._allowance = (now, packets, octets)
        return True

    # Sending (`BotTransport`)

    def send_audio(
        self, source: TrackPublisher, sequence: int, timestamp: int, marker: bool, payload: bytes
    ) -> None:
        """Send one packet of another peer."""
        cipher, address = self._cipher, self._address
        if cipher is None or address is None:
            return
        if self._ip != host_of(address) and self._now() - self._verified_at > VERIFICATION_TTL_S:
            return
        if cipher.is_exhausted:
            self._fail("nonce")
            return
        header = (
            bytes((0x80, OPUS_PAYLOAD_TYPE | marker << 7))
            + sequence.to_bytes(2)
            + timestamp.to_bytes(4)
            + source.ssrc.to_bytes(4)
        )
        self._udp.send(cipher.seal(header, payload), address)

    def forget(self, source: TrackPublisher) -> None:
        """Do nothing: there is no per-peer state."""

    def tick(self, now: float) -> None:
        """Resend a response that may have been lost."""
        if (
            self._retransmit is not None
            and now >= self._retransmit[0]
            and self._address is not None
        ):
            self._udp.send(self._retransmit[1], self._address)
            self._retransmit = None

    def close(self) -> None:
        """Release the address."""
        self._release_address()
        self._cipher = self._address = None

    def _adopt_address(self, address: SocketAddress) -> None:
        self._release_address()
        self._address = address
        self._udp.bots[address] = self.receive

    def _release_address(self) -> None:
        if self._address is not None and self._udp.bots.get(self._address) == self.receive:
            del self._udp.bots[self._address]

    def _fail(self, reason: str) -> None:
        if not self._lost:
            self._lost = True
            self._cipher = None
            self.peer.sfu.listener.on_lost(self.peer, reason)


class UdpBotServer:
    """The bots of one socket, by the SSRC that their discovery requests name."""

    def __init__(self, udp: UdpSocket, now: Callable[[], float]) -> None:
        self._udp = udp
        self._now = now
        self._bots: dict[int, UdpBotTransport] = {}
        udp.discovery = self._handle_discovery
        udp.strays = self._handle_stray

    def expect(self, peer: "Peer", ip: str) -> None:
        """Let a bot ask for its address from `ip`, the address of its gateway connection.

        If `ip` is empty, the bot must send a valid packet before it receives anything.
        """
        self._bots = {ssrc: bot for ssrc, bot in self._bots.items() if not bot.peer.closed}
        bot = UdpBotTransport(self._udp, peer, ip, self._now)
        self._bots[peer.ssrc] = bot

    def select(self, peer: "Peer", mode: EncryptionMode) -> bytes:
        """Return the key of an expected bot (opcode 1). Raises KeyError for any other peer."""
        return self._bots[peer.ssrc].select(mode)

    def _handle_discovery(self, data: memoryview, address: SocketAddress) -> None:
        bot = self._bots.get(int.from_bytes(data[4:8]))
        if bot is not None and not bot.peer.closed:
            bot.handle_discovery(data, address)

    def _handle_stray(self, data: memoryview, address: SocketAddress) -> None:
        bot = self._bots.get(int.from_bytes(data[8:12]))
        if bot is not None and not bot.peer.closed:
            bot.handle_stray(data, address)


def host_of(address: SocketAddress) -> str:
    """Return the host of an address, with IPv4 in its usual form."""
    return str(address[0]).removeprefix("::ffff:")


def discovery_response(request: bytes, address: SocketAddress) -> bytes:
    """Return the response to a discovery request: type 2, length 70, SSRC, address and port."""
    ip = host_of(address).encode()[:63]
    return b"\x00\x02\x00\x46" + request[4:8] + ip.ljust(64, b"\0") + int(address[1]).to_bytes(2)

"""Tells end-to-end encrypted frames from plain ones by DAVE's trailer. It verifies nothing."""

from collections.abc import Sequence

from hearth.sfu.rtp import RtpPacket

MAGIC_MARKER = b"\xfa\xfa"

AUDIO_TRAILERS = frozenset(bytes((size,)) + MAGIC_MARKER for size in range(12, 17))
"""The last three bytes of encrypted audio. The trailer's size depends on its nonce."""

OPUS_SILENCE = b"\xf8\xff\xfe"
"""The only frame that DAVE leaves unencrypted."""

PLAINTEXT_REPORT_PACKETS = 50
"""One report covers this many dropped packets: a second of audio."""

MAX_HELD_PACKETS = 1024

_MAX_DESCRIPTOR_BYTES = 6


class EncryptedVideoGate:
    """Passes the packets of a video layer while its frames are encrypted.

    Only a frame's last packet tells. Holding every frame would add latency and make bursts, so only
    the first is held, and any that follows a plain one. No plain frame is ever completed.
    """

    def __init__(self) -> None:
        self._is_open = False
        self._held: list[tuple[RtpPacket, bytes]] = []

    def close(self) -> None:
        """Hold the next frame."""
        self._is_open, self._held = False, []

    def admit(self, packet: RtpPacket, payload: bytes) -> Sequence[tuple[RtpPacket, bytes]]:
        """Return the packets to forward now."""
        if payload and packet.marker:
            is_split = len(payload) <= _MAX_DESCRIPTOR_BYTES + 1
            self._is_open = payload.endswith(MAGIC_MARKER[is_split:])
            held, self._held = self._held, []
            frame = [earlier for earlier in held if earlier[0].timestamp == packet.timestamp]
            return [*frame, (packet, payload)] if self._is_open else ()
        if self._is_open or not (payload or self._held):
            return ((packet, payload),)
        if len(self._held) < MAX_HELD_PACKETS:
            self._held.append((packet, payload))
        return ()

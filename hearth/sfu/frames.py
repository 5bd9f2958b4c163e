"""Converts between whole video frames and RTP payloads (RFC 7741, RFC 6184). Sans-I/O.

Only payload descriptors and H.264's start codes are touched, so frames may be encrypted.
aiortc's packetizers would load FFmpeg.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec import Struct

from hearth.sfu.codecs import FU_A, PICTURE_ID_MODULUS, STAP_A, PayloadInfo
from hearth.sfu.rtp import SEQUENCE_MODULUS

MAX_PAYLOAD_BYTES = 1100
"""Leaves room for all headers within the 1,280 bytes that every IPv6 path carries."""

MAX_NAL_UNITS = 256
"""Maximum H.264 units per frame. Each takes at least one packet."""

MAX_ASSEMBLED_BYTES = 4 * 1024 * 1024
"""The largest frame to assemble. Keyframes of a 4K screen can exceed 1 MiB."""

REPAIR_TIMEOUT_S = 0.5
"""How long assembly waits for a lost packet."""

_START_CODE = b"\0\0\0\1"


class CachedPacket(Struct, frozen=True, gc=False):
    """A packet, renumbered for the room."""

    sequence: int
    timestamp: int
    marker: bool
    payload: bytes
    peek: PayloadInfo
    at: float
    """When it arrived."""


class VideoFrame(NamedTuple):
    """One encoded picture."""

    codec: str
    timestamp: int
    keyframe: bool
    data: bytes


def packetize_vp8(frame: bytes, picture: int) -> list[bytes]:
    """Return the RTP payloads of a VP8 frame."""
    descriptor = b"\x80" + (0x8000 | picture % PICTURE_ID_MODULUS).to_bytes(2)
    return [
        (b"\x80" if index else b"\x90") + descriptor + chunk
        for index, chunk in enumerate(_split(frame))
    ]


def packetize_h264(frame: bytes) -> list[bytes]:
    """Return the RTP payloads of an Annex B frame, or nothing if it is invalid."""
    units = frame.split(_START_CODE[1:], MAX_NAL_UNITS + 1)[1:]
    if len(units) > MAX_NAL_UNITS:
        return []
    payloads: list[bytes] = []
    for unit in filter(None, (unit.rstrip(b"\0") for unit in units)):
        chunks = _split(unit[1:])
        if len(chunks) < 2:
            payloads.append(unit)
            continue
        for index, chunk in enumerate(chunks):
            position = (index == 0) << 7 | (index == len(chunks) - 1) << 6
            payloads.append(bytes((unit[0] & 0xE0 | FU_A, position | unit[0] & 31)) + chunk)
    return payloads


def _split(data: bytes) -> list[bytes]:
    return [data[at : at + MAX_PAYLOAD_BYTES] for at in range(0, len(data), MAX_PAYLOAD_BYTES)]


def depacketize_vp8(payload: bytes) -> bytes:
    """Return the part of a frame that a nonempty payload carries."""
    if not payload[0] & 0x80:
        return payload[1:]
    if len(payload) < 3:
        return b""
    extended = payload[1]
    picture_bytes = 1 + (payload[2] >> 7) if extended & 0x80 else 0
    return payload[2 + picture_bytes + bool(extended & 0x40) + bool(extended & 0x30) :]


def depacketize_h264(payload: bytes) -> bytes:
    """Return the part of an Annex B frame that a nonempty payload carries."""
    kind = payload[0] & 31
    if kind == FU_A:
        if len(payload) > 1 and payload[1] & 0x80:
            return _START_CODE + bytes((payload[0] & 0xE0 | payload[1] & 31,)) + payload[2:]
        return payload[2:]
    if kind != STAP_A:
        return _START_CODE + payload
    units: list[bytes] = []
    offset = 1
    while size := int.from_bytes(payload[offset : offset + 2]):
        units.append(_START_CODE + payload[offset + 2 : offset + 2 + size])
        offset += 2 + size
    return b"".join(units)


DEPACKETIZERS = {"VP8": depacketize_vp8, "H264": depacketize_h264}


class FrameAssembler:
    """Reads whole frames from a layer's packet history, starting at the keyframe `sequence`.

    It never skips a packet, so every frame is decodable. Each keyframe gets a new assembler.
    """

    def __init__(self, codec: str, sequence: int) -> None:
        self.failed = False
        """Whether a packet is lost for good, or a frame was too large."""
        self._codec = codec
        self._next = sequence
        self._data = bytearray()
        self._keyframe = False
        self._blocked_at: float | None = None

    def read(
        self, history: Sequence[CachedPacket | None], newest: int, now: float
    ) -> Iterator[VideoFrame]:
        """Yield the frames that have become complete. `newest` is the highest sequence number."""
        while not self.failed and self._next != (newest + 1) % SEQUENCE_MODULUS:
            packet = history[self._next % len(history)]
            if packet is None or packet.sequence != self._next:
                if self._blocked_at is None:
                    self._blocked_at = now
                self.failed = now - self._blocked_at > REPAIR_TIMEOUT_S
                return
            self._next, self._blocked_at = (self._next + 1) % SEQUENCE_MODULUS, None
            if not packet.payload:
                continue  # Padding has sequence numbers too.
            self._data += DEPACKETIZERS[self._codec](packet.payload)
            self._keyframe |= packet.peek.keyframe
            if len(self._data) > MAX_ASSEMBLED_BYTES:
                self.failed = True
            elif packet.marker and self._data:
                frame = VideoFrame(self._codec, packet.timestamp, self._keyframe, bytes(self._data))
                self._data, self._keyframe = bytearray(), False
                yield frame

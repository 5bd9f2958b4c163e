"""Parses and builds RTP headers (RFC 3550, 8285)."""

import struct
from typing import NamedTuple

import msgspec

HEADER = struct.Struct(">BBHII")
_EXTENSIONS = struct.Struct(">HH")
_ONE_BYTE, _TWO_BYTES = 0xBEDE, 0x1000

MAX_PACKET_BYTES = 1400
"""Maximum size of a received RTP packet, so forwarded copies fit any network's MTU."""

PACKET_OVERHEAD_BYTES = 70
"""The approximate size of a packet's IP, UDP and RTP headers and its authentication tag."""

SEQUENCE_MODULUS = 1 << 16
TIMESTAMP_MODULUS = 1 << 32

EXTENSION_IDS = range(1, 15)
"""IDs that fit in one-byte extension headers. No others are negotiated."""

MID = "urn:ietf:params:rtp-hdrext:sdes:mid"
RID = "urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id"
REPAIRED_RID = "urn:ietf:params:rtp-hdrext:sdes:repaired-rtp-stream-id"
AUDIO_LEVEL = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"
ABS_SEND_TIME = "http://www.webrtc.org/experiments/rtp-hdrext/abs-send-time"
TRANSPORT_CC = "http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01"


def is_newer(a: int, b: int, modulus: int = SEQUENCE_MODULUS) -> bool:
    """Return whether `a` comes after `b`, for numbers that wrap at `modulus`."""
    return 0 < (a - b) % modulus < modulus >> 1


class RtpPacket(msgspec.Struct, frozen=True, gc=False):
    """A parsed header, with the offsets of the packet's parts."""

    marker: bool
    payload_type: int
    sequence: int
    timestamp: int
    ssrc: int
    extensions_at: int
    extensions_end: int
    two_bytes: bool
    """Whether the extensions have two-byte headers."""
    start: int
    """The payload is at `start:end`, without padding."""
    end: int


def parse(data: memoryview | bytes, length: int) -> RtpPacket | None:
    """Read a packet of `length` bytes. Return None if it is malformed."""
    if length < 12:
        return None
    first, second, sequence, timestamp, ssrc = HEADER.unpack_from(data)
    if first >> 6 != 2:
        return None
    offset: int = 12 + 4 * (first & 15)
    extensions_at: int = offset
    extensions_end: int = offset
    two_bytes = False
    if first & 0x10:
        if offset + 4 > length:
            return None
        profile: int
        words: int
        profile, words = _EXTENSIONS.unpack_from(data, offset)
        extensions_at = offset + 4
        offset = extensions_at + 4 * words
        two_bytes = profile & 0xFFF0 == _TWO_BYTES
        # Extensions of other profiles are skipped.
        extensions_end = offset if two_bytes or profile == _ONE_BYTE else extensions_at
    end = length
    if offset > end:
        return None
    if first & 0x20:
        end -= data[length - 1]
        if end < offset or end == length:
            return None
    return RtpPacket(
        second > 127,
        second & 127,
        sequence,
        timestamp,
        ssrc,
        extensions_at,
        extensions_end,
        two_bytes,
        offset,
        end,
    )


def read_extension(data: memoryview | bytes, packet: RtpPacket, id: int | None) -> bytes | None:
    """Return the value of a header extension, or None if it is missing or truncated."""
    if id is None:
        return None
    offset, end = packet.extensions_at, packet.extensions_end
    while offset < end:
        head = data[offset]
        offset += 1
        if head == 0:
            continue
        if packet.two_bytes:
            if offset >= end:
                return None
            extension_id, size = head, data[offset]
            offset += 1
        else:
            extension_id, size = head >> 4, (head & 15) + 1
            if extension_id == 15:
                return None
        if offset + size > end:
            return None
        if extension_id == id:
            return bytes(data[offset : offset + size])
        offset += size
    return None


class PacketLayout(NamedTuple):
    """The packet layout for a viewer's media section.

    Viewers with the same layout get packets that differ only in the template.
    """

    payload_type: int
    extension_id: int | None
    """The ID of the audio level, or of the send time."""
    template_bytes: int
    tag_bytes: int


AUDIO_TAIL, VIDEO_TAIL = 2, 4
"""Length of the only extension that changes with each packet."""


def build_template(ssrc: int, mid_id: int | None, mid: str, tail_bytes: int) -> bytes:
    """Return the part of a packet that differs between viewers.

    It follows the first eight bytes, and contains the SSRC and the extensions except the last. The
    last one has `tail_bytes`, is the same for all viewers, and may be absent.
    """
    block = b""
    if mid_id is not None:
        value = mid.encode()
        block = bytes([mid_id << 4 | len(value) - 1]) + value
    block += bytes(-(len(block) + tail_bytes) % 4)
    if not block and not tail_bytes:
        # The header's extension bit is always set.
        return struct.pack(">IHH", ssrc, _ONE_BYTE, 0)
    return struct.pack(">IHH", ssrc, _ONE_BYTE, (len(block) + tail_bytes) // 4) + block


FIRST_BYTE = 0x90
"""The first byte of a header: version 2, with extensions."""


def pack_header(marker: bool, payload_type: int, sequence: int, timestamp: int) -> bytes:
    """Return the first eight bytes of a header."""
    return _HEAD.pack(FIRST_BYTE, marker << 7 | payload_type, sequence, timestamp)


_HEAD = struct.Struct(">BBHI")


def send_time(now: float) -> bytes:
    """Return the value of abs-send-time: 6 bits of seconds, and 18 bits of their fraction."""
    return (int(now * (1 << 18)) & 0xFFFFFF).to_bytes(3, "big")

"""Parses video payload headers: keyframes and VP8 counters (RFC 7741, RFC 6184)."""

from typing import NamedTuple

PICTURE_ID_MODULUS = 1 << 15
TL0_INDEX_MODULUS = 1 << 8


class PayloadInfo(NamedTuple):
    """The parsed payload header of one packet."""

    keyframe: bool
    """Whether a keyframe begins here."""
    begins: bool
    """Whether a frame begins here."""
    picture_at: int = 0
    """Offset of VP8's 15-bit picture ID, or 0."""
    picture: int = 0
    level_at: int = 0
    """Offset of VP8's TL0PICIDX, or 0."""
    level: int = 0
    width: int = 0
    height: int = 0


NO_INFO = PayloadInfo(False, False)


def parse_vp8(payload: bytes) -> PayloadInfo:
    """Parse a VP8 payload. Truncated ones yield an empty result."""
    size = len(payload)
    if size < 2:
        return NO_INFO
    first = payload[0]
    offset = 1
    picture_at = picture = level_at = level = 0
    if first & 0x80:
        extended = payload[1]
        offset = 2
        if extended & 0x80:
            if offset + 1 >= size:
                return NO_INFO
            if payload[offset] & 0x80:
                picture_at = offset
                picture = (payload[offset] & 0x7F) << 8 | payload[offset + 1]
                offset += 2
            else:
                # An ID of seven bits wraps within seconds. It is left unchanged.
                offset += 1
        if extended & 0x40:
            if offset >= size:
                return NO_INFO
            level_at, level = offset, payload[offset]
            offset += 1
        if extended & 0x30:
            offset += 1
    begins = bool(first & 0x10) and not first & 0x07
    if not begins or offset + 3 > size:
        return PayloadInfo(False, begins, picture_at, picture, level_at, level)
    keyframe = not payload[offset] & 1
    width = height = 0
    if keyframe:
        if offset + 10 > size or payload[offset + 3 : offset + 6] != b"\x9d\x01\x2a":
            return PayloadInfo(False, begins, picture_at, picture, level_at, level)
        width = (payload[offset + 7] << 8 | payload[offset + 6]) & 0x3FFF
        height = (payload[offset + 9] << 8 | payload[offset + 8]) & 0x3FFF
    return PayloadInfo(keyframe, begins, picture_at, picture, level_at, level, width, height)


def renumber_vp8(payload: bytes, info: PayloadInfo, picture: int, level: int) -> bytes:
    """Return a VP8 payload with its picture ID and TL0PICIDX shifted."""
    result = bytearray(payload)
    if info.picture_at:
        number = (info.picture + picture) % PICTURE_ID_MODULUS
        result[info.picture_at] = 0x80 | number >> 8
        result[info.picture_at + 1] = number & 0xFF
    if info.level_at:
        result[info.level_at] = (info.level + level) % TL0_INDEX_MODULUS
    return bytes(result)


_SPS = 7
STAP_A, FU_A = 24, 28


def parse_h264(payload: bytes) -> PayloadInfo:
    """Read an H264 payload of packetization mode 1.

    A keyframe begins with its parameters (SPS), which browsers send before each one. New viewers
    cannot decode a slice alone.
    """
    if not payload:
        return NO_INFO
    kind = payload[0] & 31
    if kind == STAP_A:
        offset = 1
        while offset + 3 <= len(payload):
            if payload[offset + 2] & 31 == _SPS:
                return PayloadInfo(True, True)
            offset += 2 + (payload[offset] << 8 | payload[offset + 1])
        return PayloadInfo(False, True)
    if kind == FU_A:
        return PayloadInfo(False, True) if len(payload) > 1 and payload[1] & 0x80 else NO_INFO
    return PayloadInfo(kind == _SPS, True)


PAYLOAD_PARSERS = {"VP8": parse_vp8, "H264": parse_h264}

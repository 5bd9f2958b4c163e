"""The binary messages that carry media over a WebSocket (docs/develop/voice.md)."""

import struct
from typing import Annotated, Literal, NamedTuple

from msgspec import Meta, Struct

AUDIO, VIDEO, ACK, KEYFRAME_REQUEST, PING = 1, 2, 3, 4, 5
"""Message types."""

KEYFRAME, H264 = 1, 2
"""The flags of a video message. Without `H264`, the frame is VP8."""

MORE, CONTINUED, ACK_NOW = 4, 8, 16
"""Further video flags: another fragment follows, one came before, and the sender awaits the ACK."""

ACCEPTS_FRAGMENTS = 1
"""A flag of a client's ACK. Without it, the client gets whole frames."""

HEADER = struct.Struct(">BBHIII")

MAX_AUDIO_BYTES = 1276 + 16
"""The largest Opus packet with one frame (RFC 6716, section 3.2), plus DAVE's trailer."""

MAX_FRAME_BYTES = 512 * 1024
"""The largest frame from a client."""

MAX_FORWARDED_FRAME_BYTES = 1024 * 1024
"""The largest unfragmented frame to a client."""

MAX_TRACKS = 6

Lane = Literal["audio", "video"]
"""One of a client's two sockets. Audio has its own, so that it never waits for video."""

_MAX_PAYLOAD_BYTES = {AUDIO: MAX_AUDIO_BYTES, VIDEO: MAX_FRAME_BYTES}


class TrackDeclaration(Struct, frozen=True):
    """A track that a client publishes. Its messages have `id` as their source."""

    id: Annotated[int, Meta(ge=0, le=255)]
    type: Literal["audio", "video", "screen", "screen_audio"]


class MediaMessage(NamedTuple):
    """An Opus packet, a video frame or its fragment, or feedback."""

    type: int
    flags: int = 0
    """For audio, the level in -dBov."""
    sequence: int = 0
    timestamp: int = 0
    source: int = 0
    """A track ID of the client, or the SSRC of another user's stream."""
    serial: int = 0
    """The message's number in its lane, which `ACK` echoes."""
    payload: bytes = b""

    def encode(self) -> bytes:
        """Return the wire format."""
        return HEADER.pack(*self[:-1]) + self.payload


def parse_media_message(data: bytes) -> MediaMessage | None:
    """Return the message, or None if it is malformed. Unknown types are valid."""
    size = len(data) - HEADER.size
    if size < 0:
        return None
    if data[0] in _MAX_PAYLOAD_BYTES and not 0 < size <= _MAX_PAYLOAD_BYTES[data[0]]:
        return None
    return MediaMessage._make((*HEADER.unpack_from(data), data[HEADER.size :]))

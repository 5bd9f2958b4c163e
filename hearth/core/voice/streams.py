"""The messages that describe the codecs and limits of video streams."""

from typing import Literal

from msgspec import Struct

VIDEO_CODECS = ("VP8", "H264")
"""The codecs that Hearth forwards. The first one is the default."""

SenderLimit = Literal["sender_cpu", "sender_upload"]
StreamLimit = Literal["sender_cpu", "sender_upload", "server_upload", "viewer_link", "codec"]


class VideoReport(Struct, frozen=True):
    """Hearth's additions to opcode 15: the state of a client's decoders and encoders."""

    codecs: tuple[str, ...] = VIDEO_CODECS
    """The codecs that it can decode."""
    limits: dict[int, SenderLimit] = {}
    """The limits of its own streams, by SSRC."""
    shows_status: bool = False
    """Whether it knows opcode 103. To other clients, a paused stream would just look frozen."""


class StreamStatus(Struct, frozen=True):
    """An entry of opcode 103: a stream that a client sends or watches."""

    ssrc: int
    limit: StreamLimit | None = None
    paused: bool = False
    """For a viewer: whether it gets none of the stream because of `limit`."""
    codecs: tuple[str, ...] = ()
    """For the sender: the codecs that all viewers can decode."""
    max_bitrate: int | None = None
    """For the sender of a screen: the bits/s that its best viewer can get."""
    limited_viewers: int = 0
    """For the sender: how many viewers can't get the largest layer."""

"""The control protocol between the server and a voice process.

Each message is a four-byte length and a MessagePack `ControlRequest` or `ControlEvent`. It runs
over a socketpair, so no other process can connect.
"""

from asyncio import StreamReader

from msgspec import Struct
from msgspec.msgpack import Decoder, Encoder

from hearth.core.voice.media_messages import Lane, MediaMessage, TrackDeclaration
from hearth.core.voice.ports import (
    Advertisement,
    MediaKind,
    MediaPermissions,
    MediaRoute,
    MediaSettings,
    PublishedStream,
)
from hearth.core.voice.streams import StreamStatus, VideoReport

MAX_MESSAGE_BYTES = 2 << 20
"""Maximum message length. The longest real one has a video frame of 1 MiB."""

MAX_HANDOVER_BYTES = 8 + 4096
"""Length of the data that accompanies a TCP connection: its number, and the bytes read so far."""


class _Message(Struct, frozen=True, array_like=True):
    pass


# Requests from the server


class Begin(_Message, frozen=True, tag="Begin"):
    """The first request: settings and log level."""

    settings: MediaSettings
    level: int


class Join(_Message, frozen=True, tag="Join"):
    """Create a peer. The server chooses its number."""

    peer: int
    room_id: int
    user_id: int
    ssrc: int
    may: MediaPermissions


class Allow(_Message, frozen=True, tag="Allow"):
    """See `MediaPeer.set_permissions`."""

    peer: int
    may: MediaPermissions


class Expect(_Message, frozen=True, tag="Expect"):
    """Expect a bot's IP discovery. Has a response."""

    peer: int
    ask: int
    ip: str


class Select(_Message, frozen=True, tag="Select"):
    """Select a bot's encryption mode. Has a response."""

    peer: int
    ask: int
    mode: str


class Offer(_Message, frozen=True, tag="Offer"):
    """See `MediaPeer.offer`. Has a response."""

    peer: int
    ask: int
    sdp: str


class Label(_Message, frozen=True, tag="Label"):
    """See `MediaPeer.label_streams`."""

    peer: int
    kinds: dict[str, MediaKind]


class Want(_Message, frozen=True, tag="Want"):
    """See `MediaPeer.set_subscriptions`."""

    peer: int
    others: int
    wanted: dict[int, int]
    pixels: dict[int, int]


class Leave(_Message, frozen=True, tag="Leave"):
    """See `MediaPeer.close`."""

    peer: int


class Check(_Message, frozen=True, tag="Check"):
    """Get the routes for a connection test. Has a response, and is not tied to a peer."""

    ask: int
    peer: int = 0


class SelectWebSocket(_Message, frozen=True, tag="SelectWebSocket"):
    """See `MediaPeer.select_websocket`."""

    peer: int
    tracks: tuple[TrackDeclaration, ...]
    host: str = ""


class SetLaneOpen(_Message, frozen=True, tag="SetLaneOpen"):
    """See `MediaPeer.set_lane_open`."""

    peer: int
    lane: Lane
    is_open: bool


class ReceiveMedia(_Message, frozen=True, tag="ReceiveMedia"):
    """See `MediaPeer.receive_media`."""

    peer: int
    lane: Lane
    message: MediaMessage


class Advertise(_Message, frozen=True, tag="Advertise"):
    """See `MediaBackend.advertise`."""

    advertisement: Advertisement
    peer: int = 0


class ReportVideo(_Message, frozen=True, tag="ReportVideo"):
    """See `MediaPeer.set_video_report`."""

    peer: int
    report: VideoReport


ControlRequest = (
    Begin
    | Join
    | Allow
    | Expect
    | Select
    | Offer
    | Label
    | Want
    | Leave
    | Check
    | SelectWebSocket
    | SetLaneOpen
    | ReceiveMedia
    | Advertise
    | ReportVideo
)


# Events from the voice process


class Answer(_Message, frozen=True, tag="Answer"):
    """The result of a request, or an error message."""

    ask: int
    text: str = ""
    key: bytes = b""
    routes: tuple[MediaRoute, ...] = ()
    refused: bool = False


class Spoke(_Message, frozen=True, tag="Spoke"):
    """See `MediaListener.on_speaking`."""

    peer: int
    flags: int


class Published(_Message, frozen=True, tag="Published"):
    """See `MediaListener.on_streams_changed`. If `quiet`, the server only stores it."""

    peer: int
    streams: tuple[PublishedStream, ...]
    quiet: bool


class Mapped(_Message, frozen=True, tag="Mapped"):
    """See `MediaListener.on_slot_mapped`."""

    peer: int
    mid: str
    user_id: int | None
    ssrc: int
    kind: MediaKind


class Lost(_Message, frozen=True, tag="Lost"):
    """See `MediaListener.on_lost`."""

    peer: int
    why: str


class Demand(_Message, frozen=True, tag="Demand"):
    """See `MediaListener.on_demand`."""

    peer: int
    wanted: dict[int, int]


class Parted(_Message, frozen=True, tag="Parted"):
    """A TCP connection that the process took over has ended."""

    connection: int


class Pulse(_Message, frozen=True, tag="Pulse"):
    """Process statistics, sent every second. The first one signals readiness."""

    rooms: int
    peers: int
    lag_s: float
    resident_bytes: int
    drops: int
    video_bitrate: int = 0
    capped_viewers: int = 0
    upload_limit: int = 0


class SendMedia(_Message, frozen=True, tag="SendMedia"):
    """See `MediaListener.on_media`."""

    peer: int
    lane: Lane
    data: bytes


class Plaintext(_Message, frozen=True, tag="Plaintext"):
    """See `MediaListener.on_plaintext`."""

    peer: int


class Status(_Message, frozen=True, tag="Status"):
    """See `MediaListener.on_stream_status`."""

    peer: int
    streams: tuple[StreamStatus, ...]


ControlEvent = (
    Answer
    | Spoke
    | Published
    | Mapped
    | Lost
    | Demand
    | Parted
    | Pulse
    | SendMedia
    | Plaintext
    | Status
)

_encoder = Encoder()
REQUEST_DECODER: Decoder[ControlRequest] = Decoder(ControlRequest)
EVENT_DECODER: Decoder[ControlEvent] = Decoder(ControlEvent)


def encode_message(message: ControlRequest | ControlEvent) -> bytes:
    """Encode a length-prefixed message."""
    encoded = _encoder.encode(message)
    return len(encoded).to_bytes(4, "big") + encoded


async def read_message(reader: StreamReader) -> bytes:
    """Return the next message.

    Raises EOFError at the end, ConnectionError, and ValueError if the message is too long.
    """
    size = int.from_bytes(await reader.readexactly(4), "big")
    if size > MAX_MESSAGE_BYTES:
        raise ValueError("The message is too long.")
    return await reader.readexactly(size)

"""Sans-I/O protocol for one voice gateway connection.

See Discord's topic "Voice connections", versions 4 to 9, and discord-userdoccers, "Voice
Connections". `receive` handles one complete message, and `tick` handles timeouts. Times are
monotonic seconds.
"""

from typing import Any, get_args

import msgspec
from msgspec import Struct

from hearth.core.serialization import Snowflake
from hearth.core.voice.media_messages import MAX_TRACKS, TrackDeclaration
from hearth.core.voice.streams import VIDEO_CODECS, SenderLimit, VideoReport
from hearth.net.voice.dave.messages import (
    BINARY_CLIENT_OPCODES,
    CLIENT_OPCODES,
    DaveMessage,
    DavePayload,
)
from hearth.net.voice.p2p_signals import P2P_OPCODE, P2pSignal

HEARTBEAT_INTERVAL_S = 13.75
"""The heartbeat interval announced to clients."""

HEARTBEAT_TIMEOUT_S = HEARTBEAT_INTERVAL_S * 3
"""A client that sends no heartbeat for this time is disconnected."""

IDENTIFY_TIMEOUT_S = 15.0
"""How long a client may take to identify."""

RATE_LIMIT, RATE_WINDOW_S = 180, 60.0
"""A browser that hears nothing uses a third of this for heartbeats."""

MAX_MESSAGE_BYTES = 16 * 1024
MAX_SDP_BYTES = 192 * 1024

MAX_UNSENT_BYTES = 1536 * 1024
"""A connection is closed if its write buffer exceeds this. A full video backlog must fit."""

MAX_MEDIA_MESSAGES, MAX_MEDIA_BYTES, MEDIA_WINDOW_S = 2000, 8 << 20, 2.0
"""A socket that sends more media per window is closed. The media server has lower limits."""

IDENTIFY, SELECT_PROTOCOL, READY, HEARTBEAT, SESSION_DESCRIPTION, SPEAKING = 0, 1, 2, 3, 4, 5
HEARTBEAT_ACK, RESUME, HELLO, RESUMED, CLIENTS_CONNECT, VIDEO, CLIENT_DISCONNECT = (
    6, 7, 8, 9, 11, 12, 13,
)  # fmt: skip
MEDIA_SINK_WANTS = 15
OPEN_VIDEO_LANE = 101
STREAM_STATUS = 103
IGNORED_OPCODES = frozenset({14, 16, 17, 18, 19, 20, *range(21, 32)})
"""Opcodes for features that Hearth lacks, and DAVE's from clients that don't use it."""

UNKNOWN_OPCODE, DECODE_ERROR, NOT_AUTHENTICATED, AUTHENTICATION_FAILED = 4001, 4002, 4003, 4004
ALREADY_AUTHENTICATED, SESSION_INVALID, TIMED_OUT, SERVER_NOT_FOUND = 4005, 4006, 4009, 4011
UNKNOWN_PROTOCOL, DISCONNECTED, UNKNOWN_MODE, BAD_REQUEST = 4012, 4014, 4016, 4020
ENCRYPTION_REQUIRED, RATE_LIMITED, CALL_TERMINATED = 4017, 4021, 4022
GOING_AWAY = 1001

CLOSE_REASONS = {
    UNKNOWN_OPCODE: "Unknown opcode.",
    DECODE_ERROR: "Failed to decode payload.",
    NOT_AUTHENTICATED: "Not authenticated.",
    AUTHENTICATION_FAILED: "Authentication failed.",
    ALREADY_AUTHENTICATED: "Already authenticated.",
    SESSION_INVALID: "Session is no longer valid.",
    TIMED_OUT: "Session timeout.",
    SERVER_NOT_FOUND: "Server not found.",
    UNKNOWN_PROTOCOL: "Unknown protocol.",
    DISCONNECTED: "Disconnected.",
    UNKNOWN_MODE: "Unknown encryption mode.",
    ENCRYPTION_REQUIRED: "This channel requires end-to-end encryption (DAVE).",
    BAD_REQUEST: "Bad request.",
    RATE_LIMITED: "Disconnected, rate limited.",
    CALL_TERMINATED: "Disconnected, call terminated.",
    GOING_AWAY: "Going away.",
}


class VoiceClientInfo(Struct, array_like=True):
    """Client details from the upgrade request. Nodes forward them to each other."""

    ip: str
    """The address that its media must come from, or empty for any."""
    media_ip: str
    """This machine's IPv4 address, preferably the one that it connected to."""
    user_agent: str = ""
    relays_dave: bool = True
    """Only 0.2.0 reads this."""
    remote_ip: str = ""
    """Its address, or empty if unknown."""
    host: str = ""
    """The host that it says it dialed. This affects only where its own media goes."""
    worker: int = 0
    """The worker that relays the connection to its machine's leader."""


class VoiceIdentify(Struct, frozen=True):
    """Opcode 0: join a room with the token from VOICE_SERVER_UPDATE."""

    server_id: Snowflake
    user_id: Snowflake
    session_id: str
    token: str
    max_dave_protocol_version: int = 0
    video: bool = False
    streams: list[Any] = []
    channel_id: Snowflake | None = None
    dave_json: bool = False
    """A Hearth extension: the client gets opcode 102, and DAVE's binary messages as JSON."""


class VoiceResume(Struct, frozen=True):
    """Opcode 7: resume a voice session after the message `seq_ack`."""

    server_id: Snowflake
    session_id: str
    token: str
    seq_ack: int | None = None
    """Clients before version 8 do not send it."""


class OpenVideoLane(VoiceResume, frozen=True):
    """Opcode 101: make this socket carry the video of an existing voice session."""


class MediaData(Struct, frozen=True):
    """A binary message on a socket that may carry media."""

    data: bytes


class UdpProtocolData(Struct, frozen=True):
    """A bot's encryption mode. Its address is ignored: its datagrams show the real one."""

    mode: str
    address: str = ""
    port: int = 0


class SelectProtocol(Struct, frozen=True):
    """Opcode 1: `udp` with an encryption mode, `webrtc` with an offer, or `websocket`."""

    protocol: str
    data: UdpProtocolData | str | None = None
    rtc_connection_id: str | None = None
    rev: int | None = None
    sdp: str | None = None
    tracks: tuple[TrackDeclaration, ...] = ()
    """Everything that the client publishes over WebSockets."""

    def __post_init__(self) -> None:
        if not len({track.id for track in self.tracks}) == len(self.tracks) <= MAX_TRACKS:
            raise ValueError("There are too many tracks, or two with the same ID.")
        if sum(track.type == "audio" for track in self.tracks) > 1:
            raise ValueError("There is more than one microphone.")


class VoiceHeartbeat(Struct, frozen=True):
    """Opcode 3, answered by opcode 6. `seq_ack` is the newest numbered message that arrived."""

    nonce: int
    seq_ack: int | None = None
    is_object: bool = True
    """Whether the ack is an object, as it is since version 8."""


class Speaking(Struct, frozen=True):
    """Opcode 5: speaking flags."""

    speaking: int | bool = 0
    delay: int = 0
    ssrc: int | None = None


class VideoStream(Struct, frozen=True):
    """A stream that a client publishes in a section of its offer."""

    type: str = "video"
    mid: str | None = None
    rid: str | None = None
    active: bool = True


class VideoUpdate(Struct, frozen=True):
    """Opcode 12: everything that a client publishes."""

    audio_ssrc: int = 0
    video_ssrc: int = 0
    rtx_ssrc: int = 0
    streams: list[VideoStream] = []


class MediaSinkWants(Struct, frozen=True):
    """Opcode 15: the streams that a viewer shows, by SSRC."""

    others: int
    wanted: dict[int, int]
    pixels: dict[int, int]
    report: VideoReport = msgspec.field(default_factory=VideoReport)


class CloseVoice(Struct, frozen=True):
    """Close the connection with this code."""

    code: int


VoiceAction = (
    VoiceIdentify
    | VoiceResume
    | SelectProtocol
    | VoiceHeartbeat
    | Speaking
    | VideoUpdate
    | MediaSinkWants
    | P2pSignal
    | MediaData
    | DaveMessage
    | CloseVoice
)


class _Payload(Struct, frozen=True):
    op: int
    d: msgspec.Raw = msgspec.Raw(b"null")


class _HeartbeatData(Struct, frozen=True):
    t: int
    seq_ack: int | None = None


def _decode(form: Any, d: bytes) -> Any:
    return msgspec.json.decode(d, type=form, strict=False)


class VoiceProtocol:
    """Per-connection state: identification, last heartbeat and rate limit."""

    __slots__ = (
        "_accepts_media",
        "_heartbeat_at",
        "_media_bytes",
        "_media_count",
        "_media_window_start",
        "_message_count",
        "_started_at",
        "_window_start",
        "accepts_dave",
        "is_identified",
        "rate_limit",
    )

    def __init__(self, now: float, *, rate_limit: int = RATE_LIMIT) -> None:
        self.is_identified = False
        """Whether the client has identified or resumed."""
        self.rate_limit = rate_limit
        self.accepts_dave = False
        self._started_at = now
        self._heartbeat_at = now
        self._window_start = now
        self._message_count = 0
        self._accepts_media = False
        self._media_window_start, self._media_count, self._media_bytes = now, 0, 0

    def receive(self, text: bytes, now: float, *, binary: bool = False) -> VoiceAction | None:
        """Return the action for a message, if any.

        DAVE shares the limit for media. Only the room knows which of its messages were requested,
        and calls `count_message` for the others.
        """
        if binary:
            if self.accepts_dave and text and text[0] in BINARY_CLIENT_OPCODES:
                return self._count_bulk(text, now) or DaveMessage(text[0], bytes(text[1:]))
            if self._accepts_media:
                return self._count_bulk(text, now) or MediaData(text)
            return self.count_message(now)
        try:
            payload = _decode(_Payload, text)
            op, d = payload.op, bytes(payload.d)
            if self.accepts_dave and op in CLIENT_OPCODES:
                fields = _decode(DavePayload, d)
                message = DaveMessage(op, fields.data, fields.transition_id)
                return self._count_bulk(text, now) or message
            if len(text) > MAX_MESSAGE_BYTES + (MAX_SDP_BYTES if op in _SDP_OPCODES else 0):
                return CloseVoice(DECODE_ERROR)
            return self.count_message(now) or self._handle_opcode(op, d, now)
        except (msgspec.DecodeError, RecursionError, ValueError):
            return CloseVoice(DECODE_ERROR)

    def count_message(self, now: float) -> CloseVoice | None:
        """Count a message toward the rate limit, and close the connection if it is exceeded."""
        if now - self._window_start >= RATE_WINDOW_S:
            self._window_start, self._message_count = now, 0
        self._message_count += 1
        return CloseVoice(RATE_LIMITED) if self._message_count > self.rate_limit else None

    def _count_bulk(self, data: bytes, now: float) -> CloseVoice | None:
        if now - self._media_window_start >= MEDIA_WINDOW_S:
            self._media_window_start, self._media_count, self._media_bytes = now, 0, 0
        self._media_count += 1
        self._media_bytes += len(data)
        if self._media_count > MAX_MEDIA_MESSAGES or self._media_bytes > MAX_MEDIA_BYTES:
            return CloseVoice(RATE_LIMITED)
        return None

    def _handle_opcode(self, op: int, d: bytes, now: float) -> VoiceAction | None:
        if op == HEARTBEAT:
            self._heartbeat_at = now
            beat = _decode(_HeartbeatData | int | None, d)
            if isinstance(beat, _HeartbeatData):
                return VoiceHeartbeat(beat.t, beat.seq_ack)
            return VoiceHeartbeat(beat or 0, is_object=False)
        if op in _HANDSHAKE_TYPES:
            request = _decode(_HANDSHAKE_TYPES[op], d)
            if self.is_identified:
                return CloseVoice(ALREADY_AUTHENTICATED)
            self.is_identified = True
            self.accepts_dave = op == RESUME or (
                op == IDENTIFY and request.max_dave_protocol_version > 0
            )
            self._accepts_media = op != IDENTIFY  # The session may have selected it earlier.
            return request
        if op in IGNORED_OPCODES:
            return None
        if op not in _PAYLOAD_TYPES and op != MEDIA_SINK_WANTS:
            return CloseVoice(UNKNOWN_OPCODE)
        if not self.is_identified:
            return CloseVoice(NOT_AUTHENTICATED)
        if op == MEDIA_SINK_WANTS:
            return _parse_sink_wants(_decode(dict[str, Any], d))
        action = _decode(_PAYLOAD_TYPES[op], d)
        if isinstance(action, SelectProtocol) and action.protocol == "websocket":
            self._accepts_media = True
        return action

    def wake_at(self) -> float:
        """Return when `tick` is due."""
        if not self.is_identified:
            return self._started_at + IDENTIFY_TIMEOUT_S
        return self._heartbeat_at + HEARTBEAT_TIMEOUT_S

    def tick(self, now: float) -> VoiceAction | None:
        """Close a connection that sends no heartbeats, or never identified."""
        return CloseVoice(TIMED_OUT) if now >= self.wake_at() else None


_HANDSHAKE_TYPES = {IDENTIFY: VoiceIdentify, RESUME: VoiceResume, OPEN_VIDEO_LANE: OpenVideoLane}
_PAYLOAD_TYPES: dict[int, Any] = {
    SELECT_PROTOCOL: SelectProtocol,
    SPEAKING: Speaking,
    VIDEO: VideoUpdate,
    P2P_OPCODE: P2pSignal,
}
_SDP_OPCODES = frozenset({SELECT_PROTOCOL, P2P_OPCODE})
"""Opcodes that may contain session descriptions."""

_MAX_SINK_WANTS = 256


def _parse_sink_wants(d: dict[str, Any]) -> MediaSinkWants:
    """Read opcode 15: "any", one quality per SSRC, and "pixelCounts". Raises ValueError."""
    numbers = dict[int, int]
    pixels = msgspec.convert(d.pop("pixelCounts", {}), dict[str, float])
    others = msgspec.convert(d.pop("any", 0), int, strict=False)
    if max(len(d), len(pixels)) > _MAX_SINK_WANTS:
        raise ValueError("too many")
    return MediaSinkWants(
        others,
        msgspec.convert({k: v for k, v in d.items() if k.isdecimal()}, numbers, strict=False),
        {int(ssrc): int(count) for ssrc, count in pixels.items()},
        _parse_video_report(d),
    )


def _parse_video_report(d: dict[str, Any]) -> VideoReport:
    """Read Hearth's additions to opcode 15. Unknown names are skipped, for newer clients."""
    codecs = msgspec.convert(d.get("codecs", VIDEO_CODECS), list[str])
    limits = msgspec.convert(d.get("limits", {}), dict[int, Any], strict=False)
    known = get_args(SenderLimit)
    return VideoReport(
        tuple(codec for codec in VIDEO_CODECS if codec in codecs),
        {ssrc: name for ssrc, name in limits.items() if name in known and 0 <= ssrc < 1 << 32},
        shows_status="codecs" in d,
    )

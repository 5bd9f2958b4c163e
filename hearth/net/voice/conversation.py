"""The protocol of one connection to the voice gateway, without I/O.

(Discord topic "Voice connections", versions 4 to 9; discord-userdoccers, "Voice Connections".)
`receive` handles one complete message, and `tick` the passing of time. Times are monotonic seconds.
"""

from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.wire import Snowflake
from hearth.net.voice.direct_messages import DIRECT, Word

HEARTBEAT_S = 13.75
"""The heartbeat interval that clients are told."""

PATIENCE_S = HEARTBEAT_S * 3
"""A client that sends no heartbeat for this time is disconnected."""

GREETING_S = 15.0
"""How long a client may take to identify."""

SENDS, SENDS_PER_S = 120, 60.0
LIMIT_BYTES = 16 * 1024
SDP_BYTES = 64 * 1024

IDENTIFY, SELECT_PROTOCOL, READY, HEARTBEAT, SESSION_DESCRIPTION, SPEAKING = 0, 1, 2, 3, 4, 5
HEARTBEAT_ACK, RESUME, HELLO, RESUMED, CLIENTS_CONNECT, VIDEO, CLIENT_DISCONNECT = (
    6, 7, 8, 9, 11, 12, 13,
)  # fmt: skip
MEDIA_SINK_WANTS = 15
QUIET = frozenset({14, 16, 17, 18, 19, 20, *range(21, 32)})
"""Opcodes for features that Hearth lacks, such as DAVE. They are ignored."""

UNKNOWN_OPCODE, DECODE_ERROR, NOT_AUTHENTICATED, AUTHENTICATION_FAILED = 4001, 4002, 4003, 4004
ALREADY_AUTHENTICATED, SESSION_INVALID, TIMED_OUT, SERVER_NOT_FOUND = 4005, 4006, 4009, 4011
UNKNOWN_PROTOCOL, DISCONNECTED, UNKNOWN_MODE, BAD_REQUEST = 4012, 4014, 4016, 4020
RATE_LIMITED, CALL_TERMINATED = 4021, 4022
GOING_AWAY = 1001

REASONS = {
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
    BAD_REQUEST: "Bad request.",
    RATE_LIMITED: "Disconnected, rate limited.",
    CALL_TERMINATED: "Disconnected, call terminated.",
    GOING_AWAY: "Going away.",
}


class Caller(Struct, array_like=True):
    """A client of the voice gateway, as its upgrade request shows it. Nodes pass it on."""

    ip: str
    """Its address, or empty if unknown."""
    media_ip: str
    """The address that it should send media to."""
    user_agent: str = ""


class Identify(Struct, frozen=True):
    """Opcode 0: join a room with the token from VOICE_SERVER_UPDATE."""

    server_id: Snowflake
    user_id: Snowflake
    session_id: str
    token: str
    max_dave_protocol_version: int = 0
    video: bool = False
    streams: list[Any] = []
    channel_id: Snowflake | None = None


class Resume(Struct, frozen=True):
    """Opcode 7: continue a voice session after the message `seq_ack`."""

    server_id: Snowflake
    session_id: str
    token: str
    seq_ack: int | None = None
    """Clients before version 8 do not send it."""


class UdpChoice(Struct, frozen=True):
    """A bot's choice of encryption. Its address is ignored, because its datagrams show the real
    one."""

    mode: str
    address: str = ""
    port: int = 0


class SelectProtocol(Struct, frozen=True):
    """Opcode 1: `udp` with an encryption mode, or `webrtc` with an offer."""

    protocol: str
    data: UdpChoice | str | None = None
    rtc_connection_id: str | None = None
    rev: int | None = None
    sdp: str | None = None


class Beat(Struct, frozen=True):
    """Opcode 3, answered by opcode 6. `seq_ack` is the newest numbered message that arrived."""

    nonce: int
    seq_ack: int | None = None
    whole: bool = True
    """Whether the answer is an object, as from version 8 on."""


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


class Video(Struct, frozen=True):
    """Opcode 12: everything that a client publishes."""

    audio_ssrc: int = 0
    video_ssrc: int = 0
    rtx_ssrc: int = 0
    streams: list[VideoStream] = []


class Wants(Struct, frozen=True):
    """Opcode 15: the streams that a viewer shows, by SSRC."""

    others: int
    wanted: dict[int, int]
    pixels: dict[int, int]


class Close(Struct, frozen=True):
    """Close the connection with this code."""

    code: int


Output = Identify | Resume | SelectProtocol | Beat | Speaking | Video | Wants | Word | Close


class _Payload(Struct, frozen=True):
    op: int
    d: msgspec.Raw = msgspec.Raw(b"null")


class _Beat(Struct, frozen=True):
    t: int
    seq_ack: int | None = None


def _read(form: Any, d: bytes) -> Any:
    return msgspec.json.decode(d, type=form, strict=False)


class Conversation:
    """The state of one connection: whether it has identified, its last heartbeat, and its rate
    limit."""

    __slots__ = ("_began", "_heard", "_sends", "_window", "begun", "limits")

    def __init__(self, now: float, *, sends: int = SENDS) -> None:
        self.begun = False
        """Whether the client has identified or resumed."""
        self.limits = sends
        self._began = now
        self._heard = now
        self._window = now
        self._sends = 0

    def receive(self, text: bytes, now: float, *, binary: bool = False) -> Output | None:
        """Return what to do about a message, or None for nothing."""
        if now - self._window >= SENDS_PER_S:
            self._window, self._sends = now, 0
        self._sends += 1
        if self._sends > self.limits:
            return Close(RATE_LIMITED)
        if binary:
            return None  # Only DAVE uses binary messages, and Hearth does not offer it.
        try:
            payload = _read(_Payload, text)
            if len(text) > LIMIT_BYTES and payload.op not in _LONG:
                return Close(DECODE_ERROR)
            return self._understand(payload.op, bytes(payload.d), now)
        except (msgspec.DecodeError, RecursionError, ValueError):
            return Close(DECODE_ERROR)

    def _understand(self, op: int, d: bytes, now: float) -> Output | None:
        if op == HEARTBEAT:
            self._heard = now
            beat = _read(_Beat | int | None, d)
            if isinstance(beat, _Beat):
                return Beat(beat.t, beat.seq_ack)
            return Beat(beat or 0, whole=False)
        if op in (IDENTIFY, RESUME):
            wish = _read(Identify if op == IDENTIFY else Resume, d)
            if self.begun:
                return Close(ALREADY_AUTHENTICATED)
            self.begun = True
            return wish
        if op in QUIET:
            return None
        if op not in _FORMS and op != MEDIA_SINK_WANTS:
            return Close(UNKNOWN_OPCODE)
        if not self.begun:
            return Close(NOT_AUTHENTICATED)
        if op == MEDIA_SINK_WANTS:
            return _wants(_read(dict[str, Any], d))
        return _read(_FORMS[op], d)

    def wake_at(self) -> float:
        """Return when `tick` is due."""
        if not self.begun:
            return self._began + GREETING_S
        return self._heard + PATIENCE_S

    def tick(self, now: float) -> Output | None:
        """Close a connection that sends no heartbeats, or never identified."""
        return Close(TIMED_OUT) if now >= self.wake_at() else None


_FORMS: dict[int, Any] = {
    SELECT_PROTOCOL: SelectProtocol,
    SPEAKING: Speaking,
    VIDEO: Video,
    DIRECT: Word,
}
_LONG = frozenset({SELECT_PROTOCOL, DIRECT})
"""Opcodes that may contain session descriptions."""

_MOST_WANTED = 256


def _wants(d: dict[str, Any]) -> Wants:
    """Read opcode 15: "any", one quality per SSRC, and "pixelCounts". Raises ValueError."""
    numbers = dict[int, int]
    pixels = msgspec.convert(d.pop("pixelCounts", {}), dict[str, float])
    others = msgspec.convert(d.pop("any", 0), int, strict=False)
    if max(len(d), len(pixels)) > _MOST_WANTED:
        raise ValueError("too many")
    return Wants(
        others,
        msgspec.convert({k: v for k, v in d.items() if k.isdecimal()}, numbers, strict=False),
        {int(ssrc): int(count) for ssrc, count in pixels.items()},
    )

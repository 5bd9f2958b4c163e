"""The gateway protocol as a sans-I/O state machine.

`receive` takes a message and `tick` the time, in monotonic seconds. Both return an action for the
connection. See Discord's "Gateway" and "Opcodes and status codes".
"""

from typing import Annotated, Any

import msgspec
from msgspec import Meta, Struct
from msgspec.structs import fields

from hearth.core.events.base import KNOWN_INTENTS
from hearth.core.users.presence import PresencePut, parse_presence
from hearth.core.users.settings import BulkAck

HEARTBEAT_INTERVAL_S = 41.25
"""The heartbeat interval in HELLO."""

HEARTBEAT_TIMEOUT_S = HEARTBEAT_INTERVAL_S * 1.5
"""Time without a heartbeat after which the connection is closed."""

RATE_LIMIT, RATE_WINDOW_S = 120, 60.0
"""Maximum messages of one connection per window, and the length of the window."""

USER_RATE_FACTOR = 4
"""Users may send more than bots, because one switch of guilds takes up to six commands."""

MAX_BOT_MESSAGE_BYTES = 4096
MAX_USER_MESSAGE_BYTES = 15 * 1024
"""Maximum size of one message."""

DISPATCH, HEARTBEAT, IDENTIFY, PRESENCE_UPDATE, VOICE_STATE_UPDATE = 0, 1, 2, 3, 4
RESUME, RECONNECT, REQUEST_GUILD_MEMBERS, INVALID_SESSION, HELLO, HEARTBEAT_ACK = 6, 7, 8, 9, 10, 11
CALL_CONNECT, SUBSCRIBE_GUILD, SUBSCRIBE_GUILDS = 13, 14, 37
REQUEST_SOUNDBOARD_SOUNDS, LAST_MESSAGES, CHANNEL_STATUSES, CHANNEL_INFO = 31, 34, 36, 43
QOS_HEARTBEAT = 40
READ_MARKS = 100
"""Hearth's own opcode, for both the request and its confirmation."""

COMMANDS = frozenset(
    {
        PRESENCE_UPDATE,
        VOICE_STATE_UPDATE,
        REQUEST_GUILD_MEMBERS,
        CALL_CONNECT,
        SUBSCRIBE_GUILD,
        SUBSCRIBE_GUILDS,
        REQUEST_SOUNDBOARD_SOUNDS,
        LAST_MESSAGES,
        CHANNEL_STATUSES,
        CHANNEL_INFO,
    }
)
CLIENT_OPCODES = COMMANDS | {HEARTBEAT, QOS_HEARTBEAT, IDENTIFY, RESUME, READ_MARKS}
"""All opcodes that have an effect."""

IGNORED_OPCODES = frozenset({5, 12, 18, 19, 20, 21, 22, 28, 29, 30, 35, 38, 39, 41})
"""Opcodes that Discord's own clients send and that have no effect here."""

UNKNOWN_ERROR = 4000
UNKNOWN_OPCODE = 4001
DECODE_ERROR = 4002
NOT_AUTHENTICATED = 4003
AUTHENTICATION_FAILED = 4004
ALREADY_AUTHENTICATED = 4005
INVALID_SEQ = 4007
RATE_LIMITED = 4008
TIMED_OUT = 4009
INVALID_SHARD = 4010
INVALID_VERSION = 4012
INVALID_INTENTS = 4013
DISALLOWED_INTENTS = 4014
TOO_MANY_SESSIONS = 4015

CLOSE_REASONS = {
    UNKNOWN_ERROR: "Unknown error.",
    UNKNOWN_OPCODE: "Unknown opcode.",
    DECODE_ERROR: "Error while decoding payload.",
    NOT_AUTHENTICATED: "Not authenticated.",
    AUTHENTICATION_FAILED: "Authentication failed.",
    ALREADY_AUTHENTICATED: "Already authenticated.",
    INVALID_SEQ: "Invalid seq.",
    RATE_LIMITED: "Rate limited.",
    TIMED_OUT: "Session timed out.",
    INVALID_SHARD: "Invalid shard.",
    INVALID_VERSION: "Invalid API version.",
    INVALID_INTENTS: "Invalid intents.",
    DISALLOWED_INTENTS: "Disallowed intents.",
    TOO_MANY_SESSIONS: "Too many sessions.",
}


class Identify(Struct, frozen=True):
    """Opcode 2: the client's token and the events that it wants."""

    token: str
    properties: dict[str, Any] = {}
    compress: bool = False
    large_threshold: int = 50
    shard: tuple[int, int] | None = None
    presence: PresencePut | None = None
    intents: int | None = None
    capabilities: int = 0
    priority: str = ""
    """Hearth's own field, which orders a crowd's logins: "call", "visible" or "hidden"."""
    cached_parts: frozenset[str] | None = None
    """The hashes of the guild parts that the client has. None if it doesn't cache them."""
    confirms: bool = False
    """Whether the client answers heartbeat requests, and sets `afk` when its user is away."""
    batches_presences: bool = False
    """Whether the client wants PRESENCES_UPDATE instead of its guilds' PRESENCE_UPDATE."""


class Resume(Struct, frozen=True):
    """Opcode 6: the session to resume, and the last event that the client has.

    discord.py sends null for both if it was told to reconnect before READY.
    """

    token: str
    session_id: str | None
    seq: int | None
    priority: Any = ""
    """As in IDENTIFY. Invalid values are ignored."""


class Heartbeat(Struct, frozen=True):
    """Opcode 1, answered by opcode 11. `seq` is the last event that the client has, or None."""

    seq: int | None


class ReadMarks(Struct, kw_only=True):
    """Opcode 100: all unconfirmed read marks of a client. The confirmation repeats `nonce`."""

    read_states: Annotated[list[BulkAck], Meta(max_length=100)]
    nonce: int


class GatewayCommand(Struct, frozen=True):
    """An opcode that calls an operation with the JSON `d`."""

    op: int
    d: bytes


class CloseGateway(Struct, frozen=True):
    """Close the connection with this code."""

    code: int

    @property
    def reason(self) -> str:
        """The text in the close frame."""
        return CLOSE_REASONS[self.code]


GatewayAction = Identify | Resume | Heartbeat | ReadMarks | GatewayCommand | CloseGateway


class _Payload(Struct, frozen=True):
    op: int
    d: msgspec.Raw = msgspec.Raw(b"null")


class _Qos(Struct, frozen=True):
    seq: int | None


_payload = msgspec.json.Decoder(_Payload)
_fields = msgspec.json.Decoder(dict[str, msgspec.Raw])
_resume = msgspec.json.Decoder(Resume)
_read_marks = msgspec.json.Decoder(ReadMarks, strict=False)
_seq = msgspec.json.Decoder(int | None)

MAX_STORED_INT = (1 << 31) - 1
"""Upper bound for integers saved with a session. Larger ones could not be encoded."""


class _IdentifyFields(Struct, frozen=True):
    """The fields of IDENTIFY. The first three decide what the session receives."""

    token: str
    shard: tuple[int, int] | None = None
    intents: int | None = None
    properties: dict[str, Any] = {}
    compress: bool = False
    large_threshold: Annotated[int, Meta(ge=0, le=MAX_STORED_INT)] = 50
    capabilities: int = 0
    presence: Any = None
    priority: str = ""
    cached_parts: frozenset[str] | None = None
    confirms: bool = False
    batches_presences: bool = False


_identify = msgspec.json.Decoder(_IdentifyFields)
_OPTIONAL_FIELDS = {each.name: each.type for each in fields(_IdentifyFields)[3:]}
"""IDENTIFY fields that only describe the client. Invalid values are ignored."""


def parse_identify(d: bytes) -> Identify:
    """Return the IDENTIFY in `d`; raise `msgspec.DecodeError` if a needed field is invalid.

    Null means the default for each optional field, because many libraries write all fields.
    """
    try:
        decoded = _identify.decode(d)
    except _DECODE_ERRORS:
        decoded = _identify.decode(_without_invalid_details(d))
    return Identify(
        decoded.token,
        decoded.properties,
        decoded.compress,
        decoded.large_threshold,
        decoded.shard,
        parse_presence(decoded.presence),
        decoded.intents,
        decoded.capabilities,
        decoded.priority,
        decoded.cached_parts,
        decoded.confirms,
        decoded.batches_presences,
    )


def _without_invalid_details(d: bytes) -> bytes:
    decoded = _fields.decode(d)
    for name in decoded.keys() & _OPTIONAL_FIELDS.keys():
        try:
            msgspec.json.decode(decoded[name], type=_OPTIONAL_FIELDS[name])
        except _DECODE_ERRORS:
            del decoded[name]
    return msgspec.json.encode(decoded)


_DECODE_ERRORS = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)


class GatewayProtocol:
    """The state of one connection: whether it has identified, and its last heartbeat."""

    __slots__ = ("_heartbeat_at", "_message_count", "_window_start", "is_identified", "rate_limit")

    def __init__(self, now: float, *, rate_limit: int = RATE_LIMIT) -> None:
        self.is_identified = False
        """Whether IDENTIFY or RESUME has been accepted."""
        self.rate_limit = rate_limit
        """Maximum messages per window."""
        self._heartbeat_at = now
        self._window_start = now
        self._message_count = 0

    def restart(self) -> None:
        """Allow another IDENTIFY after Invalid Session."""
        self.is_identified = False

    def receive(self, text: bytes, now: float) -> GatewayAction | None:
        """Return what to do about one message, or None if there is nothing to do."""
        if now - self._window_start >= RATE_WINDOW_S:
            self._window_start, self._message_count = now, 0
        self._message_count += 1
        if self._message_count > self.rate_limit:
            return CloseGateway(RATE_LIMITED)
        try:
            payload = _payload.decode(text)
            return self._handle_opcode(payload.op, bytes(payload.d), now)
        except _DECODE_ERRORS:
            return CloseGateway(DECODE_ERROR)

    def _handle_opcode(self, op: int, d: bytes, now: float) -> GatewayAction | None:
        if op not in CLIENT_OPCODES:
            return None if op in IGNORED_OPCODES else CloseGateway(UNKNOWN_OPCODE)
        if op == HEARTBEAT:
            self._heartbeat_at = now
            return Heartbeat(_seq.decode(d))
        if op == QOS_HEARTBEAT:
            self._heartbeat_at = now
            return Heartbeat(msgspec.json.decode(d, type=_Qos).seq)
        if op == IDENTIFY:
            return self._start_session(parse_identify(d))
        if op == RESUME:
            return self._start_session(_resume.decode(d))
        if not self.is_identified:
            return CloseGateway(NOT_AUTHENTICATED)
        return _read_marks.decode(d) if op == READ_MARKS else GatewayCommand(op, d)

    def _start_session(self, request: Identify | Resume) -> GatewayAction:
        if self.is_identified:
            return CloseGateway(ALREADY_AUTHENTICATED)
        if isinstance(request, Identify):
            if request.intents is not None and (
                request.intents < 0 or request.intents & ~KNOWN_INTENTS
            ):
                return CloseGateway(INVALID_INTENTS)
            if (
                request.shard is not None
                and not 0 <= request.shard[0] < request.shard[1] <= MAX_STORED_INT
            ):
                return CloseGateway(INVALID_SHARD)
        elif request.seq is None and request.session_id is not None:
            return CloseGateway(DECODE_ERROR)
        self.is_identified = True
        return request

    def wake_at(self) -> float:
        """Return the time at which `tick` is due."""
        return self._heartbeat_at + HEARTBEAT_TIMEOUT_S

    def tick(self, now: float) -> GatewayAction | None:
        """Close the connection if its heartbeats have stopped."""
        return CloseGateway(TIMED_OUT) if now >= self.wake_at() else None

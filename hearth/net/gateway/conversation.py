"""The protocol of one gateway connection, as a state machine without input or output.

`receive` takes one message and `tick` the time. Both return what the connection must do. Times are
monotonic seconds. (Discord topics "Gateway" and "Opcodes and status codes".)
"""

from typing import Annotated, Any

import msgspec
from msgspec import Meta, Struct
from msgspec.structs import fields

from hearth.core.events.base import KNOWN_INTENTS
from hearth.core.models.presence import PresencePut, read_presence

HEARTBEAT_S = 41.25
"""The heartbeat interval in HELLO."""

PATIENCE_S = HEARTBEAT_S * 1.5
"""Time without a heartbeat after which the connection is closed."""

SENDS, SENDS_PER_S = 120, 60.0
"""Maximum messages of one connection per window, and the length of the window."""

BOT_LIMIT_BYTES = 4096
PERSON_LIMIT_BYTES = 15 * 1024
"""Maximum size of one message."""

DISPATCH, HEARTBEAT, IDENTIFY, PRESENCE_UPDATE, VOICE_STATE_UPDATE = 0, 1, 2, 3, 4
RESUME, RECONNECT, REQUEST_GUILD_MEMBERS, INVALID_SESSION, HELLO, HEARTBEAT_ACK = 6, 7, 8, 9, 10, 11
CALL_CONNECT, SUBSCRIBE_GUILD, SUBSCRIBE_GUILDS = 13, 14, 37
REQUEST_SOUNDBOARD_SOUNDS, LAST_MESSAGES, CHANNEL_STATUSES, CHANNEL_INFO = 31, 34, 36, 43
QOS_HEARTBEAT = 40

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
QUIET = frozenset({5, 12, 18, 19, 20, 21, 22, 28, 29, 30, 35, 38, 39, 41})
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

REASONS = {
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


class Resume(Struct, frozen=True):
    """Opcode 6: the session to resume, and the last event that the client has.

    discord.py sends null for both if it was told to reconnect before READY.
    """

    token: str
    session_id: str | None
    seq: int | None


class Beat(Struct, frozen=True):
    """Opcode 1, answered by opcode 11. `seq` is the last event that the client has, or None."""

    seq: int | None


class Command(Struct, frozen=True):
    """An opcode that calls an operation with the JSON `d`."""

    op: int
    d: bytes


class Close(Struct, frozen=True):
    """Close the connection with this code."""

    code: int

    @property
    def reason(self) -> str:
        """The text in the close frame."""
        return REASONS[self.code]


Output = Identify | Resume | Beat | Command | Close


class _Payload(Struct, frozen=True):
    op: int
    d: msgspec.Raw = msgspec.Raw(b"null")


class _Qos(Struct, frozen=True):
    seq: int | None


_payload = msgspec.json.Decoder(_Payload)
_fields = msgspec.json.Decoder(dict[str, msgspec.Raw])
_resume = msgspec.json.Decoder(Resume)
_seq = msgspec.json.Decoder(int | None)

MAX_SAVED = (1 << 31) - 1
"""Maximum of numbers that are saved with a session. Larger ones could not be written."""


class _Said(Struct, frozen=True):
    """The fields of IDENTIFY. The first three decide what the session receives."""

    token: str
    shard: tuple[int, int] | None = None
    intents: int | None = None
    properties: dict[str, Any] = {}
    compress: bool = False
    large_threshold: Annotated[int, Meta(ge=0, le=MAX_SAVED)] = 50
    capabilities: int = 0
    presence: Any = None


_said = msgspec.json.Decoder(_Said)
_DETAILS = {each.name: each.type for each in fields(_Said)[3:]}
"""Fields of IDENTIFY that describe the client. An invalid value counts as left out."""


def read_identify(d: bytes) -> Identify:
    """Return the IDENTIFY in `d`; raise `msgspec.DecodeError` if a needed field is invalid.

    Null means the default for each optional field, because many libraries write all fields.
    """
    try:
        said = _said.decode(d)
    except _UNREADABLE:
        said = _said.decode(_without_invalid_details(d))
    return Identify(
        said.token,
        said.properties,
        said.compress,
        said.large_threshold,
        said.shard,
        read_presence(said.presence),
        said.intents,
        said.capabilities,
    )


def _without_invalid_details(d: bytes) -> bytes:
    said = _fields.decode(d)
    for name in said.keys() & _DETAILS.keys():
        try:
            msgspec.json.decode(said[name], type=_DETAILS[name])
        except _UNREADABLE:
            del said[name]
    return msgspec.json.encode(said)


_UNREADABLE = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)


class Conversation:
    """The state of one connection: whether it has identified, and its last heartbeat."""

    __slots__ = ("_heard", "_sends", "_window", "begun", "limits")

    def __init__(self, now: float, *, sends: int = SENDS) -> None:
        self.begun = False
        """Whether IDENTIFY or RESUME has been accepted."""
        self.limits = sends
        """Maximum messages per window."""
        self._heard = now
        self._window = now
        self._sends = 0

    def restart(self) -> None:
        """Accept IDENTIFY again, after the client was told that its session is invalid."""
        self.begun = False

    def receive(self, text: bytes, now: float) -> Output | None:
        """Return what to do about one message, or None if there is nothing to do."""
        if now - self._window >= SENDS_PER_S:
            self._window, self._sends = now, 0
        self._sends += 1
        if self._sends > self.limits:
            return Close(RATE_LIMITED)
        try:
            payload = _payload.decode(text)
            return self._understand(payload.op, bytes(payload.d), now)
        except _UNREADABLE:
            return Close(DECODE_ERROR)

    def _understand(self, op: int, d: bytes, now: float) -> Output | None:
        if op == HEARTBEAT:
            self._heard = now
            return Beat(_seq.decode(d))
        if op == QOS_HEARTBEAT:
            self._heard = now
            return Beat(msgspec.json.decode(d, type=_Qos).seq)
        if op == IDENTIFY:
            return self._begin(read_identify(d))
        if op == RESUME:
            return self._begin(_resume.decode(d))
        if op in QUIET:
            return None
        if op not in COMMANDS:
            return Close(UNKNOWN_OPCODE)
        if not self.begun:
            return Close(NOT_AUTHENTICATED)
        return Command(op, d)

    def _begin(self, wish: Identify | Resume) -> Output:
        if self.begun:
            return Close(ALREADY_AUTHENTICATED)
        if isinstance(wish, Identify):
            if wish.intents is not None and (wish.intents < 0 or wish.intents & ~KNOWN_INTENTS):
                return Close(INVALID_INTENTS)
            if wish.shard is not None and not 0 <= wish.shard[0] < wish.shard[1] <= MAX_SAVED:
                return Close(INVALID_SHARD)
        elif wish.seq is None and wish.session_id is not None:
            return Close(DECODE_ERROR)
        self.begun = True
        return wish

    def wake_at(self) -> float:
        """Return the time at which `tick` is due."""
        return self._heard + PATIENCE_S

    def tick(self, now: float) -> Output | None:
        """Close the connection if its heartbeats have stopped."""
        return Close(TIMED_OUT) if now >= self.wake_at() else None

"""DAVE's opcodes, and the messages that clients send."""

from typing import Annotated

from msgspec import Meta, Struct

PROTOCOL_VERSION = 1

PREPARE_TRANSITION, EXECUTE_TRANSITION, TRANSITION_READY, PREPARE_EPOCH = 21, 22, 23, 24
EXTERNAL_SENDER, KEY_PACKAGE, PROPOSALS, COMMIT_WELCOME = 25, 26, 27, 28
ANNOUNCE_COMMIT, WELCOME, INVALID_COMMIT = 29, 30, 31
ENCRYPTION_STATUS = 102
"""A Hearth extension: whether the call is encrypted, or why not."""

BINARY_CLIENT_OPCODES = frozenset({KEY_PACKAGE, COMMIT_WELCOME})
CLIENT_OPCODES = BINARY_CLIENT_OPCODES | {TRANSITION_READY, INVALID_COMMIT}

REQUEST_OPCODES = frozenset(
    {PREPARE_TRANSITION, EXTERNAL_SENDER, PROPOSALS, ANNOUNCE_COMMIT, WELCOME}
)
"""Each asks for one response, which is exempt from the rate limit."""

MAX_HANDSHAKE_BYTES = 512 * 1024
"""A commit with its welcome grows with the call, and outgrows all other messages."""


class DaveMessage(Struct, frozen=True):
    """Opcode 26 or 28 with MLS `data`, or opcode 23 or 31 with a `transition_id`."""

    op: int
    data: bytes = b""
    transition_id: int = 0


class DavePayload(Struct):
    """The JSON form of a `DaveMessage`, in which `data` is Base64."""

    data: bytes = b""
    transition_id: Annotated[int, Meta(ge=0, le=0xFFFF)] = 0

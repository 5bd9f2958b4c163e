"""Records in a bot's request log why the gateway closed its connection or ignored a command."""

from collections.abc import Sequence
from contextlib import suppress

import msgspec

from hearth.actions.bots.request_log import (
    REVOKED_TOKEN_HINT,
    find_application_by_token,
    log_failure,
)
from hearth.core.bots.models import PRIVILEGED_INTENT_FLAGS
from hearth.core.errors import ApiError
from hearth.core.events.base import Intent
from hearth.net.gateway import protocol
from hearth.runtime.runtime import Runtime

_REMEDIES = {
    protocol.UNKNOWN_OPCODE: "Send only the opcodes of Gateway version 10.",
    protocol.DECODE_ERROR: "Send valid JSON of at most 4096 bytes, with the right field types.",
    protocol.AUTHENTICATION_FAILED: REVOKED_TOKEN_HINT,
    protocol.ALREADY_AUTHENTICATED: "Send Identify or Resume only once on a connection.",
    protocol.INVALID_SEQ: "Send the number of the last event that the bot received.",
    protocol.RATE_LIMITED: "Send fewer gateway commands, such as changes of the presence.",
    protocol.TIMED_OUT: "Send heartbeats in time. Blocking code in the bot often delays them.",
    protocol.INVALID_SHARD: "Send `shard` as [number, count], with a number below the count.",
    protocol.INVALID_INTENTS: "Send `intents` as a number that has only known bits.",
    protocol.DISALLOWED_INTENTS: (
        "Turn on these intents under Bot, Privileged intents. Or remove them from the bot's code."
    ),
}
"""The close codes that a bot causes itself, and what its author can do about each."""


class _Token(msgspec.Struct):
    token: str


class _LoginPayload(msgspec.Struct):
    d: _Token


def record_close(runtime: Runtime, bot_id: int, code: int, details: Sequence[str] = ()) -> None:
    """Record that the gateway closes a connection of a bot, if the bot is the cause."""
    if code in _REMEDIES:
        reason, remedy = protocol.CLOSE_REASONS[code], _REMEDIES[code]
        log_failure(
            runtime, bot_id, "gateway", "", reason=reason, remedy=remedy, code=code, details=details
        )


def record_disallowed_intents(runtime: Runtime, bot_id: int, intents: int, flags: int) -> None:
    """Record the privileged intents that a bot requested without the flags for them."""
    names = [
        name
        for name, pair in PRIVILEGED_INTENT_FLAGS.items()
        if intents & Intent[name] and not flags & pair
    ]
    record_close(runtime, bot_id, protocol.DISALLOWED_INTENTS, names)


def record_ignored_member_request(runtime: Runtime, bot_id: int) -> None:
    """Record that a request for members is ignored, because the session lacks an intent."""
    log_failure(
        runtime,
        bot_id,
        "gateway",
        "request_guild_members",
        reason="The bot got no response, because its session lacks an intent.",
        remedy="Connect with the intent `GUILD_MEMBERS` to request all members.",
    )


def extract_token(message: bytes) -> str | None:
    """Return the token of an Identify or Resume, even if its other fields are invalid."""
    with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return msgspec.json.decode(message, type=_LoginPayload).d.token
    return None


async def record_failed_login(runtime: Runtime, token: str, code: int) -> None:
    """Record a rejected Identify or Resume, if the token is or was that of a bot."""
    with suppress(ApiError):  # The database is unavailable.
        bot_id = await find_application_by_token(runtime, token)
        if bot_id is not None:
            record_close(runtime, bot_id, code)

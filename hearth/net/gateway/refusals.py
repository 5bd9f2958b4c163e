"""Notes in a bot's request log why the gateway closed its connection or ignored a command."""

from collections.abc import Sequence
from contextlib import suppress

import msgspec

from hearth.actions.bots.refusals import AFTER_RESET, application_behind
from hearth.actions.bots.request_log import note_refusal
from hearth.core.errors import Refused
from hearth.core.events.base import Intent
from hearth.core.models.applications import PRIVILEGED
from hearth.net.gateway import conversation
from hearth.world.world import World

_REMEDIES = {
    conversation.UNKNOWN_OPCODE: "Send only the opcodes of Gateway version 10.",
    conversation.DECODE_ERROR: "Send valid JSON of at most 4096 bytes, with the right field types.",
    conversation.AUTHENTICATION_FAILED: AFTER_RESET,
    conversation.ALREADY_AUTHENTICATED: "Send Identify or Resume only once on a connection.",
    conversation.INVALID_SEQ: "Send the number of the last event that the bot received.",
    conversation.RATE_LIMITED: "Send fewer gateway commands, such as changes of the presence.",
    conversation.TIMED_OUT: "Send heartbeats in time. Blocking code in the bot often delays them.",
    conversation.INVALID_SHARD: "Send `shard` as [number, count], with a number below the count.",
    conversation.INVALID_INTENTS: "Send `intents` as a number that has only known bits.",
    conversation.DISALLOWED_INTENTS: (
        "Turn on these intents under Bot, Privileged intents. Or remove them from the bot's code."
    ),
}
"""The close codes that a bot causes itself, and what its author can do about each."""


class _Token(msgspec.Struct):
    token: str


class _LogIn(msgspec.Struct):
    d: _Token


def note_close(world: World, bot_id: int, code: int, details: Sequence[str] = ()) -> None:
    """Note that the gateway closes a connection of a bot, if the bot is the cause."""
    if code in _REMEDIES:
        reason, remedy = conversation.REASONS[code], _REMEDIES[code]
        note_refusal(
            world, bot_id, "gateway", "", reason=reason, remedy=remedy, code=code, details=details
        )


def note_intents(world: World, bot_id: int, intents: int, flags: int) -> None:
    """Note the privileged intents that a bot requested without the flags for them."""
    names = [
        name for name, pair in PRIVILEGED.items() if intents & Intent[name] and not flags & pair
    ]
    note_close(world, bot_id, conversation.DISALLOWED_INTENTS, names)


def note_member_request(world: World, bot_id: int) -> None:
    """Note that a request for members is ignored, because the session lacks an intent."""
    note_refusal(
        world,
        bot_id,
        "gateway",
        "request_guild_members",
        reason="The bot got no answer, because its session lacks an intent.",
        remedy="Connect with the intent `GUILD_MEMBERS` to request all members.",
    )


def token_in(message: bytes) -> str | None:
    """Return the token of an Identify or Resume, even if its other fields are invalid."""
    with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return msgspec.json.decode(message, type=_LogIn).d.token
    return None


async def note_log_in(world: World, token: str, code: int) -> None:
    """Note a refused Identify or Resume, if the token is or was that of a bot."""
    with suppress(Refused):  # The database is away.
        bot_id = await application_behind(world, token)
        if bot_id is not None:
            note_close(world, bot_id, code)

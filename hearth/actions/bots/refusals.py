"""Turns refused calls into entries of the request log, and finds the application behind a token."""

import base64
import hashlib
import re
from collections.abc import Iterator, Mapping
from typing import Any

from hearth.actions.bots.request_log import note_refusal
from hearth.actions.people.ended_sessions import KIND
from hearth.core import permissions
from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS, UNAUTHORIZED, Refused
from hearth.core.ids import MAX_ID
from hearth.core.models.request_log import Source
from hearth.world.world import World

AFTER_RESET = (
    "The bot uses a token that was reset or revoked. Give it the current token, or reset the token"
    " again."
)

_BY_RANK = (
    "Check the bot's permissions, and move its role above the role or member that it changes."
    " A bot can grant only permissions that it has."
)
_BY_NAME = "Give the bot's role these permissions, and check the permissions of the channel."

_QUOTED = re.compile(r'".*"', re.DOTALL)
"""The value that the message about a wrong field repeats. It can be something that people wrote."""

_TOKEN = re.compile(r"([\w-]{2,27})\.[\w-]+\.[\w-]+", re.ASCII)


def note_refused(
    world: World,
    application_id: int,
    source: Source,
    subject: str,
    refused: Refused,
    *,
    if_unauthorized: str = AFTER_RESET,
) -> None:
    """Add a refused call to an application's request log. The last argument is a remedy."""
    error = refused.error
    details = [*permissions.names(refused.missing), *_fields(refused.more.get("errors", {}))]
    reason, remedy = refused.body["message"], error.remedy
    if refused.missing:
        remedy = _BY_NAME
    elif error is INVALID_FORM and details:
        remedy = "Correct these fields of the request."
    elif error is UNAUTHORIZED:
        remedy = if_unauthorized
    elif error is MISSING_PERMISSIONS:
        remedy = _BY_RANK
    elif refused.more.get("global"):
        reason = "The bot sent more requests in one second than all routes together allow."
    note_refusal(
        world,
        application_id,
        source,
        subject,
        reason=reason,
        remedy=remedy,
        code=error.code,
        status=error.status if source == "rest" else 0,
        details=details,
    )


def _fields(errors: Mapping[str, Any], path: tuple[str, ...] = ()) -> Iterator[str]:
    """Yield a line for each wrong field of a form, without its value."""
    for key, inner in errors.items():
        if key != "_errors":
            yield from _fields(inner, (*path, key))
            continue
        for each in inner:
            said = _QUOTED.sub("…", each["message"])
            yield f"{'.'.join(path)}: {said}" if path else said


async def application_behind(world: World, token: str) -> int | None:
    """Return the ID of the application whose bot has this token, or had it before a reset.

    Guessed tokens give None, so strangers cannot write into a request log.
    """
    who = await world.tokens.authenticate(token)
    if who is None:
        return await former_holder(world, token)
    return who.user_id if who.kind == "bot" else None


async def former_holder(world: World, token: str) -> int | None:
    """Return the ID of the application whose bot had this token until somebody ended it."""
    parts = _TOKEN.fullmatch(token.removeprefix("Bot ").strip())
    if parts is None:
        return None
    try:
        bot_id = int(base64.urlsafe_b64decode(parts[1] + "=="))
    except ValueError:
        return None
    if not 0 < bot_id <= MAX_ID or await world.applications.find(bot_id) is None:
        return None
    link = await world.directory.link(hashlib.sha256(parts[0].encode()).digest())
    return bot_id if link is not None and link.kind == KIND else None

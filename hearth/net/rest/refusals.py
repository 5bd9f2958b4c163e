"""Notes refused HTTP requests of bots in their request logs."""

import re
from contextlib import suppress

from hearth.actions.bots.answers import application_of_token
from hearth.actions.bots.refusals import application_behind, former_holder, note_refused
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.interaction_tokens import claims_of
from hearth.core.operations import ANONYMOUS, OPERATIONS
from hearth.net.rest.bodies import Request
from hearth.net.rest.oauth import bearer_of
from hearth.world.gate import call
from hearth.world.world import World

_NO_BEARER = "Use the bot's token: this route does not take the access tokens of OAuth2."

_HARMLESS = re.compile(r"\d{1,20}|@?[a-z][a-z0-9_-]{0,31}|", re.ASCII)
"""Parts of a path that are IDs or words of the API. Tokens are longer."""


async def note_request(world: World, request: Request, refused: Refused) -> None:
    """Note a refused request if it has a token of an application or of its interactions."""
    if refused.error.status in (202, 503):  # 202 asks to wait. During a 503, nothing can be stored.
        return
    for part in request.path.split("/", 6):
        if (application_id := application_of_token(world, part)) is not None:
            note_refused(world, application_id, "interaction", _subject(request), refused)
            if request.path.endswith("/callback"):
                await _note_callback(world, part)
            return
    token = request.headers.get("Authorization")
    if token is None:
        return
    find = former_holder if refused.error is UNAUTHORIZED else application_behind
    with suppress(Refused):  # The database is away.
        who = await bearer_of(world, token)
        if who is not None and who.bearer is not None:
            id, subject = who.bearer.application_id, _subject(request)
            note_refused(world, id, "rest", subject, refused, if_unauthorized=_NO_BEARER)
        elif (id := await find(world, token)) is not None:
            note_refused(world, id, "rest", _subject(request), refused)


async def _note_callback(world: World, token: str) -> None:
    """Tell the owner of an interaction that its bot has tried to answer."""
    at = {"interaction_id": claims_of(token).interaction_id, "interaction_token": token}
    with suppress(Refused):  # The interaction is over.
        await call(world, OPERATIONS["note_refused_answer"], ANONYMOUS, at)


def _subject(request: Request) -> str:
    """Return the method and path of a request, without tokens and without the query."""
    parts = request.path.split("/")
    path = "/".join(part if _HARMLESS.fullmatch(part) else "…" for part in parts)
    return f"{request.method} {path.removeprefix('/api/v10')}"

"""Notes refused HTTP requests of bots in their request logs."""

import re
from contextlib import suppress

from aiohttp import web

from hearth.actions.bots.refusals import application_behind, former_holder, note_refused
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.world.world import World

_HARMLESS = re.compile(r"\d{1,20}|@?[a-z][a-z0-9_-]{0,31}|", re.ASCII)
"""Parts of a path that are IDs or words of the API. Tokens are longer."""


async def note_request(world: World, request: web.BaseRequest, refused: Refused) -> None:
    """Note a refused request if it came from an application."""
    token = request.headers.get("Authorization")
    # 202 asks to wait, and during a 503 the log cannot be stored.
    if token is None or refused.error.status in (202, 503):
        return
    find = former_holder if refused.error is UNAUTHORIZED else application_behind
    with suppress(Refused):  # The database is away.
        application_id = await find(world, token)
        if application_id is not None:
            note_refused(world, application_id, "rest", _subject(request), refused)


def _subject(request: web.BaseRequest) -> str:
    """Return the method and path of a request, without tokens and without the query."""
    parts = request.path.split("/")
    path = "/".join(part if _HARMLESS.fullmatch(part) else "…" for part in parts)
    return f"{request.method} {path.removeprefix('/api/v10')}"

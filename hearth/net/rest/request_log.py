"""Records bots' failed HTTP requests in their request logs."""

import re
from contextlib import suppress

from aiohttp import web

from hearth.actions.bots.interactions.callbacks import record_rejected_callback
from hearth.actions.bots.interactions.responses import application_id_from_token
from hearth.actions.bots.request_log import (
    find_application_by_revoked_token,
    find_application_by_token,
    log_api_error,
)
from hearth.core.bots.interactions.tokens import parse_claims
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.operations import ANONYMOUS
from hearth.net.rest.oauth import authenticate_header
from hearth.runtime.dispatch import dispatch
from hearth.runtime.overload import is_overload_error
from hearth.runtime.runtime import Runtime

_NO_BEARER = "Use the bot's token: this route does not accept OAuth2 access tokens."

_SAFE_SEGMENT = re.compile(r"\d{1,20}|@?[a-z][a-z0-9_-]{0,31}|", re.ASCII)
"""Parts of a path that are IDs or words of the API. Tokens are longer."""


async def record_failed_request(runtime: Runtime, request: web.BaseRequest, exc: ApiError) -> None:
    """Record a rejected request if it has a token of an application or of its interactions."""
    if exc.error.status in (202, 503):  # 202 asks to wait. During a 503, nothing can be stored.
        return
    if is_overload_error(exc):  # Logging it would add to the load.
        return
    for part in request.path.split("/", 6):
        if (application_id := application_id_from_token(runtime, part)) is not None:
            log_api_error(runtime, application_id, "interaction", _subject(request), exc)
            if request.path.endswith("/callback"):
                await _record_failed_callback(runtime, part)
            return
    token = request.headers.get("Authorization")
    if token is None:
        return
    find = (
        find_application_by_revoked_token
        if exc.error is UNAUTHORIZED
        else find_application_by_token
    )
    with suppress(ApiError):  # The database is unavailable.
        caller = await authenticate_header(runtime, token)
        if caller is not None and caller.bearer is not None:
            id, subject = caller.bearer.application_id, _subject(request)
            log_api_error(runtime, id, "rest", subject, exc, if_unauthorized=_NO_BEARER)
        elif (id := await find(runtime, token)) is not None:
            log_api_error(runtime, id, "rest", _subject(request), exc)


async def _record_failed_callback(runtime: Runtime, token: str) -> None:
    """Notify the leader that the bot tried to respond to an interaction."""
    params = {"interaction_id": parse_claims(token).interaction_id, "interaction_token": token}
    with suppress(ApiError):  # The interaction has expired.
        await dispatch(runtime, record_rejected_callback, ANONYMOUS, params)


def _subject(request: web.BaseRequest) -> str:
    """Return the method and path of a request, without tokens and without the query."""
    parts = request.path.split("/")
    path = "/".join(part if _SAFE_SEGMENT.fullmatch(part) else "…" for part in parts)
    return f"{request.method} {path.removeprefix('/api/v10')}"

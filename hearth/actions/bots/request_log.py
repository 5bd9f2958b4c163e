"""The request log, which shows developers why their bot's requests failed.

Every process buffers entries, and the leader stores them.
"""

import asyncio
import base64
import hashlib
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from msgspec import Struct

from hearth.actions.bots.scopes import ApplicationScope
from hearth.actions.users.auth.revoked_sessions import REVOKED_LINK_KIND
from hearth.core import permissions
from hearth.core.bots.request_log import (
    RequestLog,
    RequestLogEntry,
    RequestSource,
    merge_log_entries,
)
from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS, UNAUTHORIZED, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

PATH = "/applications/{application_id}/request-log"

FLUSH_DELAY_S = 1.0
"""How long a process buffers an application's entries before storing them."""

MAX_TEXT_LENGTH = 300
"""Maximum length of each text in an entry."""

MAX_DETAILS = 10
"""Maximum number of invalid fields or missing permissions listed per entry."""

REVOKED_TOKEN_HINT = (
    "The bot uses a token that was reset or revoked. Give it the current token,"  # noqa: S105
    " or reset the token again."
)

_ROLE_HIERARCHY_HINT = (
    "Check the bot's permissions, and move its role above the role or member that it changes."
    " A bot can grant only permissions that it has."
)
_MISSING_PERMISSION_HINT = (
    "Give the bot's role these permissions, and check the permissions of the channel."
)

_QUOTED = re.compile(r'".*"', re.DOTALL)
"""The value echoed in a validation error, which may be user content."""

_TOKEN = re.compile(r"([\w-]{2,27})\.[\w-]+\.[\w-]+", re.ASCII)


class RequestLogBatch(Struct):
    """The entries that one process has buffered."""

    refusals: tuple[RequestLogEntry, ...]


def log_failure(
    runtime: Runtime,
    application_id: int,
    source: RequestSource,
    subject: str,
    *,
    reason: str,
    remedy: str,
    code: int = 0,
    status: int = 0,
    details: Sequence[str] = (),
) -> None:
    """Add an entry to an application's request log. Works in any process and does not block.

    A bot's ID is also its application ID. See `RequestLogEntry` for the arguments. Never pass
    tokens or user content.
    """
    entry = RequestLogEntry(
        source=source,
        subject=_sanitize(subject),
        reason=_sanitize(reason),
        remedy=remedy,
        code=code,
        status=status,
        details=tuple(map(_sanitize, details[:MAX_DETAILS])),
        at_ms=runtime.wall_ms(),
    )
    pending = runtime.applications.pending_log_entries
    if application_id not in pending:
        asyncio.get_running_loop().call_later(FLUSH_DELAY_S, _start_flush, runtime, application_id)
    pending[application_id] = merge_log_entries([entry, *pending.get(application_id, ())])


def log_api_error(
    runtime: Runtime,
    application_id: int,
    source: RequestSource,
    subject: str,
    exc: ApiError,
    *,
    if_unauthorized: str = REVOKED_TOKEN_HINT,
) -> None:
    """Log a rejected request. `if_unauthorized` is the remedy to show for a 401."""
    error = exc.error
    details = [
        *permissions.permission_names(exc.missing_permissions),
        *_format_field_errors(exc.extra.get("errors", {})),
    ]
    reason, remedy = exc.body["message"], error.remedy
    if exc.missing_permissions:
        remedy = _MISSING_PERMISSION_HINT
    elif error is INVALID_FORM and details:
        remedy = "Correct these fields of the request."
    elif error is UNAUTHORIZED:
        remedy = if_unauthorized
    elif error is MISSING_PERMISSIONS:
        remedy = _ROLE_HIERARCHY_HINT
    elif exc.extra.get("global"):
        reason = "The bot sent more requests in one second than all routes together allow."
    log_failure(
        runtime,
        application_id,
        source,
        subject,
        reason=reason,
        remedy=remedy,
        code=error.code,
        status=error.status if source == "rest" else 0,
        details=details,
    )


def _format_field_errors(errors: Mapping[str, Any], path: tuple[str, ...] = ()) -> Iterator[str]:
    """Yield one line per invalid field, without the submitted value."""
    for key, inner in errors.items():
        if key != "_errors":
            yield from _format_field_errors(inner, (*path, key))
            continue
        for error in inner:
            message = _QUOTED.sub("…", error["message"])
            yield f"{'.'.join(path)}: {message}" if path else message


def _sanitize(text: str) -> str:
    """Truncate text and replace characters that a database could reject."""
    return text[:MAX_TEXT_LENGTH].encode(errors="replace").decode().replace("\0", "?")


# On a crash: docs/develop/side-effects.md lists the exception.
def _start_flush(runtime: Runtime, application_id: int) -> None:
    with suppress(RuntimeError):  # The process is stopping.
        runtime.tasks.start(_flush(runtime, application_id), name="request-log")


# On a crash: docs/develop/side-effects.md lists the exception.
async def _flush(runtime: Runtime, application_id: int) -> None:
    """Store this process's buffered entries for an application, or drop them if storage fails."""
    entries = runtime.applications.pending_log_entries.pop(application_id, ())
    if entries:
        with suppress(ApiError):
            params = {"user_id": application_id}
            await dispatch(runtime, append_request_log, SYSTEM, params, RequestLogBatch(entries))


@operation(name="store_refusals", lock="call")
async def append_request_log(scope: SystemUserScope, body: RequestLogBatch) -> None:
    """Append entries to a request log, under the bot's aggregate lock."""
    runtime, application_id = scope.runtime, int(scope.params["user_id"])
    log = await runtime.metadata.get_request_log(application_id)
    entries = merge_log_entries([*body.refusals, *(log.refusals if log else ())])
    await runtime.write([RequestLog(application_id=application_id, refusals=entries)])


@operation("GET", PATH, extension=True)
async def get_request_log(scope: ApplicationScope, application_id: int) -> list[RequestLogEntry]:
    """List an application's last 100 failed requests, newest first."""
    log = await scope.runtime.metadata.get_request_log(application_id)
    pending = scope.runtime.applications.pending_log_entries.get(application_id, ())
    return list(merge_log_entries([*pending, *(log.refusals if log else ())]))


@operation("DELETE", PATH, lock="call", extension=True)
async def clear_request_log(scope: ApplicationScope, application_id: int) -> None:
    """Clear an application's request log."""
    scope.runtime.applications.pending_log_entries.pop(application_id, None)
    await scope.runtime.write([], [RequestLog(application_id=application_id)])


async def find_application_by_token(runtime: Runtime, token: str) -> int | None:
    """Return the application ID for a current or revoked bot token.

    Guessed tokens return None, so outsiders cannot write to a request log.
    """
    caller = await runtime.tokens.authenticate(token)
    if caller is None:
        return await find_application_by_revoked_token(runtime, token)
    return caller.user_id if caller.kind == "bot" else None


async def find_application_by_revoked_token(runtime: Runtime, token: str) -> int | None:
    """Return the application ID for a bot token that has been revoked."""
    parts = _TOKEN.fullmatch(token.removeprefix("Bot ").strip())
    if parts is None:
        return None
    try:
        bot_id = int(base64.urlsafe_b64decode(parts[1] + "=="))
    except ValueError:
        return None
    if not 0 < bot_id <= MAX_ID or await runtime.applications.find(bot_id) is None:
        return None
    link = await runtime.metadata.one_time_link(hashlib.sha256(parts[0].encode()).digest())
    return bot_id if link is not None and link.kind == REVOKED_LINK_KIND else None

"""The security history: logins, and changes to the ways into an account."""

from hearth.actions.users.auth.tickets import require_active_session
from hearth.core.ids import MAX_ID, first_id
from hearth.core.operations import operation
from hearth.core.serialization import timestamp
from hearth.core.users.auth.security import (
    HISTORY_TTL_MS,
    TAKE_BACK_MS,
    SecurityEvent,
    SecurityEventObject,
    SecurityEventType,
    SecurityHistoryObject,
    SecurityHistoryQuery,
    security_event_object,
)
from hearth.core.users.events import SecurityEventCreate
from hearth.core.users.models import Application
from hearth.core.users.user_agents import identify_client
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, Scope

PRUNE_BATCH = 500

_ALERTS: frozenset[SecurityEventType] = frozenset(
    {
        "passkey_added",
        "identity_added",
        "email_changed",
        "email_removed",
        "username_changed",
        "second_factor_disabled",
        "backup_codes_created",
        "recovery_key_created",
        "dm_key_created",
        "dm_key_replaced",
        "app_authorized",
        "bot_token_reset",
        "app_secret_reset",
        "app_changed",
        "app_url_added",
        "guild_transferred",
        "guild_deleted",
        "operator_action",
    }
)
"""New ways in. The other changes either remove one, or log the other devices out."""


async def build_security_event(
    scope: Scope,
    type: SecurityEventType,
    detail: str | None = None,
    *,
    user_id: int = 0,
    target_id: int | None = None,
    is_quiet: bool = False,
) -> SecurityEventCreate:
    """Describe a change that a request makes. Publish the result, and store its `row`.

    `user_id` defaults to the user of the scope's aggregate.
    """
    runtime = scope.runtime
    user_id = user_id or scope.aggregate.id
    login = scope.caller.token or bytes.fromhex(str(scope.params.get("login", "")))
    token = await runtime.metadata.token(login) if login else None
    # A copied token is only told apart by the client that sends it.
    agent, properties = (str(scope.params.get(name, "")) for name in ("agent", "properties"))
    os, platform = identify_client(agent, properties)
    if token is not None and not (os or platform):
        os, platform = token.os, token.platform
    row = SecurityEvent(
        id=runtime.make_id(),
        user_id=user_id,
        type=type,
        detail=detail,
        target_id=target_id,
        session_id=None if token is None else token.session,
        os=os,
        platform=platform,
        alert=type in _ALERTS and not is_quiet,
    )
    return SecurityEventCreate(row, login)


async def build_application_event(
    scope: Scope, type: SecurityEventType, application: Application, *, is_quiet: bool = False
) -> SecurityEventCreate:
    """Describe a change to an application's credentials, for its owner's history."""
    return await build_security_event(
        scope,
        type,
        application.name,
        user_id=application.owner_id,
        target_id=application.bot_id,
        is_quiet=is_quiet,
    )


async def is_recorded_today(runtime: Runtime, row: SecurityEvent) -> bool:
    """Return whether a session has done the same in the last day. Repeats would bury the rest."""
    after = first_id(runtime.wall_ms() - 86_400_000)
    earlier = await runtime.metadata.security_changes(row.user_id, [row.type], after)
    return any(
        (each.target_id, each.session_id) == (row.target_id, row.session_id) for each in earlier
    )


def client_params(scope: Scope, user_id: int) -> dict[str, int | str]:
    """Return the parameters with which an internal operation can describe the caller's request."""
    names = ("agent", "properties", "language")
    params = {name: str(scope.params.get(name, "")) for name in names}
    return {"user_id": user_id, "login": scope.caller.token.hex(), **params}


async def load_history(
    runtime: Runtime, user_id: int, before: int | None, limit: int, session_id: int | None = None
) -> list[SecurityEventObject]:
    """Return a page of a user's history, newest first."""
    rows = await runtime.metadata.security_events(user_id, before or MAX_ID, limit)
    return [security_event_object(row, session_id) for row in rows]


@operation("GET", "/users/@me/security/history", extension=True)
async def get_security_history(
    scope: HumanScope, query: SecurityHistoryQuery
) -> SecurityHistoryObject:
    """Return the caller's logins and changes to their login methods of the last 90 days."""
    token = await require_active_session(scope)
    events = await load_history(
        scope.runtime, token.user_id, query.before, query.limit, token.session
    )
    return SecurityHistoryObject(events=events, session_started_at=timestamp(token.created_at_ms))


async def prune_security_history(runtime: Runtime) -> None:
    """Delete old events, and the replaced addresses whose links have expired."""
    metadata, now_ms = runtime.metadata, runtime.expiry_clock.now_ms()
    if addresses := await metadata.old_former_addresses(first_id(now_ms - TAKE_BACK_MS)):
        await runtime.write([], addresses)
    before = first_id(now_ms - HISTORY_TTL_MS)
    while events := await metadata.old_security_events(before, PRUNE_BATCH):
        await runtime.write([], events)
        await runtime.load.yield_if_due(low_priority=True)

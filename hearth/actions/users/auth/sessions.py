"""Listing and revoking login sessions (discord-userdoccers)."""

import logging

from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.revocation import plan_revocation
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.actions.users.last_seen import flush_last_seen
from hearth.core.errors import invalid_form
from hearth.core.ids import first_id
from hearth.core.operations import operation
from hearth.core.ports.errors import ConflictError, StorageError
from hearth.core.users.auth.access import Trigger
from hearth.core.users.auth.models import (
    AuthSessionsLogout,
    AuthSessionsObject,
    TokenUse,
    auth_session_object,
)
from hearth.core.users.models import Token
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

logger = logging.getLogger(__name__)

TOKEN_USE_FLUSH_INTERVAL_S = 600.0

NEW_SESSION_MS = 3_600_000


@operation("GET", "/auth/sessions", extension=True)
async def list_auth_sessions(scope: HumanScope) -> AuthSessionsObject:
    """Return the caller's login sessions, most recently used first."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    last_used = await runtime.metadata.token_uses(caller_id)
    rendered = [
        auth_session_object(
            token,
            session_id_hash(token.hash),
            runtime.wall_ms()
            if token.hash in runtime.tokens.used or token.hash == scope.caller.token
            else last_used.get(token.hash, token.created_at_ms),
        )
        for token in await runtime.metadata.user_tokens(caller_id)
    ]
    rendered.sort(key=lambda session: session.approx_last_used_time, reverse=True)
    return AuthSessionsObject(user_sessions=rendered)


@operation("POST", "/auth/sessions/logout", lock="call", per_session=True, extension=True)
async def logout_auth_sessions(scope: HumanScope, body: AuthSessionsLogout) -> None:
    """End some of the caller's login sessions and close their connections.

    With `password`, those devices also erase their drafts, and with `erase_dm_key` their key for
    encrypted DMs. Without it, a session can log out devices that have just logged in only once an
    hour.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if body.password:
        await reauthenticate(scope, body.password)
    requested = {*body.session_id_hashes}
    tokens = await runtime.metadata.user_tokens(caller_id)
    revoked = [token for token in tokens if session_id_hash(token.hash) in requested]
    if len(revoked) < len(requested):
        revoked_hashes = {session_id_hash(item.hash) for item in revoked}
        raise invalid_form(
            *(
                (("session_id_hashes", i), "INVALID_SESSION", "There is no such session.")
                for i, item in enumerate(body.session_id_hashes)
                if item not in revoked_hashes
            )
        )
    is_proven = bool(body.password)
    if all(token.hash == scope.caller.token for token in revoked):
        plan = await plan_revocation(scope, Trigger.LOGOUT, is_proven=is_proven)
    else:
        if not is_proven and await _is_chasing_logins(scope, tokens, revoked):
            raise invalid_form((("password",), "BASE_TYPE_REQUIRED", "This field is required"))
        plan = await plan_revocation(
            scope,
            Trigger.DEVICE_LOGOUT,
            sessions=revoked,
            is_proven=is_proven,
            erases_dm_key=body.erase_dm_key,
        )
        plan.record(await build_security_event(scope, "logout_others"))
    await plan.commit()


async def _is_chasing_logins(scope: HumanScope, tokens: list[Token], revoked: list[Token]) -> bool:
    """Return whether a stolen token may be logging out the owner each time that they come back."""
    runtime = scope.runtime
    own = next((token.session for token in tokens if token.hash == scope.caller.token), 0)
    since = first_id(runtime.wall_ms() - NEW_SESSION_MS)
    if all(token.session <= max(own, since) for token in revoked):
        return False
    earlier = await runtime.metadata.security_changes(
        scope.caller.user_id, ["logout_others"], since
    )
    return any(event.session_id == own for event in earlier)


@operation("POST", "/auth/logout", lock="call", extension=True)
async def logout(scope: HumanScope) -> None:
    """Revoke the caller's token and close its gateway sessions."""
    plan = await plan_revocation(scope, Trigger.LOGOUT, is_proven=False)
    await plan.commit()


async def flush_token_uses(runtime: Runtime) -> None:
    """Persist token usage and last-seen dates. Call this periodically and at shutdown."""
    await flush_last_seen(runtime)
    used, runtime.tokens.used = runtime.tokens.used, set()
    now = runtime.wall_ms()
    try:
        await runtime.metadata.commit(
            [TokenUse(hash=token_hash, used_at_ms=now) for token_hash in used], []
        )
    except ConflictError:
        # A token was revoked meanwhile. The others will be used again soon.
        logger.debug("session activity not saved count=%d", len(used))
    except StorageError as error:
        logger.warning("%s, session activity lost=%d", error.reason, len(used))

"""Listing and revoking login sessions (discord-userdoccers)."""

import base64
import hashlib
import logging
from collections.abc import Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.registration import links_created_by
from hearth.actions.users.auth.revoked_sessions import revocation_rows
from hearth.actions.users.auth.tokens import make_token
from hearth.actions.users.last_seen import flush_last_seen
from hearth.core.commits import Entity
from hearth.core.errors import invalid_form
from hearth.core.events.base import Event
from hearth.core.operations import operation
from hearth.core.ports.errors import ConflictError, StorageError
from hearth.core.users.auth.models import (
    AuthSessionsLogout,
    AuthSessionsObject,
    TokenUse,
    auth_session_object,
)
from hearth.core.users.events import AuthSessionChange
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, UserScope

logger = logging.getLogger(__name__)

TOKEN_USE_FLUSH_INTERVAL_S = 600.0


def session_id_hash(token_hash: bytes) -> str:
    """Return the public ID of a session, which reveals nothing about its token."""
    digest = hashlib.sha256(b"auth session" + token_hash).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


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


@operation("POST", "/auth/sessions/logout", commits=True, extension=True)
async def logout_auth_sessions(scope: HumanScope, body: AuthSessionsLogout) -> None:
    """End some of the caller's login sessions and close their connections."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if body.password is not UNSET and body.password is not None:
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
    ends_others = any(item.hash != scope.caller.token for item in revoked)
    links = await links_created_by(runtime, caller_id) if ends_others else []
    trusted = {token.hash: token.hash for token in tokens if token not in revoked}
    held, events = await hold_scheduled(runtime, caller_id, trusted) if ends_others else ((), ())
    await runtime.commit(
        scope.aggregate, [], [*revoked, *links], events, [*revocation_rows(runtime, revoked), *held]
    )


async def rotate_token(
    scope: UserScope,
    *,
    save: Sequence[Entity] = (),
    store_only: Sequence[Entity] = (),
    delete: Sequence[Entity] = (),
    events: Sequence[Event] = (),
) -> str:
    """Save a change, revoke all tokens and console links of the caller, and return a new token.

    The caller's own gateway sessions continue with the new token. The caller must hold the lock of
    its aggregate.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    old = await runtime.metadata.user_tokens(caller_id)
    text, new = make_token(runtime, caller_id, scope)
    current = next((row for row in old if row.hash == scope.caller.token), None)
    if current is not None:
        new = replace(new, os=current.os, platform=current.platform, address=current.address)
    # Deleting a token deletes its devices. Those of the caller continue with the new token.
    devices = [
        replace(row, login=new.hash)
        for row in await runtime.metadata.list_devices(caller_id)
        if row.login == scope.caller.token
    ]
    changed = AuthSessionChange(caller_id, scope.caller.token, new.hash, session_id_hash(new.hash))
    others = revocation_rows(runtime, [row for row in old if row is not current])
    held, updates = await hold_scheduled(runtime, caller_id, {scope.caller.token: new.hash})
    store_only = [*store_only, new, *devices, *others, *held]
    links = await links_created_by(runtime, caller_id)
    await runtime.commit(
        scope.aggregate, save, [*delete, *old, *links], [changed, *events, *updates], store_only
    )
    return text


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

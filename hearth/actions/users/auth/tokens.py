"""Issuing session tokens to enabled accounts."""

import base64
import hashlib
import secrets
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.encryption import keyed_hash
from hearth.core.errors import ACCOUNT_DISABLED, SSO_REQUIRED, ApiError
from hearth.core.outbox import OutboxEntry
from hearth.core.users.auth.models import ACTIVE, DISABLED
from hearth.core.users.auth.security import LoginMethod, SecurityEvent
from hearth.core.users.events import SecurityEventCreate
from hearth.core.users.models import Token, User
from hearth.core.users.user_agents import identify_client
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope


async def issue_token(
    runtime: Runtime,
    user: User,
    method: LoginMethod,
    scope: Scope | None = None,
    entries: Sequence[OutboxEntry] = (),
    *,
    is_local: bool = True,
    method_id: int = 0,
) -> str:
    """Create and store a token, unless the account is disabled.

    A login `is_local` unless a provider or the CLI vouches for the user.
    """
    if is_local:
        require_local_logins(runtime)
    await require_enabled(runtime, user.id)
    text, row = make_token(runtime, user.id, scope)
    if user.bot:
        await runtime.save([row], store_only=entries)
    else:
        await save_session(runtime, replace(row, method_id=method_id), method, entries)
    return text


# On a crash: only state in memory is lost.
async def save_session(
    runtime: Runtime,
    token: Token,
    method: LoginMethod,
    store_only: Sequence[Entity] = (),
    *,
    approver: Token | None = None,
) -> None:
    """Store a user's new session, record the login, and announce it on their other devices.

    The login's `approver` shows no warning. It still gets the push, because a copy of its token
    may have approved.
    """
    is_signup = method == "signup"
    event_id = runtime.make_id()
    token = replace(token, session_id=token.user_id if is_signup else event_id)
    login = SecurityEvent(
        id=event_id,
        user_id=token.user_id,
        type="login",
        detail=method,
        target_id=None if approver is None else approver.session,
        session_id=token.session_id,
        os=token.os,
        platform=token.platform,
        alert=not is_signup,
    )
    await runtime.save([token], store_only=[login, *store_only])
    if not is_signup:
        runtime.notify_user(SecurityEventCreate(login, token.hash))


def session_id_hash(token_hash: bytes) -> str:
    """Return the public ID of a session, which reveals nothing about its token."""
    digest = hashlib.sha256(b"auth session" + token_hash).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


def format_token(user_id: int, wall: float, random: str) -> str:
    """Return a token in the format that client libraries parse: user ID, time and random part."""
    owner = base64.urlsafe_b64encode(str(user_id).encode()).rstrip(b"=").decode()
    time = base64.urlsafe_b64encode(int(wall).to_bytes(5, "big")).rstrip(b"=")
    return f"{owner}.{time.decode()}.{random}"


def make_token(runtime: Runtime, user_id: int, scope: Scope | None = None) -> tuple[str, Token]:
    """Return a new token and its row, which holds only a hash and details about the client."""
    text = format_token(user_id, runtime.clock.wall(), secrets.token_urlsafe(32))
    os = platform = address = None
    if scope is not None:
        os, platform = identify_client(
            request_info(scope, "agent"), request_info(scope, "properties")
        )
        address = hash_ip_address(runtime, request_info(scope, "address"))
    digest = hashlib.sha256(text.encode()).digest()
    row = Token(
        hash=digest,
        user_id=user_id,
        created_at_ms=runtime.wall_ms(),
        os=os,
        platform=platform,
        address=address,
    )
    return text, row


def require_local_logins(runtime: Runtime) -> None:
    """Raise if only SSO is allowed. Call this before a local login changes or reveals anything."""
    if runtime.settings.sso_only:
        raise ApiError(SSO_REQUIRED)


async def require_enabled(runtime: Runtime, user_id: int, *, undelete: bool = False) -> None:
    """Reject a disabled account. `undelete` allows one that the user disabled themselves."""
    account = await runtime.metadata.account(user_id)
    state = ACTIVE if account is None else account.disabled
    if state != ACTIVE and any(row.locked for row in await runtime.metadata.identities(user_id)):
        raise ApiError(SSO_REQUIRED)
    if state != ACTIVE and not (state == DISABLED and undelete):
        raise ApiError(ACCOUNT_DISABLED)


async def reenable_account(runtime: Runtime, user_id: int) -> None:
    """Enable an account that the user disabled themselves."""
    account = await runtime.metadata.account(user_id)
    if account is not None and account.disabled == DISABLED:
        await runtime.save([replace(account, disabled=ACTIVE)])


def request_info(scope: Scope, name: str) -> str:
    """Return the request's `address`, `agent` or `properties`, or an empty string."""
    return str(scope.params.get(name, ""))


def hash_ip_address(runtime: Runtime, address: str) -> bytes | None:
    """Return a keyed hash that recognizes an IP address without storing it."""
    return keyed_hash(runtime.settings.key, "address", address.encode())[:16] if address else None

"""Tickets: encrypted state that the client holds between two calls, so workers stay stateless."""

import hashlib
from typing import TypeVar

import msgspec

from hearth.core.encryption import unseal_ticket
from hearth.core.errors import UNAUTHORIZED, ApiError, invalid_form
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert
from hearth.core.users.auth.login_methods import ProofObject
from hearth.core.users.auth.models import OneTimeLink
from hearth.core.users.models import Token
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope

PROOF_TTL_S = 300
"""How long a proof can replace the password."""

MAX_TICKET_TTL_S = 3600
"""The longest lifetime of any ticket."""

SPENT_LINK_KIND = "spent ticket"
"""Used tickets are stored as link rows of this kind."""

T = TypeVar("T")


def issue(runtime: Runtime, purpose: str, value: object, seconds: int) -> str:
    """Return a ticket that holds `value` and is valid only for `purpose`."""
    assert seconds <= MAX_TICKET_TTL_S
    payload = msgspec.msgpack.encode((int(runtime.clock.wall()) + seconds, value))
    return runtime.seal_ticket(purpose, payload)


def read(runtime: Runtime, purpose: str, text: str, kind: type[T]) -> T | None:
    """Return a ticket's value, or None if the ticket is invalid or has expired."""
    payload = unseal_ticket(runtime.settings.key, purpose, text)
    if payload is None:
        return None
    expires_at, value = msgspec.msgpack.decode(payload)
    if runtime.has_expired(expires_at * 1000, MAX_TICKET_TTL_S):
        return None
    return msgspec.convert(value, kind)


def redeem(runtime: Runtime, purpose: str, text: str, kind: type[T]) -> T:
    """Return a ticket's value, or raise 50035."""
    value = read(runtime, purpose, text, kind)
    if value is None:
        raise invalid_ticket_error()
    return value


async def require_unspent(runtime: Runtime, name: str, seconds: int) -> OneTimeLink:
    """Return the row that marks a ticket as used, or raise 50035 if that row is stored.

    `name` is a random part of the ticket's value, and `seconds` is its lifetime.
    """
    hash = hashlib.sha256(f"{SPENT_LINK_KIND} {name}".encode()).digest()
    if await runtime.metadata.one_time_link(hash) is not None:
        raise invalid_ticket_error()
    expires_at = (
        runtime.wall_ms() + 2 * seconds * 1000
    )  # Outlive the ticket, to allow for clock skew.
    return OneTimeLink(hash=hash, kind=SPENT_LINK_KIND, user_id=None, expires_at_ms=expires_at)


async def spend(runtime: Runtime, name: str, seconds: int) -> None:
    """Mark a ticket as used, or raise 50035 if it is."""
    marker = await require_unspent(runtime, name, seconds)
    try:
        await runtime.write([Insert(marker)])
    except ConflictError:
        raise invalid_ticket_error() from None


async def prune_spent_tickets(runtime: Runtime) -> None:
    """Forget the used tickets that have expired."""
    spent, now_ms = (
        await runtime.metadata.one_time_links(SPENT_LINK_KIND),
        runtime.expiry_clock.now_ms(),
    )
    if expired := [link for link in spent if link.expires_at_ms < now_ms]:
        await runtime.write([], expired)


def invalid_ticket_error() -> ApiError:
    """Return the error for a ticket."""
    message = "The ticket has expired, was used, or belongs to another request. Start over."
    return invalid_form((("ticket",), "INVALID_TICKET", message))


def session_purpose(scope: Scope, purpose: str, token: bytes = b"") -> str:
    """Return a `purpose` whose tickets only the caller's token can redeem, or else `token`."""
    return f"{purpose} {scope.caller.user_id} {(token or scope.caller.token).hex()}"


async def require_active_session(scope: Scope) -> Token:
    """Return the caller's token. Raise 401 if the session has ended while the call waited.

    The tickets of a session end with it. Otherwise a waiting call could undo a recovery.
    """
    token = await scope.runtime.metadata.token(scope.caller.token)
    if token is None:
        raise ApiError(UNAUTHORIZED)
    return token


def issue_proof(scope: Scope, token: bytes = b"", *, method_id: int = 0) -> ProofObject:
    """Return a proof for a caller who has just shown that the account is theirs."""
    proof = issue(scope.runtime, session_purpose(scope, "proof", token), True, PROOF_TTL_S)
    method = str(method_id) if method_id else msgspec.UNSET
    return ProofObject(proof=proof, expires_in=PROOF_TTL_S, method_id=method)


def is_valid_proof(scope: Scope, text: str) -> bool:
    """Return whether a string is a valid proof of the caller's session."""
    return read(scope.runtime, session_purpose(scope, "proof"), text, bool) is True

"""Logging in.

A login has up to three steps:

1. First factor: a password, a passkey or an SSO provider identifies the user.
2. Second factor: if the account has one, the client gets a ticket and redeems it with a code.
3. Session: the server issues a token.

A login holds no lock while it hashes or waits for a code, so a password reset can overtake it. To
detect that, the first step records a fingerprint of the user's credentials, and the later steps
fail if it has changed.
"""

import hashlib
from contextlib import suppress
from functools import partial
from typing import NamedTuple, cast

from msgspec.structs import replace

from hearth.actions.users.auth.attempts import LoginAttempt, begin_attempt
from hearth.actions.users.auth.mfa_codes import take_code
from hearth.actions.users.auth.passwords import hash_password, match_credential, verify_password
from hearth.actions.users.auth.security_emails import login_facts, new_device_steps
from hearth.actions.users.auth.tickets import is_valid_proof, require_active_session
from hearth.actions.users.auth.tokens import (
    issue_token,
    reenable_account,
    require_enabled,
    require_local_logins,
)
from hearth.actions.users.email_addresses import user_by_email
from hearth.core.encryption import unseal_ticket
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_MFA_TICKET,
    UNAUTHORIZED,
    ApiError,
    invalid_form,
    invalid_login,
)
from hearth.core.operations import SYSTEM, operation
from hearth.core.users.auth.login_methods import Passkey, SsoIdentity
from hearth.core.users.auth.models import (
    MfaCodeSubmission,
    MfaLogin,
    MfaLoginObject,
    NewLogin,
    PasswordRehash,
    normalize_password,
)
from hearth.core.users.auth.security import LoginMethod
from hearth.core.users.models import Credential, LoginForm, LoginObject, LoginSettings, Token, User
from hearth.core.users.usernames import parse_username
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.languages import load_locale
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params, PublicScope, Scope, SystemUserScope
from hearth.util.outside_lock import outside_lock

MFA_TICKET_TTL_S = 300


class FirstFactor(NamedTuple):
    """How a user was identified, and the fingerprint of their credentials at that time."""

    fingerprint: str
    method: LoginMethod = "password"
    method_id: int = 0


# First factor


async def _find_user(runtime: Runtime, login: str) -> User | None:
    name = parse_username(login)
    user = await runtime.metadata.user_by_name(name)
    return await user_by_email(runtime, login) if user is None and "@" in name else user


async def _named_user_id(runtime: Runtime, params: Params, body: LoginForm) -> int | None:
    user = await _find_user(runtime, body.login)
    return None if user is None else user.id


@operation("POST", "/auth/login", runs_on=_named_user_id, extension=True)
async def login(scope: PublicScope, body: LoginForm) -> LoginObject:
    """Log in with a password. Returns a token, or a ticket if a second factor is required.

    `login` is a username, or a verified email address that no other account shares.
    """
    runtime = scope.runtime
    require_local_logins(runtime)
    user = await _find_user(runtime, body.login)

    # Unknown names are throttled and hashed too, so that responses do not reveal accounts.
    if user is None:
        attempt = await begin_attempt(scope, parse_username(body.login), None)
        credential = None
    else:
        attempt = await begin_attempt(scope, user.username, user.id)
        credential = await runtime.metadata.credential(user.id)
    password = await match_credential(body.password, credential)
    if user is None or credential is None or password is None:
        raise invalid_login()

    if password != normalize_password(password):
        credential = await _rehash_password(runtime, credential, password)
    first = FirstFactor(await _credentials_fingerprint(runtime, credential))
    return await _complete_first_factor(scope, user, first, attempt, undelete=body.undelete)


async def complete_passwordless_login(
    scope: Scope, method: Passkey | SsoIdentity, attempt: LoginAttempt, *, undelete: bool
) -> LoginObject:
    """Continue a login after a passkey or an SSO provider has identified the user."""
    runtime = scope.runtime
    users = await runtime.metadata.users([method.user_id])
    credential = await runtime.metadata.credential(method.user_id)
    if not users or credential is None:  # The account is being deleted.
        raise ApiError(ACCOUNT_DISABLED)
    fingerprint = await _credentials_fingerprint(runtime, credential, method.id)
    first = FirstFactor(fingerprint, "passkey" if isinstance(method, Passkey) else "sso", method.id)
    return await _complete_first_factor(scope, users[0], first, attempt, undelete=undelete)


async def _complete_first_factor(
    scope: Scope, user: User, first: FirstFactor, attempt: LoginAttempt, *, undelete: bool
) -> LoginObject:
    """Return a token or a second-factor ticket. Every login method ends up here."""
    runtime = scope.runtime
    if first.method != "sso":
        require_local_logins(runtime)
    await require_enabled(runtime, user.id, undelete=undelete)
    factor = await runtime.metadata.second_factor(user.id)
    await attempt.succeed()
    if factor is not None:
        return LoginObject(
            user_id=str(user.id),
            mfa=True,
            totp=True,
            backup=True,
            sms=False,
            webauthn=None,
            ticket=_issue_mfa_ticket(runtime, user.id, first, undelete=undelete),
        )
    if undelete:
        await reenable_account(runtime, user.id)
    token = await _begin_session(scope, user, first)
    return LoginObject(
        user_id=str(user.id), token=token, user_settings=await _login_settings(runtime, user.id)
    )


async def _rehash_password(runtime: Runtime, credential: Credential, password: str) -> Credential:
    """Upgrade the hash of an unnormalized password. Return the credential that was verified."""
    user_id = credential.user_id
    with suppress(ApiError):  # A full disk or a busy server must not prevent the login.
        new_hash = await hash_password(password)
        rehash = PasswordRehash(before=credential.password_hash, after=new_hash)
        params = {"user_id": user_id}
        await dispatch(runtime, renew_password_hash, SYSTEM, params, rehash)
        stored = await runtime.metadata.credential(user_id)
        # If the password changed concurrently, this login has not verified the stored one.
        if stored is not None and stored.password_hash == new_hash:
            return stored
    return credential


@operation(lock="call")
async def renew_password_hash(scope: SystemUserScope, body: PasswordRehash) -> None:
    """Replace a password hash, unless the password has changed since it was read."""
    user_id = int(scope.params["user_id"])
    credential = await scope.runtime.metadata.credential(user_id)
    if credential is not None and credential.password_hash == body.before:
        await scope.runtime.write([replace(credential, password_hash=body.after)])


# Second factor


async def _ticket_user_id(runtime: Runtime, params: Params, body: MfaLogin) -> int | None:
    payload = unseal_ticket(runtime.settings.key, "login", body.ticket)
    return None if payload is None else int(payload.split()[0])


@operation("POST", "/auth/mfa/totp", runs_on=_ticket_user_id, extension=True)
async def login_with_totp(scope: PublicScope, body: MfaLogin) -> MfaLoginObject:
    """Complete a login with a code from an authenticator app."""
    return await _complete_second_factor(scope, body, recovery=False)


@operation("POST", "/auth/mfa/backup", runs_on=_ticket_user_id, extension=True)
async def login_with_backup_code(scope: PublicScope, body: MfaLogin) -> MfaLoginObject:
    """Complete a login with a single-use backup code."""
    return await _complete_second_factor(scope, body, recovery=True)


# On a crash: the effect is that of a lost response.
async def _complete_second_factor(
    scope: PublicScope, body: MfaLogin, *, recovery: bool
) -> MfaLoginObject:
    runtime = scope.runtime
    user, first, undelete = await _redeem_mfa_ticket(runtime, body.ticket)
    await require_enabled(runtime, user.id, undelete=undelete)

    attempt = await begin_attempt(scope, f"mfa {user.id}", user.id)
    submission = MfaCodeSubmission(body.code, recovery=recovery, totp=not recovery)
    await dispatch(runtime, take_code, SYSTEM, {"user_id": user.id}, submission)
    await attempt.succeed()

    if undelete:
        await reenable_account(runtime, user.id)
    token = await _begin_session(scope, user, first)
    settings = await _login_settings(runtime, user.id)
    return MfaLoginObject(user_id=str(user.id), token=token, user_settings=settings)


def _issue_mfa_ticket(runtime: Runtime, user_id: int, first: FirstFactor, *, undelete: bool) -> str:
    """Return an encrypted proof of the first factor, which any worker can redeem."""
    expires_at = int(runtime.clock.wall()) + MFA_TICKET_TTL_S
    payload = f"{user_id} {expires_at} {int(undelete)} {':'.join(map(str, first))}".encode()
    return runtime.seal_ticket("login", payload)


async def _redeem_mfa_ticket(runtime: Runtime, ticket: str) -> tuple[User, FirstFactor, bool]:
    """Validate a ticket, and return its user, first factor and `undelete` flag."""
    payload = unseal_ticket(runtime.settings.key, "login", ticket)
    if payload is None:
        raise ApiError(INVALID_MFA_TICKET)
    user_id, expires_at, undelete, first_text = payload.decode().split()
    fingerprint, method, method_id = first_text.split(":")
    credential = await runtime.metadata.credential(int(user_id))
    users = await runtime.metadata.users([int(user_id)])
    if (
        not users
        or credential is None
        or runtime.has_expired(int(expires_at) * 1000, MFA_TICKET_TTL_S)
        or await _credentials_fingerprint(runtime, credential) != fingerprint
    ):
        raise ApiError(INVALID_MFA_TICKET)
    first = FirstFactor(fingerprint, cast("LoginMethod", method), int(method_id))
    return users[0], first, undelete == "1"


# Session


# On a crash: the effect is that of a lost response.
async def _begin_session(scope: Scope, user: User, first: FirstFactor) -> str:
    """Issue a token, unless the user's credentials have changed since the first factor."""
    runtime = scope.runtime
    steps = new_device_steps(runtime, user.id, login_facts(scope))
    async with follow_up(scope, *steps, background=True) as entries:
        # The first factor has checked the login method.
        token = await issue_token(
            runtime, user, first.method, scope, entries, is_local=False, method_id=first.method_id
        )
        session = NewLogin(token=hashlib.sha256(token.encode()).digest(), mark=first.fingerprint)
        await dispatch(runtime, confirm_login, SYSTEM, {"user_id": user.id}, session)
    return token


@operation(lock="call")
async def confirm_login(scope: SystemUserScope, body: NewLogin) -> None:
    """Revoke a new token if the user's credentials changed during the login.

    Credential changes take the same lock, so either the change sees the token or this check sees
    the change.
    """
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    credential = await runtime.metadata.credential(user_id)
    if credential is None or await _credentials_fingerprint(runtime, credential) != body.mark:
        await runtime.save([], delete=[Token(hash=body.token, user_id=user_id, created_at_ms=0)])
        raise invalid_login()


async def _credentials_fingerprint(
    runtime: Runtime, credential: Credential, method_id: int | None = None
) -> str:
    """Return a digest of a user's password hash, passkeys and SSO identities.

    Reject the login if the passkey or identity `method_id` has been removed or locked.
    """
    passkeys = await runtime.metadata.passkeys(credential.user_id)
    identities = await runtime.metadata.identities(credential.user_id)
    method_ids = [
        method.id for method in (*passkeys, *(row for row in identities if not row.locked))
    ]
    if method_id is not None and method_id not in method_ids:
        raise invalid_login()
    state = " ".join([credential.password_hash, *map(str, method_ids)])
    return hashlib.sha256(state.encode()).hexdigest()[:16]


async def _login_settings(runtime: Runtime, user_id: int) -> LoginSettings:
    return LoginSettings(locale=await load_locale(runtime, user_id) or "en-US")


async def reauthenticate(scope: Scope, password: str | None, *, field: str = "password") -> None:
    """Require the caller's password, or a recent passkey or SSO proof. Raise 50035 otherwise."""
    if password and is_valid_proof(scope, password):
        await require_active_session(scope)
        return
    await outside_lock("password", partial(_require_password, scope, password, field))


async def _require_password(scope: Scope, password: str | None, field: str) -> None:
    caller_id = scope.caller.user_id
    attempt = await begin_attempt(scope, f"@{caller_id}", caller_id)
    credential = await scope.runtime.metadata.credential(caller_id)
    if (
        credential is None
        or not password
        or not await verify_password(password, credential.password_hash)
    ):
        raise invalid_form(((field,), "PASSWORD_DOES_NOT_MATCH", "Password does not match."))
    await attempt.succeed()
    if scope.caller.token in scope.runtime.tokens.revoked:  # It ended during the hash.
        raise ApiError(UNAUTHORIZED)

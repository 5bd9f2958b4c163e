"""Login and logout with a name and a password, and the tokens of sessions."""

import asyncio
import base64
import hashlib
import secrets
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TypeVar
from unicodedata import normalize

from argon2 import PasswordHasher
from argon2.exceptions import InvalidHashError, VerificationError
from msgspec.structs import replace

from hearth.actions.users.auth.security_emails import notify_if_new_device
from hearth.actions.users.auth.tickets import is_valid_proof, require_active_session
from hearth.actions.users.email_addresses import user_by_email
from hearth.core.counters import CounterKey
from hearth.core.encryption import keyed_hash, seal_ticket, unseal, unseal_ticket
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_MFA_CODE,
    INVALID_MFA_TICKET,
    ApiError,
    invalid_form,
    invalid_login,
    rate_limited,
)
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.users.auth.login_methods import Passkey, SsoIdentity
from hearth.core.users.auth.models import (
    ACTIVE,
    DISABLED,
    MfaCodeSubmission,
    MfaLogin,
    MfaLoginObject,
    NewLogin,
    PasswordRehash,
    RecoveryCode,
    normalize_password,
)
from hearth.core.users.auth.totp import verify_code
from hearth.core.users.models import Credential, LoginForm, LoginObject, LoginSettings, Token, User
from hearth.core.users.user_agents import identify_client
from hearth.core.users.usernames import normalize_username
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import load_locale
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, PublicScope, Scope, SystemUserScope

_hasher = PasswordHasher()
"""argon2id with the library's default parameters (RFC 9106, low-memory profile)."""

_hash_executor = ThreadPoolExecutor(max_workers=2, thread_name_prefix="argon2")
"""Hashing takes tens of milliseconds and 64 MiB, so it runs outside the event loop."""


def _random_base64(count: int) -> str:
    """Return random bytes in the form of PHC strings."""
    return base64.b64encode(secrets.token_bytes(count)).decode().rstrip("=")


MAX_PENDING_HASHES = 64
"""Maximum requests that wait for a hashing thread. Further requests get status 429."""

_DUMMY_HASH = (
    f"$argon2id$v=19$m={_hasher.memory_cost},t={_hasher.time_cost},p={_hasher.parallelism}"
    f"${_random_base64(_hasher.salt_len)}${_random_base64(_hasher.hash_len)}"
)
"""A hash that no password has. Checking it makes unknown names take as long as known ones."""

FREE_ATTEMPTS_PER_IP, FREE_ATTEMPTS_PER_NAME = 10, 5
"""Failed attempts without a wait, for one address and for one name."""

MFA_TICKET_TTL_S = 300
"""Time in which a login must be finished with the second factor."""


T = TypeVar("T")


class _HashQueue:
    """The number of requests that wait for a hashing thread."""

    pending = 0


async def _run_hasher(work: Callable[[], T]) -> T:
    if _HashQueue.pending >= MAX_PENDING_HASHES:
        raise rate_limited(1.0)
    _HashQueue.pending += 1
    try:
        return await asyncio.get_running_loop().run_in_executor(_hash_executor, work)
    finally:
        _HashQueue.pending -= 1


def _verify(password_hash: str, password: str) -> bool:
    try:
        return _hasher.verify(password_hash, password)
    except (VerificationError, InvalidHashError):
        return False


async def hash_password(password: str) -> str:
    """Return the argon2id hash of a password, in PHC form; 429 if too many requests wait."""
    return await _run_hasher(lambda: _hasher.hash(normalize_password(password)))


async def verify_password(password: str, password_hash: str) -> bool:
    """Return whether this is the password; 429 if too many requests wait."""
    return await _match_password(password, password_hash) is not None


async def _match_password(password: str, password_hash: str) -> str | None:
    """Return the form of the password that has this hash.

    Older versions hashed the password as it was typed, so the other forms are tried as well.
    """
    forms = dict.fromkeys((normalize_password(password), password, normalize("NFD", password)))
    return await _run_hasher(
        lambda: next((form for form in forms if _verify(password_hash, form)), None)
    )


async def make_credential(user_id: int, password: str) -> Credential:
    """Return the row that stores a new password."""
    return Credential(user_id=user_id, password_hash=await hash_password(password))


# Tokens


def make_token(runtime: Runtime, user_id: int, scope: Scope | None = None) -> tuple[str, Token]:
    """Return a new token, and the row that stores it.

    The token has the form that libraries parse: user ID, time and 256 random bits. Only its hash is
    stored, together with facts about the client.
    """
    owner = base64.urlsafe_b64encode(str(user_id).encode()).rstrip(b"=").decode()
    time = base64.urlsafe_b64encode(int(runtime.clock.wall()).to_bytes(5, "big")).rstrip(b"=")
    text = f"{owner}.{time.decode()}.{secrets.token_urlsafe(32)}"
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


async def issue_token(runtime: Runtime, user: User, scope: Scope | None = None) -> str:
    """Create a token for a user; refuse disabled accounts."""
    await require_enabled(runtime, user.id)
    text, row = make_token(runtime, user.id, scope)
    await runtime.save([row])
    return text


def request_info(scope: Scope, name: str) -> str:
    """Return a fact about the caller's connection: `address`, `agent` or `properties`, or ""."""
    return str(scope.params.get(name, ""))


def hash_ip_address(runtime: Runtime, address: str) -> bytes | None:
    """Return a keyed hash of an address, which only recognises the address again."""
    return keyed_hash(runtime.settings.key, "address", address.encode())[:16] if address else None


# Waiting after failed attempts


class LoginAttempt:
    """One attempt to prove an identity. It counts as failed until `succeed` is called.

    Failures count for the address and for the name. Addresses from which the account was used
    before have a count of their own, so strangers cannot lock the owner out.
    """

    def __init__(self, scope: Scope, name: str, is_known_ip: bool) -> None:
        runtime = scope.runtime
        address = request_info(scope, "address")
        self._failures = runtime.counters.failures
        self._keys: list[tuple[CounterKey, int]] = [
            (("name", name, address if is_known_ip else None), FREE_ATTEMPTS_PER_NAME)
        ]
        if address:
            self._keys.append((("address", address), FREE_ATTEMPTS_PER_IP))
        now = runtime.clock.now()
        wait = max(self._failures.retry_after(key, now) for key, _ in self._keys)
        if wait > 0:
            raise rate_limited(round(wait, 3))
        for key, free_attempts in self._keys:
            self._failures.record_attempt(
                key, max(1, int(free_attempts * runtime.settings.scale)), now
            )

    def succeed(self) -> None:
        """Forget the failures of the name, but not earlier ones of the address. Otherwise,
        attackers could reset the count of their address by logging in to their own accounts.
        """
        (name, _), *address = self._keys
        self._failures.reset(name)
        for key, _ in address:
            self._failures.refund(key)


async def begin_attempt(scope: Scope, name: str, user_id: int | None) -> LoginAttempt:
    """Begin an attempt for `name`; refuse with 429 after too many failures."""
    runtime = scope.runtime
    is_known_ip = False
    if user_id is not None:
        address = hash_ip_address(runtime, request_info(scope, "address"))
        tokens = await runtime.metadata.user_tokens(user_id) if address is not None else []
        is_known_ip = any(token.address == address for token in tokens)
    return LoginAttempt(scope, name, is_known_ip)


async def reauthenticate(scope: Scope, password: str | None, *, field: str = "password") -> None:
    """Raise 50035 at the field unless this is the caller's password, or a proof in its place."""
    if password and is_valid_proof(scope, password):
        await require_active_session(scope)
        return
    caller_id = scope.caller.user_id
    attempt = await begin_attempt(scope, f"@{caller_id}", caller_id)
    credential = await scope.runtime.metadata.credential(caller_id)
    if (
        credential is None
        or not password
        or not await verify_password(password, credential.password_hash)
    ):
        raise invalid_form(((field,), "PASSWORD_DOES_NOT_MATCH", "Password does not match."))
    attempt.succeed()


# Operations


@operation("POST", "/auth/login")
async def login(scope: PublicScope, body: LoginForm) -> LoginObject:
    """Log in with a name and a password. The reply has a token, or a ticket for a second factor.

    The name can be a username, or a confirmed e-mail address that no other account has.
    """
    runtime = scope.runtime
    name = normalize_username(body.login)
    user = await runtime.metadata.user_by_name(name)
    if (
        user is None
        and "@" in name
        and (user := await user_by_email(runtime, body.login)) is not None
    ):
        name = user.username  # Failed attempts with either name count together.
    attempt = await begin_attempt(scope, name, None if user is None else user.id)
    credential = None if user is None else await runtime.metadata.credential(user.id)
    stored = "" if credential is None else credential.password_hash
    matched = await _match_password(body.password, stored or _DUMMY_HASH)
    if user is None or credential is None or matched is None:
        raise invalid_login()
    if matched != normalize_password(matched):
        credential = await _rehash_password(runtime, credential, matched)
    fingerprint = await _credentials_fingerprint(runtime, credential)
    return await _complete_first_factor(scope, user, fingerprint, attempt, undelete=body.undelete)


async def complete_passwordless_login(
    scope: Scope, method: Passkey | SsoIdentity, attempt: LoginAttempt, *, undelete: bool
) -> LoginObject:
    """Go on with the login of a person whom a passkey or a provider has identified."""
    metadata, user_id = scope.runtime.metadata, method.user_id
    users, credential = await metadata.users([user_id]), await metadata.credential(user_id)
    if not users or credential is None:  # The account is being deleted.
        raise ApiError(ACCOUNT_DISABLED)
    fingerprint = await _credentials_fingerprint(scope.runtime, credential, used=method.id)
    return await _complete_first_factor(scope, users[0], fingerprint, attempt, undelete=undelete)


async def _complete_first_factor(
    scope: Scope, user: User, fingerprint: str, attempt: LoginAttempt, *, undelete: bool
) -> LoginObject:
    """Return a token, or a ticket for the second factor. Every way to log in ends here."""
    runtime = scope.runtime
    await require_enabled(runtime, user.id, undelete=undelete)
    factor = await runtime.metadata.second_factor(user.id)
    attempt.succeed()
    if factor is not None:
        return LoginObject(
            user_id=str(user.id),
            mfa=True,
            totp=True,
            backup=True,
            sms=False,
            webauthn=None,
            ticket=_issue_mfa_ticket(runtime, user.id, fingerprint, undelete=undelete),
        )
    if undelete:
        await reenable_account(runtime, user.id)
    token = await _begin_session(scope, user, fingerprint)
    return LoginObject(
        user_id=str(user.id), token=token, user_settings=await _login_settings(runtime, user.id)
    )


async def _credentials_fingerprint(
    runtime: Runtime, credential: Credential, used: int | None = None
) -> str:
    """Return a text that changes with a person's password, passkeys and links to providers.

    Refuse the login if the passkey or link that it has `used` is gone.
    """
    metadata, user_id = runtime.metadata, credential.user_id
    methods = [*await metadata.passkeys(user_id), *await metadata.identities(user_id)]
    if used is not None and all(method.id != used for method in methods):
        raise invalid_login()
    text = " ".join([credential.password_hash, *(str(method.id) for method in methods)])
    return hashlib.sha256(text.encode()).hexdigest()[:16]


async def _begin_session(scope: Scope, user: User, fingerprint: str) -> str:
    """Return a new token, unless the person's ways to log in no longer have this mark."""
    runtime = scope.runtime
    token = await issue_token(runtime, user, scope)
    new = NewLogin(token=hashlib.sha256(token.encode()).digest(), mark=fingerprint)
    await dispatch(runtime, OPERATIONS["confirm_login"], SYSTEM, {"user_id": user.id}, new)
    notify_if_new_device(scope, user)
    return token


@operation(name="confirm_login", commits=True)
async def confirm_login(scope: SystemUserScope, body: NewLogin) -> None:
    """Take back a new token if the ways to log in have changed during its login.

    A change holds the aggregate's lock too. So it either finds the token, or this check finds it.
    """
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    credential = await runtime.metadata.credential(user_id)
    if credential is None or await _credentials_fingerprint(runtime, credential) != body.mark:
        await runtime.save([], delete=[Token(hash=body.token, user_id=user_id, created_at_ms=0)])
        raise invalid_login()


async def _rehash_password(runtime: Runtime, credential: Credential, password: str) -> Credential:
    """Replace the hash of an older version, and return the credential with the new one."""
    user_id = credential.user_id
    with suppress(ApiError):  # Neither a full disk nor a busy server may prevent the login.
        renewal = PasswordRehash(
            before=credential.password_hash, after=await hash_password(password)
        )
        renew = OPERATIONS["renew_password_hash"]
        await dispatch(runtime, renew, SYSTEM, {"user_id": user_id}, renewal)
        stored = await runtime.metadata.credential(user_id)
        # Another password may have been set meanwhile. This login does not prove that one.
        if stored is not None and stored.password_hash == renewal.after:
            return stored
    return credential


@operation(name="renew_password_hash", commits=True)
async def renew_password_hash(scope: SystemUserScope, body: PasswordRehash) -> None:
    """Store a new hash of an unchanged password, unless the password has changed meanwhile."""
    user_id = int(scope.params["user_id"])
    credential = await scope.runtime.metadata.credential(user_id)
    if credential is not None and credential.password_hash == body.before:
        await scope.runtime.write([replace(credential, password_hash=body.after)])


@operation("POST", "/auth/mfa/totp")
async def login_with_totp(scope: PublicScope, body: MfaLogin) -> MfaLoginObject:
    """Finish a login with a code of the authenticator."""
    return await _complete_second_factor(scope, body, recovery=False)


@operation("POST", "/auth/mfa/backup")
async def login_with_backup_code(scope: PublicScope, body: MfaLogin) -> MfaLoginObject:
    """Finish a login with a backup code. Each backup code works only once."""
    return await _complete_second_factor(scope, body, recovery=True)


@operation("POST", "/auth/logout")
async def logout(scope: HumanScope) -> None:
    """Revoke the caller's token and close its gateway sessions."""
    token = Token(hash=scope.caller.token, user_id=scope.caller.user_id, created_at_ms=0)
    await scope.runtime.write([], [token])
    scope.publish([], delete=[token])


async def require_enabled(runtime: Runtime, user_id: int, *, undelete: bool = False) -> None:
    """Refuse a disabled account. With `undelete`, one that its owner disabled passes."""
    account = await runtime.metadata.account(user_id)
    state = ACTIVE if account is None else account.disabled
    if state != ACTIVE and not (state == DISABLED and undelete):
        raise ApiError(ACCOUNT_DISABLED)


async def reenable_account(runtime: Runtime, user_id: int) -> None:
    """Enable an account that its owner disabled."""
    account = await runtime.metadata.account(user_id)
    if account is not None and account.disabled == DISABLED:
        await runtime.save([replace(account, disabled=ACTIVE)])


async def _login_settings(runtime: Runtime, user_id: int) -> LoginSettings:
    return LoginSettings(locale=await load_locale(runtime, user_id) or "en-US")


# The second factor


def _issue_mfa_ticket(runtime: Runtime, user_id: int, fingerprint: str, *, undelete: bool) -> str:
    """Return a sealed ticket that proves the first step. Changed ways to log in void it."""
    expires_at = int(runtime.clock.wall()) + MFA_TICKET_TTL_S
    payload = f"{user_id} {expires_at} {int(undelete)} {fingerprint}".encode()
    return seal_ticket(runtime.settings.key, "login", payload, secrets.token_bytes(16))


async def _complete_second_factor(
    scope: PublicScope, body: MfaLogin, *, recovery: bool
) -> MfaLoginObject:
    runtime = scope.runtime
    payload = unseal_ticket(runtime.settings.key, "login", body.ticket)
    if payload is None:
        raise ApiError(INVALID_MFA_TICKET)
    user_id, expires_at, undelete, fingerprint = payload.decode().split()
    credential = await runtime.metadata.credential(int(user_id))
    (user,) = await runtime.metadata.users([int(user_id)]) or (None,)
    if (
        user is None
        or credential is None
        or int(expires_at) <= runtime.clock.wall()
        or await _credentials_fingerprint(runtime, credential) != fingerprint
    ):
        raise ApiError(INVALID_MFA_TICKET)
    await require_enabled(runtime, user.id, undelete=undelete == "1")
    attempt = await begin_attempt(scope, f"mfa {user.id}", user.id)
    submission = MfaCodeSubmission(body.code, recovery=recovery, totp=not recovery)
    await dispatch(runtime, OPERATIONS["take_code"], SYSTEM, {"user_id": user.id}, submission)
    attempt.succeed()
    if undelete == "1":
        await reenable_account(runtime, user.id)
    token = await _begin_session(scope, user, fingerprint)
    settings = await _login_settings(runtime, user.id)
    return MfaLoginObject(user_id=user_id, token=token, user_settings=settings)


@operation(name="take_code", commits=True)
async def take_code(scope: SystemUserScope, body: MfaCodeSubmission) -> None:
    """Use a code of a user's second factor. The aggregate's lock makes each code work only once."""
    await consume_mfa_code(scope.runtime, int(scope.params["user_id"]), body)


async def consume_mfa_code(runtime: Runtime, user_id: int, submission: MfaCodeSubmission) -> None:
    """Use a code of the authenticator or a backup code; raise 60008 if it is invalid.

    The caller must hold the lock of the user's aggregate.
    """
    factor = await runtime.metadata.second_factor(user_id)
    if factor is None:
        raise ApiError(INVALID_MFA_CODE)
    normalized = normalize_mfa_code(submission.code)
    secret = unseal(runtime.settings.key, f"totp {user_id}", factor.secret)
    if submission.totp and secret is not None:
        step = verify_code(secret, normalized, runtime.clock.wall(), factor.step)
        if step is not None:
            await runtime.write([replace(factor, step=step)])
            return
    if submission.recovery:
        code = RecoveryCode(user_id=user_id, hash=hash_backup_code(runtime, user_id, normalized))
        if code in await runtime.metadata.recovery_codes(user_id):
            await runtime.write([], [code])
            return
    raise ApiError(INVALID_MFA_CODE)


def normalize_mfa_code(text: str) -> str:
    """Return a code without spaces and hyphens, in lowercase."""
    return "".join(text.split()).replace("-", "").lower()


def hash_backup_code(runtime: Runtime, user_id: int, normalized: str) -> bytes:
    """Return the keyed hash that is stored of a backup code."""
    return keyed_hash(runtime.settings.key, f"recovery {user_id}", normalized.encode())

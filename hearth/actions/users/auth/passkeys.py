"""Passkeys: logging in with one, and managing them (discord-userdoccers)."""

import hashlib
import secrets
from collections.abc import Sequence
from functools import partial

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.users.auth import passkey_protocol, tickets
from hearth.actions.users.auth.attempts import LoginAttempt, begin_attempt
from hearth.actions.users.auth.grants import require_grant
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import complete_passwordless_login, reauthenticate
from hearth.actions.users.auth.login_methods import passkey_domain, require_other_login_method
from hearth.actions.users.auth.passkey_protocol import (
    CHALLENGE_TTL_S,
    InvalidCredentialError,
    RelyingParty,
)
from hearth.actions.users.auth.revocation import plan_removal
from hearth.actions.users.auth.security_emails import security_email_steps
from hearth.core.commits import Entity
from hearth.core.errors import ROUTE_NOT_FOUND, ApiError, invalid_form
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.access import Access
from hearth.core.users.auth.login_methods import (
    WEBAUTHN,
    ChallengeObject,
    Passkey,
    PasskeyAssertionForm,
    PasskeyCreate,
    PasskeyCreated,
    PasskeyLogin,
    PasskeyObject,
    PasskeyPatch,
    PasskeyUse,
    ProofObject,
    UsedChallenge,
    passkey_object,
)
from hearth.core.users.auth.models import PasswordForm
from hearth.core.users.models import LoginObject
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, Params, PublicScope, Scope, SystemUserScope
from hearth.util.fair_queue import compute_threads

MAX_PASSKEYS = 20
"""Maximum passkeys per user."""

CHALLENGE_BYTES = 32

LOGIN_PURPOSE, REGISTER_PURPOSE, PROOF_PURPOSE = "passkey login", "passkey new", "passkey proof"

PASSKEYS_PATH = "/users/@me/mfa/webauthn/credentials"


# Logging in


@operation("POST", "/auth/passwordless/start", runs_on="any_leader", extension=True)
async def start_passkey_login(scope: PublicScope) -> ChallengeObject:
    """Return a challenge for logging in with a passkey."""
    return _issue_challenge(scope.runtime, LOGIN_PURPOSE)


@operation("POST", "/auth/conditional/start", runs_on="any_leader", extension=True)
async def start_passkey_autofill(scope: PublicScope) -> ChallengeObject:
    """Return a challenge for passkey autofill in the username field."""
    return _issue_challenge(scope.runtime, LOGIN_PURPOSE)


async def _passkey_user_id(runtime: Runtime, params: Params, body: PasskeyLogin) -> int | None:
    try:
        credential_id = passkey_protocol.parse_credential_id(body.credential)
    except InvalidCredentialError:
        return None
    passkey = await runtime.metadata.passkey(credential_id)
    return None if passkey is None else passkey.user_id


@operation("POST", "/auth/conditional/finish", runs_on=_passkey_user_id, extension=True)
async def login_with_passkey(scope: PublicScope, body: PasskeyLogin) -> LoginObject:
    """Log in with a passkey. The response includes a token, or a ticket for a second factor."""
    passkey, attempt = await _authenticate(scope, LOGIN_PURPOSE, body)
    return await complete_passwordless_login(scope, passkey, attempt, undelete=body.undelete)


@operation("POST", "/users/@me/proofs/passkey/start", per_session=True, extension=True)
async def start_passkey_proof(scope: HumanScope) -> ChallengeObject:
    """Return a challenge for reauthenticating with a passkey instead of the password."""
    passkeys = await scope.runtime.metadata.passkeys(scope.caller.user_id)
    return _issue_challenge(scope.runtime, tickets.session_purpose(scope, PROOF_PURPOSE), passkeys)


@operation("POST", "/users/@me/proofs/passkey", per_session=True, extension=True)
async def prove_with_passkey(scope: HumanScope, body: PasskeyAssertionForm) -> ProofObject:
    """Return a proof that this session can send wherever the current password is needed."""
    passkey, attempt = await _authenticate(
        scope,
        tickets.session_purpose(scope, PROOF_PURPOSE),
        body,
        expected_user_id=scope.caller.user_id,
    )
    await attempt.succeed()
    return tickets.issue_proof(scope, method_id=passkey.id)


def _issue_challenge(
    runtime: Runtime, purpose: str, allowed: Sequence[Passkey] = ()
) -> ChallengeObject:
    challenge = secrets.token_bytes(CHALLENGE_BYTES)
    return ChallengeObject(
        ticket=tickets.issue(runtime, purpose, challenge, CHALLENGE_TTL_S),
        challenge=passkey_protocol.request_options(
            require_relying_party(runtime), challenge, allowed
        ),
    )


# On a crash: the effect is that of a lost response.
async def _authenticate(
    scope: Scope, purpose: str, body: PasskeyAssertionForm, expected_user_id: int | None = None
) -> tuple[Passkey, LoginAttempt]:
    """Verify an assertion, and return the passkey and its login attempt."""
    runtime = scope.runtime
    challenge = tickets.redeem(runtime, purpose, body.ticket, bytes)
    try:
        credential_id = passkey_protocol.parse_credential_id(body.credential)
    except InvalidCredentialError:
        raise _invalid_passkey_error() from None
    passkey = await runtime.metadata.passkey(credential_id)
    name = f"passkey {hashlib.sha256(credential_id).hexdigest()[:32]}"
    attempt = await begin_attempt(scope, name, None if passkey is None else passkey.user_id)
    if passkey is None or expected_user_id not in (None, passkey.user_id):
        raise _unknown_passkey_error()
    used = PasskeyUse(credential_id=credential_id, challenge=challenge, answer=body.credential)
    await dispatch(runtime, use_passkey, SYSTEM, {"user_id": passkey.user_id}, used)
    return passkey, attempt


@operation(lock="call")
async def use_passkey(scope: SystemUserScope, body: PasskeyUse) -> None:
    """Verify an assertion under the user's lock, which makes each challenge single-use."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    passkey = await runtime.metadata.passkey(body.credential_id)
    if passkey is None or passkey.user_id != user_id:
        raise _unknown_passkey_error()
    used_challenges = await runtime.metadata.used_challenges(user_id)
    if any(row.challenge == body.challenge for row in used_challenges):
        raise tickets.invalid_ticket_error()
    site = require_relying_party(runtime)
    try:
        count = await compute_threads.run(
            partial(passkey_protocol.verify_assertion, site, body.challenge, body.answer, passkey)
        )
    except passkey_protocol.StaleCounterError:
        message = (
            "This passkey's counter is out of date, so it may have been copied."
            " Log in another way, delete the passkey, and add a new one."
        )
        raise invalid_form((("credential",), "STALE_PASSKEY_COUNTER", message)) from None
    except InvalidCredentialError:
        raise _invalid_passkey_error() from None
    used = replace(passkey, sign_count=count, used_at_ms=runtime.wall_ms())
    await _save_passkey(runtime, used, body.challenge, used_challenges)


# A user's passkeys


@operation("GET", PASSKEYS_PATH, extension=True)
async def list_passkeys(scope: HumanScope) -> list[PasskeyObject]:
    """Return the caller's passkeys, oldest first."""
    passkeys = await scope.runtime.metadata.passkeys(scope.caller.user_id)
    return [passkey_object(passkey, passkey_domain(scope.runtime)) for passkey in passkeys]


# On a crash: only state in memory is lost.
@operation("POST", PASSKEYS_PATH, lock="call", rate=Rate(20, per=60), extension=True)
async def create_passkey(scope: HumanScope, body: PasskeyCreate) -> PasskeyCreated:
    """Register a passkey in two calls.

    The first sends the password and returns a challenge. The second sends the challenge's ticket,
    the browser's credential and a name.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    site, purpose = (
        require_relying_party(runtime),
        tickets.session_purpose(scope, REGISTER_PURPOSE),
    )
    await runtime.load_users([caller_id])
    passkeys = await runtime.metadata.passkeys(caller_id)
    if len(passkeys) >= MAX_PASSKEYS:
        message = f"An account can have {MAX_PASSKEYS} passkeys. Delete one first."
        raise invalid_form((("credential",), "TOO_MANY_PASSKEYS", message))
    if body.ticket is UNSET:
        await reauthenticate(scope, body.password or None)
        challenge = secrets.token_bytes(CHALLENGE_BYTES)
        options = passkey_protocol.creation_options(
            site, runtime.settings.name, challenge, runtime.user(caller_id), passkeys
        )
        ticket = tickets.issue(runtime, purpose, challenge, CHALLENGE_TTL_S)
        return PasskeyCreated(ticket=ticket, challenge=options)
    challenge = tickets.redeem(runtime, purpose, body.ticket, bytes)
    await tickets.require_active_session(scope)
    name = body.name
    if name is UNSET:
        raise invalid_form((("name",), "BASE_TYPE_REQUIRED", "This field is required"))
    used_challenges = await runtime.metadata.used_challenges(caller_id)
    if any(row.challenge == challenge for row in used_challenges):
        raise tickets.invalid_ticket_error()
    passkey = await verify_new_passkey(runtime, caller_id, challenge, body.credential or "", name)
    steps = security_email_steps(scope, caller_id, "login method")
    event = await build_security_event(scope, "passkey_added", name, target_id=passkey.id)
    try:
        async with follow_up(scope, *steps) as entries:
            await _save_passkey(runtime, passkey, challenge, used_challenges, [event.row, *entries])
    except ConflictError:
        raise _passkey_exists_error() from None
    runtime.notify_user(event)
    return PasskeyCreated(id=str(passkey.id), type=WEBAUTHN, name=name)


async def verify_new_passkey(
    runtime: Runtime, user_id: int, challenge: bytes, credential: str, name: str
) -> Passkey:
    """Return the unsaved passkey that a browser has created, or raise 50035."""
    site = require_relying_party(runtime)
    try:
        key = await compute_threads.run(
            partial(passkey_protocol.verify_registration, site, challenge, credential)
        )
    except InvalidCredentialError:
        raise _invalid_passkey_error() from None
    if await runtime.metadata.passkey(key.credential_id) is not None:
        raise _passkey_exists_error()
    return Passkey(
        id=runtime.make_id(), user_id=user_id, domain=site.domain, name=name, **key._asdict()
    )


@operation("PATCH", PASSKEYS_PATH + "/{passkey_id}", lock="call", extension=True)
async def update_passkey(scope: HumanScope, passkey_id: int, body: PasskeyPatch) -> PasskeyObject:
    """Rename one of the caller's passkeys."""
    passkey = replace(await _require_own_passkey(scope, passkey_id), name=body.name)
    await scope.runtime.write([passkey])
    return passkey_object(passkey, passkey_domain(scope.runtime))


@operation("DELETE", PASSKEYS_PATH + "/{passkey_id}", lock="call", extension=True)
async def delete_passkey(scope: HumanScope, passkey_id: int, body: PasswordForm) -> None:
    """Delete one of the caller's passkeys, unless it is their last login method.

    The other sessions that it has opened end.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    grant = await require_grant(runtime, caller_id, Access.PASSKEY, passkey_id)
    await reauthenticate(scope, body.password)
    await require_other_login_method(runtime, caller_id, passkey_id)
    plan = await plan_removal(scope, [grant], keep=scope.caller.token)
    plan.record(await build_security_event(scope, "passkey_removed", grant.name))
    await plan.commit()


async def _require_own_passkey(scope: HumanScope, passkey_id: int) -> Passkey:
    for passkey in await scope.runtime.metadata.passkeys(scope.caller.user_id):
        if passkey.id == passkey_id:
            return passkey
    raise ApiError(ROUTE_NOT_FOUND)


async def _save_passkey(
    runtime: Runtime,
    passkey: Passkey,
    challenge: bytes,
    used_challenges: Sequence[UsedChallenge],
    rows: Sequence[Entity] = (),
) -> None:
    """Store a passkey and its used challenge, and prune expired challenges."""
    now = runtime.wall_ms()
    until = now + 2 * CHALLENGE_TTL_S * 1000  # Outlive the ticket, to allow for clock skew.
    used = UsedChallenge(user_id=passkey.user_id, challenge=challenge, expires_at_ms=until)
    await runtime.write(
        [passkey, used, *rows],
        [row for row in used_challenges if row.expires_at_ms < runtime.expiry_clock.now_ms()],
    )


def require_relying_party(runtime: Runtime) -> RelyingParty:
    """Return the server's origin and domain, or raise 50035 if it can have no passkeys."""
    site = passkey_protocol.relying_party(runtime.settings.origin)
    if site is None:
        message = "Passkeys need a domain and HTTPS. Ask the operator to set http.public_url."
        raise invalid_form((("credential",), "NO_PASSKEYS_HERE", message))
    return site


def _invalid_passkey_error() -> ApiError:
    message = "The passkey response is invalid. Try again."
    return invalid_form((("credential",), "INVALID_PASSKEY", message))


def _passkey_exists_error() -> ApiError:
    message = "This passkey is registered already."
    return invalid_form((("credential",), "PASSKEY_EXISTS", message))


def _unknown_passkey_error() -> ApiError:
    message = "This passkey was deleted, or belongs to another account. Use another method."
    return invalid_form((("credential",), "UNKNOWN_PASSKEY", message))

"""Single sign-on with OpenID Connect: login, signup and account linking.

A flow takes two calls. The first returns a URL and a single-use ticket, which the browser keeps.
The second requires that ticket, so the flow cannot be finished in another browser.
"""

import hmac
import logging
import re
import secrets
from unicodedata import normalize

from msgspec import Struct, field
from msgspec.structs import replace

from hearth.actions.users.auth import tickets
from hearth.actions.users.auth.attempts import LoginAttempt, begin_attempt
from hearth.actions.users.auth.grants import provider_name, require_grant
from hearth.actions.users.auth.history import build_security_event, client_params
from hearth.actions.users.auth.login import complete_passwordless_login, reauthenticate
from hearth.actions.users.auth.login_methods import identity_object, require_other_login_method
from hearth.actions.users.auth.registration import (
    complete_registration,
    new_user,
    require_claim_link,
    require_registration_allowed,
    throttle_by_ip,
)
from hearth.actions.users.auth.revocation import plan_removal
from hearth.actions.users.auth.security_emails import (
    security_email_steps,
)
from hearth.actions.users.auth.sso_groups import change_identity, sync_groups
from hearth.actions.users.auth.sso_removals import remove_members
from hearth.core.errors import (
    SSO_GROUP_REQUIRED,
    SSO_REQUIRED,
    ApiError,
    invalid_form,
)
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import ConflictError, StorageError, failure_reason
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.core.users.auth.access import Access
from hearth.core.users.auth.login_methods import (
    IdentityChange,
    IdentityObject,
    MySsoStart,
    ProofObject,
    SsoCallbackForm,
    SsoIdentity,
    SsoLogin,
    SsoLoginObject,
    SsoRegister,
    SsoSignupObject,
    SsoStart,
    SsoStarted,
)
from hearth.core.users.auth.models import NewAccountObject, PasswordForm
from hearth.core.users.auth.ports import SsoAuthRequest, SsoProfile, SsoProvider, SsoProviderError
from hearth.core.users.auth.sso_policy import SsoPolicy
from hearth.core.users.models import Credential
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, PublicScope, Scope, SystemUserScope

logger = logging.getLogger(__name__)

FLOW_TIMEOUT_S = 900
"""Applies to the login at the provider, and again to choosing a username."""

LOGIN_PURPOSE, SIGNUP_PURPOSE = "sso login", "sso newcomer"
"""Ticket purposes. Session-bound tickets use `sso link` and `sso proof`."""

REFRESH_PURPOSE = "sso refresh token"

_ASCII_LETTERS = str.maketrans(
    {"æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "þ": "th", "ı": "i"}  # noqa: RUF001
)
"""Latin letters that Unicode does not decompose."""


class SsoFlowTicket(Struct, kw_only=True):
    """The state of a login flow, which the browser keeps."""

    provider: str
    visit: SsoAuthRequest


class SsoSignupTicket(Struct, kw_only=True):
    """A verified identity without an account. `nonce` makes each ticket unique."""

    provider: str
    issuer: str
    subject: str
    nonce: str = field(default_factory=secrets.token_urlsafe)
    profile: SsoProfile | None = None


def redirect_uri(origin: str, provider_id: str) -> str:
    """Return a provider's callback URL. Each has its own, which prevents mix-up attacks."""
    return f"{origin}/login/sso/{provider_id}"


# Logging in


@operation("POST", "/auth/sso/start", runs_on="any_leader", extension=True)
async def start_sso_login(scope: PublicScope, body: SsoStart) -> SsoStarted:
    """Begin a login at a provider."""
    return await _begin_flow(
        scope.runtime, body.provider, LOGIN_PURPOSE, force_login=body.force_login
    )


@operation("POST", "/auth/sso/finish", runs_on="any_leader", extension=True)
async def login_with_sso(scope: PublicScope, body: SsoLogin) -> SsoLoginObject:
    """Finish an SSO login. Users without a linked account get a signup ticket."""
    runtime = scope.runtime
    provider, profile, attempt = await _finish_flow(scope, LOGIN_PURPOSE, body)
    identity = await runtime.metadata.identity(provider.issuer, profile.subject)
    if identity is not None:
        identity = await _record_login(runtime, provider, identity, profile)
        login = await complete_passwordless_login(scope, identity, attempt, undelete=body.undelete)
        await _apply_groups(runtime, provider, identity, profile)
        return SsoLoginObject(login=login)
    await attempt.succeed()
    signup = SsoSignupTicket(
        provider=body.provider, issuer=provider.issuer, subject=profile.subject, profile=profile
    )
    newcomer = SsoSignupObject(
        ticket=tickets.issue(runtime, SIGNUP_PURPOSE, signup, FLOW_TIMEOUT_S),
        mode=provider.new_accounts or runtime.settings.registration,
        username=_suggest_username(profile),
        global_name=truncate_line(profile.name, 32) or None,
    )
    return SsoLoginObject(newcomer=newcomer)


@operation("POST", "/auth/sso/register", runs_on="any_leader", extension=True)
async def register_with_sso(scope: PublicScope, body: SsoRegister) -> NewAccountObject:
    """Create a passwordless account from a signup ticket, if registration allows it."""
    runtime, invite = scope.runtime, body.invite or None
    await throttle_by_ip(scope)
    signup = tickets.redeem(runtime, SIGNUP_PURPOSE, body.ticket, SsoSignupTicket)
    provider = _require_provider(runtime, signup.provider)
    # Only one of two concurrent calls can store the identity, and this marker with it.
    spent = await tickets.require_unspent(runtime, signup.nonce, FLOW_TIMEOUT_S)
    if await runtime.metadata.identity(signup.issuer, signup.subject) is not None:
        raise tickets.invalid_ticket_error()
    profile = signup.profile or SsoProfile(subject=signup.subject)
    claim = await require_claim_link(runtime, body.claim) if body.claim else None
    mode = "open" if claim else provider.new_accounts or runtime.settings.registration
    await require_registration_allowed(runtime, mode, invite)
    user = await new_user(runtime, body.username, body.global_name)
    identity = SsoIdentity(
        id=runtime.make_id(), user_id=user.id, issuer=signup.issuer, subject=signup.subject
    )
    identity = confirmed_identity(runtime, provider.policy, identity, profile)
    rows = [Credential(user_id=user.id, password_hash=""), identity, spent]
    account = await complete_registration(scope, user, rows, body, claim, is_local=False)
    await _apply_groups(runtime, provider, identity, profile)
    return account


def confirmed_identity(
    runtime: Runtime, policy: SsoPolicy, identity: SsoIdentity, profile: SsoProfile
) -> SsoIdentity:
    """Return an identity as it is after its provider has vouched for it."""
    token = profile.refresh_token
    return replace(
        identity,
        refresh_token=token and runtime.seal(REFRESH_PURPOSE, token),
        sent_at_ms=None,
        unconfirmed_since_ms=runtime.wall_ms() if policy.recheck_s and not token else None,
        locked=False,
    )


async def _record_login(
    runtime: Runtime, provider: SsoProvider, identity: SsoIdentity, profile: SsoProfile
) -> SsoIdentity:
    """Store the new refresh token, and lift this provider's lock."""
    after = confirmed_identity(runtime, provider.policy, identity, profile)
    if after != identity:
        await change_identity(runtime, IdentityChange(None, after))
    return after


async def _apply_groups(
    runtime: Runtime, provider: SsoProvider, identity: SsoIdentity, profile: SsoProfile
) -> None:
    """Apply a user's groups. Their login has succeeded, so a failure waits for the next check."""
    if profile.groups is None:
        if provider.policy.uses_groups:
            logger.warning("groups not read user=%d reason=%s", identity.user_id, profile.problem)
        return
    try:
        leaving = await sync_groups(runtime, provider.policy, identity, profile.groups)
        await remove_members(runtime, leaving)
    except (ApiError, StorageError) as error:
        reason = failure_reason(error)
        logger.warning("groups not applied user=%d reason=%s", identity.user_id, reason)


def _suggest_username(profile: SsoProfile) -> str:
    """Return a valid username like the one at the provider, or ""."""
    candidate = normalize(
        "NFKD", usernames.normalize_username(profile.username.partition("@")[0] or profile.name)
    ).translate(_ASCII_LETTERS)
    name = re.sub(r"[^a-z0-9._]", "", re.sub(r"[\s.-]+", ".", candidate))[:32]
    return "" if usernames.username_problem(name) else name


# A user's links


@operation("POST", "/users/@me/sso/start", rate=Rate(20, per=60), per_session=True, extension=True)
async def start_my_sso(scope: HumanScope, body: MySsoStart) -> SsoStarted:
    """Start an SSO flow to link an account or to reauthenticate."""
    purpose = tickets.session_purpose(scope, f"sso {body.purpose}")
    if body.purpose == "proof":
        return await _begin_flow(
            scope.runtime, body.provider, purpose, tickets.PROOF_TTL_S, force_login=body.force_login
        )
    await reauthenticate(scope, body.password or None)
    return await _begin_flow(scope.runtime, body.provider, purpose, force_login=body.force_login)


@operation("POST", "/users/@me/proofs/sso", per_session=True, extension=True)
async def prove_with_sso(scope: HumanScope, body: SsoCallbackForm) -> ProofObject:
    """Return a proof that this session can send wherever the current password is needed."""
    provider, profile, attempt = await _finish_flow(
        scope, tickets.session_purpose(scope, "sso proof"), body
    )
    identity = await scope.runtime.metadata.identity(provider.issuer, profile.subject)
    if identity is None or identity.user_id != scope.caller.user_id:
        message = "This is not the linked account. Log in to the linked one at the provider."
        raise invalid_form((("provider",), "OTHER_IDENTITY", message))
    await attempt.succeed()
    identity = await _record_login(scope.runtime, provider, identity, profile)
    await _apply_groups(scope.runtime, provider, identity, profile)
    return tickets.issue_proof(scope, method_id=identity.id)


@operation("POST", "/users/@me/sso/identities", extension=True)
async def link_identity(scope: HumanScope, body: SsoCallbackForm) -> IdentityObject:
    """Link the account with which the caller has logged in at a provider."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    provider, profile, attempt = await _finish_flow(
        scope, tickets.session_purpose(scope, "sso link"), body
    )
    await attempt.succeed()
    identity = await runtime.metadata.identity(provider.issuer, profile.subject)
    if identity is not None and identity.user_id == caller_id:  # An earlier attempt succeeded.
        identity = await _record_login(runtime, provider, identity, profile)
    else:
        identity = SsoIdentity(
            id=runtime.make_id(), user_id=caller_id, issuer=provider.issuer, subject=profile.subject
        )
        identity = confirmed_identity(runtime, provider.policy, identity, profile)
        link = LinkIdentityRequest(identity=identity, session=scope.caller.token)
        await dispatch(runtime, save_identity, SYSTEM, client_params(scope, caller_id), link)
    await _apply_groups(runtime, provider, identity, profile)
    return identity_object(runtime, identity)


class LinkIdentityRequest(Struct, kw_only=True):
    """An identity to link, and the hash of the token that requested it."""

    identity: SsoIdentity
    session: bytes


@operation(lock="call")
async def save_identity(scope: SystemUserScope, body: LinkIdentityRequest) -> None:
    """Store a linked identity, unless the session ended during the provider request."""
    runtime = scope.runtime
    if await runtime.metadata.token(body.session) is None:
        raise tickets.invalid_ticket_error()
    steps = security_email_steps(scope, body.identity.user_id, "login method")
    name = provider_name(runtime, body.identity.issuer)
    event = await build_security_event(scope, "identity_added", name, target_id=body.identity.id)
    try:
        async with follow_up(scope, *steps) as entries:
            rows = [body.identity, event.row, *entries]
            await runtime.commit(scope.aggregate, events=[event], store_only=rows)
    except ConflictError:
        message = "One of the two accounts is linked already. Unlink it first."
        raise invalid_form((("provider",), "IDENTITY_LINKED", message)) from None


@operation("DELETE", "/users/@me/sso/identities/{identity_id}", lock="call", extension=True)
async def unlink_identity(scope: HumanScope, identity_id: int, body: PasswordForm) -> None:
    """Unlink an account at a provider, unless it is managed or the caller's last login method.

    The other sessions that it has opened end.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    grant = await require_grant(runtime, caller_id, Access.IDENTITY, identity_id)
    if grant.is_managed:
        raise ApiError(SSO_REQUIRED)
    await reauthenticate(scope, body.password)
    await require_other_login_method(runtime, caller_id, identity_id)
    plan = await plan_removal(scope, [grant], keep=scope.caller.token)
    plan.record(await build_security_event(scope, "identity_removed", grant.name))
    await plan.commit()


# The authorization code flow


async def _begin_flow(
    runtime: Runtime,
    provider_id: str,
    purpose: str,
    max_age_s: int | None = None,
    *,
    force_login: bool = False,
) -> SsoStarted:
    provider = _require_provider(runtime, provider_id)
    request = SsoAuthRequest(
        redirect_uri=redirect_uri(runtime.settings.origin, provider_id),
        state=secrets.token_urlsafe(32),
        nonce=secrets.token_urlsafe(32),
        verifier=secrets.token_urlsafe(48),
        began_s=int(runtime.clock.wall()),
        max_age_s=max_age_s,
        force_login=force_login,
    )
    try:
        url = await provider.login_url(request)
    except SsoProviderError as error:
        raise _provider_error(provider_id, error) from None
    ticket = tickets.issue(
        runtime, purpose, SsoFlowTicket(provider=provider_id, visit=request), FLOW_TIMEOUT_S
    )
    return SsoStarted(url=url, redirect_uri=request.redirect_uri, ticket=ticket)


async def _finish_flow(
    scope: Scope, purpose: str, body: SsoCallbackForm
) -> tuple[SsoProvider, SsoProfile, LoginAttempt]:
    """Validate the callback, and return the provider, the user's profile and the login attempt."""
    flow = tickets.redeem(scope.runtime, purpose, body.ticket, SsoFlowTicket)
    provider = _require_provider(scope.runtime, flow.provider)
    attempt = await begin_attempt(scope, f"sso {flow.visit.state}", None)
    if (
        body.provider != flow.provider
        or not hmac.compare_digest(body.state.encode(), flow.visit.state.encode())
        or (body.iss and body.iss.rstrip("/") != provider.issuer)
    ):
        raise tickets.invalid_ticket_error()
    await tickets.require_unspent(scope.runtime, flow.visit.state, FLOW_TIMEOUT_S)
    try:
        profile = await provider.exchange_code(flow.visit, body.code)
    except SsoProviderError as error:
        raise _provider_error(flow.provider, error) from None
    if not provider.policy.admits(profile.groups or ()):
        if profile.groups is None:
            raise _provider_error(flow.provider, SsoProviderError(profile.problem))
        logger.info("login without the required group provider=%s", flow.provider)
        raise ApiError(SSO_GROUP_REQUIRED)
    # Record it only after success, so that anonymous callers cannot fill the table.
    await tickets.spend(scope.runtime, flow.visit.state, FLOW_TIMEOUT_S)
    return provider, profile, attempt


def _require_provider(runtime: Runtime, provider_id: str) -> SsoProvider:
    provider = runtime.auth.sso_providers.get(provider_id)
    if provider is None:
        message = "This server has no such provider."
        raise invalid_form((("provider",), "UNKNOWN_PROVIDER", message))
    return provider


def _provider_error(provider_id: str, error: SsoProviderError) -> ApiError:
    """Log why a provider failed, and return an error. Only the operator learns the reason."""
    logger.warning("single sign-on failed provider=%s reason=%s", provider_id, error)
    message = "The provider did not confirm the login. Try again, or tell the operator."
    return invalid_form((("provider",), "PROVIDER_FAILED", message))

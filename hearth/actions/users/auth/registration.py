"""Registration, one-time links and password resets."""

import hashlib
import secrets
from collections.abc import Sequence

import msgspec
from msgspec.structs import replace

from hearth.actions.guilds.invites import (
    InviteeScope,
    join_with_new_account,
    validate_registration_invite,
)
from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.users.auth.attempts import begin_attempt
from hearth.actions.users.auth.mfa_codes import consume_mfa_code
from hearth.actions.users.auth.passkey_protocol import relying_party
from hearth.actions.users.auth.passwords import hash_password, make_credential
from hearth.actions.users.auth.recovery_keys import hash_recovery_key, load_recovery_keys
from hearth.actions.users.auth.revoked_sessions import revocation_rows
from hearth.actions.users.auth.security_emails import (
    login_facts,
    new_device_steps,
    security_email_steps,
)
from hearth.actions.users.auth.tokens import (
    issue_token,
    reenable_account,
    request_info,
    require_enabled,
    require_local_logins,
)
from hearth.actions.users.email_addresses import confirmed_address, email_disabled_error
from hearth.actions.users.email_queue import (
    acquire_email_quota,
    hash_email_address,
    prepare_account_email,
    store_email,
)
from hearth.core.commits import Commit, Entity, decode_commit, encode_commit
from hearth.core.errors import (
    INVALID_LINK,
    REGISTRATION_CLOSED,
    SHUTTING_DOWN,
    ApiError,
    invalid_form,
    rate_limited,
)
from hearth.core.i18n.negotiation import negotiate_locale
from hearth.core.operations import OPERATIONS, OPERATOR, SYSTEM, Principal, operation
from hearth.core.operator.models import UNKNOWN_UID, OperatorLogEntry
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.core.users.auth.login_methods import PasskeyRegister, PasskeySignupStart, SsoRegister
from hearth.core.users.auth.models import (
    ACTIVE,
    DISABLED,
    RECOVERY_KEY_KIND,
    Account,
    ClaimLinkForm,
    ClaimLinkStatusObject,
    ForgotPasswordForm,
    MfaCodeSubmission,
    NewAccountObject,
    NewPassword,
    OneTimeLink,
    ProviderObject,
    RegisterForm,
    RegistrationOptionsObject,
    ResetLinkForm,
    ResetLinkStatusObject,
    ResetObject,
    ResetPasswordForm,
    password_problem,
)
from hearth.core.users.models import Credential, User
from hearth.core.users.settings import JSON_SETTINGS, UserSetting, UserSettingsPatch
from hearth.core.validation import FormProblem
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope, SystemUserScope

LINK_TTL_S = 24 * 3600
"""How long a claim or reset link is valid."""

EMAIL_RESET_KIND = "forgot"
"""The kind of reset links that are sent by email. They also need the second factor."""

CREATOR_KIND = "maker"
"""Link rows of this kind only record which operator created a reset link."""

EMAIL_RESET_TTL_S = 3600
"""How long a reset link in an email is valid."""

MAX_RESETS_PER_EMAIL = 3
"""Maximum accounts with one address that get a reset link."""

MAX_NAME_INPUT_LENGTH = 64
"""Longer input is truncated. A valid name has at most 32 characters."""

FREE_ACCOUNTS_PER_IP = 5
"""Registrations allowed before backoff starts."""


# One-time links


async def create_one_time_link(
    runtime: Runtime,
    kind: str,
    user_id: int | None = None,
    *,
    seconds: int = LINK_TTL_S,
    creator_id: int = 0,
    code: str = "",
) -> str:
    """Create a link and return its URL. Older links of the same kind and user become invalid.

    A claim link replaces all earlier ones. Its user is the operator who made it in the console.
    For a reset link, that operator is `creator_id`. The default `code` is a long random one.
    """
    code = code or secrets.token_urlsafe(24)
    now = runtime.wall_ms()
    link = OneTimeLink(
        hash=_hash_code(code), kind=kind, user_id=user_id, expires_at_ms=now + seconds * 1000
    )
    cutoff_ms = runtime.expiry_clock.now_ms()
    existing = await runtime.metadata.one_time_links(kind)
    obsolete = [
        other
        for other in existing
        if kind == "claim" or other.user_id == user_id or other.expires_at_ms <= cutoff_ms
    ]
    save = [link]
    if creator_id:
        save.append(replace(link, hash=_creator_hash(link), kind=CREATOR_KIND, user_id=creator_id))
        obsolete += [
            other
            for other in await runtime.metadata.one_time_links(CREATOR_KIND)
            if other.expires_at_ms <= cutoff_ms
        ]
    await runtime.write(save, obsolete)
    page = "reset" if kind == EMAIL_RESET_KIND else kind
    return f"{runtime.settings.origin}/#{page}={code}"


async def require_one_time_link(runtime: Runtime, code: str, *kinds: str) -> OneTimeLink:
    """Return the link with `code`; raise 50020 if it is invalid or of another kind."""
    link = await runtime.metadata.one_time_link(_hash_code(code))
    if link is None or link.kind not in kinds or link.expires_at_ms <= runtime.wall_ms():
        raise ApiError(INVALID_LINK)
    return link


async def emailed_reset_links(runtime: Runtime, user_id: int) -> list[OneTimeLink]:
    """Return the reset links that were mailed to a user. A new address or password voids them."""
    return [
        link
        for link in await runtime.metadata.one_time_links(EMAIL_RESET_KIND)
        if link.user_id == user_id
    ]


async def password_reset_links(runtime: Runtime, user_id: int) -> list[OneTimeLink]:
    """Return all links that set a user's password. A new password voids them."""
    given = [
        link for link in await runtime.metadata.one_time_links("reset") if link.user_id == user_id
    ]
    emailed = await emailed_reset_links(runtime, user_id)
    return given + emailed + await load_recovery_keys(runtime, user_id)


async def _require_reset_link(runtime: Runtime, code: str) -> OneTimeLink:
    """Return the reset link or recovery key with `code`, or raise 50020."""
    key = await runtime.metadata.one_time_link(hash_recovery_key(code))
    if key is not None and key.kind == RECOVERY_KEY_KIND:
        return key
    return await require_one_time_link(runtime, code, "reset", EMAIL_RESET_KIND)


async def links_created_by(runtime: Runtime, user_id: int) -> list[OneTimeLink]:
    """Return the claim and reset links that a user created in the console, with creator rows.

    An intruder may have created them, so revoking the user's other sessions also revokes these.
    """
    links = await runtime.metadata.list_links_by_user(user_id)
    created = [link for link in links if link.kind in ("claim", CREATOR_KIND)]
    hashes = {link.hash for link in created}
    resets = await runtime.metadata.one_time_links("reset") if hashes else []
    return created + [link for link in resets if _creator_hash(link) in hashes]


def _creator_hash(link: OneTimeLink) -> bytes:
    return hashlib.sha256(CREATOR_KIND.encode() + link.hash).digest()


def _hash_code(code: str) -> bytes:
    return hashlib.sha256(code.encode()).digest()


# Registration


@operation("GET", "/auth/registration", any_leader=True, extension=True)
async def get_registration(scope: PublicScope) -> RegistrationOptionsObject:
    """Return the registration mode and the available login methods."""
    runtime = scope.runtime
    site = relying_party(runtime.settings.origin)
    return RegistrationOptionsObject(
        mode="closed" if runtime.settings.sso_only else runtime.settings.registration,
        sso_only=runtime.settings.sso_only,
        mail=runtime.email.is_enabled,
        identity=runtime.settings.identity,
        passkey_origin=None if site is None else site.origin,
        providers=[
            ProviderObject(
                id=id,
                name=provider.name,
                mode=provider.new_accounts or runtime.settings.registration,
            )
            for id, provider in runtime.auth.sso_providers.items()
        ],
    )


@operation("POST", "/auth/register", any_leader=True, extension=True)
async def register(scope: PublicScope, body: RegisterForm) -> NewAccountObject:
    """Create an account with an invite or claim link, or without one if registration is open."""
    runtime = scope.runtime
    link, is_local = await admit_signup(scope, body)
    user = await new_user(runtime, body.username, body.global_name, password_problem(body.password))
    credential = await make_credential(user.id, body.password)
    return await complete_registration(scope, user, [credential], body, link, is_local=is_local)


async def admit_signup(
    scope: PublicScope,
    body: RegisterForm | PasskeySignupStart | PasskeyRegister,
    action: str = "register",
) -> tuple[OneTimeLink | None, bool]:
    """Check that a caller may create an account with a password or a passkey.

    Return the claim link, if any, and `is_local` for `issue_token`.
    """
    runtime = scope.runtime
    code = body.invite or None
    link = None
    try:
        link = await require_claim_link(runtime, body.claim) if body.claim else None
    finally:
        # Behind a proxy or a published port, strangers can share the operator's address.
        if link is None:
            await throttle_by_ip(scope, action)
    is_local = link is None or link.user_id is not None
    if is_local:
        require_local_logins(runtime)
    await require_registration_allowed(
        runtime, "open" if link else runtime.settings.registration, code
    )
    return link, is_local


@operation("POST", "/auth/claim/check", rate=Rate(20, per=60), any_leader=True, extension=True)
async def check_claim_link(scope: PublicScope, body: ClaimLinkForm) -> ClaimLinkStatusObject:
    """Return whether the link for a new operator still works. The link is not used up."""
    try:
        await require_claim_link(scope.runtime, body.claim)
    except ApiError as error:
        if error.error is not INVALID_LINK:
            raise
        return ClaimLinkStatusObject(valid=False)
    asks = await _can_choose_creators(scope.runtime)
    return ClaimLinkStatusObject(valid=True, asks_guild_creators=asks or msgspec.UNSET)


async def _can_choose_creators(runtime: Runtime) -> bool:
    """Return whether the server is new, and its config file leaves open who creates guilds."""
    settings = runtime.operator.settings
    if settings is None or await runtime.metadata.has_accounts():
        return False
    return not settings.show().settings["communities.creators"].fixed


def _claim_entry(runtime: Runtime, user_id: int, creator_id: int | None) -> OperatorLogEntry:
    """Return the entry of the operator log for a used claim link."""
    creator = "the server or a command" if creator_id is None else f"<@{creator_id}>"
    return OperatorLogEntry(
        id=runtime.make_id(),
        at_ms=runtime.wall_ms(),
        uid=UNKNOWN_UID,
        action="use_claim_link",
        target_id=user_id,
        person_id=creator_id or 0,
        summary=f"Make <@{user_id}> an operator, with a link from {creator}",
    )


async def require_claim_link(runtime: Runtime, code: str) -> OneTimeLink:
    """Return a claim link. One from the console works only while its creator is an operator."""
    link = await require_one_time_link(runtime, code, "claim")
    if link.user_id is not None:
        creator = await runtime.metadata.account(link.user_id)
        if creator is None or not creator.operator or creator.disabled != ACTIVE:
            raise ApiError(INVALID_LINK)
    return link


async def require_registration_allowed(runtime: Runtime, mode: str, invite: str | None) -> None:
    """Reject a new account that the registration mode forbids, or whose invite is invalid."""
    if mode == "closed" or (mode == "invite" and invite is None):
        raise ApiError(REGISTRATION_CLOSED)
    if invite is not None:
        await validate_registration_invite(runtime, invite, needed=mode == "invite")


async def new_user(
    runtime: Runtime, username: str, global_name: object, other: FormProblem | None = None
) -> User:
    """Build an unsaved user. Username errors are reported together with the `other` problem."""
    name = usernames.normalize_username(username[:MAX_NAME_INPUT_LENGTH])
    problem = usernames.username_problem(name) or await _username_conflict(runtime, name)
    problems = [item for item in (problem, other) if item is not None]
    if problems:
        raise invalid_form(*problems)
    return User(
        id=runtime.make_id(),
        username=name,
        global_name=_clean_display_name(global_name),
        skeleton=usernames.skeleton(name),
    )


# On a crash: the callee makes the whole change.
async def complete_registration(
    scope: PublicScope,
    user: User,
    store_only: Sequence[Entity],
    body: RegisterForm | PasskeyRegister | SsoRegister,
    claim: OneTimeLink | None,
    *,
    is_local: bool,
) -> NewAccountObject:
    """Save a new account, use its invite and claim link, and return its first token."""
    runtime = scope.runtime
    entities: list[Entity] = [user, *store_only]
    invite, used = body.invite or None, [] if claim is None else [claim]
    if claim is not None:
        entities.append(Account(user_id=user.id, operator=True, claim=claim.hash))
        entities.append(_claim_entry(runtime, user.id, claim.user_id))
        if body.guild_creators and await _can_choose_creators(runtime):
            # This comes first: after a crash, the link still works and asks again.
            change = OPERATIONS["change_server_settings"]
            values = {"values": {"communities.creators": body.guild_creators}}
            await dispatch(
                runtime, change.handler, OPERATOR, {}, msgspec.convert(values, change.body)
            )
    if locale := negotiate_locale(accept_language(scope)):
        data = msgspec.json.encode(UserSettingsPatch(locale=locale, locale_confirmed=True))
        entities.append(UserSetting(user_id=user.id, kind=JSON_SETTINGS, data=data))
    if invite is None:
        await save_account(runtime, entities, used)
    else:
        principal = Principal(kind="user", user_id=user.id)
        rows = NewAccountRows(encode_commit(Commit(0, 0, 0, entities, used)))
        await dispatch(runtime, register_member, principal, {"code": invite}, rows)
    steps = new_device_steps(runtime, user.id, login_facts(scope))
    async with follow_up(scope, *steps, background=True) as entries:
        return NewAccountObject(
            token=await issue_token(runtime, user, scope, entries, is_local=is_local)
        )


class NewAccountRows(msgspec.Struct):
    """An encoded commit with the rows of a new account, the user first, and its used links."""

    commit: bytes


@operation(name="register_member", commits=True)
async def register_member(scope: InviteeScope, code: str, body: NewAccountRows) -> None:
    """Store an account, its membership and the invite's use in one transaction."""
    runtime, rows = scope.runtime, decode_commit(body.commit)
    if rows.unknown_types:  # The caller runs a newer version.
        raise ApiError(SHUTTING_DOWN)
    user = rows.save[0]
    assert isinstance(user, User)
    runtime.users.add([user])
    try:
        await join_with_new_account(scope, code, rows.save, rows.delete)
    except ConflictError as error:
        raise await _conflict_error(runtime, user, rows.delete) from error


async def throttle_by_ip(scope: PublicScope, action: str = "register") -> None:
    """Reject an address that creates too many accounts, or tries too many links or names."""
    runtime, address = scope.runtime, request_info(scope, "address")
    if not address:
        return
    free = max(1, int(FREE_ACCOUNTS_PER_IP * runtime.settings.scale))
    if wait := await runtime.counters.attempt((action, address), free, runtime.clock.now()):
        raise rate_limited(round(wait, 3))


async def require_username_available(runtime: Runtime, name: str, except_id: int = 0) -> None:
    """Reject a username that is taken by another user, or confusable with one that is."""
    if await _username_conflict(runtime, name, except_id) is not None:
        raise username_taken_error()


async def _username_conflict(runtime: Runtime, name: str, except_id: int = 0) -> FormProblem | None:
    metadata = runtime.metadata
    for found in (
        await metadata.user_by_name(name),
        await metadata.user_by_skeleton(usernames.skeleton(name)),
    ):
        if found is not None and found.id != except_id:
            return _USERNAME_TAKEN
    return None


async def save_account(
    runtime: Runtime, entities: list[Entity], delete: Sequence[OneTimeLink] = ()
) -> None:
    """Save a new account. If two requests use one name or link, one of them is rejected."""
    user = entities[0]
    assert isinstance(user, User)
    try:
        await runtime.save(entities, delete=delete)
    except ConflictError as error:
        raise await _conflict_error(runtime, user, delete) from error


async def _conflict_error(runtime: Runtime, user: User, links: Sequence[Entity]) -> ApiError:
    if links and await runtime.metadata.user_by_name(user.username) is None:
        return ApiError(INVALID_LINK)
    return username_taken_error()


_USERNAME_TAKEN: FormProblem = (("username",), "USERNAME_ALREADY_TAKEN", "Username is unavailable.")


def username_taken_error() -> ApiError:
    """Return the error for a name that another user has."""
    return invalid_form(_USERNAME_TAKEN)


def _clean_display_name(text: object) -> str | None:
    """Return a display name without spaces around it, or None if it is empty."""
    return text.strip() or None if isinstance(text, str) else None


# Passwords


# On a crash: the effect is that of a lost response.
@operation("POST", "/auth/forgot", any_leader=True, extension=True)
async def forgot_password(scope: PublicScope, body: ForgotPasswordForm) -> None:
    """Send a password reset link to an account's verified email address.

    `login` is a username or an email address. Unknown accounts get the same response with the same
    timing. On a server without email, the operator can create a reset link.
    """
    require_local_logins(scope.runtime)
    if not scope.runtime.email.is_enabled:
        raise email_disabled_error("login")
    await throttle_by_ip(scope, "forgot")
    scope.runtime.tasks.start(
        _send_reset_emails(scope.runtime, body.login.strip(), accept_language(scope)),
        name="forgot-mail",
    )


async def _send_reset_emails(runtime: Runtime, login: str, language: str) -> None:
    """Send a reset link to each account with this name or address.

    `language` is the Accept-Language header of the request.
    """
    metadata = runtime.metadata
    if "@" in login:
        rows = await metadata.find_email_addresses(hash_email_address(runtime, login))
        users = await metadata.users([row.user_id for row in rows[:MAX_RESETS_PER_EMAIL]])
    else:
        user = await metadata.user_by_name(
            usernames.normalize_username(login[:MAX_NAME_INPUT_LENGTH])
        )
        users = [] if user is None else [user]
    for user in users:
        account = await metadata.account(user.id)
        to = await confirmed_address(runtime, user.id)
        locked = account is not None and account.disabled not in (ACTIVE, DISABLED)
        if (
            to is None
            or locked
            or not await acquire_email_quota(runtime, user.id, f"reset {user.id}", to)
        ):
            continue
        link = await create_one_time_link(
            runtime, EMAIL_RESET_KIND, user.id, seconds=EMAIL_RESET_TTL_S
        )
        texts = await texts_for(runtime, user.id, language)
        email = prepare_account_email(
            runtime, user, to, texts, texts.reset, link, hours=EMAIL_RESET_TTL_S // 3600
        )
        await store_email(runtime, email)


@operation("POST", "/auth/reset/check", rate=Rate(20, per=60), any_leader=True, extension=True)
async def check_reset_link(scope: PublicScope, body: ResetLinkForm) -> ResetLinkStatusObject:
    """Return whose password a reset link can set, if it still works. The link is not used up."""
    runtime = scope.runtime
    try:
        link = await _require_reset_link(runtime, body.token)
    except ApiError as error:
        if error.error is not INVALID_LINK:
            raise
        return ResetLinkStatusObject(username=None)
    users = await runtime.metadata.users([link.user_id or 0])
    return ResetLinkStatusObject(username=users[0].username if users else None)


# On a crash: the callee makes the whole change.
@operation("POST", "/auth/reset", any_leader=True, extension=True)
async def reset_password(scope: PublicScope, body: ResetPasswordForm) -> ResetObject:
    """Set a new password with a reset link, and revoke all tokens of the account.

    A link from an email or a recovery key also needs a code if the account has a second factor.
    Without the code, the response asks for it.
    """
    runtime = scope.runtime
    await throttle_by_ip(scope)
    link = await _require_reset_link(runtime, body.token)
    creator = await runtime.metadata.one_time_link(_creator_hash(link))
    is_self_service = link.kind in (EMAIL_RESET_KIND, RECOVERY_KEY_KIND)
    is_local = is_self_service or creator is not None
    if is_local:
        require_local_logins(runtime)
    user_id = link.user_id or 0
    (user,) = await runtime.metadata.users([user_id]) or (None,)
    if user is None:
        raise ApiError(INVALID_LINK)
    await require_enabled(runtime, user_id, undelete=True)
    given = None
    if is_self_service and await runtime.metadata.second_factor(user_id) is not None:
        if not body.code:
            return ResetObject(
                user_id=str(user_id),
                mfa=True,
                totp=True,
                backup=True,
                sms=False,
                webauthn=None,
                ticket=body.token,
            )
        given = MfaCodeSubmission(body.code)
    request = NewPassword(
        link=link.hash, password_hash=await hash_password(body.password), code=given
    )
    attempt = None if given is None else await begin_attempt(scope, f"mfa {user_id}", user_id)
    params = {"user_id": user.id, "language": accept_language(scope)}
    await dispatch(runtime, set_password, SYSTEM, params, request)
    if attempt is not None:
        await attempt.succeed()
    await runtime.counters.reset_failures(("name", user.username, None))
    await reenable_account(runtime, user_id)
    return ResetObject(token=await issue_token(runtime, user, scope, is_local=is_local))


@operation(name="set_password", commits=True)
async def set_password(scope: SystemUserScope, body: NewPassword) -> None:
    """Use a reset link and store the new password. The aggregate's lock lets one request win."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    link = await runtime.metadata.one_time_link(body.link)
    if link is None or link.user_id != user_id:
        raise ApiError(INVALID_LINK)
    if body.code is not None:
        await consume_mfa_code(runtime, user_id, body.code)
    tokens = await runtime.metadata.user_tokens(user_id)
    credential = Credential(user_id=user_id, password_hash=body.password_hash)
    store_only = [credential, *revocation_rows(runtime, tokens)]
    granted = await runtime.metadata.list_authorizations(user_id)
    links = await password_reset_links(runtime, user_id) + await links_created_by(runtime, user_id)
    held, events = await hold_scheduled(runtime, user_id, {})
    async with follow_up(scope, *security_email_steps(scope, user_id, "password")) as entries:
        await runtime.commit(
            scope.aggregate, [], [*links, *tokens, *granted], events, [*store_only, *held, *entries]
        )

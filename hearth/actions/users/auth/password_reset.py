"""Password resets: by email, with a recovery key, or with an operator's link."""

import msgspec
from msgspec.structs import replace

from hearth.actions.users.auth.attempts import begin_attempt
from hearth.actions.users.auth.former_usernames import find_former_owner
from hearth.actions.users.auth.grants import load_grants
from hearth.actions.users.auth.history import build_security_event, client_params
from hearth.actions.users.auth.login_methods import load_login_methods
from hearth.actions.users.auth.mfa_codes import consume_mfa_code
from hearth.actions.users.auth.one_time_links import (
    EMAIL_RESET_KIND,
    EMAIL_RESET_TTL_S,
    OPERATOR_RESET_KIND,
    create_one_time_link,
    creator_hash,
    hash_link_code,
    require_one_time_link,
)
from hearth.actions.users.auth.passwords import hash_password
from hearth.actions.users.auth.recovery import commit_recovery, renew_backup_codes
from hearth.actions.users.auth.recovery_keys import KEY_TTL_MS, hash_recovery_key
from hearth.actions.users.auth.registration import throttle_by_ip
from hearth.actions.users.auth.revocation import Revocation, plan_revocation
from hearth.actions.users.auth.tokens import (
    issue_token,
    reenable_account,
    require_enabled,
    require_local_logins,
)
from hearth.actions.users.email_addresses import (
    confirmed_address,
    decrypt_address,
    email_disabled_error,
    is_link_valid,
    load_former_addresses,
)
from hearth.actions.users.email_queue import (
    acquire_email_quota,
    hash_email_address,
    prepare_account_email,
    store_email,
)
from hearth.core.errors import (
    INVALID_LINK,
    ApiError,
)
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.operations import SYSTEM, operation
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.core.users.auth.access import SETTLE_MS, SIGNUP_PERIOD_MS, Access, Trigger
from hearth.core.users.auth.models import (
    ACTIVE,
    DISABLED,
    RECOVERY_KEY_KIND,
    ForgotPasswordForm,
    MfaCodeSubmission,
    NewPassword,
    OneTimeLink,
    ResetLinkForm,
    ResetLinkStatusObject,
    ResetPasswordForm,
)
from hearth.core.users.auth.security import TAKE_BACK_MS, ResetObject
from hearth.core.users.models import Credential
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope, SystemUserScope

MAX_RESETS_PER_EMAIL = 3
"""Maximum accounts with one address that get a reset link."""

_TAKE_BACK_KIND = "take back"
"""Stands for the link of a replaced address, which has a table of its own."""


# On a crash: the effect is that of a lost response.
@operation("POST", "/auth/forgot", runs_on="any_leader", extension=True)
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
    name = usernames.parse_username(login)
    if "@" in name:
        rows = await metadata.find_email_addresses(hash_email_address(runtime, login))
        users = await metadata.users([row.user_id for row in rows[:MAX_RESETS_PER_EMAIL]])
    else:
        # An intruder may have renamed the account.
        user = await metadata.user_by_name(name) or await find_former_owner(runtime, name)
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
        link = await create_one_time_link(runtime, EMAIL_RESET_KIND, user.id)
        texts = await texts_for(runtime, user.id, language)
        email = prepare_account_email(
            runtime, user, to, texts, texts.reset, link, hours=EMAIL_RESET_TTL_S // 3600
        )
        await store_email(runtime, email)


async def _require_reset_link(runtime: Runtime, code: str) -> OneTimeLink:
    """Return the reset link, recovery key or take-back link with `code`, or raise 50020."""
    key = await runtime.metadata.one_time_link(hash_recovery_key(code))
    if key is not None and key.kind == RECOVERY_KEY_KIND:
        return key
    former = await runtime.metadata.former_address(hash_link_code(code))
    if former is not None and is_link_valid(runtime, former):
        return OneTimeLink(
            hash=former.link_hash,
            kind=_TAKE_BACK_KIND,
            user_id=former.user_id,
            expires_at_ms=created_ms(former.id) + TAKE_BACK_MS,
        )
    return await require_one_time_link(runtime, code, OPERATOR_RESET_KIND, EMAIL_RESET_KIND)


@operation("POST", "/auth/reset/check", rate=Rate(20, per=60), runs_on="any_leader", extension=True)
async def check_reset_link(scope: PublicScope, body: ResetLinkForm) -> ResetLinkStatusObject:
    """Return whose password a reset link can set, if it still works. The link is not used up."""
    runtime = scope.runtime
    try:
        link = await _require_reset_link(runtime, body.token)
    except ApiError as error:
        if error.error is not INVALID_LINK:
            raise
        return ResetLinkStatusObject(username=None)
    user_id = link.user_id or 0
    users = await runtime.metadata.users([user_id])
    username = users[0].username if users else None
    # Password managers save this name with the new password.
    for rename in await load_grants(runtime, user_id, [Access.USERNAME]):
        if rename.is_suspect(user_id, runtime.wall_ms()):
            username = rename.name
    return ResetLinkStatusObject(
        username=username,
        user_id=str(user_id),
        restores_email=link.kind == _TAKE_BACK_KIND or msgspec.UNSET,
    )


@operation("POST", "/auth/reset", runs_on="any_leader", extension=True)
async def reset_password(scope: PublicScope, body: ResetPasswordForm) -> ResetObject:
    """Set a new password with a reset link, and end all sessions and whatever was recently added.

    A link from an email or a recovery key also needs a code if the account has a second factor.
    Without the code, the response asks for it. The link that an email address gets when it is
    replaced, or when a second factor is added, also restores that address and secures the account.
    """
    runtime = scope.runtime
    await throttle_by_ip(scope)
    link = await _require_reset_link(runtime, body.token)
    creator = await runtime.metadata.one_time_link(creator_hash(link))
    is_self_service = link.kind != OPERATOR_RESET_KIND
    is_local = is_self_service or creator is not None
    if is_local:
        require_local_logins(runtime)
    user_id = link.user_id or 0
    (user,) = await runtime.metadata.users([user_id]) or (None,)
    if user is None:
        raise ApiError(INVALID_LINK)
    await require_enabled(runtime, user_id, undelete=True)
    given = None
    if is_self_service and await _needs_code(runtime, user_id, link):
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
    method = "signup" if await _is_unopened(runtime, user_id) else "reset"
    handler = take_account_back if link.kind == _TAKE_BACK_KIND else set_password
    result = await dispatch(runtime, handler, SYSTEM, client_params(scope, user_id), request)
    if attempt is not None:
        await attempt.succeed()
    await runtime.counters.reset_failures(("name", user.username, None))
    await reenable_account(runtime, user_id)
    token = await issue_token(runtime, user, method, scope, is_local=is_local)
    return replace(result, token=token)


async def _is_unopened(runtime: Runtime, user_id: int) -> bool:
    """Return whether an operator has just made the account. Its first link is then its sign-up."""
    if runtime.wall_ms() - created_ms(user_id) >= SIGNUP_PERIOD_MS:
        return False
    methods = await load_login_methods(runtime, user_id)
    if methods.password or methods.passkeys or methods.identities:
        return False
    events = await runtime.metadata.security_events(user_id, MAX_ID, limit=10)
    return all(event.detail in ("signup", "reset_link") for event in events)


async def _needs_code(runtime: Runtime, user_id: int, link: OneTimeLink) -> bool:
    """Return whether a link needs the second factor.

    An established factor always guards the account. A newer one may be an intruder's, so it can't
    block an address or a key that is known to be the owner's.
    """
    factors = await load_grants(runtime, user_id, [Access.SECOND_FACTOR])
    if not factors:
        return False
    factor = factors[0]
    at_ms = runtime.wall_ms()
    if link.kind == _TAKE_BACK_KIND:
        at_ms = link.expires_at_ms - TAKE_BACK_MS
    if at_ms - factor.added_at_ms > SETTLE_MS or not factor.is_suspect(user_id, at_ms):
        return True
    if link.kind == RECOVERY_KEY_KIND:
        keys = await load_grants(runtime, user_id, [Access.RECOVERY_KEY])
        return any(key.is_suspect(user_id, at_ms) for key in keys)
    if link.kind == EMAIL_RESET_KIND:
        # The address is trusted if it already has the link that undoes this factor.
        address = await runtime.metadata.get_email_address(user_id)
        formers = await load_former_addresses(runtime, user_id)
        hashes = [row.hash for row in formers if created_ms(row.id) >= factor.added_at_ms]
        return address is None or address.hash not in hashes
    return False


@operation(lock="call")
async def set_password(scope: SystemUserScope, body: NewPassword) -> ResetObject:
    """Use a reset link and store the new password. The aggregate's lock lets one request win.

    Return what has ended.
    """
    runtime, user_id = scope.runtime, scope.aggregate.id
    link = await runtime.metadata.one_time_link(body.link)
    if link is None or link.user_id != user_id:
        raise ApiError(INVALID_LINK)
    held_since_ms = 0
    spared: list[Access] = []
    if link.kind == RECOVERY_KEY_KIND:
        held_since_ms = link.expires_at_ms - KEY_TTL_MS
    elif link.kind == EMAIL_RESET_KIND:
        spared.append(Access.EMAIL)
        for address in await load_grants(runtime, user_id, [Access.EMAIL]):
            held_since_ms = address.added_at_ms
    plan = await _plan_new_password(scope, Trigger.PASSWORD_RESET, body, held_since_ms, spared)
    plan.record(await build_security_event(scope, "password_reset"))
    return await _commit_reset(plan)


@operation(lock="call")
async def take_account_back(scope: SystemUserScope, body: NewPassword) -> ResetObject:
    """Restore a replaced address, and secure the account with a new password.

    Return what has ended.
    """
    runtime, user_id = scope.runtime, scope.aggregate.id
    former = await runtime.metadata.former_address(body.link)
    if former is None or former.user_id != user_id:
        raise ApiError(INVALID_LINK)
    plan = await _plan_new_password(
        scope, Trigger.SECURE, body, former.verified_at_ms, spared=[Access.EMAIL]
    )
    address = EmailAddress(
        user_id=user_id,
        address=former.address,
        hash=former.hash,
        verified_at_ms=former.verified_at_ms,
    )
    # The oldest address wins, however often an intruder has changed it since.
    for grant in await load_grants(runtime, user_id, [Access.EMAIL, Access.FORMER_EMAIL]):
        if grant.access is Access.FORMER_EMAIL and grant.id < former.id:
            continue
        if grant.name == decrypt_address(runtime, address):
            plan.delete += grant.rows  # The owner loses nothing, so it isn't reported.
        else:
            plan.end(grant)
    event = await build_security_event(scope, "email_restored")
    plan.record(replace(event, row=replace(event.row, session_id=former.session_id)))
    return await _commit_reset(plan, address)


async def _plan_new_password(
    scope: SystemUserScope,
    trigger: Trigger,
    body: NewPassword,
    held_since_ms: int,
    spared: list[Access],
) -> Revocation:
    user_id = scope.aggregate.id
    if body.code is not None:
        await consume_mfa_code(scope.runtime, user_id, body.code)
        spared = [*spared, Access.SECOND_FACTOR]
    plan = await plan_revocation(
        scope, trigger, spared=spared, trusts_signup=True, held_since_ms=held_since_ms
    )
    plan.store.append(Credential(user_id=user_id, password_hash=body.password_hash))
    return plan


async def _commit_reset(plan: Revocation, address: EmailAddress | None = None) -> ResetObject:
    backup_codes = await renew_backup_codes(plan)
    if backup_codes:
        # A later recovery must end these too, in case this one was an intruder's.
        plan.record(await build_security_event(plan.scope, "backup_codes_created", is_quiet=True))
    await commit_recovery(plan, sets_password=True, address=address)
    return ResetObject(ended=plan.ended_items(), backup_codes=backup_codes)

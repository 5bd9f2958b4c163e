"""Registration: who may create an account, and what it begins with."""

from collections.abc import Sequence

import msgspec

from hearth.actions.guilds.invites import (
    InviteeScope,
    join_with_invite,
    validate_registration_invite,
)
from hearth.actions.users.auth.former_usernames import find_former_owner
from hearth.actions.users.auth.one_time_links import require_one_time_link
from hearth.actions.users.auth.passkey_protocol import relying_party
from hearth.actions.users.auth.passwords import make_credential
from hearth.actions.users.auth.security_emails import (
    login_facts,
    new_device_steps,
)
from hearth.actions.users.auth.tokens import (
    issue_token,
    request_info,
    require_local_logins,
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
from hearth.core.operations import OPERATIONS, OPERATOR, Principal, operation
from hearth.core.operator.models import UNKNOWN_UID, OperatorLogEntry
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.core.users.auth.login_methods import (
    Passkey,
    PasskeyRegister,
    PasskeySignupStart,
    SsoIdentity,
    SsoRegister,
)
from hearth.core.users.auth.models import (
    ACTIVE,
    Account,
    ClaimLinkForm,
    ClaimLinkStatusObject,
    NewAccountObject,
    OneTimeLink,
    ProviderObject,
    RegisterForm,
    RegistrationOptionsObject,
    password_problem,
)
from hearth.core.users.models import User
from hearth.core.users.settings import JSON_SETTINGS, UserSetting, UserSettingsPatch
from hearth.core.validation import FormProblem
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.languages import accept_language
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope, Scope

MAX_NAME_INPUT_LENGTH = 64
"""Longer input is truncated. A valid name has at most 32 characters."""

FREE_ACCOUNTS_PER_IP = 5
"""Registrations allowed before backoff starts."""


@operation("GET", "/auth/registration", runs_on="any_leader", extension=True)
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


@operation("POST", "/auth/register", runs_on="any_leader", extension=True)
async def register(scope: PublicScope, body: RegisterForm) -> NewAccountObject:
    """Create an account with an invite or claim link, or without one if registration is open."""
    runtime = scope.runtime
    link, is_local = await admit_signup(scope, body)
    user = await new_user(runtime, body.username, body.global_name, password_problem(body.password))
    credential = await make_credential(user.id, body.password)
    return await complete_registration(scope, user, [credential], body, link, is_local=is_local)


async def admit_signup(
    scope: Scope,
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


@operation("POST", "/auth/claim/check", rate=Rate(20, per=60), runs_on="any_leader", extension=True)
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
    name = usernames.parse_username(username[:MAX_NAME_INPUT_LENGTH])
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


async def complete_registration(
    scope: Scope,
    user: User,
    store_only: Sequence[Entity],
    body: RegisterForm | PasskeyRegister | SsoRegister,
    claim: OneTimeLink | None,
    *,
    is_local: bool,
    delete: Sequence[Entity] = (),
) -> NewAccountObject:
    """Save a new account, use its invite and claim link, and return its first token."""
    runtime = scope.runtime
    entities: list[Entity] = [user, *store_only]
    invite, used = body.invite or None, [*delete] if claim is None else [*delete, claim]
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
    method_id = next((row.id for row in store_only if isinstance(row, Passkey | SsoIdentity)), 0)
    steps = new_device_steps(runtime, user.id, login_facts(scope))
    async with follow_up(scope, *steps, background=True) as entries:
        return NewAccountObject(
            token=await issue_token(
                runtime, user, "signup", scope, entries, is_local=is_local, method_id=method_id
            )
        )


class NewAccountRows(msgspec.Struct):
    """An encoded commit with the rows of a new account, the user first, and its used links."""

    commit: bytes


@operation(lock="call")
async def register_member(scope: InviteeScope, code: str, body: NewAccountRows) -> None:
    """Store an account, its membership and the invite's use in one transaction."""
    runtime, rows = scope.runtime, decode_commit(body.commit)
    if rows.unknown_types:  # The caller runs a newer version.
        raise ApiError(SHUTTING_DOWN)
    user = rows.save[0]
    assert isinstance(user, User)
    runtime.users.add([user])
    if runtime.user(user.id).guest:  # Their own leader's broadcast is still on its way.
        await runtime.users.refresh([user.id])
    try:
        await join_with_invite(scope, code, rows.save, rows.delete)
    except ConflictError as error:
        raise await _conflict_error(runtime, user, rows.delete) from error


async def throttle_by_ip(scope: Scope, action: str = "register") -> None:
    """Reject an address that creates too many accounts, or tries too many links or names."""
    runtime, address = scope.runtime, request_info(scope, "address")
    if not address:
        return
    free = max(1, int(FREE_ACCOUNTS_PER_IP * runtime.settings.scale))
    if wait := await runtime.counters.attempt((action, address), free, runtime.clock.now()):
        raise rate_limited(round(wait, 3))


async def require_username_available(runtime: Runtime, name: str, except_id: int = 0) -> None:
    """Reject a username that another user has or recently had, or that is confusable with one."""
    if await _username_conflict(runtime, name, except_id) is not None:
        raise username_taken_error()


async def _username_conflict(runtime: Runtime, name: str, except_id: int = 0) -> FormProblem | None:
    metadata = runtime.metadata
    for found in (
        await metadata.user_by_name(name),
        await metadata.user_by_skeleton(usernames.skeleton(name)),
        # This comes last, so that a concurrent rename can't slip between the reads.
        await find_former_owner(runtime, name),
    ):
        if found is not None and found.id != except_id:
            return _USERNAME_TAKEN
    return None


async def save_account(
    runtime: Runtime, entities: list[Entity], delete: Sequence[Entity] = ()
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

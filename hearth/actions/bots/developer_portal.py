"""Operations for application owners: create and delete applications, and reset their secrets."""

import secrets

from msgspec.structs import replace

from hearth.actions.bots.applications import (
    ensure_key_pair,
    get_application,
    serialize_application,
    with_new_key_pair,
)
from hearth.actions.bots.scopes import ApplicationOwnerScope
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES
from hearth.actions.users.auth.history import build_application_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.registration import require_username_available, save_account
from hearth.actions.users.auth.revocation import plan_revocation
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.users.auth.tokens import make_token
from hearth.actions.users.users import update_my_user
from hearth.core.bots.models import (
    ApplicationAllowance,
    ApplicationCreate,
    ApplicationObject,
    BotPatch,
    BotTokenObject,
    ClientSecretObject,
)
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    APPLICATIONS_CLOSED,
    MAX_APPLICATIONS,
    ApiError,
    invalid_form,
)
from hearth.core.idempotency import Action
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.core.users.auth.access import Trigger
from hearth.core.users.auth.models import ACTIVE, MyUserPatch, PasswordForm
from hearth.core.users.models import Application, User, UserObject, hash_client_secret, user_object
from hearth.runtime.dispatch import dispatch
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, SystemUserScope

PATH = "/applications/{application_id}"

CREATE_RATE = Rate(20, per=3600)
"""Rate limit for new applications. Every deleted bot leaves an anonymized user row behind."""


async def create_application_with_bot(
    runtime: Runtime, owner_id: int, name: str, *, flags: int = 0, by_operator: bool = False
) -> Application:
    """Create an application and its bot, without a token. Name errors refer to `username`."""
    username = usernames.normalize_username(name)
    problem = usernames.bot_name_problem(username, by_operator=by_operator)
    if problem is not None:
        raise invalid_form(problem)
    await require_username_available(runtime, username)
    # As in Discord's newer applications, the bot has the application's ID.
    bot = User(
        id=runtime.make_id(),
        username=username,
        global_name=usernames.bot_display_name(name),
        bot=True,
        skeleton=usernames.skeleton(username),
    )
    draft = Application(id=bot.id, bot_id=bot.id, owner_id=owner_id, name=name, flags=flags)
    application = with_new_key_pair(runtime, draft)
    await save_account(runtime, [bot, application])
    return application


@operation("GET", "/applications", extension=True)
async def list_applications(scope: HumanScope) -> list[ApplicationObject]:
    """Return the applications that the caller owns, oldest first."""
    runtime = scope.runtime
    results: list[ApplicationObject] = []
    for application in await runtime.metadata.owned_applications(scope.caller.user_id):
        item = await serialize_application(runtime, await ensure_key_pair(runtime, application))
        item.has_token = bool(await runtime.metadata.token_hashes([application.bot_id]))
        item.has_secret = application.secret_hash is not None
        results.append(item)
    return results


@operation("GET", "/users/@me/application-allowance", extension=True)
async def get_application_allowance(scope: HumanScope) -> ApplicationAllowance:
    """Return whether the caller may create applications, and how many."""
    settings = scope.runtime.settings
    allowed = settings.application_creators == "everyone"
    if settings.application_creators == "operators":
        account = await scope.runtime.metadata.account(scope.caller.user_id)
        allowed = account is not None and account.operator
    return ApplicationAllowance(allowed, settings.applications_per_person)


@operation(
    "POST",
    "/applications",
    lock="call",
    status=201,
    rate=CREATE_RATE,
    extension=True,
    retry=refetch(Application, get_application),
)
async def create_application(scope: HumanScope, body: ApplicationCreate) -> ApplicationObject:
    """Create an application with a bot of the same name, without privileged intents."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    allowance = await get_application_allowance(scope)
    if not allowance.allowed:
        raise ApiError(APPLICATIONS_CLOSED)
    if len(await runtime.metadata.owned_applications(caller_id)) >= allowance.most:
        raise ApiError(MAX_APPLICATIONS)
    await require_active_session(scope)  # The account may have been deleted while this call waited.
    try:
        application = await create_application_with_bot(runtime, caller_id, body.name)
    except ApiError as exc:
        if "errors" not in exc.extra:
            raise
        errors = {"name": exc.extra["errors"]["username"]}
        raise ApiError(exc.error, {"errors": errors}) from None
    return await serialize_application(runtime, application)


@operation("POST", f"{PATH}/delete", extension=True)
async def delete_application(
    scope: ApplicationOwnerScope, application_id: int, body: PasswordForm
) -> None:
    """Delete an application and its bot. The bot's messages remain, anonymized."""
    await reauthenticate(scope, body.password)
    handler = OPERATIONS["erase_user"].handler
    await dispatch(scope.runtime, handler, SYSTEM, {"user_id": scope.application.bot_id})


@operation("PATCH", f"{PATH}/bot", body_bytes=IMAGE_BODY_BYTES, extension=True)
async def update_application_bot(
    scope: ApplicationOwnerScope, application_id: int, body: BotPatch
) -> UserObject:
    """Update the username or avatar of an application's bot."""
    bot = Principal(kind="bot", user_id=scope.application.bot_id)
    patch = MyUserPatch(username=body.username, avatar=body.avatar)
    await dispatch(scope.runtime, update_my_user, bot, {}, patch)
    return user_object(scope.runtime.user(bot.user_id))


@operation("POST", f"{PATH}/bot/reset", extension=True, retry=Action())
async def reset_application_token(
    scope: ApplicationOwnerScope, application_id: int, body: PasswordForm
) -> BotTokenObject:
    """Replace all of a bot's tokens with a new one, and close its connections."""
    await reauthenticate(scope, body.password)
    event = await build_application_event(scope, "bot_token_reset", scope.application)
    token = await rotate_bot_token(scope.runtime, scope.application.bot_id)
    await scope.runtime.write([event.row], events=[event])
    return token


# On a crash: the effect is that of a lost response.
async def rotate_bot_token(runtime: Runtime, bot_id: int) -> BotTokenObject:
    """Replace all of a bot's tokens with a new one. Fails if the bot is suspended or deleted."""
    return await dispatch(runtime, replace_tokens, SYSTEM, {"user_id": bot_id})


@operation(lock="call")
async def replace_tokens(scope: SystemUserScope) -> BotTokenObject:
    """Replace a bot's tokens atomically, under its aggregate lock."""
    runtime, bot_id = scope.runtime, int(scope.params["user_id"])
    account = await runtime.metadata.account(bot_id)
    if account is not None and account.disabled != ACTIVE:
        raise ApiError(ACCOUNT_DISABLED)
    plan = await plan_revocation(scope, Trigger.FULL_LOGOUT)
    text, token = make_token(runtime, bot_id)
    plan.store.append(token)
    await plan.commit()
    return BotTokenObject(text)


@operation("POST", f"{PATH}/reset", lock="call", extension=True, retry=Action())
async def reset_application_secret(
    scope: ApplicationOwnerScope, application_id: int, body: PasswordForm
) -> ClientSecretObject:
    """Replace the client secret. Tokens that users have granted stay valid."""
    await reauthenticate(scope, body.password)
    secret = secrets.token_urlsafe(24)
    after = replace(scope.application, secret_hash=hash_client_secret(secret))
    event = await build_application_event(scope, "app_secret_reset", after)
    await scope.runtime.commit(
        scope.aggregate, save=[after], events=[event], store_only=[event.row]
    )
    return ClientSecretObject(secret)

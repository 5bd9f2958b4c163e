"""Operations of people who own applications: create and delete them, and reset their secrets."""

import secrets

from msgspec.structs import replace

from hearth.actions.bots.applications import keyed, shown, with_keys
from hearth.actions.bots.scopes import AsApplicationOwner
from hearth.actions.messages.assets import PICTURE_BODY_BYTES
from hearth.actions.people.accounts import check_free, save_account
from hearth.actions.people.auth import make_token, prove
from hearth.actions.people.ended_sessions import ended
from hearth.actions.people.tickets import check_session
from hearth.core import names
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    APPLICATIONS_CLOSED,
    MAX_APPLICATIONS,
    Refused,
    invalid_form,
)
from hearth.core.limits import Rate
from hearth.core.models.accounts import ACTIVE, MyUserPatch, PasswordGiven
from hearth.core.models.applications import (
    Allowance,
    ApplicationCreate,
    ApplicationObject,
    BotPatch,
    BotTokenObject,
    ClientSecretObject,
)
from hearth.core.models.users import Application, User, UserObject, hash_of_secret, user_object
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.world.gate import call
from hearth.world.scopes import AsPerson, OfUser
from hearth.world.world import World

PATH = "/applications/{application_id}"

CREATIONS = Rate(20, per=3600)
"""Rate limit for new applications. Each deleted bot leaves a user without a name behind."""


async def make_application(
    world: World, owner_id: int, name: str, *, flags: int = 0, by_operator: bool = False
) -> Application:
    """Create an application and its bot, which has no token yet. Refuse a name as `username`."""
    username = names.normal(name)
    wrong = names.bot_problem(username, by_operator=by_operator)
    if wrong is not None:
        raise invalid_form(wrong)
    await check_free(world, username)
    # As in Discord's newer applications, the bot has the application's ID.
    bot = User(
        id=world.make_id(),
        username=username,
        global_name=names.spelling(name),
        bot=True,
        skeleton=names.skeleton(username),
    )
    made = Application(id=bot.id, bot_id=bot.id, owner_id=owner_id, name=name, flags=flags)
    application = with_keys(world, made)
    await save_account(world, [bot, application])
    return application


@operation("GET", "/applications")
async def list_applications(here: AsPerson) -> list[ApplicationObject]:
    """Return the applications that the caller owns, the oldest first."""
    world = here.world
    found: list[ApplicationObject] = []
    for application in await world.directory.applications_of(here.who.user_id):
        each = await shown(world, await keyed(world, application))
        each.has_token = bool(await world.directory.token_hashes([application.bot_id]))
        each.has_secret = application.secret_hash is not None
        found.append(each)
    return found


@operation("GET", "/users/@me/application-allowance")
async def get_application_allowance(here: AsPerson) -> Allowance:
    """Return whether the caller may create applications, and how many."""
    settings = here.world.settings
    allowed = settings.application_creators == "everyone"
    if settings.application_creators == "operators":
        account = await here.world.directory.account(here.who.user_id)
        allowed = account is not None and account.operator
    return Allowance(allowed, settings.applications_per_person)


@operation("POST", "/applications", commits=True, status=201, rate=CREATIONS)
async def create_application(here: AsPerson, body: ApplicationCreate) -> ApplicationObject:
    """Create an application with a bot of the same name, without privileged intents."""
    world, me = here.world, here.who.user_id
    allowance = await get_application_allowance(here)
    if not allowance.allowed:
        raise Refused(APPLICATIONS_CLOSED)
    if len(await world.directory.applications_of(me)) >= allowance.most:
        raise Refused(MAX_APPLICATIONS)
    await check_session(here)  # The account can have been deleted while this call waited.
    try:
        application = await make_application(world, me, body.name)
    except Refused as refused:
        if "errors" not in refused.more:
            raise
        errors = {"name": refused.more["errors"]["username"]}
        raise Refused(refused.error, {"errors": errors}) from None
    return await shown(world, application)


@operation("POST", f"{PATH}/delete")
async def delete_application(
    here: AsApplicationOwner, application_id: int, body: PasswordGiven
) -> None:
    """Delete an application and its bot. The bot's messages stay, without a name."""
    await prove(here, body.password)
    await call(here.world, OPERATIONS["erase_user"], SYSTEM, {"user_id": here.application.bot_id})


@operation("PATCH", f"{PATH}/bot", body_bytes=PICTURE_BODY_BYTES)
async def update_application_bot(
    here: AsApplicationOwner, application_id: int, body: BotPatch
) -> UserObject:
    """Change the username or picture of an application's bot."""
    bot = Principal(kind="bot", user_id=here.application.bot_id)
    patch = MyUserPatch(username=body.username, avatar=body.avatar)
    await call(here.world, OPERATIONS["update_my_user"], bot, {}, patch)
    return user_object(here.world.user(bot.user_id))


@operation("POST", f"{PATH}/bot/reset")
async def reset_application_token(
    here: AsApplicationOwner, application_id: int, body: PasswordGiven
) -> BotTokenObject:
    """Replace all tokens of an application's bot by a new one, and close its connections."""
    await prove(here, body.password)
    return await new_token(here.world, here.application.bot_id)


async def new_token(world: World, bot_id: int) -> BotTokenObject:
    """Replace all tokens of a bot by a new one; refuse a bot that is suspended or deleted."""
    return (await call(world, OPERATIONS["replace_tokens"], SYSTEM, {"user_id": bot_id})).value


@operation(name="replace_tokens", commits=True)
async def replace_tokens(here: OfUser) -> BotTokenObject:
    """Replace the tokens of a bot in one commit, under the lock of the bot's home."""
    world, bot_id = here.world, int(here.params["user_id"])
    account = await world.directory.account(bot_id)
    if account is not None and account.disabled != ACTIVE:
        raise Refused(ACCOUNT_DISABLED)
    old = await world.directory.tokens_of(bot_id)
    text, token = make_token(world, bot_id)
    await world.commit(here.home, [], old, [], [token, *ended(world, old)])
    return BotTokenObject(text)


@operation("POST", f"{PATH}/reset", commits=True)
async def reset_application_secret(
    here: AsApplicationOwner, application_id: int, body: PasswordGiven
) -> ClientSecretObject:
    """Replace the client secret. Tokens that people have granted stay valid."""
    await prove(here, body.password)
    secret = secrets.token_urlsafe(24)
    after = replace(here.application, secret_hash=hash_of_secret(secret))
    await here.world.commit(here.home, [after], [], [])
    return ClientSecretObject(secret)

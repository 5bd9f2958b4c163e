"""The application object: its bot and its owner read and change it."""

import secrets
from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.bots.endpoints import verify_endpoint
from hearth.actions.bots.scopes import OfApplication
from hearth.actions.messages.assets import PICTURE_BODY_BYTES, set_picture
from hearth.core.commits import Noun
from hearth.core.errors import UNKNOWN_APPLICATION, Refused, invalid_form
from hearth.core.limits import Rate
from hearth.core.models.applications import ApplicationObject, ApplicationPatch, application_object
from hearth.core.models.users import Application
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.seal import NONCE_BYTES, seal
from hearth.world.gate import call
from hearth.world.scopes import AsBot, OfUser, Scope
from hearth.world.world import World

CHANGES = Rate(30, per=60)
"""Rate limit for changes of an application."""

_OWNER_ONLY = ("name", "bot_public", "bot_require_code_grant", "redirect_uris")
"""Fields that a bot cannot change. A leaked token must not redirect people's logins."""


def with_keys(world: World, application: Application) -> Application:
    """Return the application with a new Ed25519 key pair, whose private key is sealed."""
    # Imported here because few processes need it, and the import takes 90 ms.
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    private = Ed25519PrivateKey.generate()
    nonce = secrets.token_bytes(NONCE_BYTES)
    use = f"application {application.id}"
    return replace(
        application,
        public_key=private.public_key().public_bytes_raw(),
        private_key=seal(world.settings.key, use, private.private_bytes_raw(), nonce),
    )


@operation(name="make_application_keys", commits=True)
async def make_application_keys(here: OfUser) -> None:
    """Create the keys of a bot's application if an older version created it without keys."""
    application = await here.world.directory.application_of(int(here.params["user_id"]))
    if application is not None and application.public_key is None:
        await here.world.save([with_keys(here.world, application)])


async def shown(world: World, application: Application) -> ApplicationObject:
    """Return an application as its bot or its owner sees it."""
    bot_id = application.bot_id
    await world.load_users([bot_id, application.owner_id])
    guilds = await world.directory.guilds_of(bot_id)
    bot, owner = world.user(bot_id), world.user(application.owner_id)
    return application_object(application, bot, owner, len(guilds))


async def keyed(world: World, application: Application) -> Application:
    """Return the application with its keys. The caller must not hold the lock of its home."""
    if application.public_key is not None:
        return application
    with suppress(Refused):  # A full disk must not keep a bot from logging in.
        at = {"user_id": application.bot_id}
        await call(world, OPERATIONS["make_application_keys"], SYSTEM, at)
    return await world.directory.application(application.id) or application


async def _mine(here: AsBot) -> Application:
    application = await here.world.directory.application_of(here.who.user_id)
    if application is None:
        raise Refused(UNKNOWN_APPLICATION)
    return application


@operation("GET", "/applications/@me")
async def get_my_application(here: AsBot) -> ApplicationObject:
    """Return the calling bot's application."""
    return await shown(here.world, await keyed(here.world, await _mine(here)))


@operation("GET", "/oauth2/applications/@me")
async def get_my_oauth2_application(here: AsBot) -> ApplicationObject:
    """Return the calling bot's application, at the path that older libraries use."""
    return await get_my_application(here)


@operation("GET", "/applications/{application_id}")
async def get_application(here: OfApplication, application_id: int) -> ApplicationObject:
    """Return an application to its bot or its owner."""
    return await shown(here.world, await keyed(here.world, here.application))


@operation("PATCH", "/applications/@me", commits=True, rate=CHANGES, body_bytes=PICTURE_BODY_BYTES)
async def update_my_application(here: AsBot, body: ApplicationPatch) -> ApplicationObject:
    """Change the calling bot's application."""
    return await _update(here, await _mine(here), body)


@operation(
    "PATCH",
    "/applications/{application_id}",
    commits=True,
    rate=CHANGES,
    body_bytes=PICTURE_BODY_BYTES,
)
async def update_application(
    here: OfApplication, application_id: int, body: ApplicationPatch
) -> ApplicationObject:
    """Change an application. A new interactions endpoint is tested before it is saved."""
    return await _update(here, here.application, body)


async def _update(here: Scope, before: Application, body: ApplicationPatch) -> ApplicationObject:
    world = here.world
    after = replace(before, **body.values(before))
    changed = [name for name in _OWNER_ONLY if getattr(after, name) != getattr(before, name)]
    if changed and here.who.kind == "bot":
        said = "Only the owner can change this, on the application's page."
        raise invalid_form(*(((name,), "APPLICATION_OWNER_ONLY", said) for name in changed))
    if after.public_key is None:
        after = with_keys(world, after)
    endpoint = after.interactions_endpoint_url
    if endpoint is not None and endpoint != before.interactions_endpoint_url:
        await verify_endpoint(world, after, endpoint)
    pictures: list[Noun] = []
    delete: list[Noun] = []
    for name, folder in (("icon", "app-icons"), ("cover_image", "app-covers")):
        if (data_uri := getattr(body, name)) is not UNSET:
            path = f"{folder}/{after.id}"
            made = await set_picture(world, name, data_uri, path, user_id=after.bot_id)
            after = replace(after, **{name: made.hash})
            pictures += made.save
            delete += made.delete
    if after != before:
        await world.commit(here.home, [after], delete, [], pictures)
    return await shown(world, after)

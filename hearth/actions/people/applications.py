"""A bot's application, and the empty lists that libraries read when they log in."""

import secrets
from contextlib import suppress
from typing import Any

from msgspec.structs import replace

from hearth.core.errors import UNKNOWN_APPLICATION, Refused
from hearth.core.models.users import Application, ApplicationObject, application_object
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.seal import NONCE_BYTES, seal
from hearth.world.gate import call
from hearth.world.scopes import AsBot, OfUser, SignedIn
from hearth.world.world import World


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


@operation(commits=True)
async def make_application_keys(here: OfUser) -> None:
    """Create the keys of a bot's application if an older version created it without keys."""
    application = await here.world.directory.application_of(int(here.params["user_id"]))
    if application is not None and application.public_key is None:
        await here.world.save([with_keys(here.world, application)])


async def _application(here: AsBot) -> ApplicationObject:
    world, bot_id = here.world, here.who.user_id
    application = await world.directory.application_of(bot_id)
    if application is not None and application.public_key is None:
        with suppress(Refused):  # A full disk must not keep a bot from logging in.
            await call(world, OPERATIONS["make_application_keys"], SYSTEM, {"user_id": bot_id})
            application = await world.directory.application_of(bot_id)
    if application is None:
        raise Refused(UNKNOWN_APPLICATION)
    await world.load_users([application.bot_id, application.owner_id])
    guilds = await world.directory.guilds_of(application.bot_id)
    return application_object(
        application,
        world.user(application.bot_id),
        world.user(application.owner_id),
        len(guilds),
    )


@operation("GET", "/applications/@me")
async def get_my_application(here: AsBot) -> ApplicationObject:
    """Return the calling bot's application."""
    return await _application(here)


@operation("GET", "/oauth2/applications/@me")
async def get_my_oauth2_application(here: AsBot) -> ApplicationObject:
    """Return the calling bot's application, at the path that older libraries use."""
    return await _application(here)


@operation("GET", "/soundboard-default-sounds")
async def get_soundboard_default_sounds(here: SignedIn) -> list[Any]:
    """Return an empty list. py-cord needs this route to log in."""
    return []


@operation("GET", "/sticker-packs")
async def list_sticker_packs(here: SignedIn) -> dict[str, list[Any]]:
    """Return an empty list: Hearth has no sticker packs."""
    return {"sticker_packs": []}

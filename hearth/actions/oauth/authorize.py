"""The routes behind the page where a person authorizes an application or adds its bot."""

import secrets
from urllib.parse import urlencode

from msgspec.structs import replace

from hearth.actions.oauth.asking import Asked, check_request
from hearth.actions.oauth.incoming import check_channel, webhook_channels
from hearth.actions.oauth.installs import check_installable, install
from hearth.core.errors import invalid_form
from hearth.core.limits import Rate
from hearth.core.models.integrations import BOT, Install
from hearth.core.models.oauth import (
    WEBHOOK,
    Authorization,
    AuthorizationCode,
    AuthorizeBody,
    AuthorizeObject,
    AuthorizeQuery,
    GuildChoice,
    LocationObject,
    public_application_object,
)
from hearth.core.models.users import user_object
from hearth.core.operations import operation
from hearth.core.permissions import P, resolve
from hearth.world.bearers import digest
from hearth.world.scopes import AsPerson
from hearth.world.world import World

CODE_MS = 600_000
"""Milliseconds for which a code is valid."""


@operation("GET", "/oauth2/authorize")
async def get_oauth2_request(here: AsPerson, query: AuthorizeQuery) -> AuthorizeObject:
    """Return the application and scopes of a link, and the guilds that the caller can choose."""
    world, me = here.world, here.who.user_id
    asked = await check_request(world, query)
    application = asked.application
    if asked.installing:
        check_installable(application, me)
    await world.load_users([me, application.bot_id, application.owner_id])
    before = await world.directory.authorization(me, application.id)
    bot = world.user(application.bot_id)
    return AuthorizeObject(
        application=public_application_object(application, bot),
        bot=user_object(bot),
        owner=user_object(world.user(application.owner_id)),
        user=user_object(world.user(me)),
        scopes=asked.scopes,
        permissions=str(asked.permissions or 0),
        redirect_uri=asked.redirect_uri,
        authorized=before is not None and {*asked.scopes} <= {*before.scopes},
        guilds=await _choices(world, me, asked),
    )


async def _choices(world: World, me: int, asked: Asked) -> list[GuildChoice]:
    """Return the guilds in which a person can grant the request, by name."""
    wants_webhook = WEBHOOK in asked.scopes
    if not asked.installing and not wants_webhook:
        return []
    choices: list[GuildChoice] = []
    for guild_id in await world.directory.guilds_of(me):
        snapshot = (await world.home(guild_id)).snapshot
        member = None if snapshot is None else snapshot.members.get(me)
        if snapshot is None or member is None:
            continue
        permissions = resolve(snapshot, member, None, world.wall_ms())
        channels = webhook_channels(snapshot, member, world.wall_ms()) if wants_webhook else []
        if (asked.installing and not permissions & P.MANAGE_GUILD) or (
            wants_webhook and not channels
        ):
            continue
        guild = snapshot.the_guild
        choices.append(
            GuildChoice(
                id=str(guild.id),
                name=guild.name,
                icon=guild.icon,
                permissions=str(permissions),
                everyone_permissions=str(snapshot.roles[guild.id].permissions),
                has_bot=asked.application.bot_id in snapshot.members,
                capped=guild.bots_capped,
                channels=channels,
            )
        )
    return sorted(choices, key=lambda each: each.name.casefold())


@operation("POST", "/oauth2/authorize", commits=True, rate=Rate(30, per=60))
async def answer_oauth2_request(
    here: AsPerson, query: AuthorizeQuery, body: AuthorizeBody
) -> LocationObject:
    """Grant or deny the request of a link. Return the address that the browser opens next."""
    world = here.world
    asked = await check_request(world, query)
    if not body.authorize:
        denied = {"error": "access_denied", "error_description": "The person denied the request."}
        return _location(world, asked, query, denied)
    permissions = asked.permissions
    if BOT in asked.scopes and body.permissions is not None:
        permissions = body.permissions if permissions is not None or body.permissions else None
    channel_id = body.webhook_channel_id if WEBHOOK in asked.scopes else None
    if WEBHOOK in asked.scopes:
        await check_channel(here, channel_id, body.guild_id)
    answer: dict[str, str] = {}
    if asked.installing:
        if body.guild_id is None:
            raise invalid_form((("guild_id",), "BASE_TYPE_REQUIRED", "This field is required"))
        wish = Install(
            application_id=asked.application.id,
            scopes=asked.installing,
            permissions=permissions,
            only_check=asked.installs_later,
        )
        await install(world, here.who, body.guild_id, wish)
        answer = {"guild_id": str(body.guild_id), "permissions": str(permissions or 0)}
    if asked.wants_code:
        text = answer["code"] = secrets.token_urlsafe(32)
        code = AuthorizationCode(
            hash=digest(text),
            user_id=here.who.user_id,
            application_id=asked.application.id,
            scopes=asked.scopes,
            expires_at_ms=world.wall_ms() + CODE_MS,
            redirect_uri=asked.redirect_uri or "",
            redirect_named=bool(query.redirect_uri),
            challenge=query.code_challenge or None,
            nonce=query.nonce or None,
            guild_id=body.guild_id if asked.installing else None,
            permissions=permissions,
            installs=asked.installs_later,
            channel_id=channel_id,
        )
        await _store(world, code)
    return _location(world, asked, query, answer)


async def widened(
    world: World, user_id: int, application_id: int, scopes: tuple[str, ...]
) -> Authorization:
    """Return a person's authorization with further scopes. The caller holds the person's lock."""
    before = await world.directory.authorization(user_id, application_id) or Authorization(
        user_id=user_id, application_id=application_id, scopes=(), created_at_ms=world.wall_ms()
    )
    return replace(before, scopes=tuple(dict.fromkeys((*before.scopes, *scopes))))


async def _store(world: World, code: AuthorizationCode) -> None:
    """Store a code with its authorization, and delete the expired codes."""
    key, now = (code.user_id, code.application_id), world.wall_ms()
    known = await world.directory.authorization_codes(*key)
    expired = [each for each in known if each.expires_at_ms <= now]
    await world.write([await widened(world, *key, code.scopes), code], expired)


def _location(
    world: World, asked: Asked, query: AuthorizeQuery, answer: dict[str, str]
) -> LocationObject:
    """Return the redirect address with the answer, or a page of the web client without one."""
    uri = asked.redirect_uri
    if uri is None:
        return LocationObject(f"{world.settings.origin}/channels/{answer.get('guild_id', '@me')}")
    if query.state:
        answer = {**answer, "state": query.state}
    return LocationObject(f"{uri}{'&' if '?' in uri else '?'}{urlencode(answer)}")

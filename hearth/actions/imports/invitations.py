"""The invitation for everybody from the old community, and the greeting of those who follow it."""

import logging

from msgspec.structs import replace

from hearth.actions.guilds.invites import find_invite, first_open_channel
from hearth.actions.imports import claim_secrets
from hearth.actions.imports.authors import with_bot
from hearth.actions.imports.claim_secrets import (
    DAY_MS,
    GIVEN_LINK,
    LIFETIME_MS,
    SENT_LINK,
    bot_token,
    invitation_url,
    valid_code,
)
from hearth.actions.imports.claims import claim_on, origin_of, shown_user, wrong
from hearth.actions.imports.proofs import author_named
from hearth.core.errors import MISSING_PERMISSIONS, UNKNOWN_CHANNEL, Refused
from hearth.core.import_errors import NOT_IMPORTED
from hearth.core.imports.letters import link_letter
from hearth.core.limits import Rate
from hearth.core.models.authors import DISCORD, ImportedAuthor, Origin
from hearth.core.models.claims import GreetingObject, InvitationObject, InvitationStep, VisitorAsked
from hearth.core.models.invites import InviteCreate
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P
from hearth.core.ports.imports import SourceFailed
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.scopes import InGuild, Open
from hearth.world.world import World

logger = logging.getLogger(__name__)

LINK_INVITE_S = (LIFETIME_MS[GIVEN_LINK] + DAY_MS) // 1000
"""Lifetime of the invite that the personal links of one day share. It outlasts each of them."""


@operation("POST", "/guilds/{guild_id}/invitation", needs=P.ADMINISTRATOR, rate=Rate(10, per=60))
async def steer_invitation(here: InGuild, body: InvitationStep) -> InvitationObject:
    """Create the invitation of an imported guild. The owner can also use and change the old bot."""
    origin = await origin_of(here)
    if body.step != "create" and here.member and here.member.user_id != here.guild.owner_id:
        raise Refused(MISSING_PERMISSIONS)
    match body.step:
        case "create":
            await invite_code(here)
        case "post":
            await _post(here, origin, body)
        case "set_bot":
            await _check_bot(here.world, origin, body.token.strip())
            await _keep_bot(here, body.token.strip())
        case "forget_bot":
            await _keep_bot(here, None)
    return await invitation_object(here.world, await origin_of(here))


async def invitation_object(world: World, origin: Origin) -> InvitationObject:
    """Return the address for everybody unless its invite was revoked, and the bot's time."""
    code = await valid_code(world, origin)
    return InvitationObject(
        url=code and invitation_url(world, code),
        bot_until=timestamp(origin.bot_until_ms) if bot_token(world, origin) else None,
    )


async def invite_code(here: InGuild) -> str:
    """Return the code of the invitation. It is an ordinary invite, created at its first use."""
    world = here.world
    if code := await valid_code(world, await origin_of(here)):
        return code
    code = await _new_invite(here, InviteCreate(max_age=0))
    async with world.claiming.rows:
        await world.write([replace(await origin_of(here), invite_code=code)])
    return code


async def given_link(here: InGuild, author: ImportedAuthor) -> str:
    """Return a personal link. Without an invitation for everybody, its invite expires."""
    world = here.world
    if code := await valid_code(world, await origin_of(here)):
        return await claim_secrets.new_link(world, author, GIVEN_LINK, code)
    # Links share an invite, so that one for each author stays within the limits for invites.
    recent = (
        each.code
        for each in await world.directory.invites_of(here.guild.id)
        if (each.max_age_s, each.inviter_id) == (LINK_INVITE_S, here.who.user_id or None)
        and each.channel_id == first_open_channel(here.snapshot)
        and world.wall_ms() - each.created_at_ms < DAY_MS
        and not (each.max_uses or each.temporary or each.role_ids or each.targeted)
    )
    wish = InviteCreate(max_age=LINK_INVITE_S, unique=True)
    code = next(recent, None) or await _new_invite(here, wish)
    return await claim_secrets.new_link(world, author, GIVEN_LINK, code, own_invite=True)


async def _new_invite(here: InGuild, wish: InviteCreate) -> str:
    channel_id = first_open_channel(here.snapshot)
    if not channel_id:
        text = "New members would see no channel. Open one to everyone first."
        raise wrong("step", "NO_OPEN_CHANNEL", text)
    create, at = OPERATIONS["create_channel_invite"], {"channel_id": channel_id}
    return str((await call(here.world, create, here.who, at, wish)).value.code)


async def _post(here: InGuild, origin: Origin, body: InvitationStep) -> None:
    token = bot_token(here.world, origin)
    if token is None:
        raise wrong("step", "BOT_MISSING", "No bot is stored. Enter its token first.")
    # Channels have kept their IDs. The bot must not post in other communities that it is in.
    if body.channel_id is None or body.channel_id not in here.snapshot.channels:
        raise Refused(UNKNOWN_CHANNEL)
    if not body.content.strip():
        raise wrong("content", "BASE_TYPE_REQUIRED", "This field is required")
    try:
        await here.world.discord().post(token, body.channel_id, body.content)
    except SourceFailed as failed:
        if failed.reason == "post_refused":
            text = "The bot cannot post there. Let it send messages, or choose another channel."
            raise wrong("channel_id", "POST_REFUSED", text) from None
        text = "The bot does not work at the moment. Try again later, or enter a new token."
        raise wrong("step", "BOT_FAILED", text) from None


async def _check_bot(world: World, origin: Origin, token: str) -> None:
    """Refuse a token unless its bot is in the old community."""
    text = "No bot in the old community has this token. Copy it again, and add the bot there."
    refused = wrong("token", "BOT_UNKNOWN", text)
    if origin.service != DISCORD or not (token and token.isascii() and token.isprintable()):
        raise refused
    try:
        report = await world.discord().describe_bot(token)
    except SourceFailed:
        raise refused from None
    if all(int(each.id) != origin.foreign_id for each in report.communities):
        raise refused


async def _keep_bot(here: InGuild, token: str | None) -> None:
    async with here.world.claiming.rows:
        origin = replace(await origin_of(here), bot_token=None)
        await here.world.write([with_bot(here.world, origin, token) if token else origin])


@operation("POST", "/invites/{code}/greeting", rate=Rate(10, per=60))
async def greet_imported_author(here: Open, code: str, body: VisitorAsked) -> GreetingObject:
    """Name the author of a personal link, or let the old community's bot send such a link.

    The reply never tells whether anybody had the username.
    """
    world = here.world
    invite, snapshot, _ = await find_invite(world, code)
    origin = await world.directory.origin(invite.guild_id)
    if origin is None:
        raise Refused(NOT_IMPORTED)
    token = bot_token(world, origin)
    if body.username and token is not None:
        sender = ("claim links", here.params.get("address", ""), here.who.user_id)
        if not claim_secrets.is_within_limit(world, sender, claim_secrets.PER_SENDER):
            raise claim_secrets.too_soon()
        # In the background, because the time of the reply would tell too.
        locale = snapshot.the_guild.preferred_locale
        sending = _send_link(world, origin, token, invite.code, body.username, locale)
        world.tasks.start(sending, name="personal-link")
    author = await claim_secrets.linked_author(world, origin.guild_id, body.link)
    return GreetingObject(
        service=origin.service,
        bot=token is not None,
        author=None if author is None else await shown_user(world, author.id),
    )


async def _send_link(
    world: World, origin: Origin, token: str, code: str, username: str, locale: str
) -> None:
    author = await author_named(world, origin.guild_id, username)
    if author is None or author.foreign_id is None or await claim_on(world, author):
        return
    if await world.directory.bans_among(origin.guild_id, [author.id]):
        return  # The community does not invite those whom it has banned.
    try:
        url = await claim_secrets.new_link(world, author, SENT_LINK, code)
        await world.discord().send_direct(token, author.foreign_id, link_letter(locale, url))
    except SourceFailed as failed:
        logger.info("personal link not sent guild=%d reason=%s", origin.guild_id, failed.reason)
    except Refused:
        logger.info("personal link not sent guild=%d reason=limit", origin.guild_id)

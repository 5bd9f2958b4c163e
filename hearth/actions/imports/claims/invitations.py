"""The public invitation for members of the source guild, and its landing page."""

import logging

from msgspec.structs import replace

from hearth.actions.guilds.invites import create_channel_invite, find_invite, first_open_channel
from hearth.actions.imports.authors import with_bot_token
from hearth.actions.imports.claims import claim_secrets
from hearth.actions.imports.claims.assignment import (
    claim_error,
    find_claim,
    load_user_object,
    require_origin,
)
from hearth.actions.imports.claims.claim_secrets import (
    ADMIN_LINK,
    BOT_LINK,
    DAY_MS,
    SECRET_TTL_MS,
    get_bot_token,
    get_invitation_code,
    invitation_url,
)
from hearth.actions.imports.claims.verification import find_author_by_username
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    NOT_IMPORTED,
    UNKNOWN_AUTHOR,
    UNKNOWN_CHANNEL,
    ApiError,
)
from hearth.core.guilds.invites import InviteCreateForm
from hearth.core.i18n.negotiation import get_translations
from hearth.core.idempotency import Action
from hearth.core.imports.claims.forms import (
    ClaimGreetingForm,
    ClaimGreetingObject,
    InvitationActionForm,
    InvitationObject,
)
from hearth.core.imports.claims.models import DISCORD, ImportedAuthor, ImportOrigin
from hearth.core.imports.ports import ImportSourceError
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, GuildScope, PublicScope

logger = logging.getLogger(__name__)

LINK_INVITE_TTL_S = (SECRET_TTL_MS[ADMIN_LINK] + DAY_MS) // 1000
"""Lifetime of the invite shared by one day's personal links. It outlives all of them."""


@operation(
    "POST",
    "/guilds/{guild_id}/invitation",
    needs=P.ADMINISTRATOR,
    rate=Rate(10, per=60),
    extension=True,
    retry=Action(),
)
async def steer_invitation(scope: GuildScope, body: InvitationActionForm) -> InvitationObject:
    """Create an imported guild's invitation. The owner can also use and replace the import bot."""
    origin = await require_origin(scope)
    if body.step != "create" and scope.member and scope.member.user_id != scope.guild.owner_id:
        raise ApiError(MISSING_PERMISSIONS)
    match body.step:
        case "create":
            await ensure_invitation(scope)
        case "post":
            await _post_invitation(scope, origin, body)
        case "set_bot":
            await _validate_bot_token(scope.runtime, origin, body.token.strip())
            await _save_bot_token(scope, body.token.strip())
        case "forget_bot":
            await _save_bot_token(scope, None)
    return await invitation_object(scope.runtime, await require_origin(scope))


async def invitation_object(runtime: Runtime, origin: ImportOrigin) -> InvitationObject:
    """Return the public invitation URL, unless revoked, and the bot token's expiry."""
    code = await get_invitation_code(runtime, origin)
    return InvitationObject(
        url=code and invitation_url(runtime, code),
        bot_until=timestamp(origin.bot_until_ms) if get_bot_token(runtime, origin) else None,
    )


async def ensure_invitation(scope: GuildScope) -> str:
    """Return the invitation's code. It is a regular invite, created on first use."""
    runtime = scope.runtime
    if code := await get_invitation_code(runtime, await require_origin(scope)):
        return code
    code = await _create_invite(scope, InviteCreateForm(max_age=0))
    async with runtime.claims.lock:
        await runtime.write([replace(await require_origin(scope), invite_code=code)])
    return code


async def create_personal_link(scope: GuildScope, author: ImportedAuthor) -> str:
    """Create a personal link. Without a public invitation, it uses an expiring invite."""
    runtime = scope.runtime
    issuer_id = scope.caller.user_id or None
    if code := await get_invitation_code(runtime, await require_origin(scope)):
        return await claim_secrets.create_link(
            runtime, author, ADMIN_LINK, code, issuer_id=issuer_id
        )
    # Links share an invite, so that one link per author stays within the invite limit.
    recent = (
        invite.code
        for invite in await runtime.metadata.guild_invites(scope.guild.id)
        if (invite.max_age_s, invite.inviter_id)
        == (LINK_INVITE_TTL_S, scope.caller.user_id or None)
        and invite.channel_id == first_open_channel(scope.snapshot)
        and runtime.wall_ms() - invite.created_at_ms < DAY_MS
        and not (invite.max_uses or invite.temporary or invite.role_ids or invite.flags)
    )
    form = InviteCreateForm(max_age=LINK_INVITE_TTL_S, unique=True)
    code = next(recent, None) or await _create_invite(scope, form)
    return await claim_secrets.create_link(
        runtime, author, ADMIN_LINK, code, own_invite=True, issuer_id=issuer_id
    )


# On a crash: the effect is that of a lost response.
async def _create_invite(scope: GuildScope, form: InviteCreateForm) -> str:
    channel_id = first_open_channel(scope.snapshot)
    if not channel_id:
        text = "New members would see no channel. Open one to everyone first."
        raise claim_error("step", "NO_OPEN_CHANNEL", text)
    params = {"channel_id": channel_id}
    invite = await dispatch(scope.runtime, create_channel_invite, scope.caller, params, form)
    return invite.code


async def _post_invitation(
    scope: GuildScope, origin: ImportOrigin, body: InvitationActionForm
) -> None:
    token = get_bot_token(scope.runtime, origin)
    if token is None:
        raise claim_error("step", "BOT_MISSING", "No bot is stored. Enter its token first.")
    # Channels have kept their IDs. The bot must not post in other guilds that it is in.
    if body.channel_id is None or body.channel_id not in scope.snapshot.channels:
        raise ApiError(UNKNOWN_CHANNEL)
    if not body.content.strip():
        raise claim_error("content", "BASE_TYPE_REQUIRED", "This field is required")
    try:
        await scope.runtime.imports.discord().post_message(token, body.channel_id, body.content)
    except ImportSourceError as failed:
        if failed.reason == "post_refused":
            text = "The bot cannot post there. Let it send messages, or choose another channel."
            raise claim_error("channel_id", "POST_REFUSED", text) from None
        text = "The bot does not work at the moment. Try again later, or enter a new token."
        raise claim_error("step", "BOT_FAILED", text) from None


async def _validate_bot_token(runtime: Runtime, origin: ImportOrigin, token: str) -> None:
    """Raise unless the token belongs to a bot in the source guild."""
    text = "No bot in the old community has this token. Copy it again, and add the bot there."
    exc = claim_error("token", "BOT_UNKNOWN", text)
    if origin.service != DISCORD or not (token and token.isascii() and token.isprintable()):
        raise exc
    try:
        report = await runtime.imports.discord().describe_bot(token)
    except ImportSourceError:
        raise exc from None
    if all(int(community.id) != origin.foreign_id for community in report.communities):
        raise exc


async def _save_bot_token(scope: GuildScope, token: str | None) -> None:
    async with scope.runtime.claims.lock:
        origin = replace(await require_origin(scope), bot_token=None)
        await scope.runtime.write(
            [with_bot_token(scope.runtime, origin, token) if token else origin]
        )


# On a crash: the effect is that of a lost response.
@operation(
    "POST", "/invites/{code}/greeting", rate=Rate(10, per=60), runs_on="any_leader", extension=True
)
async def greet_imported_author(
    scope: PublicScope, code: str, body: ClaimGreetingForm
) -> ClaimGreetingObject:
    """Resolve a personal link to its author, or have the import bot send such a link.

    The response never reveals whether a username exists.
    """
    runtime = scope.runtime
    invite, snapshot, _ = await find_invite(runtime, code)
    origin = await runtime.metadata.get_import_origin(invite.guild_id)
    if origin is None:
        raise ApiError(NOT_IMPORTED)
    token = get_bot_token(runtime, origin)
    if body.username and token is not None:
        sender = ("claim links", scope.params.get("address", ""), scope.caller.user_id)
        if not await claim_secrets.try_consume_quota(
            runtime, sender, claim_secrets.MAX_HOURLY_PER_SENDER
        ):
            raise claim_secrets.too_soon_error()
        # Send in the background, because response timing would also reveal the username.
        locale = snapshot.required_guild.preferred_locale
        sending = _send_link(runtime, origin, token, invite.code, body.username, locale)
        runtime.tasks.start(sending, name="personal-link")
    author = await claim_secrets.resolve_link(runtime, origin.guild_id, body.link)
    return ClaimGreetingObject(
        service=origin.service,
        bot=token is not None,
        author=None if author is None else await load_user_object(runtime, author.id),
    )


# On a crash: the effect is that of a lost response.
async def _send_link(
    runtime: Runtime, origin: ImportOrigin, token: str, code: str, username: str, locale: str
) -> None:
    author = await find_author_by_username(runtime, origin.guild_id, username)
    if author is None or author.foreign_id is None or await find_claim(runtime, author):
        return
    if await runtime.metadata.bans_for_users(origin.guild_id, [author.id]):
        return  # Banned users are not invited.
    try:
        params = {"guild_id": origin.guild_id, "author_id": author.id, "code": code}
        url = await dispatch(runtime, create_author_link, SYSTEM, params)
        await runtime.imports.discord().send_dm(
            token, author.foreign_id, get_translations(locale).claim_link.format(url=url)
        )
    except ImportSourceError as failed:
        logger.info("personal link not sent guild=%d reason=%s", origin.guild_id, failed.reason)
    except ApiError:
        logger.info("personal link not sent guild=%d reason=limit", origin.guild_id)


@operation()
async def create_author_link(scope: GuildLeaderScope, author_id: int, code: str) -> str:
    """Create a personal link in the guild's leader, whose lock enforces the resend limits."""
    authors = await scope.runtime.metadata.get_authors(scope.aggregate.id, [author_id])
    if not authors:
        raise ApiError(UNKNOWN_AUTHOR)
    return await claim_secrets.create_link(scope.runtime, authors[0], BOT_LINK, code)

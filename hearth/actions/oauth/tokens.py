"""The token routes: a code, a refresh token or client credentials give a Bearer token."""

import base64
import hmac
import secrets
from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.bots.request_log import note_refusal
from hearth.actions.oauth.authorize import widened
from hearth.actions.oauth.clients import client_of, invalid_client, refusal
from hearth.actions.oauth.incoming import grant_webhook
from hearth.actions.oauth.installs import install
from hearth.actions.oauth.openid import id_token
from hearth.core.commits import Noun
from hearth.core.errors import Refused
from hearth.core.limits import Rate
from hearth.core.models.guilds import guild_object
from hearth.core.models.integrations import BOT, Install
from hearth.core.models.oauth import (
    SCOPES,
    WEBHOOK,
    AccessToken,
    AuthorizationCode,
    RevokeForm,
    TokenForm,
    TokenObject,
    scopes_in,
)
from hearth.core.models.users import Application
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import Conflict
from hearth.world.bearers import as_person, digest, is_active
from hearth.world.gate import call
from hearth.world.scopes import OfUser, Open
from hearth.world.world import World

TOKEN_S = 604_800
"""Seconds for which an access token is valid."""

MOST_TOKENS = 50
"""Maximum tokens of one person for one application. A further one replaces the oldest."""

RATE = Rate(100, per=10)
"""Requests of one address. A dashboard sends all log-ins from the same one."""

_BAD_CODE = "The code is unknown, has expired or was used."
_BAD_REFRESH = "The refresh token is unknown, was used or was revoked."


class Issue(Struct):
    """A token to store, and the hash of the code or refresh token that it uses up."""

    token: AccessToken
    for_code: bytes | None = None
    for_refresh: bytes | None = None


@operation("POST", "/oauth2/token", rate=RATE, quiet=True)
async def create_oauth2_token(here: Open, body: TokenForm) -> TokenObject:
    """Return a Bearer token for a code, a refresh token, or the application's own credentials."""
    world, application = here.world, await client_of(here, body)
    try:
        return await _grant(world, application, body)
    except Refused as refused:
        # Anybody can call in the name of an application without a secret, and would fill its log.
        if application.secret_hash is not None and "error" in refused.more:
            note_refusal(
                world,
                application.id,
                "rest",
                "POST /oauth2/token",
                reason=refused.more["error"],
                remedy=refused.more["error_description"],
                status=refused.error.status,
            )
        raise


async def _grant(world: World, application: Application, body: TokenForm) -> TokenObject:
    match body.grant_type:
        case "authorization_code":
            return await _for_code(world, application, body)
        case "refresh_token":
            return await _for_refresh_token(world, application, body)
        case "client_credentials":
            return await _for_owner(world, application, body)
        case _:
            text = "grant_type must be authorization_code, refresh_token or client_credentials."
            raise refusal("unsupported_grant_type", text)


async def _for_code(world: World, application: Application, body: TokenForm) -> TokenObject:
    code = await world.directory.authorization_code(digest(body.code))
    if code is None or code.application_id != application.id:
        raise refusal("invalid_grant", _BAD_CODE)
    if (code.redirect_named or body.redirect_uri) and body.redirect_uri != code.redirect_uri:
        raise refusal("invalid_grant", "redirect_uri differs from that of the authorization.")
    if not _is_verified(code, body.code_verifier):
        raise refusal("invalid_grant", "code_verifier does not match code_challenge.")
    if not code.used:  # A second use must reach `_use_code`, which revokes the first one's tokens.
        await _enter_guild(world, code, None)
    shown = await _issue(world, application, code.user_id, code.scopes, code=code)
    await _enter_guild(world, code, shown)
    return shown


def _is_verified(code: AuthorizationCode, verifier: str) -> bool:
    """Check PKCE. A verifier without a challenge means that somebody removed the challenge."""
    if code.challenge is None:
        return not verifier
    answer = base64.urlsafe_b64encode(digest(verifier)).rstrip(b"=")
    return hmac.compare_digest(answer, code.challenge.encode())


async def _enter_guild(world: World, code: AuthorizationCode, shown: TokenObject | None) -> None:
    """Add a code's bot and webhook to their guild and to `shown`. With None, only check."""
    if code.guild_id is None and code.channel_id is None:
        return
    who = await as_person(world, code.user_id)
    try:
        if code.installs and code.guild_id is not None:
            id, permissions = code.application_id, code.permissions
            wish = Install(
                application_id=id, scopes=[BOT], permissions=permissions, only_check=shown is None
            )
            await install(world, who, code.guild_id, wish)
        if code.channel_id is not None and shown is None:
            await grant_webhook(world, who, code.channel_id, None)
        elif code.channel_id is not None and shown is not None:
            shown.webhook = await grant_webhook(world, who, code.channel_id, code.application_id)
    except Refused as refused:
        if refused.error.status >= 500:
            raise
        text = f"The person can no longer grant this in the community: {refused.error.text}"
        raise refusal("invalid_grant", text) from None
    if shown is not None and code.guild_id is not None and BOT in code.scopes:
        snapshot = (await world.home(code.guild_id)).snapshot
        application = await world.applications.find(code.application_id)
        if snapshot and application and application.bot_id in snapshot.members:
            shown.guild = guild_object(snapshot)


async def _for_refresh_token(
    world: World, application: Application, body: TokenForm
) -> TokenObject:
    old = await world.directory.refreshable_token(digest(body.refresh_token))
    if old is None or old.application_id != application.id:
        raise refusal("invalid_grant", _BAD_REFRESH)
    if not {*scopes_in(body.scope)} <= {*old.scopes}:
        raise refusal("invalid_scope", "A refresh cannot add scopes.")
    return await _issue(world, application, old.user_id, old.scopes, old=old)


async def _for_owner(world: World, application: Application, body: TokenForm) -> TokenObject:
    if application.secret_hash is None:
        raise invalid_client("This grant needs a client secret. Create one for the application.")
    scopes = scopes_in(body.scope) or ("identify",)
    if any(scope not in SCOPES or scope in (BOT, WEBHOOK) for scope in scopes):
        raise refusal("invalid_scope", "A scope is unknown, or needs the grant authorization_code.")
    return await _issue(world, application, application.owner_id, scopes)


async def _issue(
    world: World,
    application: Application,
    user_id: int,
    scopes: tuple[str, ...],
    *,
    code: AuthorizationCode | None = None,
    old: AccessToken | None = None,
) -> TokenObject:
    """Store and return new tokens, which use up `code` or replace `old`."""
    if not await is_active(world, user_id):
        raise refusal("invalid_grant", "The person's account is disabled.")
    access = secrets.token_urlsafe(32)
    shown = TokenObject(access_token=access, expires_in=TOKEN_S, scope=" ".join(scopes))
    token = AccessToken(
        hash=digest(access),
        user_id=user_id,
        application_id=application.id,
        scopes=scopes,
        expires_at_ms=world.wall_ms() + TOKEN_S * 1000,
        code_hash=code.hash if code else old.code_hash if old else None,
    )
    if code or old:
        shown.refresh_token = secrets.token_urlsafe(32)
        token = replace(token, refresh_hash=digest(shown.refresh_token))
        if "openid" in scopes:
            shown.id_token = await id_token(world, token, access, code.nonce if code else None)
    wish = Issue(token, code.hash if code else None, old.refresh_hash if old else None)
    await call(world, OPERATIONS["store_oauth2_token"], SYSTEM, {"user_id": user_id}, wish)
    return shown


@operation(name="store_oauth2_token", commits=True)
async def store_oauth2_token(here: OfUser, body: Issue) -> None:
    """Store a token under the person's lock, so that each code and refresh token works once."""
    world, token = here.world, body.token
    known = await world.directory.access_tokens(token.user_id, token.application_id)
    now = world.wall_ms()
    gone = [each for each in known if each.refresh_hash is None and each.expires_at_ms <= now]
    save: list[Noun] = [token]
    if body.for_code is not None:
        save.append(await _use_code(world, body.for_code, known))
    elif body.for_refresh is not None:
        replaced = [each for each in known if each.refresh_hash == body.for_refresh]
        if not replaced:
            raise refusal("invalid_grant", _BAD_REFRESH)
        gone += replaced
    else:
        save.append(await widened(world, token.user_id, token.application_id, token.scopes))
    # A script that asks for tokens all day must not end the owner's log-ins.
    kept = sorted((t for t in known if t not in gone), key=lambda t: t.refresh_hash is not None)
    try:
        await world.write(save, [*gone, *kept[: max(0, len(kept) + 1 - MOST_TOKENS)]])
    except Conflict:
        raise invalid_client("The application was deleted.") from None


async def _use_code(world: World, hash: bytes, tokens: Sequence[AccessToken]) -> AuthorizationCode:
    """Return a code as used. A second use ends the tokens of the first: one user is a thief."""
    code = await world.directory.authorization_code(hash)
    if code is not None and code.used:
        await world.write([], [each for each in tokens if each.code_hash == hash])
    if code is None or code.used or code.expires_at_ms <= world.wall_ms():
        raise refusal("invalid_grant", _BAD_CODE)
    return replace(code, used=True)


@operation("POST", "/oauth2/token/revoke", rate=RATE, quiet=True)
async def revoke_oauth2_token(here: Open, body: RevokeForm) -> dict[str, str]:
    """End the authorization that a token belongs to, with all its tokens. Unknown ones are fine."""
    world, application = here.world, await client_of(here, body)
    if not body.token:
        raise refusal("invalid_request", "token is missing.")
    directory, hash = world.directory, digest(body.token)
    token = await directory.access_token(hash) or await directory.refreshable_token(hash)
    if token is not None and token.application_id == application.id:
        params = {"user_id": token.user_id, "application_id": application.id}
        await call(world, OPERATIONS["end_authorization"], SYSTEM, params)
    return {}

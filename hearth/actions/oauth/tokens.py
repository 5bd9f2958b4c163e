"""The OAuth2 token and revocation endpoints."""

import base64
import hmac
import secrets
from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.bots.request_log import log_failure
from hearth.actions.oauth.authorizations import revoke_authorization
from hearth.actions.oauth.authorize import CODE_TTL_MS, extend_authorization
from hearth.actions.oauth.clients import authenticate_client, invalid_client_error, oauth_error
from hearth.actions.oauth.incoming_webhooks import grant_webhook, webhook_step
from hearth.actions.oauth.installs import install_in_guild, install_step
from hearth.actions.oauth.openid import create_id_token
from hearth.core.commits import Entity
from hearth.core.errors import ApiError
from hearth.core.guilds.models import guild_object
from hearth.core.oauth.integrations import BOT_SCOPE, InstallRequest
from hearth.core.oauth.models import (
    OAUTH_SCOPES,
    WEBHOOK_SCOPE,
    AccessToken,
    AuthorizationCode,
    OAuthTokenObject,
    RevokeForm,
    TokenForm,
    parse_scopes,
)
from hearth.core.operations import SYSTEM, operation
from hearth.core.outbox import OutboxEntry
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.users.models import Application
from hearth.runtime.dispatch import dispatch
from hearth.runtime.oauth import ACCESS_TOKEN_TTL_S, hash_secret, is_active, user_principal
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope, SystemUserScope

MAX_TOKENS = 50
"""Maximum number of tokens per user and application. New tokens evict the oldest."""

RATE = Rate(100, per=10)
"""Per-IP rate limit. It is generous, because a dashboard sends all logins from one address."""

_BAD_CODE = "The code is unknown, has expired or was used."
_BAD_REFRESH = "The refresh token is unknown, was used or was revoked."


class TokenGrant(Struct):
    """A token to store, and the hash of the code or refresh token that it consumes."""

    token: AccessToken
    for_code: bytes | None = None
    for_refresh: bytes | None = None
    entries: list[OutboxEntry] = []


@operation("POST", "/oauth2/token", rate=RATE, quiet=True, runs_on="any_leader", extension=True)
async def create_oauth2_token(scope: PublicScope, body: TokenForm) -> OAuthTokenObject:
    """Return a Bearer token for a code, a refresh token, or the application's own credentials."""
    runtime, application = scope.runtime, await authenticate_client(scope, body)
    try:
        return await _grant(runtime, application, body)
    except ApiError as exc:
        # Anyone can impersonate a public client, and could flood its request log.
        if application.secret_hash is not None and "error" in exc.extra:
            log_failure(
                runtime,
                application.id,
                "rest",
                "POST /oauth2/token",
                reason=exc.extra["error"],
                remedy=exc.extra["error_description"],
                status=exc.error.status,
            )
        raise


async def _grant(runtime: Runtime, application: Application, body: TokenForm) -> OAuthTokenObject:
    match body.grant_type:
        case "authorization_code":
            return await _grant_authorization_code(runtime, application, body)
        case "refresh_token":
            return await _grant_refresh_token(runtime, application, body)
        case "client_credentials":
            return await _grant_client_credentials(runtime, application, body)
        case _:
            text = "grant_type must be authorization_code, refresh_token or client_credentials."
            raise oauth_error("unsupported_grant_type", text)


async def _grant_authorization_code(
    runtime: Runtime, application: Application, body: TokenForm
) -> OAuthTokenObject:
    code = await runtime.metadata.get_authorization_code(hash_secret(body.code))
    if code is None or code.application_id != application.id:
        raise oauth_error("invalid_grant", _BAD_CODE)
    if (code.redirect_named or body.redirect_uri) and body.redirect_uri != code.redirect_uri:
        raise oauth_error("invalid_grant", "redirect_uri differs from that of the authorization.")
    if not _verify_pkce(code, body.code_verifier):
        raise oauth_error("invalid_grant", "code_verifier does not match code_challenge.")
    if (
        not code.used
    ):  # A second use must reach `_consume_code`, which revokes the first one's tokens.
        await _apply_guild_grants(runtime, code, None)
    steps: list[Step] = []
    if code.installs and code.guild_id is not None:
        steps.append(install_step(code.user_id, code.guild_id, _install_request(code)))
    if code.channel_id is not None:
        steps.append(webhook_step(runtime, code.user_id, code.channel_id, application.id))
    with runtime.outbox.on_failure(code.user_id, *steps) as entries:
        response = await _issue_tokens(
            runtime, application, code.user_id, code.scopes, code=code, entries=entries
        )
        await _apply_guild_grants(runtime, code, response, entries)
    return response


def _install_request(code: AuthorizationCode) -> InstallRequest:
    return InstallRequest(
        application_id=code.application_id, scopes=[BOT_SCOPE], permissions=code.permissions
    )


def _verify_pkce(code: AuthorizationCode, verifier: str) -> bool:
    """Verify PKCE. A verifier without a challenge indicates a downgrade attack."""
    if code.challenge is None:
        return not verifier
    challenge = base64.urlsafe_b64encode(hash_secret(verifier)).rstrip(b"=")
    return hmac.compare_digest(challenge, code.challenge.encode())


async def _apply_guild_grants(
    runtime: Runtime,
    code: AuthorizationCode,
    response: OAuthTokenObject | None,
    entries: Sequence[OutboxEntry] = (),
) -> None:
    """Install a code's bot and webhook, and add them to `response`. If None, only validate."""
    if code.guild_id is None and code.channel_id is None:
        return
    caller = await user_principal(runtime, code.user_id)
    try:
        if code.installs and code.guild_id is not None:
            request = replace(_install_request(code), only_check=response is None)
            await install_in_guild(runtime, caller, code.guild_id, request, entries)
        if code.channel_id is not None and response is None:
            await grant_webhook(runtime, caller, code.channel_id, None)
        elif code.channel_id is not None and response is not None:
            response.webhook = await grant_webhook(runtime, caller, code.channel_id, entries[-1])
    except ApiError as exc:
        if exc.error.status >= 500:
            raise
        text = f"The user can no longer grant this in the community: {exc.error.text}"
        raise oauth_error("invalid_grant", text) from None
    if response is not None and code.guild_id is not None and BOT_SCOPE in code.scopes:
        application = await runtime.applications.find(code.application_id)
        bots = [application.bot_id] if application else []
        snapshot = (await runtime.load_aggregate(code.guild_id, members=bots)).snapshot
        if snapshot and application and application.bot_id in snapshot.members:
            response.guild = guild_object(snapshot)


async def _grant_refresh_token(
    runtime: Runtime, application: Application, body: TokenForm
) -> OAuthTokenObject:
    old = await runtime.metadata.get_token_by_refresh_hash(hash_secret(body.refresh_token))
    if old is None or old.application_id != application.id:
        raise oauth_error("invalid_grant", _BAD_REFRESH)
    if not {*parse_scopes(body.scope)} <= {*old.scopes}:
        raise oauth_error("invalid_scope", "A refresh cannot add scopes.")
    return await _issue_tokens(runtime, application, old.user_id, old.scopes, old=old)


async def _grant_client_credentials(
    runtime: Runtime, application: Application, body: TokenForm
) -> OAuthTokenObject:
    if application.secret_hash is None:
        raise invalid_client_error(
            "This grant needs a client secret. Create one for the application."
        )
    scopes = parse_scopes(body.scope) or ("identify",)
    if any(scope not in OAUTH_SCOPES or scope in (BOT_SCOPE, WEBHOOK_SCOPE) for scope in scopes):
        raise oauth_error(
            "invalid_scope", "A scope is unknown, or needs the grant authorization_code."
        )
    return await _issue_tokens(runtime, application, application.owner_id, scopes)


# On a crash: the effect is that of a lost response.
async def _issue_tokens(
    runtime: Runtime,
    application: Application,
    user_id: int,
    scopes: tuple[str, ...],
    *,
    code: AuthorizationCode | None = None,
    old: AccessToken | None = None,
    entries: Sequence[OutboxEntry] = (),
) -> OAuthTokenObject:
    """Store and return new tokens, consuming `code` or replacing `old`."""
    if not await is_active(runtime, user_id):
        raise oauth_error("invalid_grant", "The user's account is disabled.")
    access = secrets.token_urlsafe(32)
    response = OAuthTokenObject(
        access_token=access, expires_in=ACCESS_TOKEN_TTL_S, scope=" ".join(scopes)
    )
    token = AccessToken(
        hash=hash_secret(access),
        user_id=user_id,
        application_id=application.id,
        scopes=scopes,
        expires_at_ms=runtime.wall_ms() + ACCESS_TOKEN_TTL_S * 1000,
        code_hash=code.hash if code else old.code_hash if old else None,
    )
    if code or old:
        response.refresh_token = secrets.token_urlsafe(32)
        token = replace(token, refresh_hash=hash_secret(response.refresh_token))
        if "openid" in scopes:
            response.id_token = await create_id_token(
                runtime, token, access, code.nonce if code else None
            )
    request = TokenGrant(
        token, code.hash if code else None, old.refresh_hash if old else None, [*entries]
    )
    await dispatch(runtime, store_oauth2_token, SYSTEM, {"user_id": user_id}, request)
    return response


@operation(lock="call")
async def store_oauth2_token(scope: SystemUserScope, body: TokenGrant) -> None:
    """Store a token under the user's lock, so that each code and refresh token works once."""
    runtime, token = scope.runtime, body.token
    existing = await runtime.metadata.list_access_tokens(token.user_id, token.application_id)
    obsolete = [
        stored_token
        for stored_token in existing
        if stored_token.refresh_hash is None
        and stored_token.expires_at_ms <= runtime.expiry_clock.now_ms()
    ]
    save: list[Entity] = [token, *body.entries]
    if body.for_code is not None:
        save.append(await _consume_code(runtime, body.for_code, existing))
    elif body.for_refresh is not None:
        replaced = [
            stored_token
            for stored_token in existing
            if stored_token.refresh_hash == body.for_refresh
        ]
        if not replaced:
            raise oauth_error("invalid_grant", _BAD_REFRESH)
        obsolete += replaced
    else:
        # The secret may have been revoked while this call waited.
        application = await runtime.metadata.get_application(token.application_id)
        if application is None or application.secret_hash is None:
            raise invalid_client_error("The client secret was revoked.")
        save.append(
            await extend_authorization(runtime, token.user_id, token.application_id, token.scopes)
        )
    # Evict client credentials tokens first, so that a script cannot log the owner out.
    remaining = sorted(
        (t for t in existing if t not in obsolete), key=lambda t: t.refresh_hash is not None
    )
    try:
        await runtime.write(
            save, [*obsolete, *remaining[: max(0, len(remaining) + 1 - MAX_TOKENS)]]
        )
    except ConflictError:
        raise invalid_client_error("The application was deleted.") from None


async def _consume_code(
    runtime: Runtime, hash: bytes, tokens: Sequence[AccessToken]
) -> AuthorizationCode:
    """Mark a code as used. Reuse implies theft, so it revokes the tokens from the first use."""
    code = await runtime.metadata.get_authorization_code(hash)
    if code is not None and code.used:
        await runtime.write([], [token for token in tokens if token.code_hash == hash])
    if code is None or code.used or runtime.has_expired(code.expires_at_ms, CODE_TTL_MS // 1000):
        raise oauth_error("invalid_grant", _BAD_CODE)
    return replace(code, used=True)


@operation(
    "POST", "/oauth2/token/revoke", rate=RATE, quiet=True, runs_on="any_leader", extension=True
)
async def revoke_oauth2_token(scope: PublicScope, body: RevokeForm) -> dict[str, str]:
    """Revoke a token's whole authorization. Unknown tokens are ignored."""
    runtime, application = scope.runtime, await authenticate_client(scope, body)
    if not body.token:
        raise oauth_error("invalid_request", "token is missing.")
    metadata, hash = runtime.metadata, hash_secret(body.token)
    token = await metadata.get_access_token(hash) or await metadata.get_token_by_refresh_hash(hash)
    if token is not None and token.application_id == application.id:
        params = {"user_id": token.user_id, "application_id": application.id}
        await dispatch(runtime, revoke_authorization, SYSTEM, params)
    return {}

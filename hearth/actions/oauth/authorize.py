"""The routes behind the OAuth2 consent page, where users authorize applications and add bots."""

import secrets
from collections.abc import Sequence
from urllib.parse import urlencode

from msgspec.structs import replace

from hearth.actions.oauth.incoming_webhooks import list_webhook_channels, validate_webhook_channel
from hearth.actions.oauth.installs import install_in_guild, install_step, require_installable
from hearth.actions.oauth.validation import AuthorizationRequest, validate_authorization_request
from hearth.actions.users.auth.history import build_security_event, is_recorded_today
from hearth.core.errors import invalid_form
from hearth.core.idempotency import Action
from hearth.core.oauth.integrations import BOT_SCOPE, InstallRequest
from hearth.core.oauth.models import (
    WEBHOOK_SCOPE,
    Authorization,
    AuthorizationCode,
    AuthorizeBody,
    AuthorizeObject,
    AuthorizeQuery,
    GuildChoice,
    OAuthRedirectObject,
    public_application_object,
)
from hearth.core.operations import operation
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.users.models import Application, user_object
from hearth.runtime.oauth import hash_secret
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

CODE_TTL_MS = 600_000


@operation("GET", "/oauth2/authorize", extension=True)
async def get_oauth2_request(scope: HumanScope, query: AuthorizeQuery) -> AuthorizeObject:
    """Describe an authorization request, including the guilds that the caller can choose."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    request = await validate_authorization_request(runtime, query)
    application = request.application
    if request.install_scopes:
        require_installable(application, caller_id)
    await runtime.load_users([caller_id, application.bot_id, application.owner_id])
    before = await runtime.metadata.get_authorization(caller_id, application.id)
    bot = runtime.user(application.bot_id)
    return AuthorizeObject(
        application=public_application_object(application, bot),
        bot=user_object(bot),
        owner=user_object(runtime.user(application.owner_id)),
        user=user_object(runtime.user(caller_id)),
        scopes=request.scopes,
        permissions=str(request.permissions or 0),
        redirect_uri=request.redirect_uri,
        authorized=before is not None and {*request.scopes} <= {*before.scopes},
        guilds=await _list_guild_choices(runtime, caller_id, request),
    )


async def _list_guild_choices(
    runtime: Runtime, me: int, request: AuthorizationRequest
) -> list[GuildChoice]:
    """Return the guilds in which a user can grant the request, by name."""
    wants_webhook = WEBHOOK_SCOPE in request.scopes
    if not request.install_scopes and not wants_webhook:
        return []
    choices: list[GuildChoice] = []
    for guild_id in await runtime.metadata.user_guild_ids(me):
        members = me, request.application.bot_id
        snapshot = (await runtime.load_aggregate(guild_id, members=members)).snapshot
        member = None if snapshot is None else snapshot.members.get(me)
        if snapshot is None or member is None:
            continue
        permissions = resolve_permissions(snapshot, member, None, runtime.wall_ms())
        channels = (
            list_webhook_channels(snapshot, member, runtime.wall_ms()) if wants_webhook else []
        )
        if (request.install_scopes and not permissions & P.MANAGE_GUILD) or (
            wants_webhook and not channels
        ):
            continue
        guild = snapshot.required_guild
        choices.append(
            GuildChoice(
                id=str(guild.id),
                name=guild.name,
                icon=guild.icon,
                permissions=str(permissions),
                everyone_permissions=str(snapshot.roles[guild.id].permissions),
                has_bot=request.application.bot_id in snapshot.members,
                channels=channels,
            )
        )
    return sorted(choices, key=lambda item: item.name.casefold())


@operation(
    "POST", "/oauth2/authorize", lock="call", rate=Rate(30, per=60), extension=True, retry=Action()
)
async def answer_oauth2_request(
    scope: HumanScope, query: AuthorizeQuery, body: AuthorizeBody
) -> OAuthRedirectObject:
    """Grant or deny an authorization request. Return the URL to redirect the browser to."""
    runtime = scope.runtime
    request = await validate_authorization_request(runtime, query)
    if not body.authorize:
        denied = {"error": "access_denied", "error_description": "The user denied the request."}
        return _build_redirect(runtime, request, query, denied)
    permissions = request.permissions
    if BOT_SCOPE in request.scopes and body.permissions is not None:
        permissions = body.permissions if permissions is not None or body.permissions else None
    channel_id = body.webhook_channel_id if WEBHOOK_SCOPE in request.scopes else None
    if WEBHOOK_SCOPE in request.scopes:
        await validate_webhook_channel(scope, channel_id, body.guild_id)
    params: dict[str, str] = {}
    install = None
    if request.install_scopes:
        if body.guild_id is None:
            raise invalid_form((("guild_id",), "BASE_TYPE_REQUIRED", "This field is required"))
        install = InstallRequest(
            application_id=request.application.id,
            scopes=request.install_scopes,
            permissions=permissions,
            only_check=request.wants_code,
        )
        await install_in_guild(runtime, scope.caller, body.guild_id, install)
        params = {"guild_id": str(body.guild_id), "permissions": str(permissions or 0)}
    if request.wants_code:
        text = params["code"] = secrets.token_urlsafe(32)
        code = AuthorizationCode(
            hash=hash_secret(text),
            user_id=scope.caller.user_id,
            application_id=request.application.id,
            scopes=request.scopes,
            expires_at_ms=runtime.wall_ms() + CODE_TTL_MS,
            redirect_uri=request.redirect_uri or "",
            redirect_named=bool(query.redirect_uri),
            challenge=query.code_challenge or None,
            nonce=query.nonce or None,
            guild_id=body.guild_id if request.install_scopes else None,
            permissions=permissions,
            installs=request.installs_on_exchange,
            channel_id=channel_id,
        )
        if install is None or code.guild_id is None or code.installs:
            await _store_code(scope, request.application, code)
        else:
            install = replace(install, only_check=False)
            step = install_step(code.user_id, code.guild_id, install)
            with runtime.outbox.on_failure(code.user_id, step) as entries:
                await _store_code(scope, request.application, code, entries)
                await install_in_guild(runtime, scope.caller, code.guild_id, install, entries)
    return _build_redirect(runtime, request, query, params)


async def extend_authorization(
    runtime: Runtime, user_id: int, application_id: int, scopes: tuple[str, ...]
) -> Authorization:
    """Return a user's authorization with added scopes. The caller must hold the user's lock."""
    before = await runtime.metadata.get_authorization(user_id, application_id) or Authorization(
        user_id=user_id, application_id=application_id, scopes=(), created_at_ms=runtime.wall_ms()
    )
    return replace(before, scopes=tuple(dict.fromkeys((*before.scopes, *scopes))))


async def _store_code(
    scope: HumanScope,
    application: Application,
    code: AuthorizationCode,
    entries: Sequence[OutboxEntry] = (),
) -> None:
    """Store a code with its authorization, and delete the expired codes."""
    runtime = scope.runtime
    key, now = (code.user_id, code.application_id), runtime.wall_ms()
    known = await runtime.metadata.list_authorization_codes(*key)
    expired = [stored_code for stored_code in known if stored_code.expires_at_ms <= now]
    after = await extend_authorization(runtime, *key, code.scopes)
    is_repeated = after == await runtime.metadata.get_authorization(*key)
    event = await build_security_event(
        scope, "app_authorized", application.name, target_id=application.id, is_quiet=is_repeated
    )
    events = [] if is_repeated and await is_recorded_today(runtime, event.row) else [event]
    rows = [after, code, *(event.row for event in events), *entries]
    await runtime.commit(scope.aggregate, delete=expired, events=events, store_only=rows)


def _build_redirect(
    runtime: Runtime, request: AuthorizationRequest, query: AuthorizeQuery, params: dict[str, str]
) -> OAuthRedirectObject:
    """Return the redirect URI with `params`, or a web client URL if there is none."""
    uri = request.redirect_uri
    if uri is None:
        return OAuthRedirectObject(
            f"{runtime.settings.origin}/channels/{params.get('guild_id', '@me')}"
        )
    if query.state:
        params = {**params, "state": query.state}
    return OAuthRedirectObject(f"{uri}{'&' if '?' in uri else '?'}{urlencode(params)}")

"""Reads and updates an application on behalf of its bot or its owner."""

from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.bots.interactions.http_endpoints import verify_endpoint
from hearth.actions.bots.scopes import ApplicationScope
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES, prepare_image_change
from hearth.actions.users.auth.history import build_application_event
from hearth.actions.users.auth.tickets import require_active_session
from hearth.core.bots.models import ApplicationObject, ApplicationPatch, application_object
from hearth.core.commits import Entity
from hearth.core.errors import UNKNOWN_APPLICATION, ApiError, invalid_form
from hearth.core.operations import SYSTEM, operation
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.access import is_recent
from hearth.core.users.events import SecurityEventCreate
from hearth.core.users.models import Application
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import BotScope, Scope, SystemUserScope

UPDATE_RATE = Rate(30, per=60)

_OWNER_ONLY_FIELDS = ("name", "bot_public", "bot_require_code_grant", "redirect_uris")
"""Fields that a bot cannot change. A leaked token must not redirect users' logins."""


def with_new_key_pair(runtime: Runtime, application: Application) -> Application:
    """Return the application with a new Ed25519 key pair, whose private key is encrypted."""
    # Imported lazily because few processes need it, and the import takes 90 ms.
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    private_key = Ed25519PrivateKey.generate()
    purpose = f"application {application.id}"
    return replace(
        application,
        public_key=private_key.public_key().public_bytes_raw(),
        private_key=runtime.seal(purpose, private_key.private_bytes_raw()),
    )


@operation(lock="call")
async def make_application_keys(scope: SystemUserScope) -> None:
    """Generate the key pair for an application that an older version created without one."""
    application = await scope.runtime.metadata.bot_application(int(scope.params["user_id"]))
    if application is not None and application.public_key is None:
        with_keys = with_new_key_pair(scope.runtime, application)
        await scope.runtime.commit(scope.aggregate, save=[with_keys])


async def serialize_application(runtime: Runtime, application: Application) -> ApplicationObject:
    """Serialize an application for its bot or its owner."""
    bot_id = application.bot_id
    await runtime.load_users([bot_id, application.owner_id])
    guilds = await runtime.metadata.user_guild_ids(bot_id)
    bot, owner = runtime.user(bot_id), runtime.user(application.owner_id)
    return application_object(application, bot, owner, len(guilds))


async def ensure_key_pair(runtime: Runtime, application: Application) -> Application:
    """Return the application, generating its key pair if needed.

    The caller must not hold the lock on the application's aggregate.
    """
    if application.public_key is not None:
        return application
    with suppress(ApiError):  # A full disk must not keep a bot from logging in.
        params = {"user_id": application.bot_id}
        await dispatch(runtime, make_application_keys, SYSTEM, params)
    return await runtime.metadata.get_application(application.id) or application


async def _get_own_application(scope: BotScope) -> Application:
    application = await scope.runtime.metadata.bot_application(scope.caller.user_id)
    if application is None:
        raise ApiError(UNKNOWN_APPLICATION)
    return application


@operation("GET", "/applications/@me")
async def get_my_application(scope: BotScope) -> ApplicationObject:
    """Return the calling bot's application."""
    return await serialize_application(
        scope.runtime, await ensure_key_pair(scope.runtime, await _get_own_application(scope))
    )


@operation("GET", "/oauth2/applications/@me")
async def get_my_oauth2_application(scope: BotScope) -> ApplicationObject:
    """Return the calling bot's application, at the path that older libraries use."""
    return await get_my_application(scope)


@operation("GET", "/applications/{application_id}")
async def get_application(scope: ApplicationScope, application_id: int) -> ApplicationObject:
    """Return an application to its bot or its owner."""
    return await serialize_application(
        scope.runtime, await ensure_key_pair(scope.runtime, scope.application)
    )


@operation("PATCH", "/applications/@me", lock="call", rate=UPDATE_RATE, body_bytes=IMAGE_BODY_BYTES)
async def update_my_application(scope: BotScope, body: ApplicationPatch) -> ApplicationObject:
    """Update the calling bot's application."""
    return await _update(scope, await _get_own_application(scope), body)


@operation(
    "PATCH",
    "/applications/{application_id}",
    lock="call",
    rate=UPDATE_RATE,
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_application(
    scope: ApplicationScope, application_id: int, body: ApplicationPatch
) -> ApplicationObject:
    """Update an application. A new interactions endpoint is verified before it is saved."""
    return await _update(scope, scope.application, body)


async def _update(scope: Scope, before: Application, body: ApplicationPatch) -> ApplicationObject:
    runtime = scope.runtime
    after = replace(before, **body.values(before))
    changed = [name for name in _OWNER_ONLY_FIELDS if getattr(after, name) != getattr(before, name)]
    if changed and scope.caller.kind == "bot":
        message = "Only the owner can change this, on the application's page."
        raise invalid_form(*(((name,), "APPLICATION_OWNER_ONLY", message) for name in changed))
    if after.public_key is None:
        after = with_new_key_pair(runtime, after)
    endpoint = after.interactions_endpoint_url
    is_new_endpoint = False
    if endpoint is not None and endpoint != before.interactions_endpoint_url:
        await verify_endpoint(runtime, after, endpoint)
        is_new_endpoint = True
    events = await _describe_new_urls(scope, before, after, is_new_endpoint=is_new_endpoint)
    images: list[Entity] = []
    delete: list[Entity] = []
    for name, folder in (("icon", "app-icons"), ("cover_image", "app-covers")):
        if (data_uri := getattr(body, name)) is not UNSET:
            path = f"{folder}/{after.id}"
            change = await prepare_image_change(scope, name, data_uri, path, user_id=after.bot_id)
            after = replace(after, **{name: change.hash})
            images += change.save
            delete += change.delete
    if after != before:
        rows = [*images, *(event.row for event in events)]
        await runtime.commit(
            scope.aggregate, save=[after], delete=delete, events=events, store_only=rows
        )
    return await serialize_application(runtime, after)


async def _describe_new_urls(
    scope: Scope, before: Application, after: Application, *, is_new_endpoint: bool
) -> list[SecurityEventCreate]:
    """Return the entries for the owner's history, unless a long-standing bot has moved itself."""
    runtime = scope.runtime
    urls = [url for url in after.user_urls if url not in before.user_urls]
    if not urls and not is_new_endpoint:
        return []
    if scope.caller.token:
        token = await require_active_session(scope)  # The verification takes a while.
        if scope.caller.kind == "bot" and not is_recent(token.created_at_ms, runtime.wall_ms()):
            return []
    is_quiet = scope.caller.kind == "bot"
    events: list[SecurityEventCreate] = []
    if is_new_endpoint:
        events.append(await build_application_event(scope, "app_changed", after, is_quiet=is_quiet))
    for url in urls:
        event = await build_application_event(scope, "app_url_added", after, is_quiet=is_quiet)
        events.append(replace(event, row=replace(event.row, detail=url)))
    return events

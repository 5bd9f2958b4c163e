"""The GIF picker's operations: search, favorites, recent GIFs, and reposting an upload."""

import secrets
from collections.abc import Sequence

import msgspec
from msgspec.structs import replace

from hearth.actions.messages.files.attachments import (
    can_view_file,
    require_caller_quota,
    reuse_as_upload,
    visible_file,
)
from hearth.core.errors import (
    GIF_SEARCH_DISABLED,
    GIF_SEARCH_IS_DIRECT,
    TOO_MANY_FAVORITE_GIFS,
    UNKNOWN_GIF,
    ApiError,
)
from hearth.core.messages.files.attachments import PendingUpload, StoredFile, sign_attachment_path
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.media_headers import media_fields
from hearth.core.messages.gifs.models import (
    GIF_LIBRARY,
    MAX_FAVORITES,
    MAX_PAGES,
    MAX_RECENT,
    MAX_TITLE_LENGTH,
    MAX_URL_LENGTH,
    Gif,
    GifLibrary,
    GifLibraryObject,
    GifObject,
    GifPageObject,
    GifSave,
    GifSearchQuery,
    GifSource,
    GifUploadObject,
)
from hearth.core.messages.gifs.proxy_urls import gif_key, proxy_target, proxy_token
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.users.events import UserGifsUpdate
from hearth.core.users.settings import UserSetting
from hearth.runtime.moderation.age_gate import is_age_restricted, require_copy_allowed
from hearth.runtime.scopes import HumanScope, MessageScope, Scope

_RATE = Rate(60, per=60)


@operation("GET", "/gifs", rate=Rate(30, per=60), extension=True)
async def search_gifs(scope: HumanScope, query: GifSearchQuery) -> GifPageObject:
    """Search the server's GIF provider. An empty query returns trending GIFs."""
    if scope.runtime.settings.direct_gifs is not None:
        raise ApiError(GIF_SEARCH_IS_DIRECT)
    if scope.runtime.messages.gif_search is None:
        raise ApiError(GIF_SEARCH_DISABLED)
    page = await scope.runtime.messages.gif_search.search(
        " ".join(query.q.lower().split()), query.page
    )
    has_more = page.has_more and query.page < MAX_PAGES
    return GifPageObject(gifs=await _render_visible(scope, page.gifs), has_more=has_more)


@operation("GET", "/users/@me/gifs", rate=Rate(20, per=10), extension=True)
async def list_my_gifs(scope: HumanScope) -> GifLibraryObject:
    """Return the caller's favorite and recent GIFs, without uploads that they cannot see."""
    library, search = await _load_library(scope), scope.runtime.messages.gif_search
    return GifLibraryObject(
        favorites=await _render_visible(scope, library.favorites),
        recent=await _render_visible(scope, library.recent),
        provider=None if search is None else search.name,
    )


@operation("POST", "/users/@me/gifs/favorites", rate=_RATE, status=204, lock="call", extension=True)
async def add_favorite_gif(scope: HumanScope, body: GifSave) -> None:
    """Add a GIF to the caller's favorites."""
    gif, library = await _resolve(scope, body), await _load_library(scope)
    others = _without(library.favorites, gif.key)
    if len(others) >= MAX_FAVORITES:
        # The user cannot remove invisible favorites, so those must not use up the limit.
        visible_keys = {other.key for other in await _render_visible(scope, others)}
        others = [other for other in others if other.key in visible_keys]
    if len(others) >= MAX_FAVORITES:
        raise ApiError(TOO_MANY_FAVORITE_GIFS)
    await _save_library(scope, replace(library, favorites=[gif, *others]))


@operation(
    "DELETE", "/users/@me/gifs/favorites/{key}", rate=_RATE, status=204, lock="call", extension=True
)
async def delete_favorite_gif(scope: HumanScope, key: str) -> None:
    """Remove a GIF from the caller's favorites."""
    library = await _load_library(scope)
    await _save_library(scope, replace(library, favorites=_without(library.favorites, key)))


@operation("POST", "/users/@me/gifs/recent", rate=_RATE, status=204, lock="call", extension=True)
async def add_recent_gif(scope: HumanScope, body: GifSave) -> None:
    """Put a GIF first among the caller's recent ones."""
    gif, library = await _resolve(scope, body), await _load_library(scope)
    recent = [gif, *_without(library.recent, gif.key)]
    await _save_library(scope, replace(library, recent=recent[:MAX_RECENT]))


@operation("DELETE", "/users/@me/gifs/recent", rate=_RATE, status=204, lock="call", extension=True)
async def clear_recent_gifs(scope: HumanScope) -> None:
    """Forget the caller's recent GIFs."""
    await _save_library(scope, replace(await _load_library(scope), recent=[]))


@operation(
    "POST",
    "/channels/{channel_id}/gif-uploads",
    needs=P.SEND_MESSAGES | P.ATTACH_FILES,
    rate=Rate(10, per=10),
    extension=True,
)
async def create_gif_upload(scope: MessageScope, body: GifSource) -> GifUploadObject:
    """Copy a GIF that the caller can see into a new upload, under the usual upload limits."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    file = await _media_file(scope, body.src)
    # Bots may lack the message content intent, so they cannot copy files by ID.
    if file is None or scope.caller.kind != "user":
        raise ApiError(UNKNOWN_GIF)
    await require_copy_allowed(scope, file.channel_id, "src")
    quotas = await require_caller_quota(scope, file.size)
    try:
        upload = await reuse_as_upload(runtime, user_id, "src", file)
    except BlobNotFoundError:
        raise ApiError(UNKNOWN_GIF) from None
    pending = PendingUpload(
        name=secrets.token_urlsafe(24),
        channel_id=scope.channel.id,
        user_id=user_id,
        created_at_ms=runtime.wall_ms(),
        filename=file.filename,
        size=upload.size,
        blob=upload.blob,
        **media_fields(upload),
    )
    await runtime.write([pending, *quotas])
    return GifUploadObject(filename=file.filename, upload_filename=pending.name)


def _without(gifs: Sequence[Gif], key: str) -> list[Gif]:
    return [gif for gif in gifs if gif.key != key]


async def _load_library(scope: HumanScope) -> GifLibrary:
    data = await scope.runtime.metadata.setting(scope.caller.user_id, GIF_LIBRARY)
    return msgspec.json.decode(data or b"{}", type=GifLibrary)


async def _save_library(scope: HumanScope, library: GifLibrary) -> None:
    user_id = scope.caller.user_id
    setting = UserSetting(user_id=user_id, kind=GIF_LIBRARY, data=msgspec.json.encode(library))
    await scope.runtime.commit(
        scope.aggregate, events=[UserGifsUpdate(user_id)], store_only=[setting]
    )


async def _media_file(scope: Scope, src: str) -> StoredFile | None:
    file = await visible_file(scope, src)
    return file if file and (file.content_type or "").startswith(("image/", "video/")) else None


async def _resolve(scope: HumanScope, body: GifSave) -> Gif:
    """Turn an expiring URL into a lasting reference."""
    file = await _media_file(scope, body.src)
    gif = Gif(
        key="", width=body.width, height=body.height, video=body.video, file_id=file and file.id
    )
    if body.url is None:
        if file is None:
            raise ApiError(UNKNOWN_GIF)
        return replace(gif, key=gif_key(file.blob))
    return replace(
        gif,
        key=gif_key(body.url.encode()),
        url=body.url,
        title=body.title[:MAX_TITLE_LENGTH],
        thumbnail_url=_provider_thumbnail(scope, body.src),
    )


def _provider_thumbnail(scope: Scope, src: str) -> str | None:
    settings = scope.runtime.settings
    if settings.direct_gifs and settings.direct_gifs.is_media(src) and len(src) <= MAX_URL_LENGTH:
        return src
    target = proxy_target(settings.key, src.rpartition("/")[2])
    return target.url if target and target.user_id is None else None


async def _render_visible(scope: HumanScope, gifs: Sequence[Gif]) -> list[GifObject]:
    """Return the GIFs that the caller can see now, with fresh URLs."""
    file_ids = [gif.file_id for gif in gifs if gif.file_id]
    rows = await scope.runtime.metadata.files_by_id(file_ids) if file_ids else []
    files = {file.id: file for file in rows if await can_view_file(scope, file)}
    channel_ids = {file.channel_id for file in files.values()}
    restricted_ids = {id for id in channel_ids if await is_age_restricted(scope.runtime, id)}
    objects: list[GifObject] = []
    for gif in gifs:
        file = files.get(gif.file_id or 0)
        if rendered := _gif_object(scope, gif, file):
            rendered.age_restricted = file is not None and file.channel_id in restricted_ids
            objects.append(rendered)
    return objects


def _source_url(scope: HumanScope, gif: Gif, file: StoredFile | None) -> str | None:
    settings, wall_s = scope.runtime.settings, int(scope.runtime.clock.wall())
    if file is not None:
        path = sign_attachment_path(settings.key, wall_s, file.channel_id, file.id, file.filename)
    elif settings.direct_gifs and settings.direct_gifs.is_gif(gif.thumbnail_url or gif.url or ""):
        return gif.thumbnail_url or gif.url
    elif gif.thumbnail_url is not None:
        path = "gifs/" + proxy_token(settings.key, wall_s, gif.thumbnail_url, None)
    elif gif.url is not None:
        user_id = scope.caller.user_id
        path = "gifs/" + proxy_token(settings.key, wall_s, gif.url, user_id)
    else:
        return None
    return f"{settings.origin}/media/{path}"


def _gif_object(scope: HumanScope, gif: Gif, file: StoredFile | None) -> GifObject | None:
    if (src := _source_url(scope, gif, file)) is None:
        return None
    upload = file if gif.url is None else None
    return GifObject(
        key=gif.key,
        src=src,
        url=gif.url,
        title=(upload.title or upload.filename) if upload else gif.title,
        width=gif.width,
        height=gif.height,
        video=gif.video,
        size=upload.size if upload else None,
    )

"""The GIF picker's operations: search, favorites, recent GIFs, and reposting an upload."""

import secrets
from collections.abc import Sequence

import msgspec
from msgspec.structs import replace

from hearth.actions.messages.attachments import may_see_file, receive, visible_file
from hearth.core.errors import Refused
from hearth.core.events.social import UserGifsUpdate
from hearth.core.gif_errors import GIF_SEARCH_DISABLED, TOO_MANY_FAVORITE_GIFS, UNKNOWN_GIF
from hearth.core.gif_urls import gif_key, proxy_target, proxy_token
from hearth.core.limits import Rate
from hearth.core.media import content_of
from hearth.core.models.attachments import PendingUpload, StoredFile, signed
from hearth.core.models.gifs import (
    GIF_LIBRARY,
    MAX_FAVORITES,
    MAX_PAGES,
    MAX_RECENT,
    MAX_TITLE_LENGTH,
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
from hearth.core.models.settings import Setting
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.blobs import NoBlob
from hearth.world.scopes import AsPerson, InMessages, Scope

_RATE = Rate(60, per=60)


@operation("GET", "/gifs", rate=Rate(30, per=60))
async def search_gifs(here: AsPerson, query: GifSearchQuery) -> GifPageObject:
    """Search the server's GIF provider. An empty query returns trending GIFs."""
    if here.world.gif_search is None:
        raise Refused(GIF_SEARCH_DISABLED)
    page = await here.world.gif_search.search(" ".join(query.q.lower().split()), query.page)
    has_more = page.has_more and query.page < MAX_PAGES
    return GifPageObject(gifs=await _visible(here, page.gifs), has_more=has_more)


@operation("GET", "/users/@me/gifs", rate=Rate(20, per=10))
async def list_my_gifs(here: AsPerson) -> GifLibraryObject:
    """Return the caller's favorite and recent GIFs, without uploads that they cannot see."""
    library, search = await _load(here), here.world.gif_search
    return GifLibraryObject(
        favorites=await _visible(here, library.favorites),
        recent=await _visible(here, library.recent),
        provider=None if search is None else search.name,
    )


@operation("POST", "/users/@me/gifs/favorites", rate=_RATE, status=204, commits=True)
async def add_favorite_gif(here: AsPerson, body: GifSave) -> None:
    """Add a GIF to the caller's favorites."""
    gif, library = await _resolve(here, body), await _load(here)
    others = _without(library.favorites, gif.key)
    if len(others) >= MAX_FAVORITES:
        # The user cannot remove invisible favorites, so those must not use up the limit.
        visible_keys = {other.key for other in await _visible(here, others)}
        others = [other for other in others if other.key in visible_keys]
    if len(others) >= MAX_FAVORITES:
        raise Refused(TOO_MANY_FAVORITE_GIFS)
    await _save(here, replace(library, favorites=[gif, *others]))


@operation("DELETE", "/users/@me/gifs/favorites/{key}", rate=_RATE, status=204, commits=True)
async def delete_favorite_gif(here: AsPerson, key: str) -> None:
    """Remove a GIF from the caller's favorites."""
    library = await _load(here)
    await _save(here, replace(library, favorites=_without(library.favorites, key)))


@operation("POST", "/users/@me/gifs/recent", rate=_RATE, status=204, commits=True)
async def add_recent_gif(here: AsPerson, body: GifSave) -> None:
    """Put a GIF first among the caller's recent ones."""
    gif, library = await _resolve(here, body), await _load(here)
    recent = [gif, *_without(library.recent, gif.key)]
    await _save(here, replace(library, recent=recent[:MAX_RECENT]))


@operation("DELETE", "/users/@me/gifs/recent", rate=_RATE, status=204, commits=True)
async def clear_recent_gifs(here: AsPerson) -> None:
    """Forget the caller's recent GIFs."""
    await _save(here, replace(await _load(here), recent=[]))


@operation(
    "POST",
    "/channels/{channel_id}/gif-uploads",
    needs=P.SEND_MESSAGES | P.ATTACH_FILES,
    rate=Rate(10, per=10),
)
async def create_gif_upload(here: InMessages, body: GifSource) -> GifUploadObject:
    """Copy a GIF that the caller can see into a new upload, under the usual upload limits."""
    world, user_id = here.world, here.who.user_id
    file = await _media_file(here, body.src)
    # Bots may lack access to message content, so only people copy files by their ID.
    if file is None or here.who.kind != "user":
        raise Refused(UNKNOWN_GIF)
    try:
        chunks = world.blobs.read(file.blob)
        upload = await receive(world, user_id, "src", file.filename, file.content_type, chunks)
    except NoBlob:
        raise Refused(UNKNOWN_GIF) from None
    pending = PendingUpload(
        name=secrets.token_urlsafe(24),
        channel_id=here.channel.id,
        user_id=user_id,
        created_at_ms=world.wall_ms(),
        filename=file.filename,
        size=upload.size,
        blob=upload.blob,
        **content_of(upload),
    )
    await world.write([pending])
    return GifUploadObject(filename=file.filename, upload_filename=pending.name)


def _without(gifs: Sequence[Gif], key: str) -> list[Gif]:
    return [gif for gif in gifs if gif.key != key]


async def _load(here: AsPerson) -> GifLibrary:
    data = await here.world.directory.setting(here.who.user_id, GIF_LIBRARY)
    return msgspec.json.decode(data or b"{}", type=GifLibrary)


async def _save(here: AsPerson, library: GifLibrary) -> None:
    user_id = here.who.user_id
    setting = Setting(user_id=user_id, kind=GIF_LIBRARY, data=msgspec.json.encode(library))
    await here.world.commit(here.home, [], [], [UserGifsUpdate(user_id)], [setting])


async def _media_file(here: Scope, src: str) -> StoredFile | None:
    file = await visible_file(here, src)
    return file if file and (file.content_type or "").startswith(("image/", "video/")) else None


async def _resolve(here: AsPerson, body: GifSave) -> Gif:
    """Turn an expiring URL into a lasting reference."""
    file = await _media_file(here, body.src)
    gif = Gif(
        key="", width=body.width, height=body.height, video=body.video, file_id=file and file.id
    )
    if body.url is None:
        if file is None:
            raise Refused(UNKNOWN_GIF)
        return replace(gif, key=gif_key(file.blob))
    target = proxy_target(here.world.settings.key, body.src.rpartition("/")[2])
    return replace(
        gif,
        key=gif_key(body.url.encode()),
        url=body.url,
        title=body.title[:MAX_TITLE_LENGTH],
        thumbnail_url=target.url if target and target.user_id is None else None,
    )


async def _visible(here: AsPerson, gifs: Sequence[Gif]) -> list[GifObject]:
    """Return the GIFs that the caller can see now, with fresh URLs."""
    file_ids = [gif.file_id for gif in gifs if gif.file_id]
    rows = await here.world.directory.files_by_id(file_ids) if file_ids else []
    files = {file.id: file for file in rows if await may_see_file(here, file)}
    objects = (_gif_object(here, gif, files.get(gif.file_id or 0)) for gif in gifs)
    return [gif for gif in objects if gif is not None]


def _gif_object(here: AsPerson, gif: Gif, file: StoredFile | None) -> GifObject | None:
    settings, wall_s = here.world.settings, int(here.world.clock.wall())
    if file is not None:
        path = signed(settings.key, wall_s, file.channel_id, file.id, file.filename)
    elif gif.thumbnail_url is not None:
        path = "gifs/" + proxy_token(settings.key, wall_s, gif.thumbnail_url, None)
    elif gif.url is not None:
        path = "gifs/" + proxy_token(settings.key, wall_s, gif.url, here.who.user_id)
    else:
        return None
    upload = file if gif.url is None else None
    return GifObject(
        key=gif.key,
        src=f"{settings.origin}/media/{path}",
        url=gif.url,
        title=(upload.title or upload.filename) if upload else gif.title,
        width=gif.width,
        height=gif.height,
        video=gif.video,
        size=upload.size if upload else None,
    )

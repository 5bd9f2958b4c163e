"""Serves pictures and attachments, in full or in ranges. No file can run as a web page."""

import asyncio
import re
from collections.abc import AsyncIterator, Callable, Mapping
from functools import partial
from urllib.parse import quote

from aiohttp import web

from hearth.core.default_avatars import default_avatar
from hearth.core.default_sounds import DEFAULT_SOUNDS, default_sound
from hearth.core.errors import ROUTE_NOT_FOUND, Refused
from hearth.core.file_names import content_disposition
from hearth.core.gif_urls import proxy_target
from hearth.core.ids import MAX_ID
from hearth.core.images import MIME, ImageType
from hearth.core.models.assets import Asset
from hearth.core.models.attachments import StoredFile, is_signed
from hearth.core.operations import File, Png
from hearth.core.ports.blobs import Blobs, NoBlob
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.core.widget_avatars import resolve_widget_avatar
from hearth.world.world import World

FOR_EVER = "public, max-age=31536000, immutable"
FOR_A_DAY = "private, max-age=86400, immutable"

GUARDED: Mapping[str, str] = {
    "X-Content-Type-Options": "nosniff",
    "Content-Security-Policy": "default-src 'none'; sandbox",
    "Cross-Origin-Resource-Policy": "cross-origin",
    "Accept-Ranges": "bytes",
}
"""Headers of every file. Browsers must not guess its type or run scripts in it."""

SIGNED_S = 600
"""Minimum time for which a signed address of the bucket works."""

PLAYED_S = 6 * 3600
"""The same for sounds and videos. Players keep the address, and use it again after each pause."""

_HARMLESS = re.compile(
    r"image/(png|jpeg|gif|webp|avif|heic)|audio/(mpeg|flac|ogg|wav|aiff|aac|mp4|webm)"
    r"|video/(mp4|webm|ogg|quicktime)|text/plain; charset=utf-8"
)
"""Types that run no script. A bucket cannot send `GUARDED`, so all others become plain bytes."""

_ID = r"\d{1,20}"
_PICTURE = re.compile(
    rf"^((?:avatars|icons|splashes|discovery-splashes|banners|role-icons|channel-icons)/{_ID}"
    rf"|(?:app-icons|home-headers|guild-events)/{_ID}"
    rf"|guilds/{_ID}/users/{_ID}/(?:avatars|banners))"
    r"/((?:a_)?[0-9a-f]{32})\.(png|jpe?g|gif|webp)$"
)
_COVER = re.compile(
    rf"^app-(?:icons|assets)/({_ID})(?:/store)?/((?:a_)?[0-9a-f]{{32}})\.(png|jpe?g|gif|webp)$"
)
"""The cover image of an application. Libraries look for it in three places."""
_EXPRESSION = re.compile(rf"^((?:emojis|stickers)/{_ID})()\.(png|jpe?g|gif|webp)$")
_SOUND = re.compile(rf"^soundboard-sounds/({_ID})(?:\.mp3|\.ogg)?$")
_ATTACHMENT = re.compile(rf"^attachments/({_ID})/({_ID})/[^/]+$")
_DEFAULT = re.compile(r"^embed/avatars/([0-5])\.png$")
_RANGE = re.compile(r"^bytes=(\d{0,19})-(\d{0,19})$")

_TYPES: Mapping[str, ImageType] = {
    "png": "png", "jpg": "jpeg", "jpeg": "jpeg", "gif": "gif", "webp": "webp",
}  # fmt: skip

LEAST_SIZE, MOST_SIZE = 16, 4096

MAX_PREVIEW_BYTES = 160_000
"""Maximum size of a still image with `quality=preview`, however noisy the photo is."""


class Files:
    """Answers requests below /cdn and /media."""

    def __init__(self, world: World) -> None:
        self._world = world

    async def answer(self, request: web.BaseRequest, path: str) -> web.StreamResponse:
        """Return the file at `path`, the part after /cdn/ or /media/, or refuse with 404."""
        try:
            return await self._found(request, resolve_widget_avatar(self._world.settings.key, path))
        except NoBlob:
            raise Refused(ROUTE_NOT_FOUND) from None
        except StorageFull as error:
            raise error.refused() from error

    async def _found(self, request: web.BaseRequest, path: str) -> web.StreamResponse:
        found = _PICTURE.match(path) or _EXPRESSION.match(path)
        if found is not None:
            find = self._world.directory.asset
            # A webhook has many pictures, each with its hash in the path.
            asset = await find(found[1])
            if asset is None or (asset.hash or "") != found[2]:
                asset = await find(f"{found[1]}/{found[2]}")
            # Emojis and stickers have no hash, in the database and in the path.
            if asset is not None and (asset.hash or "") == found[2]:
                return await self._picture(request, asset, _TYPES[found[3]])
        found = _COVER.match(path)
        if found is not None:
            asset = await self._world.directory.asset(f"app-covers/{found[1]}")
            if asset is not None and asset.hash == found[2]:
                return await self._picture(request, asset, _TYPES[found[3]])
        attachment = _ATTACHMENT.match(path)
        if attachment is not None:
            return await self._attachment(request, int(attachment[1]), int(attachment[2]))
        if path.startswith("gifs/"):
            return await self._gif(request, path.removeprefix("gifs/"))
        sound = _SOUND.match(path)
        if sound is not None:
            return await self._sound(request, int(sound[1]))
        default = _DEFAULT.match(path)
        if default is not None:
            headers = {**GUARDED, "Content-Type": "image/png", "Cache-Control": FOR_EVER}
            return web.Response(body=default_avatar(int(default[1])), headers=headers)
        raise Refused(ROUTE_NOT_FOUND)

    async def download(
        self, request: web.BaseRequest, file: File, more: Mapping[str, str]
    ) -> web.StreamResponse:
        """Return a private file of the caller as a download, with `more` headers."""
        headers = {
            "Content-Type": "application/octet-stream",
            "Content-Disposition": content_disposition("attachment", file.name, file.title),
            "Cache-Control": "no-store",
            "X-Content-Type-Options": "nosniff",
            **more,
        }
        exports, id = self._world.exports, file.export_id
        if exports is None or not id:
            return web.FileResponse(file.path, headers=headers)
        try:
            size = await exports.size(id)
            return await self._send(request, size, f'"{id}"', partial(exports.read, id), headers)
        except StorageFull as error:
            raise error.refused() from error

    async def _gif(self, request: web.BaseRequest, token: str) -> web.StreamResponse:
        """Return an external GIF for the picker, or its first frame with `animated=false`."""
        world = self._world
        target = proxy_target(world.settings.key, token)
        if target is None or target.expires_s <= world.clock.wall() or world.gif_proxy is None:
            raise Refused(ROUTE_NOT_FOUND)
        file = await world.gif_proxy.fetch(target.url, target.user_id)
        if file is None or file.content_type is None:
            raise Refused(ROUTE_NOT_FOUND)
        headers = {"Content-Type": file.content_type, "Cache-Control": FOR_A_DAY}
        if not file.animated or request.query.get("animated") != "false":
            return await self._blob(request, world.blobs, file.blob, headers)
        try:
            key = await world.pictures.variant(file.blob, "webp", 512, moving=False)
        except BadPicture:
            raise Refused(ROUTE_NOT_FOUND) from None
        headers["Content-Type"] = MIME["webp"]
        return await self._blob(request, world.pictures.cache, key, headers)

    async def _sound(self, request: web.BaseRequest, id: int) -> web.StreamResponse:
        """Return a sound of the soundboard."""
        if id in DEFAULT_SOUNDS:
            data = await asyncio.to_thread(default_sound, id)

            async def read(start: int, end: int) -> AsyncIterator[bytes]:
                yield data[start:end]

            headers = {"Content-Type": "audio/wav", "Cache-Control": FOR_A_DAY}
            return await self._send(request, len(data), f'"{id}-{len(data)}"', read, headers)
        asset = await self._world.directory.asset(f"soundboard-sounds/{id}")
        if asset is None:
            raise Refused(ROUTE_NOT_FOUND)
        headers = {"Content-Type": asset.type, "Cache-Control": FOR_EVER}
        return await self._blob(request, self._world.blobs, asset.blob, headers)

    async def _attachment(
        self, request: web.BaseRequest, channel_id: int, id: int
    ) -> web.StreamResponse:
        """Return an attachment if its address was signed here and has not expired."""
        world, query = self._world, request.query
        file = await world.directory.file(id) if id <= MAX_ID else None
        if file is None or file.channel_id != channel_id:
            raise Refused(ROUTE_NOT_FOUND)
        # The signature counts, not the current name: an edit may have renamed the file.
        place = f"attachments/{channel_id}/{id}/{quote(request.path.rpartition('/')[2])}"
        given = (query.get("ex", ""), query.get("is", ""), query.get("hm", ""))
        if not is_signed(world.settings.key, world.clock.wall(), place, *given):
            raise Refused(ROUTE_NOT_FOUND)
        kind = file.content_type or "application/octet-stream"
        shown = kind.startswith(("image/", "audio/", "video/")) and kind != "image/svg+xml"
        if kind == "text/plain":
            kind, shown = "text/plain; charset=utf-8", True
        shown = shown and query.get("download") != "true"
        how = "inline" if shown else "attachment"
        headers = {
            "Content-Type": kind,
            "Cache-Control": FOR_A_DAY,
            "Content-Disposition": content_disposition(how, file.filename, file.title),
        }
        wanted = _wanted_variant(query)
        # Pages read the preview of a text file, which a bucket without a CORS rule would refuse.
        is_preview = query.get("quality") == "preview"
        if wanted is None and request.method == "GET" and not is_preview:
            elsewhere = await self._in_bucket(file, kind, shown=shown)
            if elsewhere is not None:
                return elsewhere
        if wanted is None or kind not in MIME.values():
            return await self._blob(request, world.blobs, file.blob, headers)
        # The media proxy: another size or format of the picture.
        type, size, moving = wanted
        form = type or _TYPES.get(kind.removeprefix("image/"), "webp")
        max_bytes = MAX_PREVIEW_BYTES if is_preview else None
        try:
            key = await world.pictures.variant(
                file.blob, form, size or MOST_SIZE, moving=moving, max_bytes=max_bytes
            )
        except BadPicture as error:
            headers |= {"X-Preview-Error": error.cause, "Cache-Control": "private, max-age=60"}
            return await self._blob(request, world.blobs, file.blob, headers)
        headers["Content-Type"] = MIME[form]
        return await self._blob(request, world.pictures.cache, key, headers)

    async def _in_bucket(self, file: StoredFile, kind: str, *, shown: bool) -> web.Response | None:
        """Return a redirect to a signed address of the bucket, if readers are sent there."""
        direct = self._world.direct
        if direct is None:
            return None
        if not _HARMLESS.fullmatch(kind):
            kind, shown = "application/octet-stream", False
        how = content_disposition("inline" if shown else "attachment", file.filename, file.title)
        valid_s = PLAYED_S if kind.startswith(("audio/", "video/")) else SIGNED_S
        url = await direct.download_url(file.blob, kind, how, valid_s)
        if url is None:
            return None
        if await self._world.blobs.size(file.blob) is None:
            raise NoBlob
        headers = {"Location": url, "Cache-Control": f"private, max-age={SIGNED_S // 2}"}
        return web.Response(status=302, headers={**GUARDED, **headers})

    async def _picture(
        self, request: web.BaseRequest, asset: Asset, type: ImageType
    ) -> web.StreamResponse:
        """Return a picture in the format and size that the URL asks for.

        Animations stay animated as GIF, and as WebP with `animated=true`.
        """
        size = _size(request.query.get("size"))
        moving = type == "gif" or (
            type == "webp" and request.query.get("animated", "").lower() in ("true", "1")
        )
        headers = {"Content-Type": MIME[type], "Cache-Control": FOR_EVER}
        if type == asset.type and size is None:
            return await self._blob(request, self._world.blobs, asset.blob, headers)
        pictures = self._world.pictures
        try:
            key = await pictures.variant(asset.blob, type, size or MOST_SIZE, moving=moving)
        except BadPicture:
            raise Refused(ROUTE_NOT_FOUND) from None
        return await self._blob(request, pictures.cache, key, headers)

    async def _blob(
        self, request: web.BaseRequest, blobs: Blobs, blob: bytes, headers: Mapping[str, str]
    ) -> web.StreamResponse:
        size, tag = await blobs.size(blob), f'"{blob.hex()[:32]}"'
        return await self._send(request, size, tag, partial(blobs.read, blob), headers)

    async def _send(
        self,
        request: web.BaseRequest,
        size: int | None,
        tag: str,
        read: Callable[[int, int], AsyncIterator[bytes]],
        headers: Mapping[str, str],
    ) -> web.StreamResponse:
        """Return a file or the requested range of it, or 304 if the client has it already."""
        if size is None:
            raise Refused(ROUTE_NOT_FOUND)
        headers = {**GUARDED, **headers, "ETag": tag}
        if _is_cached(request, tag):
            return web.Response(status=304, headers=headers)
        span = requested_range(request, tag, size)
        if span is None:
            headers["Content-Range"] = f"bytes */{size}"
            return web.Response(status=416, headers=headers)
        start, end = span
        part = (start, end) != (0, size)
        if part:
            headers["Content-Range"] = f"bytes {start}-{end - 1}/{size}"
        response = web.StreamResponse(status=206 if part else 200, headers=headers)
        response.content_length = end - start
        if request.method == "HEAD":
            await response.prepare(request)
            return response
        pieces = read(start, end)
        try:
            # Read before sending the headers: a blob that was just deleted gives 404.
            first = await anext(pieces, b"")
        except NoBlob:
            raise Refused(ROUTE_NOT_FOUND) from None
        await response.prepare(request)
        await response.write(first)
        try:
            async for piece in pieces:
                await response.write(piece)
        except (NoBlob, StorageFull) as error:
            # Only a closed connection tells the client that the file is not complete.
            raise ConnectionResetError("The file cannot be read to its end.") from error
        await response.write_eof()
        return response


def png_reply(picture: Png, more: Mapping[str, str]) -> web.Response:
    """Return a picture that an operation has drawn, with `more` headers."""
    headers = {**GUARDED, "Accept-Ranges": "none", "Cache-Control": "public, max-age=60", **more}
    return web.Response(body=picture.data, content_type="image/png", headers=headers)


def _wanted_variant(query: Mapping[str, str]) -> tuple[ImageType | None, int | None, bool] | None:
    """Return the requested format, size and animation of an attachment; None for the original."""
    sides = [side for name in ("width", "height") if (side := _size(query.get(name)))]
    type = _TYPES.get(query.get("format", ""))
    if not sides and type is None:
        return None
    moving = type in (None, "gif") or query.get("animated", "").lower() in ("true", "1")
    return type, max(sides, default=None), moving


def _size(asked: str | None) -> int | None:
    """Return the next power of two for a requested size, or None if there is no valid size."""
    if asked is None or not asked.isascii() or not asked.isdecimal() or len(asked) > 5:
        return None
    wanted = min(max(int(asked), LEAST_SIZE), MOST_SIZE)
    return 1 << (wanted - 1).bit_length()


def _is_cached(request: web.BaseRequest, tag: str) -> bool:
    """Return whether the client already has this version."""
    known = request.headers.get("If-None-Match", "")
    return any(each.strip().removeprefix("W/") in ("*", tag) for each in known.split(","))


def requested_range(request: web.BaseRequest, tag: str, size: int) -> tuple[int, int] | None:
    """Return start and end of the requested range (RFC 9110, section 14), else the whole file.

    The result is None if the range begins behind the end. Several ranges, or a range of an old
    version, give the whole file.
    """
    found = _RANGE.match(request.headers.get("Range", "").strip())
    if found is None or request.headers.get("If-Range", tag).strip() != tag:
        return 0, size
    first, last = found[1], found[2]
    if not first:
        if not last:
            return 0, size
        length = min(int(last), size)
        return (size - length, size) if length else None
    start = int(first)
    end = min(int(last) + 1, size) if last else size
    if last and int(last) < start:
        return 0, size
    return (start, end) if start < size else None

"""Serves images and attachments, in full or in ranges. No file can run as a web page."""

import re
from collections.abc import AsyncIterator, Callable, Generator, Mapping
from contextlib import contextmanager
from functools import partial
from urllib.parse import quote

from aiohttp import web

from hearth.actions.messages.files.assets import find_asset
from hearth.actions.messages.files.attachments import was_in_channel
from hearth.core.community.widget_avatars import resolve_widget_avatar
from hearth.core.errors import ROUTE_NOT_FOUND, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import (
    UNCONFIRMED_READER,
    Attachment,
    StoredFile,
    has_valid_signature,
)
from hearth.core.messages.files.blobs import BlobNotFoundError, BlobStore
from hearth.core.messages.files.cdn_urls import DEFAULT_AVATAR_PATH
from hearth.core.messages.files.filenames import content_disposition
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import IMAGE_MIME_TYPES, OutputImageType
from hearth.core.messages.gifs.proxy_urls import proxy_target
from hearth.core.operations import CalendarFile, FileDownload, PngImage
from hearth.core.ports.errors import StorageError, StorageFullError
from hearth.core.users.default_avatars import default_avatar
from hearth.core.voice.default_sounds import DEFAULT_SOUNDS, render_default_sound
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import compute_threads

CACHE_FOREVER = "public, max-age=31536000, immutable"
CACHE_ONE_DAY = "private, max-age=86400, immutable"
CACHE_REVALIDATE = "private, no-cache"

SECURITY_HEADERS: Mapping[str, str] = {
    "X-Content-Type-Options": "nosniff",
    "Content-Security-Policy": "default-src 'none'; sandbox",
    "Cross-Origin-Resource-Policy": "cross-origin",
    "Accept-Ranges": "bytes",
}
"""Headers of every file. Browsers must not guess its type or run scripts in it."""

SIGNED_URL_TTL_S = 600
"""Minimum lifetime of a presigned bucket URL."""

PLAYBACK_URL_TTL_S = 6 * 3600
"""The lifetime for audio and video, because players reuse the URL after each pause."""

_SAFE_TYPES = re.compile(
    r"image/(png|jpeg|gif|webp|avif|heic)|audio/(mpeg|flac|ogg|wav|aiff|aac|mp4|webm)"
    r"|video/(mp4|webm|ogg|quicktime)|text/plain; charset=utf-8"
)
"""Types that cannot run scripts.

A bucket cannot send `SECURITY_HEADERS`, so it serves all others as application/octet-stream.
"""

_ID = r"\d{1,20}"
_SOUND = re.compile(rf"^soundboard-sounds/({_ID})(?:\.mp3|\.ogg)?$")
_ATTACHMENT = re.compile(rf"^attachments/({_ID})/({_ID})/[^/]+$")
_RANGE = re.compile(r"^bytes=(\d{0,19})-(\d{0,19})$")

_TYPES: Mapping[str, OutputImageType] = {
    "png": "png", "jpg": "jpeg", "jpeg": "jpeg", "gif": "gif", "webp": "webp", "avif": "avif",
}  # fmt: skip

MIN_SIZE, MAX_SIZE = 16, 4096

MAX_PREVIEW_BYTES = 160_000
"""Maximum size of a still image with `quality=preview`, however noisy the photo is."""


class FileRoutes:
    """Serves /cdn and /media."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime

    async def respond(self, request: web.BaseRequest, path: str) -> web.StreamResponse:
        """Return the file at `path`, the part after /cdn/ or /media/, or reject with 404."""
        with _storage_errors():
            return await self._route(
                request, resolve_widget_avatar(self._runtime.settings.key, path)
            )

    async def serve_public(self, request: web.BaseRequest, file: Attachment) -> web.StreamResponse:
        """Serve a file of the public archive. No cache or bucket URL may outlive its access check.

        There is only one preview size, so that visitors can't keep the image processor busy.
        """
        preview = {"format": "webp", "width": "1024", "quality": "preview"}
        query = preview if "preview" in request.query else {}
        with _storage_errors():
            return await self._serve_file(request, file, query, is_public=True)

    async def _route(self, request: web.BaseRequest, path: str) -> web.StreamResponse:
        asset = await find_asset(self._runtime, path)
        if asset is not None:
            type = _TYPES.get(path.partition(".")[2]) or _default_type(asset.type)
            return await self._serve_image(request, asset, type)
        attachment = _ATTACHMENT.match(path)
        if attachment is not None:
            return await self._serve_attachment(request, int(attachment[1]), int(attachment[2]))
        if path.startswith("gifs/"):
            return await self._serve_gif(request, path.removeprefix("gifs/"))
        sound = _SOUND.match(path)
        if sound is not None:
            return await self._serve_sound(request, int(sound[1]))
        default = DEFAULT_AVATAR_PATH.fullmatch(path)
        if default is not None:
            headers = {
                **SECURITY_HEADERS,
                "Content-Type": "image/png",
                "Cache-Control": CACHE_FOREVER,
            }
            return web.Response(body=default_avatar(int(default[1])), headers=headers)
        raise ApiError(ROUTE_NOT_FOUND)

    async def download(
        self, request: web.BaseRequest, file: FileDownload, extra_headers: Mapping[str, str]
    ) -> web.StreamResponse:
        """Serve one of the caller's private files as a download."""
        headers = {
            "Content-Type": "application/octet-stream",
            "Content-Disposition": content_disposition("attachment", file.name, file.title),
            "Cache-Control": "no-store",
            "X-Content-Type-Options": "nosniff",
            **extra_headers,
        }
        exports, id = self._runtime.exports.bucket, file.export_id
        if exports is None or not id:
            return web.FileResponse(file.path, headers=headers)
        try:
            size = await exports.size(id)
            return await self._send(request, size, f'"{id}"', partial(exports.read, id), headers)
        except StorageError as error:
            raise error.to_api_error() from error

    async def _serve_gif(self, request: web.BaseRequest, token: str) -> web.StreamResponse:
        """Return an external GIF for the picker, or its first frame with `animated=false`."""
        runtime = self._runtime
        target = proxy_target(runtime.settings.key, token)
        if (
            target is None
            or target.expires_s <= runtime.clock.wall()
            or runtime.messages.gif_proxy is None
        ):
            raise ApiError(ROUTE_NOT_FOUND)
        file = await runtime.messages.gif_proxy.fetch(target.url, target.user_id)
        if file is None or file.content_type is None:
            raise ApiError(ROUTE_NOT_FOUND)
        headers = {"Content-Type": file.content_type, "Cache-Control": CACHE_ONE_DAY}
        if not file.animated or request.query.get("animated") != "false":
            return await self._serve_blob(request, runtime.blobs, file.blob, headers)
        try:
            key = await runtime.images.make_variant(file.blob, "webp", 512, animated=False)
        except InvalidImageError:
            raise ApiError(ROUTE_NOT_FOUND) from None
        except StorageFullError:
            return await self._serve_unresized(request, file.blob, headers)
        headers["Content-Type"] = IMAGE_MIME_TYPES["webp"]
        return await self._serve_blob(request, runtime.images.cache, key, headers)

    async def _serve_sound(self, request: web.BaseRequest, id: int) -> web.StreamResponse:
        """Return a sound of the soundboard."""
        if id in DEFAULT_SOUNDS:
            data = await compute_threads.run(partial(render_default_sound, id))

            async def read(start: int, end: int) -> AsyncIterator[bytes]:
                yield data[start:end]

            headers = {"Content-Type": "audio/wav", "Cache-Control": CACHE_ONE_DAY}
            return await self._send(request, len(data), f'"{id}-{len(data)}"', read, headers)
        asset = await self._runtime.metadata.asset(f"soundboard-sounds/{id}")
        if asset is None:
            raise ApiError(ROUTE_NOT_FOUND)
        headers = {"Content-Type": asset.type, "Cache-Control": CACHE_FOREVER}
        return await self._serve_blob(request, self._runtime.blobs, asset.blob, headers)

    async def _serve_attachment(
        self, request: web.BaseRequest, channel_id: int, id: int
    ) -> web.StreamResponse:
        """Serve an attachment if its URL signature is valid and unexpired."""
        runtime, query = self._runtime, request.query
        if id > MAX_ID:
            raise ApiError(ROUTE_NOT_FOUND)
        file = await runtime.metadata.file(id)
        if file is None or file.reader_id == UNCONFIRMED_READER:
            file = await runtime.metadata.get_report_file(id)
        if file is None or not await was_in_channel(runtime, file, channel_id):
            raise ApiError(ROUTE_NOT_FOUND)
        # The signature counts, not the current name: an edit may have renamed the file.
        signed_path = f"attachments/{channel_id}/{id}/{quote(request.path.rpartition('/')[2])}"
        signature = (query.get("ex", ""), query.get("is", ""), query.get("hm", ""))
        if not has_valid_signature(
            runtime.settings.key, runtime.clock.wall(), signed_path, *signature
        ):
            raise ApiError(ROUTE_NOT_FOUND)
        until_s, since_s = int(query["ex"], 16), int(query["is"], 16)
        if runtime.has_expired(until_s * 1000, until_s - since_s):  # The clock may have been ahead.
            raise ApiError(ROUTE_NOT_FOUND)
        return await self._serve_file(request, file, query)

    async def _serve_file(
        self,
        request: web.BaseRequest,
        file: StoredFile | Attachment,
        query: Mapping[str, str],
        *,
        is_public: bool = False,
    ) -> web.StreamResponse:
        runtime = self._runtime
        content_type = file.content_type or "application/octet-stream"
        inline = (
            content_type.startswith(("image/", "audio/", "video/"))
            and content_type != "image/svg+xml"
        )
        if content_type == "text/plain":
            content_type, inline = "text/plain; charset=utf-8", True
        # A browser's PDF viewer runs apart from the origin, and `SECURITY_HEADERS` keep a false PDF
        # from becoming a page. A bucket can't send them, so it serves only the downloads.
        opens_pdf = content_type == "application/pdf" and query.get("inline") == "true"
        inline = (inline or opens_pdf) and query.get("download") != "true"
        disposition = "inline" if inline else "attachment"
        headers = {
            "Content-Type": content_type,
            "Cache-Control": CACHE_REVALIDATE if is_public else CACHE_ONE_DAY,
            "Content-Disposition": content_disposition(disposition, file.filename, file.title),
        }
        requested = _requested_variant(query)
        # Pages read the preview of a text file, which a bucket without a CORS rule would reject.
        is_preview = query.get("quality") == "preview"
        may_redirect = request.method == "GET" and not (is_preview or is_public or opens_pdf)
        if requested is None and may_redirect:
            redirect = await self._redirect_to_bucket(file, content_type, inline=inline)
            if redirect is not None:
                return redirect
        if requested is None or content_type not in IMAGE_MIME_TYPES.values():
            return await self._serve_blob(request, runtime.blobs, file.blob, headers)
        # The media proxy: another size or format of the image.
        type, size, animated = requested
        form = type or _default_type(content_type.removeprefix("image/"))
        make = runtime.images.make_variant
        if is_preview:
            make = partial(runtime.images.make_preview, max_bytes=MAX_PREVIEW_BYTES)
        try:
            key = await make(file.blob, form, size or MAX_SIZE, animated=animated)
        except InvalidImageError as error:
            caching = CACHE_REVALIDATE if is_public else "private, max-age=60"
            headers |= {"X-Preview-Error": error.cause, "Cache-Control": caching}
            return await self._serve_blob(request, runtime.blobs, file.blob, headers)
        except StorageFullError:
            return await self._serve_unresized(request, file.blob, headers)
        if key is None:
            return await self._serve_blob(request, runtime.blobs, file.blob, headers)
        headers["Content-Type"] = IMAGE_MIME_TYPES[form]
        return await self._serve_blob(request, runtime.images.cache, key, headers)

    async def _redirect_to_bucket(
        self, file: StoredFile | Attachment, content_type: str, *, inline: bool
    ) -> web.Response | None:
        """Redirect to a presigned bucket URL if direct downloads are enabled."""
        direct = self._runtime.files.presigner
        if direct is None:
            return None
        if not _SAFE_TYPES.fullmatch(content_type):
            content_type, inline = "application/octet-stream", False
        disposition = content_disposition(
            "inline" if inline else "attachment", file.filename, file.title
        )
        valid_s = (
            PLAYBACK_URL_TTL_S
            if content_type.startswith(("audio/", "video/"))
            else SIGNED_URL_TTL_S
        )
        url = await direct.download_url(file.blob, content_type, disposition, valid_s)
        if url is None:
            return None
        if await self._runtime.blobs.size(file.blob) is None:
            raise BlobNotFoundError
        headers = {"Location": url, "Cache-Control": f"private, max-age={SIGNED_URL_TTL_S // 2}"}
        return web.Response(status=302, headers={**SECURITY_HEADERS, **headers})

    async def _serve_image(
        self, request: web.BaseRequest, asset: Asset, type: OutputImageType
    ) -> web.StreamResponse:
        """Return an image in the format and size that the URL asks for.

        Animations stay animated as GIF, and as WebP or AVIF with `animated=true`.
        """
        size = _parse_size(request.query.get("size"))
        animated = type == "gif" or (
            type in ("webp", "avif") and request.query.get("animated", "").lower() in ("true", "1")
        )
        headers = {"Content-Type": IMAGE_MIME_TYPES[type], "Cache-Control": CACHE_FOREVER}
        if type == asset.type and size is None:
            return await self._serve_blob(request, self._runtime.blobs, asset.blob, headers)
        images = self._runtime.images
        try:
            key = await images.make_variant(asset.blob, type, size or MAX_SIZE, animated=animated)
        except InvalidImageError:
            raise ApiError(ROUTE_NOT_FOUND) from None
        except StorageFullError:
            headers["Content-Type"] = f"image/{asset.type}"
            return await self._serve_unresized(request, asset.blob, headers)
        return await self._serve_blob(request, images.cache, key, headers)

    async def _serve_unresized(
        self, request: web.BaseRequest, blob: bytes, headers: Mapping[str, str]
    ) -> web.StreamResponse:
        """Return an original image, because the disk has no room for a smaller copy."""
        uncached = {**headers, "Cache-Control": CACHE_REVALIDATE}
        return await self._serve_blob(request, self._runtime.blobs, blob, uncached)

    async def _serve_blob(
        self, request: web.BaseRequest, blobs: BlobStore, blob: bytes, headers: Mapping[str, str]
    ) -> web.StreamResponse:
        size, etag = await blobs.size(blob), f'"{blob.hex()[:32]}"'
        return await self._send(request, size, etag, partial(blobs.read, blob), headers)

    async def _send(
        self,
        request: web.BaseRequest,
        size: int | None,
        etag: str,
        read: Callable[[int, int], AsyncIterator[bytes]],
        headers: Mapping[str, str],
    ) -> web.StreamResponse:
        """Return a file or the requested range of it, or 304 if the client has it already."""
        if size is None:
            raise ApiError(ROUTE_NOT_FOUND)
        headers = {**SECURITY_HEADERS, **headers, "ETag": etag}
        if _is_cached(request, etag):
            return web.Response(status=304, headers=headers)
        span = requested_range(request, etag, size)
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
        chunks = read(start, end)
        try:
            # Read before sending the headers: a blob that was just deleted gives 404.
            first = await anext(chunks, b"")
        except BlobNotFoundError:
            raise ApiError(ROUTE_NOT_FOUND) from None
        await response.prepare(request)
        await response.write(first)
        try:
            async for chunk in chunks:
                await response.write(chunk)
        except (BlobNotFoundError, StorageError) as error:
            # Only a closed connection tells the client that the file is not complete.
            raise ConnectionResetError("The file cannot be read to its end.") from error
        await response.write_eof()
        return response


@contextmanager
def _storage_errors() -> Generator[None]:
    """Turn the blob store's errors into API errors."""
    try:
        yield
    except BlobNotFoundError:
        raise ApiError(ROUTE_NOT_FOUND) from None
    except StorageError as error:
        raise error.to_api_error() from error


def png_response(image: PngImage, extra_headers: Mapping[str, str]) -> web.Response:
    """Serve an image rendered by an operation."""
    headers = {
        **SECURITY_HEADERS,
        "Accept-Ranges": "none",
        "Cache-Control": "public, max-age=60",
        **extra_headers,
    }
    return web.Response(body=image.data, content_type="image/png", headers=headers)


def calendar_response(file: CalendarFile, extra_headers: Mapping[str, str]) -> web.Response:
    """Serve a calendar, or 304. The ETag is weak, because the file says when it was written."""
    headers = {
        **SECURITY_HEADERS,
        "Cache-Control": "private, no-cache",
        "ETag": f"W/{file.etag}",
        "X-Robots-Tag": "noindex",
        **extra_headers,
    }
    if file.text is None:
        return web.Response(status=304, headers=headers)
    return web.Response(text=file.text, content_type="text/calendar", headers=headers)


def _default_type(original: str) -> OutputImageType:
    """Return the format for a URL that names none. AVIF is too costly to encode unasked."""
    return "webp" if original == "avif" else _TYPES.get(original, "webp")


def _requested_variant(
    query: Mapping[str, str],
) -> tuple[OutputImageType | None, int | None, bool] | None:
    """Return the requested format, size and animation of an attachment; None for the original."""
    sides = [side for name in ("width", "height") if (side := _parse_size(query.get(name)))]
    type = _TYPES.get(query.get("format", ""))
    if not sides and type is None:
        return None
    animated = type in (None, "gif") or query.get("animated", "").lower() in ("true", "1")
    return type, max(sides, default=None), animated


def _parse_size(text: str | None) -> int | None:
    """Return the next power of two for a requested size, or None if there is no valid size."""
    if text is None or not text.isascii() or not text.isdecimal() or len(text) > 5:
        return None
    requested = min(max(int(text), MIN_SIZE), MAX_SIZE)
    return 1 << (requested - 1).bit_length()


def _is_cached(request: web.BaseRequest, etag: str) -> bool:
    """Return whether the client already has this version."""
    client_etags = request.headers.get("If-None-Match", "")
    return any(
        candidate.strip().removeprefix("W/") in ("*", etag) for candidate in client_etags.split(",")
    )


def requested_range(request: web.BaseRequest, etag: str, size: int) -> tuple[int, int] | None:
    """Return start and end of the requested range (RFC 9110, section 14), else the whole file.

    The result is None if the range begins behind the end. Several ranges, or a range of an old
    version, give the whole file.
    """
    match = _RANGE.match(request.headers.get("Range", "").strip())
    if match is None or request.headers.get("If-Range", etag).strip() != etag:
        return 0, size
    first, last = match[1], match[2]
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

"""Serves upload URLs, which take a file in one PUT or resumably with tus 1.0 (https://tus.io)."""

import re
from email.utils import formatdate
from functools import partial

from aiohttp import StreamReader, web

from hearth.actions.messages.files.direct_uploads import ingest_upload
from hearth.actions.messages.files.garbage_collection import UPLOAD_TTL_S
from hearth.actions.messages.files.pending_uploads import (
    put_upload,
    require_pending_upload,
    upload_reader,
)
from hearth.actions.messages.files.resumable_uploads import (
    append_to_upload,
    inspect_upload,
    terminate_upload,
)
from hearth.core.errors import (
    FILE_TOO_LARGE,
    INVALID_UPLOAD_OFFSET,
    ROUTE_NOT_FOUND,
    UNSUPPORTED_TUS_VERSION,
    UNSUPPORTED_UPLOAD_TYPE,
    ApiError,
)
from hearth.core.messages.files.attachments import PendingUpload
from hearth.core.operations import ANONYMOUS, operation_of
from hearth.core.ports.errors import StorageError
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime

PREFIX = "/upload/"

_TUS_VERSION = "1.0.0"
_TUS_HEADERS = {
    "Tus-Resumable": _TUS_VERSION,
    "Tus-Version": _TUS_VERSION,
    "Cache-Control": "no-store",
}


async def respond(runtime: Runtime, request: web.BaseRequest, address: str) -> web.Response:
    """Handle a request for an upload URL. `address` is the key for rate limits."""
    name = request.path.removeprefix(PREFIX)
    method = request.headers.get("X-HTTP-Method-Override", request.method)
    if method == "POST":  # The file went directly to the bucket.
        await ingest_upload(runtime, name)
        return web.Response(status=200)
    if method == "PUT":
        params = {"upload_filename": name, "address": address}
        read = upload_reader(runtime, name, request.content.iter_any(), request.content_length)
        await dispatch_operation(runtime, operation_of(put_upload), ANONYMOUS, params, read=read)
        return web.Response(status=200)
    try:
        headers = await _handle_tus(runtime, request, method, name, address)
    except StorageError as error:
        raise _with_tus_headers(error.to_api_error()) from error
    except ApiError as error:
        raise _with_tus_headers(error) from None
    if runtime.files.has_remote_parts:
        headers["X-Hearth-Large-Chunks"] = "1"
    return web.Response(status=200 if method == "HEAD" else 204, headers=_TUS_HEADERS | headers)


def _with_tus_headers(error: ApiError) -> ApiError:
    error.headers = {**error.headers, **_TUS_HEADERS}
    return error


async def _handle_tus(
    runtime: Runtime, request: web.BaseRequest, method: str, name: str, address: str
) -> dict[str, str]:
    """Run a tus request, and return the headers of its response."""
    if method == "OPTIONS":
        max_bytes = runtime.settings.media.file_bytes
        return {"Tus-Extension": "expiration,termination", "Tus-Max-Size": str(max_bytes)}
    if method not in ("HEAD", "PATCH", "DELETE"):
        raise ApiError(ROUTE_NOT_FOUND)
    if request.headers.get("Tus-Resumable") != _TUS_VERSION:
        raise ApiError(UNSUPPORTED_TUS_VERSION)
    if method == "HEAD":
        return _describe(await inspect_upload(runtime, name))
    if method == "DELETE":
        await terminate_upload(runtime, name)
        return {}
    if request.content_type != "application/offset+octet-stream":
        raise ApiError(UNSUPPORTED_UPLOAD_TYPE)
    offset = _parse_offset(request.headers.get("Upload-Offset", ""))
    upload = await require_pending_upload(runtime, name)
    if offset == upload.offset and offset + (request.content_length or 0) > upload.length:
        raise ApiError(FILE_TOO_LARGE)
    read = partial(_read_body, request.content)
    is_async = "respond-async" in request.headers.get("Prefer", "")
    upload = await append_to_upload(runtime, name, offset, read, address, is_async=is_async)
    return _describe(upload)


async def _read_body(content: StreamReader) -> bytes:
    """Return a body's next bytes, including those that aiohttp withholds after a disconnect."""
    try:
        return await content.readany()
    except ConnectionError:
        unread = content._buffer  # pyright: ignore[reportPrivateUsage]
        if not unread:
            raise
        return unread.popleft()


def _parse_offset(text: str) -> int:
    if not re.fullmatch(r"[0-9]{1,18}", text):
        raise ApiError(INVALID_UPLOAD_OFFSET)
    return int(text)


def _describe(upload: PendingUpload) -> dict[str, str]:
    return {
        "Upload-Offset": str(upload.offset),
        "Upload-Length": str(upload.length),
        "Upload-Expires": formatdate(upload.created_at_ms / 1000 + UPLOAD_TTL_S, usegmt=True),
    }

"""Reads a request's body: JSON, a urlencoded form, or multipart with `payload_json` and files."""

import asyncio
from collections.abc import AsyncIterator, Callable
from functools import lru_cache, partial
from typing import Any
from urllib.parse import parse_qsl

from aiohttp import BodyPartReader, web
from aiohttp.hdrs import CONTENT_TYPE
from aiohttp.http_exceptions import HttpProcessingError
from msgspec import Struct
from multidict import MultiDict

from hearth.actions.messages.files.attachments import receive_upload, require_caller_quota
from hearth.core.errors import ApiError, invalid_form
from hearth.core.json_limits import MAX_TEXT_BYTES, too_large
from hearth.core.messages.files.attachments import MAX_ATTACHMENTS, Upload
from hearth.core.messages.files.blobs import CHUNK_BYTES
from hearth.core.operations import Operation, RawBody
from hearth.core.permissions import P
from hearth.core.serialization import decode_query
from hearth.net.expect_continue import withholds_body
from hearth.net.rest.multipart import BoundedMultipartReader, read_text
from hearth.net.rest.responses import JSON
from hearth.net.rest.urlencoded import parse_form
from hearth.runtime.dispatch import PermissionCheck
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope
from hearth.util.fair_queue import compute_threads, share_loop

CONTENT_TYPE_INVALID = "CONTENT_TYPE_INVALID"

MAX_PARTS = 100
"""Maximum parts of a multipart body: ten files, and the fields of the largest form."""

MAX_CACHED_QUERY_LENGTH = 64
"""Longer query strings are not cached. Only frozen forms are cached at all."""

MAX_INLINE_BODY_BYTES = 1 << 17
"""Larger bodies are decoded in a thread, which the event loop can interrupt between steps."""

MIN_KEPT_CHUNK_BYTES = 4096
"""Smaller chunks are merged, or a body that arrives byte by byte would take 40 times its size."""

Uploads = tuple[Upload, ...]

Decoder = Callable[[Any, bytes], Any]
"""Decodes JSON into a form. It depends on the API version."""


async def read_body(
    runtime: Runtime,
    sender: int,
    request: web.BaseRequest,
    operation: Operation,
    check: PermissionCheck,
    decode: Decoder,
) -> tuple[Any, Uploads]:
    """Return the request's body as the operation's form, and the files that came with it.

    An absent body is {}, or [] for a list. Files are stored while they arrive, and count against
    the limit of `sender`, a user or webhook. `check` runs before and while they arrive, and rejects
    callers who may not send files. Raises 50035 and 50109 as `decode` does, and 50035 for other
    content types.
    """
    form, max_bytes = operation.body, operation.body_bytes
    content_type = JSON if request.headers.get(CONTENT_TYPE) == JSON else request.content_type
    if operation.body_is_list:
        raw = await _read_all(request, max_bytes) or b"[]"
        return await _run_if_large(len(raw), partial(decode, form, raw)), ()
    if content_type == "multipart/form-data":
        return await _read_multipart(runtime, sender, request, operation, check, decode)
    raw = await _read_all(request, max_bytes)
    if not raw:
        return decode(form, b"{}"), ()
    if content_type == "application/octet-stream" and issubclass(form, RawBody):
        return form(raw), ()
    # Webhook scripts often send JSON with the wrong content type, such as curl's default.
    if content_type == JSON or (operation.scope.token_in_path and raw.lstrip().startswith(b"{")):
        return await _run_if_large(len(raw), partial(decode, form, raw)), ()
    if content_type == "application/x-www-form-urlencoded":
        if len(raw) <= MAX_TEXT_BYTES and not _is_utf8(raw):
            raise _content_type_error("form is not UTF-8")
        return _from_fields(operation, parse_form(raw), decode), ()
    raise _content_type_error("Expected \"Content-Type\" header to be one of {'application/json'}.")


def read_query(request: web.BaseRequest, operation: Operation) -> Any:
    """Return the request's query as the operation's form. Raises 50035."""
    assert operation.query is not None
    text = request.rel_url.raw_query_string
    if operation.query.__struct_config__.frozen and len(text) <= MAX_CACHED_QUERY_LENGTH:
        return _decode_query_cached(operation.query, text)
    return decode_query(operation.query, request.rel_url.query)


@lru_cache(256)
def _decode_query_cached(form: type[Struct], text: str) -> Struct:
    return decode_query(form, MultiDict(parse_qsl(text, keep_blank_values=True)))


async def _run_if_large(size: int, work: Callable[[], Any]) -> Any:
    return work() if size <= MAX_INLINE_BODY_BYTES else await compute_threads.run(work)


async def _read_all(request: web.BaseRequest, max_bytes: int) -> bytes:
    """Return a body of at most `max_bytes` bytes."""
    content = request.content
    if content.is_eof() and content.total_bytes <= max_bytes:
        return content.read_nowait()  # Most bodies arrive together with their head.
    if (request.content_length or 0) > max_bytes:
        raise web.HTTPRequestEntityTooLarge(max_bytes)
    chunks: list[bytes] = []
    size = 0
    async for chunk in content.iter_any():
        chunks.append(chunk)
        size += len(chunk)
        if size > max_bytes:
            raise web.HTTPRequestEntityTooLarge(max_bytes)
        if len(chunks) > 1 and len(chunks[-2]) < MIN_KEPT_CHUNK_BYTES:
            chunks[-2:] = [b"".join(chunks[-2:])]
        await share_loop()  # The chunks of a compressed body come without a pause.
    # Unlike other ways to copy megabytes, a join releases the GIL.
    return await _run_if_large(size, partial(b"".join, chunks))


def _is_utf8(raw: bytes) -> bool:
    try:
        raw.decode()
    except UnicodeDecodeError:
        return False
    return True


def _content_type_error(message: str) -> ApiError:
    return invalid_form(((), CONTENT_TYPE_INVALID, message))


async def _read_multipart(
    runtime: Runtime,
    sender: int,
    request: web.BaseRequest,
    operation: Operation,
    check: PermissionCheck,
    decode: Decoder,
) -> tuple[Struct, Uploads]:
    if operation.files and withholds_body(request):
        await check(0)  # A worker would otherwise authorize the caller only at the first file.
    try:
        fields, files = await _read_parts(runtime, sender, request, operation, check)
    except (ValueError, AssertionError, LookupError, RuntimeError, HttpProcessingError):
        # aiohttp raises these for incomplete parts, and for unknown charsets and encodings.
        raise _content_type_error("multipart body is malformed") from None
    await share_loop()
    size = sum(map(len, fields.values()))
    return await _run_if_large(size, partial(_from_fields, operation, fields, decode)), files


def _from_fields(operation: Operation, fields: MultiDict[bytes], decode: Decoder) -> Struct:
    """Return a form from its fields, or from the JSON in one of them.

    GitHub and senders for Slack call that field `payload`.
    """
    payload = fields.get("payload_json")
    if payload is None and operation.scope.token_in_path:
        payload = fields.get("payload")
    if payload is not None:
        if len(payload) <= MAX_TEXT_BYTES:
            payload = payload.decode(errors="replace").encode()  # Old senders escape Latin-1.
        return decode(operation.body, payload)
    if sum(len(value) for value in fields.values() if not value.isascii()) > MAX_TEXT_BYTES:
        raise too_large(f"more than {MAX_TEXT_BYTES:,} bytes of text")
    texts = MultiDict((name, value.decode(errors="replace")) for name, value in fields.items())
    return decode_query(operation.body, texts)


async def _read_parts(
    runtime: Runtime,
    sender: int,
    request: web.BaseRequest,
    operation: Operation,
    check: PermissionCheck,
) -> tuple[MultiDict[bytes], Uploads]:
    fields: MultiDict[bytes] = MultiDict()
    files: list[Upload] = []

    async def check_file(size: int) -> None:
        scope = await check(operation.files)
        if operation.files == P.ATTACH_FILES and isinstance(scope, GuildScope):
            await require_caller_quota(scope, size + sum(file.size for file in files))

    # aiohttp limits each part. This limits all fields together.
    remaining = request.client_max_size
    async for part in BoundedMultipartReader(request):
        if not isinstance(part, BodyPartReader):
            raise ValueError("nested multipart")
        if len(fields) + len(files) == MAX_PARTS:
            raise ValueError("too many parts")
        name = part.name or ""
        # Invalid UTF-8 arrives as surrogates. Encoding them raises a ValueError.
        f"{name}{part.filename}".encode()
        if part.filename is not None:
            if not operation.files:
                text = "Files do not come with this."
                raise invalid_form(((name,), "FILES_NOT_ALLOWED", text))
            if len(files) == MAX_ATTACHMENTS:
                text = f"Must be {MAX_ATTACHMENTS} or fewer in length."
                raise invalid_form((("files",), "BASE_TYPE_MAX_LENGTH", text))
            if not files:
                await check(operation.files)
            declared_type = part.headers.get("Content-Type")
            files.append(
                await receive_upload(
                    runtime,
                    sender,
                    name,
                    part.filename,
                    declared_type,
                    _chunks(part),
                    check=check_file,
                )
            )
        else:
            text = await read_text(part)
            remaining -= len(text)
            if remaining < 0:
                raise web.HTTPRequestEntityTooLarge(request.client_max_size)
            fields.add(name, text.encode())
            await asyncio.sleep(0)  # A body that has already arrived is read without a pause.
    return fields, tuple(files)


async def _chunks(part: BodyPartReader) -> AsyncIterator[bytes]:
    while chunk := await part.read_chunk(CHUNK_BYTES):
        yield chunk

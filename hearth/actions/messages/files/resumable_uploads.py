"""Receives an announced file in parts, so that an interrupted upload can continue.

The offset is in SQL, so any process can take the next request. No request holds a lock. Each one
starts a new epoch instead, and the writes of earlier epochs fail.

A full offset means success. While the whole file is being stored, the offset therefore stays at the
last byte, and a client that repeats this byte waits for the result.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from functools import partial

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.files.attachments import charge_upload_quota
from hearth.actions.messages.files.finishing import finish_once, is_finishing, wait_for_finish
from hearth.actions.messages.files.pending_uploads import (
    UploadChange,
    discard_upload,
    receive_announced,
    record_change,
    require_access,
    require_pending_upload,
    require_writable,
    save_change,
)
from hearth.actions.messages.files.upload_parts import (
    delete_parts,
    has_part,
    join_parts,
    write_part,
)
from hearth.core.errors import FILE_TOO_LARGE, UPLOAD_CONFLICT, UPLOAD_STALLED, ApiError
from hearth.core.messages.files.attachments import DIRECT_UPLOAD_PREFIX, PendingUpload, UploadPart
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.media_headers import media_fields
from hearth.core.operations import ANONYMOUS, operation
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope

PART_BYTES = 2 << 20
FLUSH_INTERVAL_S = 1.0
"""Received bytes wait in memory for this long, or until they fill a part. A crash loses no more."""

REMOTE_PART_BYTES = 7 << 20
REMOTE_FLUSH_INTERVAL_S = 10.0
"""The same in a cluster. The bucket still takes such a part in one request."""

IDLE_TIMEOUT_S = 60.0

FINISH_WAIT_S = 2.5
"""How long a retry waits for the file to be stored. After 3 s, pages doubt their connection."""

DISK_BLOCK_BYTES = 4096
"""Even the smallest part takes this much space, and so this much of the hourly quota."""

BodyReader = Callable[[], Awaitable[bytes]]
"""Returns the next bytes of a request, or none at its end. Canceling it must lose nothing."""


class UploadClaim(Struct):
    """The offset at which a request wants to continue."""

    offset: int


async def inspect_upload(runtime: Runtime, name: str) -> PendingUpload:
    """Return an upload with the offset at which it can continue."""
    await require_access(runtime, await require_pending_upload(runtime, name))
    upload, is_busy = await _load_progress(runtime, name)
    if upload.blob is not None:
        return upload
    if upload.size == 0:  # Its client will see nothing left to send.
        return await _complete(runtime, upload, b"", math.inf)
    if is_busy:
        return _at_last_byte(upload)
    parts = await runtime.metadata.upload_parts(name)
    if parts and not await has_part(runtime, parts[0]):
        return await _rewind(runtime, upload, parts)
    return upload


# On a crash: the caller repeats what is missing.
async def append_to_upload(
    runtime: Runtime,
    name: str,
    offset: int,
    read: BodyReader,
    address: str,
    *,
    is_async: bool = False,
) -> PendingUpload:
    """Store a request's bytes at `offset`. Received bytes stay, even if the request breaks off.

    The request that completes the file waits until it is stored, because some clients take a
    shorter offset for an error. With `is_async`, and in a retry, it waits only briefly.
    """
    await require_access(runtime, await require_pending_upload(runtime, name))
    upload, is_busy = await _load_progress(runtime, name)
    if upload.size == 0 and offset == 0:
        await _skip_body(read, 0)
        return await inspect_upload(runtime, name)
    is_last_byte = offset == upload.length - 1
    if is_last_byte and (is_busy or upload.blob is not None):
        await _skip_body(read, 1)
        if is_busy:
            await wait_for_finish(runtime, upload, FINISH_WAIT_S)
        return _at_last_byte(await require_pending_upload(runtime, name))
    if is_busy:
        raise ApiError(UPLOAD_CONFLICT)
    wait_s = FINISH_WAIT_S if is_async or is_last_byte else math.inf
    params = {"upload_filename": name, "address": address}
    upload = await dispatch(runtime, claim_upload, ANONYMOUS, params, UploadClaim(offset))
    async for data in _read_batches(runtime, read):
        end = upload.offset + len(data)
        if end > upload.length:
            raise ApiError(FILE_TOO_LARGE)
        if end == upload.length:
            upload = await _complete(runtime, upload, data, wait_s)
        else:
            padding = max(0, DISK_BLOCK_BYTES - len(data))
            upload = await _store_part(runtime, upload, data, padding)
    return upload


async def terminate_upload(runtime: Runtime, name: str) -> None:
    """Delete an upload and its parts."""
    upload = await require_pending_upload(runtime, name)
    parts = await runtime.metadata.upload_parts(name)
    await discard_upload(runtime, upload)
    await delete_parts(runtime, parts)


@operation(rate=Rate(500, per=10), runs_on="any_leader")
async def claim_upload(
    scope: PublicScope, upload_filename: str, body: UploadClaim
) -> PendingUpload:
    """Take an upload over from earlier requests, and reserve its storage quota."""
    upload = await require_pending_upload(scope.runtime, upload_filename)
    if body.offset != upload.offset:
        raise ApiError(UPLOAD_CONFLICT)
    if upload.blob is not None:
        return upload
    claimed = replace(upload, epoch=upload.epoch + 1)
    await save_change(scope.runtime, UploadChange(upload, claimed))
    return claimed


async def _load_progress(runtime: Runtime, name: str) -> tuple[PendingUpload, bool]:
    """Return an upload, and whether it is being finished."""
    is_busy = await is_finishing(runtime, await require_pending_upload(runtime, name))
    # A task may have ended since the first read.
    upload = await require_pending_upload(runtime, name)
    return upload, is_busy and upload.blob is None


def _at_last_byte(upload: PendingUpload) -> PendingUpload:
    """Return a fully received upload as its client sees it."""
    if upload.blob is not None:
        return upload
    return replace(upload, received_bytes=max(0, upload.size - 1))


async def _read_in_time(read: BodyReader) -> bytes:
    try:
        return await asyncio.wait_for(read(), IDLE_TIMEOUT_S)
    except TimeoutError:
        raise ApiError(UPLOAD_STALLED) from None


async def _skip_body(read: BodyReader, max_bytes: int) -> None:
    size = 0
    while data := await _read_in_time(read):
        size += len(data)
        if size > max_bytes:
            raise ApiError(FILE_TOO_LARGE)


async def _read_batches(runtime: Runtime, read: BodyReader) -> AsyncIterator[bytes]:
    """Yield a body in batches that are worth storing, up to its end or a disconnect."""
    is_remote = runtime.files.has_remote_parts
    part_bytes = REMOTE_PART_BYTES if is_remote else PART_BYTES
    interval_s = REMOTE_FLUSH_INTERVAL_S if is_remote else FLUSH_INTERVAL_S
    with suppress(ConnectionError):
        while batch := bytearray(await _read_in_time(read)):
            with suppress(OSError):  # The interval is over, or the next read fails as well.
                async with asyncio.timeout(interval_s):
                    while len(batch) < part_bytes and (data := await read()):
                        batch += data
            yield bytes(batch)


async def _charge(runtime: Runtime, upload: PendingUpload, size: int, padding: int = 0) -> None:
    if upload.name.startswith(DIRECT_UPLOAD_PREFIX):
        size = 0  # It was charged when it was announced.
    await charge_upload_quota(runtime, upload.user_id, size + padding)


async def _store_part(
    runtime: Runtime, upload: PendingUpload, data: bytes, padding: int = 0
) -> PendingUpload:
    await require_writable(runtime, upload)
    await _charge(runtime, upload, len(data), padding)
    part = await write_part(runtime, upload, data)
    advanced = replace(upload, received_bytes=upload.offset + len(data))
    return await record_change(runtime, UploadChange(upload, advanced, part))


async def _complete(
    runtime: Runtime, upload: PendingUpload, tail: bytes, wait_s: float
) -> PendingUpload:
    """Take an upload's last bytes, and wait up to `wait_s` for the file to be stored."""
    if len(tail) > 1 and not runtime.files.has_remote_parts:
        # After a restart or a failure, the client then repeats only one byte.
        upload = await _store_part(runtime, upload, tail[:-1])
        tail = tail[-1:]
    await finish_once(runtime, upload, partial(_finish, runtime, upload, tail), wait_s)
    current = await require_pending_upload(runtime, upload.name)
    if current.blob is None and wait_s == math.inf:
        raise ApiError(UPLOAD_CONFLICT)  # This request has joined a task that was then lost.
    return _at_last_byte(current)


# On a crash: the caller repeats what is missing.
async def _finish(runtime: Runtime, upload: PendingUpload, tail: bytes) -> None:
    """Process the stored parts and the last bytes like a file that arrived in one piece."""
    parts = await runtime.metadata.upload_parts(upload.name)
    if await require_pending_upload(runtime, upload.name) != upload:
        raise ApiError(UPLOAD_CONFLICT)  # These may be the parts of a later request.
    await _charge(runtime, upload, len(tail))
    if parts:
        # Repeating the last byte is cheap, but each attempt processes the whole file.
        await charge_upload_quota(runtime, upload.user_id, upload.offset, is_stored=True)
    chunks = join_parts(runtime, parts, tail)
    try:
        file = await receive_announced(runtime, upload, chunks, is_charged=True)
    except BlobNotFoundError:
        await _rewind(runtime, upload, parts)
        raise ApiError(UPLOAD_CONFLICT) from None
    except ApiError as exc:
        if exc.error.status == 400:  # The file itself is rejected, so another attempt is futile.
            await terminate_upload(runtime, upload.name)
        raise
    # A late request may have started a new epoch meanwhile, which must not waste this work.
    current = await require_pending_upload(runtime, upload.name)
    await require_access(runtime, current)
    if current.blob is None:
        finished = replace(
            current,
            received_bytes=upload.size,
            blob=file.blob,
            size=file.size,
            **media_fields(file),
        )
        await record_change(runtime, UploadChange(current, finished))
    runtime.tasks.start(delete_parts(runtime, parts), name="delete-upload-parts")


async def _rewind(
    runtime: Runtime, upload: PendingUpload, parts: list[UploadPart]
) -> PendingUpload:
    """Start over, because a part is missing or damaged."""
    rewound = replace(upload, received_bytes=0, epoch=upload.epoch + 1)
    await record_change(runtime, UploadChange(upload, rewound))
    await delete_parts(runtime, parts)
    return rewound

"""Receives an announced file in parts, so that an interrupted upload can continue.

Parts are blobs and the offset is in SQL, so any process can take the next request. No request holds
a lock. Each one starts a new epoch instead, and the writes of earlier epochs fail.
"""

import asyncio
import math
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.files.assets import store_blob
from hearth.actions.messages.files.attachments import charge_upload_quota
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
from hearth.core.encryption import NONCE_BYTES, seal, unseal
from hearth.core.errors import FILE_TOO_LARGE, UPLOAD_CONFLICT, UPLOAD_STALLED, ApiError
from hearth.core.messages.files.attachments import DIRECT_UPLOAD_PREFIX, PendingUpload, UploadPart
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.media_headers import media_fields
from hearth.core.operations import ANONYMOUS, operation
from hearth.core.ports.errors import StorageError
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope

PART_BYTES = 2 << 20
FLUSH_INTERVAL_S = 1.0
"""Received bytes wait in memory for this long, or until they fill a part. A crash loses no more."""

IDLE_TIMEOUT_S = 60.0

DISK_BLOCK_BYTES = 4096
"""Even the smallest part takes this much space, and so this much of the hourly quota."""

BodyReader = Callable[[], Awaitable[bytes]]
"""Returns the next bytes of a request, or none at its end. Canceling it must lose nothing."""


class UploadClaim(Struct):
    """The offset at which a request wants to continue."""

    offset: int


async def inspect_upload(runtime: Runtime, name: str) -> PendingUpload:
    """Return an upload with the offset at which it can continue."""
    upload = await require_pending_upload(runtime, name)
    await require_access(runtime, upload)
    if upload.blob is not None:
        return upload
    if upload.size == 0:
        return await _finish(runtime, upload, b"")  # Its client will see nothing left to send.
    parts = await runtime.metadata.upload_parts(name)
    if parts and await runtime.blobs.size(parts[0].blob) is None:
        return await _rewind(runtime, upload, parts)  # Backups omit parts.
    return upload


# On a crash: the caller repeats what is missing.
async def append_to_upload(
    runtime: Runtime, name: str, offset: int, read: BodyReader, address: str
) -> PendingUpload:
    """Store a request's bytes at `offset`. Received bytes stay, even if the request breaks off.

    The last bytes count only once the whole file is accepted, so a full offset means success.
    """
    await require_access(runtime, await require_pending_upload(runtime, name))
    params = {"upload_filename": name, "address": address}
    upload = await dispatch(runtime, claim_upload, ANONYMOUS, params, UploadClaim(offset))
    async for data in _read_batches(read):
        end = upload.offset + len(data)
        if end > upload.length:
            raise ApiError(FILE_TOO_LARGE)
        if end == upload.length:
            upload = await _finish(runtime, upload, data)
        else:
            upload = await _store_part(runtime, upload, data)
    if upload.size == 0:
        return await inspect_upload(runtime, name)
    return upload


async def terminate_upload(runtime: Runtime, name: str) -> None:
    """Delete an upload and its parts."""
    upload = await require_pending_upload(runtime, name)
    parts = await runtime.metadata.upload_parts(name)
    await discard_upload(runtime, upload)
    await _delete_parts(runtime, parts)


@operation(name="claim_upload", rate=Rate(500, per=10), any_leader=True)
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


async def _read_batches(read: BodyReader) -> AsyncIterator[bytes]:
    """Yield a body in batches that are worth storing, up to its end or a disconnect."""
    with suppress(ConnectionError):
        while True:
            try:
                batch = bytearray(await asyncio.wait_for(read(), IDLE_TIMEOUT_S))
            except TimeoutError:
                raise ApiError(UPLOAD_STALLED) from None
            if not batch:
                return
            with suppress(OSError):  # The interval is over, or the next read fails as well.
                async with asyncio.timeout(FLUSH_INTERVAL_S):
                    while len(batch) < PART_BYTES and (data := await read()):
                        batch += data
            yield bytes(batch)


async def _charge(runtime: Runtime, upload: PendingUpload, size: int, padding: int = 0) -> None:
    if upload.name.startswith(DIRECT_UPLOAD_PREFIX):
        size = 0  # It was charged when it was announced.
    await charge_upload_quota(runtime, upload.user_id, size + padding)


def _key_purpose(name: str, start: int) -> str:
    """Tie a part's key to the upload's secret name, so that no part is readable without its row."""
    return f"upload part {name} {start}"


async def _store_part(runtime: Runtime, upload: PendingUpload, data: bytes) -> PendingUpload:
    await require_writable(runtime, upload)
    await _charge(runtime, upload, len(data), padding=max(0, DISK_BLOCK_BYTES - len(data)))
    # A photo's location can only be stripped from the whole file, and must not reach a bucket.
    purpose = _key_purpose(upload.name, upload.offset)
    nonce = secrets.token_bytes(NONCE_BYTES)
    sealed = await asyncio.to_thread(seal, runtime.settings.key, purpose, data, nonce)
    blob = await store_blob(runtime, sealed)
    part = UploadPart(upload_name=upload.name, start=upload.offset, blob=blob.hash)
    advanced = replace(upload, received_bytes=upload.offset + len(data))
    return await record_change(runtime, UploadChange(upload, advanced, part))


async def _join_parts(
    runtime: Runtime, parts: list[UploadPart], tail: bytes
) -> AsyncIterator[bytes]:
    for part in parts:
        sealed = b"".join([chunk async for chunk in runtime.blobs.read(part.blob)])
        purpose = _key_purpose(part.upload_name, part.start)
        data = await asyncio.to_thread(unseal, runtime.settings.key, purpose, sealed)
        if data is None:
            raise BlobNotFoundError
        yield data
    yield tail


# On a crash: the caller repeats what is missing.
async def _finish(runtime: Runtime, upload: PendingUpload, tail: bytes) -> PendingUpload:
    """Process the stored parts and the last bytes like a file that arrived in one piece."""
    parts = await runtime.metadata.upload_parts(upload.name)
    if await require_pending_upload(runtime, upload.name) != upload:
        raise ApiError(UPLOAD_CONFLICT)  # These may be the parts of a later request.
    await _charge(runtime, upload, len(tail))
    if parts:
        # Repeating the last byte is cheap, but each attempt processes the whole file.
        await charge_upload_quota(runtime, upload.user_id, upload.offset, is_stored=True)
    chunks = _join_parts(runtime, parts, tail)
    try:
        file = await receive_announced(runtime, upload, chunks, is_charged=True)
    except BlobNotFoundError:
        await _rewind(runtime, upload, parts)
        raise ApiError(UPLOAD_CONFLICT) from None
    except ApiError as exc:
        if exc.error.status == 400:  # The file itself is rejected, so another attempt is futile.
            await terminate_upload(runtime, upload.name)
        raise
    finished = replace(
        upload, received_bytes=upload.size, blob=file.blob, size=file.size, **media_fields(file)
    )
    await record_change(runtime, UploadChange(upload, finished))
    runtime.tasks.start(_delete_parts(runtime, parts), name="delete-upload-parts")
    return finished


async def _rewind(
    runtime: Runtime, upload: PendingUpload, parts: list[UploadPart]
) -> PendingUpload:
    """Start over, because a part is missing or damaged."""
    rewound = replace(upload, received_bytes=0, epoch=upload.epoch + 1)
    await record_change(runtime, UploadChange(upload, rewound))
    await _delete_parts(runtime, parts)
    return rewound


async def _delete_parts(runtime: Runtime, parts: list[UploadPart]) -> None:
    """Free the space at once. Each part has a random nonce, so nothing else shares its blob."""
    with suppress(StorageError):  # Garbage collection deletes the rest.
        for part in parts:
            await runtime.blobs.delete(part.blob, math.inf)

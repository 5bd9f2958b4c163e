"""Ingests files that clients uploaded directly to the bucket.

These objects are untrusted. The server downloads each one and processes it like a regular upload.
The client's object is never served, so overwriting it later has no effect.
"""

import logging
import math
from contextlib import suppress
from functools import partial

from hearth.actions.messages.files.finishing import finish_once
from hearth.actions.messages.files.pending_uploads import (
    discard_upload,
    put_upload,
    receive_announced,
    require_pending_upload,
    require_writable,
)
from hearth.core.e2ee.ciphertext import MAX_OPAQUE_ATTACHMENTS
from hearth.core.errors import FILE_TOO_LARGE, UNKNOWN_UPLOAD, ApiError
from hearth.core.messages.files.attachments import (
    DIRECT_UPLOAD_PREFIX,
    AttachmentRequest,
    PendingUpload,
    Upload,
)
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.ports import DirectTransfer
from hearth.core.operations import ANONYMOUS, operation_of
from hearth.core.ports.errors import StorageUnavailableError
from hearth.runtime.dispatch import PermissionCheck, RequestContent, dispatch_operation
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


async def ingest_referenced_uploads(runtime: Runtime, user_id: int, body: object) -> None:
    """Ingest the user's direct uploads that a request's `attachments` refer to."""
    message = getattr(body, "message", None) or body  # A post has its files in its first message.
    requests: list[object] = getattr(message, "attachments", None) or []
    for request in requests[:MAX_OPAQUE_ATTACHMENTS]:
        if isinstance(request, AttachmentRequest) and request.uploaded_filename:
            try:
                await ingest_upload(runtime, request.uploaded_filename, user_id)
            except ApiError as exc:
                # The operation reports the missing file, unless the request is a duplicate.
                if exc.error is not UNKNOWN_UPLOAD:
                    raise


async def ingest_upload(runtime: Runtime, name: str, user_id: int | None = None) -> None:
    """Ingest a direct upload, if not done yet. Raise if its object is missing.

    With `user_id`, other users' uploads count as missing.
    """
    direct = runtime.files.presigner
    pending = await runtime.metadata.upload(name) if name.startswith(DIRECT_UPLOAD_PREFIX) else None
    if direct is None or pending is None or user_id not in (None, pending.user_id):
        raise ApiError(UNKNOWN_UPLOAD)
    # Callers share one task, so cheap requests cannot trigger repeated large downloads.
    while pending.blob is None:  # The task of another process can be lost.
        await finish_once(runtime, pending, partial(_ingest, runtime, direct, name), math.inf)
        pending = await require_pending_upload(runtime, name)


# On a crash: the caller repeats what is missing.
async def _ingest(runtime: Runtime, direct: DirectTransfer, name: str) -> None:
    """Store the file, and delete the client's object."""
    pending = await require_pending_upload(runtime, name)
    if pending.blob is not None:
        return

    async def read(check: PermissionCheck) -> RequestContent:
        return RequestContent(uploads=(await _download_upload(runtime, direct, pending),))

    params = {"upload_filename": pending.name, "address": f"user {pending.user_id}"}
    outcome = None
    try:
        await dispatch_operation(runtime, operation_of(put_upload), ANONYMOUS, params, read=read)
    except ApiError as exc:
        status = exc.error.status
        if exc.error is UNKNOWN_UPLOAD or status in (409, 429) or status >= 500:
            raise  # Another attempt can succeed.
        outcome = exc
        # The quota was charged only once, so the upload URL must not be reusable.
        with suppress(ApiError):
            await discard_upload(runtime, pending)
    with suppress(StorageUnavailableError):  # The hourly job deletes it.
        await direct.delete(pending.name)
    if outcome is not None:
        raise outcome


async def _download_upload(
    runtime: Runtime, direct: DirectTransfer, pending: PendingUpload
) -> Upload:
    await require_writable(runtime, pending)
    try:
        size = await direct.size(pending.name)
        if size is None:
            raise BlobNotFoundError
        if size > pending.size:
            raise ApiError(FILE_TOO_LARGE)
        chunks = direct.read(pending.name, size)
        return await receive_announced(runtime, pending, chunks, is_charged=True)
    except BlobNotFoundError:
        raise ApiError(UNKNOWN_UPLOAD) from None
    except StorageUnavailableError as error:
        raise error.to_api_error() from error


async def collect_direct_uploads(runtime: Runtime) -> int:
    """Delete bucket objects that have no pending upload, and return the count."""
    direct, deleted = runtime.files.presigner, 0
    if direct is not None:
        async for name in direct.names():
            if name.startswith(DIRECT_UPLOAD_PREFIX):
                # The row is written before the client gets the upload URL.
                pending = await runtime.metadata.upload(name)
                if pending is None or pending.blob is not None:
                    await direct.delete(name)
                    deleted += 1
    if deleted:
        logger.info("direct uploads collected=%d", deleted)
    return deleted

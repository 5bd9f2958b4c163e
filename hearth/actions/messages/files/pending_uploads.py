"""Uploads that precede their message (discord-userdoccers, "Cloud uploads").

Requests to an upload URL carry no token. They act for the login that announced the file, so each
write first passes `require_writable`, and is recorded by `save_change`.
"""

from collections.abc import AsyncIterable
from contextlib import suppress

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.messages.files.attachments import (
    charge_upload_quota,
    receive_upload,
    require_caller_quota,
)
from hearth.actions.messages.files.quotas import storage_quotas
from hearth.core.e2ee.ciphertext import OPAQUE_TYPE
from hearth.core.encryption import unseal_ticket
from hearth.core.errors import (
    FILE_TOO_LARGE,
    UNAUTHORIZED,
    UNKNOWN_UPLOAD,
    UPLOAD_CONFLICT,
    ApiError,
)
from hearth.core.messages.files.attachments import (
    DIRECT_UPLOAD_PREFIX,
    PendingUpload,
    Upload,
    UploadPart,
    UploadsCreate,
    UploadTargetObject,
    UploadTargetsObject,
)
from hearth.core.messages.files.media_headers import media_fields
from hearth.core.messages.files.strip_metadata import may_have_location
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError
from hearth.core.ports.preconditions import StorageQuota
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import (
    PermissionCheck,
    RequestContent,
    RequestReader,
    authorize_upload,
    dispatch,
)
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import MessageScope, PublicScope, SystemUserScope, UserScope
from hearth.util.fair_queue import on_behalf_of

_LOGIN_PURPOSE = "upload login"

_PLAIN_NAME_LENGTH = 32
"""Names up to this length are merely random: those of copied GIFs, and of earlier versions."""


class UploadChange(Struct):
    """A step of an upload, and the part that it adds."""

    before: PendingUpload
    after: PendingUpload
    part: UploadPart | None = None


@operation(
    "POST",
    "/channels/{channel_id}/attachments",
    needs=P.SEND_MESSAGES | P.ATTACH_FILES,
    rate=Rate(10, per=10),
    extension=True,
)
async def create_attachments(scope: MessageScope, body: UploadsCreate) -> UploadTargetsObject:
    """Request a URL for each file, to upload with PUT or tus. Attach the uploads within a day."""
    runtime = scope.runtime
    is_opaque = scope.channel.roster is not None
    max_bytes = runtime.settings.media.max_upload_bytes(is_opaque=is_opaque)
    if any(request.file_size > max_bytes for request in body.files):
        raise ApiError(FILE_TOO_LARGE)
    direct = (
        runtime.files.presigner
        if runtime.files.presigner is not None and await runtime.files.presigner.accepts_uploads()
        else None
    )
    # Media files pass through the server, so that their location never reaches the bucket.
    direct_files = [
        w for w in body.files if direct is not None and not may_have_location(w.filename)
    ]
    quotas: list[StorageQuota] = []
    if direct_files:
        # The server does not see these bytes arrive, and the bucket keeps them for a day.
        direct_bytes = sum(request.file_size for request in direct_files)
        quotas = await require_caller_quota(scope, direct_bytes)
        await charge_upload_quota(runtime, scope.caller.user_id, direct_bytes)
    pending = [
        PendingUpload(
            name=(DIRECT_UPLOAD_PREFIX if request in direct_files else "")
            + runtime.seal_ticket(_LOGIN_PURPOSE, scope.caller.token),
            channel_id=scope.channel.id,
            user_id=scope.caller.user_id,
            created_at_ms=runtime.wall_ms(),
            filename=request.filename,
            size=request.file_size,
            content_type=OPAQUE_TYPE if is_opaque else None,
            epoch=int(request in direct_files),
        )
        for request in body.files
    ]
    await runtime.write([*pending, *quotas])
    return UploadTargetsObject(
        attachments=[
            UploadTargetObject(
                upload_url=f"{runtime.settings.origin}/upload/{upload.name}"
                if direct is None or request not in direct_files
                else direct.upload_url(upload.name, upload.size),
                upload_filename=upload.name,
                id=UNSET if request.id is None else request.id,
            )
            for upload, request in zip(pending, body.files, strict=True)
        ]
    )


async def require_access(runtime: Runtime, upload: PendingUpload) -> None:
    """Raise unless the login that announced an upload exists, and could announce it again."""
    try:
        sender = await _load_sender(runtime, upload)
        params = {"channel_id": upload.channel_id}
        await authorize_upload(runtime, create_attachments, sender, params)
    except ApiError as exc:
        if exc.error is not UNAUTHORIZED:
            raise
        # This frees the quota. A client that has a new token announces the file again.
        with suppress(ApiError):
            await discard_upload(runtime, upload)
        raise ApiError(UNKNOWN_UPLOAD) from None


async def _load_sender(runtime: Runtime, upload: PendingUpload) -> Principal:
    """Return the caller who announced an upload. Its name is their token's hash, encrypted."""
    ticket = upload.name.removeprefix(DIRECT_UPLOAD_PREFIX)
    token = b""
    if len(ticket) > _PLAIN_NAME_LENGTH:
        token = unseal_ticket(runtime.settings.key, _LOGIN_PURPOSE, ticket)
    if token is None or (not token and await runtime.sanctions.is_suspended(upload.user_id)):
        raise ApiError(UNAUTHORIZED)
    await runtime.load_users([upload.user_id])
    kind = "bot" if runtime.user(upload.user_id).bot else "user"
    return Principal(kind=kind, user_id=upload.user_id, token=token)


async def require_writable(runtime: Runtime, upload: PendingUpload) -> None:
    """Raise unless an upload's sender still has access, and room for the whole file."""
    await require_access(runtime, upload)
    for quota in await _load_quotas(runtime, upload, upload.size - upload.reserved_bytes):
        await runtime.metadata.check_quota(quota)


async def _load_quotas(runtime: Runtime, upload: PendingUpload, size: int) -> list[StorageQuota]:
    guild_id = await runtime.metadata.upload_guild_id(upload)
    return await storage_quotas(runtime, guild_id, upload.user_id, size)


async def save_change(runtime: Runtime, change: UploadChange) -> None:
    """Record a step of an upload, unless it exceeds a quota or another request was faster."""
    before, after = change.before, change.after
    quotas: list[StorageQuota] = []
    is_rewind = after.blob is None and after.offset < before.offset
    if not is_rewind:
        quotas = await _load_quotas(runtime, before, after.reserved_bytes - before.reserved_bytes)
    try:
        is_saved = await runtime.metadata.swap_upload(before, after, change.part, quotas)
    except StorageError as error:
        raise error.to_api_error() from error
    if not is_saved:
        raise ApiError(UPLOAD_CONFLICT)


@operation()
async def advance_upload(scope: SystemUserScope, body: UploadChange) -> None:
    """Record a step of an upload, unless another request has changed that upload."""
    await save_change(scope.runtime, body)


# On a crash: the caller repeats what is missing.
async def record_change(runtime: Runtime, change: UploadChange) -> PendingUpload:
    """Run `save_change` from any process, and return the changed upload."""
    await dispatch(runtime, advance_upload, SYSTEM, {"user_id": change.before.user_id}, change)
    return change.after


async def receive_announced(
    runtime: Runtime, upload: PendingUpload, chunks: AsyncIterable[bytes], *, is_charged: bool
) -> Upload:
    """Store the whole file of an upload, which has to stay writable until its last byte."""

    async def check(size: int) -> None:
        await require_writable(runtime, await require_pending_upload(runtime, upload.name))

    payer_id = None if is_charged else upload.user_id
    with on_behalf_of(upload.user_id):
        return await receive_upload(
            runtime,
            payer_id,
            "file",
            upload.filename,
            None,
            chunks,
            upload.size,
            check,
            is_opaque=upload.is_opaque,
        )


def upload_reader(
    runtime: Runtime, name: str, chunks: AsyncIterable[bytes], length: int | None = None
) -> RequestReader:
    """Return the dispatcher's reader for an announced file, of `length` bytes if that is known."""

    async def read(check: PermissionCheck) -> RequestContent:
        pending = await require_pending_upload(runtime, name)
        await require_writable(runtime, pending)
        if length is not None and length > pending.size:
            raise ApiError(FILE_TOO_LARGE)
        if pending.reserved_bytes < pending.size and await _load_quotas(runtime, pending, 0):
            # Without a reservation, parallel requests would all store their files first.
            await record_change(runtime, UploadChange(pending, replace(pending, epoch=1)))
        upload = await receive_announced(runtime, pending, chunks, is_charged=False)
        return RequestContent(uploads=(upload,))

    return read


@operation(rate=Rate(500, per=10), runs_on="any_leader")
async def put_upload(scope: PublicScope, upload_filename: str) -> None:
    """Complete a pending upload with the file that `receive_announced` has stored."""
    pending = await require_pending_upload(scope.runtime, upload_filename)
    (upload,) = scope.uploads
    completed = replace(
        pending, received_bytes=0, blob=upload.blob, size=upload.size, **media_fields(upload)
    )
    await save_change(scope.runtime, UploadChange(pending, completed))


# On a crash: the caller repeats what is missing.
async def discard_upload(runtime: Runtime, upload: PendingUpload) -> None:
    """Delete an upload from any process. Garbage collection deletes its bytes."""
    params = {"user_id": upload.user_id, "upload_filename": upload.name}
    await dispatch(runtime, forget_upload, SYSTEM, params)


@operation()
async def forget_upload(scope: SystemUserScope, upload_filename: str) -> None:
    """Delete an upload that was canceled, or whose file was rejected."""
    await scope.runtime.write([], [await require_pending_upload(scope.runtime, upload_filename)])


async def require_pending_upload(runtime: Runtime, name: str) -> PendingUpload:
    """Return the upload with this name, or raise 404."""
    pending = await runtime.metadata.upload(name)
    if pending is None:
        raise ApiError(UNKNOWN_UPLOAD)
    return pending


@operation("DELETE", "/attachments/{upload_filename}", extension=True)
async def delete_attachment(scope: UserScope, upload_filename: str) -> None:
    """Delete an upload that is not attached to a message."""
    pending = await scope.runtime.metadata.upload(upload_filename)
    if pending is None or pending.user_id != scope.caller.user_id:
        raise ApiError(UNKNOWN_UPLOAD)
    await scope.runtime.write([], [pending])

"""Receiving uploads, attaching them to messages, and refreshing attachment URLs."""

import asyncio
import mimetypes
import re
from collections.abc import (
    AsyncGenerator,
    AsyncIterable,
    AsyncIterator,
    Awaitable,
    Callable,
    Sequence,
)
from contextlib import asynccontextmanager
from functools import partial

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.messages.files.assets import local_image_url
from hearth.actions.messages.files.quotas import charge_recent_bytes, require_storage_quota
from hearth.core.e2ee.ciphertext import AGE_INTRO, MAX_OPAQUE_ATTACHMENTS, OPAQUE_TYPE
from hearth.core.errors import (
    FILE_TOO_LARGE,
    STORAGE_FULL,
    ApiError,
    invalid_form,
    rate_limited,
)
from hearth.core.messages.files.attachments import (
    MAX_ATTACHMENTS,
    Attachment,
    AttachmentRequest,
    PendingUpload,
    PreparedFiles,
    RefreshedUrl,
    RefreshedUrls,
    RefreshUrls,
    StoredFile,
    Upload,
    sign_attachment_path,
)
from hearth.core.messages.files.blobs import BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.files.cdn_urls import FileLink, parse_file_link
from hearth.core.messages.files.filenames import clean_title, file_title, url_filename
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import IMAGE_MIME_TYPES, sniff_image_type
from hearth.core.messages.files.media_headers import HEAD_BYTES, MediaInfo, media_fields
from hearth.core.messages.models import MessageFields
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.ports.errors import StorageError
from hearth.core.ports.preconditions import StorageQuota
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import (
    ChannelScope,
    GuildScope,
    Scope,
    SystemUserScope,
    UserScope,
)

_CONTENT_TYPE = re.compile(r"[a-z]+/[a-z0-9.+-]{1,100}")

EXTRA_CONTENT_TYPES = {".webp": "image/webp", ".opus": "audio/ogg", ".md": "text/markdown"}
"""Missing from `mimetypes` in some Python versions."""

CHECK_INTERVAL_S = 2.0
"""How often an arriving file's sender is checked again."""


# Receiving


async def receive_upload(
    runtime: Runtime,
    user_id: int | None,
    part: str,
    filename: str,
    declared_type: str | None,
    chunks: AsyncIterable[bytes],
    max_bytes: int | None = None,
    check: Callable[[int], Awaitable[object]] | None = None,
    *,
    is_opaque: bool = False,
) -> Upload:
    """Store an upload, and detect its type, dimensions and placeholder.

    Metadata is stripped from media files. Undecodable files are stored without a preview.
    Rejects files that are too large, have a forbidden type, or exceed the user's hourly quota.
    `user_id` is None if the quota was already charged. `check` gets the size so far, while the file
    arrives and before it is stored. If it raises, nothing is stored.

    An opaque file must be an age file. Only its sender can strip it and apply the type limits.
    """
    limit = runtime.settings.media.max_upload_bytes(is_opaque=is_opaque)
    max_bytes = limit if max_bytes is None else min(max_bytes, limit)
    head = b""

    async def metered() -> AsyncIterator[bytes]:
        nonlocal head
        size = 0
        checked_at = runtime.clock.now()
        async for chunk in chunks:
            if len(head) < HEAD_BYTES:
                head += chunk[:HEAD_BYTES]
            size += len(chunk)
            if check is not None and runtime.clock.now() - checked_at >= CHECK_INTERVAL_S:
                await check(size)
                checked_at = runtime.clock.now()
            yield chunk
        if is_opaque and not head.startswith(AGE_INTRO):
            raise invalid_form(((part,), "FILE_NOT_ENCRYPTED", "Must be an age file."))
        if check is not None:
            await check(size)
        if user_id is not None:
            await charge_upload_quota(runtime, user_id, size)

    try:
        blob, content = await runtime.images.store(metered(), max_bytes)
    except BlobTooLargeError:
        raise ApiError(FILE_TOO_LARGE) from None
    except InvalidImageError as bad:
        # The processor ran out of memory or time. Storing the original would leak its metadata.
        raise ApiError(STORAGE_FULL) from bad
    except StorageError as error:
        raise error.to_api_error() from error
    if is_opaque:
        content = MediaInfo(content_type=OPAQUE_TYPE)
    elif content is None:
        kind = sniff_image_type(head)
        content = MediaInfo(
            content_type=_guess_content_type(filename, declared_type)
            or (kind and IMAGE_MIME_TYPES[kind])
        )
    if not is_opaque:
        _check_type(runtime, part, filename, content.content_type)
    return Upload(
        part=part, filename=filename, blob=blob.hash, size=blob.size, **media_fields(content)
    )


async def reuse_as_upload(runtime: Runtime, user_id: int, part: str, file: StoredFile) -> Upload:
    """Like `receive_upload`, for a stored image or video, whose bytes are not stored again.

    Raises `BlobNotFoundError`.
    """
    if file.size > runtime.settings.media.file_bytes:
        raise ApiError(FILE_TOO_LARGE)
    _check_type(runtime, part, file.filename, file.content_type)
    await charge_upload_quota(runtime, user_id, file.size)
    if not await runtime.blobs.touch(file.blob):
        raise BlobNotFoundError
    is_image = file.content_type in IMAGE_MIME_TYPES.values()
    describe = runtime.images.describe_image if is_image else runtime.images.probe
    try:
        content = await describe(file.blob) or MediaInfo(content_type=file.content_type)
    except StorageError as error:
        raise error.to_api_error() from error
    return Upload(
        part=part, filename=file.filename, blob=file.blob, size=file.size, **media_fields(content)
    )


def _check_type(runtime: Runtime, field: str, filename: str, content_type: str | None) -> None:
    if not runtime.settings.media.allows(filename, content_type):
        text = "This server does not allow files of this type."
        raise invalid_form(((field,), "FILE_TYPE_NOT_ALLOWED", text))


class UploadSize(Struct):
    """The size of a file that a worker has received."""

    size: int
    is_stored: bool = False
    """Whether the bytes are read back from stored parts. Those have a second, equal quota."""


@operation()
async def count_upload(scope: SystemUserScope, body: UploadSize) -> None:
    """Charge a user's hourly upload quota, or raise 429."""
    runtime = scope.runtime
    max_bytes = int(runtime.settings.media.user_bytes_per_hour * max(1.0, runtime.settings.scale))
    key = (scope.aggregate.id, "stored") if body.is_stored else scope.aggregate.id
    wait_s = runtime.counters.uploads.use(key, body.size, max_bytes, runtime.clock.now())
    if wait_s:
        raise rate_limited(round(wait_s, 3))
    if not body.is_stored:
        await charge_recent_bytes(runtime, scope.aggregate.id, body.size)


# On a crash: only state in memory is lost.
async def charge_upload_quota(
    runtime: Runtime, user_id: int, size: int, *, is_stored: bool = False
) -> None:
    """Charge a user's hourly upload quota from any process, or raise 429."""
    await dispatch(runtime, count_upload, SYSTEM, {"user_id": user_id}, UploadSize(size, is_stored))


def _guess_content_type(filename: str, declared_type: str | None) -> str | None:
    extension = filename[filename.rfind(".") :].lower()
    guessed = EXTRA_CONTENT_TYPES.get(extension) or mimetypes.guess_type(filename)[0]
    if (
        guessed is None
        and declared_type is not None
        and _CONTENT_TYPE.fullmatch(declared_type.lower())
    ):
        guessed = declared_type.lower()
    # The content decides whether a file is one of the known images, not its name.
    return None if guessed in IMAGE_MIME_TYPES.values() else guessed


# Attaching


async def commit_attachments(
    scope: ChannelScope, prepared: PreparedFiles
) -> tuple[Attachment, ...]:
    """Store the new ones among prepared files, and return all attachments."""
    if prepared.rows:
        await store_files(scope, prepared)
    return prepared.files


async def store_files(scope: ChannelScope, prepared: PreparedFiles) -> None:
    """Convert uploads to attachments. A rollback restores the uploads, so the client can retry."""
    async with claim_uploads(scope.runtime, prepared.used):
        await scope.runtime.write([*prepared.rows, *prepared.quotas], prepared.used)
    scope.rollback.append(partial(scope.runtime.write, prepared.used, prepared.rows))


@asynccontextmanager
async def claim_uploads(runtime: Runtime, uploads: Sequence[PendingUpload]) -> AsyncGenerator[None]:
    """Reserve uploads for the write that deletes them. Raise if another request was faster."""
    claimed, names = runtime.files.claimed_uploads, {upload.name for upload in uploads}
    for index, upload in enumerate(uploads):
        if upload.name in claimed:
            raise _unknown_file_error(index, "uploaded_filename")
    claimed |= names
    try:
        for index, upload in enumerate(uploads):
            if await runtime.metadata.upload(upload.name) is None:
                raise _unknown_file_error(index, "uploaded_filename")
        yield
    finally:
        claimed -= names


async def prepare_attachments(
    scope: ChannelScope,
    body: MessageFields,
    before: Sequence[Attachment] = (),
    needs: int = P.ATTACH_FILES,
) -> PreparedFiles:
    """Resolve a request's attachments against the existing ones (`before`), without storing them.

    If the body omits `attachments`, all existing files are kept; otherwise only the listed ones.
    Unlisted uploads are appended. Rejects unknown files, too many files, and new files without
    the `needs` permissions.
    """
    if body.attachments is UNSET and not scope.uploads:
        return PreparedFiles(tuple(before))
    existing = {file.id: file for file in before}
    uploads = {
        number if (number := file.number) is not None else -1 - i: file
        for i, file in enumerate(scope.uploads)
    }
    files: list[Attachment | _NewFile] = list(before) if body.attachments is UNSET else []
    for i, request in enumerate(body.attachments or ()):
        if request.uploaded_filename:
            files.append(
                (await _require_completed_upload(scope, request.uploaded_filename, i), request)
            )
        elif request.id is not UNSET and request.id in uploads:
            files.append((uploads.pop(request.id), request))
        elif request.id is not UNSET and request.id in existing:
            files.append(_apply_request(existing.pop(request.id), request))
        else:
            raise _unknown_file_error(i, "id")
    files += [(upload, AttachmentRequest()) for upload in uploads.values()]
    max_files = MAX_ATTACHMENTS if scope.channel.roster is None else MAX_OPAQUE_ATTACHMENTS
    if len(files) > max_files:
        text = f"Must be {max_files} or fewer in length."
        raise invalid_form((("attachments",), "BASE_TYPE_MAX_LENGTH", text))
    new = [file[0] for file in files if isinstance(file, tuple)]
    used = [upload for upload in new if isinstance(upload, PendingUpload)]
    quotas: list[StorageQuota] = []
    if new:
        scope.require(needs)
        reserved_bytes = sum(upload.reserved_bytes for upload in set(used))
        added_bytes = sum(upload.size for upload in new) - reserved_bytes
        quotas = await require_caller_quota(scope, added_bytes)
    attachments = [
        _build_attachment(scope, *file) if isinstance(file, tuple) else file for file in files
    ]
    rows = [_file_row(scope.channel.id, file, scope.caller.user_id) for file in attachments]
    return PreparedFiles(
        files=tuple(attachments),
        rows=[row for row, file in zip(rows, files, strict=True) if isinstance(file, tuple)],
        used=used,
        quotas=quotas,
    )


_NewFile = tuple[Upload | PendingUpload, AttachmentRequest]
"""An upload that becomes an attachment, and its description in the request."""


async def _require_completed_upload(scope: ChannelScope, name: str, index: int) -> PendingUpload:
    """Return the caller's finished upload for this channel."""
    upload = await scope.runtime.metadata.upload(name)
    expected = scope.channel.id, scope.caller.user_id
    if upload is None or not upload.blob or (upload.channel_id, upload.user_id) != expected:
        raise _unknown_file_error(index, "uploaded_filename")
    if scope.channel.roster is not None and not upload.is_opaque:  # It predates the encryption.
        raise _unknown_file_error(index, "uploaded_filename")
    return upload


def _unknown_file_error(index: int, field: str) -> ApiError:
    path = ("attachments", index, field)
    return invalid_form((path, "ATTACHMENT_NOT_FOUND", "There is no such file."))


def _apply_request(attachment: Attachment, request: AttachmentRequest) -> Attachment:
    """Return an attachment with the description, title and spoiler mark that a request gives it."""
    if request.description is not UNSET:
        attachment = replace(attachment, description=request.description or None)
    if request.title is not UNSET:
        attachment = replace(attachment, title=clean_title(request.title or "") or None)
    if isinstance(request.is_spoiler, bool):
        bare = attachment.filename.removeprefix("SPOILER_")
        filename = url_filename(bare, spoiler=request.is_spoiler)
        attachment = replace(attachment, filename=filename)
    return attachment


def _build_attachment(
    scope: ChannelScope, upload: Upload | PendingUpload, request: AttachmentRequest
) -> Attachment:
    assert upload.blob is not None
    name = request.filename or upload.filename
    # The message may give the file another name, and the allowed types may have changed.
    if scope.channel.roster is None:
        _check_type(scope.runtime, "attachments", name, upload.content_type)
    filename = url_filename(name)
    attachment = Attachment(
        id=scope.runtime.make_id(),
        filename=filename,
        size=upload.size,
        blob=upload.blob,
        **media_fields(upload),
    )
    attachment = _apply_request(attachment, request)
    return replace(attachment, title=attachment.title or file_title(name, filename))


def _file_row(
    channel_id: int, attachment: Attachment, user_id: int, message_id: int | None = None
) -> StoredFile:
    return StoredFile(
        id=attachment.id,
        channel_id=channel_id,
        blob=attachment.blob,
        size=attachment.size,
        filename=attachment.filename,
        content_type=attachment.content_type,
        message_id=message_id,
        user_id=user_id,
        title=attachment.title,
    )


def attachment_rows(
    message_id: int | None, channel_id: int, author_id: int, attachments: Sequence[Attachment]
) -> list[StoredFile]:
    """Return the rows of a message's files.

    `message_id` is None until the journal has reached the files. Until then, its consumer would
    delete their rows.
    """
    return [_file_row(channel_id, attachment, author_id, message_id) for attachment in attachments]


async def delete_files(runtime: Runtime, attachments: Sequence[Attachment]) -> None:
    """Delete attachment rows, so that their URLs stop working.

    The journal consumer is not enough, because it may not have seen the message yet.
    """
    if attachments:
        await runtime.write([], [_file_row(0, attachment, 0) for attachment in attachments])


async def require_files_allowed(scope: ChannelScope, files: Sequence[Attachment]) -> None:
    """Reject copies of files that the caller could not upload here."""
    scope.require(P.ATTACH_FILES)
    for file in files:
        _check_type(scope.runtime, "attachments", file.filename, file.content_type)
    await require_caller_quota(scope, sum(file.size for file in files))


async def require_caller_quota(scope: GuildScope, size: int) -> list[StorageQuota]:
    """Like `require_storage_quota`, for a call's guild and caller."""
    guild = scope.snapshot.guild
    return await require_storage_quota(
        scope.runtime, guild and guild.id, scope.caller.user_id, size
    )


# URLs


@operation("POST", "/attachments/refresh-urls", rate=Rate(20, per=10), extension=True)
async def refresh_attachment_urls(scope: UserScope, body: RefreshUrls) -> RefreshedUrls:
    """Return freshly signed URLs for attachments that the caller can see."""
    urls = body.attachment_urls
    # Reads that start together share a batch.
    refreshed = await asyncio.gather(*(_refresh_url(scope, url) for url in urls))
    pairs = zip(urls, refreshed, strict=True)
    return RefreshedUrls(
        refreshed_urls=[RefreshedUrl(original=old, refreshed=new) for old, new in pairs]
    )


async def visible_file(scope: Scope, url: str) -> StoredFile | None:
    """Return the file at an attachment URL, even an expired one, if the caller may see it."""
    link = parse_file_link(url)
    file = link and await find_linked_file(scope.runtime, link)
    return file if file and await can_view_file(scope, file) else None


async def find_linked_file(runtime: Runtime, link: FileLink) -> StoredFile | None:
    """Return the file that a link names, without checking access."""
    file = await runtime.metadata.file(link.id)
    return file if file and await was_in_channel(runtime, file, link.channel_id) else None


async def was_in_channel(runtime: Runtime, file: StoredFile, channel_id: int) -> bool:
    """Return whether a file is in a channel, or has moved from there with its message."""
    if file.channel_id == channel_id:
        return True
    if file.message_id is None:
        return False
    locations = await runtime.metadata.get_message_locations([file.message_id])
    return any(channel_id in location.channel_ids for location in locations.values())


async def _refresh_url(scope: UserScope, url: str) -> str | None:
    runtime, file = scope.runtime, await visible_file(scope, url)
    if file is None:
        return await local_image_url(runtime, url)
    wall_s = int(runtime.clock.wall())
    path = sign_attachment_path(
        runtime.settings.key, wall_s, file.channel_id, file.id, file.filename
    )
    return f"{runtime.settings.origin}/cdn/{path}"


async def can_view_file(scope: Scope, file: StoredFile) -> bool:
    """Return whether the caller may read the message that has this file."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if file.reader_id not in (None, caller_id):
        return False
    if file.scheduled_id is not None and file.message_id is None and file.user_id != caller_id:
        return False  # Its message is not sent yet.
    key = await runtime.aggregate_id_of(file.channel_id)
    snapshot = (
        None if key is None else (await runtime.load_aggregate(key, members=[caller_id])).snapshot
    )
    if snapshot is None:
        return False
    snapshot = await runtime.archived_threads.extend_snapshot(snapshot, [file.channel_id])
    member, channel = snapshot.members.get(caller_id), snapshot.channel(file.channel_id)
    if member is None or channel is None:
        return False
    bits = resolve_permissions(snapshot, member, channel, runtime.wall_ms())
    return bool(bits & P.READ_MESSAGE_HISTORY) and has_message_access(
        snapshot, member, channel, bits
    )

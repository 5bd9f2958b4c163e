"""Receives files, attaches them to messages, and renews their addresses."""

import mimetypes
import re
import secrets
from collections.abc import AsyncIterable, AsyncIterator, Sequence
from functools import partial
from urllib.parse import unquote, urlsplit

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.core.errors import (
    BODY_TOO_LARGE,
    FILE_TOO_LARGE,
    STORAGE_FULL,
    UNKNOWN_UPLOAD,
    Refused,
    invalid_form,
    rate_limited,
)
from hearth.core.file_names import address_name, clean_title, title_of
from hearth.core.ids import MAX_ID
from hearth.core.images import MIME, sniff
from hearth.core.limits import Rate
from hearth.core.media import HEAD_BYTES, FileContent, content_of
from hearth.core.metadata import may_have_location
from hearth.core.models.attachments import (
    DIRECT,
    MOST_FILES,
    Attachment,
    AttachmentRequest,
    PendingUpload,
    PreparedFiles,
    RefreshedUrl,
    RefreshedUrls,
    RefreshUrls,
    StoredFile,
    Upload,
    UploadPlace,
    UploadPlaces,
    UploadsCreate,
    signed,
)
from hearth.core.models.messages import MessageFields
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P, has_message_access, resolve
from hearth.core.ports.blobs import TooLarge
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.world.gate import Check, Reader, Sent, call
from hearth.world.scopes import InChannel, InMessages, OfUser, Open, Scope, SignedIn
from hearth.world.world import World

_TYPE = re.compile(r"[a-z]+/[a-z0-9.+-]{1,100}")
_ADDRESS = re.compile(r"^/(?:cdn|media)/attachments/(\d{1,20})/(\d{1,20})/[^/]+$")

OUR_TYPES = {".webp": "image/webp", ".opus": "audio/ogg", ".md": "text/markdown"}
"""Types that some versions of Python's table lack."""


# Receiving


async def receive(
    world: World,
    who: int | None,
    part: str,
    filename: str,
    said: str | None,
    chunks: AsyncIterable[bytes],
    most: int | None = None,
) -> Upload:
    """Store a file that user `who` sends, and read its type, size and preview.

    Photos and videos lose their metadata. A file that cannot be read is stored without a preview.
    `said` is the content type that the client named. Refuses files that are too large, of a type
    that this server does not allow, or beyond the user's limit per hour. `who` is None if the file
    was counted against this limit before.
    """
    most = (
        world.settings.media.file_bytes
        if most is None
        else min(most, world.settings.media.file_bytes)
    )
    head = b""

    async def watched() -> AsyncIterator[bytes]:
        nonlocal head
        size = 0
        async for chunk in chunks:
            if len(head) < HEAD_BYTES:
                head += chunk[:HEAD_BYTES]
            size += len(chunk)
            yield chunk
        if who is not None:
            await _count(world, who, size)

    try:
        blob, content = await world.pictures.store(watched(), most)
    except TooLarge:
        raise Refused(FILE_TOO_LARGE) from None
    except BadPicture as bad:
        # Only a lack of memory or time ends here. Storing the file would reveal its metadata.
        raise Refused(STORAGE_FULL) from bad
    except StorageFull as error:
        raise error.refused() from error
    if content is None:
        kind = sniff(head)
        content = FileContent(content_type=_type_of(filename, said) or (kind and MIME[kind]))
    _check_type(world, part, filename, content.content_type)
    return Upload(
        part=part, filename=filename, blob=blob.hash, size=blob.size, **content_of(content)
    )


def _check_type(world: World, field: str, filename: str, content_type: str | None) -> None:
    if not world.settings.media.takes(filename, content_type):
        text = "This server does not allow files of this type."
        raise invalid_form(((field,), "FILE_TYPE_NOT_ALLOWED", text))


class SentBytes(Struct):
    """The size of a file that a worker has received."""

    size: int


@operation(name="count_upload")
async def count_upload(here: OfUser, body: SentBytes) -> None:
    """Count the bytes that a user sends; refuse with 429 beyond the limit per hour."""
    world = here.world
    most = int(world.settings.media.user_bytes_per_hour * max(1.0, world.settings.scale))
    wait_s = world.counters.uploads.use(here.home.key, body.size, most, world.clock.now())
    if wait_s:
        raise rate_limited(round(wait_s, 3))


async def _count(world: World, user_id: int, size: int) -> None:
    await call(world, OPERATIONS["count_upload"], SYSTEM, {"user_id": user_id}, SentBytes(size))


def _type_of(filename: str, said: str | None) -> str | None:
    ending = filename[filename.rfind(".") :].lower()
    known = OUR_TYPES.get(ending) or mimetypes.guess_type(filename)[0]
    if known is None and said is not None and _TYPE.fullmatch(said.lower()):
        known = said.lower()
    # The content decides whether a file is one of the known pictures, not its name.
    return None if known in MIME.values() else known


# Attaching


async def attach(here: InChannel, ready: PreparedFiles) -> tuple[Attachment, ...]:
    """Store the new ones among prepared files, and return all attachments."""
    if ready.rows:
        await store_files(here, ready)
    return ready.files


async def store_files(here: InChannel, ready: PreparedFiles) -> None:
    """Turn uploads into files. If the call is refused, the uploads come back for a retry."""
    await here.world.write(ready.rows, ready.used)
    here.rollback.append(partial(here.world.write, ready.used, ready.rows))


async def prepare(
    here: InChannel,
    body: MessageFields,
    before: Sequence[Attachment] = (),
    needs: int = P.ATTACH_FILES,
) -> PreparedFiles:
    """Return the attachments for a message that had those `before`, and what to store for them.

    If the body has no `attachments`, all earlier ones stay. Otherwise, only those that it names
    stay. Uploaded files that it does not name come last. Refuses new files without `needs`, more
    than ten files, and if the body names a file that does not exist.
    """
    if body.attachments is UNSET and not here.uploads:
        return PreparedFiles(tuple(before))
    kept = {each.id: each for each in before}
    uploads = {
        number if (number := each.number) is not None else -1 - i: each
        for i, each in enumerate(here.uploads)
    }
    files: list[Attachment | _New] = list(before) if body.attachments is UNSET else []
    for i, wish in enumerate(body.attachments or ()):
        if wish.uploaded_filename:
            files.append((await _sent_before(here, wish.uploaded_filename, i), wish))
        elif wish.id is not UNSET and wish.id in uploads:
            files.append((uploads.pop(wish.id), wish))
        elif wish.id is not UNSET and wish.id in kept:
            files.append(_described(kept.pop(wish.id), wish))
        else:
            raise _unknown(i, "id")
    files += [(upload, AttachmentRequest()) for upload in uploads.values()]
    if len(files) > MOST_FILES:
        text = f"Must be {MOST_FILES} or fewer in length."
        raise invalid_form((("attachments",), "BASE_TYPE_MAX_LENGTH", text))
    new = [each[0] for each in files if isinstance(each, tuple)]
    if new:
        here.require(needs)
        await _has_room(here, sum(upload.size for upload in new))
    attachments = [_attachment(here, *each) if isinstance(each, tuple) else each for each in files]
    rows = [_row(here.channel.id, each, here.who.user_id) for each in attachments]
    return PreparedFiles(
        files=tuple(attachments),
        rows=[row for row, each in zip(rows, files, strict=True) if isinstance(each, tuple)],
        used=[upload for upload in new if isinstance(upload, PendingUpload)],
    )


_New = tuple[Upload | PendingUpload, AttachmentRequest]
"""An upload that becomes an attachment, and its description in the request."""


async def _sent_before(here: InChannel, name: str, index: int) -> PendingUpload:
    """Return a complete upload of the caller's for this channel; refuse all others."""
    upload = await here.world.directory.upload(name)
    mine = here.channel.id, here.who.user_id
    if upload is None or not upload.blob or (upload.channel_id, upload.user_id) != mine:
        raise _unknown(index, "uploaded_filename")
    return upload


def _unknown(index: int, field: str) -> Refused:
    path = ("attachments", index, field)
    return invalid_form((path, "ATTACHMENT_NOT_FOUND", "There is no such file."))


def _described(attachment: Attachment, wish: AttachmentRequest) -> Attachment:
    """Return an attachment with the description, title and spoiler mark that a request gives it."""
    if wish.description is not UNSET:
        attachment = replace(attachment, description=wish.description or None)
    if wish.title is not UNSET:
        attachment = replace(attachment, title=clean_title(wish.title or "") or None)
    if isinstance(wish.is_spoiler, bool):
        bare = attachment.filename.removeprefix("SPOILER_")
        filename = address_name(bare, spoiler=wish.is_spoiler)
        attachment = replace(attachment, filename=filename)
    return attachment


def _attachment(
    here: InChannel, upload: Upload | PendingUpload, wish: AttachmentRequest
) -> Attachment:
    assert upload.blob is not None
    name = wish.filename or upload.filename
    # The message may give the file another name, and the allowed types may have changed.
    _check_type(here.world, "attachments", name, upload.content_type)
    filename = address_name(name)
    made = Attachment(
        id=here.world.make_id(),
        filename=filename,
        size=upload.size,
        blob=upload.blob,
        **content_of(upload),
    )
    made = _described(made, wish)
    return replace(made, title=made.title or title_of(name, filename))


def _row(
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


def rows_of_message(
    message_id: int | None, channel_id: int, author_id: int, attachments: Sequence[Attachment]
) -> list[StoredFile]:
    """Return the rows of a message's files.

    `message_id` is None until the journal has reached the files. Until then, its consumer would
    delete their rows.
    """
    return [_row(channel_id, each, author_id, message_id) for each in attachments]


async def delete_files(world: World, attachments: Sequence[Attachment]) -> None:
    """Delete the rows of files that have lost their message, so that their addresses stop working.

    The journal's consumer cannot do this alone: it may not have seen the message yet.
    """
    if attachments:
        await world.write([], [_row(0, each, 0) for each in attachments])


async def require_allowed(here: InChannel, files: Sequence[Attachment]) -> None:
    """Refuse copies of files that the caller could not upload here."""
    here.require(P.ATTACH_FILES)
    for file in files:
        _check_type(here.world, "attachments", file.filename, file.content_type)
    await _has_room(here, sum(file.size for file in files))


async def _has_room(here: InChannel, size: int) -> None:
    guild = here.snapshot.guild
    await require_room(here.world, guild and guild.id, here.who.user_id, size)


async def require_room(world: World, guild_id: int | None, user_id: int, size: int) -> None:
    """Refuse files beyond the limit of the guild or of the sender."""
    directory = world.directory
    if guild_id is not None and (most := world.settings.media.guild_bytes):
        _fits(await directory.file_bytes_of(guild_id) + size, most, "guild quota")
    if most := world.settings.media.user_bytes:
        _fits(await directory.file_bytes_by(user_id) + size, most, "user quota")


def _fits(size: int, most: int, reason: str) -> None:
    if size > most:
        raise Refused(BODY_TOO_LARGE, {"reason": reason})


# Uploads before the message (discord-userdoccers, "Cloud uploads")


@operation(
    "POST",
    "/channels/{channel_id}/attachments",
    needs=P.SEND_MESSAGES | P.ATTACH_FILES,
    rate=Rate(10, per=10),
)
async def create_attachments(here: InMessages, body: UploadsCreate) -> UploadPlaces:
    """Announce files. Each is sent to its own address, and a message names it within a day."""
    world = here.world
    if any(wish.file_size > world.settings.media.file_bytes for wish in body.files):
        raise Refused(FILE_TOO_LARGE)
    direct = (
        world.direct if world.direct is not None and await world.direct.takes_uploads() else None
    )
    # Photos and videos pass through the server, so that their location never reaches the bucket.
    straight = [w for w in body.files if direct is not None and not may_have_location(w.filename)]
    if straight:
        # The server does not see these bytes arrive, and the bucket keeps them for a day.
        await _count(world, here.who.user_id, sum(wish.file_size for wish in straight))
    pending = [
        PendingUpload(
            name=(DIRECT if wish in straight else "") + secrets.token_urlsafe(24),
            channel_id=here.channel.id,
            user_id=here.who.user_id,
            created_at_ms=world.wall_ms(),
            filename=wish.filename,
            size=wish.file_size,
        )
        for wish in body.files
    ]
    await world.write(pending)
    return UploadPlaces(
        attachments=[
            UploadPlace(
                upload_url=f"{world.settings.origin}/upload/{each.name}"
                if direct is None or wish not in straight
                else direct.upload_url(each.name, each.size),
                upload_filename=each.name,
                id=UNSET if wish.id is None else wish.id,
            )
            for each, wish in zip(pending, body.files, strict=True)
        ]
    )


def upload_reader(world: World, name: str, chunks: AsyncIterable[bytes]) -> Reader:
    """Return the gate's reader for the bytes of an announced file."""

    async def read(check: Check) -> Sent:
        pending = await _announced(world, name)
        sender, most = pending.user_id, pending.size
        upload = await receive(world, sender, "file", pending.filename, None, chunks, most)
        return Sent(uploads=(upload,))

    return read


@operation(name="put_upload", rate=Rate(500, per=10))
async def put_upload(here: Open, upload_filename: str) -> None:
    """Take in an announced file. Its address is secret, so it proves the right to send it."""
    pending = await _announced(here.world, upload_filename)
    (upload,) = here.uploads
    kept = replace(pending, blob=upload.blob, size=upload.size, **content_of(upload))
    await here.world.write([kept])


@operation(name="forget_upload")
async def forget_upload(here: OfUser, upload_filename: str) -> None:
    """Delete a direct upload whose file was refused."""
    await here.world.write([], [await _announced(here.world, upload_filename)])


async def _announced(world: World, name: str) -> PendingUpload:
    pending = await world.directory.upload(name)
    if pending is None:
        raise Refused(UNKNOWN_UPLOAD)
    return pending


@operation("DELETE", "/attachments/{upload_filename}")
async def delete_attachment(here: SignedIn, upload_filename: str) -> None:
    """Delete an upload that no message has."""
    pending = await here.world.directory.upload(upload_filename)
    if pending is None or pending.user_id != here.who.user_id:
        raise Refused(UNKNOWN_UPLOAD)
    await here.world.write([], [pending])


@operation("POST", "/attachments/refresh-urls", rate=Rate(20, per=10))
async def refresh_attachment_urls(here: SignedIn, body: RefreshUrls) -> RefreshedUrls:
    """Sign new addresses for files that the caller may see."""
    return RefreshedUrls(
        refreshed_urls=[
            RefreshedUrl(original=url, refreshed=await _refreshed(here, url))
            for url in body.attachment_urls
        ]
    )


async def visible_file(here: Scope, url: str) -> StoredFile | None:
    """Return the file at an attachment URL, even an expired one, if the caller may see it."""
    try:
        path = unquote(urlsplit(url).path)
    except ValueError:
        return None
    found = _ADDRESS.match(path)
    if found is None or int(found[2]) > MAX_ID:
        return None
    world = here.world
    file = await world.directory.file(int(found[2]))
    if file is None or file.channel_id != int(found[1]) or not await may_see_file(here, file):
        return None
    return file


async def _refreshed(here: SignedIn, url: str) -> str | None:
    world, file = here.world, await visible_file(here, url)
    if file is None:
        return None
    wall_s = int(world.clock.wall())
    place = signed(world.settings.key, wall_s, file.channel_id, file.id, file.filename)
    return f"{world.settings.origin}/cdn/{place}"


async def may_see_file(here: Scope, file: StoredFile) -> bool:
    """Return whether the caller may read the message that has this file."""
    world, me = here.world, here.who.user_id
    if file.reader_id not in (None, me):
        return False
    if file.scheduled_id is not None and file.message_id is None and file.user_id != me:
        return False  # Its message is not sent yet.
    key = await world.home_of(file.channel_id)
    # This may be a copy of a home that another process owns. It is only read.
    snapshot = None if key is None else (await world.home(key)).snapshot
    if snapshot is None:
        return False
    snapshot = await world.threads.including(snapshot, [file.channel_id])
    member, channel = snapshot.members.get(me), snapshot.channel(file.channel_id)
    if member is None or channel is None:
        return False
    bits = resolve(snapshot, member, channel, world.wall_ms())
    return bool(bits & P.READ_MESSAGE_HISTORY) and has_message_access(
        snapshot, member, channel, bits
    )

"""Message attachments (Discord reference, "Attachment").

A file's bytes are a blob, stored under their hash. The file is an upload until a message uses it,
and an attachment from then on.
"""

import hmac
import re
from collections.abc import Callable
from typing import Annotated
from unicodedata import normalize
from urllib.parse import quote, urlencode

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.e2ee.ciphertext import OPAQUE_TYPE, is_opaque_name, max_encrypted_bytes
from hearth.core.encryption import keyed_hash
from hearth.core.messages.files.filenames import display_filename, url_filename
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.ports.preconditions import StorageQuota
from hearth.core.serialization import Snowflake

MAX_ATTACHMENTS = 10
"""Maximum files per message."""

IS_SPOILER, IS_ANIMATED = 1 << 3, 1 << 5
"""Flags of an attachment (Discord reference, "Attachment Flags")."""

DIRECT_UPLOAD_PREFIX = "direct."
"""Marks uploads that go directly to the bucket. Other upload names contain no dot."""

HOUR_S = 3600
SIGNED_URL_TTL_S = 25 * HOUR_S
"""Measured from the start of the hour in which the URL was signed."""


class Attachment(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """An attachment in a message record. New fields must be appended.

    `filename` is the name in URLs, and `title` is the original name if that differs.
    """

    id: int
    filename: str
    size: int
    blob: bytes
    content_type: str | None = None
    width: int | None = None
    height: int | None = None
    placeholder: str | None = None
    description: str | None = None
    title: str | None = None
    duration_ms: int | None = None
    animated: bool = False
    waveform: str | None = None


UNCONFIRMED_READER = 1
"""Nobody's ID. It hides a file that a repair took from a backup, until its message is found."""


class StoredFile(Struct, frozen=True, gc=False, kw_only=True):
    """The row that maps an attachment URL to its blob.

    `message_id` is None until the journal consumer has seen the message. `user_id` is the uploader,
    which early versions did not record. `scheduled_id` is the scheduled message that holds the
    file. Files in interactions have a `reader_id`, the only user who can refresh the URL.
    """

    id: int
    channel_id: int
    blob: bytes
    size: int
    filename: str
    content_type: str | None = None
    message_id: int | None = None
    user_id: int | None = None
    title: str | None = None
    scheduled_id: int | None = None
    reader_id: int | None = None


class PendingUpload(MediaInfo, frozen=True, gc=False, kw_only=True):
    """An upload that is sent before its message. `blob` is None until the bytes have arrived."""

    name: str
    channel_id: int
    user_id: int
    created_at_ms: int
    filename: str
    size: int
    blob: bytes | None = None
    received_bytes: int = 0
    """The bytes that have arrived in resumable requests."""
    epoch: int = 0
    """The number of the newest resumable request, which alone may write. 0 until it begins."""

    @property
    def is_opaque(self) -> bool:
        """Whether it was announced as an encrypted file. Others get no type until they arrive."""
        return self.content_type == OPAQUE_TYPE and is_opaque_name(self.filename)

    @property
    def reserved_bytes(self) -> int:
        """The upload's share of its sender's storage quotas: its full size, once it begins."""
        return self.size if self.epoch or self.blob is not None else 0

    @property
    def length(self) -> int:
        """The size of the client's file. `size` changes when the metadata is stripped."""
        if self.blob is None:
            return self.size
        return self.received_bytes or self.size

    @property
    def offset(self) -> int:
        """The position in the client's file at which the upload continues."""
        return self.received_bytes if self.blob is None else self.length


class UploadPart(Struct, frozen=True, gc=False, kw_only=True):
    """An encrypted range of an unfinished upload."""

    upload_name: str
    start: int
    blob: bytes


class PreparedFiles(Struct, gc=False):
    """The attachments of a message, the rows to store for new ones, and the uploads they use up."""

    files: tuple[Attachment, ...] = ()
    rows: list[StoredFile] = []
    used: list[PendingUpload] = []
    quotas: list[StorageQuota] = []
    """The preconditions for storing `rows`."""


class Upload(MediaInfo, frozen=True, gc=False, kw_only=True):
    """An upload that came with a request. `part` is the name of its form field."""

    part: str
    filename: str
    blob: bytes
    size: int

    @property
    def number(self) -> int | None:
        """The n of the field files[n], by which `attachments` refers to the file."""
        match = re.fullmatch(r"files\[(\d{1,10})\]", self.part)
        return None if match is None else int(match[1])


class MediaLimits(Struct, frozen=True, kw_only=True):
    """Size limits, quotas and type restrictions for uploads.

    For `user_bytes` and `guild_bytes`, 0 means unlimited. `allowed` and `denied` list content types
    (image/png, image/*) and extensions (.exe). An empty `allowed` permits all types.
    """

    file_bytes: int = 100 << 20
    user_bytes_per_hour: int = 2 << 30
    user_bytes: int | None = None
    """None means a share of the disk."""
    guild_bytes: int = 0
    allowed: tuple[str, ...] = ()
    denied: tuple[str, ...] = ()

    def max_upload_bytes(self, *, is_opaque: bool) -> int:
        """Return the size limit of a file, which doesn't count the overhead of encryption."""
        return max_encrypted_bytes(self.file_bytes) if is_opaque else self.file_bytes

    def allows(self, filename: str, content_type: str | None) -> bool:
        """Return whether messages may have a file of this name, as written, and of this type."""
        name = normalize("NFKC", display_filename(filename)).lower().rstrip(". ")
        names = (name, url_filename(filename).lower())
        kind = content_type or "application/octet-stream"
        family = f"{kind.partition('/')[0]}/*"

        def matches(patterns: tuple[str, ...]) -> bool:
            return any(
                any(name.endswith(pattern) for name in names)
                if pattern.startswith(".")
                else pattern in (kind, family)
                for pattern in patterns
            )

        return not matches(self.denied) and (not self.allowed or matches(self.allowed))


class AttachmentRequest(Struct, kw_only=True):
    """A file to attach, with its description.

    `id` is the n in the form field files[n], or the ID of an existing attachment. It is ignored if
    `uploaded_filename` names an earlier upload.
    """

    id: Snowflake | UnsetType = UNSET
    filename: Annotated[str, Meta(max_length=1024)] | UnsetType | None = UNSET
    description: Annotated[str, Meta(max_length=1024)] | UnsetType | None = UNSET
    title: Annotated[str, Meta(max_length=1024)] | UnsetType | None = UNSET
    uploaded_filename: Annotated[str, Meta(max_length=1024)] | UnsetType | None = UNSET
    is_spoiler: bool | UnsetType | None = UNSET
    duration_secs: Annotated[float, Meta(ge=0, le=(1 << 31) - 1)] | UnsetType | None = UNSET
    waveform: Annotated[str, Meta(max_length=400)] | UnsetType | None = UNSET
    """The last two describe a voice message: its length, and its waveform in base64."""


class AttachmentObject(Struct, gc=False, kw_only=True, omit_defaults=True):
    """An attachment. `url` and `proxy_url` expire."""

    id: str
    filename: str
    size: int
    url: str
    proxy_url: str
    content_type: str | UnsetType = UNSET
    width: int | UnsetType = UNSET
    height: int | UnsetType = UNSET
    placeholder: str | UnsetType = UNSET
    placeholder_version: int | UnsetType = UNSET
    description: str | UnsetType = UNSET
    title: str | UnsetType = UNSET
    duration_secs: float | UnsetType = UNSET
    waveform: str | UnsetType = UNSET
    flags: int | UnsetType = UNSET


UrlSigner = Callable[[int, int, str], str]
"""Signs path and query of an attachment with this channel, ID and name."""


def attachment_object(
    attachment: Attachment, channel_id: int, origin: str, urls: UrlSigner
) -> AttachmentObject:
    """Serialize an attachment."""
    path = urls(channel_id, attachment.id, attachment.filename)
    return AttachmentObject(
        id=str(attachment.id),
        filename=attachment.filename,
        size=attachment.size,
        url=f"{origin}/cdn/{path}",
        proxy_url=f"{origin}/media/{path}",
        content_type=attachment.content_type or UNSET,
        width=attachment.width or UNSET,
        height=attachment.height or UNSET,
        placeholder=attachment.placeholder or UNSET,
        placeholder_version=1 if attachment.placeholder else UNSET,
        description=attachment.description or UNSET,
        title=attachment.title or UNSET,
        duration_secs=attachment.duration_ms / 1000 if attachment.duration_ms else UNSET,
        waveform=attachment.waveform or UNSET,
        flags=_flags(attachment) or UNSET,
    )


def _flags(attachment: Attachment) -> int:
    spoiler = attachment.filename.startswith("SPOILER_")
    return IS_SPOILER * spoiler | IS_ANIMATED * attachment.animated


def sign_attachment_path(key: bytes, wall_s: int, channel_id: int, id: int, filename: str) -> str:
    """Return `attachments/CHANNEL/ID/NAME?ex&is&hm`.

    The URL is stable for an hour, so that browsers can cache the file, and stays valid for another
    day.
    """
    since = wall_s - wall_s % HOUR_S
    until = since + SIGNED_URL_TTL_S
    path = f"attachments/{channel_id}/{id}/{quote(filename)}"
    query = {"ex": f"{until:x}", "is": f"{since:x}", "hm": _signature(key, path, until, since)}
    return f"{path}?{urlencode(query)}"


def has_valid_signature(
    key: bytes, wall_s: float, path: str, ex: str, since: str, signature: str
) -> bool:
    """Return whether a URL from `sign_attachment_path` is authentic and unexpired."""
    if not re.fullmatch(r"[0-9a-f]{1,12}/[0-9a-f]{1,12}", f"{ex}/{since}"):
        return False
    until, issued = int(ex, 16), int(since, 16)
    expected = _signature(key, path, until, issued)
    return hmac.compare_digest(expected.encode(), signature.encode()) and wall_s < until


def _signature(key: bytes, path: str, until: int, since: int) -> str:
    return keyed_hash(key, "attachment", f"{path} {until} {since}".encode()).hex()


# Files that are sent before their message (discord-userdoccers, "Cloud uploads")


class UploadRequest(Struct, kw_only=True):
    """A file that the client is about to send."""

    filename: Annotated[str, Meta(min_length=1, max_length=1024)]
    file_size: Annotated[int, Meta(ge=0, le=1 << 40)]
    id: Annotated[str, Meta(max_length=1024)] | int | UnsetType | None = UNSET


class UploadsCreate(Struct, kw_only=True):
    """Request body for create_attachments."""

    files: Annotated[list[UploadRequest], Meta(min_length=1, max_length=MAX_ATTACHMENTS)]


class UploadTargetObject(Struct, gc=False, kw_only=True):
    """The URL to upload a file to, and the name by which a message refers to it."""

    upload_url: str
    upload_filename: str
    id: str | int | UnsetType = UNSET


class UploadTargetsObject(Struct, gc=False, kw_only=True):
    """One upload target per file, in request order."""

    attachments: list[UploadTargetObject]


class RefreshUrls(Struct, kw_only=True):
    """Request body for refresh_attachment_urls."""

    attachment_urls: Annotated[
        list[Annotated[str, Meta(max_length=2048)]], Meta(min_length=1, max_length=50)
    ]


class RefreshedUrl(Struct, gc=False, kw_only=True):
    """An original URL and its replacement, which is null if the caller cannot see the file."""

    original: str
    refreshed: str | None


class RefreshedUrls(Struct, gc=False, kw_only=True):
    """One entry per URL, in request order."""

    refreshed_urls: list[RefreshedUrl]

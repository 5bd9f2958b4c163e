"""Reads of files and images: a part of the `MetadataStore` port. Their bytes are in `BlobStore`."""

from collections.abc import AsyncIterator, Iterable
from typing import Protocol

from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import PendingUpload, StoredFile


class AttachmentStore(Protocol):
    """Attachments, uploads and images, and the blobs that they refer to."""

    async def asset(self, path: str) -> Asset | None:
        """Return the image at a path."""
        ...

    async def filter_referenced_blobs(self, blobs: Iterable[bytes]) -> set[bytes]:
        """Return those of the blobs that stored data refers to."""
        ...

    async def referenced_blobs(self, after: bytes, limit: int) -> list[bytes]:
        """Return up to `limit` blobs above `after` that stored data refers to, ascending."""
        ...

    async def file(self, id: int) -> StoredFile | None:
        """Return the attachment with this ID."""
        ...

    async def files_by_id(self, ids: Iterable[int]) -> list[StoredFile]:
        """Return the attachments with these IDs, also those of deleted channels."""
        ...

    async def message_files(self, message_ids: Iterable[int]) -> list[StoredFile]:
        """Return the known attachments of messages."""
        ...

    async def unclaimed_files(self, before: int, limit: int) -> list[StoredFile]:
        """Return up to `limit` attachments below the ID `before` without a known message, by ID.

        Those of scheduled messages are left out.
        """
        ...

    async def guild_file_bytes(self, guild_id: int) -> int:
        """Return the total size of a guild's attachments, in bytes."""
        ...

    async def user_file_bytes(self, user_id: int) -> int:
        """Return the total size of a user's attachments, in bytes.

        Attachments that earlier versions stored do not count.
        """
        ...

    async def upload(self, name: str) -> PendingUpload | None:
        """Return the file of this name that is uploaded before its message."""
        ...

    async def expired_uploads(self, before_ms: int, limit: int) -> list[PendingUpload]:
        """Return up to `limit` uploads that were announced before `before_ms`, the oldest first."""
        ...


class DirectTransfer(Protocol):
    """Signed addresses of a bucket. Methods that wait can raise `StorageUnavailableError`.

    Clients write only to the names of their uploads, never to a stored file.
    """

    @property
    def origin(self) -> str | None:
        """The S3 server that clients are sent to, or None if they are sent to none."""
        ...

    async def accepts_uploads(self) -> bool:
        """Return whether new uploads go to the bucket. Only then is there an `upload_url`."""
        ...

    async def download_url(
        self, blob: bytes, type: str, disposition: str, valid_s: int
    ) -> str | None:
        """Return an address of a stored file, or None if the server must send the file itself."""
        ...

    def upload_url(self, name: str, size: int) -> str:
        """Return the address that takes exactly `size` bytes for the upload `name`."""
        ...

    async def size(self, name: str) -> int | None:
        """Return the bytes that a client has sent for an upload, or None if it has sent nothing."""
        ...

    def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        """Yield what a client has sent. Raises `BlobNotFoundError`."""
        ...

    async def delete(self, name: str) -> None:
        """Delete what a client has sent, if there is anything."""
        ...

    def names(self) -> AsyncIterator[str]:
        """Yield the names of all uploads in the bucket; none if another server owns the bucket."""
        ...

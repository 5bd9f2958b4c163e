"""Interfaces for attachment queries and for direct transfers to and from a bucket."""

from collections.abc import AsyncIterator, Iterable
from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import PendingUpload, StoredFile


class AttachmentStore(Protocol):
    """Attachments, uploads and images, and the blobs that they refer to."""

    async def asset(self, path: str) -> Asset | None:
        """Return the image at a path."""
        ...

    async def filter_referenced_blobs(self, blobs: Iterable[bytes]) -> set[bytes]:
        """Return those of the given blobs that are still referenced."""
        ...

    async def referenced_blobs(self, after: bytes, limit: int) -> list[bytes]:
        """Return up to `limit` blobs above `after` that stored data refers to, ascending."""
        ...

    async def file(self, id: int) -> StoredFile | None:
        """Return the attachment with this ID."""
        ...

    async def files_by_id(self, ids: Iterable[int]) -> list[StoredFile]:
        """Return the attachments with these IDs, including those of deleted channels."""
        ...

    async def message_files(self, message_ids: Iterable[int]) -> list[StoredFile]:
        """Return the known attachments of messages."""
        ...

    async def unclaimed_files(
        self, before: int, limit: int, partitions: PartitionFilter = None
    ) -> list[StoredFile]:
        """Return up to `limit` attachments below the ID `before` without a known message, by ID.

        Those of scheduled messages are omitted.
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
        """Return a pending upload by name."""
        ...

    async def expired_uploads(self, before_ms: int, limit: int) -> list[PendingUpload]:
        """Return up to `limit` uploads that were announced before `before_ms`, oldest first."""
        ...


class DirectTransfer(Protocol):
    """Presigned bucket URLs. Async methods can raise `StorageUnavailableError`.

    Clients can write only to their upload keys, never to a stored blob.
    """

    @property
    def origin(self) -> str | None:
        """The S3 origin that clients connect to, if any."""
        ...

    async def accepts_uploads(self) -> bool:
        """Return whether new uploads go to the bucket. Only then is there an `upload_url`."""
        ...

    async def download_url(
        self, blob: bytes, type: str, disposition: str, valid_s: int
    ) -> str | None:
        """Return a presigned download URL, or None if the server must serve the file itself."""
        ...

    def upload_url(self, name: str, size: int) -> str:
        """Return a presigned URL that accepts exactly `size` bytes."""
        ...

    async def size(self, name: str) -> int | None:
        """Return the size of an uploaded object, or None if it does not exist."""
        ...

    def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        """Stream an uploaded object. Raises `BlobNotFoundError`."""
        ...

    async def delete(self, name: str) -> None:
        """Delete an uploaded object, if it exists."""
        ...

    def names(self) -> AsyncIterator[str]:
        """Yield the names of all uploads in the bucket; none if another server owns the bucket."""
        ...

"""The interface for direct transfers to and from a bucket."""

from collections.abc import AsyncIterator
from typing import Protocol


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
        """Delete an uploaded object, if it exists and this data may delete in the bucket."""
        ...

    def names(self) -> AsyncIterator[str]:
        """Yield the names of all uploads in the bucket; none if this data may not delete there."""
        ...

"""The port for files that travel between clients and a bucket without passing the server."""

from collections.abc import AsyncIterator
from typing import Protocol


class Direct(Protocol):
    """Signed addresses of a bucket. Methods that wait can raise `StorageAway`.

    Clients write only to the names of their uploads, never to a stored file.
    """

    @property
    def origin(self) -> str | None:
        """The S3 server that clients are sent to, or None if they are sent to none."""
        ...

    async def takes_uploads(self) -> bool:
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
        """Yield what a client has sent. Raises `NoBlob`."""
        ...

    async def delete(self, name: str) -> None:
        """Delete what a client has sent, if there is anything."""
        ...

    def names(self) -> AsyncIterator[str]:
        """Yield the names of all uploads in the bucket; none if another server owns the bucket."""
        ...

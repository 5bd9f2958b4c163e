"""The interface for blob storage."""

from collections.abc import AsyncIterable, AsyncIterator
from typing import Protocol

from msgspec import Struct

CHUNK_BYTES = 64 * 1024
"""Maximum bytes that a read yields at once."""


class Blob(Struct, frozen=True, gc=False):
    """A stored file: its SHA-256 and its size in bytes."""

    hash: bytes
    size: int


class BlobTooLargeError(Exception):
    """The size limit was exceeded. Nothing was stored."""


class BlobNotFoundError(Exception):
    """There is no file with this hash."""


class BlobStore(Protocol):
    """Content-addressed file storage. Identical files are stored once.

    There is no reference counting. A job deletes blobs that have no reference in the metadata store
    and have not been put or touched for several hours, so write the reference within that time.
    """

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        """Stream `chunks` to durable storage. A failed put leaves nothing behind.

        Caches pass `under` to use a key other than the hash. Raises `BlobTooLargeError`,
        `StorageError`, or any error from `chunks`.
        """
        ...

    async def touch(self, hash: bytes) -> bool:
        """Restart a blob's garbage collection grace period. Return whether it exists."""
        ...

    async def size(self, hash: bytes) -> int | None:
        """Return the size of a file in bytes, or None if there is none."""
        ...

    def read(self, hash: bytes, start: int = 0, end: int | None = None) -> AsyncIterator[bytes]:
        """Yield a byte range, with `end` exclusive. Raises `BlobNotFoundError`."""
        ...

    async def local_path(self, hash: bytes) -> str:
        """Return the path of the file, which must not be changed. Raises `BlobNotFoundError`."""
        ...

    def iter_older_than(self, cutoff: float) -> AsyncIterator[list[bytes]]:
        """Yield the files that were not touched since `cutoff` (epoch seconds), some at a time."""
        ...

    async def delete(self, hash: bytes, cutoff: float) -> bool:
        """Delete a file unless it was touched since `cutoff`. Return whether it was deleted."""
        ...

    async def trim(self, max_bytes: int) -> int:
        """Evict the least recently touched blobs until the total is within `max_bytes`.

        The most recent one is always kept. Return the remaining size.
        """
        ...

    async def verify_all(self) -> None:
        """Compare every file with its hash. `corrupt` has the result."""
        ...

    async def verify_batch(self) -> None:
        """Verify the next blobs at a limited rate. Hourly calls cover all of them in a week."""
        ...

    def written_off(self) -> set[bytes]:
        """Return the hashes of the files that a repair has reported as lost."""
        ...

    def damaged(self) -> list[bytes]:
        """Return the hashes of the files that were found corrupt or missing, in order.

        The next put of the same bytes replaces a corrupt file.
        """
        ...

    async def close(self) -> None:
        """Wait for running work. Idempotent."""
        ...

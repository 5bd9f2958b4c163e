"""The port for files: images and attachments, stored under their SHA-256."""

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
    """There were more bytes than allowed. Nothing was stored."""


class BlobNotFoundError(Exception):
    """There is no file with this hash."""


class BlobStore(Protocol):
    """Files under their hash. The same bytes are stored once, no matter how often they are sent.

    References to a file are not counted. A job deletes files that the directory does not refer to
    and that were not put or touched for some hours. Write the reference within this time.
    """

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        """Store the bytes of `chunks` durably, without holding all of them in memory.

        Raises `BlobTooLargeError` after `max_bytes` bytes, `StorageFullError`, and every error of
        `chunks`. A put that fails leaves nothing. `under` is a key instead of the hash, for caches.
        """
        ...

    async def touch(self, hash: bytes) -> bool:
        """Restart the time after which a file may be deleted. Return whether the file exists."""
        ...

    async def size(self, hash: bytes) -> int | None:
        """Return the size of a file in bytes, or None if there is none."""
        ...

    def read(self, hash: bytes, start: int = 0, end: int | None = None) -> AsyncIterator[bytes]:
        """Yield the bytes from `start` to before `end`, or to the last.

        Raises `BlobNotFoundError`.
        """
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
        """Delete the files touched the longest ago until all have at most `max_bytes` bytes.

        The file touched last stays. Return the number of bytes that are left.
        """
        ...

    async def verify_all(self) -> None:
        """Compare every file with its hash. `damaged` has the result."""
        ...

    async def verify_batch(self) -> None:
        """Compare the next files at a limited rate: all within a week, if called each hour."""
        ...

    def damaged(self) -> list[bytes]:
        """Return the hashes of the files that were found damaged, or gone from a bucket, in order.

        The next put of the same bytes replaces a damaged file.
        """
        ...

    async def close(self) -> None:
        """Finish what is running. May be called again."""
        ...

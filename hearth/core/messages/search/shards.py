"""The interface of a partitioned log's search index, and the snapshots of its shards."""

from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Protocol

from msgspec import Struct

from hearth.core.messages.search.index import SearchIndex

FRAME_BYTES = 64 * 1024
"""Blobs are encrypted in small frames, because large buffers cost page faults."""

ReadBlob = Callable[[bytes], AsyncIterator[bytes]]


class ShardSnapshot(Struct, frozen=True):
    """The manifest of an encrypted copy of a shard, from which a partition's next leader starts."""

    cursor: int
    row_checksum: int
    """Identifies the journal row `cursor`, whose number a restored keyspace can reuse."""
    documents: int
    saved_at_ms: int
    salt: bytes
    """Without it, the blobs cannot be decrypted."""
    blobs: list[bytes]


def frame_purpose(salt: bytes, blob: int, frame: int, *, is_last: bool) -> str:
    """Return the encryption purpose that ties a frame to its position in a snapshot."""
    return f"search snapshot {salt.hex()} {blob} {frame} {is_last}"


class ShardFiles(Protocol):
    """One index file per partition. Methods that write raise `StorageFullError`."""

    async def upgrade(self) -> None:
        """Split the single file of an earlier version, if necessary. Call this before any use."""
        ...

    def partitions(self) -> list[int]:
        """Return the partitions that have a file."""
        ...

    def get(self, partition: int) -> SearchIndex:
        """Return a partition's index, whose file is created at its first use."""
        ...

    async def export(
        self, partition: int, write: Callable[[bytes], Awaitable[None]]
    ) -> tuple[int, int]:
        """Write a copy without traces of deleted text. Return its cursor and document count."""
        ...

    async def restore(
        self, partition: int, snapshot: ShardSnapshot, key: bytes, read: ReadBlob
    ) -> None:
        """Replace a file with a snapshot, or change nothing. Raises `BlobNotFoundError`."""
        ...

    async def delete(self, partition: int) -> None:
        """Delete a file, if it exists."""
        ...

    async def close(self) -> None:
        """Finish all writes, then close."""
        ...

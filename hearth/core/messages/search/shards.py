"""The interface of a partitioned log's search index, and the snapshots of its shards."""

from collections.abc import AsyncIterable, Awaitable, Callable
from typing import Protocol

from msgspec import Struct

from hearth.core.messages.search.index import SearchIndex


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

    async def restore(self, partition: int, parts: AsyncIterable[bytes]) -> None:
        """Replace a file with an exported one. A failure changes nothing."""
        ...

    async def delete(self, partition: int) -> None:
        """Delete a file, if it exists."""
        ...

    async def close(self) -> None:
        """Finish all writes, then close."""
        ...

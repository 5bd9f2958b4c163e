"""Interface of the shared cache, which keeps counters and sessions across restarts."""

from collections.abc import AsyncIterator, Sequence
from typing import NamedTuple, Protocol


class CacheEntry(NamedTuple):
    """A value that expires after `ttl_s` seconds. A TTL of 0 deletes the entry."""

    name: bytes
    value: bytes = b""
    ttl_s: float = 0.0


class SharedCache(Protocol):
    """A key-value cache that may lose data at any time. Not safe for concurrent use.

    Every method except `close` can raise `StorageUnavailableError`. The first `put` after a loss
    does.
    """

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        """Store, replace or delete entries. An empty list checks that the cache is writable."""
        ...

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        """Return the value of each name, or None."""
        ...

    def scan(self, group: str) -> AsyncIterator[list[bytes]]:
        """Yield a group's values in batches. Duplicates are possible."""
        ...

    async def pop(self, group: str, name: bytes) -> bytes | None:
        """Return a value and delete it. Return None if there is none."""
        ...

    async def close(self) -> None:
        """Close the connection. Idempotent."""
        ...

"""The port for values that outlive a process for a while: counters and saved sessions."""

from collections.abc import AsyncIterator, Sequence
from typing import NamedTuple, Protocol


class CacheEntry(NamedTuple):
    """A value that expires after `ttl_s` seconds. With 0, the value of this name is deleted."""

    name: bytes
    value: bytes = b""
    ttl_s: float = 0.0


class SharedCache(Protocol):
    """Values by group and name, for one caller at a time. Values can be lost at any moment.

    All methods but `close` can raise `StorageUnavailableError`. After a loss, the next call does.
    """

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        """Store, replace or delete values. Without values, test whether storing is possible."""
        ...

    def scan(self, group: str) -> AsyncIterator[list[bytes]]:
        """Yield all values of a group, some at a time. A value can come twice."""
        ...

    async def pop(self, group: str, name: bytes) -> bytes | None:
        """Return a value and delete it. Return None if there is none."""
        ...

    async def close(self) -> None:
        """Close the connection. May be called again."""
        ...

"""The port for values that outlive a process for a while: counters and saved sessions."""

from collections.abc import AsyncIterator, Sequence
from typing import NamedTuple, Protocol


class Shelved(NamedTuple):
    """A value that expires after `keep_s` seconds. With 0, the value of this name is deleted."""

    name: bytes
    value: bytes = b""
    keep_s: float = 0.0


class Shelf(Protocol):
    """Values by group and name, for one caller at a time. Values can be lost at any moment.

    All methods but `close` can raise `StorageAway`. After a loss, the next call does.
    """

    async def put(self, group: str, values: Sequence[Shelved]) -> None:
        """Store, replace or delete values. Without values, test whether storing is possible."""
        ...

    def pages(self, group: str) -> AsyncIterator[list[bytes]]:
        """Yield all values of a group, some at a time. A value can come twice."""
        ...

    async def take(self, group: str, name: bytes) -> bytes | None:
        """Return a value and delete it. Return None if there is none."""
        ...

    async def close(self) -> None:
        """Close the connection. May be called again."""
        ...

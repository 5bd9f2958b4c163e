"""The port for finished data exports that every node of a cluster can read."""

from collections.abc import AsyncIterator
from typing import Protocol


class Exports(Protocol):
    """Files by the ID of their export. All methods can raise `StorageAway`."""

    async def put(self, id: int, path: str) -> None:
        """Store a file completely, or not at all. Raises OSError."""
        ...

    async def size(self, id: int, /) -> int | None:
        """Return the size of a file in bytes, or None if there is none."""
        ...

    def read(self, id: int, start: int, end: int, /) -> AsyncIterator[bytes]:
        """Yield the bytes from `start` to before `end`. Raises `NoBlob`."""
        ...

    async def ids(self) -> set[int]:
        """Return the IDs of all files."""
        ...

    async def delete(self, id: int) -> None:
        """Delete a file, if there is one."""
        ...

"""An in-memory implementation of `BlobStore`."""

import asyncio
import hashlib
import tempfile
import time
from collections.abc import AsyncIterable, AsyncIterator, Callable
from pathlib import Path

from hearth.core.messages.files.blobs import CHUNK_BYTES, Blob, BlobNotFoundError, BlobTooLargeError
from hearth.core.ports.errors import StorageFullError


class MemoryBlobStore:
    """`BlobStore` without a disk. Only `local_path` writes files, into a temporary folder.

    `full` is for tests: while it is set, `put` raises `StorageFullError`.
    """

    def __init__(self, *, wall: Callable[[], float] = time.time) -> None:
        self.full = False
        self._wall = wall
        self._values: dict[bytes, bytes] = {}
        self._touched: dict[bytes, float] = {}
        self._folder: tempfile.TemporaryDirectory[str] | None = None

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        if self.full:
            raise StorageFullError("free disk is below the reserve")
        data = bytearray()
        async for chunk in chunks:
            data += chunk
            if len(data) > max_bytes:
                raise BlobTooLargeError
        hash = hashlib.sha256(data).digest()
        self._values[under or hash] = bytes(data)
        self._touched[under or hash] = self._wall()
        return Blob(hash, len(data))

    async def touch(self, hash: bytes) -> bool:
        if hash in self._values:
            self._touched[hash] = self._wall()
        return hash in self._values

    async def size(self, hash: bytes) -> int | None:
        value = self._values.get(hash)
        return None if value is None else len(value)

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        value = self._values.get(hash)
        if value is None:
            raise BlobNotFoundError
        wanted = value[start:end]
        for at in range(0, len(wanted), CHUNK_BYTES):
            yield wanted[at : at + CHUNK_BYTES]

    async def local_path(self, hash: bytes) -> str:
        value = self._values.get(hash)
        if value is None:
            raise BlobNotFoundError
        if self._folder is None:
            self._folder = tempfile.TemporaryDirectory()
        file = Path(self._folder.name) / hash.hex()
        await asyncio.to_thread(file.write_bytes, value)
        return str(file)

    async def iter_older_than(self, cutoff: float) -> AsyncIterator[list[bytes]]:
        yield [hash for hash, at in self._touched.items() if at < cutoff]

    async def delete(self, hash: bytes, cutoff: float) -> bool:
        if self._touched.get(hash, cutoff) >= cutoff:
            return False
        del self._values[hash], self._touched[hash]
        return True

    async def trim(self, max_bytes: int) -> int:
        left = sum(map(len, self._values.values()))
        for hash in sorted(self._values, key=self._touched.__getitem__)[:-1]:
            if left > max_bytes:
                left -= len(self._values.pop(hash))
                del self._touched[hash]
        return left

    async def verify_all(self) -> None:
        return None

    async def verify_batch(self) -> None:
        return None

    def written_off(self) -> set[bytes]:
        return set()

    def damaged(self) -> list[bytes]:
        return []

    async def close(self) -> None:
        if self._folder is not None:
            self._folder.cleanup()
            self._folder = None

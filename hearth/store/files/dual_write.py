"""Dual writes while a running server transfers its files between two backends."""

from collections.abc import AsyncIterable, AsyncIterator
from contextlib import suppress
from pathlib import Path

from hearth.core.messages.files.blobs import Blob, BlobNotFoundError, BlobStore
from hearth.core.ports.errors import StorageError, StorageUnavailableError
from hearth.store.transfer.file_state import is_transferring


class DualWriteBlobStore:
    """`BlobStore` on `new` that falls back to `old` until the transfer ends.

    New files go to both, because workers with the previous config read only `old`.
    """

    def __init__(self, new: BlobStore, old: BlobStore, data: Path) -> None:
        self._new, self._old, self._data = new, old, data
        self._ended = False

    def is_transferring(self) -> bool:
        """Return whether the old backend is still in use. Another process may end the transfer."""
        self._ended = self._ended or not is_transferring(self._data)
        return not self._ended

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        blob = await self._new.put(chunks, max_bytes, under=under)
        if self.is_transferring():
            with suppress(
                StorageError, BlobNotFoundError, OSError
            ):  # A full disk may be the very reason for the transfer.
                await self._old.put(self._new.read(blob.hash), max_bytes, under=under)
        return blob

    async def touch(self, hash: bytes) -> bool:
        moving = self.is_transferring()
        return await self._new.touch(hash) or (moving and await self._old.touch(hash))

    async def size(self, hash: bytes) -> int | None:
        return await (await self._locate(hash)).size(hash)

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        async for chunk in (await self._locate(hash)).read(hash, start, end):
            yield chunk

    async def local_path(self, hash: bytes) -> str:
        return await (await self._locate(hash)).local_path(hash)

    def iter_older_than(self, cutoff: float) -> AsyncIterator[list[bytes]]:
        return self._new.iter_older_than(cutoff)

    async def delete(self, hash: bytes, cutoff: float) -> bool:
        return await self._new.delete(hash, cutoff)

    async def trim(self, max_bytes: int) -> int:
        return await self._new.trim(max_bytes)

    async def verify_all(self) -> None:
        if not self.is_transferring():  # Files not yet copied would be reported as missing.
            await self._new.verify_all()

    async def verify_batch(self) -> None:
        if not self.is_transferring():
            await self._new.verify_batch()

    def written_off(self) -> set[bytes]:
        return self._new.written_off()

    def damaged(self) -> list[bytes]:
        return self._new.damaged()

    async def close(self) -> None:
        await self._new.close()
        await self._old.close()

    async def _locate(self, hash: bytes) -> BlobStore:
        """Return the backend to read a file from."""
        if not self.is_transferring():
            return self._new
        try:
            return self._old if await self._new.size(hash) is None else self._new
        except StorageUnavailableError:
            if await self._old.size(hash) is None:
                raise
            return self._old

"""Files in two places, while a running server moves from one to the other."""

from collections.abc import AsyncIterable, AsyncIterator
from contextlib import suppress
from pathlib import Path

from hearth.core.ports.blobs import Blob, Blobs, NoBlob
from hearth.core.ports.failures import StorageAway, StorageFull
from hearth.store.file_move import is_moving


class MovingBlobs:
    """`Blobs` in `new`. Until the move of the data directory has ended, `old` fills the gaps.

    New files go to both places, because workers with the earlier settings read only `old`.
    """

    def __init__(self, new: Blobs, old: Blobs, data: Path) -> None:
        self._new, self._old, self._data = new, old, data
        self._ended = False

    def is_moving(self) -> bool:
        """Return whether the old place still counts. Another process may end the move."""
        self._ended = self._ended or not is_moving(self._data)
        return not self._ended

    async def put(
        self, chunks: AsyncIterable[bytes], most: int, *, under: bytes | None = None
    ) -> Blob:
        blob = await self._new.put(chunks, most, under=under)
        if self.is_moving():
            with suppress(StorageFull, NoBlob, OSError):  # A full disk is a reason to move.
                await self._old.put(self._new.read(blob.hash), most, under=under)
        return blob

    async def touch(self, hash: bytes) -> bool:
        moving = self.is_moving()
        return await self._new.touch(hash) or (moving and await self._old.touch(hash))

    async def size(self, hash: bytes) -> int | None:
        return await (await self._having(hash)).size(hash)

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        async for piece in (await self._having(hash)).read(hash, start, end):
            yield piece

    async def file(self, hash: bytes) -> str:
        return await (await self._having(hash)).file(hash)

    def older(self, than: float) -> AsyncIterator[list[bytes]]:
        return self._new.older(than)

    async def delete(self, hash: bytes, than: float) -> bool:
        return await self._new.delete(hash, than)

    async def trim(self, most: int) -> int:
        return await self._new.trim(most)

    async def compare(self) -> None:
        if not self.is_moving():  # Files that are on their way would count as gone.
            await self._new.compare()

    async def compare_some(self) -> None:
        if not self.is_moving():
            await self._new.compare_some()

    def damaged(self) -> list[bytes]:
        return self._new.damaged()

    async def close(self) -> None:
        await self._new.close()
        await self._old.close()

    async def _having(self, hash: bytes) -> Blobs:
        """Return the place to read a file from."""
        if not self.is_moving():
            return self._new
        try:
            return self._old if await self._new.size(hash) is None else self._new
        except StorageAway:
            if await self._old.size(hash) is None:
                raise
            return self._old

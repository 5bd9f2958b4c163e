"""An image store and sample images."""

import zlib
from pathlib import Path

from hearth.store.files.disk import DiskBlobStore
from hearth.store.images.pool import ImagePool
from tests.support.contract.blobs import FakeWallClock, pieces


class Rig:
    """A pool of image processes with blobs on disk."""

    def __init__(self, path: Path) -> None:
        self.blobs = DiskBlobStore(path / "blobs", wall=FakeWallClock())
        self.cache = DiskBlobStore(path / "cache", wall=FakeWallClock())
        self.drafts = path / "drafts"
        self.pool = ImagePool(self.blobs, self.cache, self.drafts)

    @property
    def idle_workers(self):
        return self.pool._workers._idle

    async def clean(self, data: bytes):
        return await self.pool.store_image(pieces(data), len(data))


def png(width: int, height: int, rows: bytes) -> bytes:
    def chunk(name: bytes, data: bytes) -> bytes:
        return len(data).to_bytes(4) + name + data + zlib.crc32(name + data).to_bytes(4)

    head = width.to_bytes(4) + height.to_bytes(4) + bytes((8, 0, 0, 0, 0))
    parts = chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b"")
    return b"\x89PNG\r\n\x1a\n" + parts

"""Blob stores and their contents."""

import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from hearth.config import Config, ServerConfig, StorageConfig
from hearth.core.messages.files.blobs import BlobStore
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.disk import DiskBlobStore
from hearth.store.files.s3 import S3BlobStore

MANY = 1 << 40


class FakeWallClock:
    """A clock that a test moves. It begins at the real time, which an S3 server tells."""

    def __init__(self) -> None:
        self.seconds = time.time()

    def __call__(self) -> float:
        return self.seconds


def in_bucket(
    bucket: S3Bucket, path: Path, wall: FakeWallClock, cache_bytes: int = MANY
) -> S3BlobStore:
    """Return the files of a bucket that nothing refers to."""

    async def held(after: bytes, limit: int) -> list[bytes]:
        return []

    async def may_delete() -> bool:
        return True

    recent = DiskBlobStore(path / "recent", wall=wall)
    extra: dict[str, Any] = {"wall": wall, "may_delete": may_delete, "cache_bytes": cache_bytes}
    return S3BlobStore(bucket, recent, path, held, **extra)


async def pieces(*parts: bytes) -> AsyncIterator[bytes]:
    for part in parts:
        yield part


async def put(blobs: BlobStore, data: bytes) -> bytes:
    return (await blobs.put(pieces(data), MANY)).hash


async def read(blobs: BlobStore, hash: bytes, *span: int) -> bytes:
    return b"".join([piece async for piece in blobs.read(hash, *span)])


def access(provider):
    return {"s3_endpoint": provider.place.endpoint, "s3_key_id": "id", "s3_secret": "hush"}


def config_of(provider, data):
    return Config(
        server=ServerConfig(data=data),
        storage=StorageConfig(files="s3://files", **access(provider)),
    )

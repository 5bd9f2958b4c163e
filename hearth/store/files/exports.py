"""Data exports in a bucket, as `exports/ID`. They are encrypted because they contain messages."""

import asyncio
import math
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from hearth.core.encryption import keyed_hash
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.store.files.bucket import S3Bucket

EXPORTS_PREFIX = "exports"

PART_BYTES = 1 << 20
"""Plaintext bytes per part. A stored part is a nonce, the ciphertext and a tag."""

_NONCE_BYTES = 12
_OVERHEAD_BYTES = _NONCE_BYTES + 16
_STORED_BYTES = PART_BYTES + _OVERHEAD_BYTES


class S3ExportStore:
    """Implements the `ExportFileStore` port.

    `may_delete` says whether this data may delete in the bucket.
    """

    def __init__(
        self, bucket: S3Bucket, key: bytes, may_delete: Callable[[], Awaitable[bool]]
    ) -> None:
        self._bucket, self._key, self._may_delete = bucket, key, may_delete

    async def put(self, id: int, path: str) -> None:
        with await asyncio.to_thread(Path(path).open, "rb") as file:
            size = os.fstat(file.fileno()).st_size
            count = math.ceil(size / PART_BYTES)

            def seal(n: int) -> bytes:
                nonce = os.urandom(_NONCE_BYTES)
                return nonce + self._cipher(id, size, n).encrypt(nonce, file.read(PART_BYTES), None)

            parts = (await asyncio.to_thread(seal, n) for n in range(count))
            await self._bucket.put(f"{EXPORTS_PREFIX}/{id}", parts, size + count * _OVERHEAD_BYTES)

    async def size(self, id: int) -> int | None:
        item = await self._bucket.head(f"{EXPORTS_PREFIX}/{id}")
        return (
            None
            if item is None
            else item.size - math.ceil(item.size / _STORED_BYTES) * _OVERHEAD_BYTES
        )

    async def read(self, id: int, start: int, end: int) -> AsyncIterator[bytes]:
        size = await self.size(id)
        if size is None:
            raise BlobNotFoundError
        for offset in range(start - start % PART_BYTES, end, PART_BYTES):
            n, length = offset // PART_BYTES, min(PART_BYTES, size - offset) + _OVERHEAD_BYTES
            first, cipher = n * _STORED_BYTES, self._cipher(id, size, n)
            try:
                part = await self._bucket.read(f"{EXPORTS_PREFIX}/{id}", first, first + length)
                plain = cipher.decrypt(part[:_NONCE_BYTES], part[_NONCE_BYTES:], None)
            except (FileNotFoundError, InvalidTag):
                raise BlobNotFoundError from None
            yield plain[max(0, start - offset) : end - offset]

    async def ids(self) -> set[int]:
        keys = [item.key async for page in self._bucket.pages(EXPORTS_PREFIX) for item in page]
        return {int(name) for key in keys if (name := key.partition("/")[2]).isdecimal()}

    async def delete(self, id: int) -> None:
        if await self._may_delete():
            await self._bucket.delete(f"{EXPORTS_PREFIX}/{id}")

    def _cipher(self, id: int, size: int, n: int) -> ChaCha20Poly1305:
        """Return the cipher for part `n`. Reordered or truncated parts fail to decrypt."""
        return ChaCha20Poly1305(keyed_hash(self._key, "export", f"{id} {size} {n}".encode()))

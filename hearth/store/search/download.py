"""Downloads and decrypts a shard's snapshot, in the leader or in a subprocess."""

import asyncio
import logging
import os
import sys
from collections.abc import AsyncIterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
from msgspec import Struct

from hearth.core.encryption import unseal
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.search.shards import FRAME_BYTES, ReadBlob, ShardSnapshot, frame_purpose
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.util import child_process
from hearth.util.parent_process import init_child

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket

logger = logging.getLogger(__name__)

_WRITE_BYTES = 1 << 20


class Download(Struct, frozen=True):
    """A snapshot, the server's secret key, and the file to write."""

    snapshot: ShardSnapshot
    key: bytes
    path: str
    reserve_bytes: int

    async def run(self, read: ReadBlob) -> None:
        """Write the file durably. Raises `BlobNotFoundError` and `StorageError`."""
        path, batch = Path(self.path), bytearray()
        with await asyncio.to_thread(path.open, "wb") as file:
            async for frame in self._frames(read):
                batch += frame
                if len(batch) >= _WRITE_BYTES:
                    if free_bytes(path) < (needed := len(batch) + self.reserve_bytes):
                        raise disk_full_error(path, needed)
                    await asyncio.to_thread(file.write, batch)
                    batch.clear()
            await asyncio.to_thread(file.write, batch)
            file.flush()
            await asyncio.to_thread(os.fsync, file.fileno())

    async def run_in_subprocess(self, bucket: "S3Bucket") -> bool:
        """Write the file without using the leader's core, and return whether that worked."""
        bucket.require_available("read")
        with suppress(OSError):
            process = await child_process.start_module(__name__)
            try:
                await process.communicate(msgspec.msgpack.encode((self, bucket.location)))
            finally:
                await child_process.stop(process)
            if process.returncode == 0:
                return True
        logger.info("falling back to an in-process download of a search snapshot")
        return False

    async def _frames(self, read: ReadBlob) -> AsyncIterator[bytes]:
        for blob, hash in enumerate(self.snapshot.blobs):
            pending, frame = b"", 0
            async for chunk in read(hash):
                pending += chunk
                while len(pending) > FRAME_BYTES:
                    yield self._decrypt(pending[:FRAME_BYTES], blob, frame, is_last=False)
                    pending, frame = pending[FRAME_BYTES:], frame + 1
            yield self._decrypt(pending, blob, frame, is_last=True)

    def _decrypt(self, sealed: bytes, blob: int, frame: int, *, is_last: bool) -> bytes:
        purpose = frame_purpose(self.snapshot.salt, blob, frame, is_last=is_last)
        if (plaintext := unseal(self.key, purpose, sealed)) is None:
            raise BlobNotFoundError
        return plaintext


def main() -> None:
    """Run the download that arrives on stdin. The leader repeats a failed one."""
    from hearth.store.files.bucket import S3Bucket, blob_key

    async def read(hash: bytes) -> AsyncIterator[bytes]:
        content = await bucket.get(blob_key(hash.hex())) or b""
        for start in range(0, len(content), FRAME_BYTES):
            yield content[start : start + FRAME_BYTES]

    init_child()
    logging.disable()
    with suppress(Exception):
        request = sys.stdin.buffer.read()
        download, location = msgspec.msgpack.decode(request, type=tuple[Download, BucketLocation])
        bucket = S3Bucket(location)
        asyncio.run(download.run(read))
        return
    sys.exit(1)


if __name__ == "__main__":
    main()

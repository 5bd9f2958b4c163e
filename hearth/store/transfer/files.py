"""Copies a server's files between disk and bucket, and verifies them.

The copy is resumable and can run while the server is up. `copied.json` in the data directory
records which of the 256 prefixes are complete.
"""

import asyncio
import hashlib
import os
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Protocol

import msgspec
from msgspec import Struct

from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.ports.errors import StorageUnavailableError
from hearth.store.files.bucket import UNAVAILABLE_REASON, BucketListing, S3Bucket, blob_key
from hearth.store.files.disk import DiskBlobStore
from hearth.store.files.s3 import READ_BYTES, verify_chunks
from hearth.store.files.scrub import HASH_PREFIXES
from hearth.store.filesystem import read_or_empty
from hearth.store.retry import Retrier

STATE_FILE = "copied.json"

CONCURRENCY = 4

MAX_ATTEMPTS = 3
"""Attempts for a file whose copy fails verification."""


class TransferEndpoint(Protocol):
    """The source or target of a copy. Files are named by their hex hash."""

    async def sizes(self, folder: str) -> dict[str, int]:
        """Return the size of each file under a prefix such as `ab`."""
        ...

    def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        """Yield a file. Raises `BlobNotFoundError`."""
        ...

    async def write(self, name: str, size: int, chunks: AsyncIterator[bytes]) -> None:
        """Store a file durably, or nothing if `chunks` raises an error."""
        ...


class DiskEndpoint:
    """Files in `path`, which a server may be using. Only writing needs exclusive access."""

    def __init__(self, path: Path, store: DiskBlobStore | None = None) -> None:
        self._path = path
        self._store = store

    async def sizes(self, folder: str) -> dict[str, int]:
        return await asyncio.to_thread(self._sizes, folder)

    def _sizes(self, folder: str) -> dict[str, int]:
        sizes: dict[str, int] = {}
        for file in (self._path / folder).glob("*/*"):
            with suppress(FileNotFoundError):
                sizes[file.name] = file.stat().st_size
        return sizes

    async def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        try:
            file = os.open(self._path / name[:2] / name[2:4] / name, os.O_RDONLY | os.O_CLOEXEC)
        except FileNotFoundError:
            raise BlobNotFoundError from None
        try:
            offset = 0
            while chunk := await asyncio.to_thread(os.pread, file, READ_BYTES, offset):
                offset += len(chunk)
                yield chunk
        finally:
            os.close(file)

    async def write(self, name: str, size: int, chunks: AsyncIterator[bytes]) -> None:
        assert self._store is not None
        # A file that is there already would be kept, although it may be damaged.
        await self._store.delete(bytes.fromhex(name), float("inf"))
        await self._store.put(chunks, 1 << 60)


class S3Endpoint:
    """Files in a bucket."""

    def __init__(self, bucket: S3Bucket) -> None:
        self._bucket = bucket
        self._listing = BucketListing(bucket)

    async def sizes(self, folder: str) -> dict[str, int]:
        return await asyncio.to_thread(self._listing.sizes, folder)

    async def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        for offset in range(0, size, READ_BYTES):
            try:
                yield await self._bucket.read(
                    blob_key(name), offset, min(offset + READ_BYTES, size)
                )
            except FileNotFoundError:
                raise BlobNotFoundError from None

    async def write(self, name: str, size: int, chunks: AsyncIterator[bytes]) -> None:
        await self._bucket.put(blob_key(name), chunks, size)


class FileCopyResult(Struct):
    """The result of a copy. `damaged` files fail their checksum at the source."""

    files: int = 0
    bytes: int = 0
    new: int = 0
    damaged: list[str] = []


class FileCopyState(Struct):
    """Contents of `copied.json`: the prefixes fully verified on the backend `to`."""

    to: str
    folders: set[str] = set()


class ChecksumMismatchError(Exception):
    """A file does not match its hash."""


async def copy_files(
    source: TransferEndpoint,
    target: TransferEndpoint,
    to: str,
    data: Path,
    on_progress: Callable[[int, FileCopyResult], None],
    *,
    retry: bool = True,
) -> FileCopyResult:
    """Copy what the target lacks, and read every copy back to compare it with its hash.

    `to` names the target. `on_progress` is called after each folder with the number of folders.
    Raises `StorageError`, and `StorageUnavailableError` if a bucket does not respond or a copy
    is damaged.
    """
    state = _load_state(data, to)
    result = FileCopyResult()
    # A response from one side does not prove that the other's address is right.
    retrier, source_retrier = Retrier(enabled=retry), Retrier(enabled=retry)
    semaphore = asyncio.Semaphore(CONCURRENCY)

    async def copy_file(name: str, size: int, target_size: int | None) -> None:
        async with semaphore:
            # If the sizes differ, the damaged file can be that of the source.
            if target_size is not None and await _is_intact(target, name, target_size):
                size = target_size
            else:
                for _ in range(MAX_ATTEMPTS):
                    chunks = verify_chunks(source.read(name, size), name, ChecksumMismatchError())
                    await target.write(name, size, chunks)
                    if await _is_intact(target, name, size):
                        break
                else:
                    # The source has the only intact copy, so the transfer must not finish.
                    state.folders.discard(name[:2])
                    _save_state(data, state)
                    text = f"The copy of file {name} in {to} is damaged. Check that backend."
                    raise StorageUnavailableError(text, UNAVAILABLE_REASON, 1.0)
                result.new += 1
            result.files += 1
            result.bytes += size

    async def try_copy_file(name: str, size: int, target_size: int | None) -> None:
        try:
            await retrier.run(partial(copy_file, name, size, target_size))
        except ChecksumMismatchError:
            result.damaged.append(name)
        except BlobNotFoundError:  # The server has deleted the file in the meantime.
            return

    for number, folder in enumerate(HASH_PREFIXES):
        source_sizes = await source_retrier.run(partial(source.sizes, folder))
        existing = await retrier.run(partial(target.sizes, folder))
        try:
            async with asyncio.TaskGroup() as group:
                for name, size in sorted(source_sizes.items()):
                    if existing.get(name) == size and folder in state.folders:
                        result.files += 1
                        result.bytes += size
                    else:
                        group.create_task(try_copy_file(name, size, existing.get(name)))
        except BaseExceptionGroup as errors:
            raise errors.exceptions[0] from None
        state.folders.add(folder)
        _save_state(data, state)
        on_progress(number + 1, result)
    return result


def reset_copy_state(data: Path) -> None:
    """Make the next copy verify every file again."""
    (data / STATE_FILE).unlink(missing_ok=True)


def _save_state(data: Path, state: FileCopyState) -> None:
    (data / STATE_FILE).write_bytes(msgspec.json.encode(state, order="sorted"))


def _load_state(data: Path, to: str) -> FileCopyState:
    with suppress(ValueError):
        state = msgspec.json.decode(read_or_empty(data / STATE_FILE), type=FileCopyState)
        if state.to == to:
            return state
    return FileCopyState(to)


async def _is_intact(endpoint: TransferEndpoint, name: str, size: int) -> bool:
    digest = hashlib.sha256()
    try:
        async for chunk in endpoint.read(name, size):
            digest.update(chunk)
    except BlobNotFoundError:
        return False
    return digest.hexdigest() == name

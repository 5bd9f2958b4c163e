"""Blob storage on the local disk, laid out as `ab/cd/<hash>`.

Files are written to `tmp` and then renamed. The mtime records the last put or touch. Startup
deletes anything that a crash left in `tmp`.
"""

import asyncio
import fcntl
import hashlib
import os
import secrets
import threading
from collections.abc import AsyncIterable, AsyncIterator, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TypeVar

from hearth.core.messages.files.blobs import CHUNK_BYTES, Blob, BlobNotFoundError, BlobTooLargeError
from hearth.store.files.marker import is_marked, missing_disk_error
from hearth.store.files.scrub import (
    HASH_PREFIXES,
    ListReferenced,
    Scrubber,
    ScrubStoppedError,
    find_referenced,
)
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, require_file_space
from hearth.util.atomic_write import fsync_dir

T = TypeVar("T")

WRITE_BUFFER_BYTES = 256 * 1024

THREADS = 4

SCRUB_BATCH_SIZE = 2
"""Prefixes scrubbed per hour. A pass over all 256 takes 5.3 days."""


class DiskBlobStore:
    """`BlobStore` under `path`.

    Several workers may write there, each with its own `temp_dir`. `put` raises `StorageFullError`
    well before the free space falls to `reserve_bytes`, where messages stop. With
    `list_referenced`, scrubs find missing files too. With `needs_marker`, nothing is stored or
    scrubbed while the marker is missing.
    """

    def __init__(
        self,
        path: Path,
        *,
        wall: Callable[[], float],
        reserve_bytes: int = 0,
        temp_dir: str = "tmp",
        list_referenced: ListReferenced | None = None,
        needs_marker: bool = False,
    ) -> None:
        self._needs_marker = needs_marker
        self._list_referenced = list_referenced
        self._path = path
        self._wall = wall
        self._reserve_bytes = reserve_bytes
        self._temp_dir = path / temp_dir
        self._temp_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._lock = _DirectoryLock(path)
        """Guards create, touch and delete, so that a file in use is never deleted."""
        self.scrubber = Scrubber(path, wall)
        self._threads = ThreadPoolExecutor(THREADS, thread_name_prefix="blobs")
        path.chmod(0o700)
        for leftover in self._temp_dir.iterdir():
            leftover.unlink()

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        temp_file = await self._run(self._create_temp_file)
        try:
            buffer, size = bytearray(), 0
            async for chunk in chunks:
                size += len(chunk)
                if size > max_bytes:
                    raise BlobTooLargeError
                buffer += chunk
                if len(buffer) >= WRITE_BUFFER_BYTES:
                    await self._run(partial(temp_file.write, bytes(buffer)))
                    buffer.clear()
            await self._run(partial(temp_file.write, bytes(buffer)))
            return await self._run(partial(self._commit, temp_file, under))
        except BaseException:
            # Not awaited: a canceled caller must not block. The temp file has its own lock.
            self._submit(temp_file.discard)
            raise

    async def touch(self, hash: bytes) -> bool:
        return await self._run(partial(self._touch, self._blob_path(hash)))

    async def size(self, hash: bytes) -> int | None:
        return await self._run(partial(_size, self._blob_path(hash)))

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        # An open file stays readable even if it is deleted.
        try:
            file = await self._run(
                partial(os.open, self._blob_path(hash), os.O_RDONLY | os.O_CLOEXEC)
            )
        except FileNotFoundError:
            raise BlobNotFoundError from None
        try:
            offset = start
            while end is None or offset < end:
                length = CHUNK_BYTES if end is None else min(CHUNK_BYTES, end - offset)
                chunk = await self._run(partial(os.pread, file, length, offset))
                if not chunk:
                    return
                offset += len(chunk)
                yield chunk
        finally:
            # In a thread, after a read that a canceled caller may have left running.
            self._submit(partial(os.close, file))

    async def local_path(self, hash: bytes) -> str:
        path = self._blob_path(hash)
        if await self._run(partial(_size, path)) is None:
            raise BlobNotFoundError
        return str(path)

    async def iter_older_than(self, cutoff: float) -> AsyncIterator[list[bytes]]:
        for name in [f"{i:02x}" for i in range(256)]:
            hashes = await self._run(partial(self._older, self._path / name, cutoff))
            if hashes:
                yield hashes

    async def delete(self, hash: bytes, cutoff: float) -> bool:
        return await self._run(partial(self._delete, self._blob_path(hash), cutoff))

    async def trim(self, max_bytes: int) -> int:
        return await self._run(partial(self._trim, max_bytes))

    async def verify_all(self) -> None:
        await asyncio.to_thread(self._require_disk)
        for folder in HASH_PREFIXES:
            await self._find_missing(folder)
            await asyncio.to_thread(self.scrubber.scrub, folder)

    async def verify_batch(self) -> None:
        if await asyncio.to_thread(self.is_disk_missing):
            return
        with suppress(ScrubStoppedError):
            for folder in self.scrubber.oldest(SCRUB_BATCH_SIZE):
                await self._find_missing(folder)
                await asyncio.to_thread(self.scrubber.scrub_throttled, folder)

    async def _find_missing(self, folder: str) -> None:
        referenced: set[str] = set()
        if self._list_referenced is not None:
            referenced = await find_referenced(self._list_referenced, folder)
        files = await asyncio.to_thread(self.scrubber.list_files, folder)
        self.scrubber.record_missing(folder, referenced, {file.name for file in files})

    def written_off(self) -> set[bytes]:
        return {bytes.fromhex(name) for name in self.scrubber.written_off()}

    def damaged(self) -> list[bytes]:
        return [bytes.fromhex(name) for name in self.scrubber.damaged()]

    async def close(self) -> None:
        self.scrubber.stop()
        await asyncio.to_thread(self._threads.shutdown)

    # Called in threads

    async def _run(self, work: Callable[[], T]) -> T:
        try:
            return await asyncio.get_running_loop().run_in_executor(self._threads, work)
        except OSError as error:
            if error.errno in NO_SPACE_ERRNOS:
                raise disk_full_error(self._path) from error
            raise

    def _submit(self, work: Callable[[], None]) -> None:
        try:
            self._threads.submit(work)
        except RuntimeError:  # closed already
            work()

    def is_disk_missing(self) -> bool:
        """Return whether the directory has lost its marker."""
        return self._needs_marker and not is_marked(self._path)

    def _require_disk(self) -> None:
        if self.is_disk_missing():
            raise missing_disk_error(self._path)

    def _create_temp_file(self) -> "_TempFile":
        self._require_disk()
        self._require_space(0)
        return _TempFile(self._temp_dir / secrets.token_hex(16), self._require_space)

    def _require_space(self, count: int) -> None:
        require_file_space(self._path, self._reserve_bytes, count)

    def _commit(self, temp_file: "_TempFile", under: bytes | None) -> Blob:
        """Fsync, then rename, so that the file appears atomically."""
        blob = temp_file.finish()
        self._require_disk()
        path = self._blob_path(under or blob.hash)
        with self._lock:
            damaged = self.scrubber.is_damaged(path.name)
            if not damaged and self._touch_locked(path):
                temp_file.discard()
                return blob
            for folder in (path.parent.parent, path.parent):
                with suppress(FileExistsError):
                    folder.mkdir(mode=0o700)
                    fsync_dir(folder.parent)
            temp_file.move(path)
            self._update_mtime(path)
            fsync_dir(path.parent)
            if damaged:
                self.scrubber.record(path.name, damaged=False)
        return blob

    def _touch(self, path: Path) -> bool:
        with self._lock:
            return self._touch_locked(path)

    def _touch_locked(self, path: Path) -> bool:
        try:
            self._update_mtime(path)
        except FileNotFoundError:
            return False
        return True

    def _update_mtime(self, path: Path) -> None:
        now = self._wall()
        os.utime(path, (now, now))

    def _delete(self, path: Path, than: float) -> bool:
        with self._lock:
            try:
                if path.stat().st_mtime >= than:
                    return False
                path.unlink()
            except FileNotFoundError:
                return False
            self.scrubber.record(path.name, damaged=False)
            return True

    def _older(self, folder: Path, than: float) -> list[bytes]:
        hashes: list[bytes] = []
        with suppress(FileNotFoundError):
            for inner in folder.iterdir():
                for file in inner.iterdir():
                    with suppress(FileNotFoundError, ValueError):
                        if file.stat().st_mtime < than:
                            hashes.append(bytes.fromhex(file.name))
        return hashes

    def _trim(self, max_bytes: int) -> int:
        entries: list[tuple[float, int, Path]] = []
        for file in self._path.glob("[0-9a-f][0-9a-f]/*/*"):
            with suppress(FileNotFoundError):
                status = file.stat()
                entries.append((status.st_mtime, status.st_size, file))
        entries.sort()
        total = sum(size for _, size, _ in entries)
        for touched, size, file in entries[:-1]:
            if total <= max_bytes:
                break
            with self._lock, suppress(FileNotFoundError):
                if file.stat().st_mtime == touched:
                    file.unlink()
                    total -= size
        return total

    def _blob_path(self, hash: bytes) -> Path:
        name = hash.hex()
        return self._path / name[:2] / name[2:4] / name


class _DirectoryLock:
    """A directory lock shared by all threads and workers."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._threads = threading.Lock()
        self._directory = 0

    def __enter__(self) -> None:
        self._threads.acquire()
        try:
            self._directory = os.open(self._path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
            fcntl.flock(self._directory, fcntl.LOCK_EX)
        except OSError:
            self._threads.release()
            raise

    def __exit__(self, *error: object) -> None:
        os.close(self._directory)  # This also releases the lock.
        self._threads.release()


class _TempFile:
    """A file that is being written. Another thread may call `discard` at any time."""

    def __init__(self, path: Path, check_space: Callable[[int], None]) -> None:
        self._path = path
        self._check_space = check_space
        self._hash = hashlib.sha256()
        self._size = 0
        self._lock = threading.Lock()
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        self._file: int | None = os.open(path, flags, 0o600)

    def write(self, data: bytes) -> None:
        """Append `data`."""
        with self._lock:
            if self._file is None:
                return
            self._check_space(len(data))
            self._hash.update(data)
            self._size += len(data)
            view = memoryview(data)
            while view:
                view = view[os.write(self._file, view) :]

    def finish(self) -> Blob:
        """Flush and close the file. Return its hash and size."""
        with self._lock:
            assert self._file is not None
            os.fsync(self._file)
            os.close(self._file)
            self._file = None
            return Blob(self._hash.digest(), self._size)

    def move(self, path: Path) -> None:
        """Move the file to its final path."""
        self._path.rename(path)

    def discard(self) -> None:
        """Delete the file."""
        with self._lock:
            if self._file is not None:
                os.close(self._file)
                self._file = None
            self._path.unlink(missing_ok=True)


def _size(path: Path) -> int | None:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return None

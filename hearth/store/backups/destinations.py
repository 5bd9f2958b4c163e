"""The backup destination interface, and its directory and S3 implementations."""

import asyncio
import errno
import os
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Generator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Protocol, TypeVar

from hearth.store.backups.errors import RepositoryError
from hearth.store.files.bucket import BucketError, S3Bucket
from hearth.store.filesystem import CHUNK_BYTES, FileCopier, read_chunks
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, free_bytes
from hearth.store.retry import Retrier
from hearth.util.atomic_write import fsync_dir

T = TypeVar("T")


class BackupDestination(Protocol):
    """Keeps objects by keys such as `files/ab/cd.age`. All methods can raise `RepositoryError`."""

    name: str

    def require_space(self, count: int) -> None:
        """Raise `StorageFullError` if the destination is known to have no room for `count` more
        bytes.
        """
        ...

    async def put(self, key: str, source: Path) -> None:
        """Store a file atomically and durably, replacing any existing object."""
        ...

    async def get(self, key: str, target: Path) -> bool:
        """Write an object into the new file `target`. Return whether one could be read."""
        ...

    async def sizes(self, folder: str) -> dict[str, int]:
        """Return the size of each object in `folder` and in the folders within it, by key."""
        ...

    async def delete(self, key: str) -> None:
        """Delete an object, if there is one."""
        ...


def temp_key(key: str) -> str:
    """Return the key that an object has while it is written."""
    return f"{key}.{secrets.token_hex(4)}.part"


class LocalDestination:
    """A local directory. `reserve_bytes` stay free on its disk."""

    def __init__(self, folder: Path, reserve_bytes: int = 0) -> None:
        self.name = str(folder)
        self._folder = folder
        self._reserve_bytes = reserve_bytes

    def require_space(self, count: int) -> None:
        if free_bytes(self._folder) < count + self._reserve_bytes:
            raise disk_full_error(self._folder, count + self._reserve_bytes)

    async def put(self, key: str, source: Path) -> None:
        with self._translate_errors():
            await asyncio.to_thread(self._put, key, source)

    async def get(self, key: str, target: Path) -> bool:
        with self._translate_errors():
            if not (self._folder / key).exists():
                return False
        try:
            await asyncio.to_thread(FileCopier(target.parent).copy, self._folder / key, target)
        except OSError as error:
            if error.errno not in (errno.EIO, errno.ENOENT):
                raise
            return False  # One bad sector must not keep the other files from being restored.
        return True

    async def sizes(self, folder: str) -> dict[str, int]:
        with self._translate_errors():
            return await asyncio.to_thread(self._sizes, folder, recurse=True)

    async def delete(self, key: str) -> None:
        with self._translate_errors():
            await asyncio.to_thread((self._folder / key).unlink, missing_ok=True)

    def _put(self, key: str, source: Path) -> None:
        temp_path = self._folder / temp_key(key)
        _make_dirs(temp_path.parent)
        try:
            FileCopier(temp_path.parent, reserve_bytes=self._reserve_bytes).copy(source, temp_path)
            with temp_path.open("rb+") as file:
                os.fsync(file.fileno())
            temp_path.replace(self._folder / key)
        except BaseException:
            temp_path.unlink(missing_ok=True)
            raise
        _flush(temp_path.parent)

    def _sizes(self, folder: str, *, recurse: bool) -> dict[str, int]:
        sizes: dict[str, int] = {}
        with suppress(FileNotFoundError), os.scandir(self._folder / folder) as entries:
            for entry in entries:
                key = f"{folder}/{entry.name}"
                if not entry.is_dir():
                    with suppress(FileNotFoundError):  # Deleted in the meantime.
                        sizes[key] = entry.stat().st_size
                elif recurse:
                    sizes |= self._sizes(key, recurse=False)
        return sizes

    @contextmanager
    def _translate_errors(self) -> Generator[None]:
        try:
            yield
        except OSError as error:
            remedy = "Check the disk, and that the server's user can write to the folder."
            if error.errno == errno.EROFS:
                remedy = "Mount it read-write. Under systemd, add it to ReadWritePaths."
            elif error.errno in NO_SPACE_ERRNOS:
                remedy = "Free up space there, or keep fewer backups."
            raise RepositoryError(
                f"{self.name} cannot be used: {error.strerror}.", remedy
            ) from error


def _make_dirs(folder: Path) -> None:
    """Create a folder and its parents durably, readable by their owner only."""
    if not folder.is_dir():
        _make_dirs(folder.parent)
        folder.mkdir(mode=0o700, exist_ok=True)
        _flush(folder.parent)


def _flush(folder: Path) -> None:
    try:
        fsync_dir(folder)
    except OSError as error:
        if error.errno != errno.EINVAL:  # Some network shares cannot fsync a directory.
            raise


class BucketDestination:
    """An S3 bucket. `section` names the config section with its credentials."""

    def __init__(self, bucket: S3Bucket, retrier: Retrier, section: str = "backups") -> None:
        self.name = bucket.location.name
        self.bucket = bucket
        self._retrier = retrier
        self._section = section

    def require_space(self, count: int) -> None:
        """Do nothing: buckets do not report free space."""

    async def put(self, key: str, source: Path) -> None:
        async def chunks() -> AsyncIterator[bytes]:
            for chunk in read_chunks(source):
                yield chunk

        size = (await asyncio.to_thread(source.stat)).st_size
        await self._request(lambda: self.bucket.put(key, chunks(), size))

    async def get(self, key: str, target: Path) -> bool:
        try:
            size = await self._request(partial(self._size, key))
        except FileNotFoundError:
            return False
        with target.open("xb") as file:
            for offset in range(0, size, CHUNK_BYTES):
                read = partial(self.bucket.read, key, offset, min(offset + CHUNK_BYTES, size))
                try:
                    file.write(await self._request(read))
                except FileNotFoundError:
                    return False
        return True

    async def sizes(self, folder: str) -> dict[str, int]:
        async def listed() -> dict[str, int]:
            pages = self.bucket.pages(folder)
            return {item.key: item.size async for page in pages for item in page}

        return await self._request(listed)

    async def delete(self, key: str) -> None:
        await self._request(partial(self.bucket.delete, key))

    async def _size(self, key: str) -> int:
        """Return the size of an object. Raises FileNotFoundError."""
        item = await self.bucket.head(key)
        if item is None:
            # Only the body of a 404 tells a missing object from a missing bucket or a proxy's page.
            await self.bucket.read(key, 0, 1)
            item = await self.bucket.head(key)
        if item is None:
            raise FileNotFoundError(key)
        return item.size

    async def _request(self, request: Callable[[], Awaitable[T]]) -> T:
        try:
            return await self._retrier.run(request)
        except BucketError as error:
            remedy = error.fault.todo
            if self._section == "backups":
                remedy = remedy.replace("storage.s3_", "backups.s3_")
                remedy = remedy.replace("storage.files", "backups.place")
            raise RepositoryError(error.fault.text, remedy) from error

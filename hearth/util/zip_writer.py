"""Writes zip files incrementally, off the event loop."""

import asyncio
import errno
import os
import zipfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import IO, NamedTuple, Self, TypeVar

from hearth.util.atomic_write import TEMP_SUFFIX, fsync_dir

BATCH_BYTES, BATCH_SIZE = 256 << 10, 100
"""How many bytes or writes are collected for one handoff to the thread."""

_LEVEL = 5
"""On messages, zlib's default of 6 takes 40% longer to save 1%."""

T = TypeVar("T")


class _Chunk(NamedTuple):
    name: str
    data: bytes
    compress: bool


class ZipWriter:
    """A zip file at `path`, readable only by its owner. Use it with `async with`.

    On success, the file is fsynced and moved into place. On error, nothing is left behind. One
    thread does all the work in order, and only the current batch and the entry names are in memory.
    Raises OSError, including ENOSPC if free space would drop below `reserve_bytes`.
    """

    def __init__(self, path: Path, *, reserve_bytes: int = 0) -> None:
        self._path = path
        self._temp_path = path.with_name(path.name + TEMP_SUFFIX)
        self._reserve_bytes = reserve_bytes
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="archive")
        self._name: str | None = None
        self._batch: list[_Chunk] = []
        self._batch_bytes = 0

    async def write(self, name: str, data: bytes, *, compress: bool = True) -> None:
        """Append to the entry `name`. Writing to another entry completes it.

        Turn compression off for data that is already compressed, such as images. Writes are
        buffered, so a later one, or the end of the block, may raise this one's error.
        """
        self._batch.append(_Chunk(name, data, compress))
        self._batch_bytes += len(data)
        if self._batch_bytes >= BATCH_BYTES or len(self._batch) >= BATCH_SIZE:
            await self._run(self._flush)

    async def __aenter__(self) -> Self:
        try:
            await self._run(self._open)
        except BaseException:
            self._thread.shutdown(wait=False)
            raise
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        try:
            await self._run(self._finish if kind is None else self._discard)
        finally:
            self._thread.shutdown(wait=False)

    async def _run(self, work: Callable[[], T]) -> T:
        """Return the result of `work`, which runs in the archive's thread."""
        return await asyncio.get_running_loop().run_in_executor(self._thread, work)

    def _open(self) -> None:
        self._temp_path.parent.mkdir(mode=0o700, exist_ok=True)
        descriptor = os.open(self._temp_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        self._file = os.fdopen(descriptor, "wb")
        self._zip = zipfile.ZipFile(self._file, "w", zipfile.ZIP_DEFLATED, compresslevel=_LEVEL)
        self._entry: IO[bytes] | None = None

    def _flush(self) -> None:
        stats = os.statvfs(self._temp_path)
        if stats.f_bavail * stats.f_frsize < self._reserve_bytes + self._batch_bytes:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        for chunk in self._batch:
            self._write(*chunk)
        self._batch, self._batch_bytes = [], 0

    def _write(self, name: str, data: bytes, compress: bool) -> None:
        if self._entry is None or name != self._name:
            if self._entry is not None:
                self._entry.close()
            self._name = name
            self._zip.compression = zipfile.ZIP_DEFLATED if compress else zipfile.ZIP_STORED
            # The size is unknown, and entries over 4 GiB need ZIP64.
            self._entry = self._zip.open(name, "w", force_zip64=True)
        self._entry.write(data)

    def _finish(self) -> None:
        try:
            self._flush()
            if self._entry is not None:
                self._entry.close()
            self._zip.close()
            self._file.flush()
            os.fsync(self._file.fileno())
        except BaseException:
            self._discard()
            raise
        self._file.close()
        self._temp_path.replace(self._path)
        fsync_dir(self._path.parent)

    def _discard(self) -> None:
        self._temp_path.unlink(missing_ok=True)
        for handle in (self._entry, self._zip, self._file):
            if handle is not None:
                # The file is being discarded, so don't flush it.
                with suppress(OSError, ValueError):
                    handle.close()

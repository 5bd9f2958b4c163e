"""The index files of a partitioned log. Only the recently used ones stay open."""

import asyncio
import shutil
import sqlite3
import threading
from collections import defaultdict
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager, closing
from functools import partial
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.search.index import IndexDamagedError, IndexedAggregate, IndexProgress
from hearth.core.messages.search.shards import ReadBlob, ShardSnapshot
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.store.search.download import Download
from hearth.store.search.fts import FtsIndex

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket

MAX_OPEN_FILES = 16
"""Each takes up to three threads, seven descriptors and 3 MB of memory."""

PART_BYTES = 4 << 20

INLINE_PARTS = 3
"""Downloading this many costs about as much as opening a shard. A subprocess gets larger ones."""

CONCURRENT_DOWNLOADS = 4

SPLIT_PAGE_SIZE = 2_000

_CANCEL_STEPS = 500_000


class ShardDirectory:
    """Implements the `ShardFiles` port. Earlier versions kept all partitions in `legacy`."""

    def __init__(self, path: Path, legacy: FtsIndex, reserve_bytes: int = 0) -> None:
        self._path, self._legacy, self._reserve_bytes = path, legacy, reserve_bytes
        self._indexes: dict[int, FtsIndex] = {}
        self._open: dict[int, FtsIndex] = {}
        """Least recently used first."""
        self._is_upgraded, self._upgrade_lock = False, asyncio.Lock()
        self._downloads = asyncio.Semaphore(CONCURRENT_DOWNLOADS)
        self.bucket: S3Bucket | None = None
        """Where a subprocess finds the snapshots."""
        for leftover in path.glob("*.tmp"):
            shutil.rmtree(leftover, ignore_errors=True)

    async def upgrade(self) -> None:
        async with self._upgrade_lock:
            if self._is_upgraded:
                return
            try:
                was_used = await self._split_legacy()
            except IndexDamagedError:
                was_used = True
            if was_used:
                await self._legacy.clear()  # Upgrades recognize a node that leads by this file.
            self._is_upgraded = True

    async def _split_legacy(self) -> bool:
        """Copy the legacy file into shards if there is room. Return whether it had anything."""
        groups = defaultdict[int, list[IndexedAggregate]](list)
        for entry in await self._legacy.aggregates():
            if not entry.is_evicting:
                groups[partition_of(entry.id)].append(entry)
        if free_bytes(self._path.parent) > self._reserve_bytes + await self._legacy.used_bytes():
            for partition, entries in groups.items():
                await self._split(partition, entries)
        return bool(groups or await self._legacy.count())

    async def _split(self, partition: int, entries: list[IndexedAggregate]) -> None:
        await self.delete(partition)
        index = self.get(partition)
        progress = IndexProgress(min(entry.progress.cursor for entry in entries))
        for entry in entries:
            after = -1
            while page := await self._legacy.documents(entry.id, after, SPLIT_PAGE_SIZE):
                await index.put(page, (), progress)
                after = page[-1].id
        await index.put((), (), progress, entries)

    def partitions(self) -> list[int]:
        return [int(path.stem) for path in self._path.glob("*.db") if path.stem.isdecimal()]

    def get(self, partition: int) -> FtsIndex:
        if partition not in self._indexes:
            on_use = partial(self._close_others, partition)
            self._indexes[partition] = FtsIndex(self._path / f"{partition}.db", on_use)
        return self._indexes[partition]

    async def _close_others(self, partition: int) -> None:
        self._open[partition] = self._open.pop(partition, self._indexes[partition])
        for other in [*self._open][:-MAX_OPEN_FILES]:
            if other in self._open and not self._open[other].users:
                await self._open.pop(other).suspend()

    async def export(
        self, partition: int, write: Callable[[bytes], Awaitable[None]]
    ) -> tuple[int, int]:
        self._require_space(3 * await self.get(partition).used_bytes())
        source, canceled = self._path / f"{partition}.db", threading.Event()
        async with self._temporary_file() as path, self.get(partition).discard_on_damage():
            try:
                totals = await asyncio.to_thread(_copy_compacted, source, path, canceled)
            finally:
                canceled.set()
            with path.open("rb") as file:
                while part := await asyncio.to_thread(file.read, PART_BYTES):
                    await write(part)
        return totals

    async def restore(
        self, partition: int, snapshot: ShardSnapshot, key: bytes, read: ReadBlob
    ) -> None:
        async with self._downloads, self._temporary_file() as path:
            self._require_space(len(snapshot.blobs) * PART_BYTES)
            download = Download(snapshot, key, str(path), self._reserve_bytes)
            bucket = self.bucket if len(snapshot.blobs) > INLINE_PARTS else None
            if bucket is None or not await download.run_in_subprocess(bucket):
                await download.run(read)  # This also reports why a subprocess has failed.
            await self.get(partition).replace_file(path)

    async def delete(self, partition: int) -> None:
        await self.get(partition).replace_file(None)

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite all files without deleted words."""
        for partition in self.partitions():
            await self.get(partition).compact(reserve_bytes)

    async def close(self) -> None:
        for index in [*self._indexes.values()]:
            await index.close()

    def _require_space(self, size: int) -> None:
        if free_bytes(self._path) < (needed := size + self._reserve_bytes):
            raise disk_full_error(self._path, needed)

    @asynccontextmanager
    async def _temporary_file(self) -> AsyncGenerator[Path]:
        self._path.mkdir(0o700, exist_ok=True)
        path = Path(mkdtemp(".tmp", dir=self._path)) / "shard"
        try:
            path.touch(0o600)
            yield path
        finally:
            await asyncio.to_thread(shutil.rmtree, path.parent, ignore_errors=True)


def _copy_compacted(source: Path, target: Path, canceled: threading.Event) -> tuple[int, int]:
    """Copy an index while it is in use, and return the copy's cursor and document count."""
    draft = target.with_suffix(".draft")
    with closing(sqlite3.connect(f"{source.absolute().as_uri()}?mode=ro", uri=True)) as raw:
        raw.set_progress_handler(canceled.is_set, _CANCEL_STEPS)
        raw.execute("VACUUM INTO ?", (str(draft),))
    with closing(sqlite3.connect(draft, isolation_level=None)) as raw:
        raw.set_progress_handler(canceled.is_set, _CANCEL_STEPS)
        raw.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")
        # FTS5 keeps deleted words until it merges its segments, and then they are in free pages.
        raw.execute("INSERT INTO found (found) VALUES ('optimize')")
        raw.execute("VACUUM INTO ?", (str(target),))
        return raw.execute("SELECT cursor, documents FROM state").fetchone()

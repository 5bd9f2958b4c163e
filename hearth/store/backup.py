"""Makes backups of a data directory while the server uses it.

Writing stops for a moment, while a read transaction begins in the metadata and in the message log.
Both are copied from these transactions, beside everything else. A backup is called `NAME.part`
until it is complete.
"""

import asyncio
import fcntl
import logging
import os
import shutil
import sqlite3
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from hearth import __version__
from hearth.core.ports.backups import (
    BLOB_LIST,
    BLOBS,
    FORMAT,
    KEY,
    MANIFEST,
    MESSAGES,
    METADATA,
    SEAL,
    BackupFailed,
    Counts,
    Manifest,
    Part,
)
from hearth.core.ports.failures import StorageFull
from hearth.core.wire import timestamp
from hearth.store.backup_files import BackupFiles, BucketFiles
from hearth.store.backup_messages import damaged_messages, name_of, replace_messages
from hearth.store.comparing import Comparison
from hearth.store.copying import PIECE_BYTES, Copier, flush, part_of
from hearth.store.directory import SqlDirectory
from hearth.store.file_move import is_moving
from hearth.store.free_space import disk_full
from hearth.store.messages.instant import Instant
from hearth.store.messages.log import LmdbLog
from hearth.store.sql.database import Instant as SqlInstant
from hearth.store.sql.sqlite import SqliteConnection

if TYPE_CHECKING:
    from hearth.store.bucket import Bucket

logger = logging.getLogger(__name__)

PART = ".part"
"""Ending of a backup that is not complete."""


class _Snapshot:
    """The metadata and the message log as they were at one moment, until `close`."""

    def __init__(self, metadata: SqlInstant, log: LmdbLog) -> None:
        """`begin` fixes the moment."""
        self._log = log
        self._instant: Instant | None = None
        self.metadata = metadata

    def begin(self) -> int:
        """Fix the moment. The caller keeps both writers from writing meanwhile."""
        self.metadata.begin()
        self._instant = self._log.instant()
        return 0

    def messages(self) -> int:
        """Return how many messages there are."""
        assert self._instant is not None
        return self._instant.count()

    def pieces(self) -> Iterator[bytes]:
        """Yield the message log as a file, without unused pages."""
        instant = self._instant
        assert instant is not None
        read, write = os.pipe()
        failed: list[Exception] = []

        def copy() -> None:
            try:
                instant.copy(write)
            except Exception as error:  # noqa: BLE001 - the other thread raises it
                failed.append(error)
            finally:
                os.close(write)

        fcntl.fcntl(write, fcntl.F_SETPIPE_SZ, PIECE_BYTES)
        thread = threading.Thread(target=copy, name="backup-log")
        thread.start()
        try:
            while piece := os.read(read, PIECE_BYTES):
                yield piece
        finally:
            os.close(read)  # A writer that still runs gets an error.
            thread.join()
        if failed:
            raise BackupFailed(f"The message log cannot be copied: {failed[0]}.")

    def close(self) -> None:
        """End both transactions."""
        self.metadata.close()
        if self._instant is not None:
            self._instant.close()


class DataBackups:
    """`Backups` of the data directory `data`, whose stores are open."""

    def __init__(
        self,
        data: Path,
        directory: SqlDirectory,
        log: LmdbLog,
        *,
        wall: Callable[[], float],
        reserve_bytes: int = 0,
        files: Comparison | None = None,
        bucket: "Bucket | None" = None,
    ) -> None:
        """`files` is what the server knows of the damage among its files.

        If they are in `bucket`, backups have their list only.
        """
        self._bucket = bucket
        self._data = data
        self._files = files or Comparison(data / BLOBS, wall)
        self._directory = directory
        self._log = log
        self._wall = wall
        self._reserve_bytes = reserve_bytes
        self._turn = asyncio.Lock()
        self._stopped = threading.Event()
        self._thread = ThreadPoolExecutor(1, "backup")

    async def make(self, directory: str, previous: str | None) -> tuple[Manifest, float]:
        target = Path(directory)
        async with self._turn:
            self._look()
            try:
                snapshot, still_s = await self._freeze()
                work = partial(self._fill, target, snapshot, previous)
                manifest = await asyncio.get_running_loop().run_in_executor(self._thread, work)
            except (OSError, StorageFull, sqlite3.Error) as error:
                raise BackupFailed(_sentence(error, target)) from error
        logger.info("backup made ms=%.1f messages=%d", still_s * 1000, manifest.counts.messages)
        return manifest, still_s * 1000

    async def close(self) -> None:
        self._stopped.set()
        async with self._turn:
            await asyncio.to_thread(self._thread.shutdown)

    def _look(self) -> None:
        if self._stopped.is_set():
            raise BackupFailed("The server is stopping.")

    async def _freeze(self) -> tuple[_Snapshot, float]:
        """Return one moment of both stores, and for how many seconds writing stopped."""
        snapshot = _Snapshot(await self._directory.instant(), self._log)
        try:
            async with self._directory.still():
                began = time.monotonic()
                # The log's writer calls this between two transactions.
                await self._log.between_commits(snapshot.begin)
            return snapshot, time.monotonic() - began
        except BaseException:
            snapshot.close()
            raise

    # Called in the thread

    def _fill(self, target: Path, snapshot: _Snapshot, previous: str | None) -> Manifest:
        """Write a backup, then give it its name. Delete everything if it fails."""
        try:
            folder = _begin(target)
        except BaseException:
            snapshot.close()
            raise
        path = folder.path
        try:
            try:
                same = path.stat().st_dev == self._data.stat().st_dev
                reserve_bytes = self._reserve_bytes if same else 0
                copier = Copier(path, reserve_bytes=reserve_bytes, look=self._look)
                files = self._copy_stores(copier, path, snapshot)
                messages = snapshot.messages()
            finally:
                snapshot.close()
            earlier = None if previous is None else Path(previous)
            damaged, replaced = self._verify(path, files, earlier)
            manifest = self._copy_rest(copier, path, files, messages, earlier)
            manifest = msgspec.structs.replace(
                manifest, damaged_messages=damaged, replaced_messages=replaced
            )
            seal(copier, path, manifest)
            os.sync()
            path.rename(target)
            flush(target.parent)
            return manifest
        except BaseException:
            shutil.rmtree(path, ignore_errors=True)
            raise
        finally:
            folder.close()

    def _copy_stores(self, copier: Copier, path: Path, snapshot: _Snapshot) -> dict[str, Part]:
        """Copy the metadata and the message log."""
        files: dict[str, Part] = {}
        metadata = path / METADATA
        metadata.touch(0o600)
        snapshot.metadata.copy(metadata, copier.breathe)
        files[METADATA] = part_of(metadata, self._look)
        (path / MESSAGES).parent.mkdir(mode=0o700)
        files[MESSAGES] = copier.write(snapshot.pieces(), path / MESSAGES)
        return files

    def _verify(
        self, path: Path, files: dict[str, Part], previous: Path | None
    ) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the names of damaged messages: those that stay so, and those replaced."""
        damaged = damaged_messages(path, self._look)
        replaced: list[bytes] = []
        if damaged and previous is not None:
            replaced = replace_messages(path, damaged, previous, self._look)
            files[MESSAGES] = part_of(path / MESSAGES, self._look)
        left = sorted(set(damaged).difference(replaced))
        if damaged:
            logger.error("damaged messages in backup=%d replaced=%d", len(left), len(replaced))
        return tuple(map(name_of, left)), tuple(map(name_of, replaced))

    def _copy_rest(
        self,
        copier: Copier,
        path: Path,
        files: dict[str, Part],
        messages: int,
        previous: Path | None,
    ) -> Manifest:
        """Copy the other files. Return the manifest of the backup."""
        files[KEY] = copier.copy(self._data / KEY, path / KEY)
        for file in sorted(self._data.glob("tls/*")):
            if file.is_file():
                (path / "tls").mkdir(mode=0o700, exist_ok=True)
                files[f"tls/{file.name}"] = copier.copy(file, path / "tls" / file.name)
        # Nothing changes this copy, so SQLite needs no files beside it.
        sql = sqlite3.connect(f"{(path / METADATA).absolute().as_uri()}?immutable=1", uri=True)
        try:
            blobs = (
                BackupFiles(copier, self._files, path, previous, self._wall)
                if self._bucket is None
                else BucketFiles(self._bucket, self._look)
            )
            files[BLOB_LIST] = copier.write(blobs.lines(SqliteConnection(sql)), path / BLOB_LIST)
            rows = sql.execute("SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'")
            schema = tuple(sorted(str(row[0]) for row in rows))
            counts = Counts(messages, *table_counts(sql), blobs.count, blobs.size)
        finally:
            sql.close()
        if blobs.lost and is_moving(self._data):  # They may be in the other place.
            raise BackupFailed(
                "Files are moving to another place, and some have not arrived. The running server"
                " finishes the move once both places work."
            )
        return Manifest(
            format=FORMAT,
            version=__version__,
            made_at=timestamp(int(self._wall() * 1000)),
            schema=schema,
            counts=counts,
            files=files,
            lost=tuple(blobs.lost),
            replaced=tuple(blobs.replaced),
            bucket="" if self._bucket is None else self._bucket.place.name,
        )


def seal(copier: Copier, path: Path, manifest: Manifest) -> None:
    """Write the manifest of the backup `path`, and its hash."""
    text = msgspec.json.format(msgspec.json.encode(manifest), indent=2) + b"\n"
    part = copier.write([text], path / MANIFEST)
    copier.write([f"{part.sha256}  {MANIFEST}\n".encode()], path / SEAL)


def table_counts(sql: sqlite3.Connection) -> tuple[int, int, int]:
    """Return the number of channels, guilds and users."""
    row = sql.execute(
        "SELECT (SELECT count(*) FROM channels), (SELECT count(*) FROM guilds),"
        " (SELECT count(*) FROM users)"
    ).fetchone()
    return row[0], row[1], row[2]


class _Folder:
    """The locked directory of an unfinished backup."""

    def __init__(self, path: Path) -> None:
        self.path = path
        path.mkdir(mode=0o700, exist_ok=True)
        self._lock = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            os.close(self._lock)
            raise BackupFailed(f"Another backup is being made as {path}.") from None

    def close(self) -> None:
        """Unlock the directory."""
        os.close(self._lock)


def _begin(target: Path) -> _Folder:
    """Create the directory, and delete what an interrupted backup has left."""
    if target.exists():
        raise BackupFailed(f"{target} exists already.")
    folder = _Folder(target.with_name(target.name + PART))
    try:
        for left in folder.path.iterdir():
            shutil.rmtree(left) if left.is_dir() else left.unlink()
    except BaseException:
        folder.close()
        raise
    return folder


def _sentence(error: Exception, target: Path) -> str:
    if isinstance(error, StorageFull):
        return str(error)
    if getattr(error, "sqlite_errorcode", 0) in (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR_WRITE):
        return str(disk_full(target.parent))
    if isinstance(error, OSError):
        return f"{error.filename or target}: {os.strerror(error.errno or 0)}."
    return f"{target} cannot be written: {error}."

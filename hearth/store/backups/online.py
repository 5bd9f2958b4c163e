"""Backs up a data directory while the server is running.

Writes pause briefly while read transactions open on the metadata and the message log. A background
thread then copies both from those transactions. The backup is named `NAME.part` until it is
complete. `keyspace.py` does the same for messages in Cassandra.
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
from typing import TYPE_CHECKING, Protocol

import msgspec

from hearth import __version__
from hearth.core.backups.manifest import (
    BACKUP_FORMAT,
    BLOB_LIST_FILE,
    BLOBS_DIR,
    CHECKSUM_FILE,
    KEY_FILE,
    MANIFEST_FILE,
    MESSAGES_FILE,
    METADATA_FILE,
    REPAIR_HINT,
    BackupCounts,
    BackupError,
    BackupManifest,
    FileDigest,
)
from hearth.core.ports.errors import StorageError
from hearth.core.serialization import timestamp
from hearth.store.backups.damage import (
    count_messages,
    count_missing_messages,
    is_key_intact,
    is_metadata_intact,
    read_best_key,
)
from hearth.store.backups.files import (
    BucketFileBackup,
    DiskFileBackup,
    ListedFileBackup,
    list_blobs,
)
from hearth.store.backups.log_view import LogView
from hearth.store.backups.messages import (
    find_corrupt_messages,
    format_message_key,
    replace_messages,
)
from hearth.store.files.scrub import Scrubber
from hearth.store.filesystem import CHUNK_BYTES, DAMAGE_ERRNOS, FileCopier, digest_file
from hearth.store.free_space import disk_full_error
from hearth.store.messages.log import LmdbLog
from hearth.store.messages.snapshot import LogSnapshot
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.database import SqlSnapshot
from hearth.store.sql.sqlite import SqliteConnection
from hearth.store.suspicion import report_suspicion
from hearth.store.transfer.file_state import is_transferring
from hearth.store.upgrades.metadata import Schema, known_schema
from hearth.util.atomic_write import TEMP_SUFFIX, fsync_dir

if TYPE_CHECKING:
    from hearth.store.cassandra.log import CassandraLog
    from hearth.store.files.bucket import S3Bucket

logger = logging.getLogger(__name__)

PARTIAL_SUFFIX = ".part"


class StoreSnapshot(Protocol):
    """A consistent view of the metadata and the messages. The attributes are final after `copy`."""

    messages: int
    paused_s: float
    is_log_sound: bool
    """Whether LMDB can open the copy of the messages."""
    recent_blobs: set[bytes]
    """Blobs that messages refer to, although the metadata may not."""

    def copy(self, copier: FileCopier, path: Path) -> FileDigest:
        """Write both stores into the backup `path`. Return the digest of the messages."""
        ...

    def close(self) -> None:
        """End the view."""
        ...


class _LocalSnapshot:
    """Implements `StoreSnapshot` with two read transactions."""

    def __init__(self, metadata: SqlSnapshot, log: LmdbLog, file: Path) -> None:
        self._log = log
        self._file = file
        self._view: LogView | None = None
        self.is_log_sound = True
        self._log_snapshot: LogSnapshot | None = None
        self.metadata = metadata
        self.messages, self.paused_s = 0, 0.0
        self.recent_blobs: set[bytes] = set()

    def begin(self) -> int:
        """Open both transactions. The caller must have paused both writers."""
        self.metadata.begin()
        self._log_snapshot = self._log.snapshot()
        self._view = LogView(self._file)
        return 0

    def copy(self, copier: FileCopier, path: Path) -> FileDigest:
        self.metadata.copy(path / METADATA_FILE, copier.checkpoint)
        (path / MESSAGES_FILE).parent.mkdir(mode=0o700)
        assert self._view is not None
        self.is_log_sound = self._view.is_sound(partial(copier.checkpoint, 0))
        chunks = self.iter_chunks() if self.is_log_sound else self._view.iter_raw_chunks()
        digest = copier.write(chunks, path / MESSAGES_FILE)
        self.messages = count_messages(path)
        return digest

    def iter_chunks(self) -> Iterator[bytes]:
        """Yield the message log as a file, without unused pages."""
        snapshot = self._log_snapshot
        assert snapshot is not None
        read, write = os.pipe()
        failed: list[Exception] = []

        def copy() -> None:
            try:
                snapshot.copy(write)
            except Exception as error:  # noqa: BLE001 - the other thread raises it
                failed.append(error)
            finally:
                os.close(write)

        fcntl.fcntl(write, fcntl.F_SETPIPE_SZ, CHUNK_BYTES)
        thread = threading.Thread(target=copy, name="backup-log")
        thread.start()
        try:
            while chunk := os.read(read, CHUNK_BYTES):
                yield chunk
        finally:
            os.close(read)  # A writer that still runs gets an error.
            thread.join()
        if failed:
            raise BackupError(f"The message log cannot be copied: {failed[0]}.")

    def close(self) -> None:
        """End both transactions."""
        self.metadata.close()
        if self._log_snapshot is not None:
            self._log_snapshot.close()


class OnlineBackupWriter:
    """Implements the `BackupWriter` port on open stores."""

    def __init__(
        self,
        data: Path,
        metadata: SqlMetadataStore,
        log: "LmdbLog | CassandraLog",
        *,
        wall: Callable[[], float],
        reserve_bytes: int = 0,
        map_size_bytes: int = 1 << 40,
        files: Scrubber | None = None,
        bucket: "S3Bucket | None" = None,
    ) -> None:
        """`files` knows which blobs are corrupt. With `bucket`, backups only list the blobs."""
        self._bucket = bucket
        self._data = data
        self._scrubber = files or Scrubber(data / BLOBS_DIR, wall)
        self._metadata = metadata
        self._log = log
        self._wall = wall
        self._reserve_bytes = reserve_bytes
        self._map_size_bytes = map_size_bytes
        self._lock = asyncio.Lock()
        self._stopped = threading.Event()
        self._thread = ThreadPoolExecutor(1, "backup")

    async def create(
        self, directory: str, previous: str | None, *, only_list_files: bool = False
    ) -> tuple[BackupManifest, float]:
        target = Path(directory)
        async with self._lock:
            self._raise_if_stopped()
            try:
                snapshot = await self._open_snapshot()
                work = partial(self._write_backup, target, snapshot, previous, only_list_files)
                manifest = await asyncio.get_running_loop().run_in_executor(self._thread, work)
            except (OSError, StorageError, sqlite3.Error) as error:
                text = _describe_error(error, target)
                if _is_damage(error):
                    report_suspicion("a backup met damage")
                    text += f" The server's data may be damaged. {REPAIR_HINT}"
                raise BackupError(text) from error
        if manifest.count_damage() or manifest.replaced or manifest.replaced_messages:
            logger.error("backup met damage items=%d", manifest.count_damage())
            report_suspicion("a backup met damage")
        paused_ms = snapshot.paused_s * 1000
        logger.info("backup created ms=%.1f messages=%d", paused_ms, manifest.counts.messages)
        return manifest, paused_ms

    async def close(self) -> None:
        self._stopped.set()
        async with self._lock:
            await asyncio.to_thread(self._thread.shutdown)

    def _raise_if_stopped(self) -> None:
        if self._stopped.is_set():
            raise BackupError("The server is stopping.")

    async def _open_snapshot(self) -> StoreSnapshot:
        if not isinstance(self._log, LmdbLog):
            from hearth.store.backups.keyspace import KeyspaceSnapshot

            return KeyspaceSnapshot(self._metadata, self._log.location, self._map_size_bytes)
        snapshot = _LocalSnapshot(
            await self._metadata.open_snapshot(), self._log, self._data / MESSAGES_FILE
        )
        try:
            async with self._metadata.pause_writes():
                started_at = time.monotonic()
                # The log's writer calls this between two transactions.
                await self._log.between_commits(snapshot.begin)
            snapshot.paused_s = time.monotonic() - started_at
            return snapshot
        except BaseException:
            snapshot.close()
            raise

    # Called in the thread

    def _write_backup(
        self, target: Path, snapshot: StoreSnapshot, previous: str | None, only_list_files: bool
    ) -> BackupManifest:
        """Write the backup, then rename it to `target`. Delete everything on failure."""
        try:
            folder = _create_partial_dir(target)
        except BaseException:
            snapshot.close()
            raise
        path = folder.path
        try:
            try:
                same = path.stat().st_dev == self._data.stat().st_dev
                reserve_bytes = self._reserve_bytes if same else 0
                copier = FileCopier(
                    path, reserve_bytes=reserve_bytes, check_canceled=self._raise_if_stopped
                )
                files = self._copy_stores(copier, path, snapshot)
            finally:
                snapshot.close()
            earlier = None if previous is None else Path(previous)
            damaged = replaced = ()
            if snapshot.is_log_sound:
                damaged, replaced = self._verify(path, files, earlier)
            manifest = self._copy_rest(copier, path, files, snapshot, earlier, only_list_files)
            manifest = msgspec.structs.replace(
                manifest, damaged_messages=damaged, replaced_messages=replaced
            )
            write_manifest(copier, path, manifest)
            os.sync()
            path.rename(target)
            fsync_dir(target.parent)
            return manifest
        except BaseException:
            shutil.rmtree(path, ignore_errors=True)
            raise
        finally:
            folder.close()

    def _copy_stores(
        self, copier: FileCopier, path: Path, snapshot: StoreSnapshot
    ) -> dict[str, FileDigest]:
        """Copy the metadata and the message log."""
        (path / METADATA_FILE).touch(0o600)
        messages = snapshot.copy(copier, path)
        metadata = digest_file(path / METADATA_FILE, self._raise_if_stopped)
        return {METADATA_FILE: metadata, MESSAGES_FILE: messages}

    def _verify(
        self, path: Path, files: dict[str, FileDigest], previous: Path | None
    ) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the corrupt messages that remain, and those that were repaired."""
        damaged = find_corrupt_messages(path, self._raise_if_stopped)
        replaced: list[bytes] = []
        if damaged and previous is not None:
            replaced = replace_messages(path, damaged, previous, self._raise_if_stopped)
            files[MESSAGES_FILE] = digest_file(path / MESSAGES_FILE, self._raise_if_stopped)
        left = sorted(set(damaged).difference(replaced))
        if damaged:
            logger.error("damaged messages in backup=%d replaced=%d", len(left), len(replaced))
        return tuple(map(format_message_key, left)), tuple(map(format_message_key, replaced))

    def _copy_rest(
        self,
        copier: FileCopier,
        path: Path,
        files: dict[str, FileDigest],
        snapshot: StoreSnapshot,
        previous: Path | None,
        only_list_files: bool,
    ) -> BackupManifest:
        """Copy the other files. Return the manifest of the backup."""
        files[KEY_FILE] = copier.write([read_best_key(self._data, path)], path / KEY_FILE)
        is_intact = {
            METADATA_FILE: is_metadata_intact(path, self._raise_if_stopped),
            MESSAGES_FILE: snapshot.is_log_sound,
            KEY_FILE: is_key_intact(path),
        }
        for file in sorted(self._data.glob("tls/*")):
            if file.is_file() and file.suffix != TEMP_SUFFIX:
                (path / "tls").mkdir(mode=0o700, exist_ok=True)
                files[f"tls/{file.name}"] = copier.copy(file, path / "tls" / file.name)
        # Nothing changes this copy, so SQLite needs no files next to it.
        sql = sqlite3.connect(f"{(path / METADATA_FILE).absolute().as_uri()}?immutable=1", uri=True)
        try:
            if self._bucket is not None:
                blobs = BucketFileBackup(self._bucket, self._raise_if_stopped)
            elif only_list_files:
                blobs = ListedFileBackup(self._scrubber, path)
            else:
                blobs = DiskFileBackup(copier, self._scrubber, path, previous, self._wall)
            if is_intact[METADATA_FILE]:
                names = list_blobs(SqliteConnection(sql), snapshot.recent_blobs)
                schema = _read_schema(sql)
            else:  # A repair may find references that are unreadable now.
                names = blobs.list_all()
                schema = known_schema()
            files[BLOB_LIST_FILE] = copier.write(blobs.lines(names), path / BLOB_LIST_FILE)
            counts = BackupCounts(snapshot.messages, *count_rows(sql), blobs.count, blobs.size)
        finally:
            sql.close()
        if blobs.lost and is_transferring(self._data):  # They may be in the other backend.
            raise BackupError(
                "Files are moving to another backend, and some have not arrived. The running"
                " server finishes the move once both backends work."
            )
        written_off = self._scrubber.written_off()
        self._scrubber.record_damaged({*blobs.lost, *blobs.replaced} - written_off)
        return BackupManifest(
            format=BACKUP_FORMAT,
            version=__version__,
            made_at=timestamp(int(self._wall() * 1000)),
            schema=tuple(sorted(schema)),
            counts=counts,
            files=files,
            lost=tuple(blobs.lost),
            replaced=tuple(blobs.replaced),
            bucket="" if self._bucket is None else self._bucket.location.name,
            damaged_stores=tuple(name for name in is_intact if not is_intact[name]),
            missing_messages=count_missing_messages(path),
            written_off=tuple(sorted(written_off)),
        )


def write_manifest(copier: FileCopier, path: Path, manifest: BackupManifest) -> None:
    """Write the manifest of the backup `path`, and its hash."""
    text = msgspec.json.format(msgspec.json.encode(manifest), indent=2) + b"\n"
    digest = copier.write([text], path / MANIFEST_FILE)
    copier.write([f"{digest.sha256}  {MANIFEST_FILE}\n".encode()], path / CHECKSUM_FILE)


def count_rows(sql: sqlite3.Connection) -> tuple[int, int, int]:
    """Return the number of channels, guilds and users. Damage makes them 0."""
    try:
        row = sql.execute(
            "SELECT (SELECT count(*) FROM channels), (SELECT count(*) FROM guilds),"
            " (SELECT count(*) FROM users)"
        ).fetchone()
    except (sqlite3.DatabaseError, UnicodeDecodeError):
        return 0, 0, 0
    return row[0], row[1], row[2]


def _read_schema(sql: sqlite3.Connection) -> Schema:
    rows = sql.execute("SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'")
    return frozenset(str(row[0]) for row in rows)


class _LockedDirectory:
    """The locked directory of an unfinished backup."""

    def __init__(self, path: Path) -> None:
        self.path = path
        path.mkdir(mode=0o700, exist_ok=True)
        self._lock = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            os.close(self._lock)
            raise BackupError(f"Another backup is being written to {path}.") from None

    def close(self) -> None:
        """Unlock the directory."""
        os.close(self._lock)


def _create_partial_dir(target: Path) -> _LockedDirectory:
    """Create the directory, and delete what an interrupted backup has left."""
    if target.exists():
        raise BackupError(f"{target} already exists.")
    folder = _LockedDirectory(target.with_name(target.name + PARTIAL_SUFFIX))
    try:
        for left in folder.path.iterdir():
            shutil.rmtree(left) if left.is_dir() else left.unlink()
    except BaseException:
        folder.close()
        raise
    return folder


def _is_damage(error: Exception) -> bool:
    if isinstance(error, OSError):
        return error.errno in DAMAGE_ERRNOS
    codes = sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_IOERR_READ
    return getattr(error, "sqlite_errorcode", 0) in (*codes, sqlite3.SQLITE_IOERR_CORRUPTFS)


def _describe_error(error: Exception, target: Path) -> str:
    if isinstance(error, StorageError):
        return str(error)
    if getattr(error, "sqlite_errorcode", 0) in (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR_WRITE):
        return str(disk_full_error(target.parent))
    if isinstance(error, OSError):
        return f"{error.filename or target}: {os.strerror(error.errno or 0)}."
    return f"{target} cannot be written: {error}."

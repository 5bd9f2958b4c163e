"""The steps of `hearth move`: prepare the new backends, copy, and compare."""

import asyncio
import hashlib
import time
from contextlib import AbstractContextManager, ExitStack, closing, nullcontext
from typing import TYPE_CHECKING

import msgspec
from msgspec import Struct

from hearth.commands.formatting import pluralize
from hearth.commands.progress import ProgressLine
from hearth.config import Config
from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.server.storage.files import get_bucket_location
from hearth.store.data_directory import POSTGRES_ID_FILE, require_intact
from hearth.store.database_owner import require_own_database
from hearth.store.filesystem import FileCopier
from hearth.store.messages.backend import read_keyspace_id, require_driver
from hearth.store.sql.database import SqlConnection
from hearth.store.transfer.file_state import DISK
from hearth.store.transfer.state import PRE_TRANSFER_DIR, TRANSFER_DIR
from hearth.store.upgrades.metadata import StoredMetadata, open_writable

if TYPE_CHECKING:
    from hearth.store.transfer.files import TransferEndpoint
    from hearth.store.transfer.messages import MessageTransfer
    from hearth.store.transfer.metadata import DatabaseLock


class TransferComparison(Struct, frozen=True):
    """The count of one kind of data, and its hash at the source and at the target."""

    name: str
    count: int
    before: str
    after: str


class StorageTransfer:
    """A transfer of any of the stores `metadata`, `messages` and `files`."""

    def __init__(
        self,
        now: Config,
        later: Config,
        parts: list[str],
        progress: ProgressLine,
        *,
        without_damaged: bool,
    ) -> None:
        """`without_damaged` leaves out files that do not match their hash."""
        self._source, self._target, self._parts, self._progress = (
            now.storage,
            later.storage,
            parts,
            progress,
        )
        self._without_damaged = without_damaged
        self._data = now.server.data
        self._work_dir = self._data / TRANSFER_DIR
        self._staging_dir = self._work_dir / "new"
        self.damaged: list[str] = []
        """Files that were left out."""

    def copy(self) -> None:
        """Copy messages and files while the server runs.

        Raises `StorageOpenError`, `StorageError`, and `StorageUnavailableError` if a server
        does not respond.
        """
        self._prepare()
        if "messages" in self._parts:
            self._sync_messages()
        if "files" in self._parts:
            asyncio.run(self._copy_files())

    def complete(self) -> list[TransferComparison]:
        """Copy the rest while the server is stopped, and compare both sides. Raises like `copy`."""
        self._prepare()
        if "messages" in self._parts:  # Their move rewrites the database's cursors.
            require_own_database(StoredMetadata(self._data, self._source.metadata))
        with ExitStack() as stack:
            database_lock = None
            if self._source.metadata is not None:
                from hearth.store.transfer.metadata import DatabaseLock

                database_lock = stack.enter_context(
                    closing(DatabaseLock(self._data, self._source.metadata))
                )
            comparisons: list[TransferComparison] = []
            if "messages" in self._parts:
                with self._edit_source(database_lock) as sql:
                    comparisons.append(self._complete_messages(sql))
            if "files" in self._parts:
                asyncio.run(self._copy_files())
                comparisons.append(asyncio.run(self._compare_files()))
            if "metadata" in self._parts:
                comparisons = [*self._complete_metadata(database_lock), *comparisons]
            if database_lock is not None:
                database_lock.require_held()
                if self._target.metadata is not None and "metadata" not in self._parts:
                    database_lock.clear_cluster_state()
        return comparisons

    def _edit_source(self, lock: "DatabaseLock | None") -> AbstractContextManager[SqlConnection]:
        if lock is None:
            return open_writable(self._data / METADATA_FILE)
        return nullcontext(lock.connection)

    def _prepare(self) -> None:
        """Compare the settings with the data, and claim the new backends."""
        now = self._source
        require_intact(self._data, uses_postgres=now.metadata is not None)
        if bool(read_keyspace_id(self._data)) is (now.messages is None):
            where = "on this disk" if now.messages else "in Cassandra"
            raise StorageOpenError(
                f"The messages of {self._data} are {where}, but the current settings say"
                " otherwise. Pass the running server's config file with --config."
            )
        if now.files != (backend := self._get_file_backend()):
            raise StorageOpenError(
                f"The files of {self._data} are in {backend}, but the current settings specify"
                f" {now.files}. Pass the running server's config file with --config."
            )
        if "metadata" in self._parts and self._target.metadata is not None:
            with StoredMetadata(self._data, now.metadata).connect() as sql:
                self._claim_database(self._target.metadata, sql)
        if "files" in self._parts and self._target.files != DISK:
            asyncio.run(self._claim_bucket())

    # Messages

    def _transfer_messages(self) -> "MessageTransfer":
        require_driver()
        from hearth.store.transfer.messages import MessageTransfer

        return MessageTransfer(
            self._data,
            self._source.messages,
            self._target.messages,
            self._progress,
            map_size_bytes=self._target.map_size_bytes,
            reserve_bytes=self._target.reserve_bytes,
        )

    def _sync_messages(self) -> None:
        transfer = self._transfer_messages()
        from hearth.store.cassandra.stamp import read_stamp_history

        with StoredMetadata(self._data, self._source.metadata).connect() as sql:
            history = read_stamp_history(sql)
        transfer.sync(history)

    def _complete_messages(self, sql: SqlConnection) -> TransferComparison:
        result = self._transfer_messages().complete(sql)
        return TransferComparison(
            f"messages in {pluralize(result.channels, 'channel')}",
            result.messages,
            result.before,
            result.after,
        )

    # Metadata

    def _claim_database(self, address: str, source: SqlConnection) -> None:
        from hearth.store.transfer.metadata import claim_target

        known, former = (
            path.read_text().strip() if path.exists() else ""
            for path in (
                self._data / POSTGRES_ID_FILE,
                self._data / PRE_TRANSFER_DIR / POSTGRES_ID_FILE,
            )
        )
        claim_target(self._staging_dir, address, known, former, source)

    def _complete_metadata(self, lock: "DatabaseLock | None") -> list[TransferComparison]:
        from hearth.store.transfer.metadata import DatabaseLock, copy_metadata, stamp_source

        earlier, later = self._source.metadata, self._target.metadata
        copier = FileCopier(self._staging_dir, reserve_bytes=self._target.reserve_bytes)
        self._progress("metadata", 0)
        if later is not None:
            with self._edit_source(lock) as sql:
                self._claim_database(later, sql)  # Messages and files may have taken hours.
                stamp_source(self._staging_dir, sql)
        before, after = copy_metadata(
            self._data, self._staging_dir, earlier, later, copier.checkpoint
        )
        if later is not None:
            with closing(DatabaseLock(self._staging_dir, later)) as target:
                target.clear_cluster_state()
        return [
            TransferComparison(name, table.rows, table.hash, after[name].hash)
            for name, table in before.items()
            if table.rows or after[name].rows
        ]

    # Files

    def _get_file_backend(self) -> str:
        if not (self._data / "bucket").exists():
            return DISK
        from hearth.store.files.bucket_claim import read_bucket_claim

        known = read_bucket_claim(self._data)
        return DISK if known is None else known.place

    async def _claim_bucket(self) -> None:
        """Claim the new bucket. Raises `StorageOpenError` if another server has claimed it."""
        from hearth.store.files.bucket import S3Bucket
        from hearth.store.files.bucket_claim import (
            CLAIM_KEY,
            BucketClaim,
            claim_bucket,
            get_inactive_claim,
            new_bucket_claim,
            read_bucket_claim,
            save_bucket_claim,
        )
        from hearth.store.files.bucket_errors import classify_bucket_error

        bucket = S3Bucket(get_bucket_location(self._target, self._target.files))
        folders = self._data, self._staging_dir, self._data / PRE_TRANSFER_DIR
        own_claims = {
            known.owner for folder in folders if (known := read_bucket_claim(folder)) is not None
        }
        own_claims.add(
            get_inactive_claim(self._data, self._target.files).owner
        )  # After `hearth files copy`.
        try:
            stored = await bucket.get(CLAIM_KEY)
            owner = None if stored is None else msgspec.json.decode(stored, type=BucketClaim).owner
            if owner is not None and owner not in own_claims:
                raise StorageOpenError(
                    f"The files of another server are in {self._target.files}. Set storage.files"
                    " to another bucket or prefix in the new config file. If that server is gone,"
                    f" delete the object {CLAIM_KEY} there."
                )
            # Keep our existing claim, because this transfer may never be completed.
            claim = (
                new_bucket_claim(self._target.files)
                if owner is None
                else BucketClaim(self._target.files, owner)
            )
            save_bucket_claim(self._staging_dir, claim)
            await claim_bucket(bucket, claim.owner)
        except StorageUnavailableError as error:
            fault = bucket.fault or classify_bucket_error(bucket.location, error)
            raise StorageOpenError(f"{fault.text} {fault.todo}") from error

    def _open_endpoints(self) -> "tuple[TransferEndpoint, TransferEndpoint]":
        """Return the source and the target for files."""
        from hearth.store.files.bucket import S3Bucket
        from hearth.store.files.disk import DiskBlobStore
        from hearth.store.files.marker import write_marker
        from hearth.store.transfer.files import DiskEndpoint, S3Endpoint

        source = (
            DiskEndpoint(self._data / "blobs")
            if self._source.files == DISK
            else S3Endpoint(S3Bucket(get_bucket_location(self._source, self._source.files)))
        )
        if self._target.files != DISK:
            return source, S3Endpoint(
                S3Bucket(get_bucket_location(self._target, self._target.files))
            )
        path, reserve_bytes = self._staging_dir / "blobs", self._target.reserve_bytes
        write_marker(path)
        return source, DiskEndpoint(
            path, DiskBlobStore(path, wall=time.time, reserve_bytes=reserve_bytes)
        )

    async def _copy_files(self) -> None:
        from hearth.store.transfer.files import copy_files

        source, target = self._open_endpoints()
        result = await copy_files(
            source,
            target,
            self._target.files,
            self._work_dir,
            lambda folders, result: self._progress("files", folders / 256),
        )
        self.damaged = sorted(result.damaged)
        if self.damaged and not self._without_damaged:
            raise StorageOpenError(
                f"{len(self.damaged)} damaged files were not copied:"
                f" {', '.join(self.damaged[:5])}. Repair them from a backup, or skip them with"
                " --without-damaged."
            )

    async def _compare_files(self) -> TransferComparison:
        """Compare both file listings. The contents were verified during the copy."""
        from hearth.store.files.scrub import HASH_PREFIXES

        source, target = self._open_endpoints()
        before, after, count = hashlib.sha256(), hashlib.sha256(), 0
        for folder in HASH_PREFIXES:
            existing = await target.sizes(folder)
            for name, size in sorted((await source.sizes(folder)).items()):
                if name in self.damaged:
                    continue
                before.update(f"{name} {size}\n".encode())
                after.update(f"{name} {existing.get(name)}\n".encode())
                count += 1
        return TransferComparison("files", count, before.hexdigest(), after.hexdigest())

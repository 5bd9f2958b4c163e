"""Takes a consistent snapshot of the metadata and a keyspace while many leaders write.

The messages are copied first. SQL writes then pause on all leaders, just long enough to begin the
SQL snapshot and to note where each journal ends. Finally, the copy catches up to those rows. The
result is what a crash at that moment would have left, except that a message of the last seconds can
already show a later change.

Without the pause, a message could lack its author, or an import's cursor could pass messages that
the backup lacks.
"""

import asyncio
import time
from contextlib import closing
from pathlib import Path

import lmdb

from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE, BackupError, FileDigest
from hearth.core.messages.log import EntryKind
from hearth.core.ports.errors import (
    DatabaseUnavailableError,
    StorageOpenError,
    StorageUnavailableError,
)
from hearth.store.cassandra.bulk.content import MessageKey
from hearth.store.cassandra.bulk.export import KeyspaceExport
from hearth.store.cassandra.bulk.journals import read_aggregates
from hearth.store.cassandra.bulk.log_file import LogFile
from hearth.store.cassandra.bulk.scan import wait_until_settled
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import PartitionRow, read_partitions
from hearth.store.cassandra.session import REQUEST_TIMEOUT_S
from hearth.store.cassandra.url import KeyspaceLocation
from hearth.store.filesystem import FileCopier, digest_file
from hearth.store.free_space import translate_lmdb_error
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.database import SqlSnapshot
from hearth.store.upgrades.metadata import open_writable

_RETRY_DELAYS_S = 1.0, 3.0, 10.0
"""Delays between attempts to pause. A frozen leader prevents it until its lease is revoked."""


class KeyspaceSnapshot:
    """Implements `StoreSnapshot`. Create it on the event loop, and use it in a thread."""

    is_log_sound = True

    def __init__(
        self, metadata: SqlMetadataStore, location: KeyspaceLocation, map_size_bytes: int
    ) -> None:
        self._metadata, self._location, self._map_size_bytes = metadata, location, map_size_bytes
        self._loop = asyncio.get_running_loop()
        self._sql: SqlSnapshot | None = None
        self.messages, self.paused_s = 0, 0.0
        self.recent_blobs: set[bytes] = set()

    def copy(self, copier: FileCopier, path: Path) -> FileDigest:
        folder = (path / MESSAGES_FILE).parent
        try:
            with (
                closing(CassandraConnection(self._location)) as connection,
                closing(LogFile(folder, self._map_size_bytes, create=True)) as file,
            ):
                self._copy(connection, file, copier, path / METADATA_FILE)
        except (StorageOpenError, lmdb.Error) as error:
            raise BackupError(
                str(translate_lmdb_error(error, path, self._map_size_bytes))
            ) from error
        return digest_file(path / MESSAGES_FILE, lambda: copier.checkpoint(0))

    def close(self) -> None:
        if self._sql is not None:
            self._sql.close()

    def _copy(
        self, connection: CassandraConnection, file: LogFile, copier: FileCopier, metadata: Path
    ) -> None:
        export = KeyspaceExport(connection, file, copier.checkpoint)
        export.scan()
        export.catch_up()
        snapshot, states = self._freeze_with_retries(connection, copier)
        ends = wait_until_settled(connection, states, lambda: copier.checkpoint(0))
        recent = export.catch_up(ends)
        export.copy_pins()
        snapshot.copy(metadata, copier.checkpoint)
        with open_writable(metadata) as sql:
            export.retain_channels(read_aggregates(sql))
            export.copy_journals(sql)
        self._add_recent_files(file, recent)
        file.flush()
        self.messages = file.count()

    def _freeze_with_retries(
        self, connection: CassandraConnection, copier: FileCopier
    ) -> tuple[SqlSnapshot, dict[int, PartitionRow]]:
        delays_s = iter(_RETRY_DELAYS_S)
        while True:
            copier.checkpoint(0)
            try:
                return asyncio.run_coroutine_threadsafe(
                    self._freeze(connection), self._loop
                ).result()
            except (DatabaseUnavailableError, StorageUnavailableError):
                self.close()
                if (delay_s := next(delays_s, None)) is None:
                    raise
            time.sleep(delay_s)

    async def _freeze(
        self, connection: CassandraConnection
    ) -> tuple[SqlSnapshot, dict[int, PartitionRow]]:
        snapshot = self._sql = await self._metadata.open_snapshot()

        def begin() -> dict[int, PartitionRow]:
            with snapshot.pause_leaders():
                snapshot.begin()
                return connection.run(read_partitions(connection.session), REQUEST_TIMEOUT_S)

        async with self._metadata.pause_writes():
            started_at = time.monotonic()
            states = await asyncio.to_thread(begin)
        self.paused_s = time.monotonic() - started_at
        return snapshot, states

    def _add_recent_files(self, file: LogFile, recent: set[MessageKey]) -> None:
        """Keep the files that an edit added after the pause. A consumer recreates their rows."""
        for key in recent:
            content = file.get(key)
            message = None if content is None else content.decode(key)
            if message is not None and message.attachments:
                self.recent_blobs.update(attachment.blob for attachment in message.attachments)
                file.append_row([(int(EntryKind.UPDATE), *key)])

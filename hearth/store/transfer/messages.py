"""Copies a server's messages to another backend for `hearth move`.

Every transfer passes through a log file: the server's own, the new one, or a temporary export.
"""

import secrets
import shutil
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path

from hearth.core.operator.stamps import StampHistory
from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.bulk.content import CopyResult
from hearth.store.cassandra.bulk.export import KeyspaceExport
from hearth.store.cassandra.bulk.load import KeyspaceLoader, ProgressCallback
from hearth.store.cassandra.bulk.log_file import LogFile
from hearth.store.cassandra.bulk.ownership import bind_keyspace, open_state, reserve_keyspace
from hearth.store.cassandra.bulk.scan import last_rows, read_states, scan_journals, trimmed_rows
from hearth.store.cassandra.stamp import has_current_stamp, read_stamp_history
from hearth.store.cassandra.stored import LEDGER_DIR, StoredKeyspace
from hearth.store.data_directory import CASSANDRA_ID_FILE
from hearth.store.filesystem import FileCopier
from hearth.store.messages.backend import MESSAGES_DIR, read_keyspace_id
from hearth.store.messages.gaps import has_unrepaired_gaps
from hearth.store.messages.swap import DATA_FILE, lock_log_files
from hearth.store.sql.database import SqlConnection
from hearth.store.transfer.state import PRE_TRANSFER_DIR, TRANSFER_DIR
from hearth.util.atomic_write import fsync_dir, write_atomically

_LEDGER_BATCH_BYTES = 1 << 20
"""More than one batch adds to the ledger."""


class MessageTransfer:
    """A transfer between two keyspace addresses, of which one can be None for the disk.

    Methods raise `StorageOpenError`, `StorageUnreachableError` and `StorageError`.
    """

    def __init__(
        self,
        data: Path,
        source: str | None,
        target: str | None,
        on_progress: Callable[[str, float], None],
        *,
        map_size_bytes: int,
        reserve_bytes: int,
    ) -> None:
        self._data, self._on_progress, self._map_size_bytes = data, on_progress, map_size_bytes
        self._staging_dir = data / TRANSFER_DIR / "new"
        self._source = None if source is None else StoredKeyspace(data, source, map_size_bytes)
        self._target = None if target is None else StoredKeyspace(data, target, map_size_bytes)
        self._path = (data if source is None else data / TRANSFER_DIR) / MESSAGES_DIR
        self._checkpoint = FileCopier(data, reserve_bytes=reserve_bytes).checkpoint

    def sync(self, history: StampHistory) -> None:
        """Fill the target keyspace, if there is one, while the server may write."""
        if self._target is None:
            return
        with self._reserve(self._target, history) as loader:
            if self._source is not None:
                shutil.rmtree(self._path, ignore_errors=True)
                with (
                    self._source.connect() as connection,
                    closing(LogFile(self._path, self._map_size_bytes, create=True)) as file,
                ):
                    self._source.require_own(connection)
                    KeyspaceExport(connection, file, self._checkpoint).scan()
            with self._open_file() as (file, on_progress):
                loader.sync(file, on_progress)

    def complete(self, sql: SqlConnection) -> CopyResult:
        """Copy the rest, verify it, and add the target's cursors to the stopped server's `sql`."""
        source = self._source
        if source is not None:
            source.require_current(sql)
            source.fence()
        if self._target is None:
            assert source is not None
            result = source.export(self._staging_dir / MESSAGES_DIR, sql, self._checkpoint)
            fsync_dir(self._staging_dir / MESSAGES_DIR)
            return result
        with self._reserve(self._target, read_stamp_history(sql)) as loader:
            if source is None:
                with self._open_file() as (file, on_progress):
                    result = loader.complete(file, sql, on_progress)
            else:
                source.export(self._path, sql, self._checkpoint)
                with source.connect() as connection, self._open_file() as (file, on_progress):
                    # Both keyspaces use the same cursors, so the rows must keep their numbers.
                    states = read_states(connection)
                    rows = scan_journals(connection, trimmed_rows(states), last_rows(states))
                    result = loader.complete(file, sql, on_progress, rows)
            bind_keyspace(loader.connection, read_keyspace_id(self._staging_dir))
        return result

    @contextmanager
    def _reserve(self, target: StoredKeyspace, history: StampHistory) -> Generator[KeyspaceLoader]:
        """Claim the target. It may be the keyspace that this server used before its last move."""
        self._checkpoint(_LEDGER_BATCH_BYTES)
        current = read_keyspace_id(self._data)
        former = read_keyspace_id(self._data / PRE_TRANSFER_DIR)
        if not (id := read_keyspace_id(self._staging_dir)):
            id = former or secrets.token_hex(16)
            write_atomically(self._staging_dir / CASSANDRA_ID_FILE, f"{id}\n".encode())
        with target.connect() as connection:
            state = open_state(connection)
            if current and state.get("id") == current:
                raise StorageOpenError("Both config files specify the same Cassandra keyspace.")
            ledger = self._data / TRANSFER_DIR / LEDGER_DIR
            # A copy of this data directory has the same IDs, and may have moved there since.
            own_ids = (id, former) if has_current_stamp(state, history) else ()
            with reserve_keyspace(connection, ledger, self._map_size_bytes, *own_ids) as loader:
                yield loader

    @contextmanager
    def _open_file(self) -> Generator[tuple[LogFile, ProgressCallback]]:
        def on_progress(count: int) -> None:
            self._checkpoint(_LEDGER_BATCH_BYTES)
            self._on_progress("messages", count / max(file.count(), count))

        if has_unrepaired_gaps(self._path / DATA_FILE):  # Only this file remembers them.
            raise StorageOpenError("Some messages are missing. Run `hearth admin repair` first.")
        with lock_log_files(self._path), closing(LogFile(self._path, self._map_size_bytes)) as file:
            yield file, on_progress

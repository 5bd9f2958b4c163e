"""Migrates, exports and loads a data directory's keyspace while no server uses it."""

import secrets
import shutil
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path

import lmdb

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.bulk.content import CopyResult
from hearth.store.cassandra.bulk.export import export_idle
from hearth.store.cassandra.bulk.load import ProgressCallback
from hearth.store.cassandra.bulk.log_file import LogFile
from hearth.store.cassandra.bulk.ownership import (
    bind_keyspace,
    open_state,
    release_keyspace,
    reserve_keyspace,
)
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import StartupHistory, take_over_all
from hearth.store.cassandra.heartbeat import require_no_other_server
from hearth.store.cassandra.keyspace import explain_open_errors, has_tables, read_server_table
from hearth.store.cassandra.legacy.migration import delete_first_format, migrate_keyspace
from hearth.store.cassandra.legacy.replica import sync_replica
from hearth.store.cassandra.stamp import has_current_stamp, read_stamp_history
from hearth.store.cassandra.tables import FORMAT
from hearth.store.cassandra.url import parse_cassandra_url
from hearth.store.data_directory import CASSANDRA_ID_FILE, POSTGRES_ID_FILE, delete_search_index
from hearth.store.filesystem import FileCopier
from hearth.store.free_space import translate_lmdb_error
from hearth.store.location import has_moved
from hearth.store.messages.backend import MESSAGES_DIR, STARTS_FILE, read_keyspace_id
from hearth.store.messages.files import delete_log, install_log
from hearth.store.sql.database import SqlConnection
from hearth.store.transfer.stamps import has_doubt
from hearth.util.atomic_write import fsync_dir, write_atomically

LEDGER_DIR, NEW_LOG_DIR = "messages.ledger", "messages.new"


class StoredKeyspace:
    """The keyspace at `address`, as seen from the data directory `data`.

    Before any change, the caller must claim the metadata, so that a running server keeps its
    messages. Methods raise `StorageOpenError`, `StorageUnreachableError` and `StorageError`.
    """

    def __init__(self, data: Path, address: str, map_size_bytes: int) -> None:
        self._data, self._map_size_bytes = data, map_size_bytes
        self._log, self._ledger = data / MESSAGES_DIR, data / LEDGER_DIR
        self._location = parse_cassandra_url(address)

    @contextmanager
    def connect(self) -> Generator[CassandraConnection]:
        """Connect, and translate the errors of the block."""
        location = self._location
        try:
            with (
                explain_open_errors(location),
                closing(CassandraConnection(location)) as connection,
            ):
                yield connection
        except lmdb.Error as error:
            translated = translate_lmdb_error(error, self._data, self._map_size_bytes)
            if translated is error:
                translated = StorageOpenError(f"The messages cannot be copied: {error}.")
            raise translated from error

    # State

    def id(self) -> str:
        """Return the ID that ties the keyspace to data directories, or an empty string."""
        return self._read_state().get("id", "")

    def has_nodes(self) -> bool:
        """Return whether a node of a cluster was the last one to open the keyspace."""
        return not self._read_state().keys().isdisjoint(("cluster", "lease"))

    def has_first_format(self) -> bool:
        """Return whether the keyspace predates partitions."""
        return "format" not in self._read_state()

    def needs_upgrade(self) -> bool:
        """Return whether `upgrade` has work. Opening the log explains a foreign keyspace."""
        state = self._read_state()
        leftovers = self._data / MESSAGES_FILE, self._ledger, self._data / NEW_LOG_DIR
        return state.get("id") == read_keyspace_id(self._data) and (
            "format" not in state or "migrating" in state or any(map(Path.exists, leftovers))
        )

    def _read_state(self) -> dict[str, str]:
        with self.connect() as connection:
            return read_server_table(connection) if has_tables(connection) else {}

    def require_own(
        self, connection: CassandraConnection, *, any_format: bool = False
    ) -> dict[str, str]:
        """Return the `server` table, unless the keyspace has other or unreadable messages."""
        state, name = open_state(connection), self._location.name
        if state.get("id") != read_keyspace_id(self._data):
            raise StorageOpenError(f"The messages of this data directory are not in {name}.")
        if state.get("format", FORMAT) != FORMAT:
            raise StorageOpenError(f"A newer version has changed {name}. Use that version.")
        if "format" not in state and not any_format:
            raise StorageOpenError(
                f"An earlier version wrote {name}. Start this version once with the current"
                " settings, stop it, and run the command again."
            )
        if not (self._data / POSTGRES_ID_FILE).exists():
            StartupHistory(self._data / STARTS_FILE).check(connection, state.get("start"))
        return state

    def require_current(self, sql: SqlConnection) -> None:
        """Raise `StorageOpenError` if `sql` may be outdated or copied. Call it before `fence`."""
        with self.connect() as connection:
            state = self.require_own(connection, any_format=True)
        is_outdated = state.get("stamp") and not has_current_stamp(state, read_stamp_history(sql))
        if is_outdated or has_doubt(sql) or has_moved(self._data):
            raise StorageOpenError(
                f"Another copy of this data may need {self._location.name}, so the messages stay as"
                " they are. If this is the server to keep, run `hearth admin confirm-data`, and try"
                " again. To give a copy its own storage, restore a backup there."
            )

    # Changes

    def fence(self, *, is_node: bool = False) -> None:
        """Shut out all writers. For the first format, also bring the replica up to date."""
        with self.connect() as connection:
            state = self.require_own(connection, any_format=True)
            require_no_other_server(connection, self._data, is_node=is_node)
            if "format" in state:
                take_over_all(connection)
            else:
                sync_replica(connection, self._log, state, self._map_size_bytes)

    def upgrade(self, sql: SqlConnection) -> None:
        """Migrate the first format, if necessary, and delete this node's replica. Idempotent."""
        with self.connect() as connection:
            state = self.require_own(connection, any_format=True)
            if "format" not in state:
                sync_replica(connection, self._log, state, self._map_size_bytes)
                migrate_keyspace(connection, self._log, self._ledger, sql, self._map_size_bytes)
            if "format" not in state or "migrating" in state:
                delete_first_format(connection)
        self._delete_local_files()

    def export(
        self, path: Path, sql: SqlConnection, checkpoint: Callable[[int], None]
    ) -> CopyResult:
        """Replace `path` with a log of the fenced keyspace, and convert the cursors in `sql`."""
        shutil.rmtree(path, ignore_errors=True)
        with self.connect() as connection:
            self.require_own(connection)
            with closing(LogFile(path, self._map_size_bytes, create=True)) as file:
                return export_idle(connection, file, sql, checkpoint)

    def move_to_disk(self, sql: SqlConnection, reserve_bytes: int) -> CopyResult:
        """Move the messages into the data directory, and release the keyspace."""
        if self.has_nodes():  # The lock of this directory does not stop the other nodes.
            raise StorageOpenError(
                f"The messages in {self._location.name} belong to a cluster, and another node may"
                " be writing them. Stop all nodes, remove the [cluster] section, and start Hearth"
                " once on this machine. Then stop it and run the command again."
            )
        self.require_current(sql)
        self.fence()
        data, copier = self._data, FileCopier(self._data, reserve_bytes=reserve_bytes)
        result = self.export(data / NEW_LOG_DIR, sql, copier.checkpoint)
        install_log(data / NEW_LOG_DIR, self._log)
        delete_search_index(data)
        (data / CASSANDRA_ID_FILE).unlink()
        fsync_dir(data)
        self.release()
        return result

    def move_from_disk(
        self, sql: SqlConnection, on_progress: ProgressCallback = lambda count: None, id: str = ""
    ) -> CopyResult:
        """Move the data directory's log into the unused keyspace. An interrupted call resumes."""
        id = id or secrets.token_hex(16)
        with (
            self.connect() as connection,
            closing(LogFile(self._log, self._map_size_bytes)) as file,
            reserve_keyspace(connection, self._ledger, self._map_size_bytes) as loader,
        ):
            result = loader.complete(file, sql, on_progress)
            bind_keyspace(connection, id)
        self._save_id(id)
        self._delete_local_files()
        return result

    def release(self) -> None:
        """Lock out all servers, including older versions, until the keyspace is filled again."""
        with self.connect() as connection:
            release_keyspace(connection)

    def refill(self, id: str, sql: SqlConnection) -> None:
        """Replace the released keyspace's messages with the data directory's log. Idempotent.

        The new `id` keeps out every node that still has state from the replaced messages.
        """
        if self.id() != id:
            self.move_from_disk(sql, id=id)
        shutil.rmtree(self._ledger, ignore_errors=True)
        self._save_id(id)

    def _save_id(self, id: str) -> None:
        write_atomically(self._data / CASSANDRA_ID_FILE, f"{id}\n".encode())

    def _delete_local_files(self) -> None:
        delete_search_index(self._data)  # It follows the log's journal.
        delete_log(self._log)
        for path in (self._ledger, self._data / NEW_LOG_DIR):
            shutil.rmtree(path, ignore_errors=True)

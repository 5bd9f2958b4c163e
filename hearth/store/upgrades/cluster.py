"""Coordinates a rollback with the other nodes of a cluster.

Only the node that migrated the data has the snapshot. A note in the database identifies it.
"""

import time
from typing import TYPE_CHECKING, Protocol

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.data_directory import CASSANDRA_ID_FILE
from hearth.store.identity import ServerIdentity, read_identity
from hearth.store.sql.database import SqlConnection
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import (
    SNAPSHOT_DIR,
    VERSION_FILE,
    clean_up,
    delete_derived_data,
    discard,
    read_last_upgrade,
)
from hearth.util.atomic_write import fsync_dir, write_atomically

if TYPE_CHECKING:
    from hearth.store.cassandra.stored import StoredKeyspace

SNAPSHOT_NOTE = "snapshot"
"""The name of the note with the `SnapshotHolder`.

It is empty if the last migration had no snapshot.
"""

_DISCONNECT_TIMEOUT_S = 3.0
"""How long to wait for a stopped node's connections to close."""

_OTHER_NODES_SQL = (
    "SELECT 1 FROM pg_stat_activity WHERE datname = current_database()"
    " AND application_name ~ '^hearth-.*-(read|write)$' AND pid <> pg_backend_pid()"
)


class SnapshotHolder(Struct, frozen=True):
    """The node that has the snapshot of the last migration, and the Unix time of the snapshot."""

    node: str
    wall: float


def decode_holder(note: bytes) -> SnapshotHolder | None:
    """Return the content of the note."""
    return msgspec.json.decode(note, type=SnapshotHolder) if note else None


class Sealer(Protocol):
    """The key of the cluster."""

    def seal(self, plaintext: bytes) -> bytes: ...
    def unseal(self, sealed: bytes) -> bytes | None: ...


class ClusterRollback:
    """A stopped node's view of its cluster. All methods can raise `StorageOpenError`."""

    def __init__(self, metadata: StoredMetadata, key: Sealer) -> None:
        self._metadata, self._data, self._key = metadata, metadata.data, key

    def require_snapshot(self) -> None:
        """Raise unless this node has the snapshot of the last migration.

        A node that was killed before migrating may have a different snapshot.
        """
        holder = decode_holder(
            self._select_value("hearth_notes", f"content FROM {{}} WHERE name = '{SNAPSHOT_NOTE}'")
        )
        local = read_last_upgrade(self._data)
        if holder is None:
            raise StorageOpenError(
                "This cluster has no snapshot, so there is nothing to roll back. If the last"
                " upgrade made no snapshot, restore a backup from before it."
            )
        if local is None or local.wall != holder.wall:
            raise StorageOpenError(
                f"The snapshot of this cluster was made on {holder.node}. Stop all nodes, and run"
                " the command there first. If the snapshot is gone, restore a backup."
            )

    def require_stopped(self, since: int | None = None) -> int:
        """Raise if a node is running or has run after the mark `since`. Return a new mark."""
        deadline = time.monotonic() + _DISCONNECT_TIMEOUT_S
        with self._metadata.connect() as connection:
            while (
                runs := connection.one(_OTHER_NODES_SQL) is not None
            ) and time.monotonic() < deadline:
                time.sleep(0.1)
            [(total,)] = connection.all("SELECT coalesce(sum(epoch), 0) FROM hearth_partitions")
        epoch = int(total)
        if runs or since not in (None, epoch):
            raise StorageOpenError(
                "Another node of the cluster is running. Stop Hearth on all machines, and run the"
                " command again."
            )
        return epoch

    def publish_identity(self, connection: SqlConnection) -> None:
        """Within the open transaction, make this node's keyspace that of the cluster."""
        identity = read_identity(self._data)
        assert identity is not None
        sealed = self._key.seal(msgspec.msgpack.encode(identity))
        connection.execute("UPDATE hearth_shared SET sealed = ?", (sealed,))
        connection.execute("DELETE FROM hearth_notes WHERE name = ?", (SNAPSHOT_NOTE,))

    def follow(self, keyspace: "StoredKeyspace") -> bool:
        """Delete this node's derived data if another node has rolled the messages back.

        Return whether that was the case.
        """
        local, shared = read_identity(self._data), self._read_shared_identity()
        if local is None or shared is None or local.messages == shared.messages:
            return False
        if replace(local, messages=shared.messages, files=shared.files) != shared:
            return False  # The directory belongs to another server.
        has_led = (self._data / VERSION_FILE).exists()  # Other nodes may not reach Cassandra.
        if has_led and keyspace.id() != shared.messages.decode().strip():
            return False  # This node has moved the messages, and the others do not know it yet.
        delete_derived_data(self._data)
        (self._data / MESSAGES_FILE).unlink(missing_ok=True)
        discard(self._data, SNAPSHOT_DIR)
        clean_up(self._data)
        fsync_dir(self._data)
        write_atomically(self._data / CASSANDRA_ID_FILE, shared.messages)
        return True

    def _read_shared_identity(self) -> ServerIdentity | None:
        sealed = self._select_value("hearth_shared", "sealed FROM {}")
        plain = self._key.unseal(sealed) if sealed else b""
        if plain is None:
            raise StorageOpenError("cluster.key does not match this cluster's key. Correct it.")
        return msgspec.msgpack.decode(plain, type=ServerIdentity) if plain else None

    def _select_value(self, table: str, source: str) -> bytes:
        """Return the only value of a query, or nothing. Earlier versions lack some tables."""
        with self._metadata.connect() as connection:
            if not _has_table(connection, table):
                return b""
            row = connection.one(f"SELECT {source.format(table)}")
        return b"" if row is None else bytes(row[0])


def _has_table(connection: SqlConnection, name: str) -> bool:
    return connection.one(f"SELECT 1 WHERE to_regclass('{name}') IS NOT NULL") is not None

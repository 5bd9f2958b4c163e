"""Reads and replaces messages in Cassandra through their local copy."""

from collections.abc import Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.ports.errors import StorageUnavailableError, StorageUnreachableError
from hearth.store.data_directory import CASSANDRA_ID_FILE
from hearth.store.filesystem import write_durably
from hearth.store.messages.backend import (
    MESSAGES_DIR,
    missing_keyspace_error,
    read_keyspace_id,
    require_driver,
)
from hearth.store.upgrades.metadata import StoredMetadata

if TYPE_CHECKING:
    from hearth.store.cassandra.connection import CassandraConnection


class StoredKeyspace:
    """The keyspace at `address`, which has the messages of the data directory `data`.

    All methods can raise `StorageOpenError` and `StorageUnreachableError`.
    """

    def __init__(self, data: Path, address: str, map_size_bytes: int) -> None:
        self._data, self._address, self._map_size_bytes = data, address, map_size_bytes

    def catch_up(self, metadata: StoredMetadata, lease: int | None) -> None:
        """Sync the local copy and fence off any earlier leader.

        `lease` is the cluster's latest epoch. The claim comes first: a server that is still running
        must keep its messages.
        """
        from hearth.store.messages.backend import connect_keyspace

        with metadata.connect(claim=True):
            connect_keyspace(
                self._data,
                self._address,
                self._map_size_bytes,
                new=not metadata.has_users(),
                alone=metadata.address is None,
                lease=lease,
            ).close()

    def id(self) -> str:
        """Return the ID that ties the keyspace to data directories, or an empty string."""
        return self._read_state().get("id", "")

    def has_nodes(self) -> bool:
        """Return whether a node of a cluster was the last one to open the keyspace."""
        return "lease" in self._read_state()

    def release(self) -> None:
        """Lock out all servers, including older versions, until `refill` is done."""
        with self._connect() as connection:
            from hearth.store.cassandra.transfer import release_keyspace

            release_keyspace(connection)

    def refill(self, id: str) -> None:
        """Replace all messages with the local copy, under a new ID. Idempotent.

        The new ID invalidates all other copies of the replaced messages.
        """
        state = self._read_state()
        if state.get("id") == id and "filling" not in state:
            return
        with self._connect() as connection:
            from hearth.store.cassandra.transfer import copy_to_keyspace

            copy_to_keyspace(
                self._data / MESSAGES_DIR,
                connection.location,
                id,
                self._save_id,
                self._map_size_bytes,
            )

    def _save_id(self, id: str) -> None:
        write_durably(self._data / CASSANDRA_ID_FILE, f"{id}\n".encode())

    def _read_state(self) -> dict[str, str]:
        with self._connect() as connection:
            from hearth.store.cassandra.keyspace import read_server_table

            return read_server_table(connection)

    @contextmanager
    def _connect(self) -> Generator["CassandraConnection"]:
        """Connect. Only then can the modules for Cassandra be imported."""
        require_driver()
        from hearth.store.cassandra.connection import CassandraConnection
        from hearth.store.cassandra.url import parse_cassandra_url

        location = parse_cassandra_url(self._address)
        try:
            with closing(CassandraConnection(location)) as connection:
                yield connection
        except StorageUnavailableError as error:
            raise StorageUnreachableError(
                f"Hearth cannot use {location.name}: {error}", "messages"
            ) from error


def get_keyspace(data: Path, address: str | None, map_size_bytes: int) -> StoredKeyspace | None:
    """Return the keyspace of a data directory, or None if its messages are on the disk alone.

    `address` is the `messages` setting. Raises `StorageOpenError` if it is missing.
    """
    if not read_keyspace_id(data):
        return None
    if address is None:
        raise missing_keyspace_error(data)
    return StoredKeyspace(data, address, map_size_bytes)

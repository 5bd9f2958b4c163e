"""Finds the keyspace of a data directory without importing the driver unless there is one."""

from pathlib import Path
from typing import TYPE_CHECKING

from hearth.store.messages.backend import missing_keyspace_error, read_keyspace_id, require_driver

if TYPE_CHECKING:
    from hearth.store.cassandra.stored import StoredKeyspace


def get_keyspace(data: Path, address: str | None, map_size_bytes: int) -> "StoredKeyspace | None":
    """Return the keyspace of a data directory, or None if its messages are on the disk.

    `address` is the `messages` setting. Raises `StorageOpenError` if it is missing.
    """
    if not read_keyspace_id(data):
        return None
    if address is None:
        raise missing_keyspace_error(data)
    return keyspace_at(data, address, map_size_bytes)


def keyspace_at(data: Path, address: str, map_size_bytes: int) -> "StoredKeyspace":
    """Return a keyspace that need not belong to the data directory yet."""
    require_driver()
    from hearth.store.cassandra.stored import StoredKeyspace

    return StoredKeyspace(data, address, map_size_bytes)

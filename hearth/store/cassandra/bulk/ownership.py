"""Reserves a keyspace for a load, and then binds it to a server.

No version opens a keyspace without an `id` in its `server` table. During a load, the row `filling`
takes its place.
"""

from collections.abc import Generator, Mapping
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.cassandra.bulk.load import KeyspaceLoader
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.keyspace import create_tables, find_keyspace_problems, read_server_table
from hearth.store.cassandra.stamp import clear_stamp
from hearth.store.cassandra.tables import FORMAT, TABLES

_PERMANENT_TABLES = "server", "epochs", "fenced"
"""These keep a former writer from coming back."""


class Filling(Struct):
    """The value of `filling`. `source` identifies the load; only earlier versions use the rest."""

    source: str
    table: int = 0
    key: bytes = b""


def set_values(connection: CassandraConnection, **values: str | None) -> None:
    """Change rows of the `server` table in the given order. None deletes one."""
    for name, value in values.items():
        if value is None:
            connection.all("DELETE FROM {}.server WHERE name = ?", (name,))
        else:
            connection.all("INSERT INTO {}.server (name, value) VALUES (?, ?)", (name, value))


def open_state(connection: CassandraConnection) -> dict[str, str]:
    """Create the missing tables, and return the `server` table. Raises `StorageOpenError`."""
    for text, remedy in find_keyspace_problems(connection):
        raise StorageOpenError(f"{text} {remedy}")
    create_tables(connection)
    return read_server_table(connection)


def get_load_token(state: Mapping[str, str]) -> str:
    """Return the token of an unfinished load, or an empty string."""
    return msgspec.json.decode(state["filling"], type=Filling).source if "filling" in state else ""


def release_keyspace(connection: CassandraConnection, token: str = "left") -> None:  # noqa: S107
    """Lock out every server. Any load with another token empties the keyspace first."""
    set_values(connection, filling=msgspec.json.encode(Filling(token)).decode(), id=None)


def empty_keyspace(connection: CassandraConnection, timestamp: int) -> None:
    """Delete the messages of either format. This needs all of Cassandra's nodes."""
    release_keyspace(connection)
    drop_change_log(connection, timestamp)
    for table in TABLES.keys() - _PERMANENT_TABLES:
        connection.execute_ddl(f"TRUNCATE {{}}.{table}")
    set_values(connection, format=None, migrating=None, cluster=None, start=None)
    clear_stamp(connection)


def drop_change_log(connection: CassandraConnection, timestamp: int) -> None:
    """Drop the first format's `changes`, without which no version of that format starts."""
    # By default, Cassandra would keep a snapshot of the deleted text. ScyllaDB lacks this option.
    with suppress(StorageUnavailableError):
        connection.execute_ddl("ALTER TABLE {}.changes WITH allow_auto_snapshot = false")
    connection.execute_ddl("DROP TABLE IF EXISTS {}.changes")
    # A timestamp from the clock would outrank the counters that the first format writes.
    delete = "DELETE FROM {}.server USING TIMESTAMP ? WHERE name IN ('settled', 'oldest')"
    connection.all(delete, (timestamp,))
    set_values(connection, lease=None)


@contextmanager
def reserve_keyspace(
    connection: CassandraConnection, ledger: Path, map_size_bytes: int, *own_ids: str
) -> Generator[KeyspaceLoader]:
    """Start or resume a load into an unused keyspace, or into one with any of `own_ids`."""
    state = open_state(connection)
    token = get_load_token(state)
    if state.get("id", "") not in ("", *own_ids) and not (token and (ledger / token).is_dir()):
        raise StorageOpenError(
            f"The messages of another server are in {connection.location.name}. Set"
            " storage.messages to an empty keyspace."
        )
    with closing(KeyspaceLoader(connection, ledger, token, map_size_bytes)) as loader:
        if not loader.is_resumed and (token or state.get("id")):
            empty_keyspace(connection, next(loader.timestamps))
        release_keyspace(connection, loader.token)
        yield loader


def bind_keyspace(connection: CassandraConnection, id: str) -> None:
    """Let the server `id` use a loaded keyspace. The load stays resumable until it has started."""
    clear_stamp(connection)
    set_values(connection, start=None, format=FORMAT, id=id)

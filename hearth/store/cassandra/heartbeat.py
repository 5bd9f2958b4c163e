"""Heartbeats in the `server` table, which keep a copy of the data from fencing a running server.

They compare no clocks: a server is alive if its row changes. Fencing still decides who may write.
"""

import asyncio
import time
from contextlib import suppress
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.write_ahead import WriteAheadLog
from hearth.store.data_directory import REFUSED_FILE
from hearth.store.location import identify_instance
from hearth.util.atomic_write import write_atomically

HEARTBEAT_INTERVAL_S = 1.0

WATCH_S = 6.0
"""A server counts as crashed after its heartbeat has stood still for this long."""

_POLL_INTERVAL_S = 0.25
_STOP_TIMEOUT_S = 1.0

_PREFIX = "heartbeat/"
_CLUSTER_SEPARATOR = "@"
_NODE, _SERVER = "node", "server"

_INSERT = "INSERT INTO {}.server (name, value) VALUES (?, ?) USING TTL 86400"


class Heartbeat:
    """The heartbeat of the process that has locked the directory `data`.

    `cluster` identifies a node's database, and is 0 outside a cluster.
    """

    def __init__(self, wal: WriteAheadLog, data: Path, *, cluster: int) -> None:
        self._wal = wal
        self._name = _PREFIX + identify_instance(data)
        if cluster:
            self._name += f"{_CLUSTER_SEPARATOR}{cluster}"
        self._kind = _NODE if cluster else _SERVER

    async def send(self) -> None:
        """Show that this process is alive, unless it was fenced. Outages have their own alert."""
        with suppress(StorageUnavailableError):
            self._wal.require_writable()
            await self._wal.session.write((_INSERT, (self._name, self._kind)))

    async def clear(self) -> None:
        """Spare the next server the wait."""
        delete = "DELETE FROM {}.server WHERE name = ?"
        with suppress(StorageUnavailableError, TimeoutError):
            async with asyncio.timeout(_STOP_TIMEOUT_S):
                await self._wal.session.write((delete, (self._name,)))


def require_no_other_server(
    connection: CassandraConnection, data: Path, *, is_node: bool, only_cluster: int = 0
) -> None:
    """Raise `StorageOpenError` if another data directory is using the keyspace.

    The caller holds the lock of `data`. Nodes ignore each other, because leases coordinate them,
    but an unconfirmed one passes its own cluster as `only_cluster`, and yields to any other.
    """
    refused, name = data / REFUSED_FILE, connection.location.name
    if not refused.exists():
        other = _find_live_server(connection, data, only_cluster, is_node=is_node)
        if other is None:
            return
        # This refusal isn't stored, because the others may be peers from before a database's move.
        if is_node and other == _NODE:
            raise StorageOpenError(
                f"Nodes of another database are running with {name}, so this data may be a copy."
                " If the database has moved, restart them. Otherwise, use a separate keyspace."
            )
        with suppress(OSError):
            write_atomically(refused, b"")
    # A node has no offline commands.
    remedy = f"delete {refused}" if is_node else "run `hearth admin confirm-data` here"
    raise StorageOpenError(
        f"Another server was running with {name}, so this data may be a copy, or outdated. If the"
        " server has moved, retire this one. If the other is the copy, stop it, and"
        f" {remedy}. To run both, restore a backup into a separate keyspace."
    )


def _find_live_server(
    connection: CassandraConnection, data: Path, only_cluster: int, *, is_node: bool
) -> str | None:
    """Return the kind of another server whose heartbeat changes, if there is one."""
    own = _PREFIX + identify_instance(data)

    def is_other(name: str, kind: str) -> bool:
        instance, _, cluster = name.partition(_CLUSTER_SEPARATOR)
        if not name.startswith(_PREFIX) or instance == own:
            return False
        if only_cluster and cluster:
            return cluster != str(only_cluster)
        return not (is_node and kind == _NODE)

    def read_heartbeats() -> set[tuple[int, str, str]]:
        rows = connection.all("SELECT name, value, WRITETIME(value) FROM {}.server")
        return {(timestamp, name, kind) for name, kind, timestamp in rows if is_other(name, kind)}

    first = latest = read_heartbeats()
    deadline = time.monotonic() + WATCH_S
    while latest and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL_S)
        latest = read_heartbeats()
        for _, _, kind in latest - first:
            return kind
    for timestamp, name, _ in latest:
        connection.all("DELETE FROM {}.server USING TIMESTAMP ? WHERE name = ?", (timestamp, name))
    return None

"""Heartbeats in the `server` table, which keep a copy of the data from fencing a running server.

They compare no clocks: a server is alive if its row changes. Fencing still decides who may write.
Data that has moved is only a guest until it is confirmed, so its original can return at any time.
"""

import asyncio
import time
from contextlib import suppress
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import StartupHistory
from hearth.store.cassandra.write_ahead import WriteAheadLog
from hearth.store.filesystem import write_durably
from hearth.store.location import has_moved, identify_instance

HEARTBEAT_INTERVAL_S = 1.0

WATCH_S = 6.0
"""A server counts as crashed after its heartbeat has stood still for this long."""

REFUSED_FILE = "messages.refused"
"""Keeps a copy that retries its start from taking over while the original restarts."""

_POLL_INTERVAL_S = 0.25
_STOP_TIMEOUT_S = 1.0

_PREFIX = "heartbeat/"
_CLUSTER_SEPARATOR = "@"
_NODE, _SERVER, _GUEST = "node", "server", "guest"

_IGNORED_KINDS = {_NODE: (_NODE, _GUEST), _SERVER: (_GUEST,), _GUEST: ()}
"""The kinds that a start doesn't wait for. Leases coordinate the nodes, and a guest gets fenced."""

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
        self._kind = _get_kind(data, is_node=bool(cluster))

    async def send(self) -> None:
        """Show that this process is alive, unless it was fenced. Outages have their own alert."""
        with suppress(StorageUnavailableError):
            self._wal.require_writable()
            await self._wal.session.write((_INSERT, (self._name, self._kind)))

    async def confirm(self, starts: Path | None) -> None:
        """Let a guest keep its original out. `starts` is the file of its `StartupHistory`.

        Raises `StorageUnavailableError`.
        """
        if self._kind != _GUEST:
            return
        if starts is not None:
            session = self._wal.session
            rows = await session.select("SELECT value FROM {}.server WHERE name = 'start'")
            id = await asyncio.to_thread(StartupHistory(starts).add, rows[0][0] if rows else None)
            await session.write(("INSERT INTO {}.server (name, value) VALUES ('start', ?)", (id,)))
        self._kind = _SERVER
        await self.send()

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

    The caller holds the lock of `data`. An unconfirmed node passes its own cluster as
    `only_cluster`, so that it leaves the keyspace to any other.
    """
    refused = data / REFUSED_FILE
    if refused.exists() or _is_other_server_alive(connection, data, only_cluster, is_node=is_node):
        with suppress(OSError):
            write_durably(refused, b"")
        raise StorageOpenError(
            f"Another server was running with {connection.location.name}, so this data may be a"
            " copy. To run both, restore a backup into a separate keyspace. To replace the other"
            f" server, stop it, delete {refused}, and try again."
        )


def _get_kind(data: Path, *, is_node: bool) -> str:
    if is_node:
        return _NODE
    return _GUEST if has_moved(data) else _SERVER


def _is_other_server_alive(
    connection: CassandraConnection, data: Path, only_cluster: int, *, is_node: bool
) -> bool:
    own = _PREFIX + identify_instance(data)
    ignored = _IGNORED_KINDS[_get_kind(data, is_node=is_node)]

    def is_other(name: str, kind: str) -> bool:
        instance, _, cluster = name.partition(_CLUSTER_SEPARATOR)
        if not name.startswith(_PREFIX) or instance == own:
            return False
        if only_cluster and cluster:
            return cluster != str(only_cluster)
        return kind not in ignored

    def read_heartbeats() -> set[tuple[int, str]]:
        rows = connection.all("SELECT name, value, WRITETIME(value) FROM {}.server")
        return {(timestamp, name) for name, kind, timestamp in rows if is_other(name, kind)}

    first = latest = read_heartbeats()
    deadline = time.monotonic() + WATCH_S
    while latest and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL_S)
        latest = read_heartbeats()
        if latest - first:
            return True
    for crashed in latest:
        connection.all("DELETE FROM {}.server USING TIMESTAMP ? WHERE name = ?", crashed)
    return False

"""An agent's connection to PostgreSQL, for the state that all nodes share."""

import asyncio
import os
import socket
import time
from collections.abc import Mapping, Set
from typing import NamedTuple, TypeVar

import msgspec

from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.core.cluster.reachability import LinkReport, LinkReports
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.migrate import find_unknown_migrations
from hearth.store.sql.postgres import PostgresConnection, PostgresEngine
from hearth.store.sql.postgres_claim import ROW_AGE_SQL, FencingToken
from hearth.store.sql.postgres_connection import RETRY_AFTER_S
from hearth.store.sql.postgres_leases import PostgresLeaseStore, create_lease_tables, lock_cluster
from hearth.util.tcp_info import read_response_time_s

T = TypeVar("T")

_REPORT_COLUMNS = (
    "host TEXT, port BIGINT, report BYTEA NOT NULL, renewed_at TIMESTAMPTZ NOT NULL,"
    " PRIMARY KEY (host, port)"
)

_TABLES = (
    "CREATE TABLE IF NOT EXISTS hearth_shared (sealed BYTEA NOT NULL)",
    "CREATE TABLE IF NOT EXISTS hearth_notes (name TEXT PRIMARY KEY, content BYTEA NOT NULL)",
    f"CREATE TABLE IF NOT EXISTS hearth_links ({_REPORT_COLUMNS})",
    f"CREATE TABLE IF NOT EXISTS hearth_nodes ({_REPORT_COLUMNS})",
)

_DELETE_DEAD_NODES_SQL = f"DELETE FROM hearth_nodes WHERE {ROW_AGE_SQL} > 3600"  # noqa: S608


class ClockReading(NamedTuple):
    """One query for the database's time."""

    ahead_s: float
    """How far this machine's clock is certainly ahead, however slow the response was."""
    round_trip_s: float


class PostgresClusterStore:
    """Each method is one transaction, and can raise `DatabaseUnavailableError`."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self.leases = PostgresLeaseStore(database)

    @classmethod
    async def open(cls, address: str) -> "PostgresClusterStore":
        """Connect to the database at `address`. Raises `StorageOpenError`."""
        engine = PostgresEngine(address, "", new=False, readonly=True)

        def initialize(connection: SqlConnection) -> None:
            connection.begin(write=True)
            lock_cluster(connection)
            for statement in _TABLES:
                connection.execute(statement)
            create_lease_tables(connection)
            connection.execute(_DELETE_DEAD_NODES_SQL)
            connection.commit()

        return cls(await asyncio.to_thread(Database, engine, initialize))

    async def read_clock(self) -> ClockReading:
        """Compare this machine's clock with the database's, and time the round trip."""
        query = "SELECT (1e6 * extract(epoch FROM clock_timestamp()))::bigint"

        def read(connection: SqlConnection) -> ClockReading:
            assert isinstance(connection, PostgresConnection)
            started_at = time.monotonic()
            earliest = time.time()
            [(wall_us,)] = connection.all(query)
            elapsed_s = time.monotonic() - started_at
            wall = wall_us / 1e6
            ahead_s = min(max(wall, earliest), earliest + elapsed_s) - wall
            # In a busy process, this thread waits for the GIL. The kernel's times exclude that.
            with socket.socket(fileno=os.dup(connection.fileno())) as sock:
                kernel_s = read_response_time_s(sock)
            return ClockReading(ahead_s, min(elapsed_s, kernel_s or elapsed_s))

        return await self._database.read(read)

    async def shared(self, first: bytes) -> bytes:
        """Return the cluster's shared state, initializing it to `first` if it is empty."""

        def read(connection: SqlConnection) -> bytes:
            lock_cluster(connection)
            row = connection.one("SELECT sealed FROM hearth_shared")
            if row is None:
                connection.execute("INSERT INTO hearth_shared VALUES (?)", (first,))
            return first if row is None else bytes(row[0])

        return await self._database.write(read)

    async def share(self, sealed: bytes) -> None:
        """Replace the cluster's shared state."""
        await self._database.write(
            lambda connection: connection.execute("UPDATE hearth_shared SET sealed = ?", (sealed,))
        )

    async def read_note(self, name: str) -> bytes:
        """Return a note that a leader wrote for all nodes, if any."""

        def read(connection: SqlConnection) -> bytes:
            row = connection.one("SELECT content FROM hearth_notes WHERE name = ?", (name,))
            return b"" if row is None else bytes(row[0])

        return await self._database.read(read)

    async def write_note(self, name: str, content: bytes, fence: FencingToken) -> None:
        """Replace a note, unless this leader is fenced."""

        def write(connection: SqlConnection) -> None:
            lock_cluster(connection)
            if not connection.one(fence.query):
                raise DatabaseUnavailableError(
                    "Another node in this cluster has taken over writes.", RETRY_AFTER_S
                )
            connection.execute(
                "INSERT INTO hearth_notes VALUES (?, ?)"
                " ON CONFLICT (name) DO UPDATE SET content = excluded.content",
                (name, content),
            )

        await self._database.write(write)

    async def list_node(self, node: NodeAddress, record: NodeRecord | None) -> None:
        """See `DirectoryStore`."""
        await self._write_report("hearth_nodes", node, record)

    async def listed_nodes(self, max_age_s: float) -> Mapping[NodeAddress, NodeRecord]:
        """See `DirectoryStore`."""
        return await self._read_reports("hearth_nodes", NodeRecord, max_age_s)

    async def report_links(self, node: NodeAddress, report: LinkReport | None) -> None:
        """See `LinkStore`."""
        await self._write_report("hearth_links", node, report)

    async def link_reports(self, max_age_s: float) -> LinkReports:
        """See `LinkStore`."""
        return await self._read_reports("hearth_links", LinkReport, max_age_s)

    async def _write_report(self, table: str, node: NodeAddress, report: object) -> None:
        def write(connection: SqlConnection) -> None:
            if report is None:
                connection.execute(f"DELETE FROM {table} WHERE host = ? AND port = ?", node)  # noqa: S608
                return
            connection.execute(
                f"INSERT INTO {table} VALUES (?, ?, ?, clock_timestamp())"  # noqa: S608
                " ON CONFLICT (host, port) DO UPDATE"
                " SET report = excluded.report, renewed_at = excluded.renewed_at",
                (*node, msgspec.json.encode(report)),
            )

        await self._database.maintain(write)

    async def _read_reports(
        self, table: str, kind: type[T], max_age_s: float
    ) -> dict[NodeAddress, T]:
        query = f"SELECT host, port, report FROM {table} WHERE {ROW_AGE_SQL} < ?"  # noqa: S608
        rows = await self._database.read(lambda c: c.all(query, (int(max_age_s),)))
        return {
            NodeAddress(host, port): msgspec.json.decode(report, type=kind)
            for host, port, report in rows
        }

    async def has_server(self) -> bool:
        """Return whether the database has the metadata of a server already."""

        def read(connection: SqlConnection) -> bool:
            return bool(connection.all("SELECT 1 WHERE to_regclass('hearth_server') IS NOT NULL"))

        return await self._database.read(read)

    async def newer_migrations(self, known: Set[str]) -> list[str]:
        """Return the names of migrations applied by a newer version."""

        def read(connection: SqlConnection) -> list[str]:
            exists = connection.one("SELECT 1 WHERE to_regclass('_sqlite_migrations') IS NOT NULL")
            return find_unknown_migrations(connection, known) if exists else []

        return await self._database.read(read)

    async def had_leader(self) -> bool:
        """Return whether a node has ever been a leader."""

        def read(connection: SqlConnection) -> bool:
            query = (
                "SELECT 1 FROM hearth_leaders UNION SELECT 1 FROM hearth_partitions WHERE epoch > 0"
            )
            return bool(connection.one(query))

        return await self._database.read(read)

    async def close(self) -> None:
        """Close the connections."""
        await self._database.close()

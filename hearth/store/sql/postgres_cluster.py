"""An agent's connection to PostgreSQL, for the state that all nodes share."""

import asyncio
from collections.abc import Set

import msgspec

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.reachability import LinkReport, LinkReports
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.migrate import find_unknown_migrations
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import ROW_AGE_SQL, FencingToken
from hearth.store.sql.postgres_connection import RETRY_AFTER_S
from hearth.store.sql.postgres_leases import PostgresLeaseStore, create_lease_tables, lock_cluster
from hearth.store.sql.postgres_voters import read_voters

_TABLES = (
    "CREATE TABLE IF NOT EXISTS hearth_shared (sealed BYTEA NOT NULL)",
    "CREATE TABLE IF NOT EXISTS hearth_notes (name TEXT PRIMARY KEY, content BYTEA NOT NULL)",
    "CREATE TABLE IF NOT EXISTS hearth_links (host TEXT, port BIGINT, report BYTEA NOT NULL,"
    " renewed_at TIMESTAMPTZ NOT NULL, PRIMARY KEY (host, port))",
)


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
            connection.commit()

        return cls(await asyncio.to_thread(Database, engine, initialize))

    async def voters(self) -> list[NodeAddress]:
        """See `read_voters`."""
        return await self._database.read(read_voters)

    async def wall(self) -> float:
        """Return the Unix time by the database's clock."""

        def read(connection: SqlConnection) -> float:
            row = connection.one("SELECT (1000 * extract(epoch FROM clock_timestamp()))::bigint")
            assert row is not None
            return row[0] / 1000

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

    async def report_links(self, node: NodeAddress, report: LinkReport | None) -> None:
        """See `LinkStore`."""

        def write(connection: SqlConnection) -> None:
            if report is None:
                connection.execute("DELETE FROM hearth_links WHERE host = ? AND port = ?", node)
                return
            connection.execute(
                "INSERT INTO hearth_links VALUES (?, ?, ?, clock_timestamp())"
                " ON CONFLICT (host, port) DO UPDATE"
                " SET report = excluded.report, renewed_at = excluded.renewed_at",
                (*node, msgspec.json.encode(report)),
            )

        await self._database.maintain(write)

    async def link_reports(self, max_age_s: float) -> LinkReports:
        """See `LinkStore`."""
        query = f"SELECT host, port, report FROM hearth_links WHERE {ROW_AGE_SQL} < ?"  # noqa: S608
        rows = await self._database.read(lambda c: c.all(query, (int(max_age_s),)))
        return {
            NodeAddress(host, port): msgspec.json.decode(report, type=LinkReport)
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

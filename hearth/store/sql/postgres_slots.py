"""Cluster state in PostgreSQL: which node holds each slot, and which nodes vote.

`core/cluster/leases.py` decides when a node may change it. The leader opens its metadata with a
`FencingToken`, so a deposed leader cannot write. Backups exclude these rows.
"""

import asyncio
from collections.abc import Set

import msgspec

from hearth.core.cluster.leases import Voters
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.ports import Place
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.migrate import find_unknown_migrations
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import TERMINATE_HOLDER_SQL, FencingToken
from hearth.store.sql.postgres_connection import RETRY_AFTER_S

_TABLES = (
    "CREATE TABLE IF NOT EXISTS hearth_places"
    " (slot BIGINT PRIMARY KEY, holder BIGINT NOT NULL, epoch BIGINT NOT NULL, owner TEXT)",
    "CREATE TABLE IF NOT EXISTS hearth_voters (n BIGINT NOT NULL, addresses TEXT NOT NULL)",
    "CREATE TABLE IF NOT EXISTS hearth_shared (sealed BYTEA NOT NULL)",
    "CREATE TABLE IF NOT EXISTS hearth_notes (name TEXT PRIMARY KEY, content BYTEA NOT NULL)",
)

_HAS_TIME = (
    "SELECT 1 FROM pg_attribute WHERE attrelid = to_regclass('hearth_places')"
    " AND attname = 'taken_at'"
)
_ADD_TIME = "ALTER TABLE hearth_places ADD COLUMN taken_at BIGINT"
"""Waits for every reader of the table, such as `pg_dump`, and blocks the leader while it does."""

_LOCK = 0x4865_6172_7468_0002
"""The advisory lock of a node that creates the tables."""


class PostgresSlotStore:
    """Implements the `Places` port.

    Each method is one transaction, and can raise `DatabaseUnavailableError`.
    """

    def __init__(self, database: Database) -> None:
        self._database = database

    @classmethod
    async def open(
        cls, address: str, slots: int, first: NodeAddress | None = None
    ) -> "PostgresSlotStore":
        """Connect to the database at `address`. With `first`, also call `begin`.

        Raises `StorageOpenError`.
        """
        engine = PostgresEngine(address, "", new=False, readonly=True)

        def initialize(connection: SqlConnection) -> None:
            connection.begin(write=True)
            connection.one(f"SELECT pg_advisory_xact_lock({_LOCK})")
            for statement in _TABLES:
                connection.execute(statement)
            if not connection.one(_HAS_TIME):
                connection.execute(_ADD_TIME)
            connection.execute(
                "INSERT INTO hearth_places SELECT slot, 0, 0, NULL"
                " FROM generate_series(0, ? - 1) slot ON CONFLICT DO NOTHING",
                (slots,),
            )
            connection.commit()

        store = cls(await asyncio.to_thread(Database, engine, initialize))
        if first is not None:
            await store.begin(first)
        return store

    async def begin(self, first: NodeAddress) -> None:
        """Make the running node at `first` a voter if there are none yet."""

        def write(connection: SqlConnection) -> None:
            connection.one(f"SELECT pg_advisory_xact_lock({_LOCK})")
            connection.execute(
                "INSERT INTO hearth_voters SELECT 1, ?"
                " WHERE NOT EXISTS (SELECT 1 FROM hearth_voters)",
                (_encode_addresses((first,)),),
            )

        await self._database.write(write)

    async def read(self) -> tuple[Voters, list[Place]]:
        """Return the voters and all slots."""

        def read(connection: SqlConnection) -> tuple[Voters, list[Place]]:
            rows = connection.all(
                "SELECT slot, holder, epoch, owner FROM hearth_places ORDER BY slot"
            )
            voters = connection.one("SELECT n, addresses FROM hearth_voters")
            assert voters is not None
            addresses = msgspec.json.decode(voters[1], type=tuple[NodeAddress, ...])
            slots = [
                Place(slot, holder, epoch, owner and msgspec.json.decode(owner, type=NodeAddress))
                for slot, holder, epoch, owner in rows
            ]
            return Voters(voters[0], addresses), slots

        return await self._database.read(read, consistent=True)

    async def take(self, place: Place, holder: int, owner: NodeAddress, voters: int) -> bool:
        """Give a slot to `holder`, and end the open transactions of the former one."""

        def take(connection: SqlConnection) -> bool:
            if not connection.one("SELECT 1 FROM hearth_voters WHERE n = ? FOR SHARE", (voters,)):
                return False
            key = place.slot, place.epoch
            row = "SELECT 1 FROM hearth_places WHERE slot = ? AND epoch = ?"
            if not connection.one(row, key):
                return False
            if not connection.one(f"{row} FOR UPDATE SKIP LOCKED", key):
                connection.all(TERMINATE_HOLDER_SQL)
                if not connection.one(f"{row} FOR UPDATE", key):
                    return False
            connection.execute(
                "UPDATE hearth_places SET holder = ?, epoch = epoch + 1, owner = ?,"
                " taken_at = extract(epoch FROM clock_timestamp()) WHERE slot = ?",
                (holder, msgspec.json.encode(owner).decode(), place.slot),
            )
            return True

        return await self._database.write(take)

    async def release(self, slot: int, epoch: int) -> None:
        """Release a slot after its holder's last write."""
        await self._database.write(
            lambda connection: connection.execute(
                "UPDATE hearth_places SET holder = 0 WHERE slot = ? AND epoch = ?", (slot, epoch)
            )
        )

    async def change(self, voters: Voters) -> bool:
        """Replace the voters; return False if another node was faster."""

        def change(connection: SqlConnection) -> bool:
            statement = "UPDATE hearth_voters SET n = ?, addresses = ? WHERE n = ? RETURNING n"
            changed = (voters.n, _encode_addresses(voters.addresses), voters.n - 1)
            return connection.one(statement, changed) is not None

        return await self._database.write(change)

    async def taken_at(self, slot: int) -> int:
        """Return when a slot was last taken, in Unix seconds by the database's clock."""

        def read(connection: SqlConnection) -> int:
            row = connection.one("SELECT taken_at FROM hearth_places WHERE slot = ?", (slot,))
            return 0 if row is None else row[0] or 0

        return await self._database.read(read)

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
            connection.one(f"SELECT pg_advisory_xact_lock({_LOCK})")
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
        """Replace a note, unless another node has become the leader."""

        def write(connection: SqlConnection) -> None:
            if not connection.one(f"SELECT 1 WHERE {fence.condition}"):
                raise DatabaseUnavailableError(
                    "Another node of this cluster writes now.", RETRY_AFTER_S
                )
            connection.execute(
                "INSERT INTO hearth_notes VALUES (?, ?)"
                " ON CONFLICT (name) DO UPDATE SET content = excluded.content",
                (name, content),
            )

        await self._database.write(write)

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
        """Return whether a node has ever taken a slot."""

        def read(connection: SqlConnection) -> bool:
            return bool(connection.all("SELECT 1 FROM hearth_places WHERE epoch > 0"))

        return await self._database.read(read)

    async def close(self) -> None:
        """Close the connections."""
        await self._database.close()


def _encode_addresses(addresses: tuple[NodeAddress, ...]) -> str:
    return msgspec.json.encode(addresses).decode()

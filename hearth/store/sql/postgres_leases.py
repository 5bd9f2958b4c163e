"""Leases and the assignment of partitions in PostgreSQL. Migrations and backups exclude them."""

from collections.abc import Callable, Collection, Mapping
from typing import Any, TypeVar

from hearth.core.cluster.leases import (
    LEASE_S,
    Assignment,
    Generation,
    Lease,
    LeaseState,
    LeaseTable,
    choose_node_bits,
    initial_state,
)
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, PARTITIONS, LeaseHolder
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.postgres_claim import (
    ADVISORY_LOCK,
    LEASE_AGE_SQL,
    LEASE_CLOCK_SQL,
    holds_lock,
)
from hearth.store.sql.postgres_voters import end_elections

T = TypeVar("T")

LEASES_PER_RENEWAL = 16
"""How many leases a renewal reads on average. A larger cluster's nodes take turns, in effect."""

_SCHEMA = (
    "CREATE TABLE hearth_leaders (id BIGINT PRIMARY KEY, name TEXT NOT NULL, host TEXT NOT NULL,"
    " port BIGINT NOT NULL, migrations BIGINT NOT NULL, has_broker BOOLEAN NOT NULL,"
    " state BIGINT NOT NULL, node_bits BIGINT NOT NULL UNIQUE, renewed_at TIMESTAMPTZ NOT NULL)",
    # Every write transaction locks its leader's row here, so this cannot be the row of the lease.
    "CREATE TABLE hearth_writers (holder BIGINT PRIMARY KEY, n BIGINT NOT NULL)",
    "CREATE TABLE hearth_partitions (partition BIGINT PRIMARY KEY, holder BIGINT NOT NULL,"
    " epoch BIGINT NOT NULL, is_clean BOOLEAN NOT NULL, taken_at BIGINT NOT NULL)",
    f"INSERT INTO hearth_partitions SELECT generate_series(0, {PARTITIONS - 1}), 0, 0, true, 0",
)

_CLUSTER_LOCK = 0x4865_6172_7468_0002

_REVOKED = LeaseState.REVOKED.value

_LEASES_SQL = f"""
SELECT json_agg(json_build_array(
    id, name, host, port, migrations, has_broker, state, node_bits, {LEASE_AGE_SQL}
)) FROM hearth_leaders
"""  # noqa: S608

# Taking or freeing a partition adds one to the version. The rows are sent only if it has changed.
# `renewed` is selected because PostgreSQL skips an unused CTE.
# Parameters: state, holder, known version, whether to read the leases.
_RENEW_SQL = f"""
WITH change AS (
    UPDATE hearth_leaders SET renewed_at = clock_timestamp(), state = greatest(state, ?1)
    WHERE id = ?2 AND state < {_REVOKED} AND (state < ?1 OR {LEASE_CLOCK_SQL} IS NULL)
), renewal AS MATERIALIZED (
    SELECT setval({LEASE_CLOCK_SQL}, (1000 * extract(epoch FROM clock_timestamp()))::bigint)
    FROM hearth_leaders WHERE id = ?2 AND state < {_REVOKED}
)
SELECT CASE WHEN renewed < least(?2, 1) OR version <> ?3 OR ?4 = 1
    THEN coalesce(({_LEASES_SQL}), '[]')
END, renewed, version, CASE WHEN version <> ?3 THEN (
    SELECT json_agg(json_build_array(holder, epoch, is_clean) ORDER BY partition)
    FROM hearth_partitions
) END FROM (SELECT sum(2 * epoch + (holder = 0)::int) AS version FROM hearth_partitions) total,
    (SELECT count(*) AS renewed FROM renewal) own
"""  # noqa: S608


def lock_cluster(connection: SqlConnection) -> None:
    """Serialize the open transaction with those of all other agents.

    The server ends the transaction if its client freezes, which would otherwise block a takeover.
    """
    connection.one(
        "SELECT set_config('idle_in_transaction_session_timeout', '2s', true),"
        f" pg_advisory_xact_lock({_CLUSTER_LOCK})"
    )


def create_lease_tables(connection: SqlConnection) -> None:
    """Create the tables if they are missing. Call `lock_cluster` first."""
    # Unlike `to_regclass`, a query cannot be answered from a cache that predates the lock.
    exists = "SELECT 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename = ?"
    if not connection.one(exists, ("hearth_leaders",)):
        for statement in _SCHEMA:
            connection.execute(statement)


class PostgresLeaseStore:
    """Implements `LeaseStore`. Partitions change in single statements, which no client stalls."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._assignment = Assignment()
        self._leases: dict[int, Lease] = {}
        self._skippable_reads = 0

    async def register(
        self, name: str, address: NodeAddress, generation: Generation
    ) -> Lease | None:
        def register(connection: SqlConnection) -> Lease | None:
            [(rows, wall_us, is_unclaimed)] = connection.all(
                f"SELECT ({_LEASES_SQL}), (1e6 * extract(epoch FROM clock_timestamp()))::bigint,"  # noqa: S608
                f" pg_try_advisory_xact_lock_shared({ADVISORY_LOCK})"
            )
            leases = _decode_leases(rows)
            state = initial_state(leases.values(), generation)
            if state is None or not is_unclaimed:
                return None
            end_elections(connection, address)
            # A sequence would restart in a restored database, and reuse IDs that are fenced.
            id: int = max(wall_us, max(leases, default=0) + 1)
            bits = choose_node_bits(leases.values(), id)
            connection.execute(
                "INSERT INTO hearth_leaders VALUES (?, ?, ?, ?, ?, ?, ?, ?, clock_timestamp())",
                (
                    id,
                    name,
                    *address,
                    generation.migrations,
                    generation.has_broker,
                    int(state),
                    bits,
                ),
            )
            connection.execute(f"CREATE SEQUENCE IF NOT EXISTS hearth_lease_{bits}")
            connection.execute("INSERT INTO hearth_writers VALUES (?, 0)", (id,))
            return Lease(LeaseHolder(id, name, address), generation, state, bits)

        return await self._change(register)

    async def renew(self, holder_id: int, state: LeaseState) -> LeaseTable:
        assignment = self._assignment
        own = self._leases.get(holder_id)
        is_changing = holder_id and (own is None or own.state is not state)
        reads_leases = bool(is_changing) or self._skippable_reads <= 0
        parameters = int(state), holder_id, assignment.version, int(reads_leases)
        # This bypasses the write queue, where a change may be waiting for a lock.
        [(leases, _, version, rows)] = await self._database.read(
            lambda connection: connection.all(_RENEW_SQL, parameters)
        )
        if rows is not None:
            holders, epochs, is_clean = zip(*rows, strict=True)
            assignment = self._assignment = Assignment(version, holders, epochs, is_clean)
        self._skippable_reads -= 1
        if leases is not None:
            self._leases = _decode_leases(leases)
            is_steady = all(
                lease.state is LeaseState.READY and lease.age_s < LEASE_S / 2
                for lease in self._leases.values()
            )
            self._skippable_reads = (len(leases) - 1) // LEASES_PER_RENEWAL if is_steady else 0
        return LeaseTable(self._leases, assignment)

    async def revoke(self, holder_id: int, min_age_s: float) -> bool:
        def revoke(connection: SqlConnection) -> bool:
            if not connection.one(
                f"UPDATE hearth_leaders SET state = {_REVOKED} WHERE id = ?"  # noqa: S608
                f" AND state < {_REVOKED} AND 1000 * {LEASE_AGE_SQL} >= ? RETURNING 1",
                (holder_id, int(1000 * min_age_s)),
            ):
                return False
            # A frozen leader may be inside a transaction, which locks its row.
            connection.all(
                f"SELECT pg_terminate_backend(l.pid) FROM pg_locks l WHERE {holds_lock(holder_id)}"  # noqa: S608
            )
            connection.execute("SET LOCAL lock_timeout = '2s'")
            connection.execute("DELETE FROM hearth_writers WHERE holder = ?", (holder_id,))
            return True

        return await self._change(revoke)

    async def remove(self, holder_id: int) -> None:
        statement = (
            "WITH removed AS (DELETE FROM hearth_leaders WHERE id = ? AND state = ? RETURNING id)"
            " UPDATE hearth_partitions SET holder = 0, is_clean = false"
            " WHERE holder IN (SELECT id FROM removed)"
        )
        await self._database.maintain(
            lambda connection: connection.execute(statement, (holder_id, _REVOKED))
        )

    async def take(self, holder_id: int, partitions: Collection[int]) -> None:
        def take(connection: SqlConnection) -> None:
            is_wanted, wanted = connection.in_condition("partition", partitions)
            # Locking the lease keeps it from being removed without these partitions.
            connection.execute(
                "WITH taker AS MATERIALIZED ("  # noqa: S608
                f" SELECT id FROM hearth_leaders WHERE id = ? AND state < {_REVOKED} FOR SHARE),"
                " free AS MATERIALIZED (SELECT partition FROM hearth_partitions"
                f" WHERE holder = 0 AND {is_wanted} FOR UPDATE SKIP LOCKED)"
                " UPDATE hearth_partitions SET holder = id, epoch = epoch + 1,"
                " taken_at = extract(epoch FROM clock_timestamp())"
                " FROM taker WHERE partition IN (SELECT partition FROM free)",
                (holder_id, wanted),
            )

        await self._database.maintain(take)

    async def release(self, holder_id: int, epochs: Mapping[int, int]) -> None:
        def release(connection: SqlConnection) -> None:
            grants, values = connection.table(number=[*epochs], epoch=[*epochs.values()])
            connection.execute(
                "UPDATE hearth_partitions SET holder = 0, is_clean = true"  # noqa: S608
                f" WHERE holder = ? AND (partition, epoch) IN {grants}",
                (holder_id, *values),
            )

        await self._database.maintain(release)

    async def coordinator_since(self) -> int:
        """Return when the coordinator took over, in Unix seconds."""
        query = "SELECT taken_at FROM hearth_partitions WHERE partition = ?"
        return await self._database.read(
            lambda connection: connection.all(query, (COORDINATOR_PARTITION,))[0][0]
        )

    async def _change(self, change: Callable[[SqlConnection], T]) -> T:
        def locked(connection: SqlConnection) -> T:
            lock_cluster(connection)
            return change(connection)

        return await self._database.write(locked)


def _decode_leases(rows: list[list[Any]] | None) -> dict[int, Lease]:
    return {
        id: Lease(
            LeaseHolder(id, name, NodeAddress(host, port)),
            Generation(migrations, has_broker),
            LeaseState(state),
            node_bits,
            age_s,
        )
        for id, name, host, port, migrations, has_broker, state, node_bits, age_s in rows or ()
    }

"""Decides whether this server may use a PostgreSQL database, and keeps other servers out of it."""

import time
from collections.abc import Callable
from typing import Any

import psycopg
from msgspec import Struct

from hearth.core.cluster.leases import LEASE_S, LeaseState
from hearth.core.ports.errors import StorageOpenError
from hearth.store.sql.postgres_connection import RawConnection, describe_database, shares_sessions
from hearth.store.storage_ids import DAMAGED_ID_HINT

MIN_VERSION = 15
"""The oldest supported PostgreSQL version."""

ADVISORY_LOCK = 0x4865_6172_7468_0001
"""Held by each write connection: shared among a cluster's leaders, and otherwise exclusive."""

ROW_AGE_SQL = "abs(extract(epoch FROM clock_timestamp() - renewed_at))"

LEASE_CLOCK_SQL = "to_regclass('hearth_lease_' || node_bits)"
"""The sequence that holds a lease's last renewal, in Unix milliseconds.

Updating a row instead would leave dead versions, which no vacuum removes during a backup.
"""

LEASE_AGE_SQL = (
    f"least({ROW_AGE_SQL}, abs(extract(epoch FROM clock_timestamp())"
    f" - pg_sequence_last_value({LEASE_CLOCK_SQL}) * 0.001))"
)
"""Seconds since a lease was renewed. Setting the clock back must not extend a dead one."""

SESSIONS_NOTE = "sessions"
"""The note in which a cluster leader hands its sessions over to the next leader."""

_LOCK_TIMEOUT_S = LEASE_S
"""How long to wait for a stopping server to release the lock, or for its lease to expire."""

_SERVER_INFO_SQL = """
SELECT current_setting('server_version_num')::int, current_setting('server_version'),
    pg_encoding_to_char(encoding), pg_is_in_recovery(), current_schema(), current_user,
    coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)
FROM pg_database WHERE datname = current_database()
"""


def find_database_problems(raw: RawConnection, parameters: dict[str, Any]) -> list[tuple[str, str]]:
    """Return each problem that prevents using this database, with its remedy."""
    row = raw.execute(_SERVER_INFO_SQL).fetchone()
    assert row is not None
    number, version, encoding, standby, schema, user, may_create = row
    database = describe_database(parameters)
    name = parameters.get("dbname") or "hearth"
    problems: list[tuple[str, str]] = []
    if number < MIN_VERSION * 10_000:
        text = (
            f"The server hosting {database} is version {version}, but Hearth needs {MIN_VERSION}"
            " or later."
        )
        problems.append((text, "Upgrade PostgreSQL, or change storage.metadata."))
    if encoding != "UTF8":
        text = f"The encoding of {database} is {encoding}, but Hearth needs UTF8."
        remedy = f"""CREATE DATABASE "{name}" ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0;"""
        problems.append((text, f"Create another database: {remedy}"))
    if standby:
        text = f"Only the primary can write, and {database} is a standby."
        problems.append((text, "List the primary, or all hosts, in storage.metadata."))
    if shares_sessions(raw, parameters):
        text = f"The connection pool in front of {database} is in transaction or statement mode."
        problems.append((text, "Set pool_mode = session, or connect to PostgreSQL directly."))
    if not may_create:
        text = f"User {user} is not allowed to create tables in {database}."
        remedy = f'GRANT CREATE, USAGE ON SCHEMA {schema or "public"} TO "{user}";'
        problems.append((text, f"Run this as the owner of the database: {remedy}"))
    return problems


def holds_lock(key: int) -> str:
    """Return the SQL condition that the row `l` of `pg_locks` holds an advisory lock."""
    return (
        "l.locktype = 'advisory' AND l.granted"  # noqa: S608
        " AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())"
        f" AND l.classid::bigint = {key >> 32} AND l.objid::bigint = {key & 0xFFFF_FFFF}"
    )


class FencingToken(Struct, frozen=True):
    """Names a leader's row in `hearth_writers`. Once that is deleted, the leader cannot write."""

    holder: int

    @property
    def query(self) -> str:
        """SQL that returns the leader's last transaction number, or no row if it is fenced."""
        return f"SELECT n FROM hearth_writers WHERE holder = {self.holder}"  # noqa: S608


class DatabaseClaim:
    """A server's claim on a database.

    The single row of `hearth_server` holds the directory's ID and the last transaction number.
    After a failure, that number shows whether a commit succeeded. In a cluster, each leader keeps
    its number in a row of its own, so leaders don't wait for each other.
    """

    def __init__(
        self,
        parameters: dict[str, Any],
        id: str,
        *,
        new: bool,
        save_id: Callable[[], None],
        fence: FencingToken | None = None,
    ) -> None:
        """`id` identifies the data directory, and `new` means that it has no data yet.

        `fence` is this node's fencing token in a cluster. `save_id` must persist the ID; it is
        called before an empty database is tagged with it.
        """
        self._parameters = parameters
        self._id = id
        self._new = new
        self._save_id = save_id
        self._fence = fence
        self._n = 0
        self.row_address = "(0,1)"
        """Where the last transaction stored its number. It is only a hint."""
        self._in_doubt: int | None = None
        self._outcomes: dict[int, bool] = {}

    def acquire(self, raw: RawConnection) -> None:
        """Claim the database for this connection. Raises `StorageOpenError`."""
        self._require_suitable(raw)
        self._lock(raw)
        stored = self._read_last_transaction(raw)
        if self._fence is None:
            _fence_leaders(raw)
        else:
            stored = self._join_leaders(raw, self._fence)
        if self._in_doubt is not None:
            self._outcomes[self._in_doubt], self._in_doubt = stored == self._in_doubt, None
        self._n = max(self._n, stored)

    def check(self, raw: RawConnection) -> None:
        """Raise like `acquire`, but only read. Another process may have the claim."""
        self._require_suitable(raw)
        self._find_last_transaction(raw)

    def _require_suitable(self, raw: RawConnection) -> None:
        for text, remedy in find_database_problems(raw, self._parameters):
            raise StorageOpenError(f"{text} {remedy}")

    def next_transaction(self) -> tuple[int, str]:
        """Return the number of a new transaction, and the statement that stores it.

        The statement returns the next `row_address`. Without that address, it would visit one dead
        row for each transaction since a backup began. If this leader is fenced, the statement
        raises `InvalidTextRepresentation`, so the server skips the commit that was sent with it.
        """
        self._n += 1
        table, is_own = "hearth_server", "true"
        if self._fence is not None:
            table, is_own = "hearth_writers", f"holder = {self._fence.holder}"
        find = f"SELECT ctid FROM {table} WHERE {is_own}"  # noqa: S608
        row = f"coalesce(({find} AND ctid = '{self.row_address}'), ({find}))"
        update = f"UPDATE {table} SET n = {self._n} WHERE ctid = {row} RETURNING ctid::text AS at"  # noqa: S608
        address = "coalesce((SELECT at FROM stored), 'this leader is fenced')::tid::text"
        return self._n, f"WITH stored AS ({update}) SELECT {address}"

    def set_in_doubt(self, n: int | None) -> None:
        """Record the transaction being committed.

        If the connection is lost, `acquire` determines its outcome.
        """
        self._in_doubt = n

    def get_outcome(self, n: int) -> bool:
        """Return whether an in-doubt transaction committed. Call this after `acquire`."""
        return self._outcomes[n]

    def _lock(self, raw: RawConnection) -> None:
        database = describe_database(self._parameters)
        # Keepalives pause while a response is unacknowledged. Without this, a machine that dies
        # in the middle of a statement keeps the lock for 15 minutes.
        raw.execute("SET tcp_user_timeout = '20s'")
        # A lost connection of this process can still hold the lock, or end a transaction.
        raw.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
            " WHERE application_name = current_setting('application_name')"
            " AND datname = current_database() AND usename = current_user"
            " AND pid <> pg_backend_pid()"
        )
        deadline = time.monotonic() + _LOCK_TIMEOUT_S
        while not self._try_lock(raw):
            if time.monotonic() > deadline:
                raise StorageOpenError(
                    f"Another Hearth{_describe_holder(raw)} is using {database}. Stop that server,"
                    " or set storage.metadata to another database. If its machine has crashed, try"
                    " again in 30 seconds."
                )
            time.sleep(0.1)

    def _try_lock(self, raw: RawConnection) -> bool:
        if self._fence is not None:
            return _scalar(raw, f"SELECT pg_try_advisory_lock_shared({ADVISORY_LOCK})")
        # A leader that is starting or reconnecting has a lease, but not the lock.
        live_lease = (
            f"SELECT 1 FROM hearth_leaders WHERE state < {LeaseState.REVOKED.value}"  # noqa: S608
            f" AND {LEASE_AGE_SQL} < {LEASE_S}"
        )
        if _has_table(raw, "hearth_leaders") and _scalar(raw, live_lease):
            return False
        return _scalar(raw, f"SELECT pg_try_advisory_lock({ADVISORY_LOCK})")

    def _join_leaders(self, raw: RawConnection, fence: FencingToken) -> int:
        """Return this leader's last transaction number. Raises `StorageOpenError` if fenced."""
        # This lock lets a successor find the connection and terminate it.
        _scalar(raw, f"SELECT pg_advisory_lock_shared({fence.holder})")
        if self._in_doubt is not None:
            # The whole transaction may still be on its way, so wait until its connection has ended.
            _scalar(raw, f"SELECT pg_advisory_xact_lock({fence.holder})")
        # The row lock waits for a takeover that is deleting the row.
        stored = _scalar(raw, f"{fence.query} FOR UPDATE")
        if stored is None:
            database = describe_database(self._parameters)
            raise StorageOpenError(
                f"Another node in this cluster has taken over writes to {database}."
            )
        return stored

    def _read_last_transaction(self, raw: RawConnection) -> int:
        """Like `_find_last_transaction`, but tag an empty database with this server's ID."""
        stored = self._find_last_transaction(raw)
        if stored is None:
            self._save_id()
            with raw.transaction():
                raw.execute("CREATE TABLE IF NOT EXISTS hearth_server (id TEXT, n BIGINT)")
                raw.execute("INSERT INTO hearth_server VALUES (%s, 0)", (self._id,))
        self._new = False
        return stored or 0

    def _find_last_transaction(self, raw: RawConnection) -> int | None:
        """Return the number of the last transaction, or None for a new server's empty database.

        Raises `StorageOpenError` for a foreign database.
        """
        database = describe_database(self._parameters)
        known = _has_table(raw, "hearth_server")
        row = raw.execute("SELECT id, n FROM hearth_server").fetchone() if known else None
        if row is None:
            if not self._new:
                raise StorageOpenError(
                    f"There is no data in {database}, but the data directory has messages. Set"
                    " storage.metadata to this server's database, or restore a backup."
                )
            if _has_table(raw, "users"):
                raise StorageOpenError(
                    f"Another program has tables in {database}. Create a dedicated database for"
                    " Hearth."
                )
            return None
        if row[0] != self._id:
            raise StorageOpenError(
                f"Another data directory belongs to {database}. Start Hearth with that directory,"
                f" or set storage.metadata to an empty database. {DAMAGED_ID_HINT}"
            )
        return row[1]


def _fence_leaders(raw: RawConnection) -> None:
    """Shut out a stopped cluster's leaders, and record that its clients will miss events."""
    if _has_table(raw, "hearth_notes"):
        raw.execute("DELETE FROM hearth_notes WHERE name = %s", (SESSIONS_NOTE,))
    if _has_table(raw, "hearth_leaders"):
        with raw.transaction():
            raw.execute("UPDATE hearth_leaders SET state = %s", (LeaseState.REVOKED.value,))
            raw.execute("DELETE FROM hearth_writers")
            raw.execute("UPDATE hearth_partitions SET is_clean = false WHERE is_clean")


def _has_table(raw: RawConnection, name: str) -> bool:
    return _scalar(raw, f"SELECT to_regclass('{name}') IS NOT NULL")


def _scalar(raw: RawConnection, statement: str) -> Any:
    row = raw.execute(statement.encode()).fetchone()
    return None if row is None else row[0]


def _describe_holder(raw: RawConnection) -> str:
    """Return the address of the server that holds the lock, as far as it is visible."""
    try:
        address = _scalar(
            raw,
            "SELECT host(a.client_addr) FROM pg_locks l JOIN pg_stat_activity a USING (pid)"  # noqa: S608
            f" WHERE {holds_lock(ADVISORY_LOCK)}",
        )
    except psycopg.Error:
        return ""
    return f" on {address}" if address else ""

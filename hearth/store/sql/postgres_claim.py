"""Decides whether this server may use a PostgreSQL database, and keeps other servers out of it."""

import time
from collections.abc import Callable
from typing import Any

import psycopg
from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError
from hearth.store.sql.postgres_connection import RawConnection, describe_database, shares_sessions

MIN_VERSION = 15
"""The oldest supported PostgreSQL version."""

ADVISORY_LOCK = 0x4865_6172_7468_0001
"""The server's advisory lock, released when its write connection closes."""

_HOLDS_LOCK = f"""l.locktype = 'advisory' AND l.granted AND l.database =
    (SELECT oid FROM pg_database WHERE datname = current_database())
    AND l.classid::bigint = {ADVISORY_LOCK >> 32}
    AND l.objid::bigint = {ADVISORY_LOCK & 0xFFFF_FFFF}"""  # noqa: S608

TERMINATE_HOLDER_SQL = f"SELECT pg_terminate_backend(l.pid) FROM pg_locks l WHERE {_HOLDS_LOCK}"  # noqa: S608
"""Terminates the lock holder's connection and transaction."""

SESSIONS_NOTE = "sessions"
"""The note in which a cluster leader hands its sessions over to the next leader."""

_LOCK_TIMEOUT_S = 3.0
"""How long to wait for a stopping server to release the lock."""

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
            f"The server of {database} is version {version}, and Hearth needs {MIN_VERSION} or"
            " later."
        )
        problems.append((text, "Upgrade PostgreSQL, or change metadata in section [storage]."))
    if encoding != "UTF8":
        text = f"Texts in {database} have the encoding {encoding}, and Hearth needs UTF8."
        remedy = f"""CREATE DATABASE "{name}" ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0;"""
        problems.append((text, f"Create another database: {remedy}"))
    if standby:
        text = f"Only the primary can write, and {database} is a standby."
        problems.append((text, "Name the primary in metadata in [storage], or all hosts."))
    if shares_sessions(raw, parameters):
        text = f"The connection pool in front of {database} is in transaction or statement mode."
        problems.append((text, "Set pool_mode = session, or connect to PostgreSQL directly."))
    if not may_create:
        text = f"User {user} may not create tables in {database}."
        remedy = f'GRANT CREATE, USAGE ON SCHEMA {schema or "public"} TO "{user}";'
        problems.append((text, f"Run this as the owner of the database: {remedy}"))
    return problems


class FencingToken(Struct, frozen=True):
    """The cluster slot that this node holds, and its epoch.

    Once another node takes the slot, this node can no longer write.
    """

    slot: int
    epoch: int

    @property
    def condition(self) -> str:
        """Return an SQL condition that the epoch is current. It holds for the transaction."""
        row = f"SELECT 1 FROM hearth_places WHERE slot = {self.slot} AND epoch = {self.epoch}"  # noqa: S608
        return f"EXISTS ({row} FOR SHARE)"


class DatabaseClaim:
    """A data directory's exclusive claim on a database.

    The single row of `hearth_server` holds the directory's ID and the last transaction number.
    After a failure, that number shows whether a commit succeeded.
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
        self._in_doubt: int | None = None
        self._outcomes: dict[int, bool] = {}

    def acquire(self, raw: RawConnection) -> None:
        """Claim the database for this connection. Raises `StorageOpenError`."""
        for text, remedy in find_database_problems(raw, self._parameters):
            raise StorageOpenError(f"{text} {remedy}")
        self._lock(raw)
        stored = self._read_last_transaction(raw)
        if self._fence is None and _scalar(raw, "SELECT to_regclass('hearth_notes') IS NOT NULL"):
            # Saved sessions would resume without the events of this process's changes.
            raw.execute("DELETE FROM hearth_notes WHERE name = %s", (SESSIONS_NOTE,))
        if self._in_doubt is not None:
            self._outcomes[self._in_doubt], self._in_doubt = stored == self._in_doubt, None
        self._n = max(self._n, stored)

    def next_transaction(self) -> tuple[int, str]:
        """Return the number of a new transaction, and the statement that stores it.

        The statement changes no row if another node owns the slot now.
        """
        self._n += 1
        statement = f"UPDATE hearth_server SET n = {self._n}"  # noqa: S608
        if self._fence is not None:
            statement += f" WHERE {self._fence.condition}"
        return self._n, statement

    def set_in_doubt(self, n: int | None) -> None:
        """Record the transaction being committed.

        If the connection is lost, `acquire` determines its outcome.
        """
        self._in_doubt = n

    def pop_outcome(self, n: int) -> bool:
        """Return whether an in-doubt transaction committed. Call once, after `acquire`."""
        return self._outcomes.pop(n)

    def _lock(self, raw: RawConnection) -> None:
        database = describe_database(self._parameters)
        if self._fence is not None:
            self._terminate_previous_leader(raw, self._fence)
        # A lost connection of this process can still hold the lock, or end a transaction.
        raw.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
            " WHERE application_name = current_setting('application_name')"
            " AND datname = current_database() AND usename = current_user"
            " AND pid <> pg_backend_pid()"
        )
        deadline = time.monotonic() + _LOCK_TIMEOUT_S
        while not _scalar(raw, f"SELECT pg_try_advisory_lock({ADVISORY_LOCK})"):
            if time.monotonic() > deadline:
                raise StorageOpenError(
                    f"Another Hearth{_describe_holder(raw)} uses {database}. Stop that server, or"
                    " name another database in metadata in [storage]. If its machine has crashed,"
                    " try again in 30 seconds."
                )
            time.sleep(0.1)

    def _terminate_previous_leader(self, raw: RawConnection, fence: FencingToken) -> None:
        """Terminate the previous leader's connection. Its machine may be gone."""
        database = describe_database(self._parameters)
        if not _scalar(raw, f"SELECT {fence.condition}"):
            raise StorageOpenError(f"Another node of this cluster writes to {database} now.")
        if _scalar(raw, "SELECT to_regclass('hearth_server') IS NOT NULL"):
            # A server outside this cluster has a different ID, and keeps its connection.
            same_cluster = "EXISTS (SELECT 1 FROM hearth_server WHERE id = %s)"
            raw.execute(f"{TERMINATE_HOLDER_SQL} AND {same_cluster}".encode(), (self._id,))

    def _read_last_transaction(self, raw: RawConnection) -> int:
        """Return the number of the last transaction.

        Raises `StorageOpenError` for a foreign database.
        """
        database = describe_database(self._parameters)
        known = _scalar(raw, "SELECT to_regclass('hearth_server') IS NOT NULL")
        row = raw.execute("SELECT id, n FROM hearth_server").fetchone() if known else None
        if row is None:
            if not self._new:
                raise StorageOpenError(
                    f"There is no data in {database}, but the data directory has messages. Name the"
                    " database of this server in metadata in [storage], or restore a backup."
                )
            if _scalar(raw, "SELECT to_regclass('users') IS NOT NULL"):
                raise StorageOpenError(
                    f"Another program has tables in {database}. Create a database for Hearth alone."
                )
            self._save_id()
            with raw.transaction():
                raw.execute("CREATE TABLE IF NOT EXISTS hearth_server (id TEXT, n BIGINT)")
                raw.execute("INSERT INTO hearth_server VALUES (%s, 0)", (self._id,))
            row = (self._id, 0)
        if row[0] != self._id:
            raise StorageOpenError(
                f"Another data directory belongs to {database}. Start Hearth with that directory,"
                " or name an empty database in metadata in [storage]."
            )
        self._new = False
        return row[1]


def _scalar(raw: RawConnection, statement: str) -> Any:
    row = raw.execute(statement.encode()).fetchone()
    return None if row is None else row[0]


def _describe_holder(raw: RawConnection) -> str:
    """Return the address of the server that holds the lock, as far as it is visible."""
    try:
        address = _scalar(
            raw,
            "SELECT host(a.client_addr) FROM pg_locks l JOIN pg_stat_activity a USING (pid)"  # noqa: S608
            f" WHERE {_HOLDS_LOCK}",
        )
    except psycopg.Error:
        return ""
    return f" on {address}" if address else ""

"""Decides whether this server may use a PostgreSQL database, and keeps other servers out of it."""

import time
from collections.abc import Callable
from typing import Any

import psycopg
from msgspec import Struct

from hearth.core.ports.failures import Unusable
from hearth.store.sql.postgres_line import Wire, place_of, shares_sessions

OLDEST = 15
"""The oldest version of PostgreSQL that works."""

LOCK = 0x4865_6172_7468_0001
"""The advisory lock that one server holds. It ends with the connection that writes."""

_HOLDS = f"""l.locktype = 'advisory' AND l.granted AND l.database =
    (SELECT oid FROM pg_database WHERE datname = current_database())
    AND l.classid::bigint = {LOCK >> 32} AND l.objid::bigint = {LOCK & 0xFFFF_FFFF}"""  # noqa: S608

END_CLAIM = f"SELECT pg_terminate_backend(l.pid) FROM pg_locks l WHERE {_HOLDS}"  # noqa: S608
"""Ends the connection that holds the lock, with its transaction."""

SESSIONS_NOTE = "sessions"
"""The name of the note in which the owner of a cluster leaves sessions to the next owner."""

_WAIT_S = 3.0
"""Seconds to wait for the lock of a server that is just stopping."""

_FACTS = """
SELECT current_setting('server_version_num')::int, current_setting('server_version'),
    pg_encoding_to_char(encoding), pg_is_in_recovery(), current_schema(), current_user,
    coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)
FROM pg_database WHERE datname = current_database()
"""


def faults(wire: Wire, parameters: dict[str, Any]) -> list[tuple[str, str]]:
    """Return everything that keeps Hearth from using this database: what is wrong, what to do."""
    row = wire.execute(_FACTS).fetchone()
    assert row is not None
    number, version, encoding, standby, schema, user, may_create = row
    place = place_of(parameters)
    name = parameters.get("dbname") or "hearth"
    found: list[tuple[str, str]] = []
    if number < OLDEST * 10_000:
        text = f"The server of {place} is version {version}, and Hearth needs {OLDEST} or later."
        found.append((text, "Upgrade PostgreSQL, or change metadata in section [storage]."))
    if encoding != "UTF8":
        text = f"Texts in {place} have the encoding {encoding}, and Hearth needs UTF8."
        todo = f"""CREATE DATABASE "{name}" ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0;"""
        found.append((text, f"Create another database: {todo}"))
    if standby:
        text = f"Only the primary can write, and {place} is a standby."
        found.append((text, "Name the primary in metadata in [storage], or all hosts."))
    if shares_sessions(wire, parameters):
        text = f"The connection pool in front of {place} is in transaction or statement mode."
        found.append((text, "Set pool_mode = session, or connect to PostgreSQL directly."))
    if not may_create:
        text = f"User {user} may not create tables in {place}."
        todo = f'GRANT CREATE, USAGE ON SCHEMA {schema or "public"} TO "{user}";'
        found.append((text, f"Run this as the owner of the database: {todo}"))
    return found


class Owned(Struct, frozen=True):
    """The slot of a cluster that this node owns, and the epoch in which it does.

    If another node takes the slot, this one writes nothing more.
    """

    slot: int
    epoch: int

    @property
    def condition(self) -> str:
        """Return the SQL condition that the epoch is still valid. It stays so in a transaction."""
        row = f"SELECT 1 FROM hearth_places WHERE slot = {self.slot} AND epoch = {self.epoch}"  # noqa: S608
        return f"EXISTS ({row} FOR SHARE)"


class Claim:
    """The right of one data directory to use a database.

    The table `hearth_server` has one row: the ID of the data directory, and the number of the last
    transaction. The number tells after a failure whether a commit took place.
    """

    def __init__(
        self,
        parameters: dict[str, Any],
        id: str,
        *,
        new: bool,
        keep: Callable[[], None],
        owned: Owned | None = None,
    ) -> None:
        """`id` names the data directory. `new` says that it has no data yet. `owned` is the slot
        that this server owns in a cluster.

        `keep` is called before an empty database gets this ID, and stores the ID durably.
        """
        self._parameters = parameters
        self._id = id
        self._new = new
        self._keep = keep
        self._owned = owned
        self._n = 0
        self._doubt: int | None = None
        self._outcomes: dict[int, bool] = {}

    def take(self, wire: Wire) -> None:
        """Claim the database for this connection. Raises `Unusable` with a sentence."""
        for text, todo in faults(wire, self._parameters):
            raise Unusable(f"{text} {todo}")
        self._lock(wire)
        stored = self._stored(wire)
        if self._owned is None and _one(wire, "SELECT to_regclass('hearth_notes') IS NOT NULL"):
            # Saved sessions would resume without the events of this process's changes.
            wire.execute("DELETE FROM hearth_notes WHERE name = %s", (SESSIONS_NOTE,))
        if self._doubt is not None:
            self._outcomes[self._doubt], self._doubt = stored == self._doubt, None
        self._n = max(self._n, stored)

    def next(self) -> tuple[int, str]:
        """Return the number of a new transaction, and the statement that stores it.

        The statement changes no row if another node owns the slot now.
        """
        self._n += 1
        statement = f"UPDATE hearth_server SET n = {self._n}"  # noqa: S608
        if self._owned is not None:
            statement += f" WHERE {self._owned.condition}"
        return self._n, statement

    def doubt(self, n: int | None) -> None:
        """Remember the transaction that is being committed. If the connection is lost meanwhile,
        `take` finds out whether the transaction took place.
        """
        self._doubt = n

    def outcome(self, n: int) -> bool:
        """Return whether a doubtful transaction took place. Call this once, after `take`."""
        return self._outcomes.pop(n)

    def _lock(self, wire: Wire) -> None:
        place = place_of(self._parameters)
        if self._owned is not None:
            self._end_former(wire, self._owned)
        # A lost connection of this process can still hold the lock, or end a transaction.
        wire.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
            " WHERE application_name = current_setting('application_name')"
            " AND datname = current_database() AND usename = current_user"
            " AND pid <> pg_backend_pid()"
        )
        end = time.monotonic() + _WAIT_S
        while not _one(wire, f"SELECT pg_try_advisory_lock({LOCK})"):
            if time.monotonic() > end:
                raise Unusable(
                    f"Another Hearth{_holder(wire)} uses {place}. Stop that server, or name another"
                    " database in metadata in [storage]. If its machine has crashed, try again in"
                    " 30 seconds."
                )
            time.sleep(0.1)

    def _end_former(self, wire: Wire, owned: Owned) -> None:
        """End the connection of the node that owned the slot before. Its machine may be gone."""
        place = place_of(self._parameters)
        if not _one(wire, f"SELECT {owned.condition}"):
            raise Unusable(f"Another node of this cluster writes to {place} now.")
        if _one(wire, "SELECT to_regclass('hearth_server') IS NOT NULL"):
            # A server that is no node of this cluster has another ID, and keeps its connection.
            ours = "EXISTS (SELECT 1 FROM hearth_server WHERE id = %s)"
            wire.execute(f"{END_CLAIM} AND {ours}".encode(), (self._id,))

    def _stored(self, wire: Wire) -> int:
        """Return the number of the last transaction. Raises `Unusable` for a foreign database."""
        place = place_of(self._parameters)
        known = _one(wire, "SELECT to_regclass('hearth_server') IS NOT NULL")
        row = wire.execute("SELECT id, n FROM hearth_server").fetchone() if known else None
        if row is None:
            if not self._new:
                raise Unusable(
                    f"There is no data in {place}, but the data directory has messages. Name the"
                    " database of this server in metadata in [storage], or restore a backup."
                )
            if _one(wire, "SELECT to_regclass('users') IS NOT NULL"):
                raise Unusable(
                    f"Another program has tables in {place}. Create a database for Hearth alone."
                )
            self._keep()
            with wire.transaction():
                wire.execute("CREATE TABLE IF NOT EXISTS hearth_server (id TEXT, n BIGINT)")
                wire.execute("INSERT INTO hearth_server VALUES (%s, 0)", (self._id,))
            row = (self._id, 0)
        if row[0] != self._id:
            raise Unusable(
                f"Another data directory belongs to {place}. Start Hearth with that directory, or"
                " name an empty database in metadata in [storage]."
            )
        self._new = False
        return row[1]


def _one(wire: Wire, statement: str) -> Any:
    row = wire.execute(statement.encode()).fetchone()
    return None if row is None else row[0]


def _holder(wire: Wire) -> str:
    """Return the address of the server that holds the lock, as far as it is visible."""
    try:
        address = _one(
            wire,
            "SELECT host(a.client_addr) FROM pg_locks l JOIN pg_stat_activity a USING (pid)"  # noqa: S608
            f" WHERE {_HOLDS}",
        )
    except psycopg.Error:
        return ""
    return f" on {address}" if address else ""

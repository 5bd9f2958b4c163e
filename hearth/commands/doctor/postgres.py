"""Doctor checks for PostgreSQL: `hearth doctor database`."""

import time

from hearth.commands.doctor.findings import Finding
from hearth.core.ports.errors import StorageOpenError
from hearth.store.metadata.backends import import_postgres

MAX_CLOCK_SKEW_S = 1.0
"""Clock skew that triggers a warning."""

MIN_FREE_CONNECTIONS = 6
"""Fewer free connections trigger a warning. Hearth uses 3, plus 1 during a backup."""

_CONNECTIONS_SQL = b"""
SELECT current_setting('max_connections')::int
    - current_setting('superuser_reserved_connections')::int
    - (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend') + 1,
    current_setting('max_connections')::int
"""

_DENIED_TABLES_SQL = b"""
SELECT DISTINCT relname FROM pg_class, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) needed
WHERE (relkind = 'r' OR relkind = 'S' AND needed IN ('SELECT', 'UPDATE'))
    AND relnamespace = to_regnamespace(quote_ident(current_schema()))
    AND NOT has_table_privilege(oid, needed)
ORDER BY relname LIMIT 5
"""


def check_database(address: str | None) -> list[Finding]:
    """Check the PostgreSQL database of the `metadata` setting."""
    if address is None:
        text = "Metadata is stored in the data directory. No database server is used."
        return [Finding("database", "ok", text)]
    try:
        import_postgres()
    except StorageOpenError as error:
        return [Finding("driver", "trouble", str(error))]
    # The driver is here, so these modules can be imported.
    import psycopg

    from hearth.store.sql.postgres_claim import find_database_problems
    from hearth.store.sql.postgres_connection import (
        connect,
        describe_database,
        describe_error,
        parse_postgres_url,
    )

    try:
        parameters = parse_postgres_url(address, "hearth-doctor")
    except StorageOpenError as error:
        return [Finding("address", "trouble", str(error))]
    database = describe_database(parameters)
    try:
        connection = connect(parameters)
    except psycopg.Error as error:
        text = f"Hearth cannot connect to {database}: {describe_error(error)}."
        remedy = "Check that PostgreSQL is running and that storage.metadata is correct."
        return [Finding("connection", "trouble", text, remedy)]
    with connection:
        started_at = time.time()
        row = connection.execute(b"SELECT extract(epoch FROM clock_timestamp())::float8").fetchone()
        elapsed_s = time.time() - started_at
        text = f"Connected to {database} ({elapsed_s * 1000:.1f} ms)."
        findings = [Finding("connection", "ok", text)]
        problems = [
            Finding("database", "trouble", *problem)
            for problem in find_database_problems(connection, parameters)
        ]
        if denied := ", ".join(name for (name,) in connection.execute(_DENIED_TABLES_SQL)):
            text = f"The user lacks read or write access to tables or sequences, such as {denied}."
            remedy = "If Hearth created them, restore its user's ownership and privileges."
            problems.append(Finding("privileges", "warning", text, remedy))
        version = connection.info.server_version // 10_000
        text = f"PostgreSQL {version}, the encoding and the user's privileges are correct."
        findings += problems or [Finding("database", "ok", text)]
        assert row is not None
        findings.append(_check_clock(row[0] - started_at - elapsed_s / 2))
        row = connection.execute(_CONNECTIONS_SQL).fetchone()
        assert row is not None
        findings.append(_check_connections(*row))
    return findings


def _check_clock(ahead_s: float) -> Finding:
    if abs(ahead_s) < MAX_CLOCK_SKEW_S:
        return Finding("clock", "ok", "The clocks on both machines agree.")
    side = "ahead of" if ahead_s > 0 else "behind"
    text = f"The database server's clock is {abs(ahead_s):.0f} s {side} this machine's."
    remedy = "Synchronize the clocks on both machines: timedatectl set-ntp true."
    return Finding("clock", "warning", text, remedy)


def _check_connections(free: int, limit: int) -> Finding:
    text = f"{max(free, 0)} of {limit} connections are free."
    if free >= MIN_FREE_CONNECTIONS:
        return Finding("connections", "ok", text)
    remedy = "Raise max_connections in postgresql.conf, or disconnect other clients."
    return Finding("connections", "warning", text, remedy)

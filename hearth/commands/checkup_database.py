"""The findings of `hearth doctor database`, in plain words."""

import time

from hearth.commands.checkup import Finding
from hearth.core.ports.failures import Unusable
from hearth.store.metadata import postgres

CLOCK_S = 1.0
"""Difference between the clocks that causes a warning."""

FEW = 6
"""Free connections below which there is a warning: Hearth uses 3, and 1 for a backup."""

_CONNECTIONS = b"""
SELECT current_setting('max_connections')::int
    - current_setting('superuser_reserved_connections')::int
    - (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend') + 1,
    current_setting('max_connections')::int
"""

_DENIED = b"""
SELECT DISTINCT relname FROM pg_class, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) needed
WHERE relkind = 'r' AND relnamespace = to_regnamespace(quote_ident(current_schema()))
    AND NOT has_table_privilege(oid, needed)
ORDER BY relname LIMIT 5
"""


def check_database(address: str | None) -> list[Finding]:
    """Check the PostgreSQL database of the setting `metadata`."""
    if address is None:
        text = "The metadata are in a file of the data directory. No database server is used."
        return [Finding("database", "ok", text)]
    try:
        postgres()
    except Unusable as error:
        return [Finding("driver", "trouble", str(error))]
    # The driver is here, so these modules can be imported.
    import psycopg

    from hearth.store.sql.postgres_claim import faults
    from hearth.store.sql.postgres_line import connect, parsed, place_of, reason_of

    try:
        parameters = parsed(address, "hearth-doctor")
    except Unusable as error:
        return [Finding("address", "trouble", str(error))]
    place = place_of(parameters)
    try:
        wire = connect(parameters)
    except psycopg.Error as error:
        text = f"Hearth cannot connect to {place}: {reason_of(error)}."
        todo = "Check that the server runs, and compare the address in metadata in [storage]."
        return [Finding("connection", "trouble", text, todo)]
    with wire:
        began = time.time()
        row = wire.execute(b"SELECT extract(epoch FROM clock_timestamp())::float8").fetchone()
        took_s = time.time() - began
        text = f"Hearth reaches {place} ({took_s * 1000:.1f} ms)."
        found = [Finding("connection", "ok", text)]
        wrong = [Finding("database", "trouble", *each) for each in faults(wire, parameters)]
        if denied := ", ".join(name for (name,) in wire.execute(_DENIED)):
            text = f"The user may not read and write some tables, such as {denied}."
            todo = (
                "If Hearth created them, give their ownership and all privileges back to its user."
            )
            wrong.append(Finding("privileges", "warning", text, todo))
        version = wire.info.server_version // 10_000
        text = f"PostgreSQL {version}, the encoding and the rights of the user are as needed."
        found += wrong or [Finding("database", "ok", text)]
        assert row is not None
        found.append(_clock(row[0] - began - took_s / 2))
        row = wire.execute(_CONNECTIONS).fetchone()
        assert row is not None
        found.append(_connections(*row))
    return found


def _clock(ahead_s: float) -> Finding:
    if abs(ahead_s) < CLOCK_S:
        return Finding("clock", "ok", "The clocks of both machines agree.")
    side = "ahead of" if ahead_s > 0 else "behind"
    text = f"The clock of the database's machine is {abs(ahead_s):.0f} s {side} this one."
    todo = "Synchronise the clocks of both machines: timedatectl set-ntp true."
    return Finding("clock", "warning", text, todo)


def _connections(free: int, most: int) -> Finding:
    text = f"{max(free, 0)} of {most} connections are free."
    if free >= FEW:
        return Finding("connections", "ok", text)
    todo = "Raise max_connections in postgresql.conf, or end programs that use the server."
    return Finding("connections", "warning", text, todo)

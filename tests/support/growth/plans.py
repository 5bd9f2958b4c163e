"""Finds the tables that an SQLite statement reads from end to end, even while they are empty."""

import re
import sqlite3
from collections.abc import Sequence
from typing import Any

_TABLES = "SELECT name FROM sqlite_schema WHERE type = 'table' AND sql NOT LIKE 'CREATE VIRTUAL%'"
_PARTIAL_INDEXES = "SELECT name FROM sqlite_schema WHERE type = 'index' AND sql LIKE '%WHERE%'"


def find_scans(
    connection: sqlite3.Connection, sql: str, parameters: Sequence[Any] = ()
) -> set[str]:
    """Return the scanned tables, including those of cascades. A partial index doesn't count."""
    if not sql.lstrip().startswith(("SELECT", "INSERT", "UPDATE", "DELETE", "WITH")):
        return set()
    partial_indexes = {name for (name,) in connection.execute(_PARTIAL_INDEXES)}
    scanned: set[str] = set()
    for *_, step in connection.execute(f"EXPLAIN QUERY PLAN {sql}", parameters):
        scan = re.match(r"SCAN (\w+)", step)
        if scan and step.split()[-1] not in partial_indexes:
            # The plan has a table's alias instead of its name.
            scanned |= {scan[1], *re.findall(rf"(\w+) (?:AS )?{scan[1]}\b", sql)}
    return scanned & {name for (name,) in connection.execute(_TABLES)}

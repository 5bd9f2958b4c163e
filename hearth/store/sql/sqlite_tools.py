"""Schema inspection and full-text index maintenance for SQLite, through sqlite-utils.

Compaction uses `VACUUM INTO`, because the library's `vacuum()` puts the copy in the system's
temporary directory. Its `optimize()` uses a double-quoted string, which SQLite builds with
`SQLITE_DQS=0` should reject; this is untested.
"""

import sqlite3
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import sqlite_utils


def sqlite_tools(connection: sqlite3.Connection) -> "sqlite_utils.Database":
    """Wrap an open connection without changing its settings. The caller still closes it."""
    # Imported lazily: only maintenance needs it, so a normal start saves the time and memory.
    import sqlite_utils

    # The defaults would enable recursive triggers and run any installed plugin on our data.
    return sqlite_utils.Database(connection, recursive_triggers=False, execute_plugins=False)


def column_names(connection: sqlite3.Connection, table: str) -> list[str]:
    """Return a table's columns in order, or an empty list if the table does not exist."""
    return list(sqlite_tools(connection).table(table).columns_dict)

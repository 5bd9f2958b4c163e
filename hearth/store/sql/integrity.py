"""SQLite's integrity check. It also runs as a child process, so it imports little."""

import os
import sqlite3
import sys
from contextlib import closing, suppress
from pathlib import Path

from hearth.util.parent_process import init_child

SPARE_CONDITION = "typeof(rowid) = 'integer'"
"""The condition of the indexes named TABLE_spare, which hold a second copy of each row."""

READ_ERRORS = sqlite3.DatabaseError, UnicodeDecodeError
"""The errors from reading a damaged file. SQLite's own message can quote the damaged bytes."""

_NICENESS = 5


def find_faults(sql: sqlite3.Connection) -> list[str]:
    """Return a message for each damaged table, or for damage outside of all tables."""
    try:
        names = sql.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall()
    except READ_ERRORS as error:
        return [f"SQLite reports corruption: {error}."]
    file_fault = _check(sql, "1")
    find = _compare_spare if file_fault is None else find_table_fault
    faults = [
        f"Table {name} is damaged: {fault}." for (name,) in names if (fault := find(sql, name))
    ]
    if file_fault is not None and not faults:
        return [f"SQLite reports corruption: {file_fault}."]
    return faults


def find_table_fault(sql: sqlite3.Connection, table: str) -> str | None:
    """Return the first fault of a table or its indexes."""
    return _check(sql, f"'{table}'") or _compare_spare(sql, table)


def _check(sql: sqlite3.Connection, argument: str) -> str | None:
    try:
        (text,) = sql.execute(f"PRAGMA integrity_check({argument})").fetchone()
    except READ_ERRORS as error:
        return str(error)
    lines = [line for line in text.splitlines() if not line.startswith("***")]
    return None if text == "ok" else "".join(lines[:1]) or text


def _compare_spare(sql: sqlite3.Connection, table: str) -> str | None:
    """Find rows that only the spare copy has. SQLite doesn't count those of a partial index."""
    rows = f"SELECT count(*) FROM {table}"  # noqa: S608
    spares = f"{rows} INDEXED BY {table}_spare WHERE {SPARE_CONDITION}"
    try:
        if not sql.execute(f"PRAGMA index_info('{table}_spare')").fetchall():
            return None
        (is_equal,) = sql.execute(f"SELECT ({rows}) = ({spares})").fetchone()
    except READ_ERRORS as error:
        # Another version's query planner may refuse the index, which is no sign of damage.
        return None if str(error) == "no query solution" else str(error)
    return None if is_equal else "its spare copy has other rows"


def _lower_priority() -> None:
    with suppress(OSError):  # A sandbox can forbid it.
        os.nice(_NICENESS)


def main() -> None:
    """Print the faults of the file that the last argument names, one per line."""
    init_child(_lower_priority)
    path = Path(sys.argv[-1]).absolute()
    with suppress(OSError, AttributeError), path.open("rb") as file:
        # The page cache can hide a bad block.
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    with closing(sqlite3.connect(f"{path.as_uri()}?mode=ro", uri=True, timeout=60)) as sql:
        sys.stdout.buffer.write("\n".join(find_faults(sql)).encode())


if __name__ == "__main__":
    main()

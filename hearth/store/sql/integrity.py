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

COSMETIC_COLUMNS = frozenset(
    {
        "accent_color", "avatar", "banner", "bio", "color", "description",
        "global_name", "icon", "joined_at_ms", "locale", "name", "name_words", "nick", "nickname",
        "open", "os", "platform", "pronouns", "reason", "since_ms", "topic", "used_at_ms",
    }
)  # fmt: skip
"""Columns whose outdated values give nobody access, in any table."""

ALTERED_RULE = "the two copies of an access rule differ"
"""The fault of a row that is still readable, so that a wrong value would take effect."""

REPAIR_HINT = "Run `hearth admin repair`."

_NICENESS = 5


def find_faults(sql: sqlite3.Connection) -> list[str]:
    """Return a message for each damaged table, or for damage outside of all tables."""
    try:
        names = sql.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall()
    except READ_ERRORS as error:
        return [f"SQLite reports corruption: {error}."]
    file_fault = _check(sql, "1")
    find = _compare_spare if file_fault is None else find_table_fault
    faults: list[str] = []
    for (name,) in names:
        if fault := find(sql, name):
            reason = ALTERED_RULE if _has_altered_rule(sql, name) else fault
            faults.append(f"Table {name} is damaged: {reason}.")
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
    """Find rows that only an index has. SQLite doesn't count those of a partial one."""
    rows = f"SELECT count(*) FROM {table}"  # noqa: S608
    query = (
        "SELECT name, sql FROM sqlite_schema WHERE tbl_name = ? AND sql LIKE 'CREATE%INDEX%WHERE%'"
    )
    try:
        partial: dict[str, str] = dict(sql.execute(query, [table]))
        if f"{table}_spare" not in partial:
            return None
        for index, definition in partial.items():
            where = definition[definition.rindex("WHERE") :]
            counts = f"SELECT ({rows} NOT INDEXED {where}) = ({rows} INDEXED BY {index} {where})"
            if sql.execute(counts).fetchone() != (1,):
                return f"its index {index} has other rows"
    except READ_ERRORS as error:
        # Another version's query planner may refuse the index, which is no sign of damage.
        return None if str(error) == "no query solution" else str(error)
    return None


def _read_index_columns(sql: sqlite3.Connection, index: str) -> tuple[str, ...]:
    # A single row releases the GIL only once.
    (names,) = sql.execute(
        "SELECT group_concat(name) FROM pragma_index_info(?)", [index]
    ).fetchone()
    return tuple(name for name in (names or "").split(",") if name and name not in COSMETIC_COLUMNS)


def _has_altered_rule(sql: sqlite3.Connection, table: str) -> bool:
    """Return whether a table and one of its indexes are readable, and disagree about access."""
    try:
        if not _read_index_columns(sql, f"{table}_spare"):
            return False
        query = "SELECT name FROM pragma_index_list(?) WHERE NOT partial"
        indexes = [f"{table}_spare", *(name for (name,) in sql.execute(query, [table]))]
        return any(_differs_from_index(sql, table, index) for index in indexes)
    except READ_ERRORS:
        return False


def _differs_from_index(sql: sqlite3.Connection, table: str, index: str) -> bool:
    columns = ", ".join(["rowid", *_read_index_columns(sql, index)])
    select = f"SELECT {columns} FROM {table}"  # noqa: S608
    rows = f"{select} NOT INDEXED"
    entries = f"{select} INDEXED BY {index} WHERE {SPARE_CONDITION}"
    query = f"SELECT EXISTS ({rows} EXCEPT {entries}) OR EXISTS ({entries} EXCEPT {rows})"
    return sql.execute(query).fetchone() == (1,)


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

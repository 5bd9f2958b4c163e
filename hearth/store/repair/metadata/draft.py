"""The new database while it is being built, with notes on what is missing from it."""

# ruff: noqa: S608
import sqlite3
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

import msgspec

from hearth.store.backups.carry_over import immutable_uri
from hearth.store.repair.metadata.shapes import Values
from hearth.store.repair.metadata.trees import Span


class Draft:
    """The new database as `main`, the notes as `scratch`, and the backup's metadata as `backup`.

    `scratch.gaps` has the rowid ranges in which unknown rows may be missing. `scratch.remnants` has
    what is left of known rows.
    """

    def __init__(self, path: Path, backup: Path | None) -> None:
        path.touch(0o600)
        self.sql = sqlite3.connect(path.absolute().as_uri(), uri=True, isolation_level=None)
        self.has_backup = backup is not None
        self.outcomes: defaultdict[str, Counter[str]] = defaultdict(Counter)
        """How many rows of each table were restored, rebuilt or lost."""
        self.placeholders: defaultdict[str, list[Values]] = defaultdict(list)
        """The first rows of each table that came from its template."""
        self.sql.execute("ATTACH ? AS scratch", [str(path.absolute().with_name("scratch.db"))])
        for pragma in ("journal_mode = OFF", "synchronous = OFF", "secure_delete = ON"):
            self.sql.execute(f"PRAGMA main.{pragma}")
            self.sql.execute(f"PRAGMA scratch.{pragma}")
        if backup is not None:
            self.sql.execute("ATTACH ? AS backup", [immutable_uri(backup)])
        self.sql.execute("CREATE TABLE scratch.gaps (subject, low, high)")
        self.sql.execute("CREATE TABLE scratch.remnants (subject, content)")
        self.sql.execute("CREATE INDEX scratch.remnants_subject ON remnants (subject)")

    def select(self, query: str, parameters: Iterable[object] = ()) -> Iterator[Values]:
        """Yield a query's rows."""
        cursor = self.sql.execute(query, [*parameters])
        names = [column[0] for column in cursor.description]
        return (dict(zip(names, row, strict=True)) for row in cursor)

    def find(self, table: str, values: Values) -> Values | None:
        """Return a row with these values."""
        query = f"SELECT * FROM {table} WHERE {matching(values)} LIMIT 1"
        return next(self.select(query, values.values()), None)

    def find_in_backup(self, table: str, values: Values) -> Values | None:
        """Return a row of the backup with these values."""
        return self.find(f"backup.{table}", values) if self.has_backup else None

    def insert(self, table: str, values: Values) -> bool:
        """Insert a row. Return False if it is incomplete, or conflicts with another."""
        marks = ", ".join("?" * len(values))
        statement = f"INSERT OR IGNORE INTO {table} ({', '.join(values)}) VALUES ({marks})"
        return self.sql.execute(statement, [*values.values()]).rowcount > 0

    def add_gap(self, table: str, span: Span) -> None:
        """Note that a table may have had more rows in a range."""
        self.sql.execute("INSERT INTO gaps VALUES (?, ?, ?)", [table, *span])

    def has_gaps(self, table: str) -> bool:
        """Return whether a table may have had rows that nothing remembers."""
        return self.find("gaps", {"subject": table}) is not None

    def add_remnant(self, table: str, values: Values, unsure: Iterable[str] = ()) -> None:
        """Note what is known of a row, and which of those columns may be wrong."""
        content = msgspec.msgpack.encode((values, [*unsure]))
        self.sql.execute("INSERT INTO remnants VALUES (?, ?)", [table, content])

    def remnants(self, table: str) -> Iterator[tuple[Values, set[str]]]:
        """Yield the arguments of `add_remnant` for a table."""
        for row in self.select("SELECT content FROM remnants WHERE subject = ?", [table]):
            values, unsure = msgspec.msgpack.decode(row["content"])
            yield values, set(unsure)

    def close(self) -> None:
        self.sql.close()


def matching(columns: Iterable[str]) -> str:
    """Return the condition that each column equals a parameter."""
    return " AND ".join(f"{column} IS ?" for column in columns) or "true"


def in_gap(table: str, rowid: str = "low") -> str:
    """Return the condition that a table has a gap at `rowid`, or by default anywhere."""
    return f"EXISTS (SELECT 1 FROM gaps WHERE subject = '{table}' AND {rowid} BETWEEN low AND high)"

"""Finds damaged search index files. It reads them whole, so a server leaves it to a child."""

import sqlite3
from contextlib import closing
from pathlib import Path


def list_index_files(data: Path) -> list[Path]:
    """Return the search index and its shards."""
    return [*data.glob("search.db"), *sorted(data.glob("search/*.db"))]


def is_index_intact(path: Path) -> bool:
    """Return whether SQLite finds no fault in an index file, which may be in use."""
    has_wal = Path(f"{path}-wal").exists()
    uri = f"{path.absolute().as_uri()}?mode=ro{'' if has_wal else '&immutable=1'}"
    try:
        with closing(sqlite3.connect(uri, uri=True)) as sql:
            return sql.execute("PRAGMA integrity_check(1)").fetchone() == ("ok",)
    except (sqlite3.DatabaseError, UnicodeDecodeError):
        return False

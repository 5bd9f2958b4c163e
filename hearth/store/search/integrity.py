"""Recognizes damaged search index files."""

import sqlite3
from contextlib import closing
from pathlib import Path

import msgspec

_DAMAGE_CODES = sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_CONSTRAINT

_READ_FAILURES = sqlite3.SQLITE_IOERR_READ, sqlite3.SQLITE_IOERR_SHORT_READ


def is_damage(error: Exception, *, is_search: bool = False) -> bool:
    """Return whether an error shows that an index file is damaged."""
    cause = error.__cause__ or error
    if not isinstance(cause, sqlite3.DatabaseError) or isinstance(cause, sqlite3.ProgrammingError):
        return isinstance(cause, UnicodeDecodeError | msgspec.DecodeError)
    code: int = getattr(cause, "sqlite_errorcode", sqlite3.SQLITE_ERROR)
    if code == sqlite3.SQLITE_ERROR:
        # Fixed statements fail like this on a changed schema. No query may force a rebuild.
        return not is_search
    return code & 0xFF in _DAMAGE_CODES or code in _READ_FAILURES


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

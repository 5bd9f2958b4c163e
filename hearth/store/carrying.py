"""Compares newer metadata with the older ones that replace them, and carries over what must stay.

Both are SQLite files of any version.
"""

import logging
import secrets
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from hearth.core.imports.people import EVERYWHERE, mark_of
from hearth.core.models.accounts import DELETED
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.backups import KEY
from hearth.core.seal import NONCE_BYTES
from hearth.core.sealed_settings import sealed, values_in

logger = logging.getLogger(__name__)

_DAMAGE = sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB
_FIRST_COLUMNS = "id, at_ms, uid, action, target_id"
"""The operator log had only these before the console."""


def in_use(path: Path) -> str:
    """Return the address that only reads a file of a server."""
    return f"{path.absolute().as_uri()}?mode=ro"


def at_rest(path: Path) -> str:
    """Return the address that reads a file of a backup. No files appear beside it."""
    return f"{in_use(path)}&immutable=1"


def returning(newer: str, older: str, key: bytes | None = None) -> tuple[list[int], bool]:
    """Return the accounts that only `newer` has deleted, as far as damaged data can tell.

    The second value says whether `older` shows an imported author who has asked for deletion, or
    loses an objection. `key` is the server's key if both have the same one: objections then stay.
    """
    accounts: list[int] = []
    try:
        with closing(_open(newer)) as new, closing(_open(older)) as old:
            deleted = f"user_id FROM accounts WHERE disabled = {DELETED}"
            gone = {*_rows(new, "accounts", deleted)} - {*_rows(old, "accounts", deleted)}
            accounts = sorted(
                id for (id,) in gone.intersection(_rows(old, "users", "id FROM users"))
            )
            authors = dict(_rows(old, "imported_authors", "id, state FROM imported_authors"))
            hidden = _rows(new, "imported_authors", "id, state FROM imported_authors WHERE state")
            known = dict(_rows(old, "objections", "mark, state FROM objections"))
            objections = dict(_rows(new, "objections", "mark, state FROM objections"))
            if key is not None and _columns(old, "objections"):
                known = objections | _marked(old, key)
    except sqlite3.DatabaseError as error:
        logger.warning("deletions not compared reason=%s", error)
        return accounts, False
    is_shown = any(authors.get(id, state) < state for id, state in hidden)
    return accounts, is_shown or any(
        known.get(mark, 0) < state for mark, state in objections.items()
    )


def _marked(sql: sqlite3.Connection, key: bytes) -> dict[str, int]:
    """Return the lowest state of the imported authors that each mark of an objection would hit."""
    selected = "mark, foreign_id, state FROM imported_authors ORDER BY state DESC"
    states: dict[str, int] = {}
    for mark, foreign_id, state in _rows(sql, "imported_authors", selected):
        states[mark] = state
        if foreign_id is not None:
            states[mark_of(key, EVERYWHERE, foreign_id)] = state
    return states


def shared_key(newer: Path, older: Path) -> bytes | None:
    """Return the server's key if two data directories have the same one."""
    try:
        key = (newer / KEY).read_bytes()
        return key if key == (older / KEY).read_bytes() else None
    except FileNotFoundError:
        return None


def carry_objections(newer: str, older: Path) -> bool:
    """Copy the objections to imports into `older`, if it has their table. The stricter one wins.

    Return False if damage prevents it. Raises OSError.
    """
    address = f"{older.absolute().as_uri()}?mode=rw"
    try:
        with closing(_open(newer)) as new:
            rows = _rows(new, "objections", "mark, state FROM objections")
        if rows:
            with closing(_open(address)) as old, old:
                if _columns(old, "objections"):
                    old.executemany(
                        "INSERT INTO objections (mark, state) VALUES (?, ?)"
                        " ON CONFLICT (mark) DO UPDATE SET state = max(state, excluded.state)",
                        rows,
                    )
    except sqlite3.DatabaseError as error:
        _tolerate_damage(error, "list of objections")
        return False
    return True


def entries_in(source: str) -> list[OperatorEntry] | None:
    """Return the operator log of a file, or None if it is damaged. Raises OSError."""
    try:
        with closing(_open(source)) as sql:
            return _entries(sql)
    except sqlite3.DatabaseError as error:
        _tolerate_damage(error)
        return None


def carry_log(newer: str, older: Path) -> bool:
    """Copy the operator log into `older`, whose entries with the same IDs it replaces.

    Return False if damage prevents it: damage may be the reason to go back. Raises OSError.
    """
    address = f"{older.absolute().as_uri()}?mode=rw"
    try:
        with closing(_open(newer)) as new, closing(_open(address)) as old, old:
            if not (columns := _columns(old, "operator_log")):
                return False
            known = {id for (id,) in _rows(old, "users", "id FROM users")}
            rows: list[tuple[Any, ...]] = []
            for each in _entries(new):
                summary, person = each.summary, each.person_id
                by = f" (by account {person})"  # A name would outlast the account's deletion.
                if person and person not in known and not summary.endswith(by):
                    summary += by
                if "summary" in columns:
                    action, more = each.action, (person, summary, each.refused)
                else:
                    action, more = _in_one_text(each), ()
                rows.append((each.id, each.at_ms, each.uid, action, each.target_id, *more))
            into = _FIRST_COLUMNS + ", person_id, summary, refused" * ("summary" in columns)
            marks = ", ".join("?" for _ in into.split(","))
            old.executemany(f"REPLACE INTO operator_log ({into}) VALUES ({marks})", rows)  # noqa: S608
    except sqlite3.DatabaseError as error:
        _tolerate_damage(error)
        return False
    return True


def carry_backup_settings(newer: str, older: Path, key: bytes) -> None:
    """Give `older` the console's settings of backups from `newer`. Raises OSError.

    Every version that has the table ignores the settings that it does not know.
    """
    address = f"{older.absolute().as_uri()}?mode=rw"
    try:
        with closing(_open(newer)) as new, closing(_open(address)) as old, old:
            (changes, present), (revision, earlier) = _settings(new, key), _settings(old, key)
            if changes and present is None:
                raise OSError("The settings of backups are damaged.")
            if present is None or not _columns(old, "stored_settings"):
                return
            values = {k: v for k, v in (earlier or {}).items() if not k.startswith("backups.")}
            values |= {k: v for k, v in present.items() if k.startswith("backups.")}
            row = revision + 1, sealed(key, values, secrets.token_bytes(NONCE_BYTES))
            old.execute(
                "REPLACE INTO stored_settings (id, revision, content) VALUES (1, ?, ?)", row
            )
    except sqlite3.DatabaseError as error:
        raise OSError(f"The settings of backups cannot be carried over: {error}.") from error


def _settings(sql: sqlite3.Connection, key: bytes) -> tuple[int, dict[str, Any] | None]:
    """Return the revision of the console's settings, and their values if they can be read."""
    rows = _rows(sql, "stored_settings", "revision, content FROM stored_settings WHERE id = 1")
    return (rows[0][0], values_in(key, rows[0][1])) if rows else (0, None)


def _in_one_text(entry: OperatorEntry) -> str:
    """Return the action of an entry, with the facts that an early table has no columns for."""
    person = f"by account {entry.person_id}" if entry.person_id else ""
    return ", ".join(filter(None, (entry.action, entry.summary, person, "failed" * entry.refused)))


def _tolerate_damage(error: sqlite3.DatabaseError, subject: str = "operator log") -> None:
    if getattr(error, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT) & 0xFF not in _DAMAGE:
        raise OSError(f"The {subject} cannot be carried over: {error}.") from error
    logger.warning("%s not carried over reason=%s", subject, error)


def _entries(sql: sqlite3.Connection) -> list[OperatorEntry]:
    columns = _columns(sql, "operator_log")
    names = [each for each in OperatorEntry.__struct_fields__ if each in columns]
    rows = _rows(sql, "operator_log", f"{', '.join(names)} FROM operator_log")
    found = (dict[str, Any](zip(names, row, strict=True)) for row in rows)
    entries = (OperatorEntry(**each) for each in found)
    return [replace(each, refused=bool(each.refused)) for each in entries]


def _open(address: str) -> sqlite3.Connection:
    return sqlite3.connect(address, uri=True)


def _columns(sql: sqlite3.Connection, table: str) -> set[str]:
    return {name for (name,) in sql.execute("SELECT name FROM pragma_table_info(?)", (table,))}


def _rows(sql: sqlite3.Connection, table: str, selected: str) -> list[Any]:
    """Return the rows of SELECT `selected`, or none if this version lacks the table."""
    return sql.execute(f"SELECT {selected}").fetchall() if _columns(sql, table) else []

"""Finds damage in the copied stores. A hash proves only that a copy equals its original."""

from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from hearth.core.backups.manifest import KEY_FILE, MESSAGES_FILE, METADATA_FILE
from hearth.store.messages.gaps import read_gaps
from hearth.store.messages.pages import PageFile, Tree
from hearth.store.messages.scan import LogScan
from hearth.store.secret_key import find_secret_key, read_fingerprint
from hearth.store.sql.integrity import READ_ERRORS, find_faults
from hearth.store.sql.sqlite import SqliteConnection
from hearth.store.upgrades.metadata import open_immutable

_CANCEL_STEPS = 500_000


def find_damaged_stores(backup: Path, *, check_messages: bool = True) -> tuple[str, ...]:
    """Return the damaged files. Without `check_messages`, only the log's structure counts."""
    is_intact = {
        METADATA_FILE: is_metadata_intact(backup),
        MESSAGES_FILE: is_log_intact(backup, check_messages=check_messages),
        KEY_FILE: is_key_intact(backup),
    }
    return tuple(name for name in is_intact if not is_intact[name])


def is_metadata_intact(backup: Path, check_canceled: Callable[[], None] = lambda: None) -> bool:
    """Return whether SQLite finds no fault in a backup's metadata."""
    with open_immutable(backup / METADATA_FILE) as sql:
        sql.set_progress_handler(check_canceled, _CANCEL_STEPS)
        faults = find_faults(sql)
    check_canceled()  # A cancellation looks like a fault.
    return not faults


def is_key_intact(backup: Path) -> bool:
    """Return whether a backup's key is the one that its metadata knows."""
    return find_secret_key(backup, _read_fingerprint(backup)) is not None


def read_best_key(data: Path, backup: Path) -> bytes:
    """Return the key for a backup that has its metadata. The spare replaces a damaged one."""
    return find_secret_key(data, _read_fingerprint(backup)) or (data / KEY_FILE).read_bytes()


def count_messages(backup: Path) -> int:
    """Return the number of messages in a backup's log, or 0 if damage hides it."""
    with closing(PageFile(backup / MESSAGES_FILE)) as file:
        tree = _read_tables(file).get(b"messages")
    return 0 if tree is None else tree.entries


def count_missing_messages(backup: Path) -> int:
    """Return how many messages the log has lost since its last repair. Any loss counts as 1."""
    gaps = read_gaps(backup / MESSAGES_FILE)
    return (gaps.missing or 1) if gaps.needs_repair else 0


def is_log_intact(backup: Path, *, check_messages: bool) -> bool:
    """Return whether LMDB can read a directory's log, and optionally every message in it."""
    with closing(PageFile(backup / MESSAGES_FILE)) as file:
        if file.has_other_layout() or b"recent" in _read_tables(file):
            return True  # The scan knows neither that, nor the replica of Cassandra's first format.
        scan = LogScan(file)
        scan.run()
    return not scan.is_broken and not (check_messages and scan.holes[b"messages"])


def _read_tables(file: PageFile) -> dict[bytes, Tree]:
    catalog = file.read_catalog(file.metas[0]) if file.metas else None
    return catalog or {}


def _read_fingerprint(backup: Path) -> int:
    try:
        with open_immutable(backup / METADATA_FILE) as sql:
            return read_fingerprint(SqliteConnection(sql))
    except READ_ERRORS:
        return 0

"""Tells whether a backup belongs to a data directory whose key or metadata may be damaged."""

import sqlite3
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TypeVar

from hearth.core.backups.manifest import KEY_FILE, METADATA_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups.carry_over import immutable_uri, readonly_uri
from hearth.store.filesystem import read_or_empty
from hearth.store.secret_key import KEY_BYTES, SPARE_KEY_FILE, get_fingerprint, read_fingerprint
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.sqlite import SqliteConnection
from hearth.store.upgrades.metadata import StoredMetadata

T = TypeVar("T")


def try_read(data: Path, address: str | None, read: Callable[[SqlConnection], T]) -> T | None:
    """Read from the metadata without changing it. Return None if an SQLite file is damaged.

    `address` is the `storage.metadata` setting. PostgreSQL's errors raise `StorageOpenError`.
    """
    try:
        with _connect(data, address) as connection:
            return read(connection)
    except (sqlite3.DatabaseError, UnicodeDecodeError):
        return None


@contextmanager
def _connect(data: Path, address: str | None) -> Generator[SqlConnection]:
    if address is not None:
        with StoredMetadata(data, address).connect() as connection:
            yield connection
        return
    has_wal = (data / f"{METADATA_FILE}-wal").exists()
    uri = (readonly_uri if has_wal else immutable_uri)(data / METADATA_FILE)
    with closing(sqlite3.connect(uri, uri=True, isolation_level=None)) as sql:
        yield SqliteConnection(sql)


def require_same_server(data: Path, backup: Path, metadata: str | None = None) -> None:
    """Raise `StorageOpenError` unless the plain `backup` was made from this server's data.

    `metadata` is the `storage.metadata` setting.
    """
    key = read_or_empty(backup / KEY_FILE)
    own_keys = read_or_empty(data / KEY_FILE), read_or_empty(data / SPARE_KEY_FILE)
    if len(key) == KEY_BYTES and key in own_keys:
        return
    if try_read(data, metadata, read_fingerprint) == get_fingerprint(key):
        return
    # One of the keys may be damaged. An ID holds its time of creation, so no two servers share one.
    first_user = try_read(data, metadata, _read_first_user)
    if first_user is None or first_user != try_read(backup, None, _read_first_user):
        raise StorageOpenError(
            f"The backup belongs to another server than the data in {data}. Nothing was changed."
        )


def _read_first_user(connection: SqlConnection) -> int | None:
    row = connection.one("SELECT min(user_id) FROM accounts")
    return None if row is None else row[0]

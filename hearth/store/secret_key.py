"""The key file that encrypts stored secrets, such as those of authenticators."""

import os
import secrets
import sqlite3
from contextlib import closing, suppress
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.sql.sqlite_tools import sqlite_tools

KEY_BYTES = 32


def load_secret_key(data: Path) -> bytes:
    """Return the key, creating an owner-only file on first start.

    Raises `StorageOpenError` if the key for existing data is missing or corrupt. A new key could
    not decrypt the old secrets, and the next backup would contain the wrong key.
    """
    path = data / "key"
    if not path.exists() and (_had_key(data / "metadata.db") or (data / POSTGRES_ID_FILE).exists()):
        raise StorageOpenError(
            f"{path} is missing. Restore it from a backup: copy the file `key` of the backup to"
            f" {path}. Without it, no authenticator code is valid."
        )
    with suppress(FileExistsError):
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        try:
            os.write(descriptor, secrets.token_bytes(KEY_BYTES))
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    key = path.read_bytes()
    if len(key) != KEY_BYTES:
        raise StorageOpenError(
            f"{path} is not a key of {KEY_BYTES} bytes. Restore it from a backup."
        )
    return key


def _had_key(metadata: Path) -> bool:
    """Return whether this database has users, and comes from a version that made keys.

    The first version with keys also created the table of authenticators.
    """
    if not metadata.exists():
        return False
    with closing(sqlite3.connect(metadata)) as connection:
        try:
            if not {"users", "second_factors"} <= set(sqlite_tools(connection).table_names()):
                return False
            return connection.execute("SELECT 1 FROM users LIMIT 1").fetchone() is not None
        except sqlite3.DatabaseError:
            return True  # It cannot be read, so a new key could be the wrong one.

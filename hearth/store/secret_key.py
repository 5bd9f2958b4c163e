"""The key file that encrypts stored secrets, such as those of authenticators.

Any 32 bytes look like a key. The metadata therefore holds the key's fingerprint, and a spare copy
lets `hearth admin repair` replace a damaged key without a backup.
"""

import asyncio
import os
import secrets
import sqlite3
from collections.abc import Iterable
from contextlib import closing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.backups.manifest import KEY_FILE
from hearth.core.encryption import keyed_hash
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.filesystem import read_or_empty
from hearth.store.sql.sqlite_tools import sqlite_tools
from hearth.util.atomic_write import write_atomically

if TYPE_CHECKING:
    from hearth.store.metadata import SqlMetadataStore
    from hearth.store.sql.database import SqlConnection

KEY_BYTES = 32

SPARE_KEY_FILE = "key.spare"

FINGERPRINT_CURSOR = "key-fingerprint"
"""A row of `cursors`, which backups, restores and rollbacks of every version carry along."""

_REMEDY = "Restore it from a backup, or run `hearth admin repair`."


def load_secret_key(data: Path) -> bytes:
    """Return the key, creating an owner-only file on first start.

    Raises `StorageOpenError` if the key for existing data is missing or corrupt. A new key could
    not decrypt the old secrets, and the next backup would contain the wrong key.
    """
    path = data / KEY_FILE
    if not path.exists() and (_had_key(data / "metadata.db") or (data / POSTGRES_ID_FILE).exists()):
        raise StorageOpenError(
            f"{path} is missing. {_REMEDY} Without it, no authenticator code is valid."
        )
    with suppress(FileExistsError):
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        try:
            os.write(descriptor, secrets.token_bytes(KEY_BYTES))
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    key = read_or_empty(path)
    if len(key) != KEY_BYTES:
        raise StorageOpenError(f"{path} is not a key of {KEY_BYTES} bytes. {_REMEDY}")
    return key


async def verify_secret_key(data: Path, key: bytes, metadata: "SqlMetadataStore") -> None:
    """Raise `StorageOpenError` if `key` is not the server's. Otherwise record it."""
    recorded = await metadata.cursor(FINGERPRINT_CURSOR)
    try:
        await asyncio.to_thread(require_own_key, data, key, recorded)
    except StorageOpenError:
        if await metadata.greatest_id():
            raise
    with suppress(StorageError, OSError):  # A full disk must not prevent startup.
        if recorded != get_fingerprint(key):
            await metadata.set_cursors({FINGERPRINT_CURSOR: get_fingerprint(key)})
        await asyncio.to_thread(save_spare_key, data, key)


def require_own_key(data: Path, key: bytes, fingerprint: int) -> None:
    """Raise `StorageOpenError` if `key` is not the one that the metadata has recorded."""
    if find_secret_key(data, fingerprint) != key:
        raise StorageOpenError(
            f"{data / KEY_FILE} is damaged, or belongs to another server. {_REMEDY}"
        )


def get_fingerprint(key: bytes) -> int:
    """Return a positive number that identifies a key, and reveals nothing about it."""
    return int.from_bytes(keyed_hash(key, "fingerprint", b"")[:7]) + 1


def read_fingerprint(connection: "SqlConnection") -> int:
    """Return the recorded fingerprint, or 0 if there is none."""
    row = connection.one("SELECT n FROM cursors WHERE consumer = ?", [FINGERPRINT_CURSOR])
    return 0 if row is None else row[0]


def find_secret_key(data: Path, fingerprint: int, backups: Iterable[Path] = ()) -> bytes | None:
    """Return the server's key from the first place that has it. `fingerprint` is 0 if unknown."""
    key = read_or_empty(data / KEY_FILE)
    spare = read_or_empty(data / SPARE_KEY_FILE)
    # Two equal copies outvote the fingerprint, which can be damaged too.
    if key == spare and len(key) == KEY_BYTES and any(key):
        return key
    for candidate in (key, spare, *(read_or_empty(backup / KEY_FILE) for backup in backups)):
        if len(candidate) == KEY_BYTES and fingerprint in (0, get_fingerprint(candidate)):
            return candidate
    return None


def save_spare_key(data: Path, key: bytes) -> None:
    """Write the spare copy, unless the operator keeps the key outside the data directory."""
    if (data / KEY_FILE).is_symlink():
        (data / SPARE_KEY_FILE).unlink(missing_ok=True)
    elif read_or_empty(data / SPARE_KEY_FILE) != key:
        write_atomically(data / SPARE_KEY_FILE, key)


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

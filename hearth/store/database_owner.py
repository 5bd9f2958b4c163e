"""Lets only one data directory use a PostgreSQL database outside a cluster.

A copy that shared the database would change the original's accounts, channels and journal cursors
with nearly every request. No write is harmless, so a copy doesn't open it until it is confirmed.
A node's directory has neither of the files that these checks read.

A repair skips them. It only reads the database, and a damaged copy needs it before a confirmation.
"""

import asyncio
from contextlib import suppress
from pathlib import Path

from hearth.core.operator.stamps import STAMP_MARKER
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.store.filesystem import read_or_empty
from hearth.store.location import was_copied
from hearth.store.metadata import SqlMetadataStore
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.util.atomic_write import write_atomically

START_COUNT_FILE = "metadata.starts"
"""Counts starts like a cursor in the database, but falls behind if another directory starts."""


def require_own_database(metadata: StoredMetadata) -> None:
    """Raise `StorageOpenError` if the directory is a copy, or another one has replaced it.

    Call it before anything changes the database, including a migration.
    """
    data = metadata.data
    if metadata.address is None or not metadata.id():
        return
    if was_copied(data):
        raise StorageOpenError(
            f"{data} was moved or copied, so its original may still need the PostgreSQL database."
            " If this server replaces the original, run `hearth admin confirm-data` here. To run"
            " both, restore a backup into a separate database."
        )
    count = _read_count(data)
    if count is not None and count < _load_count(metadata):
        raise StorageOpenError(
            f"Another data directory has used the PostgreSQL database, or {data} went back to an"
            " earlier state. Its messages and files may be outdated, so start Hearth with the"
            " newest data. To keep this data instead, stop the other server, and run"
            " `hearth admin confirm-data` here."
        )


async def count_start(metadata: StoredMetadata, store: SqlMetadataStore) -> None:
    """Make all other copies of the directory outdated. A full disk doesn't prevent a start."""
    name = await asyncio.to_thread(_cursor_name, metadata)
    count = await store.cursor(name) + 1
    with suppress(OSError, StorageError):
        # In this order, a crash doesn't lock this directory out.
        await asyncio.to_thread(write_atomically, metadata.data / START_COUNT_FILE, b"%d\n" % count)
        await store.set_cursors({name: count})


def _cursor_name(metadata: StoredMetadata) -> str:
    return f"{STAMP_MARKER}starts/{metadata.id()}"


def _load_count(metadata: StoredMetadata) -> int:
    with metadata.connect() as sql:
        if not sql.all("SELECT 1 WHERE to_regclass('cursors') IS NOT NULL"):
            return 0
        row = sql.one("SELECT n FROM cursors WHERE consumer = ?", [_cursor_name(metadata)])
    return row[0] if row else 0


def _read_count(data: Path) -> int | None:
    """Return None after an upgrade or a restore, and if the file is damaged."""
    with suppress(ValueError):
        return int(read_or_empty(data / START_COUNT_FILE))
    return None

"""Opens the metadata of a data directory: an SQLite file in it, or a PostgreSQL database."""

import os
import secrets
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.store.data_directory import POSTGRES_ID_FILE, has_messages
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.sqlite import SqliteEngine
from hearth.store.storage_ids import read_storage_id

if TYPE_CHECKING:
    from hearth.store.sql.postgres import PostgresEngine
    from hearth.store.sql.postgres_claim import FencingToken


async def open_metadata(
    data: Path, address: str | None, fence: "FencingToken | None" = None
) -> SqlMetadataStore:
    """Open the metadata of `data`. `address` is the PostgreSQL URL, or None for SQLite.

    `fence` is this node's fencing token in a cluster. Raises `StorageError`,
    `StorageOpenError`, or `StorageUnreachableError` if a previously used database is down.
    """
    if address is None:
        return await SqlMetadataStore.open(data / METADATA_FILE)
    id_file = data / POSTGRES_ID_FILE
    known = read_storage_id(id_file)
    id = known or secrets.token_hex(16)

    def save_id() -> None:
        if not known:
            write_database_id(id_file, id)

    engine = import_postgres()(
        address, id, new=not has_messages(data), save_id=save_id, fence=fence
    )
    try:
        return await SqlMetadataStore.open_engine(engine)
    except StorageUnreachableError as error:
        if known:
            raise
        raise StorageOpenError(str(error)) from error  # The address may be wrong.


async def open_metadata_readonly(data: Path, address: str | None) -> SqlMetadataStore:
    """Open read-only the metadata that another process of this server has open."""
    if address is None:
        return await SqlMetadataStore.open_readonly(
            SqliteEngine(data / METADATA_FILE, readonly=True)
        )
    return await SqlMetadataStore.open_readonly(
        import_postgres()(address, "", new=False, readonly=True)
    )


def load_into_postgres(metadata: Path, id_file: Path, address: str) -> None:
    """Copy a restored SQLite file into an empty PostgreSQL database, and delete the file.

    `id_file` is the new file that ties the database to its data directory. Raises
    `StorageOpenError`.
    """
    id = secrets.token_hex(16)
    import_postgres()(
        address, id, new=True, save_id=lambda: write_database_id(id_file, id)
    ).load_sqlite(metadata)
    metadata.unlink()


def import_postgres() -> "type[PostgresEngine]":
    """Import the engine. Raises `StorageOpenError` if its driver is not installed."""
    try:
        from hearth.store.sql.postgres import PostgresEngine
    except ImportError as error:
        raise StorageOpenError(
            "storage.metadata needs the psycopg package, which is not installed. Install it:"
            f" {sys.executable} -m pip install 'psycopg[binary]>=3.3.10'"
        ) from error
    return PostgresEngine


def write_database_id(path: Path, id: str) -> None:
    """Write the ID that ties a database to its data directory."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with os.fdopen(descriptor, "w") as file:
        file.write(f"{id}\n")
        file.flush()
        os.fsync(descriptor)

"""Finds damage in an SQLite metadata file, apart from the server's own connections."""

import asyncio
import sqlite3
from asyncio.subprocess import DEVNULL
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, closing
from pathlib import Path
from signal import SIGABRT, SIGBUS, SIGSEGV

from hearth.core.ports.errors import DamagedMetadataError, StorageError, StorageOpenError
from hearth.store.metadata.check import find_problems
from hearth.store.sql.integrity import READ_ERRORS, REPAIR_HINT, find_faults
from hearth.store.sql.migrate import load_migrations
from hearth.store.sql.sqlite import SqliteConnection
from hearth.store.sql.wal import BlockReader, require_intact_wal, wal_path
from hearth.util import child_process

_SECTOR_BYTES = 512

_WRITE_VERSION_OFFSET = 18
"""SQLite opens a file read-only if this byte of its header is above 2."""


async def check_in_child(path: Path) -> list[str] | None:
    """Run SQLite's integrity check in another process. Return None if it cannot run."""
    try:
        process = await child_process.start_module(
            "hearth.store.sql.integrity", path, stderr=DEVNULL
        )
    except OSError:
        return None
    try:
        output = await process.communicate()
    finally:
        code = await child_process.stop(process)
    if -code in (SIGABRT, SIGBUS, SIGSEGV):
        return [f"SQLite crashed while it checked {path}."]
    return None if code else output.decode().splitlines()


def find_damage(path: Path) -> list[str]:
    """Describe the damage in a file of any version, which this process must not have open."""
    options = "mode=ro" if wal_path(path).exists() else "immutable=1"
    with path.open("rb") as file:
        if BlockReader(file.fileno()).read(_WRITE_VERSION_OFFSET, 1) not in (b"\1", b"\2"):
            return ["The file's header is damaged."]
    if path.stat().st_size % _SECTOR_BYTES:
        return ["The file is truncated."]
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?{options}", uri=True)) as sql:
            sql.execute("BEGIN")
            if faults := find_faults(sql):
                return faults
            history = "SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'"
            applied = {name for (name,) in sql.execute(history)}
            if applied == {migration.name for migration in load_migrations()}:
                return find_problems(SqliteConnection(sql), checks_integrity=False)
            return SqliteConnection(sql).check_foreign_keys()
    except READ_ERRORS as error:
        return [f"SQLite reports corruption: {error}."]


@asynccontextmanager
async def explain_damage(path: Path) -> AsyncGenerator[None]:
    """Wrap a block that opens and closes the file. If it fails, name any damage as the cause.

    A flipped bit can cause any error, such as an unknown column or malformed JSON.
    """
    await asyncio.to_thread(require_intact_wal, path)
    has_content = await asyncio.to_thread(lambda: path.exists() and path.stat().st_size > 0)
    try:
        yield
    except Exception as error:
        is_explained = isinstance(error, OSError | StorageError | StorageOpenError)
        if is_explained or not has_content:
            raise
        if problems := await asyncio.to_thread(find_damage, path):
            raise DamagedMetadataError(f"{path} is damaged. {problems[0]} {REPAIR_HINT}") from error
        raise

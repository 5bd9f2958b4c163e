"""Finds out whether the stores would open, while another process may still be using them.

Each check is the part of a start that only reads. To refuse a start for a new reason, extend one of
the functions that are called here, so that a restart's dry run refuses too.
"""

import asyncio
import errno
import os
import sqlite3
import time
from collections.abc import Sequence
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

from hearth.config import Config
from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE
from hearth.core.operator.stamps import KEYSPACE_STAMPS, StampHistory
from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError, SupersededDataError
from hearth.server.storage.files import check_files
from hearth.store.data_directory import has_data, has_messages, require_intact
from hearth.store.database_owner import require_own_database
from hearth.store.files.marker import SAMPLE_SIZE
from hearth.store.known_addresses import KnownAddresses
from hearth.store.messages.backend import check_messages
from hearth.store.metadata.backends import import_postgres
from hearth.store.metadata.queries.assets import referenced_blobs
from hearth.store.secret_key import load_secret_key, read_fingerprint, require_own_key
from hearth.store.sql.migrate import require_known_migrations
from hearth.store.transfer.stamps import read_history
from hearth.store.transfer.state import get_storage_layout, require_no_transfer
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from hearth.store.upgrades.snapshot import require_no_rollback

SCAN_TIMEOUT_S = 10.0
"""Large metadata on a slow disk is scanned only in part, so that the dry run ends in time."""

_WRITTEN_FILES = (".", "lock", METADATA_FILE, MESSAGES_FILE, "messages/lock.mdb")


class _Contents(NamedTuple):
    """The contents that the other stores must have, according to the metadata."""

    has_users: bool
    has_files: bool
    sample: Sequence[bytes] = ()


def check_directory(config: Config) -> None:
    """Raise `StorageOpenError` unless the data directory is whole, and fits the settings."""
    data = config.server.data
    require_no_transfer(data, get_storage_layout(config.storage))
    require_intact(data, uses_postgres=config.storage.metadata is not None)
    require_no_rollback(data)


def check_stores(config: Config) -> None:
    """Raise the error with which `open_runtime` would fail.

    An outage at an unchanged address is no error, because a start waits for its end.
    """
    data = config.server.data
    storage = config.storage
    check_directory(config)
    for path in (data / name for name in _WRITTEN_FILES):
        if path.exists() and not os.access(path, os.R_OK | os.W_OK):
            code = errno.EROFS if os.statvfs(path).f_flag & os.ST_RDONLY else errno.EACCES
            raise OSError(code, os.strerror(code), str(path))
    key = load_secret_key(data) if has_data(data) else b""
    addresses = KnownAddresses(data, storage)
    contents = _Contents(has_users=True, has_files=True)
    with suppress(StorageUnreachableError), addresses.fail_if_changed():
        contents = _check_metadata(config, key)
    if config.cluster.address is not None:
        return  # `check_node` compares the other stores with those of the cluster.
    with suppress(StorageUnreachableError), addresses.fail_if_changed():
        _check_messages(config, new=not contents.has_users)
    asyncio.run(check_files(config, has_files=contents.has_files, sample=contents.sample))


def require_newest_data(config: Config) -> None:
    """Raise `SupersededDataError`, but no error that incomplete settings could cause."""
    if config.storage.messages is None or config.cluster.address is not None:
        return
    try:
        check_directory(config)
        _check_messages(config, new=False)
    except StorageOpenError as error:
        if isinstance(error, SupersededDataError):
            raise


def _check_messages(config: Config, *, new: bool) -> None:
    storage = config.storage
    check_messages(
        config.server.data,
        storage.messages,
        new=new,
        alone=storage.metadata is None,
        map_size_bytes=storage.map_size_bytes,
        load_stamps=partial(_load_keyspace_stamps, config),
    )


def _check_metadata(config: Config, key: bytes) -> _Contents:
    """Check the metadata and its key. The schema may be that of an earlier version."""
    data = config.server.data
    metadata = StoredMetadata(data, config.storage.metadata)
    # A new node has no ID until it adopts that of its cluster.
    if metadata.address is not None and (metadata.id() or config.cluster.address is None):
        import_postgres()(metadata.address, metadata.id(), new=not has_messages(data)).check()
    elif metadata.file.exists():
        _scan_pages(metadata.file)
    if config.cluster.address is None:
        require_own_database(metadata)
    schema = metadata.schema()
    require_known_migrations(schema, known_schema())
    has_users = bool(schema) and metadata.has_users()
    if has_users:
        with metadata.connect() as connection:
            require_own_key(data, key, read_fingerprint(connection))
    if schema != known_schema():  # The query for files needs the current tables.
        return _Contents(has_users, has_files=has_users)
    with metadata.connect() as connection:
        sample = referenced_blobs(connection, b"", SAMPLE_SIZE)
    return _Contents(has_users, has_files=bool(sample), sample=sample)


def _load_keyspace_stamps(config: Config) -> StampHistory:
    with StoredMetadata(config.server.data, config.storage.metadata).connect() as connection:
        return read_history(connection, KEYSPACE_STAMPS)


def _scan_pages(path: Path) -> None:
    """Look for damage that a server's caches hide. A start reads from most tables."""
    deadline = time.monotonic() + SCAN_TIMEOUT_S
    with closing(sqlite3.connect(path)) as sql:
        sql.set_progress_handler(lambda: time.monotonic() > deadline, 10_000)
        try:
            is_whole = sql.execute("PRAGMA quick_check(1)").fetchone() == ("ok",)
        except (sqlite3.DatabaseError, UnicodeDecodeError) as error:
            code = getattr(error, "sqlite_errorcode", None)
            is_whole = code in (sqlite3.SQLITE_INTERRUPT, sqlite3.SQLITE_BUSY)
    if not is_whole:
        raise StorageOpenError(f"{path} is damaged. Run `hearth admin repair`.")

"""Opens a data directory's message log, either local or backed by Cassandra."""

import asyncio
import sys
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import lmdb

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.operator.stamps import StampHistory
from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.store.data_directory import CASSANDRA_ID_FILE, has_messages, require_messages
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.backends import write_database_id
from hearth.store.storage_ids import read_storage_id

if TYPE_CHECKING:
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.log import CassandraLog
    from hearth.store.cassandra.url import KeyspaceLocation

MESSAGES_DIR = "messages"

STARTS_FILE = "messages.starts"
"""Records the recent starts of a data directory that uses Cassandra."""


async def open_messages(
    data: Path,
    address: str | None,
    *,
    new: bool,
    wall: Callable[[], float],
    map_size_bytes: int,
    reserve_bytes: int,
    alone: bool = True,
    holder: int | None = None,
    stamps: StampHistory | None = None,
    only_cluster: int = 0,
    on_fenced: Callable[[], object] = lambda: None,
) -> "LmdbLog | CassandraLog":
    """Open the message log in `data`. `address` is the `messages` setting, or None for local.

    `new` means that the server has no users yet, and `alone` that no other node shares its
    metadata.

    In a cluster, `holder` is this process's lease holder ID, and the log starts without partitions.
    Otherwise, it takes all of them, and fences every other writer. With `only_cluster`, a node
    refuses to start while one of another cluster is running. With `stamps`, a server refuses to
    start if other data has used the keyspace since.

    Raises `StorageOpenError`, or `StorageUnreachableError` if a known keyspace is unavailable.
    """
    if address is not None:
        location, writer = await asyncio.to_thread(
            _prepare_keyspace, data, address, holder, only_cluster, stamps, new=new, alone=alone
        )
        from hearth.store.cassandra.log import CassandraLog

        partitions = range(PARTITIONS) if holder is None else ()
        return await CassandraLog.open(location, writer, partitions, on_fenced=on_fenced, wall=wall)
    _require_local_log(data, new=new)
    return LmdbLog(
        data / MESSAGES_DIR, wall=wall, map_size_bytes=map_size_bytes, reserve_bytes=reserve_bytes
    )


def check_messages(
    data: Path,
    address: str | None,
    *,
    new: bool,
    alone: bool,
    map_size_bytes: int,
    load_stamps: Callable[[], StampHistory],
) -> None:
    """Raise like `open_messages` outside a cluster, but only read."""
    if address is None:
        _require_local_log(data, new=new)
        if has_messages(data):
            _check_header(data / MESSAGES_DIR, map_size_bytes)
        return
    with _connect(data, address) as connection:
        from hearth.store.cassandra.fencing import StartupHistory
        from hearth.store.cassandra.keyspace import check_keyspace

        starts = StartupHistory(data / STARTS_FILE) if alone else None
        known = read_keyspace_id(data)
        check_keyspace(
            connection, data / MESSAGES_DIR, known, new=new, starts=starts, load_stamps=load_stamps
        )


def _check_header(path: Path, map_size_bytes: int) -> None:
    """Map the log, but read none of its tables, which another process may be writing."""
    try:
        with lmdb.open(str(path), map_size=map_size_bytes, readonly=True, lock=False) as env:
            needed = env.info()["map_size"]  # LMDB extends the map to the used pages.
    except lmdb.Error as error:
        raise StorageOpenError(
            f"The message log cannot be opened: {error}. If you have raised"
            " storage.map_size_bytes, lower it. Otherwise, run `hearth admin check`."
        ) from error
    if needed > map_size_bytes:
        raise StorageOpenError(f"storage.map_size_bytes is too small. Set more than {needed}.")


def _require_local_log(data: Path, *, new: bool) -> None:
    if (data / CASSANDRA_ID_FILE).exists():
        raise missing_keyspace_error(data)
    if not new:
        require_messages(data)


def missing_keyspace_error(data: Path) -> StorageOpenError:
    """Return the error for settings that lack the keyspace of a data directory."""
    return StorageOpenError(
        f"The messages of {data} are in Cassandra. Set storage.messages to the keyspace's URL. To"
        " move them to this disk, run: hearth messages copy --to disk"
    )


def _prepare_keyspace(
    data: Path,
    address: str,
    holder: int | None,
    only_cluster: int,
    stamps: StampHistory | None,
    *,
    new: bool,
    alone: bool,
) -> tuple["KeyspaceLocation", int]:
    """Return the keyspace, and this process's ID as its writer."""
    with _connect(data, address) as connection:
        from hearth.store.cassandra.fencing import StartupHistory, begin_epoch
        from hearth.store.cassandra.keyspace import prepare_keyspace

        prepare_keyspace(
            connection,
            data / MESSAGES_DIR,
            read_keyspace_id(data),
            new=new,
            may_join=holder is not None,
            save_id=lambda id: write_database_id(data / CASSANDRA_ID_FILE, id),
            starts=StartupHistory(data / STARTS_FILE) if alone and holder is None else None,
            stamps=stamps,
            only_cluster=only_cluster,
        )
        return connection.location, -begin_epoch(connection) if holder is None else holder


@contextmanager
def _connect(data: Path, address: str) -> Generator["CassandraConnection"]:
    require_driver()
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.keyspace import explain_open_errors
    from hearth.store.cassandra.url import parse_cassandra_url

    location, stored_id = parse_cassandra_url(address), read_keyspace_id(data)
    try:
        with explain_open_errors(location), closing(CassandraConnection(location)) as connection:
            yield connection
    except StorageUnreachableError as error:
        if stored_id:
            raise
        raise StorageOpenError(str(error)) from error  # The address may be wrong.


def read_keyspace_id(data: Path) -> str:
    """Return the ID of the data directory's keyspace, or an empty string."""
    return read_storage_id(data / CASSANDRA_ID_FILE)


def require_driver() -> None:
    """Import the driver of Cassandra. Raises `StorageOpenError` if it is not installed."""
    try:
        import acsylla  # noqa: F401 # pyright: ignore
    except ImportError as error:
        raise StorageOpenError(
            "storage.messages needs the acsylla package, which is not installed. Install it:"
            f" {sys.executable} -m pip install 'acsylla==1.2.0'"
        ) from error

"""Opens a data directory's message log, either local or backed by Cassandra."""

import asyncio
import secrets
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.store.data_directory import CASSANDRA_ID_FILE, require_messages
from hearth.store.filesystem import fsync_dir
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.backends import write_database_id

if TYPE_CHECKING:
    from hearth.store.cassandra.cluster import Cluster
    from hearth.store.cassandra.following import Follower
    from hearth.store.cassandra.transfer import KeyspaceCopyResult, ProgressCallback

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
    lease: int | None = None,
    owns: Callable[[], bool] = lambda: True,
) -> LmdbLog:
    """Open the message log in `data`. `address` is the `messages` setting, or None for local.

    `new` means that the server has no users yet, and `alone` that no other node shares its
    metadata.

    In a cluster, `lease` is this node's lease epoch, and `owns` is a thread-safe check that the
    lease is still valid. A node with an older epoch cannot open the log. After the lease expires,
    new messages are rejected and late writes are not acknowledged.

    Raises `StorageOpenError`, or `StorageUnreachableError` if a known keyspace is unavailable.
    """
    upstream = None
    if address is not None:
        upstream = await asyncio.to_thread(
            connect_keyspace,
            data,
            address,
            map_size_bytes,
            new=new,
            alone=alone,
            lease=lease,
            owns=owns,
        )
    elif (data / CASSANDRA_ID_FILE).exists():
        raise missing_keyspace_error(data)
    elif not new:
        require_messages(data)
    try:
        return LmdbLog(
            data / MESSAGES_DIR,
            wall=wall,
            map_size_bytes=map_size_bytes,
            reserve_bytes=reserve_bytes,
            upstream=upstream,
        )
    except BaseException:
        if upstream is not None:
            await asyncio.to_thread(upstream.close)
        raise


def follow_messages(data: Path, address: str, map_size_bytes: int) -> "Follower":
    """Keep the replica in `data` in sync while another node is the leader.

    An empty data directory joins the keyspace. Call `close` before `open_messages`, and hold the
    directory lock until then. Raises `StorageOpenError`.
    """
    require_driver()
    from hearth.store.cassandra.following import Follower
    from hearth.store.cassandra.url import parse_cassandra_url

    def adopt(id: str) -> None:
        stored_id = read_keyspace_id(data)
        if not stored_id and not (data / MESSAGES_DIR).exists():
            write_database_id(data / CASSANDRA_ID_FILE, id)
        elif stored_id != id:
            raise StorageOpenError(
                f"The messages of {data} belong to another server. Start this node with an empty"
                " data directory."
            )

    return Follower(data / MESSAGES_DIR, parse_cassandra_url(address), adopt, map_size_bytes)


def missing_keyspace_error(data: Path) -> StorageOpenError:
    """Return the error for settings that lack the keyspace of a data directory."""
    return StorageOpenError(
        f"The messages of {data} are in Cassandra. Name the keyspace in messages in section"
        " [storage]. To move them to this disk, run: hearth messages copy --to disk"
    )


def connect_keyspace(
    data: Path,
    address: str,
    map_size_bytes: int,
    *,
    new: bool,
    alone: bool,
    lease: int | None,
    owns: Callable[[], bool] = lambda: True,
) -> "Cluster":
    """Become the keyspace's writer, and sync the local replica. See `open_messages`."""
    require_driver()
    from hearth.store.cassandra.fencing import StartupHistory
    from hearth.store.cassandra.keyspace import open_cluster
    from hearth.store.cassandra.url import parse_cassandra_url

    stored_id = read_keyspace_id(data)

    def save_id(id: str) -> None:
        if not stored_id:
            write_database_id(data / CASSANDRA_ID_FILE, id)

    try:
        return open_cluster(
            data / MESSAGES_DIR,
            parse_cassandra_url(address),
            stored_id,
            new=new,
            id=stored_id or secrets.token_hex(16),
            save_id=save_id,
            map_size_bytes=map_size_bytes,
            starts=StartupHistory(data / STARTS_FILE) if alone and lease is None else None,
            lease=lease,
            owns=owns,
        )
    except StorageUnreachableError as error:
        if stored_id:
            raise
        raise StorageOpenError(str(error)) from error  # The address may be wrong.


def transfer_to_cassandra(
    data: Path,
    address: str,
    map_size_bytes: int,
    on_progress: "ProgressCallback" = lambda count: None,
) -> "KeyspaceCopyResult":
    """Copy local messages into an empty keyspace, and bind the data directory to it.

    Raises `StorageOpenError`, `StorageUnavailableError`.
    """
    require_driver()
    from hearth.store.cassandra.transfer import copy_to_keyspace
    from hearth.store.cassandra.url import parse_cassandra_url

    def save_id(id: str) -> None:
        write_database_id(data / CASSANDRA_ID_FILE, id)

    id = secrets.token_hex(16)
    return copy_to_keyspace(
        data / MESSAGES_DIR, parse_cassandra_url(address), id, save_id, map_size_bytes, on_progress
    )


def transfer_to_disk(data: Path, address: str, map_size_bytes: int) -> "KeyspaceCopyResult":
    """Copy the messages to the local disk, and detach the data directory from its keyspace.

    Raises `StorageOpenError`, `StorageUnavailableError`.
    """
    require_driver()
    from hearth.store.cassandra.transfer import copy_from_keyspace
    from hearth.store.cassandra.url import parse_cassandra_url

    def remove_marker() -> None:
        (data / CASSANDRA_ID_FILE).unlink()
        fsync_dir(data)

    return copy_from_keyspace(
        data / MESSAGES_DIR,
        parse_cassandra_url(address),
        read_keyspace_id(data),
        remove_marker,
        map_size_bytes,
    )


def read_keyspace_id(data: Path) -> str:
    """Return the ID of the data directory's keyspace, or an empty string."""
    marker = data / CASSANDRA_ID_FILE
    return marker.read_text().strip() if marker.exists() else ""


def require_driver() -> None:
    """Import the driver of Cassandra. Raises `StorageOpenError` if it is not installed."""
    try:
        import acsylla  # noqa: F401 # pyright: ignore
    except ImportError as error:
        raise StorageOpenError(
            "messages in section [storage] needs the package acsylla, which is not installed."
            f" Install it: {sys.executable} -m pip install 'acsylla==1.2.0'"
        ) from error

"""Opens the message log of a data directory, whose messages can be in Cassandra."""

import asyncio
import secrets
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.ports.failures import Unreachable, Unusable
from hearth.store.copying import flush
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata import write_mark
from hearth.store.whole import CLUSTERED, require_messages

if TYPE_CHECKING:
    from hearth.store.cassandra.cluster import Cluster
    from hearth.store.cassandra.following import Follower
    from hearth.store.cassandra.moving import Copied, Told

FOLDER = "messages"

STARTS = "messages.starts"
"""File with the last starts of a data directory whose messages are in Cassandra."""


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
    """Open the messages of `data`. `address` is the setting `messages`, None for this disk alone.

    `new` says that the server has no users yet, and `alone` that `data` has the only metadata.

    In a cluster of Hearths, `lease` is the epoch of this node's lease, and `owns` tells in any
    thread whether the lease is still valid. A node with an older lease cannot open the messages.
    Once the lease is over, messages are refused, and none is acknowledged that was stored later.

    Raises `Unusable`, and `Unreachable` if a keyspace that was used before is away.
    """
    upstream = None
    if address is not None:
        upstream = await asyncio.to_thread(
            connect, data, address, map_size_bytes, new=new, alone=alone, lease=lease, owns=owns
        )
    elif (data / CLUSTERED).exists():
        raise unnamed(data)
    elif not new:
        require_messages(data)
    try:
        return LmdbLog(
            data / FOLDER,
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
    """Keep the copy in `data` current while another node owns the messages at `address`.

    An empty data directory joins the keyspace. Call `close` before `open_messages`, and keep the
    lock of the directory until then. Raises `Unusable`.
    """
    require_driver()
    from hearth.store.cassandra.address import parsed
    from hearth.store.cassandra.following import Follower

    def adopt(id: str) -> None:
        known = known_id(data)
        if not known and not (data / FOLDER).exists():
            write_mark(data / CLUSTERED, id)
        elif known != id:
            raise Unusable(
                f"The messages of {data} belong to another server. Start this node with an empty"
                " data directory."
            )

    return Follower(data / FOLDER, parsed(address), adopt, map_size_bytes)


def unnamed(data: Path) -> Unusable:
    """Return the error for settings that lack the keyspace of a data directory."""
    return Unusable(
        f"The messages of {data} are in Cassandra. Name the keyspace in messages in section"
        " [storage]. To move them to this disk, run: hearth messages copy --to disk"
    )


def connect(
    data: Path,
    address: str,
    map_size_bytes: int,
    *,
    new: bool,
    alone: bool,
    lease: int | None,
    owns: Callable[[], bool] = lambda: True,
) -> "Cluster":
    """Become the owner of the keyspace, and bring the copy up to date. See `open_messages`."""
    require_driver()
    from hearth.store.cassandra.address import parsed
    from hearth.store.cassandra.opening import open_cluster
    from hearth.store.cassandra.owners import StartList

    known = known_id(data)

    def keep(id: str) -> None:
        if not known:
            write_mark(data / CLUSTERED, id)

    try:
        return open_cluster(
            data / FOLDER,
            parsed(address),
            known,
            new=new,
            id=known or secrets.token_hex(16),
            keep=keep,
            map_size_bytes=map_size_bytes,
            starts=StartList(data / STARTS) if alone and lease is None else None,
            lease=lease,
            owns=owns,
        )
    except Unreachable as error:
        if known:
            raise
        raise Unusable(str(error)) from error  # The address may be wrong.


def move_in(
    data: Path, address: str, map_size_bytes: int, told: "Told" = lambda count: None
) -> "Copied":
    """Copy the messages of `data` into an empty keyspace. From then on, they belong together.

    Raises `Unusable`, `StorageAway`.
    """
    require_driver()
    from hearth.store.cassandra.address import parsed
    from hearth.store.cassandra.moving import copy_in

    def keep(id: str) -> None:
        write_mark(data / CLUSTERED, id)

    id = secrets.token_hex(16)
    return copy_in(data / FOLDER, parsed(address), id, keep, map_size_bytes, told)


def move_out(data: Path, address: str, map_size_bytes: int) -> "Copied":
    """Copy the messages of `data` to its disk, where they stay alone.

    Raises `Unusable`, `StorageAway`.
    """
    require_driver()
    from hearth.store.cassandra.address import parsed
    from hearth.store.cassandra.moving import copy_out

    def forget() -> None:
        (data / CLUSTERED).unlink()
        flush(data)

    return copy_out(data / FOLDER, parsed(address), known_id(data), forget, map_size_bytes)


def known_id(data: Path) -> str:
    """Return the ID that the keyspace of a data directory has, or an empty text."""
    mark = data / CLUSTERED
    return mark.read_text().strip() if mark.exists() else ""


def require_driver() -> None:
    """Import the driver of Cassandra. Raises `Unusable` if it is not installed."""
    try:
        import acsylla  # noqa: F401 # pyright: ignore
    except ImportError as error:
        raise Unusable(
            "messages in section [storage] needs the package acsylla, which is not installed."
            f" Install it: {sys.executable} -m pip install 'acsylla==1.2.0'"
        ) from error

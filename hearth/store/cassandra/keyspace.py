"""Connects the message log with its keyspace, and brings the local copy up to date."""

import logging
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import lmdb
import msgspec

from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.cassandra.cluster import Cluster
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.errors import NO_TABLETS
from hearth.store.cassandra.fencing import StartupHistory, begin_epoch, fence_last_row, renew_lease
from hearth.store.cassandra.local_copy import LocalCopy, Outdated
from hearth.store.cassandra.schema import (
    LOCAL_TABLES,
    PART_BITS,
    POSITION_KEY,
    TABLES,
    ReplicaPosition,
    changes_partition,
    decode_changes,
    local_row,
    token_ranges,
)
from hearth.store.cassandra.settler import Row
from hearth.store.cassandra.url import KeyspaceLocation

logger = logging.getLogger(__name__)

MIN_VERSION = 5
"""The oldest version of Cassandra that works."""

SCAN_MESSAGES = (
    "SELECT channel_id, id, item, value FROM {}.messages"
    " WHERE token(channel_id, bucket) > ? AND token(channel_id, bucket) <= ?"
)

SCAN_RANGES = 64
"""Number of token ranges in a full table scan."""

_FILE = "data.mdb"


def open_cluster(
    path: Path,
    location: KeyspaceLocation,
    known: str,
    *,
    new: bool,
    id: str,
    save_id: Callable[[str], None],
    map_size_bytes: int,
    starts: StartupHistory | None = None,
    lease: int | None = None,
    owns: Callable[[], bool] = lambda: True,
) -> Cluster:
    """Sync the replica in `path`, and return the upstream store for its log.

    `known` is the data directory's ID if its messages are already in Cassandra, and empty
    otherwise. A `new` server gets `id`, which `save_id` persists. `starts` applies if the directory
    also holds the metadata. In a cluster, `lease` is the leader's lease epoch, and the thread-safe
    `owns` reports whether it is still valid. Raises `StorageOpenError`.
    """
    connection = CassandraConnection(location)
    try:
        for text, remedy in find_keyspace_problems(connection):
            raise StorageOpenError(f"{text} {remedy}")
        create_tables(connection)
        stored = read_server_table(connection)
        has_local = (path / _FILE).exists()
        if not stored.get("id"):
            if "filling" in stored:
                raise StorageOpenError(
                    f"A copy of messages into {location.name} was interrupted. Continue it with"
                    " `hearth messages copy`."
                )
            if has_local:
                raise StorageOpenError(
                    f"There are no messages in {location.name}, but {path} has some. Copy them with"
                    " `hearth messages copy`, or remove messages in section [storage]."
                )
            if not new:
                raise StorageOpenError(
                    f"There are no messages in {location.name}, but there are users. Name the"
                    " keyspace of this server in messages in section [storage], or restore a"
                    " backup."
                )
            save_id(id)
            connection.all(
                "INSERT INTO {}.server (name, value) VALUES ('id', ?) IF NOT EXISTS", (id,)
            )
            stored, known = read_server_table(connection), id
        if lease is not None and not known and not has_local:
            known = stored["id"]
            save_id(known)
        if stored["id"] != known:
            raise StorageOpenError(
                f"Another data directory belongs to {location.name}. Start Hearth with that"
                " directory, or name an empty keyspace in messages in section [storage]."
            )
        if starts is not None:
            starts.check(connection, stored.get("start"))
        renew_lease(connection, lease)  # A node that has lost its lease must not store rows again.
        position, rows = sync_replica(connection, path, stored, map_size_bytes)
        if new and position.journal:
            # Hearth would delete the messages of unknown channels, locally and in Cassandra.
            raise StorageOpenError(
                f"There are messages in {location.name}, but no users in this data directory."
                " Restore the metadata from a backup first."
            )
        start = None if starts is None else starts.add(stored.get("start"))
        epoch = begin_epoch(connection, position.n + 1, position.at, lease)
        fence_last_row(connection, position, epoch)
        if start is not None:
            connection.all("INSERT INTO {}.server (name, value) VALUES ('start', ?)", (start,))
        return Cluster(connection, position, epoch, rows, owns)
    except StorageUnavailableError as error:
        connection.close()
        text = f"Hearth cannot use {location.name}: {error}"
        if error.failure is FailureKind.OPERATOR:
            raise StorageOpenError(text) from error
        raise StorageUnreachableError(text, "messages") from error
    except BaseException:
        connection.close()
        raise


def find_keyspace_problems(connection: CassandraConnection) -> list[tuple[str, str]]:
    """Return a problem and a remedy for each reason that the keyspace is unusable."""
    location = connection.location
    problems: list[tuple[str, str]] = []
    [(version, datacenter)] = connection.all(
        "SELECT release_version, data_center FROM system.local"
    )
    if int(version.partition(".")[0]) < MIN_VERSION and not is_scylla(connection):
        text = (
            f"Cassandra on {location.hosts[0]} is version {version}, and Hearth needs"
            f" {MIN_VERSION}.0."
        )
        problems.append((text, "Upgrade Cassandra, or change messages in section [storage]."))
    if not connection.all(
        "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?",
        (location.keyspace,),
    ):
        text = f"There is no keyspace {location.keyspace} on {location.hosts[0]}."
        # Up to ScyllaDB 2025.3, tablets rule out conditional writes.
        options = f" {NO_TABLETS}" if is_scylla(connection) else ""
        remedy = (
            "Create it with cqlsh, with as many replicas as there are nodes, up to 3: CREATE"
            f" KEYSPACE {location.keyspace} WITH replication = {{'class':"
            f" 'NetworkTopologyStrategy', '{datacenter}': 3}}{options}; Or change messages in"
            " section [storage]."
        )
        problems.append((text, remedy))
    return problems


def is_scylla(connection: CassandraConnection) -> bool:
    """Return whether this is ScyllaDB, which reports an old Cassandra version."""
    return bool(
        connection.all(
            "SELECT table_name FROM system_schema.tables"
            " WHERE keyspace_name = 'system' AND table_name = 'scylla_local'"
        )
    )


def create_tables(connection: CassandraConnection) -> None:
    """Create the tables that are missing."""
    existing = connection.all(
        "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?",
        (connection.location.keyspace,),
    )
    if len(existing) < len(TABLES):
        for text in TABLES:
            connection.execute_ddl(text)


def read_server_table(connection: CassandraConnection) -> dict[str, str]:
    """Return the `server` table as a dict."""
    return dict(connection.all("SELECT name, value FROM {}.server"))


def has_tables(connection: CassandraConnection) -> bool:
    """Return whether Hearth has created its tables in the keyspace."""
    text = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?"
    return ("server",) in connection.all(text, (connection.location.keyspace,))


def get_keyspace_id(connection: CassandraConnection) -> str:
    """Return the ID of the server that the keyspace belongs to, or an empty string."""
    return read_server_table(connection).get("id", "") if has_tables(connection) else ""


def sync_replica(
    connection: CassandraConnection,
    path: Path,
    stored: dict[str, str],
    map_size_bytes: int,
    *,
    owned: bool = True,
) -> tuple[ReplicaPosition, list[Row]]:
    """Bring the log in `path` up to date, or recreate it. Return its position.

    Also return the rows that are not in the `messages` table yet. If the cluster has lost rows that
    this disk still has, they are stored there again. If they cannot, this raises `Behind`.

    `owned` is False while another node writes: only the leader may restore rows.
    """
    oldest, settled = int(stored.get("oldest", 0)) << PART_BITS, int(stored.get("settled", 0))
    position = local_position(path)
    if position is not None and position.id == stored["id"] and position.n >= oldest:
        with open_replica(path, map_size_bytes, sync=True) as env, suppress(Outdated):
            copy = LocalCopy(connection, env)
            rows = copy.recent.restore(connection, copy.starts, position.n) if owned else []
            position = copy.catch_up()
            # The settler checkpoints at the last row of a batch, so the oldest rows must come
            # first.
            waiting = _unsettled(connection, settled, position.n) if owned else []
            return position, [*waiting, *rows]
    new = path.with_name(f"{path.name}.new")
    shutil.rmtree(new, ignore_errors=True)
    if settled:
        logger.info("loading messages from=%s", connection.location.name)
        load_replica(connection, new, map_size_bytes)
        # In the meantime, the leader can have deleted old rows. Those up to `settled` were in the
        # table.
        later = int(read_server_table(connection).get("oldest", 0)) << PART_BITS
        oldest = later if later <= settled else oldest
    with open_replica(new, map_size_bytes) as env:
        position = LocalCopy(
            connection, env, ReplicaPosition(stored["id"], max(oldest - 1, 0))
        ).catch_up()
        newest = env.open_db(b"newest")
        with env.begin(write=True) as txn:
            txn.drop(newest, delete=False)  # The transactions do not have all channels.
        env.sync(True)
    shutil.rmtree(path, ignore_errors=True)
    new.rename(path)
    return position, _unsettled(connection, settled, position.n) if owned else []


def local_position(path: Path) -> ReplicaPosition | None:
    """Return the last transaction that a log on this disk has, if its messages are in Cassandra."""
    if not (path / _FILE).exists():
        return None
    try:
        with lmdb.open(str(path), readonly=True, lock=False, max_dbs=16) as env, env.begin() as txn:
            stored = txn.get(POSITION_KEY, db=env.open_db(b"meta", txn=txn, create=False))
    except lmdb.Error:
        return None
    return None if stored is None else msgspec.msgpack.decode(stored, type=ReplicaPosition)


def _unsettled(connection: CassandraConnection, settled: int, last: int) -> list[Row]:
    """Return the rows up to `last` that are not in the `messages` table yet."""
    unsettled: list[Row] = []
    for part in range(changes_partition(settled + 1), changes_partition(last) + 1):
        text = "SELECT n, at, changes FROM {}.changes WHERE part = ? AND n > ? AND n <= ?"
        for page in connection.pages(text, (part, settled, last), 100):
            unsettled += [Row(n, at, decode_changes(stored), len(stored)) for n, at, stored in page]
    return unsettled


def open_replica(path: Path, map_size_bytes: int, *, sync: bool = False) -> lmdb.Environment:
    """Open the log in `path`. Without `sync`, transactions are not flushed to disk."""
    path.mkdir(mode=0o700, parents=True, exist_ok=True)
    return lmdb.open(str(path), map_size=map_size_bytes, max_dbs=16, mode=0o600, sync=sync)


def load_replica(connection: CassandraConnection, path: Path, map_size_bytes: int) -> None:
    """Fill an empty log with the `messages` table."""
    with open_replica(path, map_size_bytes) as env:
        tables = [env.open_db(name) for name in LOCAL_TABLES]
        for above, up_to in token_ranges(SCAN_RANGES):
            for page in connection.pages(SCAN_MESSAGES, (above, up_to), 5_000):
                with env.begin(write=True) as txn:
                    for channel_id, id, item, value in page:
                        table, key = local_row(channel_id, id, item)
                        txn.put(key, value, db=tables[table])

"""Connects the message log with its keyspace, and brings the local copy up to date."""

import logging
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import lmdb
import msgspec

from hearth.core.ports.failures import StorageAway, Unreachable, Unusable
from hearth.core.retry import Failure
from hearth.store.cassandra.address import Place
from hearth.store.cassandra.cluster import Cluster
from hearth.store.cassandra.errors import NO_TABLETS
from hearth.store.cassandra.forms import (
    NAMES,
    PART_BITS,
    POSITION,
    TABLES,
    Position,
    decode_changes,
    local_row,
    part_of,
    ranges,
)
from hearth.store.cassandra.line import Line
from hearth.store.cassandra.local_copy import LocalCopy, Outdated
from hearth.store.cassandra.owners import StartList, begin_epoch, keep_last, renew_lease
from hearth.store.cassandra.settler import Row

logger = logging.getLogger(__name__)

OLDEST = 5
"""The oldest version of Cassandra that works."""

SCAN = (
    "SELECT channel_id, id, item, value FROM {}.messages"
    " WHERE token(channel_id, bucket) > ? AND token(channel_id, bucket) <= ?"
)

RANGES = 64
"""Parts in which the whole table of messages is read."""

_FILE = "data.mdb"


def open_cluster(
    path: Path,
    place: Place,
    known: str,
    *,
    new: bool,
    id: str,
    keep: Callable[[str], None],
    map_size_bytes: int,
    starts: StartList | None = None,
    lease: int | None = None,
    owns: Callable[[], bool] = lambda: True,
) -> Cluster:
    """Return the store for a log in the directory `path`, which is then up to date.

    `known` is the ID of the data directory if its messages are in Cassandra already, or empty. A
    `new` server gets the ID `id`, and `keep` stores it durably. `starts` belongs to a directory
    that has the metadata too. In a cluster of Hearths, `lease` is the epoch of the owner's lease,
    and `owns` tells in any thread whether the lease is valid. Raises `Unusable`.
    """
    line = Line(place)
    try:
        for text, todo in faults(line):
            raise Unusable(f"{text} {todo}")
        create_tables(line)
        stored = server(line)
        has_local = (path / _FILE).exists()
        if not stored.get("id"):
            if "filling" in stored:
                raise Unusable(
                    f"A copy of messages into {place.name} was interrupted. Continue it with"
                    " `hearth messages copy`."
                )
            if has_local:
                raise Unusable(
                    f"There are no messages in {place.name}, but {path} has some. Copy them with"
                    " `hearth messages copy`, or remove messages in section [storage]."
                )
            if not new:
                raise Unusable(
                    f"There are no messages in {place.name}, but there are users. Name the keyspace"
                    " of this server in messages in section [storage], or restore a backup."
                )
            keep(id)
            line.all("INSERT INTO {}.server (name, value) VALUES ('id', ?) IF NOT EXISTS", (id,))
            stored, known = server(line), id
        if lease is not None and not known and not has_local:
            known = stored["id"]
            keep(known)
        if stored["id"] != known:
            raise Unusable(
                f"Another data directory belongs to {place.name}. Start Hearth with that directory,"
                " or name an empty keyspace in messages in section [storage]."
            )
        if starts is not None:
            starts.check(line, stored.get("start"))
        renew_lease(line, lease)  # A node that has lost its lease must not store rows again.
        position, rows = update(line, path, stored, map_size_bytes)
        if new and position.journal:
            # Hearth deletes the messages of channels that the metadata lack, here and there.
            raise Unusable(
                f"There are messages in {place.name}, but no users in this data directory. Restore"
                " the metadata from a backup first."
            )
        start = None if starts is None else starts.add(stored.get("start"))
        epoch = begin_epoch(line, position.n + 1, position.at, lease)
        keep_last(line, position, epoch)
        if start is not None:
            line.all("INSERT INTO {}.server (name, value) VALUES ('start', ?)", (start,))
        return Cluster(line, position, epoch, rows, owns)
    except StorageAway as error:
        line.close()
        text = f"Hearth cannot use {place.name}: {error}"
        if error.failure is Failure.OPERATOR:
            raise Unusable(text) from error
        raise Unreachable(text, "messages") from error
    except BaseException:
        line.close()
        raise


def faults(line: Line) -> list[tuple[str, str]]:
    """Return what keeps Hearth from using this place: what is wrong, and what to do."""
    place = line.place
    found: list[tuple[str, str]] = []
    [(version, datacenter)] = line.all("SELECT release_version, data_center FROM system.local")
    if int(version.partition(".")[0]) < OLDEST and not is_scylla(line):
        text = f"Cassandra on {place.hosts[0]} is version {version}, and Hearth needs {OLDEST}.0."
        found.append((text, "Upgrade Cassandra, or change messages in section [storage]."))
    if not line.all(
        "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?",
        (place.keyspace,),
    ):
        text = f"There is no keyspace {place.keyspace} on {place.hosts[0]}."
        # Up to ScyllaDB 2025.3, tablets rule out conditional writes.
        options = f" {NO_TABLETS}" if is_scylla(line) else ""
        todo = (
            "Create it with cqlsh, with as many copies as there are nodes, up to 3: CREATE"
            f" KEYSPACE {place.keyspace} WITH replication = {{'class': 'NetworkTopologyStrategy',"
            f" '{datacenter}': 3}}{options}; Or change messages in section [storage]."
        )
        found.append((text, todo))
    return found


def is_scylla(line: Line) -> bool:
    """Return whether this is ScyllaDB, which tells an old version of Cassandra."""
    return bool(
        line.all(
            "SELECT table_name FROM system_schema.tables"
            " WHERE keyspace_name = 'system' AND table_name = 'scylla_local'"
        )
    )


def create_tables(line: Line) -> None:
    """Create the tables that are missing."""
    there = line.all(
        "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?",
        (line.place.keyspace,),
    )
    if len(there) < len(TABLES):
        for text in TABLES:
            line.change_tables(text)


def server(line: Line) -> dict[str, str]:
    """Return the table `server`."""
    return dict(line.all("SELECT name, value FROM {}.server"))


def has_tables(line: Line) -> bool:
    """Return whether Hearth has created its tables in the keyspace."""
    text = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?"
    return ("server",) in line.all(text, (line.place.keyspace,))


def owner_of(line: Line) -> str:
    """Return the ID of the server that the keyspace belongs to, or an empty text."""
    return server(line).get("id", "") if has_tables(line) else ""


def update(
    line: Line, path: Path, stored: dict[str, str], map_size_bytes: int, *, owned: bool = True
) -> tuple[Position, list[Row]]:
    """Bring the log in `path` up to date, or make it anew. Return its position.

    Also return the rows that are not in the table `messages` yet. If the cluster has lost rows that
    this disk still has, they are stored there again. If they cannot, this raises `Behind`.

    `owned` is False while another node writes: only the owner may restore rows.
    """
    oldest, settled = int(stored.get("oldest", 0)) << PART_BITS, int(stored.get("settled", 0))
    position = local_position(path)
    if position is not None and position.id == stored["id"] and position.n >= oldest:
        with opened(path, map_size_bytes, sync=True) as env, suppress(Outdated):
            copy = LocalCopy(line, env)
            rows = copy.recent.restore(line, copy.starts, position.n) if owned else []
            position = copy.catch_up()
            # The settler notes its place by the last row of a batch, so the oldest rows come first.
            waiting = _unsettled(line, settled, position.n) if owned else []
            return position, [*waiting, *rows]
    new = path.with_name(f"{path.name}.new")
    shutil.rmtree(new, ignore_errors=True)
    if settled:
        logger.info("loading messages from=%s", line.place.name)
        load(line, new, map_size_bytes)
        # Meanwhile, the owner can have deleted old rows. Those up to `settled` were in the table.
        later = int(server(line).get("oldest", 0)) << PART_BITS
        oldest = later if later <= settled else oldest
    with opened(new, map_size_bytes) as env:
        position = LocalCopy(line, env, Position(stored["id"], max(oldest - 1, 0))).catch_up()
        newest = env.open_db(b"newest")
        with env.begin(write=True) as txn:
            txn.drop(newest, delete=False)  # The transactions do not have all channels.
        env.sync(True)
    shutil.rmtree(path, ignore_errors=True)
    new.rename(path)
    return position, _unsettled(line, settled, position.n) if owned else []


def local_position(path: Path) -> Position | None:
    """Return the last transaction that a log on this disk has, if its messages are in Cassandra."""
    if not (path / _FILE).exists():
        return None
    try:
        with lmdb.open(str(path), readonly=True, lock=False, max_dbs=16) as env, env.begin() as txn:
            found = txn.get(POSITION, db=env.open_db(b"meta", txn=txn, create=False))
    except lmdb.Error:
        return None
    return None if found is None else msgspec.msgpack.decode(found, type=Position)


def _unsettled(line: Line, settled: int, last: int) -> list[Row]:
    """Return the rows up to `last` that are not in the table `messages` yet."""
    found: list[Row] = []
    for part in range(part_of(settled + 1), part_of(last) + 1):
        text = "SELECT n, at, changes FROM {}.changes WHERE part = ? AND n > ? AND n <= ?"
        for page in line.pages(text, (part, settled, last), 100):
            found += [Row(n, at, decode_changes(stored), len(stored)) for n, at, stored in page]
    return found


def opened(path: Path, map_size_bytes: int, *, sync: bool = False) -> lmdb.Environment:
    """Open the log in `path`. Without `sync`, transactions are not flushed to disk."""
    path.mkdir(mode=0o700, parents=True, exist_ok=True)
    return lmdb.open(str(path), map_size=map_size_bytes, max_dbs=16, mode=0o600, sync=sync)


def load(line: Line, path: Path, map_size_bytes: int) -> None:
    """Fill an empty log with the table `messages`."""
    with opened(path, map_size_bytes) as env:
        tables = [env.open_db(name) for name in NAMES]
        for above, up_to in ranges(RANGES):
            for page in line.pages(SCAN, (above, up_to), 5_000):
                with env.begin(write=True) as txn:
                    for channel_id, id, item, value in page:
                        table, key = local_row(channel_id, id, item)
                        txn.put(key, value, db=tables[table])

"""Checks a keyspace, creates its tables, and binds it to a data directory."""

import logging
import secrets
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path

from hearth.core.operator.stamps import StampHistory
from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.cassandra.connection import SCHEMA_TIMEOUT_S, CassandraConnection
from hearth.store.cassandra.errors import NO_TABLETS
from hearth.store.cassandra.fencing import StartupHistory, read_partitions, superseded_error
from hearth.store.cassandra.heartbeat import require_no_other_server
from hearth.store.cassandra.stamp import has_current_stamp
from hearth.store.cassandra.tables import FORMAT, TABLES
from hearth.store.cassandra.url import KeyspaceLocation
from hearth.store.location import has_moved
from hearth.store.storage_ids import DAMAGED_ID_HINT

logger = logging.getLogger(__name__)

MIN_VERSION = 5
"""The oldest version of Cassandra that works."""

_SPECULATIVE_RETRY = "speculative_retry = '50ms'"
"""How long a coordinator waits for a replica before it asks another.

The default is the table's 99th percentile, which starts at 2.5 s. That exceeds the request timeout,
and reads from a hung replica keep it there.
"""

_DEFAULT_SPECULATIVE_RETRIES = "99p", "99.0PERCENTILE"
"""The default, as Cassandra and ScyllaDB spell it."""

_COMPACTION = "compaction = {{'class': 'UnifiedCompactionStrategy'}}"
"""The size-tiered default rarely rewrites its largest files, which keep deleted text."""

_SET = "INSERT INTO {}.server (name, value) VALUES (?, ?)"


@contextmanager
def explain_open_errors(location: KeyspaceLocation) -> Generator[None]:
    """Turn an outage into `StorageUnreachableError`, and a rejection into `StorageOpenError`."""
    try:
        yield
    except StorageUnavailableError as error:
        text = f"Hearth cannot use {location.name}: {error}"
        if error.failure is FailureKind.OPERATOR:
            raise StorageOpenError(text) from error
        raise StorageUnreachableError(text, "messages") from error


def prepare_keyspace(
    connection: CassandraConnection,
    local_log: Path,
    known: str,
    *,
    new: bool,
    may_join: bool,
    save_id: Callable[[str], None],
    starts: StartupHistory | None,
    stamps: StampHistory | None = None,
    only_cluster: int = 0,
) -> None:
    """Make sure that a keyspace has this server's messages. Raises `StorageOpenError`.

    `known` is the data directory's keyspace ID, if it has one. Otherwise, `save_id` gets that of a
    `new` server, or of the cluster that this node `may_join`. `starts` applies if the directory
    also holds the metadata. `stamps` is given if the data is about to serve outside a cluster.
    `only_cluster` is passed to `require_no_other_server`.
    """
    name = connection.location.name
    for text, remedy in find_keyspace_problems(connection):
        raise StorageOpenError(f"{text} {remedy}")
    create_tables(connection)
    stored = read_server_table(connection)
    has_local = (local_log / "data.mdb").exists()
    if not stored.get("id"):
        _require_new_server(name, stored, local_log, new=new)
        id = known or secrets.token_hex(16)
        if not known and not may_join:
            save_id(known := id)
        connection.all(_SET, ("format", FORMAT))
        connection.all(_SET + " IF NOT EXISTS", ("id", id))
        stored = read_server_table(connection)
    if may_join and not known and not has_local:
        save_id(known := stored["id"])
    _require_own(connection, stored, known, starts)
    require_no_other_server(
        connection, local_log.parent, is_node=may_join, only_cluster=only_cluster
    )
    if stamps is not None and not has_current_stamp(stored, stamps):
        raise superseded_error(connection)
    if new:
        rows = connection.run(read_partitions(connection.session), SCHEMA_TIMEOUT_S)
        if any(row.checkpoint.count for row in rows.values()):
            # Hearth would delete the messages of unknown channels.
            raise StorageOpenError(
                f"There are messages in {name}, but no users in this data directory. Restore the"
                " metadata from a backup first."
            )
    set_speculative_retry(connection)
    # Offline commands must know of other nodes, and must not resume a load after new writes.
    if may_join and "cluster" not in stored:
        connection.all(_SET, ("cluster", "yes"))
    for outdated in stored.keys() & ({"filling"} if may_join else {"filling", "cluster"}):
        connection.all("DELETE FROM {}.server WHERE name = ?", (outdated,))
    # A command that only tries out a copy doesn't lock the original out.
    if starts is not None and (stamps is not None or not has_moved(local_log.parent)):
        connection.all(_SET, ("start", starts.add(stored.get("start"))))


def check_keyspace(
    connection: CassandraConnection,
    local_log: Path,
    known: str,
    *,
    new: bool,
    starts: StartupHistory | None,
    load_stamps: Callable[[], StampHistory],
) -> None:
    """Raise like `prepare_keyspace` outside a cluster, but only read."""
    for text, remedy in find_keyspace_problems(connection):
        raise StorageOpenError(f"{text} {remedy}")
    stored = read_server_table(connection) if has_tables(connection) else {}
    if stored.get("id"):
        stored.setdefault("format", FORMAT)  # A start migrates the first format beforehand.
        _require_own(connection, stored, known, starts)
        # In this order, the history has the stamp even if the running server renews it.
        if stored.get("stamp") and not has_current_stamp(stored, load_stamps()):
            raise superseded_error(connection)
    else:
        _require_new_server(connection.location.name, stored, local_log, new=new)


def _require_new_server(name: str, stored: dict[str, str], local_log: Path, *, new: bool) -> None:
    if "filling" in stored:
        raise StorageOpenError(
            f"A copy of messages into {name} was interrupted. Resume it with `hearth messages"
            " copy`."
        )
    if (local_log / "data.mdb").exists():
        raise StorageOpenError(
            f"There are no messages in {name}, but {local_log} has some. Copy them with"
            " `hearth messages copy`, or remove storage.messages."
        )
    if not new:
        raise StorageOpenError(
            f"There are no messages in {name}, but there are users. Set storage.messages to"
            " this server's keyspace, or restore a backup."
        )


def _require_own(
    connection: CassandraConnection,
    stored: dict[str, str],
    known: str,
    starts: StartupHistory | None,
) -> None:
    name = connection.location.name
    if stored["id"] != known:
        raise StorageOpenError(
            f"Another data directory belongs to {name}. Start Hearth with that directory, or set"
            f" storage.messages to an empty keyspace. {DAMAGED_ID_HINT}"
        )
    if stored.get("format") != FORMAT:
        raise StorageOpenError(
            f"The messages in {name} have format {stored.get('format', 1)}; this version reads"
            f" {FORMAT}."
        )
    if starts is not None:
        starts.check(connection, stored.get("start"))


def find_keyspace_problems(connection: CassandraConnection) -> list[tuple[str, str]]:
    """Return a problem and a remedy for each reason that the keyspace is unusable."""
    location = connection.location
    problems: list[tuple[str, str]] = []
    [(version, datacenter)] = connection.all(
        "SELECT release_version, data_center FROM system.local"
    )
    if int(version.partition(".")[0]) < MIN_VERSION and not is_scylla(connection):
        text = (
            f"Cassandra on {location.hosts[0]} is version {version}, but Hearth needs"
            f" {MIN_VERSION}.0."
        )
        problems.append((text, "Upgrade Cassandra, or change storage.messages."))
    if not connection.all(
        "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?",
        (location.keyspace,),
    ):
        text = f"There is no keyspace {location.keyspace} on {location.hosts[0]}."
        # Up to ScyllaDB 2025.3, tablets rule out conditional writes.
        options = f" {NO_TABLETS}" if is_scylla(connection) else ""
        remedy = (
            "Create it with cqlsh, with as many replicas as there are nodes, up to 3: CREATE"
            f" KEYSPACE {location.keyspace} WITH replication ="
            f" {{'class': 'NetworkTopologyStrategy', '{datacenter}': 3}}{options}; Or change"
            " storage.messages."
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
    """Create the tables and columns that are missing."""
    columns = connection.all(
        "SELECT table_name, column_name FROM system_schema.columns WHERE keyspace_name = ?",
        (connection.location.keyspace,),
    )
    existing = {table for table, _ in columns}
    for table, definition in TABLES.items():
        if table not in existing:
            option = f"{'AND' if ' WITH ' in definition else 'WITH'} {_SPECULATIVE_RETRY}"
            if table == "messages" and not is_scylla(connection):
                option += f" AND {_COMPACTION}"
            connection.execute_ddl(f"CREATE TABLE IF NOT EXISTS {{}}.{table} {definition} {option}")
    if "messages" in existing and ("messages", "tallies") not in columns:
        connection.execute_ddl("ALTER TABLE {}.messages ADD tallies blob")


def set_speculative_retry(connection: CassandraConnection) -> None:
    """Update the tables that have Cassandra's default. After a failure, the next start retries."""
    tables = connection.all(
        "SELECT table_name, speculative_retry FROM system_schema.tables WHERE keyspace_name = ?",
        (connection.location.keyspace,),
    )
    for table, value in tables:
        if table in TABLES and value in _DEFAULT_SPECULATIVE_RETRIES:
            try:
                connection.execute_ddl(f"ALTER TABLE {{}}.{table} WITH {_SPECULATIVE_RETRY}")
            except StorageUnavailableError as error:
                logger.warning("speculative_retry not set table=%s reason=%s", table, error)
                return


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

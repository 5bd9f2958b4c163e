"""Doctor checks for Cassandra: `hearth doctor messages`."""

import time
from ast import literal_eval
from typing import TYPE_CHECKING

from hearth.commands.doctor.findings import Finding
from hearth.commands.formatting import pluralize
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.core.retry import FailureKind
from hearth.store.cassandra.errors import ANY_TIMESTAMP, NO_TABLETS
from hearth.store.messages.backend import require_driver

if TYPE_CHECKING:
    from hearth.store.cassandra.connection import CassandraConnection

MAX_LATENCY_MS = 20.0
"""Read latency that triggers a warning. Every message waits for Cassandra."""


def check_messages(address: str | None, known_id: str) -> list[Finding]:
    """Check the keyspace of the `messages` setting. `known_id` is the ID of the data directory."""
    if address is None:
        return [Finding("place", "ok", "Messages are in the data directory, not in Cassandra.")]
    try:
        require_driver()
    except StorageOpenError as error:
        return [Finding("driver", "trouble", str(error))]
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.url import parse_cassandra_url

    try:
        connection = CassandraConnection(parse_cassandra_url(address))
    except StorageOpenError as error:
        return [Finding("connection", "trouble", str(error))]
    try:
        return _check_keyspace(connection, known_id)
    except StorageUnavailableError as error:
        if error.failure is FailureKind.OPERATOR:
            remedy = "Correct the role or the settings in Cassandra, and run this check again."
            return [Finding("keyspace", "trouble", str(error), remedy)]
        remedy = "Start the missing nodes: a quorum of replicas must be up."
        return [Finding("connection", "trouble", str(error), remedy)]
    finally:
        connection.close()


def _check_keyspace(connection: "CassandraConnection", known_id: str) -> list[Finding]:
    from hearth.store.cassandra.keyspace import find_keyspace_problems, get_keyspace_id

    text = "SELECT release_version FROM system.local"
    connection.all(text)  # Warm up the prepared statement.
    started_at = time.perf_counter()
    [(version,)] = connection.all(text)
    elapsed_ms = (time.perf_counter() - started_at) * 1000
    summary = (
        f"Connected to Cassandra {version} on {connection.location.hosts[0]} ({elapsed_ms:.1f} ms)."
    )
    remedy = (
        "Use nodes closer to this machine, because every message waits for them."
        if elapsed_ms > MAX_LATENCY_MS
        else ""
    )
    findings = [Finding("connection", "warning" if remedy else "ok", summary, remedy)]
    if problems := find_keyspace_problems(connection):
        return [*findings, *(Finding("keyspace", "trouble", *problem) for problem in problems)]
    findings += [
        _check_replication(connection),
        _check_commit_log(connection),
        *_check_writes(connection),
    ]
    id = get_keyspace_id(connection)
    if id == known_id:
        text = "The keyspace belongs to this server." if id else "The keyspace is empty."
        return [*findings, Finding("owner", "ok", text)]
    text = "The keyspace does not belong to this data directory."
    remedy = "Check storage.messages and the data directory."
    return [*findings, Finding("owner", "trouble", text, remedy)]


def _check_writes(connection: "CassandraConnection") -> list[Finding]:
    """Try the two unusual kinds of writes that Hearth needs, on rows that do not exist."""
    from hearth.store.cassandra.keyspace import has_tables, is_scylla

    if not has_tables(connection):
        text = "Writes can be tested only after the first start, and ScyllaDB restricts some."
        remedy = f"Up to version 2025.3, create the keyspace with: {NO_TABLETS}. {ANY_TIMESTAMP}"
        return [Finding("writes", "warning", text, remedy)] if is_scylla(connection) else []
    connection.all("DELETE FROM {}.server WHERE name = 'doctor' IF EXISTS")
    try:
        connection.all("DELETE FROM {}.server USING TIMESTAMP ? WHERE name = 'doctor'", (1 << 60,))
    except StorageUnavailableError as error:
        if error.failure is not FailureKind.OPERATOR:
            raise
        text = "The cluster refuses future timestamps, so writes fail after about 1,600 starts."
        return [Finding("writes", "warning", text, ANY_TIMESTAMP)]
    return [
        Finding("writes", "ok", "The keyspace accepts conditional writes and custom timestamps.")
    ]


def _check_commit_log(connection: "CassandraConnection") -> Finding:
    """Check that Cassandra syncs a write before acknowledging it. Hearth keeps no other copy."""
    from hearth.store.cassandra.keyspace import is_scylla

    table = "system.config" if is_scylla(connection) else "system_views.settings"
    query = f"SELECT value FROM {table} WHERE name = 'commitlog_sync'"  # noqa: S608
    remedy = "Set commitlog_sync: batch on every node, and remove commitlog_sync_period."
    try:
        rows = connection.all(query, tries=1)
    except StorageUnavailableError:
        rows = []
    if not rows:
        return Finding("durability", "warning", f"Hearth cannot read {table}.", remedy)
    if (mode := rows[0][0].strip('"')) in ("batch", "group"):
        return Finding("durability", "ok", "Cassandra syncs each write before acknowledging it.")
    text = f"commitlog_sync is {mode}, so a power failure can lose acknowledged messages."
    return Finding("durability", "warning", text, remedy)


def _check_replication(connection: "CassandraConnection") -> Finding:
    """Check the replication factor against the number of nodes."""
    [(options,)] = connection.all(
        "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?",
        (connection.location.keyspace,),
    )
    options = literal_eval(options) if isinstance(options, str) else dict(options)
    centers = [
        center
        for table in ("local", "peers")
        for (center,) in connection.all(f"SELECT data_center FROM system.{table}")  # noqa: S608
    ]
    if "replication_factor" in options:
        factor, nodes = options["replication_factor"], len(centers)
    else:  # Quorums count only the replicas in Hearth's own data center.
        local = connection.location.datacenter or centers[0]
        factor, nodes = options.get(local, 0), centers.count(local)
    replicas = int(factor) if str(factor).isdecimal() else len(str(factor).split(","))
    if not replicas:
        text = "The keyspace has no replica in the data center that Hearth uses."
        remedy = "Add it to the keyspace's replication, or set ?datacenter=NAME in the URL."
        return Finding("copies", "trouble", text, remedy)
    if replicas > nodes:
        text = f"The keyspace requires {replicas} replicas of each message, but Cassandra has only"
        remedy = f"Add nodes, or set the keyspace's replication factor to {nodes}."
        state = "warning" if nodes > replicas // 2 else "trouble"
        return Finding("copies", state, f"{text} {pluralize(nodes, 'node')}.", remedy)
    if replicas > 2:
        text = f"{replicas} nodes store each message, so one of them can fail."
        return Finding("copies", "ok", text)
    text = (
        f"Replicas of each message: {replicas}. If one of their nodes fails, messages are refused."
    )
    remedy = "With three or more nodes, set the keyspace's replication factor to 3."
    return Finding("copies", "warning", text, remedy)

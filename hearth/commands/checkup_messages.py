"""The findings of `hearth doctor messages`, in plain words."""

import time
from ast import literal_eval
from typing import TYPE_CHECKING

from hearth.commands.checkup import Finding
from hearth.commands.operator import some
from hearth.core.ports.failures import StorageAway, Unusable
from hearth.core.retry import Failure
from hearth.store.cassandra.errors import ANY_TIMESTAMP, NO_TABLETS
from hearth.store.message_place import require_driver

if TYPE_CHECKING:
    from hearth.store.cassandra.line import Line

SLOW_MS = 20.0
"""Time of a read above which there is a warning. Each message waits for Cassandra."""


def check_messages(address: str | None, known: str) -> list[Finding]:
    """Check the keyspace of the setting `messages`. `known` is the ID of the data directory."""
    if address is None:
        return [Finding("place", "ok", "Messages are in the data directory, not in Cassandra.")]
    try:
        require_driver()
    except Unusable as error:
        return [Finding("driver", "trouble", str(error))]
    from hearth.store.cassandra.address import parsed
    from hearth.store.cassandra.line import Line

    try:
        line = Line(parsed(address))
    except Unusable as error:
        return [Finding("connection", "trouble", str(error))]
    try:
        return _look(line, known)
    except StorageAway as error:
        if error.failure is Failure.OPERATOR:
            todo = "Correct the role or the settings in Cassandra, and run this check again."
            return [Finding("keyspace", "trouble", str(error), todo)]
        todo = "Start the missing nodes: most copies of a keyspace must be there."
        return [Finding("connection", "trouble", str(error), todo)]
    finally:
        line.close()


def _look(line: "Line", known: str) -> list[Finding]:
    from hearth.store.cassandra.opening import faults, owner_of

    text = "SELECT release_version FROM system.local"
    line.all(text)  # The first one takes longer.
    began = time.perf_counter()
    [(version,)] = line.all(text)
    took_ms = (time.perf_counter() - began) * 1000
    said = f"Hearth reaches Cassandra {version} on {line.place.hosts[0]} ({took_ms:.1f} ms)."
    todo = "Use nodes near this machine: each message waits for them." if took_ms > SLOW_MS else ""
    found = [Finding("connection", "warning" if todo else "ok", said, todo)]
    if wrong := faults(line):
        return [*found, *(Finding("keyspace", "trouble", *each) for each in wrong)]
    found += [_copies(line), *_writes(line)]
    id = owner_of(line)
    if id == known:
        text = "The keyspace belongs to this server." if id else "The keyspace is empty."
        return [*found, Finding("owner", "ok", text)]
    text = "The keyspace does not belong to this data directory."
    todo = "Compare the address in messages in section [storage], and the data directory."
    return [*found, Finding("owner", "trouble", text, todo)]


def _writes(line: "Line") -> list[Finding]:
    """Try the two unusual kinds of writes that Hearth needs, on rows that do not exist."""
    from hearth.store.cassandra.opening import has_tables, is_scylla

    if not has_tables(line):
        text = "Writes can be tested only after the first start, and ScyllaDB restricts some."
        todo = f"Up to version 2025.3, create the keyspace with: {NO_TABLETS}. {ANY_TIMESTAMP}"
        return [Finding("writes", "warning", text, todo)] if is_scylla(line) else []
    line.all("DELETE FROM {}.server WHERE name = 'doctor' IF EXISTS")
    try:
        line.all("DELETE FROM {}.server USING TIMESTAMP ? WHERE name = 'doctor'", (1 << 60,))
    except StorageAway as error:
        if error.failure is not Failure.OPERATOR:
            raise
        text = "The cluster refuses future timestamps, so writes fail after about 1,600 starts."
        return [Finding("writes", "warning", text, ANY_TIMESTAMP)]
    return [Finding("writes", "ok", "The keyspace accepts conditional and numbered writes.")]


def _copies(line: "Line") -> Finding:
    """Say how many nodes keep each message."""
    [(options,)] = line.all(
        "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?",
        (line.place.keyspace,),
    )
    options = literal_eval(options) if isinstance(options, str) else dict(options)
    copies = max((int(each) for each in options.values() if str(each).isdecimal()), default=1)
    nodes = 1 + len(line.all("SELECT peer FROM system.peers"))
    if copies > nodes:
        text = f"The keyspace asks for {copies} copies of each message, but Cassandra has only"
        todo = f"Add nodes, or set the replication of the keyspace to {nodes}."
        state = "warning" if nodes > copies // 2 else "trouble"
        return Finding("copies", state, f"{text} {some(nodes, 'node')}.", todo)
    if copies > 2:
        text = f"{copies} nodes keep each message, so messages go on without one of them."
        return Finding("copies", "ok", text)
    text = f"Copies of each message: {copies}. If one of their nodes fails, messages are refused."
    todo = "With three nodes or more, set the replication of the keyspace to 3."
    return Finding("copies", "warning", text, todo)

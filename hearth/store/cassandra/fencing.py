"""Fences off previous writers of a keyspace with epochs and leases."""

import os
import secrets
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.connection import CassandraConnection, unavailable_error
from hearth.store.cassandra.schema import (
    EPOCH_BITS,
    INSERT_CHANGES,
    ReplicaPosition,
    changes_partition,
)

_MAX_ATTEMPTS = 5
"""Attempts to acquire a new epoch."""

_HISTORY_SIZE = 5
"""Startup IDs to keep. The latest may belong to a start that crashed."""


def begin_epoch(
    connection: CassandraConnection, first: int, last_at: int, lease: int | None
) -> int:
    """Record that a new leader starts at row `first`, and return its new, highest epoch.

    `last_at` is the last row's write time, whose epoch the keyspace can lack after a power loss. In
    a cluster, `lease` is the lease epoch, and a leader with an older one is always rejected. Raises
    `StorageOpenError`.
    """
    for _ in range(_MAX_ATTEMPTS):
        known = connection.all(
            "SELECT epoch FROM {}.epochs WHERE log = 0 ORDER BY epoch DESC LIMIT 1"
        )
        epoch: int = max(known[0][0] if known else 0, last_at >> EPOCH_BITS) + 1
        # A node that was stopped here would find its epoch taken, and ask for its lease again.
        if renew_lease(connection, lease) and _execute_conditional(
            connection,
            "INSERT INTO {}.epochs (log, epoch, first) VALUES (0, ?, ?) IF NOT EXISTS",
            epoch,
            first,
        ):
            return epoch
    raise StorageOpenError(
        f"Another Hearth starts with {connection.location.name} at the same time."
    )


def fence_last_row(connection: CassandraConnection, position: ReplicaPosition, epoch: int) -> None:
    """Write the last row again, so that no late write of a former leader replaces it.

    Raises `StorageUnavailableError` if that has happened already. The next attempt applies the new
    row.
    """
    if not position.at:
        return  # There is no row yet.
    primary_key = changes_partition(position.n), position.n
    text = "SELECT at, changes, journal FROM {}.changes WHERE part = ? AND n = ?"
    rows = connection.all(text, primary_key)
    if not rows or rows[0][0] != position.at:
        raise unavailable_error("Its last row has just changed.")
    connection.all(INSERT_CHANGES, (*primary_key, *rows[0], epoch << EPOCH_BITS))


def renew_lease(connection: CassandraConnection, lease: int | None) -> bool:
    """Store the epoch of a lease, unless another server has changed it. Reject an older one."""
    rows = connection.all("SELECT value FROM {}.server WHERE name = 'lease'")
    held = int(rows[0][0]) if rows else None
    if held == lease:
        return True
    if lease is None:
        return _execute_conditional(
            connection, "DELETE FROM {}.server WHERE name = 'lease' IF EXISTS"
        )
    if held is None:
        text = "INSERT INTO {}.server (name, value) VALUES ('lease', ?) IF NOT EXISTS"
        return _execute_conditional(connection, text, str(lease))
    if held > lease:
        raise StorageOpenError(
            f"Another node of this cluster writes to {connection.location.name} now."
        )
    text = "UPDATE {}.server SET value = ? WHERE name = 'lease' IF value = ?"
    return _execute_conditional(connection, text, str(lease), str(held))


def _execute_conditional(connection: CassandraConnection, text: str, *values: str | int) -> bool:
    """Return whether a conditional statement has changed a row."""
    return bool(connection.all(text, values)[0][0])


class StartupHistory:
    """A data directory's recent startup IDs, in a file that backups exclude.

    The keyspace stores the latest startup ID. If that is not in the list, another data directory
    has taken over the messages, and has guilds that this one does not know.
    """

    def __init__(self, path: Path) -> None:
        self._path = path

    def check(self, connection: CassandraConnection, last: str | None) -> None:
        """Raise `StorageOpenError` if another data directory has made the start `last`."""
        history = self._read()
        if last is not None and history and last not in history:
            raise StorageOpenError(
                f"Another data directory has taken over the messages in {connection.location.name}."
                " Start Hearth there: its accounts and communities are newer than those of"
                f" {self._path.parent}. To return to the older ones, delete {self._path}. Hearth"
                " then deletes the messages of communities that are missing here."
            )

    def add(self, last: str | None) -> str:
        """Store the ID of a new start durably, and return it.

        `last` is the start in the keyspace. If this start fails before the keyspace has its ID, the
        next one finds `last` there again.
        """
        id = secrets.token_hex(8)
        others = [entry for entry in self._read() if entry != last][2 - _HISTORY_SIZE :]
        starts = [*others, id] if last is None else [last, *others, id]
        new = self._path.with_name(f"{self._path.name}.new")
        descriptor = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(descriptor, "w") as file:
            file.write("".join(f"{start}\n" for start in starts))
            file.flush()
            os.fsync(descriptor)
        new.replace(self._path)
        return id

    def _read(self) -> list[str]:
        return self._path.read_text().split() if self._path.exists() else []

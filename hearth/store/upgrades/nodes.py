"""The part of a rollback that concerns the other nodes of a cluster.

Only the node that migrated the data has the snapshot. A note in the database names it.
"""

import time
from typing import Protocol

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.ports.backups import MESSAGES
from hearth.core.ports.failures import Unusable
from hearth.store.copying import flush
from hearth.store.identity import Identity, identity_of
from hearth.store.moving_state import write
from hearth.store.sql.database import Connection
from hearth.store.upgrades.keyspace import Keyspace
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import (
    SNAPSHOT,
    discard,
    forget_derived,
    last_upgrade,
    tidy,
)
from hearth.store.whole import CLUSTERED

NOTE = "snapshot"
"""The name of the note with the `Holder`. It is empty if the last migration had no snapshot."""

_END_S = 3.0
"""Time for the connections of a stopped node to end."""

_OTHERS = (
    "SELECT 1 FROM pg_stat_activity WHERE datname = current_database()"
    " AND application_name ~ '^hearth-.*-(read|write)$' AND pid <> pg_backend_pid()"
)


class Holder(Struct, frozen=True):
    """The node that has the snapshot of the last migration, and the Unix time of the snapshot."""

    node: str
    wall: float


def holder_in(note: bytes) -> Holder | None:
    """Return the content of the note."""
    return msgspec.json.decode(note, type=Holder) if note else None


class Sealer(Protocol):
    """The key of the cluster."""

    def seal(self, plain: bytes) -> bytes: ...
    def unseal(self, sealed: bytes) -> bytes | None: ...


class Nodes:
    """The cluster of a node that does not run. All methods can raise `Unusable`."""

    def __init__(self, metadata: StoredMetadata, key: Sealer) -> None:
        self._metadata, self._data, self._key = metadata, metadata.data, key

    def require_snapshot(self) -> None:
        """Refuse unless this node has the snapshot of the last migration.

        A node can have another one, if it was killed before its migration.
        """
        holder = holder_in(self._value("hearth_notes", f"content FROM {{}} WHERE name = '{NOTE}'"))
        here = last_upgrade(self._data)
        if holder is None:
            raise Unusable(
                "This cluster has no snapshot, so there is nothing to roll back. If the last"
                " upgrade made no snapshot, restore a backup from before it."
            )
        if here is None or here.wall != holder.wall:
            raise Unusable(
                f"The snapshot of this cluster was made on {holder.node}. Stop all nodes, and run"
                " the command there first. If the snapshot is gone, restore a backup."
            )

    def require_stopped(self, since: int | None = None) -> int:
        """Refuse if a node runs, or became the owner after the epoch `since`. Return the epoch."""
        end = time.monotonic() + _END_S
        with self._metadata.connected() as connection:
            while (runs := connection.one(_OTHERS) is not None) and time.monotonic() < end:
                time.sleep(0.1)
            epoch = int(connection.all("SELECT max(epoch) FROM hearth_places")[0][0])
        if runs or since not in (None, epoch):
            raise Unusable(
                "Another node of the cluster is running. Stop Hearth on all machines, and repeat"
                " the command."
            )
        return epoch

    def tell(self, connection: Connection) -> None:
        """Within the open transaction, make this node's keyspace that of the cluster."""
        identity = identity_of(self._data)
        assert identity is not None
        sealed = self._key.seal(msgspec.msgpack.encode(identity))
        connection.execute("UPDATE hearth_shared SET sealed = ?", (sealed,))
        connection.execute("DELETE FROM hearth_notes WHERE name = ?", (NOTE,))

    def follow(self, keyspace: Keyspace) -> bool:
        """Delete this node's copy of the messages if another node has rolled them back.

        Return whether that was the case. The next start loads the messages again.
        """
        ours, shared = identity_of(self._data), self._shared()
        if ours is None or shared is None or ours.messages == shared.messages:
            return False
        if replace(ours, messages=shared.messages, files=shared.files) != shared:
            return False  # The directory belongs to another server.
        if (self._data / MESSAGES).exists() and keyspace.id() != shared.messages.decode().strip():
            return False  # This node has moved the messages, and the others do not know it yet.
        forget_derived(self._data)
        (self._data / MESSAGES).unlink(missing_ok=True)
        discard(self._data, SNAPSHOT)
        tidy(self._data)
        flush(self._data)
        write(self._data / CLUSTERED, shared.messages)
        return True

    def _shared(self) -> Identity | None:
        sealed = self._value("hearth_shared", "sealed FROM {}")
        plain = self._key.unseal(sealed) if sealed else b""
        if plain is None:
            raise Unusable("key in section [cluster] is not the key of this cluster. Correct it.")
        return msgspec.msgpack.decode(plain, type=Identity) if plain else None

    def _value(self, table: str, source: str) -> bytes:
        """Return the only value of a query, or nothing. Earlier versions lack some tables."""
        with self._metadata.connected() as connection:
            if connection.one(f"SELECT 1 WHERE to_regclass('{table}') IS NOT NULL") is None:
                return b""
            row = connection.one(f"SELECT {source.format(table)}")
        return b"" if row is None else bytes(row[0])

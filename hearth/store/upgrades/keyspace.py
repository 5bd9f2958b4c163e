"""Reads and replaces messages in Cassandra, by way of their copy in the data directory."""

from collections.abc import Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.ports.failures import StorageAway, Unreachable
from hearth.store.message_place import FOLDER, connect, known_id, require_driver, unnamed
from hearth.store.moving_state import write
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.whole import CLUSTERED

if TYPE_CHECKING:
    from hearth.store.cassandra.line import Line


class Keyspace:
    """The keyspace at `address`, which has the messages of the data directory `data`.

    All methods can raise `Unusable` and `Unreachable`.
    """

    def __init__(self, data: Path, address: str, map_size_bytes: int) -> None:
        self._data, self._address, self._map_size_bytes = data, address, map_size_bytes

    def catch_up(self, metadata: StoredMetadata, lease: int | None) -> None:
        """Give the copy all messages. An earlier owner can add none afterwards.

        `lease` is the newest epoch of a cluster. The claim comes first: if another server still
        runs, it must keep its messages.
        """
        with metadata.connected(claim=True):
            connect(
                self._data,
                self._address,
                self._map_size_bytes,
                new=not metadata.has_users(),
                alone=metadata.address is None,
                lease=lease,
            ).close()

    def id(self) -> str:
        """Return the ID that ties the keyspace to data directories, or an empty text."""
        return self._facts().get("id", "")

    def has_nodes(self) -> bool:
        """Return whether a node of a cluster was the last one to open the keyspace."""
        return "lease" in self._facts()

    def leave(self) -> None:
        """Keep all servers out, also those of earlier versions, until `refill` is done."""
        with self._line() as line:
            from hearth.store.cassandra.moving import leave

            leave(line)

    def refill(self, id: str) -> None:
        """Replace all messages by those of the copy, under a new ID. This can be repeated.

        Because of the new ID, no other copy of the replaced messages counts any more.
        """
        facts = self._facts()
        if facts.get("id") == id and "filling" not in facts:
            return
        with self._line() as line:
            from hearth.store.cassandra.moving import copy_in

            copy_in(self._data / FOLDER, line.place, id, self._keep, self._map_size_bytes)

    def _keep(self, id: str) -> None:
        write(self._data / CLUSTERED, f"{id}\n".encode())

    def _facts(self) -> dict[str, str]:
        with self._line() as line:
            from hearth.store.cassandra.opening import server

            return server(line)

    @contextmanager
    def _line(self) -> Generator["Line"]:
        """Connect. Only then can the modules for Cassandra be imported."""
        require_driver()
        from hearth.store.cassandra.address import parsed
        from hearth.store.cassandra.line import Line

        place = parsed(self._address)
        try:
            with closing(Line(place)) as line:
                yield line
        except StorageAway as error:
            raise Unreachable(f"Hearth cannot use {place.name}: {error}", "messages") from error


def keyspace_of(data: Path, address: str | None, map_size_bytes: int) -> Keyspace | None:
    """Return the keyspace of a data directory, or None if its messages are on the disk alone.

    `address` is the setting `messages`. Raises `Unusable` if it is missing.
    """
    if not known_id(data):
        return None
    if address is None:
        raise unnamed(data)
    return Keyspace(data, address, map_size_bytes)

"""One presence table in memory for runtimes in the test's process, as if gossip took no time."""

from bisect import bisect_left, insort
from collections.abc import Callable, Iterable
from contextlib import nullcontext
from functools import partial

from hearth.core.cluster.presence.records import TableChanges
from hearth.core.cluster.presence.table import PresenceTable
from hearth.net.cluster.presence.sessions import GossipedSessions
from hearth.net.gateway.connection import Gateway
from hearth.runtime.presence.gossiped import GossipDirectory
from hearth.runtime.runtime import Runtime
from hearth.server.cluster.presence import configure_leader, configure_worker


class MemoryOrderedStore:
    """An `OrderedStore` whose writes never fail."""

    def __init__(self) -> None:
        self.rows: dict[bytes, bytes] = {}
        self._keys: list[bytes] = []
        self.get = self.rows.get

    def transaction(self, *, write: bool = False) -> nullcontext[None]:
        return nullcontext()

    def put(self, key: bytes, value: bytes) -> bytes | None:
        if (old := self.rows.get(key)) is None:
            insort(self._keys, key)
        self.rows[key] = value
        return old

    def delete(self, key: bytes) -> None:
        if self.rows.pop(key, None) is not None:
            del self._keys[bisect_left(self._keys, key)]

    def scan(self, prefix: bytes, start: bytes = b"", limit: int = -1) -> list[tuple[bytes, bytes]]:
        first = bisect_left(self._keys, start or prefix)
        keys = self._keys[first : bisect_left(self._keys, prefix + b"\xff" * 32)]
        return [(key, self.rows[key]) for key in (keys if limit < 0 else keys[:limit])]


class SharedPresenceTable:
    """Stands in for the relays of all nodes."""

    def __init__(self) -> None:
        self.table = PresenceTable(MemoryOrderedStore())
        self._directories: list[GossipDirectory] = []
        self._sweeps: list[Callable[[], None]] = []

    def add(
        self, runtime: Runtime, gateway: Gateway | None = None, *, is_partial: bool = True
    ) -> None:
        """Connect a leader, or a worker and its gateway."""
        directory = GossipDirectory(runtime, self.table)
        directory.is_complete = True
        directory.on_published = partial(self._publish, directory)
        self._directories.append(directory)
        self._sweeps.append(directory.sweep)
        if runtime.is_leader:
            self._sweeps.append(configure_leader(runtime, directory))
        elif gateway is not None and is_partial:
            self._sweeps.append(configure_worker(gateway, directory))
        elif gateway is not None:
            GossipedSessions(gateway, directory)

    def sweep(self) -> None:
        """Run the periodic cleanup of every process."""
        for sweep in self._sweeps:
            sweep()

    def expire(self, runtime: Runtime) -> None:
        """Remove the records of a process, as gossip does some time after its crash."""
        self._directories.remove(runtime.presence)
        self._notify(self.table.remove(runtime.presence.origin.id)[0])

    def _publish(self, directory: GossipDirectory) -> None:
        delta = directory.origin.delta(self.table.versions().get(directory.origin.id, 0))
        if delta.updates and directory in self._directories:
            self._notify(self.table.apply([delta]))

    def _notify(self, changes: TableChanges) -> None:
        for directory in self._directories:
            directory.apply(changes)


def share_presence(runtimes: Iterable[Runtime]) -> SharedPresenceTable:
    """Give runtimes one table."""
    shared = SharedPresenceTable()
    for runtime in runtimes:
        shared.add(runtime)
    return shared

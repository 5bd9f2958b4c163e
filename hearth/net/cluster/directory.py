"""The node directory: each node lists itself in the database, and finds the others there."""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence, Set
from contextlib import suppress
from math import inf

from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.core.cluster.ports import DirectoryStore
from hearth.core.ports.errors import StorageError
from hearth.net.cluster.addresses import resolve_node_address
from hearth.runtime.periodic import supervise

REFRESH_INTERVAL_S = 4.0

RECORD_TTL_S = 5 * REFRESH_INTERVAL_S
"""A record that is older belongs to a node that has died, or has lost the database."""

STALE_AFTER_S = 3 * REFRESH_INTERVAL_S
"""Without a refresh for this long, the peers' records show only where they were."""


class NodeDirectory:
    """The nodes that the one at `address` should know. `configured` is `cluster.nodes`."""

    def __init__(
        self, name: str, address: NodeAddress, store: DirectoryStore, configured: Sequence[str]
    ) -> None:
        self._address, self._store = address, store
        self.own = NodeRecord(name)
        """The record that the next refresh publishes."""
        self.peers: Mapping[NodeAddress, NodeRecord] = {}
        """The other nodes that have recently used the database."""
        self.configured: dict[str, list[NodeAddress]] = {str(text): [] for text in configured}
        """The last known addresses of each configured node."""
        self._refreshed_at = -inf

    @property
    def current_peers(self) -> Mapping[NodeAddress, NodeRecord]:
        """The `peers`, unless they are outdated."""
        return self.peers if time.monotonic() - self._refreshed_at < STALE_AFTER_S else {}

    @property
    def seeds(self) -> set[NodeAddress]:
        """The addresses at which other nodes may run."""
        return {*self.peers}.union(*self.configured.values()) - {self._address}

    async def open(self) -> None:
        """List this node, and find the others. Raises `DatabaseUnavailableError`."""
        await self._resolve(frozenset())
        await self._refresh()

    async def run(self, running: Callable[[], Set[NodeAddress]]) -> None:
        """Stay current until canceled. `running` returns the nodes that gossip has found."""

        async def refresh() -> None:
            with suppress(StorageError):  # The store logs its own outages.
                await self._refresh()

        interval_s = REFRESH_INTERVAL_S
        # Separate loops, so that DNS and the database can't hold each other up.
        await asyncio.gather(
            supervise("node-directory", refresh, interval_s, delay_s=interval_s),
            supervise("node-names", lambda: self._resolve(running()), interval_s),
        )

    async def leave(self) -> None:
        """Remove this node's record, which would otherwise expire."""
        with suppress(StorageError):
            await self._store.list_node(self._address, None)

    async def _refresh(self) -> None:
        # Writing comes first, so of two nodes that start together, at least one sees the other.
        await self._store.list_node(self._address, self.own)
        records = await self._store.listed_nodes(RECORD_TTL_S)
        self.peers = {peer: record for peer, record in records.items() if peer != self._address}
        self._refreshed_at = time.monotonic()

    async def _resolve(self, running: Set[NodeAddress]) -> None:
        """Look up the configured names that lead to no running node."""
        lost = [text for text, known in self.configured.items() if running.isdisjoint(known)]
        results = await asyncio.gather(*map(resolve_node_address, lost))
        for text, addresses in zip(lost, results, strict=True):
            if addresses:
                self.configured[text] = addresses

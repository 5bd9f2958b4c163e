"""Probes the links to the leaders, and compares the results with other nodes' in the database."""

import logging
from collections.abc import Awaitable, Callable, Set
from contextlib import suppress

from hearth.core.cluster.leases import LEASE_S, Lease, LeaseState
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.ports import LinkStore
from hearth.core.cluster.reachability import LinkReport, LinkReports, broken_links, must_leave
from hearth.core.ports.errors import StorageFullError
from hearth.net.cluster.leadership import Leadership
from hearth.runtime.periodic import Backoff, supervise

logger = logging.getLogger(__name__)

ROUND_S = 2.0

PROBES_PER_ROUND = 8
"""How many leaders are probed in turn while no probe fails."""

MAX_FAILURES = 4
"""Consecutive failed probes after which a link counts as broken."""

CONFIRM_ROUNDS = 4
"""How long a leader waits before it leaves, because the first reports can blame the wrong end."""

REPORT_TTL_S = 120.0
"""A report outlasts a restart of its agent, which would otherwise take partitions again."""

Probe = Callable[[Set[NodeAddress], float], Awaitable[Set[NodeAddress]]]
"""Takes the given number of seconds, and returns the nodes that accepted no connection."""


class Reachability:
    """The links of the node at `address`."""

    def __init__(
        self,
        address: NodeAddress,
        leadership: Leadership,
        store: LinkStore,
        probe: Probe,
        is_healthy: Callable[[], bool],
    ) -> None:
        self._address, self._leadership, self._store = address, leadership, store
        self._probe, self._is_healthy = probe, is_healthy
        self._reports: LinkReports = {}
        self._failures: dict[NodeAddress, int] = {}
        self._unprobed: list[NodeAddress] = []
        self._losing_rounds = 0
        self.broken: set[NodeAddress] = set()
        """The peers that this node cannot reach, or that cannot reach it."""
        self.is_excluded = False
        """Whether this node must not lead."""

    async def open(self) -> None:
        """Continue from the previous agent's report. Raises `DatabaseUnavailableError`."""
        await self._evaluate()
        own = self._reports.get(self._address, LinkReport())
        self._failures = dict.fromkeys(own.unreachable, MAX_FAILURES)

    async def run(self) -> None:
        """Keep `broken` and `is_excluded` current until canceled."""

        async def probe() -> None:
            self._count(await self._probe(self._next_targets(), ROUND_S))
            with suppress(StorageFullError):  # Nothing can move without the database.
                await self._report()
                await self._evaluate()

        await supervise("links", probe, 0.0, backoff=Backoff(ROUND_S, ROUND_S))

    def _leaders(self) -> dict[NodeAddress, Lease]:
        leases = sorted(self._leadership.table.leases.items())
        return {
            lease.holder.address: lease for _, lease in leases if lease.state is LeaseState.READY
        }

    def _next_targets(self) -> set[NodeAddress]:
        peers = self._leaders().keys() - {self._address}
        if self._failures:
            return peers | self._failures.keys()
        # Each node starts after itself, so that every leader is probed in every round.
        queue = self._unprobed or sorted(peers, key=lambda peer: (peer < self._address, peer))
        self._unprobed = queue[PROBES_PER_ROUND:]
        return peers.intersection(queue[:PROBES_PER_ROUND])

    def _count(self, failed: Set[NodeAddress]) -> None:
        """Count failures only against nodes that are provably running."""
        leaders, before = self._leaders(), self._failures
        self._failures = {}
        for peer in failed:
            count, lease = before.get(peer, 0), leaders.get(peer)
            if lease is not None and lease.age_s + self._leadership.silent_s < LEASE_S:
                self._failures[peer] = count + 1
            elif count >= MAX_FAILURES and (lease is not None or peer in self._reports):
                self._failures[peer] = count

    async def _report(self) -> None:
        unreachable = frozenset(peer for peer, n in self._failures.items() if n >= MAX_FAILURES)
        if unreachable or self.broken:
            await self._store.report_links(
                self._address, LinkReport(unreachable, self._is_healthy())
            )
        elif self._address in self._reports:
            await self._store.report_links(self._address, None)

    async def _evaluate(self) -> None:
        self._reports = await self._store.link_reports(REPORT_TTL_S)
        before, self.broken = self.broken, broken_links(self._address, self._reports)
        for peer in self.broken - before:
            logger.warning("link to a node is broken host=%s port=%d", *peer)
        is_losing = must_leave(self._address, [*self._leaders()], self._reports)
        self._losing_rounds = self._losing_rounds + 1 if is_losing else 0
        is_leader = self._leadership.state >= LeaseState.READY
        self.is_excluded = self._losing_rounds >= (CONFIRM_ROUNDS if is_leader else 1)

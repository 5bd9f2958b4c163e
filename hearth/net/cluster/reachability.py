"""Probes the links to the leaders, and compares the results with other nodes' in the database."""

import logging
from collections.abc import Awaitable, Callable, Mapping, Set
from contextlib import suppress

from hearth.core.cluster.leases import LEASE_S, Lease, LeaseState, initial_state
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.ports import LinkStore
from hearth.core.cluster.reachability import (
    LinkFailure,
    LinkReport,
    LinkReports,
    broken_links,
    find_larger_group,
    mtu_links,
    must_leave,
    waiting_nodes,
)
from hearth.core.ports.errors import StorageError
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

Probe = Callable[[Set[NodeAddress], float], Awaitable[Mapping[NodeAddress, LinkFailure]]]
"""Takes the given number of seconds, and returns the nodes that failed."""


class Reachability:
    """The links of the node at `address`. `can_lead` says whether its roles allow leading."""

    def __init__(
        self,
        address: NodeAddress,
        leadership: Leadership,
        store: LinkStore,
        probe: Probe,
        is_healthy: Callable[[], bool],
        *,
        can_lead: bool,
    ) -> None:
        self._address, self._leadership, self._store = address, leadership, store
        self._probe, self._is_healthy = probe, is_healthy
        self._can_lead = can_lead
        self._reports: LinkReports = {}
        self._failures: dict[NodeAddress, int] = {}
        self._wrong_mtu: frozenset[NodeAddress] = frozenset()
        self._unprobed: list[NodeAddress] = []
        self._losing_rounds = 0
        self._favored_rounds = 0
        self.broken: set[NodeAddress] = set()
        """The peers that this node cannot reach, or that cannot reach it."""
        self.mtu_links: set[NodeAddress] = set()
        """Those of them that lose only large packets."""
        self.is_excluded = False
        """Whether this node must not lead."""

    async def open(self) -> None:
        """Continue from the previous agent's report. Raises `DatabaseUnavailableError`."""
        await self._evaluate()
        own = self._reports.get(self._address, LinkReport())
        self._failures = dict.fromkeys(own.unreachable, MAX_FAILURES)
        self._wrong_mtu = own.wrong_mtu

    async def run(self) -> None:
        """Keep `broken` and `is_excluded` current until canceled."""

        async def probe() -> None:
            self._count(await self._probe(self._next_targets(), ROUND_S))
            with suppress(StorageError):  # Nothing can move without the database.
                await self._report()
                await self._evaluate()

        await supervise("links", probe, 0.0, backoff=Backoff(ROUND_S, ROUND_S))

    def _leaders(self) -> dict[NodeAddress, Lease]:
        leases = sorted(self._leadership.table.leases.items())
        return {
            lease.holder.address: lease for _, lease in leases if lease.state is LeaseState.READY
        }

    def _next_targets(self) -> set[NodeAddress]:
        leaders = self._leaders()
        peers = {*leaders, *waiting_nodes(leaders, self._reports)} - {self._address}
        if self._failures:
            return peers | self._failures.keys()
        # Each node starts after itself, so that every leader is probed in every round.
        queue = self._unprobed or sorted(peers, key=lambda peer: (peer < self._address, peer))
        self._unprobed = queue[PROBES_PER_ROUND:]
        return peers.intersection(queue[:PROBES_PER_ROUND])

    def _count(self, failed: Mapping[NodeAddress, LinkFailure]) -> None:
        """Count failures against leaders that are provably running, and against waiting nodes.

        A waiting node that has died thus stops counting for its side.
        """
        leaders, before = self._leaders(), self._failures
        waiting = waiting_nodes(leaders, self._reports)
        self._failures = {}
        self._wrong_mtu = frozenset(
            peer for peer, failure in failed.items() if failure is LinkFailure.LARGE_PACKETS
        )
        for peer in failed:
            count, lease = before.get(peer, 0), leaders.get(peer)
            is_running = lease is not None and lease.age_s + self._leadership.silent_s < LEASE_S
            if is_running or peer in waiting:
                self._failures[peer] = count + 1
            elif count >= MAX_FAILURES and (lease is not None or peer in self._reports):
                self._failures[peer] = count

    async def _report(self) -> None:
        unreachable = frozenset(peer for peer, n in self._failures.items() if n >= MAX_FAILURES)
        if unreachable or self.broken:
            leases, generation = self._leadership.table.leases, self._leadership.generation
            can_lead = self._can_lead and initial_state(leases.values(), generation) is not None
            report = LinkReport(
                unreachable, self._is_healthy(), can_lead, self._wrong_mtu & unreachable
            )
            await self._store.report_links(self._address, report)
        elif self._address in self._reports:
            await self._store.report_links(self._address, None)

    async def _evaluate(self) -> None:
        self._reports = await self._store.link_reports(REPORT_TTL_S)
        before, self.broken = self.broken, broken_links(self._address, self._reports)
        self.mtu_links = mtu_links(self._address, self._reports)
        for peer in self.broken - before:
            reason = "large packets are lost" if peer in self.mtu_links else "no connection"
            logger.warning("link to a node is broken host=%s port=%d reason=%s", *peer, reason)
        self.is_excluded = self._decide_exclusion()

    def _decide_exclusion(self) -> bool:
        leaders = [*self._leaders()]
        is_leader = self._leadership.state >= LeaseState.READY
        favored = find_larger_group(leaders, self._reports)
        # A new leader can't serve beside one that it can't reach, and soon steps down. Both sides
        # therefore count their rounds before it joins, and the other one then leaves at once.
        self._favored_rounds = self._favored_rounds + 1 if self._address in favored else 0
        if not is_leader and self._favored_rounds < CONFIRM_ROUNDS:
            favored.clear()
        is_losing = must_leave(self._address, leaders, self._reports, favored)
        is_outnumbered = not favored.isdisjoint(self.broken)
        self._losing_rounds = self._losing_rounds + 1 if is_losing or is_outnumbered else 0
        return is_losing and self._losing_rounds >= (CONFIRM_ROUNDS if is_leader else 1)

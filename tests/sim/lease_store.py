"""The lease tables in memory, on the virtual clock. The contract tests cover PostgreSQL's."""

from collections.abc import Collection, Mapping
from itertools import count

from msgspec.structs import replace

from hearth.core.cluster.leases import (
    Assignment,
    Generation,
    Lease,
    LeaseState,
    LeaseTable,
    choose_node_bits,
    initial_state,
)
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import LeaseHolder
from hearth.core.cluster.reachability import LinkReport, LinkReports
from tests.sim.network import Network


class SimulatedLeases:
    """The database's side of `LeaseStore` and `LinkStore`."""

    def __init__(self, network: Network) -> None:
        self._network, self._ids = network, count(1)
        self.leases: dict[int, Lease] = {}
        self.renewed_at: dict[int, float] = {}
        self.assignment = Assignment(1)
        self.links: dict[NodeAddress, tuple[LinkReport | None, float]] = {}

    def register(self, name: str, address: NodeAddress, generation: Generation) -> Lease | None:
        if (state := initial_state(self.leases.values(), generation)) is None:
            return None
        id = next(self._ids)
        bits = choose_node_bits(self.leases.values(), id)
        self.leases[id] = Lease(LeaseHolder(id, name, address), generation, state, bits)
        self.renewed_at[id] = self._network.now
        return self.leases[id]

    def renew(self, id: int, state: LeaseState) -> LeaseTable:
        leases = {id: replace(lease, age_s=self._age_s(id)) for id, lease in self.leases.items()}
        if self._is_live(id):
            self.leases[id] = replace(leases[id], state=max(state, leases[id].state))
            self.renewed_at[id] = self._network.now
        return LeaseTable(leases, self.assignment)

    def revoke(self, id: int, min_age_s: float) -> bool:
        if not self._is_live(id) or self._age_s(id) < min_age_s:
            return False
        self.leases[id] = replace(self.leases[id], state=LeaseState.REVOKED)
        return True

    def remove(self, id: int) -> None:
        if id in self.leases and not self._is_live(id):
            del self.leases[id]
            self._move(self.assignment.held_by(id), id, 0, is_clean=False)

    def take(self, id: int, partitions: Collection[int]) -> None:
        if self._is_live(id):
            self._move(partitions, 0, id)

    def release(self, id: int, epochs: Mapping[int, int]) -> None:
        current = self.assignment.epochs
        self._move([number for number in epochs if epochs[number] == current[number]], id, 0)

    def report_links(self, node: NodeAddress, report: LinkReport | None) -> None:
        self.links[node] = report, self._network.now

    def link_reports(self, max_age_s: float) -> LinkReports:
        oldest = self._network.now - max_age_s
        return {node: report for node, (report, at) in self.links.items() if report and at > oldest}

    def _move(
        self, partitions: Collection[int], source: int, target: int, *, is_clean: bool = True
    ) -> None:
        old = self.assignment
        holders, epochs, clean = [*old.holders], [*old.epochs], [*old.is_clean]
        for partition in partitions:
            if holders[partition] == source:
                holders[partition] = target
                if target:
                    epochs[partition] += 1
                else:
                    clean[partition] = is_clean
        self.assignment = Assignment(old.version + 1, (*holders,), (*epochs,), (*clean,))

    def _is_live(self, id: int) -> bool:
        return id in self.leases and self.leases[id].state is not LeaseState.REVOKED

    def _age_s(self, id: int) -> float:
        return abs(self._network.now - self.renewed_at[id])

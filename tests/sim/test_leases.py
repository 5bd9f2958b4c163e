"""The product's `Leadership` on virtual clocks, with a database behind an unreliable network.

Every test also checks that no partition is opened while a leader that isn't fenced has it open.
"""

import asyncio
from collections.abc import Callable, Iterator, Sequence, Set
from contextlib import suppress
from functools import partial
from itertools import combinations, permutations, product
from typing import Any

import pytest

from hearth.core.cluster.health import REMOTE_GRACE_S
from hearth.core.cluster.leases import LEASE_S, RECONNECT_LEASES, Generation
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import PARTITIONS, PartitionGrant
from hearth.core.cluster.reachability import LinkFailure
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.bus.split_brain import REQUEST_TIMEOUT_S
from hearth.net.cluster.leadership import Leadership
from hearth.net.cluster.reachability import REPORT_TTL_S, Reachability
from tests.sim.event_loop import SimulatedLoop
from tests.sim.lease_store import SimulatedLeases
from tests.sim.network import Network
from tests.support.sizes import seeds, size

CURRENT = Generation(1, has_broker=True)


class Process:
    """One life of a node's agent. It is its own `PartitionHost` and `LeaseStore`."""

    def __init__(self, cluster: "Cluster", number: int, generation: Generation) -> None:
        self.cluster, self.number, self.id = cluster, number, 0
        self.address = NodeAddress("127.0.0.1", number)
        self.loop = SimulatedLoop(cluster.network)
        self.partitions: set[int] = set()
        self.offline_until = 0.0
        """Until then, it cannot reach the database."""
        self._is_unconfirmed = False
        leases = "register", "renew", "revoke", "remove", "take", "release"
        for name in (*leases, "report_links", "link_reports"):
            setattr(self, name, partial(self._query, name))
        self._task = self.loop.create_task(self._run(generation))

    def kill(self) -> None:
        self.loop.runs = False

    def stop(self) -> None:
        async def leave() -> None:
            await self.leadership.hand_over()
            await self.leadership.stop_serving()
            await self.leadership.resign()
            self.kill()

        self._task = self.loop.create_task(leave())

    async def fence(self, holder_id: int) -> None:
        await self._delay(0.1)
        self.cluster.fenced.add(holder_id)
        self.cluster.on_step(self, "fence")

    async def open(self, grants: Sequence[PartitionGrant]) -> None:
        cluster, partitions = self.cluster, {grant.partition for grant in grants}
        if self.id not in cluster.fenced:
            for other in cluster.processes:
                assert other.id in cluster.fenced or other.partitions.isdisjoint(partitions)
            assert not any(grant.is_clean and grant.partition in cluster.dirty for grant in grants)
            cluster.dirty |= partitions
        cluster.grants += grants
        self.partitions |= partitions
        await self._delay(0.5)

    async def close(self, partitions: Set[int]) -> None:
        await self._delay(0.5)
        self.partitions -= partitions
        if self.id not in self.cluster.fenced:
            self.cluster.dirty -= partitions

    async def _run(self, generation: Generation) -> None:
        leadership = self.leadership = Leadership(
            self,
            f"node{self.number}",
            self.address,
            generation,
            on_lost=self._on_lost,
            responsive=self.cluster.responsive,
        )
        cluster, self._probing = self.cluster, None
        links = self.links = Reachability(
            self.address,
            leadership,
            self,
            self._probe,
            lambda: self.number not in cluster.unhealthy and not self._is_unconfirmed,
            can_lead=True,
        )
        while not self.id:
            await self._delay(0.2)
            with suppress(DatabaseUnavailableError):
                if not leadership.map.version:
                    await leadership.open()
                if not self._probing:
                    await links.open()
                    self._probing = self.loop.create_task(links.run())
                if not links.is_excluded and (lease := await leadership.register()):
                    self.id = lease.holder.id
        leadership.lead(self)
        is_confirmed = await self._confirm_primary()
        while is_confirmed and not links.is_excluded:
            await self._delay(1.0)
        await leadership.resign()
        self.kill()
        cluster.resigned.append(self.number)
        cluster.network.at(cluster.network.now + 3, cluster.start, self.number)

    async def _confirm_primary(self) -> bool:
        """Wait until all leaders can confirm the Valkey primary. Return False to step down."""
        fails_at = self.loop.time() + self.cluster.network.dice.uniform(2, 2 + REQUEST_TIMEOUT_S)
        while self._misses_a_leader():
            self._is_unconfirmed = self.loop.time() > fails_at
            if self.links.is_excluded or self.loop.time() > fails_at + REMOTE_GRACE_S:
                return False
            await self._delay(1.0)
        self._is_unconfirmed = False
        return True

    def _misses_a_leader(self) -> bool:
        links = ((self.number, each.number) for each in self.cluster.running if each.partitions)
        return not self.cluster.blocked.isdisjoint(links)

    async def _probe(
        self, peers: Set[NodeAddress], wait_s: float
    ) -> dict[NodeAddress, LinkFailure]:
        listening = {process.address for process in self.cluster.running}
        blocked = {peer for peer in peers if (self.number, peer.port) in self.cluster.blocked}
        await asyncio.sleep(wait_s)
        failures = dict.fromkeys(blocked, self.cluster.failure)
        return failures | dict.fromkeys(peers - listening, LinkFailure.NO_CONNECTION)

    def _on_lost(self, reason: str) -> None:
        self.cluster.exits.add(reason)
        self.kill()

    async def _delay(self, max_s: float) -> None:
        await asyncio.sleep(self.cluster.network.dice.uniform(0, max_s))

    async def _query(self, name: str, *arguments: Any) -> Any:
        network, statement = self.cluster.network, getattr(self.cluster.database, name)
        await self._delay(0.02)
        if network.now < self.offline_until:
            raise DatabaseUnavailableError("unreachable", 1)
        if network.dice.random() < network.loss:  # It runs after its caller has given up.
            network.at(network.now + network.dice.expovariate(1), statement, *arguments)
            raise DatabaseUnavailableError("no response", 1)
        result = statement(*arguments)
        self.cluster.on_step(self, name)
        await self._delay(0.02)
        return result


class Cluster:
    def __init__(self, seed: int) -> None:
        self.network = Network(seed, loss=0.0)
        self.database = SimulatedLeases(self.network)
        self.processes: list[Process] = []
        self.fenced: set[int] = set()
        self.dirty: set[int] = set()
        """The partitions that were opened, and not closed since."""
        self.grants: list[PartitionGrant] = []
        self.exits: set[str] = set()
        self.blocked: set[tuple[int, int]] = set()
        """Pairs of nodes of which the first cannot connect to the second."""
        self.failure = LinkFailure.NO_CONNECTION
        self.unhealthy: set[int] = set()
        self.resigned: list[int] = []
        self.on_step: Callable[[Process, str], None] = lambda process, step: None

    @property
    def running(self) -> list[Process]:
        return [process for process in self.processes if process.loop.runs]

    @property
    def shares(self) -> list[int]:
        return sorted(len(process.partitions) for process in self.running)

    @property
    def coordinator(self) -> Process:
        [process] = [process for process in self.running if 0 in process.partitions]
        return process

    def responsive(self) -> set[NodeAddress]:
        now = self.network.now
        return {process.address for process in self.running if process.loop.frozen_until <= now}

    def start(self, number: int, generation: Generation = CURRENT) -> Process:
        self.processes.append(Process(self, number, generation))
        return self.processes[-1]

    def boot(self, count: int, generation: Generation = CURRENT) -> list[Process]:
        started = [self.start(number, generation) for number in range(count)]
        self.run(12)
        self.grants.clear()
        return started

    def run(self, seconds: float) -> None:
        self.network.run(self.network.now + seconds)

    def is_balanced(self) -> bool:
        return sum(self.shares) == PARTITIONS and self.shares[-1] - self.shares[0] <= 1


@pytest.fixture(params=seeds(1, 50))
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    cluster = Cluster(request.param)
    yield cluster
    assert cluster.exits <= {"its lease was revoked"}


@pytest.mark.parametrize("count", [3, size(10, 40)])
def test_only_its_own_share_moves_when_a_node_joins_or_leaves(cluster: Cluster, count: int) -> None:
    cluster.boot(count)
    coordinator, new = cluster.coordinator, cluster.start(count)
    cluster.run(8)
    assert cluster.is_balanced()
    share = PARTITIONS // (count + 1)
    assert len(cluster.grants) == len(new.partitions) == share
    new.stop()
    cluster.run(LEASE_S)
    assert cluster.is_balanced()
    assert len(cluster.grants) == 2 * share
    assert all(grant.is_clean for grant in cluster.grants)
    assert cluster.coordinator is coordinator


def test_a_crashed_node_is_replaced_and_gets_most_partitions_back(cluster: Cluster) -> None:
    dead = cluster.boot(3)[0]
    dead.kill()
    cluster.run(LEASE_S + 2)
    assert cluster.is_balanced()
    assert sorted(grant.partition for grant in cluster.grants) == sorted(dead.partitions)
    again = cluster.start(dead.number)
    cluster.run(5)
    assert cluster.is_balanced()
    assert len(again.partitions & dead.partitions) > len(dead.partitions) / 2


def test_nothing_is_handed_to_a_node_that_has_gone_silent(cluster: Cluster) -> None:
    cluster.boot(3)[0].kill()
    cluster.run(LEASE_S / 3)
    cluster.start(3)
    cluster.run(LEASE_S / 2)
    assert 0 not in cluster.database.assignment.holders
    cluster.run(5)
    assert cluster.is_balanced()


@pytest.mark.parametrize("last_step", ["revoke", "fence", "remove", "take"])
def test_a_takeover_survives_the_death_of_the_taker(cluster: Cluster, last_step: str) -> None:
    def kill_taker(process: Process, step: str) -> None:
        if step == last_step and len(cluster.running) == 2:
            process.kill()

    cluster.boot(3)[0].kill()
    cluster.on_step = kill_taker
    cluster.run(3 * LEASE_S)
    assert cluster.shares == [PARTITIONS]


def test_a_database_outage_moves_nothing(cluster: Cluster) -> None:
    for process in cluster.boot(3):
        process.offline_until = cluster.network.now + 30 + 3 * process.number
    cluster.run(50)
    assert (cluster.shares, cluster.grants) == ([340, 340, 341], [])


@pytest.mark.parametrize("jump_s", [-3600, 3600])
def test_a_jump_of_the_database_clock_moves_nothing(cluster: Cluster, jump_s: int) -> None:
    for process in cluster.boot(3):
        cluster.database.renewed_at[process.id] -= jump_s
    cluster.run(12)
    assert (cluster.shares, cluster.grants) == ([340, 340, 341], [])


def test_a_node_that_alone_loses_the_database_is_replaced(cluster: Cluster) -> None:
    lost, *others = cluster.boot(3)
    lost.offline_until = cluster.network.now + 20
    cluster.run((2 + RECONNECT_LEASES) * LEASE_S)
    assert sum(len(process.partitions) for process in others) == PARTITIONS
    cluster.run(10)
    assert cluster.running == others


def test_any_node_can_restart_a_cluster_that_has_crashed(cluster: Cluster) -> None:
    for process in cluster.boot(3):
        process.kill()
    cluster.start(7)
    cluster.run(3 * LEASE_S)
    assert cluster.shares == [PARTITIONS]


def test_without_a_broker_the_coordinator_leads_everything(cluster: Cluster) -> None:
    cluster.boot(3, Generation(1, has_broker=False))
    assert cluster.shares == [0, 0, PARTITIONS]
    cluster.coordinator.kill()
    cluster.run(2 * LEASE_S)
    assert cluster.shares == [0, PARTITIONS]


@pytest.mark.parametrize("generation", [Generation(2, True), Generation(1, False)])
def test_another_generation_waits_for_the_last_old_leader(
    cluster: Cluster, generation: Generation
) -> None:
    first, last = cluster.boot(2)
    first.stop()
    new = cluster.start(2, generation)
    cluster.run(10)
    assert (new.id, new.leadership.map.leaders, len(last.partitions)) == (0, {}, PARTITIONS)
    last.stop()
    cluster.run(5)
    assert len(new.partitions) == PARTITIONS


def test_overlapping_faults_never_give_a_partition_two_leaders(cluster: Cluster) -> None:
    network, dice = cluster.network, cluster.network.dice

    def restart_all() -> None:
        for number in {*range(5)} - {process.number for process in cluster.running}:
            cluster.start(number)

    cluster.boot(5)
    network.loss = 0.1
    for _ in range(size(30, 100)):
        victim, until = dice.choice(cluster.running), network.now + dice.uniform(0, 15)
        match dice.randrange(4):
            case 0 if victim.id:
                victim.stop()
            case 1:
                victim.loop.frozen_until = until
            case 2:
                victim.offline_until = until
            case _:
                victim.kill()
        cluster.run(dice.uniform(0, 5))
        restart_all()
        cluster.run(0.01)
    network.loss = 0.0
    cluster.run(40)
    assert cluster.is_balanced()
    assert len(cluster.database.leases) == len(cluster.running)
    assert not cluster.database.links  # None of these faults looks like a broken link.


def find_excluded(cluster: Cluster) -> list[int]:
    return sorted(process.number for process in cluster.running if process.links.is_excluded)


def boot_in_order(cluster: Cluster, count: int) -> None:
    for number in range(count):
        cluster.start(number)
        cluster.run(1)
    cluster.run(5)


@pytest.mark.parametrize(
    ("count", "blocked", "losers"),
    [
        pytest.param(3, {(0, 1), (0, 2), (1, 0), (2, 0)}, [0], id="both directions"),
        pytest.param(3, {(0, 1), (0, 2)}, [0], id="outbound"),
        pytest.param(3, {(1, 0), (2, 0)}, [0], id="inbound"),
        pytest.param(3, {(0, 1)}, [1], id="one link"),
        pytest.param(3, {*permutations(range(3), 2)}, [1, 2], id="all links"),
        pytest.param(4, {*product((0, 3), (1, 2))}, [1, 2], id="halves"),
        pytest.param(5, {*product((0, 1), (2, 3, 4))}, [0, 1], id="older minority"),
    ],
)
def test_nodes_with_broken_links_leave_once_and_return(
    cluster: Cluster, monkeypatch, count, blocked, losers
):
    monkeypatch.setattr("hearth.net.cluster.reachability.PROBES_PER_ROUND", 2)
    boot_in_order(cluster, count)
    cluster.blocked = blocked
    cluster.run(30)
    assert find_excluded(cluster) == losers
    assert (sum(cluster.shares), cluster.shares.count(0)) == (PARTITIONS, len(losers))
    cluster.blocked = set()
    cluster.run(15)
    assert cluster.is_balanced()
    assert sorted(cluster.resigned) == losers
    assert not cluster.database.link_reports(REPORT_TTL_S)


@pytest.mark.parametrize(
    ("restarting", "after_s", "for_s"),
    [([2], 0, 25), ([2], 6, 4), ([2], 12, 4), ([2], 12, 25), ([1, 2], 12, 25)],
    ids=["throughout", "before its report", "after its report", "past the verdict", "both others"],
)
def test_a_restart_never_lets_a_node_that_is_cut_off_win(
    cluster: Cluster, restarting: list[int], after_s: int, for_s: int
) -> None:
    boot_in_order(cluster, 3)
    cluster.blocked = {(0, 1), (0, 2), (1, 0), (2, 0)}
    cluster.run(after_s)
    for number in restarting:
        cluster.processes[number].stop()
    cluster.run(for_s)
    for number in restarting:
        cluster.start(number)
    cluster.run(45)
    assert find_excluded(cluster) == [0]
    assert cluster.shares == [0, 510, 511]


def test_no_leader_leaves_for_nodes_that_have_died(cluster: Cluster) -> None:
    boot_in_order(cluster, 3)
    cluster.blocked = {(1, 0), (2, 0)}
    cluster.run(12)
    for process in cluster.processes[1:]:
        process.kill()
    cluster.run(30)
    assert (cluster.resigned, cluster.shares) == ([], [PARTITIONS])


def test_partitions_come_to_rest_whichever_links_are_broken(cluster: Cluster) -> None:
    dice = cluster.network.dice
    count = dice.choice([3, 4, 5])
    boot_in_order(cluster, count)
    cluster.blocked = {link for link in permutations(range(count), 2) if dice.random() < 0.4}
    cluster.run(dice.uniform(0, 12))
    restarting = dice.sample(cluster.running, 2)
    for process in restarting:
        process.stop()
    cluster.run(dice.uniform(3, 25))
    for process in restarting:
        cluster.start(process.number)
    cluster.run(70)
    cluster.grants.clear()
    cluster.run(size(20, int(REPORT_TTL_S) + 20))
    leaders = [process.number for process in cluster.running if process.partitions]
    assert (cluster.grants, sum(cluster.shares)) == ([], PARTITIONS)
    assert cluster.blocked.isdisjoint(permutations(leaders, 2))
    if count < 5:  # With more nodes, the ranking can miss the largest group.
        for group in combinations(range(count), len(leaders) + 1):
            assert not cluster.blocked.isdisjoint(permutations(group, 2))


@pytest.mark.parametrize("link", [(0, 1), (1, 0)])
def test_an_excluded_node_stays_out_until_it_is_the_last(cluster: Cluster, link) -> None:
    boot_in_order(cluster, 2)
    cluster.blocked = {link}
    cluster.run(REPORT_TTL_S + 60)
    assert (cluster.resigned, cluster.shares) == ([1], [0, PARTITIONS])
    cluster.coordinator.kill()
    cluster.run(12)
    assert cluster.shares == [PARTITIONS]


def test_both_ends_know_that_a_link_drops_large_packets(cluster: Cluster) -> None:
    boot_in_order(cluster, 3)
    cluster.blocked, cluster.failure = {(0, 2), (1, 2)}, LinkFailure.LARGE_PACKETS
    cluster.run(40)
    assert (cluster.resigned, find_excluded(cluster)) == ([2], [2])
    assert [len(process.links.mtu_links) for process in cluster.running] == [1, 1, 2]


def test_a_healthy_node_never_leaves_for_an_unhealthy_one(cluster: Cluster) -> None:
    boot_in_order(cluster, 2)
    cluster.blocked, cluster.unhealthy = {(1, 0)}, {0}
    cluster.run(30)
    assert cluster.resigned == [0]


def test_brief_cuts_and_overload_move_nothing(cluster: Cluster) -> None:
    cluster.boot(3)
    for step in range(20):
        cluster.blocked = {*permutations(range(3), 2)} if step % 4 == 0 else set()
        for process in cluster.running:
            process.loop.frozen_until = cluster.network.now + cluster.network.dice.uniform(1, 2.4)
        cluster.run(3)
    assert (cluster.grants, cluster.database.links) == ([], {})

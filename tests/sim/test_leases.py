"""Leases on a virtual clock: whatever fails, no slot has two leaders that both commit."""

from itertools import count

import pytest

from hearth.core.cluster.leases import Lease, Question, Vote, Voter, Voters, Wish, better
from hearth.core.cluster.nodes import NodeAddress
from tests.sim.network import Clock, Network
from tests.support.sizes import seeds

SLOT = 7
TEXT_S = 5.0
"""Maximum pause of a slot after its leader was killed."""


class Database:
    """The rows that say who owns the slot, and who votes. Answers are late, and can be lost."""

    def __init__(self, network: Network, voters: Voters) -> None:
        self.network = network
        self.holder, self.epoch, self.voters = 0, 0, voters
        self.away = False

    def take(self, epoch: int, holder: int, voters: int) -> None:
        """Give the slot to a holder if nobody else took it."""
        if (epoch, voters) == (self.epoch, self.voters.n):
            self.holder, self.epoch = holder, epoch + 1

    def release(self, epoch: int) -> None:
        """Note that the leader gave the slot away."""
        if epoch == self.epoch:
            self.holder = 0

    def change(self, voters: Voters) -> None:
        """Change the voters if nobody else changed them."""
        if voters.n == self.voters.n + 1:
            self.voters = voters


class Machine:
    """A computer with a node that votes, and that wants to own the slot."""

    def __init__(self, sim: "Simulation", number: int) -> None:
        self.sim, self.network, self.database = sim, sim.network, sim.database
        self.address = NodeAddress("10.0.0.1", number)
        self.clock = Clock(self.network)
        self.life = 0
        self.start()

    def start(self) -> None:
        """Start the node, and end the one that ran before."""
        self.life += 1
        now = self.clock.now()
        self.voter = Voter(self.address, now)
        self.lease = Lease(self.database.voters, now, self.sim.numbers.__next__)
        for what in (self.renew, self.watch, self.write, self.care):
            self.later(self.network.dice.random() * 0.1, what)

    def stop(self) -> None:
        """End the node."""
        self.life += 1

    def leave(self) -> None:
        """Give the slot away, so that another node need not wait, and end."""
        epoch = self.lease.release(self.clock.now(), SLOT)
        if epoch is not None and not self.database.away:
            self.network.at(self.network.now + 0.05, self.database.release, epoch)
        self.later(0.05, self.sim.stop, self)

    def later(self, s: float, what, *arguments) -> None:
        """Call `what` unless this life has ended by then."""
        life = self.life

        def call() -> None:
            if life == self.life:
                what(*arguments)

        self.network.at(self.network.now + s, call)

    def ask(self, questions: list[tuple[NodeAddress, Question]]) -> None:
        for target, question in questions:
            machine = self.sim.machines[target]
            self.network.send(self.address, target, machine.answer, self, question)

    def answer(self, asking: "Machine", question: Question) -> None:
        if self in self.sim.running:
            vote = self.voter.answer(self.clock.now(), question)
            self.network.send(self.address, asking.address, asking.hear, self.address, vote)

    def hear(self, source: NodeAddress, vote: Vote) -> None:
        """Count a vote, and write to the database what a majority allows."""
        question = self.lease.receive(self.clock.now(), source, vote)
        if question is None or self.database.away or self not in self.sim.running:
            return
        s = self.network.dice.uniform(0.001, 0.1)
        if question.wish is Wish.END and question.holder == self.database.holder:
            take = self.database.take, self.database.epoch, self.lease.holder, question.voters.n
            self.network.at(self.network.now + s, *take)
        elif question.wish is Wish.SETTLE and (wanted := self.wanted(question.voters)):
            self.network.at(self.network.now + s, self.database.change, wanted)

    def wanted(self, voters: Voters) -> Voters | None:
        """Return better voters. Different nodes see different nodes running."""
        running = [
            item.address for item in self.sim.running if self.network.dice.random() < self.sim.seen
        ]
        return better(voters, running)

    def renew(self) -> None:
        now = self.clock.now()
        self.ask(self.lease.tick(now))
        self.later(max(0.001, self.clock.real(self.lease.wake_at) - self.network.now), self.renew)

    def watch(self) -> None:
        """Read the row of the slot, and ask for the end of its leader's lease."""
        now, database = self.clock.now(), self.database
        if not database.away:
            if self.lease.voters.n < database.voters.n:
                self.lease.voters = database.voters
            self.lease.took(now, SLOT, database.holder, database.epoch)
            if database.holder != self.lease.holder and self.lease.is_valid(now):
                self.ask(self.lease.ask(now, Wish.END, database.holder))
        self.later(self.network.dice.uniform(0.2, 0.3), self.watch)

    def care(self) -> None:
        """Replace voters that fail."""
        if self.wanted(self.lease.voters):
            self.ask(self.lease.ask(self.clock.now(), Wish.SETTLE))
        self.later(self.network.dice.uniform(0.2, 1), self.care)

    def write(self) -> None:
        """Write a message, which takes a while, and acknowledge it if the slot is still ours."""
        epoch = self.lease.epoch(self.clock.now(), SLOT)
        if epoch is not None:
            rng = self.network.dice
            s = rng.uniform(0, 4) if rng.random() < 0.1 else 0.01
            self.later(s, self.acknowledge, epoch)
        self.later(0.05, self.write)

    def acknowledge(self, epoch: int) -> None:
        if self.lease.epoch(self.clock.now(), SLOT) == epoch:
            assert epoch == self.database.epoch, "another node has taken the slot"
            self.sim.acknowledged.append((self.network.now, epoch))


class Simulation:
    """Machines and their database."""

    def __init__(self, seed: int, size: int, loss: float = 0.0, seen: float = 1.0) -> None:
        self.network = Network(seed, loss)
        self.numbers = count(1)
        self.database = Database(self.network, Voters(1, (NodeAddress("10.0.0.1", 0),)))
        self.acknowledged: list[tuple[float, int]] = []
        """When messages were acknowledged, and in which epoch."""
        self.seen = seen
        """The part of the running nodes that each one knows."""
        self.machines: dict[NodeAddress, Machine] = {}
        self.running: list[Machine] = []
        for number in range(size):
            machine = Machine(self, number)
            self.machines[machine.address] = machine
            self.running.append(machine)

    def stop(self, machine: Machine) -> None:
        """End a node."""
        if machine in self.running:
            self.running.remove(machine)
            machine.stop()

    def start(self, machine: Machine) -> None:
        """Start a node again."""
        self.stop(machine)
        self.running.append(machine)
        machine.start()

    def owner(self) -> Machine | None:
        """Return the machine that owns the slot."""
        lease = (item for item in self.running if item.lease.holder == self.database.holder)
        return next(lease, None)

    def run(self, s: float) -> None:
        """Let some time pass."""
        self.network.run(self.network.now + s)


@pytest.mark.parametrize("seed", seeds(8, 3000))
def test_no_slot_has_two_leaders(seed: int) -> None:
    """Nodes end and start, also those that vote. The network splits, and the database is away."""
    sim = Simulation(seed, 3 + seed % 5, loss=0.1, seen=0.6)
    rng = sim.network.dice
    sim.run(15)
    for _ in range(25):
        machine = rng.choice([*sim.machines.values()])
        faults = ("stop", "start", "start", "split", "join", "away", "back", "owner", "leave")
        match rng.choice(faults):
            case "stop":
                sim.stop(machine)
            case "start":
                sim.start(machine)
            case "split":
                sim.network.sides = {machine: rng.randrange(2) for machine in sim.machines}
            case "join":
                sim.network.sides.clear()
            case "owner":
                sim.stop(sim.owner() or machine)
            case "leave":
                (sim.owner() or machine).leave()
            case what:
                sim.database.away = what == "away"
        sim.run(rng.uniform(0, 6))
    sim.database.away = False
    sim.network.sides.clear()
    for machine in sim.machines.values():
        if machine not in sim.running:
            sim.start(machine)
    sim.run(20)
    assert sim.network.now - sim.acknowledged[-1][0] < TEXT_S, "nobody owns the slot"


@pytest.mark.parametrize("seed", seeds(3, 500))
def test_a_killed_leader_is_replaced(seed: int) -> None:
    sim = Simulation(seed, 3 + seed % 4, loss=0.01)
    sim.network.late = 0  # A request of the leader that arrives after its death delays the vote.
    sim.run(30)
    assert len(sim.database.voters.addresses) >= 3
    while (owner := sim.owner()) is None:  # Lost datagrams can end a lease.
        sim.run(0.1)
    killed = sim.network.now
    sim.stop(owner)
    sim.run(10)
    after = [at for at, _ in sim.acknowledged if at > killed]
    assert after[0] - killed < TEXT_S


def test_a_slot_that_was_given_away_is_taken_at_once() -> None:
    sim = Simulation(1, 3)
    sim.run(10)
    owner, left = sim.owner(), sim.network.now
    assert owner is not None
    epoch = sim.database.epoch
    owner.leave()
    sim.run(1)
    assert sim.acknowledged[-1] > (left + 0.5, epoch)
    assert sim.database.epoch == epoch + 1


def voters(count: int) -> Voters:
    return Voters(1, tuple(NodeAddress("10.0.0.1", number) for number in range(count)))


def test_a_voter_renews_no_lease_whose_end_it_confirmed() -> None:
    voter, now = Voter(voters(3).addresses[0], 0), 100.0
    renew, end = (Question(1, voters(3), wish, 5) for wish in (Wish.RENEW, Wish.END))
    assert voter.answer(now, renew).yes
    assert not voter.answer(now + 2.9, end).yes
    assert voter.answer(now + 3, end).yes
    assert not voter.answer(now + 5.9, renew).yes


def test_a_voter_that_has_started_says_no() -> None:
    """It does not know which leases it renewed before."""
    voter = Voter(voters(3).addresses[0], 0)
    for wish in Wish:
        assert not voter.answer(2.9, Question(1, voters(3), wish, 5)).yes


def test_the_first_vote_after_a_start_ends_no_lease_of_a_running_node() -> None:
    """Otherwise, the leader would lose its lease when the next node restarts."""
    voter = Voter(voters(3).addresses[0], 0)
    renew, end = (Question(1, voters(3), wish, 5) for wish in (Wish.RENEW, Wish.END))
    assert not voter.answer(0.1, renew).yes
    assert not voter.answer(2.9, renew).yes
    assert not voter.answer(3.2, end).yes
    assert voter.answer(3.4, renew).yes


def test_late_votes_end_no_lease() -> None:
    """Voters forget after three seconds what they confirmed."""
    lease = Lease(voters(3), 0, iter((8, 9)).__next__)

    def agree(wish: Wish, holder: int, s: float) -> Question | None:
        requested = lease.ask(0, wish, holder)
        votes = [lease.receive(s, to, Vote(item.number, True, voters(3))) for to, item in requested]
        assert votes[::2] == [None, None]  # The first vote does not decide, and the last is late.
        return votes[1]

    assert agree(Wish.END, 5, 0.5) is None  # This node has no lease yet.
    agree(Wish.RENEW, 8, 0.5)
    assert lease.is_valid(1.9)
    assert agree(Wish.END, 5, 1.1) is None
    assert agree(Wish.END, 5, 0.9) is not None
    assert not lease.is_valid(2.0)
    assert lease.holder == 9


def test_votes_for_a_former_life_renew_no_lease() -> None:
    """They can arrive late, or be repeated by someone who recorded them."""
    former, lease = (Lease(voters(3), 0, iter([holder]).__next__) for holder in (8, 9))
    requested, _ = former.tick(0), lease.tick(0)
    for to, item in requested:
        lease.receive(0.1, to, Vote(item.number, True, voters(3)))
    assert not lease.is_valid(0.1)


@pytest.mark.parametrize(
    ("present", "running", "expected"),
    [
        ([1], [1, 2], None),  # A second voter would only be one more that can fail.
        ([1], [1, 2, 3], [1, 2]),
        ([1, 2], [1, 2, 3], [1, 2, 3]),
        ([1, 2], [1, 2], [1]),
        ([1, 2, 3], [1, 2, 3, 4], None),
        ([1, 2, 3], [1, 2], None),
        ([1, 2, 3], [1, 2, 4], [1, 2, 3, 4]),
        ([1, 2, 3, 4], [1, 2, 4], [1, 2, 4]),
        ([1, 2, 3], [1, 2, 3, 4, 5], [1, 2, 3, 4]),
        ([1, 2, 3, 4, 5], [1, 2, 3, 4, 5, 6], None),
        ([1, 2, 3, 4, 5], [1, 2, 3], [1, 2, 3, 5]),
        ([1, 2, 3, 5], [1, 2, 3], [1, 2, 3]),
    ],
)
def test_voters_are_replaced(present: list[int], running: list[int], expected: list[int]) -> None:
    def at(numbers: list[int]) -> tuple[NodeAddress, ...]:
        return tuple(NodeAddress("10.0.0.1", number) for number in numbers)

    assert better(Voters(4, at(present)), at(running)) == (expected and Voters(5, at(expected)))


def test_a_lease_is_late_after_two_lost_renewals() -> None:
    me = NodeAddress("10.0.0.1", 1)
    voters = Voters(1, (me,))
    lease = Lease(voters, 0.0, count(1).__next__)
    ((_, question),) = lease.tick(0.0)
    lease.receive(0.0, me, Vote(question.number, True, voters))
    assert [(lease.is_late(now), lease.is_valid(now)) for now in (1.1, 1.3)] == [
        (False, True),
        (True, True),
    ]

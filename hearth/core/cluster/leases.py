"""Leases: a node may own slots as long as a majority of voters renews its lease.

A slot is a partition of the aggregates. The database records each slot's holder and epoch. Another
node takes a slot by incrementing the epoch, but only after a majority has confirmed that the
holder's lease expired. So a slot never has two leaders, and sending messages needs the voters but
not the database.
"""

from collections.abc import Callable, Sequence
from enum import IntEnum

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress

RENEW_S = 0.5
"""Interval between renewals."""

VALID_S = 2.0
"""Time for which a renewal is valid, from the moment when it was requested."""

LATE_S = 1.25
"""Age of the last renewal at which two later ones have failed."""

SILENT_S = 3.0
"""Time without a renewal after which a lease is over. It also covers clocks of different speed."""

ANSWER_S = 1.0
"""Time within which the voters must confirm the end of a lease."""

MAX_VOTERS = 5


class Voters(Struct, frozen=True, array_like=True):
    """The nodes that vote. Each change raises `n`, and adds or removes one node."""

    n: int
    addresses: tuple[NodeAddress, ...]

    @property
    def majority(self) -> int:
        """Return the number of votes that decide."""
        return len(self.addresses) // 2 + 1


class Wish(IntEnum):
    """The subject of a vote."""

    RENEW = 0
    """Renew the lease of the holder."""
    END = 1
    """Confirm that the lease of the holder is over, and renew it no more."""
    SETTLE = 2
    """Confirm that no lease depends on earlier voters."""


class Question(Struct, frozen=True, array_like=True, tag=1):
    """Asks one voter."""

    number: int
    voters: Voters
    wish: Wish
    holder: int


class Vote(Struct, frozen=True, array_like=True, tag=2):
    """The response to a question."""

    number: int
    yes: bool
    voters: Voters
    """The newest voters that the sender knows."""


class Voter:
    """Votes for the node at `address`.

    After a start it says no until all leases that it forgot are over. A new voter confirms the end
    of no lease until each holder had time to ask for a renewal.
    """

    def __init__(self, address: NodeAddress, now: float) -> None:
        self._address = address
        self._began = self._votes_since = now
        self._voters = Voters(0, ())
        self._changed = now
        self._renewed: dict[int, float] = {}
        """When each holder last asked for a renewal."""
        self._over: dict[int, float] = {}
        """When the end of a lease was confirmed."""

    def answer(self, now: float, question: Question) -> Vote:
        """Return the response to a question."""
        if question.voters.n > self._voters.n:
            if self._address not in self._voters.addresses:
                self._votes_since = now
            self._voters, self._changed = question.voters, now
        if question.wish is Wish.RENEW:
            # The holder still runs, so its end is not confirmed, even if this vote is a no.
            self._renewed[question.holder] = now
        fits = question.voters.n == self._voters.n and now - self._began >= SILENT_S
        return Vote(question.number, fits and self._agrees(now, question), self._voters)

    def _agrees(self, now: float, question: Question) -> bool:
        holder = question.holder
        for times in (self._renewed, self._over):
            for each in [each for each, at in times.items() if now - at >= SILENT_S]:
                del times[each]
        if question.wish is Wish.SETTLE:
            return now - self._changed >= SILENT_S
        if question.wish is Wish.RENEW:
            return holder not in self._over
        if holder in self._renewed or now - self._votes_since < SILENT_S:
            return False
        self._over[holder] = now
        return True


class Ballot(Struct):
    """A question to all voters."""

    question: Question
    sent: float
    yes: set[NodeAddress]


Asked = list[tuple[NodeAddress, Question]]
"""Questions, and where to send them."""


class Lease:
    """The lease of one node, and the slots that the node owns by it.

    If the lease ends, the node loses all slots and becomes another holder. `new_holder` returns a
    number that no holder ever had. Times are in monotonic seconds that also pass while the machine
    sleeps.
    """

    def __init__(self, voters: Voters, now: float, new_holder: Callable[[], int]) -> None:
        self.voters = voters
        self.holder = new_holder()
        self._renewed_by = 0
        """The number `n` of the newest voters that renewed this lease."""
        self._new_holder = new_holder
        self._until: float | None = None
        self._epochs: dict[int, int] = {}
        """The epoch of each slot that this node owns."""
        self._released: dict[int, int] = {}
        """The last epoch of each slot that this node gave away."""
        self._next = now
        # A vote for the previous life of this node must not fit a question of this one.
        self._number = self.holder << 20 & (1 << 62) - 1
        self._ballots: dict[int, Ballot] = {}

    @property
    def wake_at(self) -> float:
        """Return when `tick` is due."""
        return self._next

    def is_valid(self, now: float) -> bool:
        """Return whether this node may own slots. A lease that has ended never becomes valid."""
        if self._until is None:
            return False
        if now < self._until:
            return True
        self.holder, self._until, self._renewed_by = self._new_holder(), None, 0
        self._epochs.clear()
        self._released.clear()
        self._ballots.clear()
        return False

    def is_late(self, now: float) -> bool:
        """Return whether a majority has left the last two renewals unanswered."""
        return self._until is not None and now > self._until - VALID_S + LATE_S

    def epoch(self, now: float, slot: int) -> int | None:
        """Return the epoch in which this node owns a slot, or None.

        Ask before each change, and again after it is durable: only then it may be acknowledged.
        """
        return self._epochs.get(slot) if self.is_valid(now) else None

    def holds(self, now: float, slot: int) -> bool:
        """Return whether this node owns a slot. Unlike `epoch`, every thread may ask."""
        until = self._until
        return until is not None and now < until and slot in self._epochs

    def took(self, now: float, slot: int, holder: int, epoch: int) -> None:
        """Record what the database says about a slot. Only the current holder owns it."""
        released = self._released.get(slot, 0) >= epoch
        if self.is_valid(now) and holder == self.holder and not released:
            self._epochs[slot] = epoch
        else:
            self._epochs.pop(slot, None)

    def release(self, now: float, slot: int) -> int | None:
        """Give a slot up because this node ends; return its epoch, or None if another node has it.

        Once all writes are done, the database can set its holder to 0. Then others need not wait.
        """
        epoch = self.epoch(now, slot)
        if epoch is not None:
            self._released[slot] = epoch
            del self._epochs[slot]
        return epoch

    def tick(self, now: float) -> Asked:
        """Renew the lease if that is due."""
        self.is_valid(now)
        if now < self._next:
            return []
        self._next = now + RENEW_S
        for number in [n for n, each in self._ballots.items() if now - each.sent >= VALID_S]:
            del self._ballots[number]
        return self.ask(now, Wish.RENEW, self.holder)

    def ask(self, now: float, wish: Wish, holder: int = 0) -> Asked:
        """Ask all voters. `receive` returns the question once a majority has agreed."""
        self._number += 1
        question = Question(self._number, self.voters, wish, holder)
        self._ballots[self._number] = Ballot(question, now, set())
        return [(address, question) for address in self.voters.addresses]

    def receive(self, now: float, source: NodeAddress, vote: Vote) -> Question | None:
        """Count a vote. Return its question if a majority has just agreed to END or SETTLE.

        The database may then give slots to this node, or change the voters, but only if its voters
        have the number `n` of those in the question.
        """
        self.is_valid(now)
        if vote.voters.n > self.voters.n:
            self.voters = vote.voters
        ballot = self._ballots.get(vote.number)
        if ballot is None or not vote.yes or source not in ballot.question.voters.addresses:
            return None
        ballot.yes.add(source)
        question = ballot.question
        if len(ballot.yes) < question.voters.majority:
            return None
        del self._ballots[vote.number]
        until = ballot.sent + VALID_S
        if question.wish is Wish.RENEW and question.holder == self.holder and now < until:
            self._until = max(self._until or until, until)
            self._renewed_by = max(self._renewed_by, question.voters.n)
        in_time = now - ballot.sent < ANSWER_S
        # Other nodes ask the current voters for the end of this lease, so they must know it.
        known = question.wish is Wish.SETTLE or self._renewed_by == question.voters.n
        return question if question.wish is not Wish.RENEW and in_time and known else None


def better(voters: Voters, running: Sequence[NodeAddress]) -> Voters | None:
    """Return voters that survive more failures, after one change; None if there are none.

    `voters` are those that agreed to SETTLE.
    Three voters survive one failure, and five survive two.
    """
    present = voters.addresses
    least = 3 if len(present) >= 3 else 1
    size = max(min(MAX_VOTERS, len(running)) - 1 | 1, least)
    spare = [each for each in running if each not in present]
    lost = [each for each in present if each not in running]
    if spare and (len(present) < size or (lost and len(present) == size)):
        return Voters(voters.n + 1, (*present, spare[0]))
    if len(present) > size:
        gone = [*present, *lost[:1]][-1]
        return Voters(voters.n + 1, tuple(each for each in present if each != gone))
    return None

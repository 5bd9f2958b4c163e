"""Leader election: keeps each slot assigned to a running node, and reports changes."""

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable
from contextlib import suppress

from msgspec import Struct

from hearth.core.cluster.leases import SILENT_S, Lease, Question, Wish, better
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.ports import Place, Places
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.node import LocalNode, now
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

LOOK_S = 0.4
"""Average Interval between looks at the slots."""

LOST_S = 0.1
"""Average Interval between looks at the lease of this node."""

CARE_S = 1.0
"""Average Interval between looks at the voters."""

GONE_S = 10.0
"""Time after which another node votes instead of one that ended. A restart takes less."""

LEAVE_S = 2.0
"""Time to tell the database that this node gives its slots up."""


class Owner(Struct, frozen=True):
    """The leader of a slot as this node knows it."""

    slot: int
    epoch: int
    address: NodeAddress | None
    """The node, or None while the slot has no leader."""
    here: bool
    """Whether this node is the leader."""


class Ownership:
    """The slots of this node and of all others.

    `node` is a member already. `changed` is called when a slot gets another leader, and also when
    this node loses it. Then this process must stop at once to change the slot's aggregates. While
    `ready` returns False, this node takes no slot.
    """

    def __init__(
        self,
        node: LocalNode,
        places: Places,
        tasks: BackgroundTasks,
        changed: Callable[[Owner], None],
        ready: Callable[[], bool] = lambda: True,
    ) -> None:
        self._node, self._places, self._tasks, self._changed = node, places, tasks, changed
        self._ready = ready
        self._lease: Lease | None = None
        self._rows: dict[int, Place] = {}
        """The last known row of each slot."""
        self.owners: dict[int, Owner] = {}
        """The leader of each slot, as `changed` told it."""
        self._read_at = now()
        """When the last look at the rows began that had a response."""
        self._seen: dict[NodeAddress, float] = {}
        """When each node ran last."""
        self._since: dict[int, float] = {}
        """When each running node was first seen, by its ID."""
        self._running: list[asyncio.Task[None]] = []

    async def open(self) -> None:
        """Begin to look after the slots. Raises `DatabaseUnavailableError`."""
        voters, _ = await self._places.read()
        lease = self._lease = self._node.start_lease(voters)
        self._node.on_quorum = self._agreed
        self._running = [
            self._tasks.start(self._repeat(LOOK_S, lambda: self._look(lease)), name="slots"),
            self._tasks.start(self._repeat(LOST_S, lambda: self._notice(lease)), name="lease"),
            self._tasks.start(self._repeat(CARE_S, lambda: self._care(lease)), name="voters"),
        ]

    def epoch(self, slot: int) -> int | None:
        """Return the epoch in which this node owns a slot, or None.

        Ask before each change, and again before it is acknowledged.
        """
        return None if self._lease is None else self._lease.epoch(now(), slot)

    @property
    def silent_s(self) -> float:
        """Return for how long the database has not answered."""
        return now() - self._read_at

    async def close(self) -> None:
        """Give all slots up, after their last write."""
        for task in self._running:
            task.cancel()
        self._node.on_quorum = lambda question: None
        if self._lease is None:
            return
        for slot in self._rows:
            epoch = self._lease.release(now(), slot)
            if epoch is not None:
                # If the database does not respond, others take the slot after 3 s.
                with suppress(DatabaseUnavailableError, TimeoutError):
                    async with asyncio.timeout(LEAVE_S):
                        await self._places.release(slot, epoch)

    async def _repeat(self, s: float, work: Callable[[], Awaitable[None]]) -> None:
        while True:
            with suppress(DatabaseUnavailableError):  # The connection itself logs that it is lost.
                await work()
            # Nodes that look at the same time would all try to take the same slot.
            await asyncio.sleep(random.uniform(0.5, 1.5) * s)  # noqa: S311

    async def _look(self, lease: Lease) -> None:
        """Read the slots, and ask whether the leases of their leaders are over."""
        began = now()
        voters, places = await self._places.read()
        self._read_at = began
        if voters.n > lease.voters.n:
            lease.voters = voters
        for place in places:
            if place.epoch >= self._epoch_of(place.slot):
                self._rows[place.slot] = place
                lease.took(now(), place.slot, place.holder, place.epoch)
                self._tell(lease, place)
        if lease.is_valid(now()) and self._ready():
            for holder in {place.holder for place in places} - {lease.holder}:
                self._node.request_vote(Wish.END, holder)

    async def _notice(self, lease: Lease) -> None:
        """Notice that the lease of this node is over. The database may not answer meanwhile."""
        for owner in [owner for owner in self.owners.values() if owner.here]:
            self._tell(lease, self._rows[owner.slot])

    async def _care(self, lease: Lease) -> None:
        """Let the leader of a slot find better voters."""
        present = self._present(lease)  # Every node looks, because each can be the next leader.
        if lease.epoch(now(), 0) is not None and better(lease.voters, present):
            self._node.request_vote(Wish.SETTLE)

    def _epoch_of(self, slot: int) -> int:
        known = self._rows.get(slot)
        return 0 if known is None else known.epoch

    def _tell(self, lease: Lease, place: Place) -> None:
        """Tell the leader of a slot if it has changed."""
        here = lease.epoch(now(), place.slot) == place.epoch
        is_gone = place.holder == 0 or (place.owner == self._node.address and not here)
        address = None if is_gone else place.owner
        owner = Owner(place.slot, place.epoch, address, here)
        if owner != self.owners.get(place.slot):
            self.owners[place.slot] = owner
            shown = "none" if address is None else f"{address.host}:{address.port}"
            logger.info("leader slot=%d epoch=%d node=%s", place.slot, place.epoch, shown)
            self._changed(owner)

    def _present(self, lease: Lease) -> list[NodeAddress]:
        """Return the nodes that run, or did so a moment ago, the oldest first.

        A node says no for a while after its start. As a new voter, it could end all leases.
        """
        assert self._node.gossip is not None
        running = sorted(self._node.gossip.running, key=lambda node: node.id)
        self._since = {node.id: self._since.get(node.id, now()) for node in running}
        for node in running:
            if node.address in lease.voters.addresses or now() - self._since[node.id] >= SILENT_S:
                self._seen[node.address] = now()
            else:
                self._seen.pop(node.address, None)
        self._seen = {at: s for at, s in self._seen.items() if now() - s < GONE_S}
        return [*self._seen]

    def _agreed(self, question: Question) -> None:
        """Write to the database what a majority has allowed."""
        assert self._lease is not None
        # If the lease ends before the task runs, the next holder has no majority yet.
        self._tasks.start(self._write(question, self._lease.holder), name="take")

    async def _write(self, question: Question, holder: int) -> None:
        lease, n = self._lease, question.voters.n
        assert lease is not None
        with suppress(DatabaseUnavailableError):
            if question.wish is Wish.SETTLE:
                if voters := better(question.voters, self._present(lease)):
                    await self._places.change(voters)
                return
            free = [row for row in self._rows.values() if row.holder == question.holder]
            for place in free:
                await self._places.take(place, holder, self._node.address, n)
            if free:
                await self._look(lease)

"""The owner of a cluster: serves the workers of all nodes, which come and go at any time."""

import asyncio
import logging
import random
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from math import inf
from pathlib import Path
from weakref import WeakKeyDictionary

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.nodes import Address
from hearth.core.commits import Commit, unpack
from hearth.core.errors import SHUTTING_DOWN, Refused
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Snapshot
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.visibility import Views
from hearth.net.cluster.feed import Feed, Position
from hearth.net.cluster.heads import head_of
from hearth.net.cluster.helpers import NodeHelpers
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.missed import Missed, missed
from hearth.net.workers.owner import Owner, Told
from hearth.net.workers.wire import Kind, Wire
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode

SERVICE = "workers"
"""The name of the service at which workers reach the owner."""

ARRIVE_S = 2.0
"""Time in which all workers find a new owner. Until they have, a missing session can appear."""

INHERIT_S = 20.0
"""Time for which an owner that ends waits for workers that give their sessions away."""

REJOIN_S = 1.0
"""Time for a worker to connect again with its sessions, after a stall has cost it its wire."""

LOOK_S = 0.03
"""Interval at which a search for a session checks whether a call waits for a node that hangs."""


class Joining(Struct, frozen=True):
    """A worker that connects to the owner, and its node."""

    name: str
    address: Address
    roles: tuple[str, ...]
    region: str
    number: int
    """The number of the worker on its node."""
    migrations: int
    """The number of migrations that the metadata must have for this worker."""
    position: Position | None = None
    """The part of the feed that the worker has. None for a new worker."""
    calls: tuple[str, ...] = ()
    """The operations that the worker calls by itself."""
    helps: bool = False
    """Whether the worker does jobs for an owner on another node."""
    copies: frozenset[int] | None = None
    """The homes of which the worker has copies. Earlier versions do not tell."""
    crew: int = 0
    """The number of workers on its node. Earlier versions do not tell."""
    place: int = 0
    """Its place among them. A worker and its successor have the same one."""
    replaces: bool = False
    """Whether another worker had this place at its start."""


class Welcome(Struct):
    """The owner's answer to `Joining`."""

    told: Told
    position: Position
    """The position from which the worker gets the feed."""
    missed: Missed


def digest_of(session_id: str) -> int:
    """Return the part of a session in a digest. Parts are joined by XOR."""
    return int(session_id[:15], 16)


class ClusterOwner(Owner):
    """The owner on the node at `address`. `unharmed` returns the nodes that have not failed."""

    def __init__(
        self,
        world: World,
        gateway: Gateway,
        path: Path,
        address: Address,
        helpers: NodeHelpers,
        unharmed: Callable[[], Collection[Address]],
        *,
        migrations: int,
        count: Callable[[Principal], None],
        metrics: Callable[[], str],
        unready: Callable[[], str | None],
    ) -> None:
        super().__init__(
            world,
            gateway,
            path,
            migrations=migrations,
            count=count,
            metrics=metrics,
            unready=unready,
        )
        assert isinstance(world.bus, Feed)
        feed = self._feed = world.bus
        feed.log, feed.homes = world.log, world.homes
        self._address, self._helpers, self._unharmed = address, helpers, unharmed
        self._first_row = feed.position.row = feed.row
        self._began = world.clock.now()
        self._ending = False
        self.workers: dict[Wire, Joining] = {}
        """The connected workers of all nodes."""
        self._digests: dict[Wire, int] = {}
        """The digest of the sessions that each worker has announced."""
        self._gone_at = WeakKeyDictionary[Wire, float]()
        """When each wire has ended, in monotonic seconds."""
        self._closed: set[str] = set()
        """Announced sessions whose connection has closed."""
        world.receivers.append(self._send_heads)

    def begin(self) -> None:
        """Answer workers from now on."""
        self._began = self._world.clock.now()
        super().begin()

    def stop(self) -> None:
        """Do nothing: if this node stops, the workers continue with the next owner."""

    async def hear_out(self) -> None:
        """Let all workers finish their requests, and accept no new ones.

        Workers that end can first give their sessions away. Perhaps no other owner follows.
        """
        await self._until(lambda: self._wires.keys().isdisjoint(self._leaving), INHERIT_S)
        self._ending = True
        await super().hear_out()

    def cut(self, address: Address) -> None:
        """Stop waiting for the workers of a node that is dead."""
        for wire in self._of_node(address):
            wire.cut()

    def _of_node(self, address: Address) -> list[Wire]:
        return [wire for wire, worker in self.workers.items() if worker.address == address]

    def _heard(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if self._ending and wire not in self.workers:
            wire.cut()
        elif kind is Kind.VANISHED:
            user_id, ago_s = _decode(data, type=tuple[int, float])
            self._world.activity.lose(user_id, self._world.clock.now() - ago_s)
        elif kind is Kind.LEFT:
            self._leave(wire, _decode(data, type=int))
        else:
            super()._heard(wire, kind, number, data)

    async def _say(self, wire: Wire, kind: Kind, data: bytes) -> bytes:
        if kind is Kind.JOIN:
            return _encode(await self._welcome(wire, _decode(data, type=Joining)))
        if kind is Kind.DIGEST:
            return _encode(self._digests.get(wire, 0))
        if kind is Kind.PRESENT:
            return _encode(self._compare(wire, _decode(data, type=set[str])))
        if kind is Kind.HEADS:
            self._tell_heads(wire, _decode(data, type=list[int]))
            return b""
        if kind is Kind.UNREADY:  # Each worker asks every second.
            self._feed.tell_position(wire)
        if kind is Kind.REPORT and wire in self.workers:
            at = self.workers[wire].address
            return (await self._report(self._of_node(at), own=at == self._address)).encode()
        return await super()._say(wire, kind, data)

    async def _welcome(self, wire: Wire, worker: Joining) -> Welcome | None:
        """Send a worker what it has missed. Return None if it needs an owner of a newer version."""
        await self._up.wait()
        if worker.migrations > self._migrations or not OPERATIONS.keys() >= {*worker.calls}:
            return None
        feed = self._feed
        position, lacking = worker.position or feed.position, Missed()
        if position.epoch != feed.position.epoch:
            lacking = await missed(self._world, position.row, self._first_row, worker.copies)
            if lacking is not None:
                # All events of the worker wait for these homes, so they load before others.
                await self._world.load_homes({unpack(each).home for each in lacking.commits})
            position = Position(feed.position.epoch, 0, self._first_row)
        if self._ending or not wire.is_open:
            raise Refused(SHUTTING_DOWN)
        # No await follows, so the worker gets each frame once.
        frames = None if lacking is None else feed.after(position.frames)
        for kind, data in frames or ():
            wire.say(kind, data)
        wire.worker, self.workers[wire] = worker.number, replace(worker, copies=None)
        feed.add(wire, worker.copies)
        self._digests[wire] = 0
        self._changed.set()
        if worker.helps and worker.address != self._address:
            self._helpers.add(worker.name, wire)
        logger.info("worker joined node=%s worker=%d", worker.name, worker.number)
        told = self._told(complete=frames is not None)
        position = replace(feed.position if frames is None else position)
        return Welcome(told, position, lacking or Missed())

    def _follow(self, wire: Wire, key: int, snapshot: Snapshot) -> None:
        super()._follow(wire, key, snapshot)
        self._feed.tell_position(wire)  # The next owner must not repeat older messages of the home.
        self._tell_heads(wire, (*snapshot.channels, *snapshot.threads, *snapshot.archived))

    def _tell_heads(self, wire: Wire, channel_ids: Iterable[int]) -> None:
        wire.say(Kind.HEADS, _encode([head_of(self._world.log, i) for i in channel_ids]))

    def _send_heads(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        """Send the heads of channels that may be new in a snapshot, such as archived threads."""
        if not commit.save or commit.is_presence:
            return
        if heads := [head_of(self._world.log, n.id) for n in commit.save if isinstance(n, Channel)]:
            for wire in self._follows.get(commit.home, ()):
                wire.say(Kind.HEADS, _encode(heads))

    def _gone(self, wire: Wire) -> None:
        self._gone_at[wire] = self._world.clock.now()
        self.workers.pop(wire, None)
        self._digests.pop(wire, None)
        self._helpers.remove(wire)
        self._feed.forget(wire)
        super()._gone(wire)

    # Sessions

    async def _find(self, session_id: str, asking: Wire | None) -> bytes:
        now, place = self._world.clock.now, self._sessions.get(session_id)
        is_early = now() < self._began + ARRIVE_S and not self._have_arrived()
        found = await self._search(session_id, asking)
        rejoin_s = 0.0 if place is None else self._gone_at.get(place[1], -inf) + REJOIN_S - now()
        if found or not (is_early or rejoin_s > 0):
            return found
        await asyncio.sleep(max(0.0, rejoin_s))
        await self._until(self._have_arrived, self._began + ARRIVE_S - now())
        return await self._search(session_id, asking)

    def _have_arrived(self) -> bool:
        """Return whether all workers have found this owner, except those of failed nodes."""
        # A successor that has just started has no sessions, and its predecessor may still come.
        workers = [w for w in self.workers.values() if w.position is not None or not w.replaces]
        here = Counter(address for address, _ in {(w.address, w.place) for w in workers})
        complete = {w.address for w in workers if 0 < w.crew <= here[w.address]}
        return complete >= {self._address, *self._unharmed()}

    async def _search(self, session_id: str, asking: Wire | None) -> bytes:
        """Ask the workers for a session. End a search that blocks a call (decision 0120)."""
        search = asyncio.ensure_future(super()._find(session_id, asking))
        try:
            while True:
                await asyncio.wait((search,), timeout=LOOK_S)
                if search.done():
                    return search.result()
                if self._hangs(session_id) and self._blocks_call(session_id):
                    logger.info("session given up for its call session=%s", session_id)
                    return b""
        finally:
            search.cancel()

    def _hangs(self, session_id: str) -> bool:
        """Return whether the node of a session hangs."""
        nodes, place = self._world.voice_nodes, self._sessions.get(session_id)
        worker = None if place is None else self.workers.get(place[1])
        return nodes is not None and worker is not None and nodes.hangs(worker.name)

    def _blocks_call(self, session_id: str) -> bool:
        """Return whether an unused voice token waits for a session."""
        nodes, (user_id, _) = self._world.voice_nodes, self._sessions[session_id]
        assert nodes is not None
        for key in (key for key, users in nodes.homes.items() if user_id in users):
            home = self._world.homes.get(key)
            if home is not None and home.snapshot is not None:
                state, ticket = home.snapshot.voice_states.get(user_id), home.tickets.get(user_id)
                if state and ticket and state.session == session_id and not ticket.used:
                    return True
        return False

    def _heirs(self) -> list[Wire]:
        heirs = [each for each in super()._heirs() if "gateway" in self.workers[each].roles]
        random.shuffle(heirs)
        return heirs

    def _place(self, session_id: str, place: tuple[int, Wire] | None) -> None:
        for each in (self._sessions.get(session_id), place):
            if each is not None and each[1] in self._digests:
                self._digests[each[1]] ^= digest_of(session_id)
        super()._place(session_id, place)
        self._closed.discard(session_id)
        if place is not None:
            self._world.activity.enter(place[0])

    def _leave(self, wire: Wire, user_id: int) -> None:
        """Note that a person has left, unless another worker has a connection."""
        ids = {each.session_id for each in self._world.user_home(user_id).presences}
        self._closed |= {each for each in ids if self._sessions.get(each) == (user_id, wire)}
        if ids <= self._closed:
            self._world.activity.leave(user_id)

    def _compare(self, wire: Wire, present: set[str]) -> list[str]:
        """Return the sessions that a worker must announce again, and forget those that it lacks."""
        known = {i: user_id for i, (user_id, of) in self._sessions.items() if of is wire}
        if extra := known.keys() - present:
            # They may have moved. Then their new worker announces them before they are forgotten.
            nowhere = self.accept()
            for session_id in extra:
                self._place(session_id, (known[session_id], nowhere))
            self._world.tasks.start(self._forget(nowhere), name="forget-sessions")
        return [*(present - known.keys())]

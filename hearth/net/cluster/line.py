"""The line from a worker of any node to the owner of the cluster."""

import asyncio
import logging
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth.core.commits import unpack
from hearth.core.errors import Refused
from hearth.edge.tasks import Tasks
from hearth.net.cluster.feed import Logged, Position
from hearth.net.cluster.guide import Guide, Load
from hearth.net.cluster.heads import Head
from hearth.net.cluster.owner import SERVICE, Joining, Welcome
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.workers.door import ANSWER_S, GATHER_S, Gap, Line
from hearth.net.workers.owner import Told
from hearth.net.workers.wire import Failed, Gone, Kind, Wire
from hearth.world.bus import MemoryBus

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode

APART = "another node serves"
"""The answer of `/readyz` on a node without an owner. Proxies look for this text."""

APART_S = 15.0
"""Time without an owner after which a worker sends its clients to other nodes."""

LOOK_S = 1.0
"""Interval at which a worker asks the owner how it is."""

RETRY_S = 0.05
"""Pause after a link was refused."""


class NodeLine(Line):
    """The line of the worker `me`. The owner is at `path` if it runs on this node."""

    def __init__(self, path: Path, me: Joining, guide: Guide, bus: MemoryBus, tasks: Tasks) -> None:
        super().__init__(path, me.number, me.migrations, bus, tasks)
        self.me, self.guide = me, guide
        self.log = RemoteLog(self.read)
        self.apart = asyncio.Event()
        """Set while this worker cannot serve, because it is cut off or has no owner for long."""
        self.parted: list[Callable[[], None]] = []
        """Called when `apart` is set."""
        self.job: Callable[[Wire, int, bytes], None] = _decline
        """Takes a job of the owner, with the number of its question."""
        self.rules: Callable[[], tuple[str, str] | None] = lambda: None
        """Returns `Work.rules`, if this worker does jobs."""
        self.lag_s: float | None = None
        self._position: Position | None = None
        self._welcome: Welcome | None = None
        self._epoch = 0
        """The epoch of the owner that the wire leads to."""
        self._attempt: asyncio.Task[Told] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._refusal: str | None = None
        self._warned = False
        guide.hooks.append(self._see)

    async def watch(self, sessions: Callable[[], int]) -> None:
        """Ask the owner how it is, and report to the member, until this task is cancelled."""
        now = asyncio.get_running_loop().time
        while True:
            began = now()
            try:
                self._refusal = await super().unready() if self._up.is_set() else None
                self.lag_s = now() - began if self._up.is_set() else None
            except Refused:
                self.lag_s = None
            self.guide.report(Load(sessions(), self.lag_s, self.rules()))
            await asyncio.sleep(LOOK_S)

    async def unready(self) -> str | None:
        """Return why this node should get no requests. A takeover is no reason: calls wait."""
        return APART if self.apart.is_set() else self._refusal

    async def report(self) -> str:
        """Return the metrics of this node. Without an owner, they are those of this worker."""
        if self._up.is_set():
            with suppress(Refused):
                return await super().report()
        return self.metrics()

    def lose(self, user_id: int, heard: float) -> None:
        """Tell the owner how long ago a vanished client was heard. Each machine has its clock."""
        super().lose(user_id, time.monotonic() - heard)

    def leave(self, user_id: int) -> None:
        """Tell the owner that a person has no connection here any more."""
        self._wire.say(Kind.LEFT, _encode(user_id), gather_s=GATHER_S)

    async def digest(self) -> int:
        """Return the owner's digest of the sessions that this worker has announced."""
        return _decode(await self._ask(Kind.DIGEST, again=False, within_s=ANSWER_S), type=int)

    async def unannounced(self, present: Sequence[str]) -> list[str]:
        """Name all sessions of this worker to the owner; return those that it does not know."""
        answer = await self._ask(Kind.PRESENT, _encode(present), again=False, within_s=ANSWER_S)
        return _decode(answer, type=list[str])

    # Finding the owner

    async def connect(self) -> None:
        """Connect to the owner, as soon as there is one."""
        await super().connect()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self.apart.clear()
        if self._position is None:
            self.compared()
            self._release()

    def gap(self) -> Gap:
        """Return what happened while this worker had no owner."""
        welcome = self._welcome
        assert welcome is not None
        is_new = self._position is None or self._position.epoch != welcome.position.epoch
        missed = [*map(unpack, welcome.missed.commits)]
        return Gap(welcome.told.complete, is_new, missed, welcome.missed.homes)

    def compared(self) -> None:
        """Count the frames of the present owner from now on."""
        if self._welcome is not None:
            self._position = self._welcome.position

    async def _greet(self) -> Told:
        # A node that is stopped never answers, so a new view must be able to end the attempt.
        attempt = self._attempt = asyncio.ensure_future(self._join())
        try:
            await asyncio.wait((attempt,))
        finally:
            attempt.cancel()
        if attempt.cancelled() or attempt.exception() is not None:
            self._wire.cut()
        if attempt.cancelled():
            raise Gone
        return attempt.result()

    async def _join(self) -> Told:
        view = self.guide.view
        if view.owner is None or view.cut_off:
            raise Gone
        self._epoch = view.epoch
        self._hold_back()
        try:
            if view.owner == self.me.address:
                self._wire = await self._open_here()
            else:
                self._wire = await self.guide.reach(view.owner, SERVICE, self._new_wire)
            me = replace(self.me, position=self._position, copies=self.joining())
            welcome = _decode(await self._wire.ask(Kind.JOIN, _encode(me)), type=Welcome | None)
        except (OSError, Failed):
            await asyncio.sleep(RETRY_S)
            raise Gone from None
        if welcome is None:
            if not self._warned:
                self._warned = True
                logger.warning("this node waits until a node of its version is the owner")
            await asyncio.sleep(LOOK_S)
            raise Gone
        self._welcome, self._epoch = welcome, welcome.position.epoch
        return welcome.told

    def _see(self) -> None:
        """Leave an owner that is replaced, or that this node can no longer trust."""
        view = self.guide.view
        if view.cut_off or view.epoch > self._epoch:
            self._wire.cut()
            if self._attempt is not None:
                self._attempt.cancel()
        if view.cut_off:
            self._part()

    def _part(self) -> None:
        if self._position is not None and not self.apart.is_set():
            logger.warning("clients are sent to other nodes worker=%d", self.number)
            self.apart.set()
            for hook in self.parted:
                hook()

    async def _wait(self) -> None:
        waits = [asyncio.ensure_future(each.wait()) for each in (self._up, self.apart)]
        try:
            await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for each in waits:
                each.cancel()
        if self.apart.is_set():
            raise TimeoutError

    def _gone(self, wire: Wire) -> None:
        if wire is self._wire and self._timer is None and not self._closing:
            self.lag_s = None
            self._timer = asyncio.get_running_loop().call_later(APART_S, self._part)
        super()._gone(wire)

    # The feed

    def _heard(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind is Kind.HEADS:
            self.log.learn(_decode(data, type=list[Head]))
        elif kind is Kind.JOB:
            self.job(wire, number, data)
        elif kind is Kind.POSITION:
            self._in_turn(partial(self._skip, _decode(data, type=Position)))
        elif kind is Kind.LOGGED:
            batch = _decode(data, type=Logged)
            self.log.learn(batch.heads)
            for commit in batch.commits:
                super()._heard(wire, Kind.COMMIT, 0, commit)
            self._in_turn(partial(self._advance, batch.row))
        else:
            super()._heard(wire, kind, number, data)
            if kind is Kind.COMMIT:
                self._in_turn(self._advance)

    def _skip(self, to: Position) -> None:
        self._position = to

    def _advance(self, row: int = 0) -> None:
        assert self._position is not None
        self._position.frames += 1
        self._position.row = row or self._position.row


def _decline(wire: Wire, number: int, data: bytes) -> None:
    wire.say(Kind.ANSWER, b"", number)

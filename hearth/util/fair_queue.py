"""The one way to wait for shared workers: people and communities take turns.

A request names whom it works for once, with `on_behalf_of`. Every queue that it meets then knows.
"""

import asyncio
import sys
from collections import deque
from collections.abc import AsyncGenerator, Callable, Hashable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, asynccontextmanager
from contextvars import ContextVar, Token
from dataclasses import dataclass
from functools import partial
from itertools import count
from time import monotonic
from typing import TypeVar

from msgspec import Struct

from hearth.util.outside_lock import check_unlocked

T = TypeVar("T")

Requester = tuple[Hashable, ...]
"""The user or address that work is charged to, and then the community if there is one."""

MAX_LOOP_SHARE_S = 0.005
"""Somebody's further work waits once theirs has run for this long in one event loop iteration."""

_SERVER: Requester = ("server",)

_requester = ContextVar[Requester]("requester", default=_SERVER)


def on_behalf_of(person: int | str = 0, community: int = 0) -> AbstractContextManager[None]:
    """Charge the block's work to a user or an address, and to a community.

    Without either, the work stays charged as before.
    """
    if community and community != person:
        # A community's own work is like one more member's. It would otherwise always rank first.
        return _Charge((person or -community, community))
    return _Charge((person,) if person else ())


class _Charge(Struct, gc=False):
    """Sets the requester for a block. Every call enters one, so a generator would cost too much."""

    requester: Requester
    token: Token[Requester] | None = None

    def __enter__(self) -> None:
        if self.requester:
            self.token = _requester.set(self.requester)

    def __exit__(self, *_: object) -> None:
        if self.token is not None:
            _requester.reset(self.token)


@dataclass(slots=True)
class _Usage:
    """The tasks of one person or community in a queue."""

    served_at: int
    """When it arrived, or last took or left a slot."""
    pending: int = 0
    """Its tasks that wait or run."""
    running: int = 0


class FairQueue:
    """A semaphore whose next slot goes to whoever has gone without one the longest.

    So one backlog delays others by at most one task. Where a task can take long, limit the slots
    `per_person` and `per_community`, and the rest stay free for others.
    """

    def __init__(
        self, slots: int = 1, *, per_person: int | None = None, per_community: int | None = None
    ) -> None:
        self._slots = self._free_slots = slots
        self._threads: ThreadPoolExecutor | None = None
        self._shares = per_person or slots, per_community or slots
        self._usage: dict[Hashable, _Usage] = {}
        self._waiters: dict[Requester, deque[asyncio.Future[None]]] = {}
        self._pending = 0
        self._ticks = count()

    def is_full(self, limit: int) -> bool:
        """Return whether to refuse the current requester, because `limit` tasks wait or run.

        Somebody who has no task here gets twice the room, so one backlog locks nobody else out.
        """
        is_newcomer = _requester.get()[0] not in self._usage
        return self._pending >= (2 * limit if is_newcomer else limit)

    @asynccontextmanager
    async def turn(self) -> AsyncGenerator[None]:
        """Hold a slot for the block."""
        requester = await self._acquire()
        try:
            yield
        finally:
            self._release(requester)

    async def run(self, work: Callable[[], T]) -> T:
        """Run `work` in one of the queue's own threads, so that it fills no other pool."""
        self._threads = self._threads or ThreadPoolExecutor(self._slots, "turn")
        loop = asyncio.get_running_loop()
        result = await self.start(partial(loop.run_in_executor, self._threads, work))
        return await asyncio.shield(result)

    async def start(self, begin: Callable[[], asyncio.Future[T]]) -> asyncio.Future[T]:
        """Begin work in turn, and return its future, which keeps the slot until it is done.

        Threads can't be canceled, so await it through a shield.
        """
        requester = await self._acquire()
        try:
            result = begin()
        except BaseException:
            self._release(requester)
            raise

        def finish(done: asyncio.Future[T]) -> None:
            self._release(requester)
            if not done.cancelled():
                done.exception()  # asyncio would log it if the caller has given up.

        result.add_done_callback(finish)
        return result

    async def _acquire(self) -> Requester:
        if self._slots < sys.maxsize:  # With unlimited slots, people wait only for themselves.
            check_unlocked()
        requester = _requester.get()
        self._pending += 1
        for key in requester:
            self._usage.setdefault(key, _Usage(served_at=next(self._ticks))).pending += 1
        granted = asyncio.get_running_loop().create_future()
        self._waiters.setdefault(requester, deque()).append(granted)
        self._grant_slots()
        try:
            # The shield tells a task that was canceled before its turn from one canceled after.
            await asyncio.shield(granted)
        except asyncio.CancelledError:
            if granted.done():
                self._release(requester)
            else:
                self._remove_waiter(requester, granted)
                self._forget(requester)
            raise
        return requester

    def _grant_slots(self) -> None:
        while self._free_slots:
            eligible = filter(self._is_within_share, self._waiters)
            requester = min(eligible, key=self._rank, default=None)
            if requester is None:
                return
            granted = self._waiters[requester][0]
            self._remove_waiter(requester, granted)
            self._count_running(requester, 1)
            granted.set_result(None)

    def _is_within_share(self, requester: Requester) -> bool:
        shares = zip(requester, self._shares, strict=False)
        return all(self._usage[key].running < share for key, share in shares)

    def _rank(self, requester: Requester) -> list[int]:
        """Rank by the latest turn of the person or their community, and then by the other's."""
        return sorted((self._usage[key].served_at for key in requester), reverse=True)

    def _remove_waiter(self, requester: Requester, waiter: asyncio.Future[None]) -> None:
        self._waiters[requester].remove(waiter)
        if not self._waiters[requester]:
            del self._waiters[requester]

    def _count_running(self, requester: Requester, change: int) -> None:
        self._free_slots -= change
        tick = next(self._ticks)
        for key in requester:
            self._usage[key].running += change
            self._usage[key].served_at = tick

    def _release(self, requester: Requester) -> None:
        self._count_running(requester, -1)
        self._forget(requester)
        self._grant_slots()

    def _forget(self, requester: Requester) -> None:
        self._pending -= 1
        for key in requester:
            self._usage[key].pending -= 1
            if not self._usage[key].pending:
                del self._usage[key]


compute_threads = FairQueue(2, per_person=1)
"""Computes for a request whatever takes too long for the event loop, but less than a second.

`asyncio.to_thread` has no turns, and stays free for short waits on the disk.
"""


class _LoopShares:
    """Spreads a burst of one person's requests over event loop iterations."""

    def __init__(self) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None
        self._started_at: dict[Hashable, float] = {}
        self._backlogs = FairQueue(sys.maxsize, per_person=1)

    async def wait(self) -> None:
        """Let others go first if the requester has used up their share of this iteration.

        Call it where many requests can continue at once. It returns at once for anybody else.
        """
        requester = _requester.get()
        if requester is not _SERVER and self._elapsed_s(requester[0]) > MAX_LOOP_SHARE_S:
            async with self._backlogs.turn():
                await asyncio.sleep(0)
            self._elapsed_s(requester[0])

    def _elapsed_s(self, person: Hashable) -> float:
        """Return the time since a person's first work in this iteration, which may begin now."""
        loop = asyncio.get_running_loop()
        if not self._started_at or loop is not self._loop:
            self._loop, self._started_at = loop, {}
            loop.call_soon(self._started_at.clear)
        now = monotonic()
        return now - self._started_at.setdefault(person, now)


share_loop = _LoopShares().wait

"""Orders, batches and paces logins, so that a crowd's return doesn't starve those who are in.

docs/develop/design/overload.md explains the design.
"""

import asyncio
import heapq
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from itertools import count

SPREAD_MS_PER_SESSION, MAX_SPREAD_MS = 0.8, 15_000
"""The time over which pages spread their reconnects. It is about the CPU time of their resumes."""

HEAD_START_SPREADS, MAX_HEAD_START_S = 0.4, 3.0
"""How long a restarted server holds the crowd back. A browser rebuilds its call in this time."""

CALL_DELAY_S, VISIBLE_DELAY_S, HIDDEN_DELAY_S = 0.0, 2.0, 120.0
"""A client is ranked as if it had arrived this much later, which bounds who can overtake it.

A crowd's hidden pages wait for over a minute, and a visible page must still pass them.
"""

TURNS_PER_STEP = 8
"""Logins and resumes that finish in one event loop iteration."""

MAX_CONCURRENT_LOGINS = 128
"""Each login holds 20 KiB while it runs."""

SLOT_TIMEOUT_S = 2.0
"""If no login finishes for this long, slow ones lose their slots, as they may wait for a leader.

On a server that is only busy, more logins would delay those with a better rank.
"""

BATCH_THRESHOLD = 4
"""Batching starts once this many logins are in progress."""

BATCH_SIZE, BATCH_DELAY_S = 32, 0.1
"""A batch starts when it is full or after this delay.

Its logins share SQL statements and thread switches. Unbatched, each takes 40% longer.
"""


def rank_login(priority: object, now: float) -> float:
    """Return a client's rank, given the `priority` that it claims. The lowest goes first."""
    if priority == "call":
        return now + CALL_DELAY_S
    return now + (HIDDEN_DELAY_S if priority == "hidden" else VISIBLE_DELAY_S)


class _Waiters:
    """Futures by rank, and by arrival within a rank."""

    def __init__(self) -> None:
        self.heap: list[tuple[float, int, asyncio.Future[None]]] = []
        self._arrivals = count()

    def add(self, rank: float) -> asyncio.Future[None]:
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        heapq.heappush(self.heap, (rank, next(self._arrivals), future))
        return future

    def wake(self, limit: int) -> int:
        """Wake the first `limit` waiters. Return how many there were."""
        woken = 0
        while self.heap and woken < limit:
            if not (future := heapq.heappop(self.heap)[2]).done():
                future.set_result(None)
                woken += 1
        return woken


class _HeldSlot:
    """Frees a login's slot once: at its end, or when no login has finished for `timeout_s`."""

    def __init__(
        self, free: Callable[[], None], count_finished: Callable[[], int], timeout_s: float
    ) -> None:
        self._free = free
        self._count_finished = count_finished
        self._timeout_s = timeout_s
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(self._timeout_s, self._check, self._count_finished())

    def release(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self._free()

    def _check(self, finished_before: int) -> None:
        if self._count_finished() == finished_before:
            self.release()
        else:
            self.start()


class LoginQueue:
    """Admission control for logins. A user takes one slot at most, so nobody can hog them."""

    def __init__(
        self,
        max_concurrent: int = MAX_CONCURRENT_LOGINS,
        slot_timeout_s: float = SLOT_TIMEOUT_S,
        batch_delay_s: float = BATCH_DELAY_S,
    ) -> None:
        self._free_slots = max_concurrent
        self._slots_per_batch = min(BATCH_SIZE, max_concurrent)
        self._slot_waiters, self._turn_waiters = _Waiters(), _Waiters()
        self._free_turns = TURNS_PER_STEP
        self._slot_timeout_s, self._batch_delay_s = slot_timeout_s, batch_delay_s
        self._finished = 0
        """Counts the logins that have finished."""
        self._users: set[int] = set()
        """Users who hold or await a slot."""
        self._batch: tuple[asyncio.Event, asyncio.TimerHandle] | None = None
        """The open batch's release event and timer."""
        self._batch_size = 0

    async def wait_for_batch(self) -> None:
        """Under load, wait until the next batch is released."""
        if self._batch is None:
            if len(self._users) < BATCH_THRESHOLD:
                return
            timer = asyncio.get_running_loop().call_later(self._batch_delay_s, self._release_batch)
            self._batch, self._batch_size = (asyncio.Event(), timer), 0
        self._batch_size += 1
        if self._batch_size == BATCH_SIZE:
            asyncio.get_running_loop().call_soon(self._release_batch)
        await self._batch[0].wait()

    def _release_batch(self) -> None:
        if self._batch is not None:
            (released, timer), self._batch = self._batch, None
            timer.cancel()
            released.set()

    async def wait_for_turn(self, rank: float) -> None:
        """Wait for an event loop iteration with room for the costly part of a login or resume."""
        if self._free_turns == TURNS_PER_STEP:
            asyncio.get_running_loop().call_soon(self._renew_turns)
        if self._free_turns:
            self._free_turns -= 1
        else:
            await self._turn_waiters.add(rank)

    def _renew_turns(self) -> None:
        self._free_turns = TURNS_PER_STEP - self._turn_waiters.wake(TURNS_PER_STEP)
        if self._free_turns < TURNS_PER_STEP:
            asyncio.get_running_loop().call_soon(self._renew_turns)

    @property
    def is_full(self) -> bool:
        """Whether another user would have to wait for a slot."""
        return bool(self._slot_waiters.heap) or not self._free_slots

    async def _acquire_slot(self, rank: float) -> None:
        if not self.is_full:
            self._free_slots -= 1
            return
        granted = self._slot_waiters.add(rank)
        try:
            await granted
        except asyncio.CancelledError:
            if not granted.cancelled():
                self._release_slot()
            raise

    def _release_slot(self) -> None:
        self._free_slots += 1
        if self._free_slots >= min(self._slots_per_batch, len(self._slot_waiters.heap)):
            self._free_slots -= self._slot_waiters.wake(self._free_slots)

    @asynccontextmanager
    async def slot(self, user_id: int, rank: float) -> AsyncGenerator[None]:
        """Acquire a slot for the duration of the block."""
        if user_id in self._users:
            yield
            return
        held = _HeldSlot(self._release_slot, lambda: self._finished, self._slot_timeout_s)
        self._users.add(user_id)
        try:
            await self._acquire_slot(rank)
            held.start()
            yield
            self._finished += 1
        finally:
            self._users.remove(user_id)
            held.release()

"""Keeps crawlers from slowing down chat, which shares their event loop."""

import asyncio
import time
from collections.abc import Callable, Iterable
from typing import TypeVar

from hearth.core.rate_limits import Quota, Rate
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import FairQueue

T = TypeVar("T")
R = TypeVar("R")

MAX_KEYS = 20_000
"""Addresses whose requests are counted."""

SLICE_S = 0.0006
"""Rendering pauses after this much CPU time."""

PAUSE_FACTOR = 8
"""The length of a pause, as a multiple of the CPU time that it makes up for."""

BUSY_DELAYS_S = 0.002, 0.003, 0.005
"""A pause gets longer while members' requests are in progress."""


class Throttle:
    """Limits and paces one kind of request.

    Each of the machine's `workers` counts alone, in windows that are as many times longer.
    """

    def __init__(self, runtime: Runtime, per_address: Rate, total: Rate, workers: int) -> None:
        self._runtime, self._workers = runtime, workers
        self._per_address, self._total = per_address, total
        self._addresses, self._everyone = Quota(max_keys=MAX_KEYS), Quota()
        self._pauses = FairQueue()

    def admit(self, address: str, cost: int = 1) -> float:
        """Count a request and return 0, or return the seconds to wait.

        An address that is over its own limit uses none of the total.
        """
        now, scale = self._runtime.clock.now(), self._runtime.settings.scale
        limits = (self._addresses, address, self._per_address), (self._everyone, "", self._total)
        for quota, key, rate in limits:
            limit = max(cost, int(rate.limit * scale))
            if wait_s := quota.use(key, cost, limit, now, rate.per * self._workers):
                return wait_s
        return 0

    async def pause(self, cpu_s: float) -> None:
        """Leave the loop to chat. Pauses queue up, which bounds the CPU share of all requests."""
        async with self._pauses.turn():
            await asyncio.sleep(cpu_s * PAUSE_FACTOR)
            for delay_s in BUSY_DELAYS_S:
                if self._runtime.shedder.running:
                    await asyncio.sleep(delay_s)

    async def map(self, render: Callable[[T], R], items: Iterable[T]) -> list[R]:
        """Render items in short slices."""
        results, started_at = list[R](), time.thread_time()
        for item in items:
            results.append(render(item))
            if (cpu_s := time.thread_time() - started_at) >= SLICE_S:
                await self.pause(cpu_s)
                started_at = time.thread_time()
        return results

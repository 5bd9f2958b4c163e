"""Batches items that arrive close together, so one task handles many of them."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import nullcontext
from typing import Generic, TypeVar

from hearth.util.tasks import BackgroundTasks

T = TypeVar("T")

YIELD_BATCH_SIZE = 1000
"""How many items `paced` yields before it lets other tasks run."""


class Batcher(Generic[T]):
    """Batches of up to `max_size` items. A batch stays open until its task starts.

    Tasks start in item order. With `sequential`, each also waits for the previous one.
    """

    def __init__(
        self, tasks: BackgroundTasks, name: str, max_size: int, *, sequential: bool = False
    ) -> None:
        self._tasks, self._name, self._max_size = tasks, name, max_size
        self._lock = asyncio.Lock() if sequential else nullcontext()
        self._open: tuple[list[T], asyncio.Task[None]] | None = None

    def add(self, item: T, handler: Callable[[list[T]], Awaitable[None]]) -> asyncio.Task[None]:
        """Return the task that gives `item` to `handler`. Other items share it, so never cancel it.

        All callers must pass the same `handler`.
        """
        if self._open is None or len(self._open[0]) >= self._max_size:
            items: list[T] = []
            self._open = items, self._tasks.start(self._run(items, handler), name=self._name)
        self._open[0].append(item)
        return self._open[1]

    async def _run(self, items: list[T], handler: Callable[[list[T]], Awaitable[None]]) -> None:
        async with self._lock:
            if self._open is not None and self._open[0] is items:
                self._open = None
            await handler(items)


async def paced(items: Iterable[T]) -> AsyncIterator[T]:
    """Yield items, and let other tasks run now and then, so that a long loop stalls nobody."""
    for number, item in enumerate(items, 1):
        yield item
        if number % YIELD_BATCH_SIZE == 0:
            await asyncio.sleep(0)

"""Gathers items that come at nearly the same time, so that one task handles many of them."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from typing import Generic, TypeVar

from hearth.edge.tasks import Tasks

T = TypeVar("T")


class Batches(Generic[T]):
    """Batches of at most `most` items. A batch takes items until its task begins to work.

    The tasks begin in the order of their items. With `in_turn`, each also waits for the one before.
    """

    def __init__(self, tasks: Tasks, name: str, most: int, *, in_turn: bool = False) -> None:
        self._tasks, self._name, self._most = tasks, name, most
        self._turn = asyncio.Lock() if in_turn else nullcontext()
        self._open: tuple[list[T], asyncio.Task[None]] | None = None

    def add(self, item: T, work: Callable[[list[T]], Awaitable[None]]) -> asyncio.Task[None]:
        """Return the task that gives `item` to `work`. Other items share it, so never cancel it.

        All callers must pass the same `work`.
        """
        if self._open is None or len(self._open[0]) >= self._most:
            items: list[T] = []
            self._open = items, self._tasks.start(self._run(items, work), name=self._name)
        self._open[0].append(item)
        return self._open[1]

    async def _run(self, items: list[T], work: Callable[[list[T]], Awaitable[None]]) -> None:
        async with self._turn:
            if self._open is not None and self._open[0] is items:
                self._open = None
            await work(items)

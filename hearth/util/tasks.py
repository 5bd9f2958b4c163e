"""Background tasks that are never lost, never fail unseen, and end with their owner."""

import asyncio
import logging
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")

logger = logging.getLogger(__name__)


class BackgroundTasks:
    """The background tasks of one owner, which closes them when it closes itself.

    Unlike in asyncio.TaskGroup, the failure of a task is logged and does not stop the others.
    """

    def __init__(self) -> None:
        self._running: set[asyncio.Task[Any]] = set()
        self._closed = False

    def __len__(self) -> int:
        return len(self._running)

    def start(self, coroutine: Coroutine[Any, Any, T], *, name: str) -> asyncio.Task[T]:
        """Run `coroutine` in the background. Raises RuntimeError after `close`."""
        if self._closed:
            coroutine.close()
            raise RuntimeError(f"task {name} started after close")
        task = asyncio.get_running_loop().create_task(coroutine, name=name)
        self._running.add(task)
        task.add_done_callback(self._on_done)
        return task

    async def wait(self, name: str) -> None:
        """Wait for the tasks of this name that run now."""
        if named := [task for task in self._running if task.get_name() == name]:
            await asyncio.wait(named)

    async def close(self) -> None:
        """Cancel every task and wait until all have ended. May be called again."""
        self._closed = True
        current = asyncio.current_task()
        while others := self._running - {current}:
            for task in others:
                task.cancel()
            await asyncio.wait(others)

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        self._running.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            logger.error("task failed name=%s", task.get_name(), exc_info=error)

"""Background tasks that stay referenced, log their failures and stop with their owner."""

import asyncio
import logging
from collections.abc import Coroutine
from typing import Any, Protocol, TypeVar, runtime_checkable

T = TypeVar("T")

logger = logging.getLogger(__name__)


@runtime_checkable
class _MayBeOutage(Protocol):
    """An error that says whether an outage explains it. A traceback would suggest a bug."""

    @property
    def outage_reason(self) -> str | None: ...


class BackgroundTasks:
    """A group of background tasks, which its owner must close.

    Unlike in asyncio.TaskGroup, a failure is logged and doesn't cancel the other tasks.
    """

    def __init__(self) -> None:
        self._running: set[asyncio.Task[Any]] = set()
        self.is_closed = False

    def __len__(self) -> int:
        return len(self._running)

    def start(self, coroutine: Coroutine[Any, Any, T], *, name: str) -> asyncio.Task[T]:
        """Run `coroutine` in the background. Raises RuntimeError after `close`."""
        if self.is_closed:
            coroutine.close()
            raise RuntimeError(f"task {name} started after close")
        task = asyncio.get_running_loop().create_task(coroutine, name=name)
        self._running.add(task)
        task.add_done_callback(self._on_done)
        return task

    async def wait(self, name: str) -> None:
        """Wait for the currently running tasks with this name."""
        if matching := [task for task in self._running if task.get_name() == name]:
            await asyncio.wait(matching)

    async def close(self) -> None:
        """Cancel every task and wait until all have ended. Idempotent."""
        self.is_closed = True
        current = asyncio.current_task()
        while others := self._running - {current}:
            for task in others:
                task.cancel()
            await asyncio.wait(others)

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        self._running.discard(task)
        if task.cancelled() or (error := task.exception()) is None:
            return
        if isinstance(error, _MayBeOutage) and error.outage_reason:
            logger.warning(
                "task interrupted name=%s reason=%s", task.get_name(), error.outage_reason
            )
        else:
            logger.error("task failed name=%s", task.get_name(), exc_info=error)

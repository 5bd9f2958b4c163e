"""Ties background work to the partitions that this process leads.

Most jobs only find due rows and `dispatch` an operation, which rechecks them under the aggregate's
lock. That is safe in any process. Work with other effects, such as sending an email, runs in a
`step`, so that it has ended before the partition's next leader begins.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncGenerator, Coroutine, Set
from contextlib import asynccontextmanager, closing, suppress
from typing import Any

from hearth.core.cluster.partitions import PartitionFilter, partition_of
from hearth.runtime.partitions import LedPartitions, NotLeaderError
from hearth.util.tasks import BackgroundTasks

RELEASE_TIMEOUT_S = 1.0
"""How long a handover waits for running steps before it interrupts them."""


class PartitionJobs:
    """The running steps of background jobs."""

    def __init__(self, led: LedPartitions, tasks: BackgroundTasks) -> None:
        self._led = led
        self._tasks = tasks
        self._steps: dict[asyncio.Future[None], tuple[int | None, asyncio.Timeout]] = {}
        self.completed = Counter({"search": 0, "preview": 0, "push": 0})
        """Finished work by kind, for the metrics."""
        led.releasing.append(self._end_steps)

    @property
    def partitions(self) -> PartitionFilter:
        """The partitions in which new work may start."""
        led = self._led
        return None if led.has_all and not led.draining else led.epochs.keys() - led.draining

    def covers(self, aggregate_id: int) -> bool:
        """Return whether new work may start for an aggregate."""
        partition = partition_of(aggregate_id)
        return partition in self._led.epochs and partition not in self._led.draining

    @asynccontextmanager
    async def step(self, aggregate_id: int | None = None) -> AsyncGenerator[None]:
        """Delay the handover of an aggregate's partition, or of any, until the block ends.

        Raises `NotLeaderError` if the handover has begun already, or cannot wait any longer.
        """
        if aggregate_id is not None and not self.covers(aggregate_id):
            raise NotLeaderError(aggregate_id)
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        deadline = asyncio.timeout(None)
        self._steps[done] = aggregate_id, deadline
        try:
            async with deadline:
                yield
        except TimeoutError:
            if deadline.expired():
                raise NotLeaderError(aggregate_id or 0) from None
            raise
        finally:
            del self._steps[done]
            done.set_result(None)

    def start(
        self, aggregate_id: int, work: Coroutine[Any, Any, object], *, name: str
    ) -> asyncio.Task[None]:
        """Run `work` as one step in the background. The next leader must be able to resume it."""
        task = self._tasks.start(self.run(aggregate_id, work), name=name)
        task.add_done_callback(lambda _: work.close())  # It may be canceled before it begins.
        return task

    async def run(self, aggregate_id: int, work: Coroutine[Any, Any, object]) -> None:
        """Run `work` as one step, or leave it to the aggregate's next leader."""
        with closing(work), suppress(NotLeaderError):
            async with self.step(aggregate_id):
                await work

    async def _end_steps(self, partitions: Set[int]) -> None:
        ending: list[asyncio.Future[None]] = []
        for done, (aggregate_id, deadline) in self._steps.items():
            if aggregate_id is None or partition_of(aggregate_id) in partitions:
                ending.append(done)
                if deadline.when() is None:
                    deadline.reschedule(asyncio.get_running_loop().time() + RELEASE_TIMEOUT_S)
        if ending:
            await asyncio.wait(ending)

"""Runs background jobs in the leaders that are responsible for them."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Set
from enum import Enum, auto

from msgspec import Struct

from hearth.core.cluster.partitions import PARTITIONS, PartitionFilter
from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageFullError, failure_reason
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 5.0, 60.0


class JobScope(Enum):
    """Where a job runs. Outside a cluster, the only leader runs them all."""

    PARTITIONS = auto()
    """In every leader, for its own partitions. Acquiring more of them wakes the job."""
    COORDINATOR = auto()
    """Only in the coordinator, for the whole server."""
    PROCESS = auto()
    """In every leader, for the state of that process."""


class Job(Struct, frozen=True):
    """A background job. A failed run is logged and retried."""

    name: str
    scope: JobScope
    run: Callable[[Runtime], Awaitable[object]] | None = None
    """Does what is due. It may return True to run again at once, or the seconds to wait."""
    interval_s: float | None = None
    delay_s: float = 0.0
    """The wait after startup and before `recover`, which lets clients reconnect."""
    recover: Callable[[Runtime, PartitionFilter], Awaitable[object]] | None = None
    """Finishes the previous leader's work in newly acquired partitions, before the next `run`."""
    wakeup: Callable[[Runtime], asyncio.Event] = lambda runtime: asyncio.Event()


def start_job(runtime: Runtime, job: Job) -> asyncio.Task[None]:
    """Run a job until its task is canceled."""
    return runtime.tasks.start(_JobLoop(runtime, job).run(), name=job.name)


class _JobLoop:
    def __init__(self, runtime: Runtime, job: Job) -> None:
        self._runtime, self._job = runtime, job
        self._wakeup = job.wakeup(runtime)
        self._unrecovered = set(runtime.partitions.epochs if job.recover else ())
        if job.scope is JobScope.PARTITIONS:
            runtime.partitions.acquired.append(self._on_acquired)

    def _on_acquired(self, partitions: Set[int]) -> None:
        if self._job.recover is not None:
            self._unrecovered.update(partitions)
        self._wakeup.set()

    async def run(self) -> None:
        job, retry_s = self._job, MIN_RETRY_DELAY_S
        if job.scope is JobScope.COORDINATOR:
            await self._runtime.partitions.coordinating.wait()
        if job.delay_s and job.recover is None:
            await asyncio.sleep(job.delay_s)
        while True:
            self._wakeup.clear()
            try:
                await self._recover()
                wait_s, retry_s = await self._run_once(), MIN_RETRY_DELAY_S
            except Exception as error:
                if isinstance(error, ApiError | StorageFullError):
                    logger.warning("job delayed name=%s reason=%s", job.name, failure_reason(error))
                else:
                    logger.exception("job failed name=%s", job.name)
                wait_s, retry_s = retry_s, min(2 * retry_s, MAX_RETRY_DELAY_S)
            try:
                async with asyncio.timeout(wait_s):
                    await self._wakeup.wait()
            except TimeoutError:
                await self._runtime.load.postpone(wait_s or 0.0)

    async def _recover(self) -> None:
        job = self._job
        while job.recover is not None and self._unrecovered:
            acquired, self._unrecovered = self._unrecovered, set[int]()
            try:
                await asyncio.sleep(job.delay_s)
                if led := acquired & self._runtime.partitions.epochs.keys():
                    await job.recover(self._runtime, None if len(led) == PARTITIONS else led)
            except Exception:
                self._unrecovered |= acquired
                raise

    async def _run_once(self) -> float | None:
        """Run the job, and return the seconds until its next run."""
        job = self._job
        result = None if job.run is None else await job.run(self._runtime)
        if result is True:
            return 0.0
        return result if isinstance(result, float) else job.interval_s

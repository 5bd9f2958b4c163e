"""Runs background jobs in the leaders that are responsible for them."""

import asyncio
from collections.abc import Awaitable, Callable, Set
from enum import Enum, auto

from msgspec import Struct

from hearth.core.cluster.partitions import PARTITIONS, PartitionFilter
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime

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
        job = self._job
        if job.scope is JobScope.COORDINATOR:
            await self._runtime.partitions.coordinating.wait()
        if job.delay_s and job.recover is None:
            await asyncio.sleep(job.delay_s)
        backoff = Backoff(MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S, ends_on_wakeup=True)
        await supervise(
            job.name, self._run_once, wakeup=self._wakeup, pause=self._postpone, backoff=backoff
        )

    async def _postpone(self, wait_s: float) -> None:
        if not self._wakeup.is_set():
            await self._runtime.load.postpone(wait_s)

    async def _recover(self) -> None:
        job = self._job
        while job.recover is not None and self._unrecovered:
            acquired, self._unrecovered = self._unrecovered, set[int]()
            try:
                await asyncio.sleep(job.delay_s)
                if led := acquired & self._runtime.partitions.epochs.keys():
                    await job.recover(self._runtime, None if len(led) == PARTITIONS else led)
            except BaseException:
                self._unrecovered |= acquired
                raise

    async def _run_once(self) -> float | None:
        """Run the job, and return the seconds until its next run."""
        job = self._job
        await self._recover()
        result = None if job.run is None else await job.run(self._runtime)
        if result is True:
            return 0.0
        return result if isinstance(result, float) else job.interval_s

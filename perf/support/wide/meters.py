"""Measures a server that runs in this process, along with the processes that it starts."""

import asyncio
import os
import re
import resource
import time
import tracemalloc
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path

from perf.support import harness
from perf.support.wide.clients import ClientThread
from perf.support.wide.rows import Cost
from tests.support.growth.event_loop import SkippingLoop

SAMPLE_INTERVAL_S = 0.01

Work = Callable[[], Awaitable[object]]


class TimedLoop(SkippingLoop):
    """Records its longest iteration, in CPU time, which a busy machine doesn't inflate."""

    longest_s = 0.0

    def _run_once(self) -> None:
        began_s = time.thread_time()
        super()._run_once()  # pyright: ignore[reportAttributeAccessIssue]
        self.longest_s = max(self.longest_s, time.thread_time() - began_s)


def _cpu_ms(clients: ClientThread) -> float:
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    running_ns = harness.cpu_ns(os.getpid()) - clients.cpu_ns()
    return running_ns / 1e6 + (ended.ru_utime + ended.ru_stime) * 1000


async def measure_time(work: Work, clients: ClientThread) -> Cost:
    """Return the CPU time and the longest stall of some work."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, TimedLoop)
    await asyncio.sleep(0)  # The current iteration belongs to the preparation.
    loop.longest_s = 0.0
    before_ms = _cpu_ms(clients)
    await work()
    return Cost(cpu_ms=_cpu_ms(clients) - before_ms, stall_ms=loop.longest_s * 1000)


def _read_child_peaks() -> dict[int, int]:
    """Return the peak resident bytes of each running child process."""
    peaks: dict[int, int] = {}
    for pid in harness.descendants(os.getpid())[1:]:
        with suppress(OSError):
            if found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()):
                peaks[pid] = int(found[1]) * 1024
    return peaks


async def measure_memory(work: Work, clients: ClientThread) -> Cost:
    """Return the peak of Python's allocations, plus that of the largest child process.

    Resident memory would hide whatever fits into the gaps that earlier cases have left.
    """
    before, peaks = _read_child_peaks(), dict[int, int]()

    async def sample() -> None:
        while True:
            peaks.update(_read_child_peaks())
            await asyncio.sleep(SAMPLE_INTERVAL_S)

    sampler = asyncio.create_task(clients.run(sample()))
    tracemalloc.start()
    try:
        await work()
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
        sampler.cancel()
    grown = [size - before.get(pid, 0) for pid, size in peaks.copy().items()]
    return Cost(cpu_ms=0.0, memory_mb=(peak + max(grown, default=0)) / 1e6)

"""Runs Hearth with a timer that records event loop stalls.

For each line on standard input, it prints the longest stall since the previous line as JSON.
`late_ms` is elapsed time. `stall_ms` is CPU time, which a busy machine doesn't inflate.
`held_ms` adds the CPU time of other threads, which keep the loop waiting if they hold the GIL.

instrumented_server.py DATA PORT
"""

from __future__ import annotations

import asyncio
import gc
import json
import os
import sys
import time
from collections.abc import Awaitable, Callable

from hearth.commands.config import load_config
from hearth.server.run import run, serve
from hearth.util import logs
from hearth.util.tasks import BackgroundTasks

TICK_S = 0.001


class StallMeter:
    """Measures the gaps between the ticks of a timer, and garbage collections in any thread."""

    def __init__(self, tick_s: float) -> None:
        self._tick_s = tick_s
        self._late_s = self._stall_s = self._held_s = self._gc_started_s = 0.0
        self._process_cpu_s = time.process_time()
        gc.callbacks.append(self._time_collection)
        self._tick(time.perf_counter(), time.thread_time())

    def _tick(self, due: float, previous_cpu_s: float) -> None:
        now = time.perf_counter()  # The loop's own clock counts whole milliseconds.
        cpu_s = time.thread_time()
        self._late_s = max(self._late_s, now - due)
        self._stall_s = max(self._stall_s, cpu_s - previous_cpu_s)
        process_cpu_s = time.process_time()
        self._held_s = max(self._held_s, process_cpu_s - self._process_cpu_s)
        self._process_cpu_s = process_cpu_s
        asyncio.get_running_loop().call_later(self._tick_s, self._tick, now + self._tick_s, cpu_s)

    def _time_collection(self, phase: str, _: object) -> None:
        """A collection holds the GIL, so it stops the loop even if another thread runs it."""
        if phase == "start":
            self._gc_started_s = time.thread_time()
        else:
            self._stall_s = max(self._stall_s, time.thread_time() - self._gc_started_s)

    async def take(self) -> dict[str, float]:
        """Return the longest stall since the last call, and all CPU time so far."""
        await asyncio.sleep(2 * self._tick_s)  # The current gap counts too.
        times = os.times()
        figures = {
            "late_ms": self._late_s * 1000,
            "stall_ms": self._stall_s * 1000,
            "held_ms": self._held_s * 1000,
            "cpu_ms": (time.process_time() + times.children_user + times.children_system) * 1000,
        }
        self._late_s = self._stall_s = self._held_s = 0.0
        return figures


def run_instrumented(
    tick_s: float = TICK_S, obey: Callable[[str], Awaitable[object]] | None = None
) -> None:
    """Serve the data of the command line. `obey` runs each nonempty line before its answer."""
    gc.freeze()  # `hearth serve` does this after the same imports.
    config = load_config(None, sys.argv[1], f"127.0.0.1:{sys.argv[2]}")
    logs.setup(config.log.level)
    tasks = BackgroundTasks()

    async def answer(meter: StallMeter, line: str) -> None:
        if obey is not None and line:
            await obey(line)
        print(json.dumps(await meter.take()), flush=True)

    def ready(address: str) -> None:
        meter = StallMeter(tick_s)

        def read_line() -> None:
            tasks.start(answer(meter, sys.stdin.readline().strip()), name="instrumented")

        asyncio.get_running_loop().add_reader(sys.stdin.fileno(), read_line)
        print(f"ready {address}", flush=True)

    run(lambda: serve(config, ready))


if __name__ == "__main__":
    run_instrumented()

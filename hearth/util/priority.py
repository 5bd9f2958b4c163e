"""Lets helper processes yield CPU time and memory to the server, and measures idle time."""

import os
import sys
import time
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path

_OOM_SCORE = Path("/proc/self/oom_score_adj")


def set_low_priority() -> None:
    """Let chat go first, without starving this process."""
    with suppress(OSError):  # A sandbox can forbid it.
        os.nice(10)


def set_idle_priority() -> None:
    """Give this thread, and those it starts later, idle scheduling priority.

    A merely niced task can hold its core for milliseconds. Never call this in the server itself: on
    a saturated machine, the thread would stall for seconds while holding the GIL.
    """
    with suppress(OSError):  # A sandbox can forbid it.
        if sys.platform == "linux":
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        else:
            os.nice(19)


def yield_single_core() -> None:
    """Lower this process's priority if it has only one core, which calls then need first."""
    with suppress(OSError):
        if sys.platform == "linux" and len(os.sched_getaffinity(0)) == 1:
            os.nice(5)  # Keeps a quarter of a saturated core, so that its work does not time out.


def prefer_oom_kill() -> None:
    """Ask the kernel to kill this process before the server if memory runs out."""
    with suppress(OSError):
        _OOM_SCORE.write_text("1000")


@contextmanager
def oom_kill_preferred() -> Generator[None]:
    """Apply `prefer_oom_kill` within the context. Returning to the old score needs no privilege."""
    score = "0"
    with suppress(OSError):
        score = _OOM_SCORE.read_text()
    prefer_oom_kill()
    try:
        yield
    finally:
        with suppress(OSError):
            _OOM_SCORE.write_text(score)


def cpu_idle_s() -> float:
    """Return the total idle seconds of this process's cores. Linux only.

    If that is unavailable, one core is assumed to be always idle.
    """
    names = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    try:
        rows = [line.split() for line in Path("/proc/stat").read_text().splitlines()]
    except OSError:
        rows = []
    # The columns are idle and iowait.
    ticks = sum(int(row[4]) + int(row[5]) for row in rows if row and row[0] in names)
    return ticks / os.sysconf("SC_CLK_TCK") if ticks else time.monotonic()

"""Gives a helper process only the processor time that nobody else wants."""

import os
import sys
from contextlib import suppress


def use_spare_time() -> None:
    """Let every other task interrupt this thread, and the threads that it starts later.

    A merely nice task can keep its core for milliseconds. Never call this in the server itself: on
    a full machine, the thread would wait for seconds while it holds the interpreter lock.
    """
    with suppress(OSError):  # A sandbox can forbid it.
        if sys.platform == "linux":
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        else:
            os.nice(19)

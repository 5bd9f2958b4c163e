"""Lets the supervisor notice a hung worker, whose sockets would go on accepting clients."""

import asyncio
import signal
from collections.abc import Set

from hearth.util.shared_counters import create_shared_int

TICK_S = 2.0

MAX_MISSED_TICKS = 11
"""Ticks, unlike elapsed time, stop while the whole machine is suspended."""


class Watchdog:
    """One worker's timer. Create it before the fork."""

    def __init__(self) -> None:
        self._ticks_left = create_shared_int()

    def feed(self) -> None:
        """Arm the timer, and keep resetting it from the worker's event loop."""
        self._ticks_left[0] = MAX_MISSED_TICKS
        asyncio.get_running_loop().call_later(TICK_S, self.feed)

    def disarm(self) -> None:
        """Stop the timer until the next `feed`."""
        self._ticks_left[0] = 0

    def tick(self) -> bool:
        """Count down, and return whether the timer has just run out."""
        if left := self._ticks_left[0]:
            self._ticks_left[0] = left - 1
        return left == 1


def wait_for_signal(blocked: Set[signal.Signals]) -> int:
    """Return one of these signals, or SIGALRM after a tick.

    Python's `sigtimedwait` can return an arbitrary signal if the process was stopped meanwhile.
    """
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGALRM})
    signal.setitimer(signal.ITIMER_REAL, TICK_S)
    received = signal.sigwait({*blocked, signal.SIGALRM})
    # The timer, a pending signal and the mask would all survive exec.
    signal.setitimer(signal.ITIMER_REAL, 0)
    if signal.SIGALRM in signal.sigpending():
        signal.sigwait({signal.SIGALRM})
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGALRM})
    return received

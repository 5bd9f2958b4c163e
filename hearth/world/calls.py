"""Counts the calls of clients that run now, so that work without hurry can let them pass."""

import asyncio
from time import monotonic
from typing import Final

STEP_S: Final = 0.001
"""Time between two looks."""

MOST_S: Final = 0.02
"""Maximum time that other work waits. A server that always has calls must notify people too."""

WORK_S, LONGEST_WORK_S = 0.00025, 0.005
"""Time for which other work keeps the event loop: between calls, and while calls never end."""

TURNS: Final = 2
"""Turns of the event loop that a request needs before it counts as a call."""

IN_USE_PER_S: Final = 3.0
"""Calls from which on a server is in use. A page that watches an import makes fewer."""

RATE_S: Final = 1.0
"""Time over which the calls are counted for that."""


class Calls:
    """The calls that run. Use it as a context manager around each call."""

    __slots__ = ("_begun", "_counted_at", "_in_use", "_until", "crowded", "running")

    def __init__(self) -> None:
        self.running = 0
        self.crowded = False
        """Whether patient work has lately found no moment without calls."""
        self._begun, self._counted_at, self._in_use = 0, monotonic(), False
        self._until = 0.0

    def __enter__(self) -> None:
        self.running += 1
        self._begun += 1

    def __exit__(self, *_: object) -> None:
        self.running -= 1

    @property
    def in_use(self) -> bool:
        """Whether calls have lately been frequent."""
        now = monotonic()
        if (passed := now - self._counted_at) >= RATE_S:
            self._in_use = self._begun >= IN_USE_PER_S * passed
            self._begun, self._counted_at = 0, now
        return self._in_use

    async def let_pass(self) -> None:
        """Give the event loop a turn, and wait until no call runs, for at most `MOST_S`.

        Call this between two steps of work that nobody waits for.
        """
        await asyncio.sleep(0)
        for _ in range(int(MOST_S / STEP_S)):
            if not self.running:
                break
            await asyncio.sleep(STEP_S)

    async def share(self, *, patient: bool = True) -> None:
        """Stop for a moment if the time for other work is over. Call this between small pieces.

        On a server in use, the stop is a real sleep, because the log's writer needs the
        interpreter. `patient` work also waits for the end of running calls. Work that a call may
        be waiting for must not.
        """
        stopped = monotonic()
        if stopped < self._until:
            return
        patient_until = stopped + MOST_S if patient and not self.crowded else 0.0
        if self.running or self.in_use:
            await asyncio.sleep(STEP_S)
            for _ in range(TURNS):
                if not self.running:
                    await asyncio.sleep(0)
        else:
            await asyncio.sleep(0)
        while self.running and (now := monotonic()) < patient_until:
            stopped = now
            await asyncio.sleep(STEP_S)
        if patient:
            self.crowded = self.running > 0
        back = monotonic()
        # A full event loop returns late. Work longer then, or a backlog would only grow.
        earned_s = min((back - stopped) / 4, LONGEST_WORK_S) if self.running else 0.0
        self._until = back + max(earned_s, WORK_S)

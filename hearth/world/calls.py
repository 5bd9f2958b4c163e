"""Counts the calls of clients that run now, so that work without hurry can let them pass."""

import asyncio
from typing import Final

STEP_S: Final = 0.001
"""Time between two looks."""

MOST_S: Final = 0.02
"""Maximum time that other work waits. A server that always has calls must notify people too."""


class Calls:
    """The calls that run. Use it as a context manager around each call."""

    __slots__ = ("begun", "running")

    def __init__(self) -> None:
        self.running = 0
        self.begun = 0
        """The number of calls since the start."""

    def __enter__(self) -> None:
        self.running += 1
        self.begun += 1

    def __exit__(self, *_: object) -> None:
        self.running -= 1

    async def let_pass(self) -> None:
        """Give the event loop a turn, and wait until no call runs, for at most `MOST_S`.

        Call this between two steps of work that nobody waits for.
        """
        await asyncio.sleep(0)
        for _ in range(int(MOST_S / STEP_S)):
            if not self.running:
                break
            await asyncio.sleep(STEP_S)

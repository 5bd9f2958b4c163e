"""Data that a home needs only while calls arrive."""

import asyncio

from hearth.core.limits import Bucket


class Busy:
    """The lock of a home (`turn`), its short rate limits and running nonces."""

    __slots__ = ("buckets", "calls", "inflight", "turn")

    def __init__(self) -> None:
        self.turn = asyncio.Lock()
        self.calls = 0
        """Number of calls that hold the lock or wait for it.

        Between two holders, the lock is free.
        """
        self.buckets: dict[tuple[str, int | str, int], Bucket] = {}
        self.inflight: dict[bytes, asyncio.Future[None]] = {}

    def tidy(self, now: float) -> bool:
        """Delete expired limits; return whether nothing is left."""
        self.buckets = {key: each for key, each in self.buckets.items() if each.ends > now}
        return self.idle

    @property
    def idle(self) -> bool:
        """Whether no call is running or counted."""
        return not (self.calls or self.buckets or self.inflight)

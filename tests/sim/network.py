"""A simulated network and clocks, with delay, loss, partitions and drift."""

import heapq
import random
from collections.abc import Callable
from itertools import count
from typing import Any

DRIFT = 0.05
"""The maximum fraction by which clocks run fast or slow."""


class Network:
    """Calls functions in the order of a virtual clock. Equal seeds give equal runs."""

    def __init__(self, seed: int, loss: float = 0.1) -> None:
        self.dice = random.Random(seed)
        self.loss = loss
        """The fraction of datagrams that are lost."""
        self.late = 0.01 if loss else 0.0
        """The fraction that arrive seconds late."""
        self.now = 0.0
        self.sent = 0
        self.sides: dict[object, int] = {}
        """The partition that each machine is in."""
        self._queue: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._serial = count()

    def at(self, time: float, what: Callable[..., None], *arguments: Any) -> None:
        """Call `what` at a time."""
        heapq.heappush(self._queue, (time, next(self._serial), what, arguments))

    def send(self, source: object, target: object, what: Callable[..., None], *data: Any) -> None:
        """Call `what` a little later, if the datagram arrives."""
        self.sent += 1
        if self.dice.random() < self.loss:
            return
        delay_s = self.dice.uniform(0.0005, 0.02)
        if self.dice.random() < self.late:
            delay_s += self.dice.uniform(0, 4)
        self.at(self.now + delay_s, self._arrive, source, target, what, data)

    def _arrive(
        self, source: object, target: object, what: Callable[..., None], data: tuple[Any, ...]
    ) -> None:
        if self.sides.get(source, 0) == self.sides.get(target, 0):
            what(*data)

    def run(self, until: float) -> None:
        """Run until a time."""
        while self._queue and self._queue[0][0] <= until:
            self.now, _, what, arguments = heapq.heappop(self._queue)
            what(*arguments)
        self.now = until


class Clock:
    """The monotonic clock of one machine. It has its own start and speed."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self._speed = 1 + network.dice.uniform(-DRIFT, DRIFT)
        self._start = network.dice.uniform(0, 1e6)

    def now(self) -> float:
        """Return the time that this machine sees."""
        return self._start + self._network.now * self._speed

    def real(self, now: float) -> float:
        """Return when this machine sees the time `now`."""
        return (now - self._start) / self._speed

"""Keeps a crowd of pages from delaying the load generator's posts and calls.

Real pages have a CPU each. Here they share an event loop, which would otherwise handle thousands of
reconnects before the next packet of a call.
"""

import asyncio
import select
from collections import deque
from collections.abc import Callable
from functools import cache

READS_PER_STEP, DIALS_PER_STEP = 32, 4


class Lane:
    """The sockets of one kind of page, which get a bounded share of each loop iteration."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop, self._poller = loop, select.epoll()
        self._readers: dict[int, Callable[[], None]] = {}
        self._dials = deque[Callable[[], None]]()
        self._is_behind = False
        loop.add_reader(self._poller.fileno(), self._read)

    def add_reader(self, descriptor: int, callback: Callable[[], None]) -> None:
        self._readers[descriptor] = callback
        self._poller.register(descriptor, select.EPOLLIN)

    def remove_reader(self, descriptor: int) -> None:
        del self._readers[descriptor]
        self._poller.unregister(descriptor)

    def queue_dial(self, dial: Callable[[], None]) -> None:
        """Start a connection once the open ones are served, so that none of them times out."""
        if not self._dials:
            self._loop.call_soon(self._dial)
        self._dials.append(dial)

    def _read(self) -> None:
        events = self._poller.poll(0, READS_PER_STEP)
        self._is_behind = len(events) == READS_PER_STEP
        for descriptor, _ in events:
            if reader := self._readers.get(descriptor):
                reader()

    def _dial(self) -> None:
        count = min(1 if self._is_behind else DIALS_PER_STEP, len(self._dials))
        if count < len(self._dials):
            self._loop.call_soon(self._dial)
        for _ in range(count):
            self._dials.popleft()()


@cache
def get_lane(loop: asyncio.AbstractEventLoop, name: str) -> Lane:
    return Lane(loop)

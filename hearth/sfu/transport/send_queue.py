"""Holds datagrams while the media socket's send buffer is full.

A frame for many viewers is produced faster than the link carries it, and exceeds Linux's default
buffer. Dropping the excess would always hit the same viewers.
"""

from collections import OrderedDict, deque
from collections.abc import Callable
from typing import Any

MAX_WAIT_S = 0.3
"""Older datagrams are dropped, because they would arrive too late to play."""

MAX_WAITING_DATAGRAMS = 256
"""The limit per receiver: what the largest stream sends in `MAX_WAIT_S`."""

_Address = tuple[Any, ...]


class SendQueue:
    """A queue per receiver. Receivers take turns, so they share a full link and its losses."""

    def __init__(self) -> None:
        self.waiting: OrderedDict[_Address, deque[tuple[float, bytes]]] = OrderedDict()
        """Receiver → its datagrams and their deadlines. The first receiver has the next turn."""
        self.drops = 0

    def add(self, data: bytes, address: _Address, now: float) -> None:
        """Queue a datagram. If the receiver's queue is full, drop its oldest one."""
        queue = self.waiting.get(address)
        if queue is None:
            queue = self.waiting[address] = deque()
        elif len(queue) == MAX_WAITING_DATAGRAMS:
            queue.popleft()
            self.drops += 1
        queue.append((now + MAX_WAIT_S, data))

    def drain(self, write: Callable[[bytes, _Address], bool], now: float) -> bool:
        """Pass datagrams to `write` until it returns False. Return whether none is left."""
        while self.waiting:
            address, queue = next(iter(self.waiting.items()))
            while queue and queue[0][0] < now:
                queue.popleft()
                self.drops += 1
            if queue:
                if not write(queue[0][1], address):
                    return False
                queue.popleft()
            if queue:
                self.waiting.move_to_end(address)
            else:
                del self.waiting[address]
        return True

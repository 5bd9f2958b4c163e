"""An event loop with virtual time, which jumps to the next scheduled callback.

Seconds of a call take milliseconds, and a busy machine does not change the results. Sockets are
real: local packets arrive before the time moves on.
"""

import asyncio
import select
import selectors
import socket
from collections.abc import Coroutine
from typing import Any

_IN_FLIGHT_S = 0.0002
"""Real seconds in which the kernel must deliver sent packets."""


class _Selector(selectors.DefaultSelector):
    now = 1000.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        ready = super().select(0)
        if ready or timeout == 0:
            return ready
        if timeout is None:
            return super().select(None)
        # Use select, because epoll waits for whole milliseconds.
        if select.select([self.fileno()], [], [], _IN_FLIGHT_S)[0]:
            return super().select(0)
        self.now += timeout
        return []


class VirtualLoop(asyncio.SelectorEventLoop):
    """An event loop whose `time` stands still while any callback is ready."""

    def __init__(self) -> None:
        self._own = _Selector()
        super().__init__(self._own)

    def time(self) -> float:
        return self._own.now

    async def getaddrinfo(self, host: Any, port: Any, **words: Any) -> Any:
        """Answer at once, because the virtual time would move on while a thread runs."""
        return socket.getaddrinfo(host, port, **words)

    async def shutdown_default_executor(self, *_: object) -> None:
        """Ignore the timeout that Python 3.12 added, which would expire at once in virtual time."""
        await super().shutdown_default_executor()


def run(work: Coroutine[object, object, None]) -> None:
    """Run a test on such an event loop. Code that waits for a thread must not wait for time too."""
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(work)

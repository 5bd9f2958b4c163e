"""Event loops on the virtual clock, so that the product's nodes run unchanged in a simulation."""

import asyncio
from collections.abc import Callable
from typing import Any

from tests.sim.network import Clock, Network


class SimulatedLoop(asyncio.AbstractEventLoop):
    """The event loop of one process, with its own clock."""

    def __init__(self, network: Network) -> None:
        self.clock = Clock(network)
        self.runs = True
        """False after the process was killed."""
        self.frozen_until = 0.0
        self._network = network

    def time(self) -> float:
        return self.clock.now()

    def get_debug(self) -> bool:
        return False

    def call_soon(self, what: Any, *arguments: Any, context: Any = None) -> asyncio.Handle:
        return self.call_later(0, what, *arguments, context=context)

    def call_later(self, s: float, what: Any, *arguments: Any, context: Any = None) -> Any:
        handle = asyncio.Handle(what, arguments, self, context)
        due = max(self.clock.real(self.time() + s), self._network.now) + 1e-6
        self._network.at(due, self._run, lambda: handle.cancelled() or what(*arguments))
        return handle

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self)

    def create_task(self, work: Any, **more: Any) -> asyncio.Task[Any]:
        task = asyncio.Task(work, loop=self, **more)
        task.add_done_callback(lambda done: done.cancelled() or done.result())
        return task

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Ignore unfinished tasks of a killed process. Errors end the simulation by themselves."""

    def _run(self, what: Callable[..., object], *arguments: Any) -> None:
        if self._network.now < self.frozen_until:
            self._network.at(self.frozen_until, self._run, what, *arguments)
        elif self.runs:
            asyncio._set_running_loop(self)
            try:
                what(*arguments)
            finally:
                asyncio._set_running_loop(None)

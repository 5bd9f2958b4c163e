"""Event loops on the virtual clock, so that the product's nodes run unchanged in a simulation."""

import asyncio
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster import election, node
from tests.sim.network import Clock, Network


def use_virtual_time(monkeypatch: pytest.MonkeyPatch, network: Network) -> None:
    """Replace the system's clocks and random numbers for nodes."""
    rng = network.dice
    clocks = SimpleNamespace(
        CLOCK_MONOTONIC=0,
        clock_gettime=lambda clock: asyncio.get_running_loop().time(),
        time=lambda: 1e9 + network.now,
    )
    secrets = SimpleNamespace(randbits=rng.getrandbits, token_bytes=rng.randbytes)
    monkeypatch.setattr(node, "time", clocks)
    monkeypatch.setattr(node, "secrets", secrets)
    monkeypatch.setattr(node, "random", SimpleNamespace(SystemRandom=lambda: rng))
    monkeypatch.setattr(election, "random", rng)


class SimulatedLoop(asyncio.AbstractEventLoop):
    """The event loop of one process, with its own clock and one socket for datagrams."""

    def __init__(self, network: Network, sockets: "dict[NodeAddress, SimulatedLoop]") -> None:
        self.clock = Clock(network)
        self.runs = True
        """False after the process was killed."""
        self._network, self._sockets = network, sockets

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

    async def create_datagram_endpoint(self, make: Any, address: Any, **more: Any) -> None:
        self._address, self._protocol = NodeAddress(*address), make()
        self._sockets[self._address] = self
        self._protocol.connection_made(SimpleNamespace(sendto=self._send, close=lambda: None))

    def _send(self, data: bytes, target: NodeAddress) -> None:
        if (other := self._sockets.get(target)) is not None:
            receive = other._protocol.datagram_received
            self._network.send(self._address, target, other._run, receive, data, self._address)

    def _run(self, what: Callable[..., object], *arguments: Any) -> None:
        if self.runs:
            asyncio._set_running_loop(self)
            try:
                what(*arguments)
            finally:
                asyncio._set_running_loop(None)

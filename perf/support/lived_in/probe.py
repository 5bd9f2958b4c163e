"""Acts on an instrumented lived-in server, and measures each action until the server is idle."""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from aiohttp import ClientTimeout

from perf.support.harness import BenchmarkError, Server
from tests.support.harness import Client, Gateway
from tests.support.lived_in.server import LivedInServer

TIMEOUT_S = 600.0
WINDOW_S, MAX_IDLE_CPU = 0.15, 0.07
"""The server is idle in a window if it uses less than this share of a core."""

READ_WINDOWS, WRITE_WINDOWS = 1, 5
"""The idle windows in a row that end an action. Only writes leave background work."""

NOTE_INTERVAL_S = 0.05


@dataclass
class Cost:
    """The figures of one action. `elapsed_s` ends with its response."""

    stall_ms: float
    late_ms: float
    cpu_ms: float
    elapsed_s: float
    slowest_write_s: float = 0.0


class Probe:
    """The clients of a server, and its instruments."""

    def __init__(self, process: Server, data: Path) -> None:
        self._process = process
        self._samples: list[dict[str, float]] = []
        self._slowest_write_s = 0.0
        self.server = LivedInServer(data, port=process.port)
        self.manifest = self.server.manifest
        self.clients = {name: self.server.client(name) for name in self.manifest.users}
        self.crowd = [
            Client(self.server, id, token, name=str(id))
            for id, token in self.manifest.tokens.items()
            if id not in self.manifest.users.values()
        ]

    async def close(self) -> None:
        """Close all connections."""
        for client in (*self.clients.values(), *self.crowd):
            await client.close()

    async def call(self, who: str, method: str, path: str, body: object = None) -> Any:
        """Send a request that must succeed, and return the reply."""
        timeout = ClientTimeout(TIMEOUT_S)
        response = await self.clients[who].call(method, path, json=body, timeout=timeout)
        if response.status >= 300:
            raise BenchmarkError(f"{method} {path}: {response.status} {response.body}")
        return response.body

    async def admin(self, operation: str, body: dict[str, Any] | None = None) -> Any:
        """Run an operator's command."""
        return await asyncio.to_thread(self.server.admin_call, operation, body)

    async def command(self, line: str = "") -> dict[str, float]:
        """Give a command of `server.py`, and keep the stalls for the current measurement."""
        assert self._process.child.stdin is not None
        self._process.child.stdin.write(f"{line}\n")
        figures = json.loads(await asyncio.to_thread(self._process.line, TIMEOUT_S))
        self._samples.append(figures)
        return figures

    async def measure(self, action: Callable[[], Awaitable[object]], windows: int) -> Cost:
        """Run an action, and wait for its background work.

        The stalls since the previous action count too, so that none is lost.
        """
        self._samples.clear()
        before = await self.command()
        self._slowest_write_s = 0.0
        started = time.monotonic()
        await action()
        elapsed_s = time.monotonic() - started
        cpu_ms = await self.settle(windows) - before["cpu_ms"]
        for gateway in self._gateways():
            if gateway.socket.closed:
                raise BenchmarkError(f"a session was closed with {gateway.socket.close_code}")
            gateway.forget_events()
        return Cost(
            stall_ms=max(sample["stall_ms"] for sample in self._samples),
            late_ms=max(sample["late_ms"] for sample in self._samples),
            cpu_ms=cpu_ms,
            elapsed_s=elapsed_s,
            slowest_write_s=self._slowest_write_s,
        )

    async def settle(self, windows: int = WRITE_WINDOWS) -> float:
        """Wait until the server is idle, and return its CPU time when it was last busy."""
        busy_ms = last_ms = (await self.command())["cpu_ms"]
        deadline, idle_windows = time.monotonic() + TIMEOUT_S, 0
        while idle_windows < windows:
            if time.monotonic() > deadline:
                raise BenchmarkError(f"the server is still busy after {TIMEOUT_S:.0f} s")
            await asyncio.sleep(WINDOW_S)
            cpu_ms = (await self.command())["cpu_ms"]
            idle_windows += 1
            if cpu_ms - last_ms > MAX_IDLE_CPU * WINDOW_S * 1000:
                busy_ms, idle_windows = cpu_ms, 0
            last_ms = cpu_ms
        return busy_ms

    async def write_during(self, action: Awaitable[object]) -> None:
        """Let somebody else save notes until an action and its background work have ended."""

        async def finish() -> None:
            await action
            await self.settle()

        path = f"/users/@me/notes/{self.manifest.users['owner']}"
        task = asyncio.create_task(finish())
        while not task.done():
            started = time.monotonic()
            await self.call("member", "PUT", path, {"note": str(started)})
            self._slowest_write_s = max(self._slowest_write_s, time.monotonic() - started)
            await asyncio.sleep(NOTE_INTERVAL_S)
        await task

    def _gateways(self) -> list[Gateway]:
        clients = (*self.clients.values(), *self.crowd)
        return [client.gateway for client in clients if client.gateway is not None]

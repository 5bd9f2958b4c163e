"""The callers. They run in a thread of their own, so that their CPU time can be left out."""

import asyncio
import json
import threading
import time
from collections.abc import Coroutine
from typing import Any, TypeVar

import aiohttp

from perf.support.harness import BenchmarkError

T = TypeVar("T")

TIMEOUT_S = 120


class ClientThread:
    """An event loop for the callers."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    async def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a caller's work there, and return its result."""
        limited = asyncio.wait_for(work, TIMEOUT_S)
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(limited, self._loop))

    def cpu_ns(self) -> int:
        assert self._thread.ident is not None
        return time.clock_gettime_ns(time.pthread_getcpuclockid(self._thread.ident))

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()


class Socket:
    """A gateway connection. It parses nothing, which would count toward the server's memory."""

    def __init__(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        self._socket = socket

    async def post(self, op: int, data: object) -> None:
        """Send a payload that has no answer."""
        await self._socket.send_str(json.dumps({"op": op, "d": data}, separators=(",", ":")))

    async def send(self, op: int, data: object, until: str) -> str:
        """Send a payload, and return the first message that contains `until`."""
        await self.post(op, data)
        async for message in self._socket:
            if isinstance(message.data, str) and until in message.data:
                return message.data
        raise BenchmarkError(f"the gateway closed with {self._socket.close_code}")

    async def drop(self) -> None:
        """Close the connection, but leave the session open for a resume."""
        await self._socket.close(code=4000)


class Browser:
    """Connections to one server. All methods run in the `ClientThread`."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._http: aiohttp.ClientSession | None = None

    def _session(self) -> aiohttp.ClientSession:
        if self._http is None:
            self._http = aiohttp.ClientSession(
                self._url, connector=aiohttp.TCPConnector(limit=0), auto_decompress=False
            )
        return self._http

    async def request(self, method: str, path: str, **options: Any) -> None:
        """Send a request that must succeed, and discard the response."""
        async with self._session().request(method, path, **options) as response:
            if response.status >= 300:
                body = await response.read()
                raise BenchmarkError(f"{method} {path:.200}: {response.status} {body[:400]!r}")
            async for _ in response.content.iter_any():
                pass

    async def connect(self, path: str) -> Socket:
        """Open a gateway connection."""
        return Socket(await self._session().ws_connect(path, max_msg_size=0))

    async def close(self) -> None:
        if self._http is not None:
            await self._http.close()

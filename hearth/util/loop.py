"""The event loop of the server's processes."""

import asyncio
from collections.abc import Coroutine
from typing import Any

import uvloop


class EventLoop(uvloop.Loop):
    """uvloop with a workaround in `create_connection`.

    If the peer resets a caller-supplied socket before the TLS handshake, uvloop 0.23 closes the
    descriptor but leaves its number in the socket object. The garbage collector later closes
    whatever has reused that number. Cluster connections and aiohttp's client both supply sockets.
    """

    async def create_connection(  # pyright: ignore[reportIncompatibleMethodOverride]
        self, *args: Any, **options: Any
    ) -> tuple[Any, Any]:
        """Open a connection. The transport takes sole ownership of `sock`'s descriptor."""
        try:
            return await super().create_connection(*args, **options)
        finally:
            if (sock := options.get("sock")) is not None:
                sock.detach()


def run_loop(main: Coroutine[Any, Any, None]) -> None:
    """Run `main` on a new loop."""
    with asyncio.Runner(loop_factory=EventLoop) as runner:
        runner.run(main)

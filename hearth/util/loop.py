"""The event loop of the server's processes."""

import asyncio
from collections.abc import Coroutine
from typing import Any

import uvloop


class EventLoop(uvloop.Loop):
    """uvloop, with a mended `create_connection`.

    If the other side resets a given socket before the TLS handshake, uvloop 0.23 closes its
    descriptor, but leaves the number in the socket object. The garbage collector later closes
    the file or connection that has this number by then. Links and aiohttp's client give sockets.
    """

    async def create_connection(  # pyright: ignore[reportIncompatibleMethodOverride]
        self, *args: Any, **options: Any
    ) -> tuple[Any, Any]:
        """Open a connection. Its transport alone closes the descriptor of a given `sock`."""
        try:
            return await super().create_connection(*args, **options)
        finally:
            if (sock := options.get("sock")) is not None:
                sock.detach()


def run_loop(main: Coroutine[Any, Any, None]) -> None:
    """Run `main` on a new loop."""
    with asyncio.Runner(loop_factory=EventLoop) as runner:
        runner.run(main)

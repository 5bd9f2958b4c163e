"""Plain HTTP listeners for ACME challenges, HTTPS redirects and the setup page."""

import asyncio
import logging
from contextlib import suppress

from hearth.net.listeners import Listener, bind_sockets
from hearth.net.rest.http_server import HttpServer
from hearth.runtime.periodic import run_periodically, supervise
from hearth.server.shutdown import wait_for_first_requests
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

CLOSE_TIMEOUT_S = 1.0
"""Time for requests in flight when the listeners close."""

RETRY_INTERVAL_S = 10.0
"""How often to try an address that could not be opened."""


class PlainHttpListeners:
    """Listeners for `http`, in addition to those of `http.listen`."""

    def __init__(self, http: HttpServer, tasks: BackgroundTasks) -> None:
        self._http, self._tasks = http, tasks
        self._sweeps: asyncio.Task[None] | None = None
        self._retries: list[asyncio.Task[None]] = []
        self.listeners: list[Listener] = []

    async def open(self, address: str) -> bool:
        """Listen on one more address. If that fails, log the reason and return False."""
        try:
            await self._listen(address)
        except OSError as error:
            logger.warning(
                "could not listen for plain HTTP address=%s reason=%s", address, error.strerror
            )
            return False
        return True

    async def open_when_free(self, address: str) -> None:
        """Listen on one more address. If that fails, keep trying in the background."""
        is_open = await self.open(address)

        async def retry() -> None:
            nonlocal is_open
            with suppress(OSError):
                await self._listen(address)
                is_open = True
                logger.info("listening for plain HTTP address=%s", address)

        if not is_open:
            retries = supervise(
                "plain-http",
                retry,
                RETRY_INTERVAL_S,
                delay_s=RETRY_INTERVAL_S,
                until=lambda: is_open,
            )
            self._retries.append(self._tasks.start(retries, name="plain-http"))

    async def _listen(self, address: str) -> None:
        opened = [Listener(self._http, listener, None) for listener in bind_sockets([address], [])]
        for listener in opened:
            await listener.open()
        self.listeners += opened
        if self._sweeps is None:
            self._sweeps = self._tasks.start(
                run_periodically("http-sweep", 1.0, self._http.sweep), name="plain"
            )

    async def close(self) -> None:
        """Close the ports and their connections."""
        for retries in self._retries:
            retries.cancel()
        closed, self.listeners = self.listeners, []
        for listener in closed:
            listener.close()
        if self._sweeps is not None:
            self._sweeps.cancel()
            await wait_for_first_requests(self._http, closed)
            self._http.pre_shutdown()
            await self._http.shutdown(CLOSE_TIMEOUT_S)

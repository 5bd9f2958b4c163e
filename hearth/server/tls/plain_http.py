"""Plain HTTP listeners for ACME challenges, HTTPS redirects and the setup page."""

import asyncio
import logging

from hearth.net.listeners import Listener, bind_sockets
from hearth.net.rest.http_server import HttpServer
from hearth.runtime.periodic import run_periodically
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

CLOSE_TIMEOUT_S = 1.0
"""Time for requests in flight when the listeners close."""


class PlainHttpListeners:
    """Listeners for `http`, in addition to those of `http.listen`."""

    def __init__(self, http: HttpServer, tasks: BackgroundTasks) -> None:
        self._http, self._tasks = http, tasks
        self._sweeps: asyncio.Task[None] | None = None
        self.listeners: list[Listener] = []

    async def open(self, address: str) -> bool:
        """Listen on one more address. If that fails, log the reason and return False."""
        try:
            opened = [
                Listener(self._http, listener, None) for listener in bind_sockets([address], [])
            ]
            for listener in opened:
                await listener.open()
        except OSError as error:
            logger.warning(
                "could not listen for plain HTTP address=%s reason=%s", address, error.strerror
            )
            return False
        self.listeners += opened
        if self._sweeps is None:
            self._sweeps = self._tasks.start(
                run_periodically("http-sweep", 1.0, self._http.sweep), name="plain"
            )
        return True

    async def close(self) -> None:
        """Close the ports and their connections."""
        for listener in self.listeners:
            listener.close()
        self.listeners = []
        if self._sweeps is not None:
            self._sweeps.cancel()
            self._http.pre_shutdown()
            await self._http.shutdown(CLOSE_TIMEOUT_S)

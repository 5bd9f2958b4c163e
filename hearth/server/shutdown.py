"""Graceful shutdown: signal handling and connection draining."""

import asyncio
import signal
from collections.abc import Sequence

from hearth.net.listeners import Listener
from hearth.net.rest.app import HttpApp
from hearth.net.rest.http_server import HttpServer
from hearth.server.upgrades import restart
from hearth.server.workers.supervisor import LEADER_SLOT, Worker

SIGTERM_GRACE_S = 2.0
"""Time after SIGTERM in which a worker learns that the whole server stops. Otherwise it ends alone,
and others take over its sessions.
"""

DRAIN_TIMEOUT_S = 8.0
"""Time for running requests to finish when the server stops, or once nobody accepts connections."""

WORKER_DRAIN_TIMEOUT_S = 30.0
"""Time for running requests to finish when a worker ends alone."""

IDLE_TIMEOUT_S = 5.0
"""A worker that ends alone closes connections that were unused for this time."""

LATE_IDLE_TIMEOUT_S = 3.0
"""The same for connections that came last. New ones may have to wait for another worker."""

FIRST_REQUEST_TIMEOUT_S = 0.5
"""Time for new connections to send their first request when the server stops."""


class StopSignal(asyncio.Event):
    """Set when this process must stop.

    The launcher sends SIGINT to all workers when the whole server stops, as a terminal does. After
    SIGHUP, this worker ends alone. SIGTERM can mean both, because some systems send it to all
    processes. The workers of a cluster end `worker_only`: those of other nodes continue.
    """

    def __init__(self, worker: Worker | None, *, worker_only: bool = False) -> None:
        super().__init__()
        self.server_stopping = asyncio.Event()
        """Set when the whole server stops."""
        self.should_reopen = False
        """Whether this process opens the server again after it has stopped."""
        self.is_replaced = worker_only
        """Whether another worker accepts the connections of this one."""
        self._slot = None if worker is None else worker.slot
        self._loop = asyncio.get_running_loop()
        self._loop.add_signal_handler(signal.SIGINT, self._stop_soon if worker_only else self._stop)
        self._loop.add_signal_handler(
            signal.SIGTERM, self._stop if worker is None else self._on_sigterm
        )
        restart.install_handlers(self, self._stop, is_worker=worker is not None)
        if worker is not None:
            self._loop.add_signal_handler(signal.SIGHUP, self._on_sighup)
            # The launcher blocks all signals, and the owner inherits that.
            signal.pthread_sigmask(signal.SIG_SETMASK, ())

    @property
    def is_worker_only(self) -> bool:
        """Whether the other workers continue."""
        return not self.server_stopping.is_set()

    def reopen(self) -> None:
        """Stop the server so that it can open again, unless a signal ends the process."""
        if not self.is_set():
            self._stop()
            self.should_reopen = True

    def _stop(self) -> None:
        restart.cancel()
        self.should_reopen = False
        self.server_stopping.set()
        self.set()

    def _stop_soon(self) -> None:
        self._loop.call_later(DRAIN_TIMEOUT_S, self.server_stopping.set)
        self.set()

    def _on_sighup(self) -> None:
        # The owner must end before its successor can start.
        self.is_replaced = self._slot != LEADER_SLOT
        self.set()

    def _on_sigterm(self) -> None:
        self._loop.call_later(SIGTERM_GRACE_S, self.set)


async def drain_requests(
    http: HttpServer, rest: HttpApp, listeners: Sequence[Listener], stop: StopSignal
) -> None:
    """Answer all requests that clients have sent, and accept no more connections.

    Each response tells its client to connect again. If only this worker ends, it takes the time to
    wait for the next request of each connection. HTTP/1.1 has no other way to end a connection
    without the risk that the client is just sending a request.
    """
    rest.draining = True
    if not stop.is_replaced:
        # Nobody else accepts connections on these sockets, so they stay open for now.
        await http.drain(IDLE_TIMEOUT_S, WORKER_DRAIN_TIMEOUT_S, stop.server_stopping)
    for listener in listeners:
        listener.close()
    await _wait_for_first_requests(http, listeners)
    if stop.is_replaced:
        await http.drain(IDLE_TIMEOUT_S, WORKER_DRAIN_TIMEOUT_S, stop.server_stopping)
    else:
        # Long requests had their time already, and new connections wait for the successor now.
        await http.drain(LATE_IDLE_TIMEOUT_S, DRAIN_TIMEOUT_S, stop.server_stopping)
    await http.drain(0.0, FIRST_REQUEST_TIMEOUT_S)
    rest.closing = True
    http.pre_shutdown()
    await http.shutdown(DRAIN_TIMEOUT_S / 4)


async def _wait_for_first_requests(http: HttpServer, listeners: Sequence[Listener]) -> None:
    """Let new connections send their request.

    If another process keeps the socket open during a restart, clients then notice nothing.
    """
    for listener in listeners:
        await listener.finish_handshakes(FIRST_REQUEST_TIMEOUT_S)
    # The event loop reports the last connection one step later, and its request after another one.
    quiet_polls = 0
    for _ in range(int(FIRST_REQUEST_TIMEOUT_S / 0.02)):
        await asyncio.sleep(0.02)
        quiet_polls = 0 if http.has_new_connections else quiet_polls + 1
        if quiet_polls == 2:
            break

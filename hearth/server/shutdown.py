"""Graceful shutdown: signal handling and connection draining."""

import asyncio
import signal
from collections.abc import Sequence

from hearth.net.gateway.connection import Gateway
from hearth.net.listeners import Listener
from hearth.net.rest.app import HttpApp
from hearth.net.rest.http_server import HttpServer
from hearth.server.upgrades import restart
from hearth.server.workers.supervisor import LEADER_SLOT, Worker
from hearth.util import kept_sockets, signals

SIGTERM_GRACE_S = 2.0
"""How long a worker waits after SIGTERM to learn whether the whole server is stopping.

If not, it exits alone, and other workers take over its sessions.
"""

DRAIN_TIMEOUT_S = 8.0
"""Time for requests in flight at a full shutdown, or once no process accepts connections."""

WORKER_DRAIN_TIMEOUT_S = 30.0
"""Time for requests in flight when only this worker exits."""

IDLE_TIMEOUT_S = 5.0
"""A retiring worker closes connections that have been idle for this long."""

LATE_IDLE_TIMEOUT_S = 3.0
"""Idle timeout after the listeners close. It is shorter, since new clients may be waiting."""

FIRST_REQUEST_TIMEOUT_S = 0.5
"""Time for new connections to send their first request when the server stops."""

QUICK_REQUEST_S = 0.5
"""A restart goes on serving until no request takes longer than this."""

DISMISSALS_PER_STEP = 64
"""Pages that a restart disconnects in one event loop iteration."""


class StopSignal(asyncio.Event):
    """Set when this process must stop.

    SIGINT, from the supervisor or a terminal, stops the whole server. SIGHUP stops only this
    worker. SIGTERM is ambiguous, because some init systems send it to every process. Cluster
    workers pass `worker_only`, because other nodes keep serving.
    """

    def __init__(self, worker: Worker | None, *, worker_only: bool = False) -> None:
        super().__init__()
        self.server_stopping = asyncio.Event()
        """Set when the whole server stops."""
        self.repeated = asyncio.Event()
        """Set when a second signal cancels a restart."""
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
        signals.release()

    @property
    def is_worker_only(self) -> bool:
        """Whether the other workers continue."""
        return not self.server_stopping.is_set()

    def reopen(self) -> None:
        """Stop the server in order to reopen it in this process. A stop signal overrides this."""
        if not self.is_set():
            self._stop()
            self.should_reopen = True

    def _stop(self) -> None:
        restart.cancel()
        if self.is_set():
            self.repeated.set()
        if self._slot is None:  # The supervisor limits the time of its children.
            restart.start_stop_timer()
        self.should_reopen = False
        self.server_stopping.set()
        self.set()

    def _stop_soon(self) -> None:
        self._loop.call_later(DRAIN_TIMEOUT_S, self.server_stopping.set)
        self.set()

    def _on_sighup(self) -> None:
        # The leader has no replacement yet: it must exit first.
        self.is_replaced = self._slot != LEADER_SLOT
        self.set()

    def _on_sigterm(self) -> None:
        self._loop.call_later(SIGTERM_GRACE_S, self.set)


async def drain_requests(
    http: HttpServer, rest: HttpApp, listeners: Sequence[Listener], stop: StopSignal
) -> None:
    """Finish the requests in flight, and stop accepting connections.

    Each response tells its client to reconnect. If only this worker exits, it waits for one more
    request on each connection. That is the only way to close an HTTP/1.1 connection without racing
    a request.
    """
    rest.draining = True
    rest.gateway.flush_presences()
    is_restart = kept_sockets.is_keeping()
    has_overdue_requests = is_restart and not await _outlast_slow_requests(http, stop)
    rest.gateway.note_callers()
    if is_restart:
        await _dismiss_pages(rest.gateway)
    elif not stop.is_replaced:
        # Nobody else accepts connections on these sockets, so they stay open for now.
        await http.drain(IDLE_TIMEOUT_S, WORKER_DRAIN_TIMEOUT_S, stop.server_stopping)
    for listener in listeners:
        listener.close()
    if is_restart:
        rest.gateway.request_reconnect()
    if is_restart or stop.is_replaced:  # Unlike the kernel's backlog, no successor inherits these.
        for listener in listeners:
            await listener.empty_queue(DRAIN_TIMEOUT_S)
    await wait_for_first_requests(http, listeners)
    if stop.is_replaced:
        await http.drain(IDLE_TIMEOUT_S, WORKER_DRAIN_TIMEOUT_S, stop.server_stopping)
    else:
        # Long requests had their time already, and new connections wait for the successor now.
        await http.drain(LATE_IDLE_TIMEOUT_S, DRAIN_TIMEOUT_S, stop.server_stopping)
    await http.drain(0.0, FIRST_REQUEST_TIMEOUT_S)
    rest.closing = True
    http.pre_shutdown()
    await http.shutdown(QUICK_REQUEST_S if has_overdue_requests else DRAIN_TIMEOUT_S / 4)


async def _outlast_slow_requests(http: HttpServer, stop: StopSignal) -> bool:
    """Serve everybody while uploads finish, so that the pause neither waits for nor cuts them.

    Return whether they did finish.
    """
    now = asyncio.get_running_loop().time
    deadline = now() + DRAIN_TIMEOUT_S
    while (started_at := now()) < deadline:
        await http.drain(QUICK_REQUEST_S, deadline - started_at, stop.repeated)
        if now() - started_at < QUICK_REQUEST_S:
            return now() < deadline
    return False


async def _dismiss_pages(gateway: Gateway) -> None:
    """Disconnect the pages that wait before they reconnect, while requests are still served.

    Hidden pages wait longest, and so go first. Bots and callers would be back at once.
    """
    gateway.closing = True
    hub, spread_ms = gateway.hub, gateway.spread_ms()
    callers = set(hub.voice.session_ids())
    pages = [
        connection
        for session_id, connection in gateway.by_session.items()
        if connection.wants_spread and session_id not in callers
    ]
    pages.sort(key=lambda page: page.session not in hub.focus.hidden)
    for count, page in enumerate(pages, 1):
        page.request_reconnect(spread_ms)
        if count % DISMISSALS_PER_STEP == 0:
            await asyncio.sleep(0)


async def wait_for_first_requests(http: HttpServer, listeners: Sequence[Listener]) -> None:
    """Let new connections send their request.

    If another process keeps the socket open during a restart, clients then notice nothing.
    """
    for listener in listeners:
        await listener.finish_handshakes(FIRST_REQUEST_TIMEOUT_S)
    # The last connection and its request each take one more loop iteration to show up.
    quiet_polls = 0
    for _ in range(int(FIRST_REQUEST_TIMEOUT_S / 0.005)):
        await asyncio.sleep(0.005)
        quiet_polls = 0 if http.has_new_connections else quiet_polls + 1
        if quiet_polls == 2:
            break

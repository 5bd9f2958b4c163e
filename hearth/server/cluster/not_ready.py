"""Responds with 503 while a node cannot serve yet, so proxies pick another one."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from functools import partial

import msgspec
from aiohttp import web

from hearth.config import Config
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.net.cluster.roles import unavailable_response
from hearth.net.rest.app import http_logger
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.rest.responses import JSON
from hearth.runtime.periodic import run_periodically
from hearth.server.http import MAX_REQUEST_LINE_BYTES, create_listeners, load_certificate
from hearth.server.workers.supervisor import Worker
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

LOG_AFTER_S = 5.0
"""A reason to wait is logged once it has lasted this long."""

LISTEN_DELAY_S = 10.0
"""How long ports stay closed during a normal startup.

Proxies retry on another node after a refused connection, but not after a 503.
"""


async def serve_unavailable_during(
    work: Awaitable[object],
    get_reason: Callable[[], str],
    config: Config,
    worker: Worker,
    listen_delay_s: float,
    on_waiting: Callable[[list[str]], None] = lambda addresses: None,
) -> None:
    """Wait for `work`. After `listen_delay_s`, start serving 503s and call `on_waiting`.

    `get_reason` says what the work is waiting for. `/readyz` shows that to anybody.
    """
    task = asyncio.ensure_future(work)
    reporter = asyncio.create_task(_log_reasons(get_reason))
    try:
        await asyncio.wait((task,), timeout=listen_delay_s)
        await (task if task.done() else _serve_until(task, get_reason, config, worker, on_waiting))
    finally:
        task.cancel()
        reporter.cancel()


async def _log_reasons(get_reason: Callable[[], str]) -> None:
    previous = get_reason()
    logged = ""

    def check() -> None:
        nonlocal previous, logged
        reason = get_reason()
        if reason == previous != logged:
            logger.warning("this node cannot serve yet reason=%s", reason)
            logged = reason
        previous = reason

    await run_periodically("wait-reason", LOG_AFTER_S, check)


async def _serve_until(
    work: Awaitable[object],
    get_reason: Callable[[], str],
    config: Config,
    worker: Worker,
    on_waiting: Callable[[list[str]], None],
) -> None:
    limits = config.http
    http = HttpServer(
        partial(_respond, get_reason),
        limiter=ConnectionLimiter(
            limits.connections_per_address, lambda address: False, worker.requests
        ),
        head_timeout_s=limits.head_timeout_s,
        body_rate_bytes=limits.body_rate_bytes,
        max_line_size=MAX_REQUEST_LINE_BYTES,
        logger=http_logger,
    )
    tasks = BackgroundTasks()
    # Closing a listener closes its socket, and the worker still needs the originals.
    duplicate = msgspec.structs.replace(worker, sockets=[socket.dup() for socket in worker.sockets])
    listeners = await create_listeners(config, http, load_certificate(config, tasks), duplicate)
    tasks.start(run_periodically("http-sweep", 1.0, http.sweep), name="slow")
    try:
        on_waiting([listener.url for listener in listeners])
        await work
    finally:
        for listener in listeners:
            listener.close()
        await tasks.close()
        http.pre_shutdown()
        await http.shutdown(0.0)


async def _respond(get_reason: Callable[[], str], request: web.BaseRequest) -> web.Response:
    if request.path != "/healthz":
        return unavailable_response(request, ApiError(SHUTTING_DOWN), get_reason())
    response = web.Response(body=b'{"status":"ok"}', headers={"Content-Type": JSON})
    response.force_close()
    return response

"""Responds with 503 while a node cannot serve yet, so proxies pick another one."""

import asyncio
from collections.abc import Awaitable, Callable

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

LISTEN_DELAY_S = 10.0
"""How long ports stay closed during a normal startup.

Proxies retry on another node after a refused connection, but not after a 503.
"""


async def serve_unavailable_during(
    work: Awaitable[object],
    config: Config,
    worker: Worker,
    listen_delay_s: float,
    on_waiting: Callable[[list[str]], None] = lambda addresses: None,
) -> None:
    """Wait for `work`. After `listen_delay_s`, start serving 503s and call `on_waiting`."""
    task = asyncio.ensure_future(work)
    try:
        await asyncio.wait((task,), timeout=listen_delay_s)
        await (task if task.done() else _serve_until(task, config, worker, on_waiting))
    finally:
        task.cancel()


async def _serve_until(
    work: Awaitable[object], config: Config, worker: Worker, on_waiting: Callable[[list[str]], None]
) -> None:
    limits = config.http
    http = HttpServer(
        _respond,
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


async def _respond(request: web.BaseRequest) -> web.Response:
    if request.path != "/healthz":
        return unavailable_response(request, ApiError(SHUTTING_DOWN))
    response = web.Response(body=b'{"status":"ok"}', headers={"Content-Type": JSON})
    response.force_close()
    return response

"""Answers on the ports of a node that cannot serve yet, so that proxies choose another one."""

import asyncio
from collections.abc import Awaitable, Callable

import msgspec
from aiohttp import web

from hearth.config import Config
from hearth.core.errors import SHUTTING_DOWN, Refused
from hearth.edge.tasks import Tasks
from hearth.net.cluster.roles import unavailable
from hearth.net.rest.replies import JSON
from hearth.net.rest.serve import http_logger
from hearth.net.rest.sockets import Counts, HttpServer
from hearth.server.crew import Worker
from hearth.server.jobs import every
from hearth.server.run import LINE_BYTES, certificate_of, listen

CLOSED_S = 10.0
"""Time for which the ports stay closed at a usual start. Proxies send a request to another node
after a refused connection, but not after a 503."""


async def answer_during(
    work: Awaitable[None],
    config: Config,
    worker: Worker,
    closed_s: float,
    waits: Callable[[list[str]], None] = lambda addresses: None,
) -> None:
    """Wait for `work`. If it takes more than `closed_s`, answer with 503, and call `waits`."""
    working = asyncio.ensure_future(work)
    try:
        await asyncio.wait((working,), timeout=closed_s)
        await (working if working.done() else _answer_until(working, config, worker, waits))
    finally:
        working.cancel()


async def _answer_until(
    work: Awaitable[None], config: Config, worker: Worker, waits: Callable[[list[str]], None]
) -> None:
    limits = config.http
    http = HttpServer(
        _answer,
        counts=Counts(limits.connections_per_address, lambda address: False, worker.requests),
        head_timeout_s=limits.head_timeout_s,
        body_rate_bytes=limits.body_rate_bytes,
        max_line_size=LINE_BYTES,
        logger=http_logger,
    )
    tasks = Tasks()
    # Closing a listener closes its socket, and this node still needs the worker's own ones.
    own = msgspec.structs.replace(worker, sockets=[each.dup() for each in worker.sockets])
    listeners = await listen(config, http, certificate_of(config, tasks), own)
    tasks.start(every(1.0, http.sweep), name="slow")
    try:
        waits([each.url for each in listeners])
        await work
    finally:
        for listener in listeners:
            listener.close()
        await tasks.close()
        http.pre_shutdown()
        await http.shutdown(0.0)


async def _answer(request: web.BaseRequest) -> web.Response:
    if request.path != "/healthz":
        return unavailable(request, Refused(SHUTTING_DOWN))
    response = web.Response(body=b'{"status":"ok"}', headers={"Content-Type": JSON})
    response.force_close()
    return response

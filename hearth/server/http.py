"""Builds the HTTP server and its listeners, for the leader and for workers alike."""

import logging
import resource
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from typing import TypeVar

from msgspec import Struct

from hearth.config import Config
from hearth.config.derived import get_shared_addresses
from hearth.core.operations import Principal
from hearth.net.gateway.connection import Gateway
from hearth.net.listeners import Listener, bind_sockets, inherited_sockets
from hearth.net.proxies import TrustedProxies, is_local
from hearth.net.rest.app import HttpApp, http_logger
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.rest.https_redirect import SharedPortApp
from hearth.net.tls.certificate import ServerCertificate
from hearth.net.tls.challenges import ChallengeResponder
from hearth.runtime.periodic import run_periodically
from hearth.runtime.runtime import Runtime
from hearth.server.jobs import (
    DAY_S,
)
from hearth.server.operator.proxy_alert import UntrustedProxyAlert
from hearth.server.operator.service_alerts import alert_reporter
from hearth.server.tls.https import create_trust_page
from hearth.server.workers.supervisor import Worker
from hearth.util.hosts import split_host_port
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

T = TypeVar("T")

MAX_REQUEST_LINE_BYTES = 16 << 10
"""A search query can have 1024 characters of up to 12 bytes each when percent-encoded."""


class ServerHooks(Struct, frozen=True):
    """Server-wide callbacks that the HTTP app needs in every process."""

    count_request: Callable[[Principal], None]
    """Counts a request against the caller's global rate limit."""
    unready_reason: Callable[[], Awaitable[str | None]]
    """Returns why the readiness check fails, or None."""
    render_metrics: Callable[[], Awaitable[str]]
    """Returns the metrics of all processes."""


def create_http_server(
    config: Config,
    runtime: Runtime,
    gateway: Gateway,
    metrics: Metrics,
    hooks: ServerHooks,
    worker: Worker | None,
) -> tuple[HttpApp, HttpServer]:
    """Create the HTTP app, and the server that feeds it requests."""
    http = config.http
    proxy_alert = UntrustedProxyAlert(alert_reporter(runtime, "proxy"))
    proxies = TrustedProxies(http.trusted_proxies, on_untrusted=proxy_alert.record)
    requests = None if worker is None else worker.requests
    sessions = None if worker is None else worker.sessions

    def unlimited(address: str) -> bool:
        return is_local(address) or proxies.trusts(address)

    rest = HttpApp(
        runtime,
        gateway,
        public_url=http.public_url,
        count=hooks.count_request,
        proxies=proxies,
        limiter=ConnectionLimiter(http.connections_per_address, unlimited, sessions),
        metrics=metrics,
        report=hooks.render_metrics,
        unready=hooks.unready_reason,
        # Loading the web client in a cluster's leader would slow down failover.
        has_clients=config.cluster.address is None or not runtime.is_leader,
        workers=1 if worker is None else worker.pool_size,
    )
    rest.trust = create_trust_page(config)
    shared_ports = {split_host_port(address)[1] for address in get_shared_addresses(config)}
    app = SharedPortApp(rest, ChallengeResponder(config.server.data)) if shared_ports else rest
    server = HttpServer(
        app.handle,
        limiter=ConnectionLimiter(http.connections_per_address, unlimited, requests),
        head_timeout_s=http.head_timeout_s,
        body_rate_bytes=http.body_rate_bytes,
        request_factory=rest.create_request,
        max_line_size=MAX_REQUEST_LINE_BYTES,
        logger=http_logger,
    )
    server.upgrade, server.shared_ports = app.upgrade, shared_ports
    return rest, server


def load_certificate(
    config: Config, tasks: BackgroundTasks, worker: Worker | None = None
) -> ServerCertificate | None:
    """Load the configured certificate and keep it current. Raises `CertificateError`."""
    if config.tls.certificate is None or config.tls.key is None:
        return None
    challenges = ChallengeResponder(config.server.data) if config.tls.names else None
    keys = None if worker is None else worker.ticket_keys
    certificate = ServerCertificate(config.tls.certificate, config.tls.key, challenges, keys)
    certificate.warn_if_expiring(datetime.now(UTC))
    tasks.start(
        run_periodically("certificate-reload", 1.0, certificate.refresh), name="certificate"
    )
    tasks.start(
        run_periodically(
            "certificate-end", DAY_S, lambda: certificate.warn_if_expiring(datetime.now(UTC))
        ),
        name="certificate-end",
    )
    return certificate


async def create_listeners(
    config: Config,
    http: HttpServer,
    tls: ServerCertificate | None,
    worker: Worker | None,
    *,
    accept: bool = True,
) -> list[Listener]:
    """Create the listeners. Without `accept`, connections wait in the backlog."""
    # Like systemd, the supervisor keeps the sockets open across restarts.
    passed = inherited_sockets() if worker is None else worker.sockets
    opened = bind_sockets(config.http.listen, passed) if worker is None else worker.sockets
    listeners = [Listener(http, sock, tls, owns_socket=sock not in passed) for sock in opened]
    for listener in listeners:
        if accept:
            await listener.open()
        else:
            listener.start_backlog()
    return listeners


def raise_open_file_limit() -> None:
    """Raise the soft limit on open files, often only 1,024, to the hard limit."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    except (OSError, ValueError) as error:
        logger.info("could not raise open file limit reason=%s", error)


def make_async(value: Callable[[], T]) -> Callable[[], Awaitable[T]]:
    """Wrap a synchronous function in a coroutine function."""

    async def result() -> T:
        return value()

    return result

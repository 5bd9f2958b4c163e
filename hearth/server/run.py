"""Starts the server, serves until the process is told to stop, and shuts down without loss."""

import asyncio
import logging
import os
import resource
import signal
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from datetime import UTC, datetime
from math import inf
from typing import TYPE_CHECKING, TypeVar

from msgspec import Struct

from hearth.actions.all import MODULES
from hearth.actions.messages.expressions.emojis import migrate_emoji_images
from hearth.actions.users.auth.registration import create_one_time_link
from hearth.actions.users.auth.sessions import flush_token_uses
from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.core.operations import Principal
from hearth.net.admin_server import AdminCallRunner, AdminServer
from hearth.net.gateway import saved_sessions
from hearth.net.gateway.connection import Gateway
from hearth.net.listeners import Listener, bind_sockets, inherited_sockets
from hearth.net.proxies import TrustedProxies, is_local
from hearth.net.rest.app import HttpApp, http_logger
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.tls.certificate import ServerCertificate
from hearth.net.tls.challenges import ChallengeResponder
from hearth.net.workers.voice_relay import VOICE_SOCKET
from hearth.runtime.bus import MemoryBus
from hearth.runtime.rate_limits import GlobalRateLimiter
from hearth.runtime.runtime import Runtime
from hearth.server.backups.schedule import start_backups
from hearth.server.bootstrap import open_runtime
from hearth.server.gifs import start_gifs
from hearth.server.interactions import configure_interactions
from hearth.server.jobs import DAY_S, run_periodically, start_consumers, start_jobs
from hearth.server.metrics import register_store_metrics, register_worker_metrics
from hearth.server.notifications.email import configure_email, start_email_jobs
from hearth.server.notifications.push import configure_push
from hearth.server.operator.maintenance import MaintenanceService
from hearth.server.operator.service_alerts import watch_services
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.previews import start_previews
from hearth.server.sso import create_sso_providers
from hearth.server.storage.cache import (
    check_cache,
    restore_sessions,
    save_sessions,
    start_counter_sync,
)
from hearth.server.storage.compaction import run_compaction_schedule
from hearth.server.storage.files import start_file_transfer
from hearth.server.storage.retry import LEADER_TIMEOUT_S, enter_with_retry
from hearth.server.tls.https import HttpsManager, create_trust_page
from hearth.server.upgrades import restart
from hearth.server.voice import start_voice, start_voice_placement
from hearth.server.workers.media_handover import MEDIA_SOCKET, accept_streams
from hearth.server.workers.supervisor import LEADER_SLOT, Worker
from hearth.store.messages.log import LmdbLog
from hearth.store.network_share import detect_network_share
from hearth.store.sql.migrate import load_migrations
from hearth.store.transfer.file_state import DISK
from hearth.util.loop import run_loop
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

if TYPE_CHECKING:
    from hearth.net.workers.leader import Leader
    from hearth.server.cluster.agent import NodeAgent
    from hearth.server.tls.setup_page import SetupPage

T = TypeVar("T")

logger = logging.getLogger(__name__)

LEADER_SOCKET = "workers.sock"
"""Name of the socket in the data directory where other workers reach the owner."""

MAX_REQUEST_LINE_BYTES = 16 << 10
"""Maximum length of a request's first line. A search can have 1024 characters of 12 bytes."""

FIRST_REQUEST_TIMEOUT_S = 0.5
"""Time for new connections to send their first request when the server stops."""

SIGTERM_GRACE_S = 2.0
"""Time after SIGTERM in which a worker learns that the whole server stops. Otherwise it ends alone,
and others take over its sessions.
"""

IDLE_TIMEOUT_S = 5.0
"""A worker that ends alone closes connections that were unused for this time."""

LATE_IDLE_TIMEOUT_S = 3.0
"""The same for connections that came last. New ones may have to wait for another worker."""

WORKER_DRAIN_TIMEOUT_S = 30.0
"""Time for running requests to finish when a worker ends alone."""

DRAIN_TIMEOUT_S = 8.0
"""Time for running requests to finish when the server stops, or once nobody accepts connections."""

COMMIT_TIMEOUT_S = 2.0
"""Time for running commits when the server stops. A hung database must not delay other workers."""


async def serve(
    config: Config,
    ready: Callable[[str], None],
    claim: Callable[[str], None] = lambda link: None,
    worker: Worker | None = None,
    *,
    agent: "NodeAgent | None" = None,
    stop: "StopSignal | None" = None,
    setup: "SetupPage | None" = None,
) -> None:
    """Serve until SIGTERM or SIGINT.

    `ready` is called with each address once it accepts connections. `claim` is called with a claim
    link if nobody can log in yet. If this is the owner among several workers, it is `worker`. In a
    cluster, `agent` is this node, which owns the server, and `stop` exists already. A new
    server can have a `setup` page.
    """
    stop = stop or StopSignal(worker)
    metrics = Metrics()
    raise_open_file_limit()
    if (share := detect_network_share(config.server.data)) is not None:
        logger.warning(
            "data directory is on a network share, where data can be lost; move it to a local disk"
            " type=%s path=%s",
            share,
            config.server.data,
        )
    bus, make_leader = _create_bus(worker, agent)
    async with AsyncExitStack() as stack:
        limit_s = inf if agent is None else LEADER_TIMEOUT_S
        runtime = await enter_with_retry(
            stack, lambda: open_runtime(config, metrics, bus=bus, agent=agent), stop, limit_s
        )
        if runtime is None:
            return
        live = get_live_settings(runtime)
        config, data = live.config, config.server.data
        if agent is not None:
            await agent.share_identity()
            # Another node may have served since they were saved.
            for path in saved_sessions.paths(data):
                path.unlink()
        if agent is None and not (
            worker and worker.running_peers
        ):  # Only at the start of a server.
            await check_cache(config)
        valkey = start_counter_sync(config, runtime, metrics)
        configure_email(config, runtime)
        runtime.auth.sso_providers.update(create_sso_providers(config, runtime.clock))
        gateway = Gateway(runtime, scale=config.limits.scale)
        live.hooks.append(lambda before, now: gateway.rescale(now.limits.scale))
        count, unready_reason = GlobalRateLimiter(runtime).count, get_readiness_check(runtime)
        leader = None
        if worker is not None and make_leader is not None:
            leader = make_leader(
                runtime,
                gateway,
                data / LEADER_SOCKET,
                migrations=len(load_migrations()),
                count=count,
                metrics=metrics.render,
                unready=unready_reason,
            )
            await leader.open(worker.running_peers if agent is None else 0)
        # Other workers have saved sessions too if the whole server stopped.
        await restore_sessions(config, gateway, None if leader is None else leader.find_session)
        if agent is not None:
            start_voice_placement(config, runtime, agent.name)
            await agent.saved_sessions.restore(gateway)  # Before jobs, whose events they need.
        await migrate_emoji_images(runtime)
        hooks = ServerHooks(
            count,
            make_async(unready_reason),
            make_async(metrics.render) if leader is None else leader.collect_metrics,
        )
        rest, http = create_http_server(config, runtime, gateway, metrics, hooks, worker)
        rest.setup = None if setup is None else setup.handle
        register_worker_metrics(metrics, runtime, gateway, http, worker)
        register_store_metrics(metrics, runtime, rest)
        push_sender = configure_push(config, runtime)
        maintenance = runtime.operator.machine = MaintenanceService(
            live, runtime, hooks.render_metrics
        )
        operate = AdminCallRunner(runtime)
        admin = AdminServer(operate, data / "admin.sock")
        if agent is None:
            await admin.open()
        else:
            agent.admin.local_handler = operate
        consumers = start_consumers(runtime)
        assert runtime.messages.compactor is not None
        compacting = run_compaction_schedule(config, runtime.messages.compactor.run)
        consumers.append(runtime.tasks.start(compacting, name="compaction"))
        watching = watch_services(runtime, valkey, has_bucket=config.storage.files != DISK)
        consumers.append(runtime.tasks.start(watching, name="services"))
        start_jobs(
            runtime, gateway, http, gateway.is_in_use if leader is None else leader.is_in_use
        )
        start_email_jobs(live, runtime)
        start_file_transfer(config, runtime)  # Before backups, which wait for it.
        start_backups(live, runtime, metrics)
        start_previews(live, runtime)
        start_gifs(runtime)
        configure_interactions(config, runtime, stack)
        certificate = load_certificate(config, runtime.tasks)
        # An owner leaves clients to the other workers. Before they start, it shows the setup page,
        # and answers the authority that tests the server for its first certificate.
        is_alone = worker is None or setup is not None
        is_tested = worker is not None and not worker.running_peers and bool(config.tls.names)
        listeners = await create_listeners(config, http, certificate, worker, accept=is_alone)
        for listener in listeners if is_tested and not is_alone else ():
            if listener.certificate is not None:
                await listener.open()
        runtime.settings.origin = config.http.public_url or (agent or listeners[0]).url
        https = HttpsManager(config, rest, http, agent and agent.tls)
        stack.push_async_callback(https.close)
        # The owner of a cluster has no listeners, and Unix sockets have no TLS.
        is_used = agent is not None or any(listener.certificate for listener in listeners)
        await https.open(certificate if is_used else None)
        maintenance.https = https
        if (renewer := https.renewer) is not None:
            live.hooks.append(lambda before, now: renewer.reconfigure(now))
        addresses = [listener.address for listener in listeners if listener.address]
        runtime.settings.listening = [listener.url for listener in listeners]
        voice = None
        if agent is None:
            voice = start_voice(config, runtime, gateway, rest, http, metrics, addresses)
        if leader is not None:
            if rest.voice is not None:
                await leader.accept_voice(data / VOICE_SOCKET, rest.voice)
                runtime.tasks.start(accept_streams(data / MEDIA_SOCKET, http), name="streams")
            leader.start_serving()
        if setup is not None:
            await setup.open(rest, https, listeners, stop.reopen)
        await https.wait_for_certificate(stop)
        link = await _create_first_claim_link(runtime)
        if link is not None:
            claim(link)
        for listener in listeners:
            ready(listener.url)
        if worker is not None and setup is None:  # Other workers wait for the end of the setup.
            for listener in listeners:
                listener.close()
            listeners, rest.draining = [], True
            gateway.stop_accepting()
            worker.close_sockets()
            worker.signal_ready()
        logger.info(
            "ready listeners=%d subjects=%d pid=%d", len(listeners), len(MODULES), os.getpid()
        )

        await stop.wait()
        if agent is not None:
            await flush_token_uses(runtime)  # If all nodes stop, the lease can end first.
            await agent.retire(entire_node=not stop.is_worker_only)
        if leader is not None and not stop.is_worker_only:
            leader.stop()
        logger.info("draining connections=%d", len(gateway.connections))
        await drain_requests(http, rest, listeners, stop)
        if leader is not None:
            if not stop.is_worker_only:
                leader.stop()
            await leader.drain()
        if agent is None:
            await admin.close()
        else:
            agent.admin.local_handler = None
        if voice is not None:
            await voice.close()
        await gateway.close()
        # Consumers read the message log. They continue at the next start where they stop now.
        for consumer in consumers:
            consumer.cancel()
        await asyncio.wait(consumers)
        await push_sender.close()
        await maintenance.close()
        if runtime.backups.schedule is not None:
            await runtime.backups.schedule.close()
        if runtime.backups.creator is not None:
            await runtime.backups.creator.close()
        await operate.close()
        # Closing the log delivers the last events, which belong to the sessions that are saved.
        await runtime.log.close()
        await runtime.end_commits(COMMIT_TIMEOUT_S)
        if leader is not None:
            await leader.close()
        if agent is None:
            await save_sessions(config, gateway, 0)
        else:
            await agent.saved_sessions.save(gateway)


def _create_bus(
    worker: Worker | None, agent: "NodeAgent | None"
) -> "tuple[MemoryBus, Callable[..., Leader] | None]":
    """Return the bus of this process, and the maker of its side for other workers."""
    if worker is None:
        return MemoryBus(), None
    if agent is not None:
        return agent.create_feed(), agent.create_leader
    from hearth.net.workers.leader import Leader, LeaderBus

    return LeaderBus(), Leader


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


def run(main: Callable[[], Awaitable[None]]) -> None:
    """Run `main` on uvloop."""
    run_loop(_await(main))


async def _await(main: Callable[[], Awaitable[None]]) -> None:
    await main()


def raise_open_file_limit() -> None:
    """Raise the limit of open sockets to what the system allows. Shells often set it to 1,024."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    except (OSError, ValueError) as error:
        logger.info("open files not raised reason=%s", error)


async def _create_first_claim_link(runtime: Runtime) -> str | None:
    """Return a new claim link if nobody can log in and no earlier link is still valid."""
    if await runtime.metadata.has_accounts():
        return None
    known = await runtime.metadata.one_time_links("claim")
    if any(link.expires_at_ms > runtime.wall_ms() for link in known):
        return None
    try:
        return await create_one_time_link(runtime, "claim")
    except ApiError:
        return None  # The disk is full. The server starts nevertheless, and reports this itself.


class ServerHooks(Struct, frozen=True):
    """Facts about the whole server, which every worker can tell."""

    count_request: Callable[[Principal], None]
    """Counts the request of a user against the limit over all operations."""
    unready_reason: Callable[[], Awaitable[str | None]]
    """Returns why the server should get no requests now."""
    render_metrics: Callable[[], Awaitable[str]]
    """Returns the metrics."""


def make_async(value: Callable[[], T]) -> Callable[[], Awaitable[T]]:
    """Return a coroutine function for a function that need not wait."""

    async def result() -> T:
        return value()

    return result


def get_readiness_check(runtime: Runtime) -> Callable[[], str | None]:
    """Return the function that tells why the message log takes no messages now."""
    log = runtime.log
    return log.rejection_reason if isinstance(log, LmdbLog) else lambda: None


def create_http_server(
    config: Config,
    runtime: Runtime,
    gateway: Gateway,
    metrics: Metrics,
    hooks: ServerHooks,
    worker: Worker | None,
) -> tuple[HttpApp, HttpServer]:
    """Return the HTTP API, and the server that gives it requests."""
    http = config.http
    proxies = TrustedProxies(http.trusted_proxies)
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
        metrics_token=config.metrics.token,
        # Reading the web client would delay each takeover in a cluster.
        has_clients=config.cluster.address is None or not runtime.is_leader,
    )
    rest.trust = create_trust_page(config)
    server = HttpServer(
        rest.handle,
        limiter=ConnectionLimiter(http.connections_per_address, unlimited, requests),
        head_timeout_s=http.head_timeout_s,
        body_rate_bytes=http.body_rate_bytes,
        request_factory=rest.create_request,
        max_line_size=MAX_REQUEST_LINE_BYTES,
        logger=http_logger,
    )
    server.upgrade, server.fast_path = rest.upgrade, rest.try_fast_path
    return rest, server


def load_certificate(config: Config, tasks: BackgroundTasks) -> ServerCertificate | None:
    """Return the certificate of the settings, which `tasks` keep current. Raises BadCertificate."""
    if config.tls.certificate is None or config.tls.key is None:
        return None
    challenges = ChallengeResponder(config.server.data) if config.tls.names else None
    certificate = ServerCertificate(config.tls.certificate, config.tls.key, challenges)
    certificate.warn_if_expiring(datetime.now(UTC))
    tasks.start(run_periodically(1.0, certificate.refresh), name="certificate")
    tasks.start(
        run_periodically(DAY_S, lambda: certificate.warn_if_expiring(datetime.now(UTC))),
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
    """Accept connections, with TLS if there is a certificate. Without `accept`, they only wait."""
    # The launcher of several workers keeps their sockets open, as systemd does.
    passed = inherited_sockets() if worker is None else worker.sockets
    opened = bind_sockets(config.http.listen, passed) if worker is None else worker.sockets
    listeners = [Listener(http, sock, tls, owns_socket=sock not in passed) for sock in opened]
    for listener in listeners:
        if accept:
            await listener.open()
        else:
            listener.start_backlog()
    return listeners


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

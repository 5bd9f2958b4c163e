"""The lifecycle of the leader: the one process that writes to the stores.

`serve` opens the runtime (see `bootstrap`), starts the services on top of it, waits for a stop
signal and shuts down without losing acknowledged writes or gateway sessions. It runs in one of
three modes:

- Single process: the leader serves clients itself.
- Several workers: the workers serve clients, and reach the leader through a Unix socket.
- Cluster: the leader runs on the elected node, and has no client listeners.
"""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.actions.all import MODULES
from hearth.actions.messages.expressions.emojis import migrate_emoji_images
from hearth.actions.users.auth.registration import create_one_time_link
from hearth.actions.users.auth.sessions import flush_token_uses
from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.net.admin_server import AdminCallRunner, AdminServer
from hearth.net.gateway import saved_sessions
from hearth.net.gateway.connection import Gateway
from hearth.net.tls.certificate import ServerCertificate
from hearth.net.workers.voice_relay import VOICE_SOCKET
from hearth.runtime.bus import MemoryBus
from hearth.runtime.rate_limits import GlobalRateLimiter
from hearth.runtime.runtime import Runtime
from hearth.server.backups.schedule import start_backups
from hearth.server.bootstrap import open_runtime
from hearth.server.gifs import start_gifs
from hearth.server.http import (
    ServerHooks,
    create_http_server,
    create_listeners,
    load_certificate,
    make_async,
    raise_open_file_limit,
)
from hearth.server.interactions import configure_interactions
from hearth.server.jobs import (
    start_consumers,
    start_file_transfer,
    start_jobs,
)
from hearth.server.metrics import register_store_metrics, register_worker_metrics
from hearth.server.notifications.email import configure_email, start_email_jobs
from hearth.server.notifications.push import configure_push
from hearth.server.operator.maintenance import MaintenanceService
from hearth.server.operator.service_alerts import watch_services
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.previews import start_previews
from hearth.server.shutdown import (
    StopSignal,
    drain_requests,
)
from hearth.server.sso import create_sso_providers
from hearth.server.storage.cache import (
    check_cache,
    restore_sessions,
    save_sessions,
    start_counter_sync,
)
from hearth.server.storage.compaction import run_compaction_schedule
from hearth.server.storage.retry import LEADER_TIMEOUT_S, enter_with_retry
from hearth.server.tls.https import HttpsManager
from hearth.server.voice import start_voice, start_voice_placement
from hearth.server.workers.media_handover import MEDIA_SOCKET, accept_streams
from hearth.server.workers.supervisor import LEADER_SLOT, Worker
from hearth.store.messages.log import LmdbLog
from hearth.store.network_share import detect_network_share
from hearth.store.sql.migrate import load_migrations
from hearth.store.transfer.file_state import DISK
from hearth.util.loop import run_loop
from hearth.util.metrics import Metrics

if TYPE_CHECKING:
    from hearth.net.workers.leader import Leader
    from hearth.server.cluster.agent import NodeAgent
    from hearth.server.tls.setup_page import SetupPage


logger = logging.getLogger(__name__)

LEADER_SOCKET = "workers.sock"
"""The Unix socket in the data directory through which workers reach the leader."""

COMMIT_TIMEOUT_S = 2.0
"""How long shutdown waits for pending commits, so that a hung database cannot stall workers."""


def run(main: Callable[[], Awaitable[None]]) -> None:
    """Run `main` to completion on a new uvloop event loop."""

    async def call_in_loop() -> None:
        await main()

    run_loop(call_in_loop())


async def serve(
    config: Config,
    on_ready: Callable[[str], None],
    on_claim_link: Callable[[str], None] = lambda link: None,
    worker: Worker | None = None,
    *,
    agent: "NodeAgent | None" = None,
    stop: StopSignal | None = None,
    setup: "SetupPage | None" = None,
) -> None:
    """Run the leader until SIGTERM or SIGINT.

    `on_ready` receives the URL of each listener once the server is up. If there are no accounts,
    `on_claim_link` receives a link that creates the first one. Pass `worker` under a supervisor,
    `agent` in a cluster, and `setup` to offer the first-run setup page.
    """
    stop = stop or StopSignal(worker)
    metrics = Metrics()
    raise_open_file_limit()
    _warn_if_network_share(config.server.data)
    bus = _create_bus(worker, agent)
    # A cluster node gives up on unreachable storage, because another node may still reach it.
    timeout_s = inf if agent is None else LEADER_TIMEOUT_S
    async with AsyncExitStack() as stack:
        runtime = await enter_with_retry(
            stack, lambda: open_runtime(config, metrics, bus=bus, agent=agent), stop, timeout_s
        )
        if runtime is None:  # Stopped while waiting for storage.
            return
        services = _LeaderServices(runtime, metrics, stop, worker, agent, setup)
        await services.start(stack)
        await services.announce(on_ready, on_claim_link)
        await stop.wait()
        await services.shut_down()


class _LeaderServices:
    """Everything that runs on top of the runtime.

    Order matters in `start` and `shut_down`: each startup step uses what earlier steps created.
    """

    def __init__(
        self,
        runtime: Runtime,
        metrics: Metrics,
        stop: StopSignal,
        worker: Worker | None,
        agent: "NodeAgent | None",
        setup: "SetupPage | None",
    ) -> None:
        self._runtime = runtime
        self._metrics = metrics
        self._stop = stop
        self._worker = worker
        self._agent = agent
        self._setup = setup
        self._settings = get_live_settings(runtime)
        self._config = self._settings.config  # Includes the values saved in the console.
        self._data_dir = self._config.server.data
        self._has_running_workers = worker is not None and worker.running_peers > 0

    async def start(self, stack: AsyncExitStack) -> None:
        """Start all services. `stack` releases those that `shut_down` does not."""
        await self._connect_external_services()
        await self._start_gateway()
        await self._restore_sessions()  # Before the jobs, whose events the sessions must receive.
        await migrate_emoji_images(self._runtime)
        self._create_http_server()
        self._push_sender = configure_push(self._config, self._runtime)
        await self._start_admin()
        self._start_consumers()
        self._start_jobs()
        configure_interactions(self._config, self._runtime, stack)
        certificate = load_certificate(self._config, self._runtime.tasks)
        await self._open_listeners(certificate)
        await self._start_https(certificate, stack)
        await self._start_voice()
        if self._leader is not None:
            self._leader.start_serving()
        if self._setup is not None:
            await self._setup.open(self._app, self._https, self._listeners, self._stop.reopen)
        await self._https.wait_for_certificate(self._stop)

    async def announce(
        self, on_ready: Callable[[str], None], on_claim_link: Callable[[str], None]
    ) -> None:
        """Report that the server is up, and let the supervisor start the workers."""
        link = await _create_first_claim_link(self._runtime)
        if link is not None:
            on_claim_link(link)
        for listener in self._listeners:
            on_ready(listener.url)
        # During setup, the workers wait until the setup page closes.
        if self._worker is not None and self._setup is None:
            self._hand_over_listeners(self._worker)
        logger.info(
            "ready listeners=%d subjects=%d pid=%d", len(self._listeners), len(MODULES), os.getpid()
        )

    async def shut_down(self) -> None:
        """Stop accepting work, finish what is in flight, and save the gateway sessions."""
        if self._agent is not None:
            # If all nodes stop at once, the lease can expire before the runtime's final flush.
            await flush_token_uses(self._runtime)
            await self._agent.retire(entire_node=not self._stop.is_worker_only)
        await self._drain_requests()
        await self._disconnect_clients()
        await self._stop_background_work()
        # Closing the log publishes the last events, which the saved sessions must include.
        await self._runtime.log.close()
        await self._runtime.end_commits(COMMIT_TIMEOUT_S)
        if self._leader is not None:
            await self._leader.close()
        if self._agent is None:
            await save_sessions(self._config, self._gateway, LEADER_SLOT)
        else:
            await self._agent.saved_sessions.save(self._gateway)

    # Startup steps

    async def _connect_external_services(self) -> None:
        config, runtime = self._config, self._runtime
        if self._agent is not None:
            await self._agent.share_identity()
            # Sessions on the local disk are stale if another node has been the leader since.
            for path in saved_sessions.paths(self._data_dir):
                path.unlink()
        elif not self._has_running_workers:
            # A broken cache may fail a cold start, but must not take down a running server.
            await check_cache(config)
        self._cache_health = start_counter_sync(config, runtime, self._metrics)
        configure_email(config, runtime)
        runtime.auth.sso_providers.update(create_sso_providers(config, runtime.clock))

    async def _start_gateway(self) -> None:
        self._gateway = Gateway(self._runtime, scale=self._config.limits.scale)
        self._settings.hooks.append(lambda before, after: self._gateway.rescale(after.limits.scale))
        self._rate_limiter = GlobalRateLimiter(self._runtime)
        self._leader = None if self._worker is None else await self._open_rpc(self._worker)

    async def _open_rpc(self, worker: Worker) -> "Leader":
        """Open the endpoint to which workers connect."""
        from hearth.net.workers.leader import Leader  # A single process never loads this module.

        create_leader: Callable[..., Leader] = (
            Leader if self._agent is None else self._agent.create_leader
        )
        leader = create_leader(
            self._runtime,
            self._gateway,
            self._data_dir / LEADER_SOCKET,
            migrations=len(load_migrations()),
            count=self._rate_limiter.count,
            metrics=self._metrics.render,
            unready=self._unready_reason,
        )
        await leader.open(worker.running_peers if self._agent is None else 0)
        return leader

    def _unready_reason(self) -> str | None:
        log = self._runtime.log
        return log.rejection_reason() if isinstance(log, LmdbLog) else None

    async def _restore_sessions(self) -> None:
        """Restore saved sessions. After a full shutdown, they include those of the workers."""
        find_session = None if self._leader is None else self._leader.find_session
        await restore_sessions(self._config, self._gateway, find_session)
        if self._agent is not None:
            start_voice_placement(self._config, self._runtime, self._agent.name)
            await self._agent.saved_sessions.restore(self._gateway)

    def _create_http_server(self) -> None:
        runtime, metrics = self._runtime, self._metrics
        hooks = ServerHooks(
            self._rate_limiter.count, make_async(self._unready_reason), self._render_metrics
        )
        self._app, self._http = create_http_server(
            self._config, runtime, self._gateway, metrics, hooks, self._worker
        )
        self._app.setup = None if self._setup is None else self._setup.handle
        register_worker_metrics(metrics, runtime, self._gateway, self._http, self._worker)
        register_store_metrics(metrics, runtime, self._app)

    async def _render_metrics(self) -> str:
        if self._leader is None:
            return self._metrics.render()
        return await self._leader.collect_metrics()

    async def _start_admin(self) -> None:
        """Start the back ends of the console and of `hearth admin`."""
        self._maintenance = MaintenanceService(self._settings, self._runtime, self._render_metrics)
        self._runtime.operator.machine = self._maintenance
        self._admin_calls = AdminCallRunner(self._runtime)
        self._admin_server = AdminServer(self._admin_calls, self._data_dir / "admin.sock")
        if self._agent is None:
            await self._admin_server.open()
        else:  # The node agent already listens on the admin socket.
            self._agent.admin.local_handler = self._admin_calls

    def _start_consumers(self) -> None:
        """Start the tasks that use the message log, and so must stop before it closes."""
        config, runtime = self._config, self._runtime
        assert runtime.messages.compactor is not None
        compaction = run_compaction_schedule(config, runtime.messages.compactor.run)
        has_bucket = config.storage.files != DISK
        health_checks = watch_services(runtime, self._cache_health, has_bucket=has_bucket)
        self._consumers = [
            *start_consumers(runtime),
            runtime.tasks.start(compaction, name="compaction"),
            runtime.tasks.start(health_checks, name="services"),
        ]

    def _start_jobs(self) -> None:
        runtime, settings = self._runtime, self._settings
        is_in_use = self._gateway.is_in_use if self._leader is None else self._leader.is_in_use
        start_jobs(runtime, self._gateway, self._http, is_in_use)
        start_email_jobs(settings, runtime)
        start_file_transfer(self._config, runtime)  # Before backups, which wait for it.
        start_backups(settings, runtime, self._metrics)
        start_previews(settings, runtime)
        start_gifs(runtime)

    async def _open_listeners(self, certificate: ServerCertificate | None) -> None:
        serves_clients = self._worker is None or self._setup is not None
        self._listeners = await create_listeners(
            self._config, self._http, certificate, self._worker, accept=serves_clients
        )
        if not serves_clients and not self._has_running_workers and self._config.tls.names:
            # No worker is up yet to answer the ACME challenge for the first certificate.
            for listener in self._listeners:
                if listener.certificate is not None:
                    await listener.open()
        settings = self._runtime.settings
        settings.origin = self._config.http.public_url or (self._agent or self._listeners[0]).url
        settings.listening = [listener.url for listener in self._listeners]

    async def _start_https(
        self, certificate: ServerCertificate | None, stack: AsyncExitStack
    ) -> None:
        node_tls = None if self._agent is None else self._agent.tls
        self._https = HttpsManager(self._config, self._app, self._http, node_tls)
        stack.push_async_callback(self._https.close)
        # Unix sockets need no certificate. A cluster leader manages one despite having no listener.
        has_tls_listener = any(listener.certificate for listener in self._listeners)
        await self._https.open(certificate if has_tls_listener or self._agent is not None else None)
        self._maintenance.https = self._https
        renewer = self._https.renewer
        if renewer is not None:
            self._settings.hooks.append(lambda before, after: renewer.reconfigure(after))

    async def _start_voice(self) -> None:
        runtime, app, http = self._runtime, self._app, self._http
        self._voice = None
        if self._agent is None:  # In a cluster, the voice nodes host the rooms.
            addresses = [listener.address for listener in self._listeners if listener.address]
            self._voice = start_voice(
                self._config, runtime, self._gateway, app, http, self._metrics, addresses
            )
        if self._leader is not None and app.voice is not None:
            await self._leader.accept_voice(self._data_dir / VOICE_SOCKET, app.voice)
            runtime.tasks.start(accept_streams(self._data_dir / MEDIA_SOCKET, http), name="streams")

    def _hand_over_listeners(self, worker: Worker) -> None:
        """Leave all client traffic to the workers."""
        for listener in self._listeners:
            listener.close()
        self._listeners = []
        self._app.draining = True
        self._gateway.stop_accepting()
        worker.close_sockets()
        worker.signal_ready()

    # Shutdown steps

    async def _drain_requests(self) -> None:
        if self._leader is not None and not self._stop.is_worker_only:
            self._leader.stop()
        logger.info("draining connections=%d", len(self._gateway.connections))
        await drain_requests(self._http, self._app, self._listeners, self._stop)
        if self._leader is not None:
            # A restart of this process can turn into a full shutdown during the drain.
            if not self._stop.is_worker_only:
                self._leader.stop()
            await self._leader.drain()

    async def _disconnect_clients(self) -> None:
        if self._agent is None:
            await self._admin_server.close()
        else:
            self._agent.admin.local_handler = None
        if self._voice is not None:
            await self._voice.close()
        await self._gateway.close()

    async def _stop_background_work(self) -> None:
        # Canceling loses nothing: consumers resume from their cursors at the next start.
        for consumer in self._consumers:
            consumer.cancel()
        await asyncio.wait(self._consumers)
        await self._push_sender.close()
        await self._maintenance.close()
        backups = self._runtime.backups
        if backups.schedule is not None:
            await backups.schedule.close()
        if backups.creator is not None:
            await backups.creator.close()
        await self._admin_calls.close()


def _create_bus(worker: Worker | None, agent: "NodeAgent | None") -> MemoryBus:
    """Return a bus that delivers commits to all processes of the server."""
    if worker is None:
        return MemoryBus()
    if agent is not None:
        return agent.create_feed()
    from hearth.net.workers.leader import LeaderBus  # A single process never loads this module.

    return LeaderBus()


def _warn_if_network_share(data_dir: Path) -> None:
    filesystem = detect_network_share(data_dir)
    if filesystem is not None:
        logger.warning(
            "data directory is on a network share, where data can be lost; move it to a local disk"
            " type=%s path=%s",
            filesystem,
            data_dir,
        )


async def _create_first_claim_link(runtime: Runtime) -> str | None:
    """Return a new claim link, unless an account or an unexpired link exists."""
    if await runtime.metadata.has_accounts():
        return None
    links = await runtime.metadata.one_time_links("claim")
    if any(link.expires_at_ms > runtime.wall_ms() for link in links):
        return None
    try:
        return await create_one_time_link(runtime, "claim")
    except ApiError:
        return None  # A full disk must not prevent startup, and raises its own alert.

"""The lifecycle of the leader on one machine: the one process that writes to the stores.

`serve` opens the runtime (see `bootstrap`), starts the services on top of it, waits for a stop
signal and shuts down without losing acknowledged writes or gateway sessions. It runs in one of
two modes:

- Single process: the leader serves clients itself.
- Several workers: the workers serve clients, and reach the leader through a Unix socket.

A cluster's leaders have their own lifecycle, in `cluster/lifecycle.py`.
"""

import logging
import os
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from typing import TYPE_CHECKING

from hearth.actions.all import MODULES
from hearth.actions.messages.expressions.emojis import migrate_emoji_images
from hearth.actions.messages.files.unconfirmed import settle_unconfirmed_files
from hearth.actions.messages.lost import forget_finished_sweeps
from hearth.actions.users.auth.sessions import flush_token_uses
from hearth.config import Config
from hearth.net.admin_server import AdminServer
from hearth.net.listeners import Listener, bind_sockets
from hearth.net.tls.certificate import ServerCertificate
from hearth.net.workers.voice_relay import VOICE_SOCKET
from hearth.runtime.bus import MemoryBus
from hearth.runtime.preload import Preload
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime
from hearth.server.http import (
    create_listeners,
    load_certificate,
    raise_open_file_limit,
)
from hearth.server.leader_services import LeaderServices, warn_if_network_share
from hearth.server.network.monitor import monitor_network
from hearth.server.optional_steps import optional_step, run_optional
from hearth.server.shutdown import (
    StopSignal,
    drain_requests,
)
from hearth.server.storage.cache import (
    check_cache,
    restore_sessions,
    save_sessions,
    start_counter_sync,
)
from hearth.server.storage.damaged_start import note_damage
from hearth.server.storage.retry import enter_with_retry
from hearth.server.tls.https import HttpsManager
from hearth.server.voice import get_media_sockets, start_voice
from hearth.server.workers.media_handover import MEDIA_SOCKET, accept_streams
from hearth.server.workers.supervisor import LEADER_SLOT, Worker
from hearth.store.sql.migrate import load_migrations
from hearth.util import kept_sockets, signals
from hearth.util.hosts import split_host_port
from hearth.util.loop import run_loop
from hearth.util.metrics import Metrics
from hearth.util.session_files import delete_session_files
from hearth.util.tcp_ports import check_port

if TYPE_CHECKING:
    from hearth.net.workers.leader import Leader
    from hearth.server.tls.setup_page import SetupPage


logger = logging.getLogger(__name__)

LEADER_SOCKET = "workers.sock"
"""The Unix socket in the data directory through which workers reach the leader."""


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
    stop: StopSignal | None = None,
    setup: "SetupPage | None" = None,
) -> None:
    """Run the leader until SIGTERM or SIGINT.

    `on_ready` receives the URL of each listener once the server is up. If there are no accounts,
    `on_claim_link` receives a link that creates the first one. Pass `worker` under a supervisor,
    and `setup` to offer the first-run setup page.
    """
    stop = stop or StopSignal(worker)
    metrics = Metrics()
    raise_open_file_limit()
    warn_if_network_share(config.server.data)
    bus = _create_bus(worker)
    async with AsyncExitStack() as stack:
        stack.callback(signals.hold)  # A closed loop's handlers would swallow them.
        stack.enter_context(note_damage())
        preload = await _stand_by(config, worker, stop)
        runtime = await enter_with_retry(
            stack,
            lambda: open_runtime(config, metrics, bus=bus, is_serving=True),
            stop,
            on_retry=preload.clear,  # The database may come back from a backup.
        )
        if runtime is None:  # Stopped while waiting for storage.
            return
        server = _Server(runtime, metrics, stop, worker, setup)
        await server.start(stack, preload)
        await server.announce(on_ready, on_claim_link)
        await stop.wait()
        await server.shut_down()


class _Server:
    """Everything that runs on top of the runtime.

    Order matters in `start` and `shut_down`: each startup step uses what earlier steps created.
    A step that the server can do without is optional, so that its failure aborts nothing else.
    """

    def __init__(
        self,
        runtime: Runtime,
        metrics: Metrics,
        stop: StopSignal,
        worker: Worker | None,
        setup: "SetupPage | None",
    ) -> None:
        self._runtime = runtime
        self._metrics = metrics
        self._stop = stop
        self._worker = worker
        self._setup = setup
        services = self._services = LeaderServices(runtime, metrics, worker)
        self._config, self._gateway = services.config, services.gateway
        self._app, self._http = services.app, services.http
        self._app.setup = setup
        self._data_dir = self._config.server.data
        self._has_running_workers = worker is not None and worker.running_peers > 0

    async def start(self, stack: AsyncExitStack, preload: Preload) -> None:
        """Start all services. `stack` releases those that `shut_down` does not."""
        config, runtime, services = self._config, self._runtime, self._services
        if not self._has_running_workers:
            # A broken cache may fail a cold start, but must not take down a running server.
            await check_cache(config)
        cache_health = start_counter_sync(config, runtime, self._metrics)
        worker = self._worker
        self._leader = None if worker is None else await self._open_rpc(worker, preload)
        with optional_step("restore-sessions"):  # Before the jobs, whose events they must receive.
            await self._restore_sessions()
        with optional_step("migrate-emojis"):
            await migrate_emoji_images(runtime)
        with optional_step("unconfirmed-files"):
            await settle_unconfirmed_files(runtime)
        with optional_step("missed-sweeps"):
            await forget_finished_sweeps(runtime)
        services.start_jobs(stack, cache_health, (self._leader or self._gateway).is_in_use)
        services.start_maintenance()
        self._admin_server = AdminServer(services.admin_calls, self._data_dir / "admin.sock")
        await self._admin_server.open()
        certificate = load_certificate(self._config, self._runtime.tasks)
        await self._open_listeners(certificate)
        with optional_step("network-monitor"):
            await self._start_network_monitor(stack)
        await self._start_https(certificate, stack)
        await self._start_voice()
        if self._leader is not None:
            self._leader.start_serving()
        if self._setup is not None:
            await self._setup.open(
                self._app, self._https, self._listeners, self._stop.reopen, self._add_listener
            )
        kept_sockets.close_unclaimed()
        await self._https.wait_for_certificate(self._stop)

    async def announce(
        self, on_ready: Callable[[str], None], on_claim_link: Callable[[str], None]
    ) -> None:
        """Report that the server is up, and let the supervisor start the workers."""
        with optional_step("claim-link"):
            if (link := await self._services.create_first_claim_link()) is not None:
                on_claim_link(link)
        for listener in self._listeners:
            on_ready(listener.url)
        # During setup, the workers wait until the setup page closes.
        if self._worker is not None and self._setup is None:
            self._hand_over_listeners(self._worker)
        logger.info(
            "ready listeners=%d modules=%d pid=%d", len(self._listeners), len(MODULES), os.getpid()
        )

    async def shut_down(self) -> None:
        """Stop accepting work, finish what is in flight, and save the gateway sessions."""
        if kept_sockets.is_keeping():  # Otherwise, these writes would lengthen a restart's pause.
            await run_optional(partial(flush_token_uses, self._runtime))
        with optional_step("drain"):
            await self._drain_requests()
        # A restart has sent its close frames, and doesn't wait for the replies.
        gateway = None if kept_sockets.is_keeping() and self._gateway.closing else self._gateway
        services = self._admin_server, self._voice, gateway
        await run_optional(*(service.close for service in services if service is not None))
        await self._services.stop_maintenance()
        is_complete = await self._services.stop_writing()
        if self._leader is not None:
            await run_optional(partial(self._leader.close, has_published_all=is_complete))
        with optional_step("save-sessions"):
            if is_complete:
                await save_sessions(self._config, self._gateway, LEADER_SLOT)
            else:
                logger.warning("sessions were not saved: they would miss a pending commit")
                delete_session_files(self._data_dir)

    # Startup steps

    async def _open_rpc(self, worker: Worker, preload: Preload) -> "Leader":
        """Open the endpoint to which workers connect."""
        from hearth.net.workers.leader import Leader  # A single process never loads these.
        from hearth.server.workers import partial_replicas
        from hearth.server.workers.presence import start_presence

        uplink = start_presence(self._runtime, self._data_dir)
        await partial_replicas.start_if_needed(self._runtime, uplink, preload)
        leader = Leader(
            self._runtime,
            self._gateway,
            self._data_dir / LEADER_SOCKET,
            migrations=len(load_migrations()),
            count=self._services.rate_limiter.count,
            metrics=self._metrics.render,
            unready=self._services.unready_reason,
        )
        await leader.open(worker.running_peers)
        self._services.collect_metrics = leader.collect_metrics
        return leader

    async def _restore_sessions(self) -> None:
        """Restore saved sessions. After a full shutdown, they include those of the workers."""
        find_session = None if self._leader is None else self._leader.find_session
        await restore_sessions(self._config, self._gateway, find_session)

    async def _open_listeners(self, certificate: ServerCertificate | None) -> None:
        serves_clients = self._worker is None or self._setup is not None
        self._listeners = await create_listeners(
            self._config, self._http, certificate, self._worker, accept=serves_clients
        )
        if head_start_s := self._gateway.head_start_s():
            for listener in self._listeners:
                listener.give_head_start(self._gateway.caller_addresses, head_start_s)
        if not serves_clients and not self._has_running_workers and self._config.tls.names:
            # No worker is up yet to answer the ACME challenge for the first certificate.
            for listener in self._listeners:
                if listener.certificate is not None:
                    await listener.open()
        settings = self._runtime.settings
        settings.origin = self._config.http.public_url or self._listeners[0].url
        settings.listening = [listener.url for listener in self._listeners]

    async def _add_listener(self, address: str) -> None:
        with optional_step("add-listener"):
            for sock in bind_sockets([address], []):
                listener = Listener(self._http, sock, None)
                await listener.open()
                self._listeners.append(listener)

    async def _start_network_monitor(self, stack: AsyncExitStack) -> None:
        config, stop, listeners = self._config, self._stop, self._listeners
        # A plain HTTP listener is meant for a proxy or the local network, so it is never mapped.
        tcp = [item.address for item in listeners if item.address and item.certificate]
        if config.network.port_mapping:
            # Another program may have the redirect port, and must not be exposed.
            redirects = map(split_host_port, config.tls.redirect)
            ours = {endpoint.port for endpoint in kept_sockets.unclaimed()}
            tcp += [each for each in redirects if each[1] in ours or check_port(*each) is None]
        udp = get_media_sockets(config, [item.address for item in listeners if item.address])
        await stack.enter_async_context(
            monitor_network(config, tcp, udp, lambda: stop.is_set() and stop.is_worker_only)
        )

    async def _start_https(
        self, certificate: ServerCertificate | None, stack: AsyncExitStack
    ) -> None:
        self._https = HttpsManager(self._config, self._app, self._http, None)
        stack.push_async_callback(run_optional, self._https.close)
        # Unix sockets need no certificate.
        has_tls_listener = any(listener.certificate for listener in self._listeners)
        await self._https.open(certificate if has_tls_listener else None)
        self._services.manage_https(self._https)

    async def _start_voice(self) -> None:
        runtime, app, http = self._runtime, self._app, self._http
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


async def _stand_by(config: Config, worker: Worker | None, stop: StopSignal) -> Preload:
    """In a reload, wait for the old leader to exit."""
    if worker is None or not worker.predecessors:
        return Preload()
    from hearth.server.workers.standby import stand_by  # A single process never loads this module.

    return await stand_by(config, worker, config.server.data / LEADER_SOCKET, stop)


def _create_bus(worker: Worker | None) -> MemoryBus:
    """Return a bus that delivers commits to all processes of the server."""
    if worker is None:
        return MemoryBus()
    from hearth.net.workers.leader import LeaderBus  # A single process never loads this module.

    return LeaderBus()

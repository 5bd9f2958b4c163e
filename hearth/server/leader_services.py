"""The services that run on top of a leader's runtime, on one machine and in a cluster alike."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

from hearth.actions.imports.tasks import stop_import_tasks
from hearth.actions.users.auth.one_time_links import create_one_time_link, is_link_expired
from hearth.core.cluster.status import ClusterStatus
from hearth.core.errors import ApiError
from hearth.core.messages.log import LogHealth
from hearth.net.admin_server import AdminCallRunner
from hearth.net.gateway.connection import Gateway
from hearth.runtime.periodic import run_periodically
from hearth.runtime.rate_limits import GlobalRateLimiter
from hearth.runtime.runtime import Runtime
from hearth.server.backups.offsite_alert import watch_offsite_backups
from hearth.server.backups.schedule import BackupScheduler, start_backups
from hearth.server.gifs import start_gifs
from hearth.server.http import ServerHooks, create_http_server, make_async
from hearth.server.interactions import configure_interactions
from hearth.server.jobs import start_consumers, start_file_transfer, start_jobs
from hearth.server.metrics import register_store_metrics, register_worker_metrics
from hearth.server.notifications.email import configure_email, start_email_jobs
from hearth.server.notifications.push import configure_push
from hearth.server.operator.maintenance import MaintenanceService
from hearth.server.operator.service_alerts import alert_reporter, watch_services
from hearth.server.operator.service_probes import run_probes
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.optional_steps import optional_step, run_optional
from hearth.server.previews import start_previews
from hearth.server.sso import create_sso_providers
from hearth.server.storage.compaction import run_compaction_schedule
from hearth.server.storage.integrity import watch_integrity
from hearth.server.storage.outages import CHECK_INTERVAL_S, OutageMonitor
from hearth.server.tls.https import HttpsManager
from hearth.server.upgrades.dry_run import record_addresses
from hearth.server.workers.supervisor import Worker
from hearth.store.health import StoreHealth
from hearth.store.metadata import SqlMetadataStore
from hearth.store.network_share import detect_network_share
from hearth.store.transfer.file_state import DISK
from hearth.util.metrics import Metrics

logger = logging.getLogger(__name__)

COMMIT_TIMEOUT_S = 2.0
"""How long shutdown waits for pending commits, so that a hung database cannot stall workers."""


class LeaderServices:
    """Call the methods in the order in which they are defined."""

    def __init__(self, runtime: Runtime, metrics: Metrics, worker: Worker | None) -> None:
        self._runtime, self._metrics = runtime, metrics
        self._settings = get_live_settings(runtime)
        config = self.config = self._settings.config  # Includes the values saved in the console.
        record_addresses(config)
        configure_email(config, runtime)
        alert_reporter(runtime, "proxy")(None)  # The trusted proxies may have changed.
        runtime.auth.sso_providers.update(create_sso_providers(config, runtime.clock))
        gateway = self.gateway = Gateway(runtime, scale=config.limits.scale)
        self._settings.hooks.append(lambda before, after: gateway.rescale(after.limits.scale))
        self._settings.hooks.append(lambda before, after: gateway.hub.publish_server_config())
        self.rate_limiter = GlobalRateLimiter(runtime)
        self.collect_metrics: Callable[[], Awaitable[str]] = make_async(metrics.render)
        """Returns the metrics of this machine. A leader with workers replaces it."""
        hooks = ServerHooks(
            self.rate_limiter.count, make_async(self.unready_reason), self._render_metrics
        )
        self.app, self.http = create_http_server(config, runtime, gateway, metrics, hooks, worker)
        register_worker_metrics(metrics, runtime, gateway, self.http, worker)
        self.outages = OutageMonitor()
        register_store_metrics(metrics, runtime, self.app, self.outages)
        self.admin_calls = AdminCallRunner(runtime)
        self._maintenance: MaintenanceService | None = None

    def unready_reason(self) -> str | None:
        """Return why this leader rejects writes, if it does."""
        log = self._runtime.log
        rejection = log.rejection_reason() if isinstance(log, LogHealth) else None
        return rejection or next(iter(self.outages.reasons()), None)

    def start_jobs(
        self, stack: AsyncExitStack, cache_health: StoreHealth, is_in_use: Callable[[int], bool]
    ) -> None:
        """Start the jobs of every leader. `is_in_use` keeps an aggregate in memory."""
        config, runtime, settings = self.config, self._runtime, self._settings
        self._push_sender = configure_push(config, runtime)
        assert runtime.messages.compactor is not None
        compaction = run_compaction_schedule(config, runtime.messages.compactor.run)
        checks = watch_services(runtime, cache_health, has_bucket=config.storage.files != DISK)
        integrity = watch_integrity(config, runtime)
        # These use the message log, and so must stop before it closes.
        self._consumers = [
            *start_consumers(runtime),
            runtime.tasks.start(compaction, name="compaction"),
            runtime.tasks.start(integrity, name="integrity"),
            runtime.tasks.start(checks, name="services"),
        ]
        self._watch_engines()
        start_jobs(runtime, self.gateway, self.http, is_in_use)
        start_email_jobs(settings, runtime)
        runtime.tasks.start(run_probes(runtime), name="service-probes")
        with optional_step("file-transfer"):  # Before backups, which wait for it.
            start_file_transfer(config, runtime)
        start_previews(settings, runtime)
        start_gifs(runtime)
        configure_interactions(config, runtime, stack)

    def start_maintenance(
        self, cluster_status: Callable[[], Awaitable[ClusterStatus]] | None = None
    ) -> None:
        """Start backups and the console's back end. In a cluster, only the coordinator does."""
        runtime, settings = self._runtime, self._settings
        self._maintenance = runtime.operator.machine = MaintenanceService(
            settings, runtime, self._render_metrics, cluster_status
        )
        if runtime.backups.schedule is None and settings.config.backups.place is not None:
            runtime.backups.schedule = BackupScheduler(settings.config, runtime)
        start_backups(settings, runtime, self._metrics)
        assert runtime.backups.local is not None
        runtime.backups.local.start()
        runtime.tasks.start(watch_offsite_backups(settings, runtime), name="offsite-alert")

    def manage_https(self, https: HttpsManager) -> None:
        """Let the console show and configure the certificate of an open `HttpsManager`."""
        assert self._maintenance is not None
        self._maintenance.https = https
        if (renewer := https.renewer) is not None:
            self._settings.hooks.append(lambda before, after: renewer.reconfigure(after))

    async def create_first_claim_link(self) -> str | None:
        """Return a new claim link, unless an account or an unexpired link exists."""
        runtime = self._runtime
        if await runtime.metadata.has_accounts():
            return None
        links = await runtime.metadata.one_time_links("claim")
        if not all(is_link_expired(runtime, link) for link in links):
            return None
        try:
            return await create_one_time_link(runtime, "claim")
        except ApiError:
            return None  # A full disk must not prevent startup, and raises its own alert.

    async def stop_maintenance(self) -> None:
        """Stop backups and the operator's calls."""
        backups = self._runtime.backups
        services = (
            self._maintenance,
            backups.local,
            backups.schedule,
            backups.creator,
            self.admin_calls,
        )
        await run_optional(*(service.close for service in services if service is not None))

    async def stop_writing(self) -> bool:
        """Stop the consumers, and return whether every change has been published."""
        runtime = self._runtime
        await run_optional(
            self._stop_consumers, partial(stop_import_tasks, runtime), self._push_sender.close
        )
        is_complete = await runtime.end_commits(COMMIT_TIMEOUT_S)
        await run_optional(runtime.outbox.flush)
        return is_complete

    async def _stop_consumers(self) -> None:
        # Canceling loses nothing: consumers resume from their cursors at the next start.
        for consumer in self._consumers:
            consumer.cancel()
        await asyncio.wait(self._consumers)

    def _watch_engines(self) -> None:
        runtime, storage, outages = self._runtime, self.config.storage, self.outages
        assert isinstance(runtime.log, LogHealth)
        assert isinstance(runtime.metadata, SqlMetadataStore)
        outages.engines["messages away"] = runtime.log.is_upstream_unavailable
        if storage.metadata:
            probes = outages.probe_database(runtime.metadata.commit_nothing)
            self._consumers.append(runtime.tasks.start(probes, name="outages"))
        if storage.metadata or storage.messages:
            runtime.tasks.start(
                run_periodically("outages", CHECK_INTERVAL_S, outages.check), name="outages"
            )

    async def _render_metrics(self) -> str:
        return await self.collect_metrics()


def warn_if_network_share(data_dir: Path) -> None:
    """Log a warning if the data directory is not on a local disk."""
    filesystem = detect_network_share(data_dir)
    if filesystem is not None:
        logger.warning(
            "data directory is on a network share, where data can be lost; move it to a local disk"
            " type=%s path=%s",
            filesystem,
            data_dir,
        )

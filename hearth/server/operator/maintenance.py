"""Implements the console's server status and maintenance tasks."""

import asyncio
import os
from collections.abc import Awaitable, Callable
from importlib import import_module

import msgspec
from msgspec import Struct

from hearth.actions.operator.alerts import clear_alert
from hearth.core.cluster.status import ClusterStatus
from hearth.core.notifications.email.templates import render_email, truncate_line
from hearth.core.operator.maintenance import (
    BackupsState,
    CertificateState,
    MaintenanceState,
    MaintenanceTask,
    NodeSummary,
    RecoveryForm,
    StatisticsSample,
    TaskFinding,
)
from hearth.core.operator.models import OperatorLogEntry
from hearth.core.operator.ports import MaintenanceTaskName
from hearth.core.serialization import timestamp
from hearth.runtime.runtime import Runtime
from hearth.server.backups.recovery import RecoveryManager
from hearth.server.backups.schedule import next_due
from hearth.server.notifications.email import create_smtp_client
from hearth.server.operator.statistics import StatisticsCollector
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.operator.subcommands import run_command
from hearth.server.tls.https import HttpsManager
from hearth.server.upgrades import restart
from hearth.server.upgrades.releases import UpdateChecker
from hearth.server.workers.reexec import DRY_RUN_TIMEOUT_S, STANDBY_TIMEOUT_S, dry_run_error

DOCTOR_TIMEOUT_S = 30

MIN_RENEWAL_AGE_S = 86_400.0
"""Newer certificates cannot be renewed manually, because CAs have weekly rate limits."""


class DoctorOutput(Struct):
    """The output of `hearth doctor --json`. Findings of a single check have no `check`."""

    findings: list[dict[str, str]]


class MaintenanceService:
    """Implements the `Maintenance` port, and starts the statistics and update jobs."""

    def __init__(
        self,
        live: LiveSettings,
        runtime: Runtime,
        report: Callable[[], Awaitable[str]],
        cluster_status: Callable[[], Awaitable[ClusterStatus]] | None = None,
    ) -> None:
        self._cluster_status = cluster_status
        self._live, self._runtime = live, runtime
        self.https: HttpsManager | None = None
        """Set once the server listens."""
        self._started_at = timestamp(runtime.wall_ms())
        self._collector, self._releases = (
            StatisticsCollector(runtime, report, cluster_status),
            UpdateChecker(live, runtime),
        )
        self._recovery = RecoveryManager(live, runtime)
        self._collector_task = runtime.tasks.start(self._collector.run(), name="figures")
        runtime.tasks.start(self._releases.run(), name="updates")

    async def close(self) -> None:
        """Store the last statistics."""
        self._collector_task.cancel()
        await self._collector.save()

    async def state(self) -> MaintenanceState:
        return MaintenanceState(
            started_at=self._started_at,
            cluster=self._live.config.cluster.address is not None,
            waiting=self._live.pending_restart(),
            backups=await self._backups_state(),
            certificate=self._certificate_state(),
            updates=await self._releases.state(),
            recovery=await self._recovery.state(),
            voice_processes=list(self._runtime.voice.health()),
            nodes=await self._summarize_nodes(),
        )

    async def statistics(
        self, step_s: int
    ) -> tuple[StatisticsSample | None, list[StatisticsSample]]:
        return await self._collector.get_series(step_s)

    async def run(self, task: MaintenanceTaskName, address: str) -> list[TaskFinding]:
        match task:
            case "doctor":
                return await self._run_doctor("doctor", "--timeout", str(DOCTOR_TIMEOUT_S))
            case "voice":
                return await self._run_doctor("doctor", "voice")
            case "mail":
                return [await self._send_test_email(address)]
            case "renew":
                return [await self._renew()]
            case "look":
                return await self._releases.check()
            case "upgrade":
                return await self._releases.install()
            case "restart":
                return [await self._restart()]

    async def recover(
        self, form: RecoveryForm, entry: OperatorLogEntry, task: MaintenanceTask
    ) -> list[TaskFinding]:
        return await self._recovery.run(form, entry, task)

    async def generate_backup_key(self) -> tuple[str, str]:
        age = await asyncio.to_thread(import_module, "hearth.store.backups.age")
        private_key = age.generate_private_key()
        return private_key, age.derive_public_key(private_key)

    async def _backups_state(self) -> BackupsState:
        backups, settings = self._runtime.backups, self._live.config.backups
        assert backups.local is not None
        state = BackupsState() if backups.schedule is None else backups.schedule.state()
        state.local = await backups.local.list_backups()
        state.makes_local = backups.local.is_enabled()
        state.external = settings.external
        state.running |= backups.local.is_running()
        if state.makes_local and settings.at:
            next_at = next_due(settings.at, self._runtime.clock.wall())
            state.next_at = timestamp(int(next_at * 1000))
        return state

    async def _summarize_nodes(self) -> list[NodeSummary]:
        if self._cluster_status is None:
            return []
        status = await self._cluster_status()
        running = [
            NodeSummary(node.name, node.address == status.owner, node.partitions, node.work)
            for node in status.nodes
        ]
        missing = status.missing_nodes(self._live.config.cluster.nodes)
        return running + [NodeSummary(address, False, 0, None) for address in missing]

    def _certificate_state(self) -> CertificateState:
        tls, https = self._live.config.tls, self.https
        state = CertificateState(origin=self._runtime.settings.origin, names=[*tls.hosts])
        if https is None or https.certificate is None:
            return state
        certificate, renewer = https.certificate, https.renewer
        state.source = "files" if renewer is None else "own" if tls.uses_local_ca else "acme"
        if certificate.validity is not None:
            state.ends_at = _format_time(certificate.validity.end)
        if renewer is not None:
            state.renews_at = _format_time(renewer.next_attempt_at)
            if (failure := renewer.failure) is not None:
                state.failure = TaskFinding("certificate", "trouble", failure.text, failure.remedy)
                state.failed_at = _format_time(failure.wall)
        return state

    async def _run_doctor(self, *args: str) -> list[TaskFinding]:
        result = await run_command(
            self._live.config, *args, "--json", timeout_s=3 * DOCTOR_TIMEOUT_S
        )
        try:
            findings = msgspec.json.decode(result.output, type=DoctorOutput).findings
        except msgspec.DecodeError:
            return [TaskFinding("server", "trouble", f"The checks could not run. {result.error}")]
        return msgspec.convert(
            [{"check": args[1], **finding} for finding in findings], list[TaskFinding]
        )

    async def _send_test_email(self, address: str) -> TaskFinding:
        """Send a test email with a new client, so that earlier failures cause no backoff."""
        config = self._live.config
        server = await asyncio.to_thread(create_smtp_client, config)
        if server is None:
            return TaskFinding("mail", "trouble", "Email is off.", "Save a mail server first.")
        name = truncate_line(config.server.name)
        text = f"This is a test email from {name}. This server can now send email."
        sent = await server.send(render_email(address, f"Test email from {name}", [text]))
        if sent.result != "sent":
            return TaskFinding("mail", "trouble", sent.reason)
        await clear_alert(self._runtime, "mail")
        text = f"{server.endpoint} accepted the email. Check the inbox and the spam folder."
        return TaskFinding("mail", "ok", text)

    async def _renew(self) -> TaskFinding:
        renewer = None if self.https is None else self.https.renewer
        if renewer is None:
            return TaskFinding("certificate", "trouble", "Hearth does not renew this certificate.")
        if (
            renewer.failure is None
            and renewer.age_s < MIN_RENEWAL_AGE_S
            and not self._live.config.tls.uses_local_ca
        ):
            text = "The certificate is less than a day old, so it was not renewed."
            return TaskFinding(
                "certificate", "warning", text, "Certificate authorities rate-limit renewals."
            )
        if (failure := await renewer.renew_now()) is not None:
            return TaskFinding("certificate", "trouble", failure.text, failure.remedy)
        return TaskFinding("certificate", "ok", "The server has a new certificate.")

    async def _restart(self) -> TaskFinding:
        """Restart the server. This returns only if that fails."""
        if self._live.config.cluster.address is not None:
            text = "The console cannot restart a cluster."
            return TaskFinding("server", "trouble", text, "Restart the nodes one at a time.")
        # The restart does its own dry run, but reports errors only in the log.
        if (error := await asyncio.to_thread(dry_run_error, os.environ, lambda: False)) is not None:
            text = f"The server would fail to restart, so it was left running. {error}"
            return TaskFinding("server", "trouble", text)
        os.kill(os.getpid(), restart.RESTART_SIGNAL)
        await asyncio.sleep(2 * DRY_RUN_TIMEOUT_S + STANDBY_TIMEOUT_S)
        if restart.is_queued(os.getppid()):
            return TaskFinding("server", "warning", restart.QUEUED_NOTICE)
        return TaskFinding(
            "server", "trouble", "The server did not restart.", "See its log for details."
        )


def _format_time(wall: float) -> str:
    return timestamp(int(wall * 1000))

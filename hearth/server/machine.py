"""The running server as the console sees it: its state, and the tasks that only it can do."""

import asyncio
import os
from collections.abc import Awaitable, Callable
from importlib import import_module

import msgspec
from msgspec import Struct

from hearth.core.letters import one_line, written
from hearth.core.models.maintenance import (
    BackupsState,
    CertificateState,
    Figures,
    Finding,
    MachineState,
    RecoveryAsked,
    Task,
)
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.maintenance import MachineTask
from hearth.core.wire import timestamp
from hearth.server import restart
from hearth.server.figures import Measures
from hearth.server.https import Https
from hearth.server.mail import mail_server
from hearth.server.own_commands import run_command
from hearth.server.recovery import Recovery
from hearth.server.releases import Releases
from hearth.server.stored_settings import LiveSettings
from hearth.server.succession import TRIAL_S, trial_error
from hearth.world.world import World

CHECK_S = 30
"""Time for the checks of `hearth doctor`."""

YOUNG_S = 86_400.0
"""Age below which a certificate is not renewed by hand. Authorities issue only a few each week."""


class Checked(Struct):
    """The output of `hearth doctor --json`. Findings of a single check have no `check`."""

    findings: list[dict[str, str]]


class ThisMachine:
    """The port `Machine`. It starts the jobs for figures and releases."""

    def __init__(
        self, live: LiveSettings, world: World, report: Callable[[], Awaitable[str]]
    ) -> None:
        self._live, self._world = live, world
        self.https: Https | None = None
        """Set once the server listens."""
        self._started_at = timestamp(world.wall_ms())
        self._measures, self._releases = Measures(world, report), Releases(live, world)
        self._recovery = Recovery(live, world)
        self._measuring = world.tasks.start(self._measures.keep(), name="figures")
        world.tasks.start(self._releases.keep(), name="updates")

    async def close(self) -> None:
        """Store the last figures."""
        self._measuring.cancel()
        await self._measures.save()

    async def state(self) -> MachineState:
        schedule = self._world.backup_schedule
        return MachineState(
            started_at=self._started_at,
            cluster=self._live.config.cluster.address is not None,
            waiting=self._live.waiting(),
            backups=BackupsState() if schedule is None else schedule.state(),
            certificate=self._certificate(),
            updates=await self._releases.state(),
            recovery=await self._recovery.state(),
            voice_processes=list(self._world.voice_health()),
        )

    async def figures(self, step_s: int) -> tuple[Figures | None, list[Figures]]:
        return await self._measures.shown(step_s)

    async def run(self, task: MachineTask, address: str) -> list[Finding]:
        match task:
            case "doctor":
                return await self._check("doctor", "--timeout", str(CHECK_S))
            case "voice":
                return await self._check("doctor", "voice")
            case "mail":
                return [await self._mail(address)]
            case "renew":
                return [await self._renew()]
            case "look":
                return await self._releases.look()
            case "upgrade":
                return await self._releases.install()
            case "restart":
                return [await self._restart()]

    async def recover(
        self, asked: RecoveryAsked, entry: OperatorEntry, task: Task
    ) -> list[Finding]:
        return await self._recovery.run(asked, entry, task)

    async def new_backup_key(self) -> tuple[str, str]:
        age = await asyncio.to_thread(import_module, "hearth.store.vault.age")
        private_key = age.new_private_key()
        return private_key, age.public_key_of(private_key)

    def _certificate(self) -> CertificateState:
        tls, https = self._live.config.tls, self.https
        state = CertificateState(origin=self._world.settings.origin, names=[*tls.hosts])
        if https is None or https.certificate is None:
            return state
        found, renewer = https.certificate, https.renewer
        state.source = "files" if renewer is None else "own" if tls.is_own else "acme"
        state.ends_at = None if found.ends is None else _moment(found.ends.timestamp())
        if renewer is not None:
            state.renews_at = _moment(renewer.next_try)
            if (failure := renewer.failure) is not None:
                state.failure = Finding("certificate", "trouble", failure.text, failure.remedy)
                state.failed_at = _moment(failure.wall)
        return state

    async def _check(self, *words: str) -> list[Finding]:
        done = await run_command(self._live.config, *words, "--json", within_s=3 * CHECK_S)
        try:
            found = msgspec.json.decode(done.output, type=Checked).findings
        except msgspec.DecodeError:
            return [Finding("server", "trouble", f"The checks could not run. {done.error}")]
        return msgspec.convert([{"check": words[1], **each} for each in found], list[Finding])

    async def _mail(self, address: str) -> Finding:
        """Send a test mail by a connection of its own, which no earlier failure delays."""
        config = self._live.config
        server = await asyncio.to_thread(mail_server, config)
        if server is None:
            return Finding("mail", "trouble", "Mail is off.", "Save a mail server first.")
        name = one_line(config.server.name)
        text = f"This is a test mail from {name}. People can get mail from this server now."
        sent = await server.send(written(address, f"Test mail from {name}", [text]))
        if sent.result != "sent":
            return Finding("mail", "trouble", sent.reason)
        text = f"{server.place} accepted the mail. Look for it in the inbox and in spam."
        return Finding("mail", "ok", text)

    async def _renew(self) -> Finding:
        renewer = None if self.https is None else self.https.renewer
        if renewer is None:
            return Finding("certificate", "trouble", "Hearth does not renew this certificate.")
        if renewer.failure is None and renewer.age_s < YOUNG_S and not self._live.config.tls.is_own:
            text = "The certificate is less than a day old, so it was not renewed."
            return Finding("certificate", "warning", text, "Authorities limit renewals.")
        if (failure := await renewer.renew_now()) is not None:
            return Finding("certificate", "trouble", failure.text, failure.remedy)
        return Finding("certificate", "ok", "The server has a new certificate.")

    async def _restart(self) -> Finding:
        """Restart the server. This returns only if that fails."""
        if self._live.config.cluster.address is not None:
            text = "The console cannot restart a cluster."
            return Finding("server", "trouble", text, "Restart one node after the other.")
        # The server tries its start too, but tells only its log.
        if (error := await asyncio.to_thread(trial_error, os.environ, lambda: False)) is not None:
            text = f"The server could not start again, so it keeps running. {error}"
            return Finding("server", "trouble", text)
        os.kill(os.getpid(), restart.SIGNAL)
        await asyncio.sleep(2 * TRIAL_S)
        return Finding("server", "trouble", "The server has not restarted.", "Its log says why.")


def _moment(wall: float) -> str:
    return timestamp(int(wall * 1000))

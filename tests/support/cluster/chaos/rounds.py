"""One round: start the workload, inject a fault, end it, and check the rules."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from functools import partial
from itertools import pairwise
from pathlib import Path
from random import Random
from typing import Any

from tests.support.cluster.chaos.actors import Pace
from tests.support.cluster.chaos.clients import Api
from tests.support.cluster.chaos.deployment import Deployment
from tests.support.cluster.chaos.faults import CUTS_WITH_RESTART, Fault
from tests.support.cluster.chaos.machines import eventually
from tests.support.cluster.chaos.monitor import Monitor
from tests.support.cluster.chaos.workload import Workload

RECOVERY_S = 30.0
"""The time that a server has to report a fault, and again to recover from it."""

REBALANCE_S = 90.0

LONG_FAULT_S = 8.0
"""A fault of this length goes on until the nodes' health reports are right."""

ROUND_TIMEOUT_S = 600.0


def draw(seed: int, number: int, kinds: Sequence[str]) -> tuple[str, float]:
    """Return a round's kind and duration. Every kind occurs once before any is repeated."""
    turn, index = divmod(number - 1, len(kinds))
    kind, _, seconds = Random(f"{seed} {turn}").sample(kinds, len(kinds))[index].partition(":")
    rng = Random(f"{seed} {number} duration")
    # Timeouts and TCP's backoff make silence worth more time than a closed port.
    weights = (50, 38, 12) if kind.startswith(("cut", "isolate", "freeze")) else (80, 20, 0)
    if kind in CUTS_WITH_RESTART:  # A shorter cut ends before any node leaves.
        weights = (0, 50, 50)
    [bounds] = rng.choices([(0.5, 6), (LONG_FAULT_S, 18), (30, 60)], weights)
    return kind, float(seconds) if seconds else rng.uniform(*bounds)


class Round:
    def __init__(
        self, deployment: Deployment, api: Api, workload: Workload, monitor: Monitor
    ) -> None:
        self._deployment, self._api, self._workload, self._monitor = (
            deployment,
            api,
            workload,
            monitor,
        )
        self._log_starts = {m: m.log.stat().st_size for m in deployment.network.machines}
        self.facts: list[str] = []
        self.failures: list[str] = []

    async def run(self, kind: str, duration_s: float, rng: Random) -> None:
        try:
            async with asyncio.timeout(ROUND_TIMEOUT_S):
                await self._prepare()
                if not self.failures:
                    await self._play(kind, duration_s, rng)
        except Exception as error:  # noqa: BLE001
            self.failures.append(f"aborted: {error!r}")
        self.facts += (f"{name}={count}" for name, count in sorted(self._api.counts.items()))
        self.failures += self._api.violations
        self._api.violations.clear()
        for node in self._deployment.nodes:
            lines = node.log.read_bytes()[self._log_starts[node] :].decode().splitlines()
            self.failures += (
                f"{node.name} logged {line}"
                for line, after in pairwise(lines)
                if after.startswith("Traceback")
            )
            # A load's callers handle its error. Any other task has abandoned its work.
            self.failures += (
                f"{node.name} logged {line}"
                for line in lines
                if "task interrupted" in line and "name=load-" not in line
            )

    def save_logs(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        for machine, start in self._log_starts.items():
            (folder / machine.log.name).write_bytes(machine.log.read_bytes()[start:])
        for session in self._workload.sessions:
            (folder / f"{session.who.name}.events").write_text("".join(session.log))

    async def reset(self) -> None:
        """Start the nodes and clients afresh, so that one failure doesn't fail later rounds."""
        await asyncio.gather(*(node.kill() for node in self._deployment.nodes))
        await self._deployment.start()
        await eventually(self._monitor.check_settled, REBALANCE_S)
        for session in self._workload.sessions:
            await session.return_home(resume=False)
        await self._workload.start_call()

    async def _prepare(self) -> None:
        workload = self._workload
        for session in workload.sessions:
            session.log.clear()
            session.view.messages.clear()
            await session.return_home()
        connected = (session.check_connected for session in workload.sessions)
        await self._expect("setup", RECOVERY_S, workload.check_call, *connected)
        await self._expect("setup", RECOVERY_S, *(actor.prepare for actor in workload.actors))

    async def _play(self, kind: str, duration_s: float, rng: Random) -> None:
        workload, monitor, pace = self._workload, self._monitor, Pace()
        runs = [asyncio.create_task(a.run(pace, Random(rng.random()))) for a in workload.actors]
        try:
            await asyncio.sleep(rng.uniform(0.5, 1.0))
            self._api.counts.clear()
            pace.max_pause_s = max(2.0, duration_s / 6)
            await self._disturb(kind, duration_s, rng)
            await self._deployment.engines.wait_until_answering()
            ended_at = time.monotonic()
            await self._expect("healing", RECOVERY_S, monitor.check_healed)
            self.facts.append(f"healed_s={time.monotonic() - ended_at:.1f}")
            await self._expect("rebalancing", REBALANCE_S, monitor.check_settled)
            pace.stop.set()
            done, hanging = await asyncio.wait(runs, timeout=RECOVERY_S)
            assert not hanging, f"requests still hang: {hanging}"
            self.failures += (f"workload: {run.exception()!r}" for run in done if run.exception())
        finally:
            for run in runs:
                run.cancel()
        await self._expect("sessions", RECOVERY_S, *(s.check_connected for s in workload.sessions))
        await asyncio.gather(
            self._expect("data", RECOVERY_S, *(actor.check for actor in workload.actors)),
            self._expect("sessions", RECOVERY_S, *(s.check_equals_rest for s in workload.sessions)),
            self._expect("presence", RECOVERY_S, workload.check_presence),
            self._expect("call", RECOVERY_S, workload.check_call),
        )

    async def _disturb(self, kind: str, duration_s: float, rng: Random) -> None:
        async with AsyncExitStack() as undo:
            fault = Fault(self._deployment, rng, undo)
            await fault.inject(kind)
            self.facts += *fault.details, time.strftime("at=%T", time.gmtime())
            began_at, first_s = time.monotonic(), min(duration_s, RECOVERY_S)
            await asyncio.sleep(first_s)
            if duration_s >= LONG_FAULT_S:
                check = partial(self._monitor.check_honest, is_local=fault.is_local)
                limit_s = RECOVERY_S * (2 if kind in CUTS_WITH_RESTART else 1)
                # Two workers can disagree for a moment, so even a late check gets a few attempts.
                [ready] = await self._expect("health", max(5.0, limit_s - first_s), check)
                self.facts.append(f"ready={ready}")
            await asyncio.sleep(began_at + duration_s - time.monotonic())
            self.facts.append(f"fault_s={time.monotonic() - began_at:.1f}")

    async def _expect(
        self, rule: str, within_s: float, *checks: Callable[[], Awaitable[Any]]
    ) -> list[Any]:
        async def expect(check: Callable[[], Awaitable[Any]]) -> Any:
            try:
                return await eventually(check, within_s)
            except AssertionError as error:
                self.failures.append(f"{rule}: {error}")

        return await asyncio.gather(*map(expect, checks))

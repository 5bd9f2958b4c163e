"""A lived-in server that runs each case on a fresh copy of its data."""

import asyncio
import shutil
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from copy import deepcopy
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

from msgspec.structs import replace

from hearth.commands.config import load_config
from hearth.core.operations import Principal
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime
from hearth.server.jobs import CLEANUP_JOBS, EMAIL_JOBS, LOG_JOBS
from hearth.server.scheduler import Job, start_job
from hearth.store.messages.log import LmdbLog
from tests.support.actions.app import AppHarness, FakeClock
from tests.support.growth.event_loop import get_skipping_loop
from tests.support.growth.meter import Meter
from tests.support.growth.recipes import GROWTH_RECIPES, old_objects
from tests.support.lived_in.fill import fill
from tests.support.lived_in.model import SEED, LivedIn, Shape
from tests.support.sweeps.tenant import Tenant

JOBS = {job.name: job for job in (*LOG_JOBS, *CLEANUP_JOBS, *EMAIL_JOBS)}

JOB_S = 45.0
"""How long a job runs."""


class _LoopClock(FakeClock):
    """Follows the event loop, so skipped waits count."""

    def __init__(self, wall: float) -> None:
        self._loop = asyncio.get_running_loop()
        self._offset = wall - self._loop.time()

    def now(self) -> float:
        return self._loop.time()

    def wall(self) -> float:
        return self._loop.time() + self._offset


class SweptServer:
    """A data directory, and the objects in it that all cases share. It needs a `SkippingLoop`."""

    manifest: LivedIn

    def __init__(self, data: Path, meter: Meter) -> None:
        self.data = data
        self.meter = meter
        self._objects: dict[str, Any] = {}
        self._principals: dict[int, Principal] = {}
        self._bots: set[int] = set()
        self._wall = time.time()

    async def create(self, shape: Shape, seed: int = SEED) -> None:
        """Generate the data, add the accounts that most requests need, and let all jobs finish."""
        self.data.mkdir(mode=0o700)
        async with self._open(self.data) as tenant:
            app = tenant.app
            self.manifest = await fill(app.leaders, shape, seed)
            objects = old_objects(self.manifest)
            tenant.objects |= objects
            tenant.ancestors |= {kind: {kind} for kind in objects}
            for kind in ("moderator", "member", "bot"):
                await tenant.get(kind)
            await self.run_jobs(app.leader, *JOBS.values())
            self._objects = tenant.objects
            self._principals = app.principals
            self._bots = app.bots
            self._wall = app.clock.wall()

    @asynccontextmanager
    async def open_copy(self) -> AsyncGenerator[Tenant]:
        """Open a copy of the data, without sockets or jobs. The tenant has the big community."""
        copy = self.data.with_name(f"{self.data.name}-copy")
        shutil.copytree(self.data, copy)
        try:
            async with self._open(copy) as tenant:
                yield tenant
        finally:
            shutil.rmtree(copy)

    async def settle(self, runtime: Runtime, seconds: float) -> None:
        """Let background work run."""
        log = runtime.log
        assert isinstance(log, LmdbLog)

        async def wait_for_threads() -> bool:
            was_busy = await self.meter.wait_for_threads()
            await log.between_commits(lambda: 0)
            return was_busy

        await get_skipping_loop().skip(seconds, wait_for_threads)

    async def run_jobs(self, runtime: Runtime, *jobs: Job) -> None:
        """Run jobs as after a start, but without their delay."""
        tasks = [start_job(runtime, replace(job, delay_s=0.0)) for job in jobs]
        await self.settle(runtime, JOB_S)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)

    @asynccontextmanager
    async def _open(self, data: Path) -> AsyncGenerator[Tenant]:
        clock, config = _LoopClock(self._wall), load_config(None, str(data), "127.0.0.1:0")
        async with open_runtime(config, clock=clock) as runtime:
            runtime.settings.origin = "http://localhost"
            runtime.settings.public_archive = True
            runtime.email.mailer = AsyncMock()
            app = AppHarness(runtime, [], clock)
            app.principals |= self._principals
            app.bots |= self._bots
            runtime.receivers.append(lambda aggregate, before, commit: app.commits.append(commit))
            tenant = Tenant(app, GROWTH_RECIPES)
            tenant.objects |= deepcopy(self._objects)
            tenant.ancestors |= {kind: {kind} for kind in self._objects}
            yield tenant
        get_skipping_loop().cancel_timers()

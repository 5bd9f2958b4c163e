"""Runs the instrumented server with its periodic jobs on command, so that each is measured alone.

server.py DATA PORT
"""

import gc
import time
from typing import Any

from msgspec.structs import replace

from hearth.actions.webhooks.feeds import manage
from hearth.core.moderation.retention import models as retention
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.runtime.runtime import Runtime
from hearth.runtime.state import feeds
from hearth.server import jobs, leader_services
from hearth.server.scheduler import Job, start_job
from hearth.util.clock import SystemClock
from hearth.util.memory import load_malloc_trim
from perf.support.instrumented_server import run_instrumented

TICK_S = 0.005

FEEDS = 500

JOBS = {
    job.name: job
    for job in (*jobs.LOG_JOBS, *jobs.CLEANUP_JOBS, *jobs.EMAIL_JOBS)
    if job.interval_s or job.recover
}
"""The jobs that a command can run. The others run from the start, and follow what happens."""


class Controller:
    """Obeys `job NAME`, `feeds HOST`, `evict`, `reclaim` and `skip SECONDS`."""

    runtime: Runtime

    def __init__(self) -> None:
        self.skipped_s = 0.0

    def install(self) -> None:
        """Take over the clock, and the jobs that would start in the middle of a measurement."""

        def start_jobs(runtime: Runtime, *args: Any) -> None:
            self.runtime = runtime
            jobs.start_jobs(runtime, *args)

        def start_unless_delayed(runtime: Runtime, job: Job) -> object:
            return start_job(runtime, replace(job, delay_s=jobs.DAY_S) if job.delay_s else job)

        leader_services.start_jobs = start_jobs
        jobs.start_job = start_unless_delayed
        jobs.RECLAIM_INTERVAL_S = jobs.DAY_S
        SystemClock.wall = lambda _: time.time() + self.skipped_s
        retention.GRACE_MS = 0  # It counts uptime, which `skip` leaves alone.
        # One community and one site stand in for many.
        manage.MAX_FEEDS_PER_GUILD = FEEDS
        feeds.MAX_CONCURRENT_PER_HOST = feeds.MAX_CONCURRENT_CHECKS
        feeds.MAX_CONCURRENT_PER_GUILD = feeds.MAX_CONCURRENT_CHECKS

    async def obey(self, line: str) -> None:
        """Run one command."""
        match line.split():
            case ["job", name]:
                await self._run_job(JOBS[name])
            case ["feeds", host]:
                self.runtime.feeds.web = HttpWebClient(OutboundPolicy([host]))
                await self._run_job(JOBS["feeds"])
                await self.runtime.tasks.wait("feed")
                self.runtime.feeds.web = None
            case ["evict"]:
                self.runtime.evict([*self.runtime.aggregates])
            case ["reclaim"]:
                gc.collect()
                load_malloc_trim()()
            case ["skip", seconds]:
                self.skipped_s += float(seconds)
            case _:
                raise ValueError(f"unknown command: {line}")

    async def _run_job(self, job: Job) -> None:
        if job.recover is not None:
            await job.recover(self.runtime, None)
        while job.run is not None and await job.run(self.runtime) is True:
            pass


if __name__ == "__main__":
    controller = Controller()
    controller.install()
    run_instrumented(TICK_S, controller.obey)

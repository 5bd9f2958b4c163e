"""Measures how an evening's people arrive, and come back after a restart, crash and upgrade.

For other sizes, or to profile the server, run `python -m perf.scenarios.server.restart --help`.
"""

import argparse
import asyncio
import os
import random
import signal
import tempfile
import time
from collections import Counter
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

import uvloop

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.store.metadata.store import SqlMetadataStore
from perf.support import harness, seed, servers
from perf.support.evening import dataset
from perf.support.evening.call import Call
from perf.support.evening.client_files import list_upgraded_files
from perf.support.evening.crowd import assemble
from perf.support.evening.page import Page, wait_for
from perf.support.harness import BenchmarkError, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.local_tls import issue_certificate

OUTAGES = "restart", "crash", "upgrade"
CALLERS = 10
CONCURRENT_PAGES = 64
"""Pages that log in at once, or that send requests ahead of their time."""

SAMPLED_PAGES = 1000
REST_S, TAIL_S, DELIVERY_S = 4, 2, 5
TIMEOUT_S = 400
POLL_S = 0.25
BUSY_SHARE, IDLE_SHARE = 0.9, 0.8
MAX_STARVED_SHARE = 0.1
"""The share of a phase in which the server may wait for the generator, without a warning."""


@dataclass
class Phase:
    """The figures of one phase. Times count from its start."""

    people: int = 0
    seconds: float = 0
    gross_cpu_ms: float = 0
    rest_cpu_ms: float = 0
    """The posts and the call would have cost this much without an outage."""
    skipped_cpu_ms: float = 0
    """The estimated cost of the requests that `Run._skip_ahead` has left out."""
    generator_share: float = 0
    starved_s: float = 0
    """The time in which the generator's core was full while the server's wasn't."""
    memory_mb: float = 0
    counts: Counter[str] = field(default_factory=Counter[str])
    faults: Counter[str] = field(default_factory=Counter[str])
    back_s: dict[str, float] = field(default_factory=dict[str, float])
    post_gap_s: float = 0
    slowest_post_s: float = 0
    silence_s: float = 0
    deliveries: int = 0
    client_bytes: float = 0
    """The size of the client's files that each page downloads."""

    @property
    def cpu_ms(self) -> float:
        """The server's CPU time per person."""
        return (self.gross_cpu_ms - self.rest_cpu_ms + self.skipped_cpu_ms) / self.people

    @property
    def presence_events(self) -> float:
        return sum(n for name, n in self.counts.items() if "PRESENCE" in name) / self.people

    def report(self, name: str) -> None:
        progress(
            f"  {name}: SERVER CPU {self.cpu_ms:.2f} ms per person "
            f"({self.rest_cpu_ms / self.people:.2f} at rest subtracted), {self.memory_mb:.0f} MB; "
            f"{self.seconds:.1f} s, generator at {self.generator_share:.0%} of a core"
        )
        if self.back_s:
            progress(f"    back: {', '.join(f'{k} {s:.1f} s' for k, s in self.back_s.items())}")
            progress(
                f"    no post for {self.post_gap_s:.1f} s, slowest post {self.slowest_post_s:.1f} s"
                f", silence {self.silence_s:.1f} s, {self.presence_events:.2f} presence events"
                f" per person, {self.deliveries} deliveries checked"
            )
            progress(f"    faults: {dict(+self.faults)}")
        common = self.counts.most_common(14)
        progress(f"    per person: {', '.join(f'{n / self.people:.2f} {k}' for k, n in common)}")
        if self.starved_s > MAX_STARVED_SHARE * self.seconds:
            progress(f"    WARNING: the generator was the bottleneck for {self.starved_s:.1f} s")


class Run:
    """One server, and the phases that a crowd has gone through with it."""

    def __init__(self, stack: ExitStack, online: int, timeout_s: float) -> None:
        self.phases: dict[str, Phase] = {}
        self._stack, self._timeout_s = stack, timeout_s
        harness.BUILD.mkdir(exist_ok=True)
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=harness.BUILD)))
        self._data = directory / "data"
        self._population = dataset.copy_cached(self._data, online)
        self._club = next(c for c in self._population.communities if len(c.online) == CALLERS)
        self._room = asyncio.run(_add_voice_channel(self._data, self._club))
        self._settings, self._context = issue_certificate(directory)
        self._port = harness.free_port()
        os.sync()
        self._start_server()
        self._killed_cpu_ms = self._rest_ms_per_s = 0.0
        progress(f"  start: {self._cpu_ms():.0f} ms of CPU, which each outage includes")

    async def measure(self, outages: Sequence[str]) -> None:
        async with assemble(self._population, [self._port], self._context) as crowd:
            self._crowd, self._pages = crowd, [person.page for person in crowd.people]
            crowd.recorder.expects_outage = True
            for name, open_pages in (
                ("hidden logins", crowd.open_hidden_pages),
                ("page loads", crowd.open_visible_pages),
            ):
                async with self._phase(name) as phase:
                    phase.people = await open_pages(CONCURRENT_PAGES)
                    await asyncio.sleep(TAIL_S)
                phase.report(name)
            if outages:
                await self._measure_outages(outages)

    async def _measure_outages(self, outages: Sequence[str]) -> None:
        members = {*map(str, self._club.online)}
        callers = [page for page in self._pages if page.user_id in members]
        call = Call(callers, self._club.id, self._room)
        talking = callers[0].tasks.create_task(call.talk())
        await wait_for(lambda: call.is_audible, "the call")
        self._crowd.expect_all_messages()
        async with self._posting():
            await asyncio.sleep(REST_S)
            cpu_ms = self._cpu_ms()
            await asyncio.sleep(REST_S)
            self._rest_ms_per_s = (self._cpu_ms() - cpu_ms) / REST_S
        progress(f"  at rest: {self._rest_ms_per_s / 10:.0f}% of a core")
        if lost := await self._count_lost_messages():
            raise BenchmarkError(f"{lost} messages were lost without an outage")
        for name in outages:
            await self._measure_outage(name, call, callers)
        talking.cancel()

    async def _measure_outage(self, name: str, call: Call, callers: list[Page]) -> None:
        pages, recorder = self._pages, self._crowd.recorder
        files = list_upgraded_files() if name == "upgrade" else []
        for page in pages:
            page.new_client_files = files
        async with self._posting(), self._phase(name) as phase:
            start, call.longest_silence_s = time.monotonic(), 0
            if name != "crash":
                os.kill(self._server.pid, signal.SIGUSR2)
            else:
                self._killed_cpu_ms = self._cpu_ms()
                await asyncio.to_thread(self._kill_and_start)
            away = pages.copy()

            def is_over() -> bool:
                while away and away[-1].ready_at > start:
                    away.pop()
                return not away and call.is_audible and not recorder.running_loads

            await self._wait(start, is_over)
            await asyncio.sleep(TAIL_S)
            await self._wait(start, lambda: all(page.is_ready for page in pages))
            acks = [start, *recorder.acked_at, time.monotonic()]
            phase.post_gap_s = max(later - earlier for earlier, later in pairwise(acks))
            phase.silence_s = call.longest_silence_s
            await self._skip_ahead(phase)
        lost = await self._count_lost_messages()
        if name == "restart":  # A new session reads what it has missed from the history.
            recorder.faults["lost event"] += lost
        groups = {"callers": callers, "visible": [p for p in pages if p.is_watching], "all": pages}
        phase.back_s = {
            key: max(p.ready_at for p in group) - start for key, group in groups.items()
        }
        phase.people, phase.deliveries = len(pages), len(recorder.delays_s)
        phase.slowest_post_s = max(recorder.acks_s, default=0)
        phase.counts, phase.faults = recorder.counts.copy(), recorder.faults.copy()
        routes = [f"GET {path}" for path in files]
        phase.client_bytes = sum(recorder.sizes[key] / recorder.counts[key] for key in routes)
        phase.faults["refused connection"] = sum(page.link.refusals for page in pages)
        phase.report(name)

    async def _skip_ahead(self, phase: Phase) -> None:
        """Send a sample of the requests that pages spread over minutes, and estimate the others."""
        recorder = self._crowd.recorder
        planned, recorder.planned_loads = recorder.planned_loads, {}
        for load, timers in planned.items():
            timers.cancel(load)
        await self._wait(time.monotonic(), lambda: not recorder.running_loads)
        sample = random.sample([*planned], min(len(planned), SAMPLED_PAGES))
        skipped_per_sampled = len(planned) / len(sample) - 1 if sample else 0
        start, cpu_ms = time.monotonic(), self._cpu_ms()
        while sample or recorder.running_loads:
            while sample and recorder.running_loads < CONCURRENT_PAGES:
                sample.pop()()
            await asyncio.sleep(0.01)
        rest_ms = self._rest_ms_per_s * (time.monotonic() - start)
        phase.skipped_cpu_ms = (self._cpu_ms() - cpu_ms - rest_ms) * skipped_per_sampled

    async def _wait(self, start: float, condition: Callable[[], bool]) -> None:
        while not condition():
            if self._server.child.poll() is not None:
                raise BenchmarkError("the server has exited")
            if time.monotonic() > start + self._timeout_s:
                back = sum(page.ready_at > start for page in self._pages)
                raise BenchmarkError(f"timed out with {back} back: {self._crowd.recorder.faults}")
            await asyncio.sleep(POLL_S)

    async def _count_lost_messages(self) -> int:
        """Wait until all posts are acknowledged, and return how many deliveries are missing."""
        await wait_for(lambda: not self._crowd.is_acting, "posts")
        for _ in range(round(DELIVERY_S / POLL_S)):
            if any(page.expected for page in self._pages):
                await asyncio.sleep(POLL_S)
        lost = sum(len(page.expected) for page in self._pages)
        for page in self._pages:
            page.expected.clear()
        return lost

    @asynccontextmanager
    async def _posting(self) -> AsyncGenerator[None]:
        async def post() -> None:
            while True:
                await self._crowd.act(REST_S, {"post": self._crowd.plan(REST_S)["post"]})

        task = self._pages[0].tasks.create_task(post())
        yield
        task.cancel()

    @asynccontextmanager
    async def _phase(self, name: str) -> AsyncGenerator[Phase]:
        """Measure what the block costs both processes."""
        progress(f"  {name} of {len(self._pages)} people: pid={self._server.pid}")
        phase, recorder = self.phases.setdefault(name, Phase()), self._crowd.recorder
        for observations in (recorder.counts, recorder.faults):
            observations.clear()
        for times in (recorder.acks_s, recorder.acked_at, recorder.delays_s):
            times.clear()
        for page in self._pages:
            page.link.refusals = 0

        def clocks() -> tuple[float, float, float]:
            return time.monotonic(), time.process_time(), self._cpu_ms() / 1000

        def elapsed(since: tuple[float, ...]) -> list[float]:
            return [now - then for now, then in zip(clocks(), since, strict=True)]

        async def sample() -> None:
            while True:
                before = clocks()
                await asyncio.sleep(POLL_S)
                wall_s, own_s, server_s = elapsed(before)
                if own_s > BUSY_SHARE * wall_s and server_s < IDLE_SHARE * wall_s:
                    phase.starved_s += wall_s

        start, sampler = clocks(), self._pages[0].tasks.create_task(sample())
        yield phase
        sampler.cancel()
        phase.seconds, own_s, server_s = elapsed(start)
        phase.gross_cpu_ms, phase.rest_cpu_ms = 1000 * server_s, self._rest_ms_per_s * phase.seconds
        phase.generator_share = own_s / phase.seconds
        phase.memory_mb, phase.counts = self._server.rss_bytes() / 1e6, recorder.counts.copy()

    def _start_server(self) -> None:
        server = servers.hearth_at(self._port, self._data, self._settings)
        self._stack.callback(server.stop, 0)  # A clean stop would take long, and shows nothing.
        self._server = server

    def _kill_and_start(self) -> None:
        self._server.kill()
        self._start_server()

    def _cpu_ms(self) -> float:
        """Return the CPU time of all servers so far, with that of a restart's dry run."""
        try:
            fields = Path(f"/proc/{self._server.pid}/stat").read_text().rpartition(")")[2].split()
        except OSError:
            return self._killed_cpu_ms
        children_ms = (int(fields[13]) + int(fields[14])) * 1000 / os.sysconf("SC_CLK_TCK")
        return self._killed_cpu_ms + self._server.cpu_ns() / 1e6 + children_ms


async def _add_voice_channel(data: Path, community: dataset.Community) -> int:
    channel_id = community.channels[-1] + 1
    voice = Channel(id=channel_id, guild_id=community.id, type=ChannelType.GUILD_VOICE, name="talk")
    store = await SqlMetadataStore.open(data / seed.DATABASE)
    await store.commit([voice], [])
    await store.close()
    return channel_id


def measure(
    online: int, outages: Sequence[str] = OUTAGES, timeout_s: float = TIMEOUT_S
) -> dict[str, Phase]:
    """Return the phases of a run with so many people, by name."""
    with ExitStack() as stack:
        run = Run(stack, online, timeout_s)
        os.sched_setaffinity(0, {harness.LOAD_CORE})
        stack.callback(os.sched_setaffinity, 0, harness.CORES)
        uvloop.run(run.measure(outages))
        return run.phases


def _first_login_ms(phases: dict[str, Phase]) -> float:
    logins = phases["hidden logins"], phases["page loads"]
    return sum(phase.gross_cpu_ms for phase in logins) / sum(phase.people for phase in logins)


@scenario(
    "restart.login",
    "restart.posts",
    "restart.faults",
    "restart.back",
    "restart.silence",
    "restart.presence",
    "restart.cpu",
    "crash.visible",
    "crash.back",
    "crash.cpu",
    "upgrade.cpu",
    "upgrade.traffic",
    "restart.scale",
    rounds=1,
)
def restart(scale: Scale) -> list[Result]:
    """Measure first logins, a restart, a crash and an upgrade, with 1,000 and 10,000 people."""
    small, large = measure(scale.of(1000, 100)), measure(scale.of(10_000, 200))
    clean, crash = large["restart"], large["crash"]
    kinds = "refused connection", "lost event", "doubled event", "lost session"
    faults = sum(clean.faults[kind] for kind in kinds)
    growth = {"first logins": _first_login_ms(large) / _first_login_ms(small)}
    growth |= {name: large[name].cpu_ms / small[name].cpu_ms for name in OUTAGES}
    worst = max(growth.values())
    starved = {name: round(phase.starved_s, 1) for name, phase in large.items()}

    def figure(key: str, text: str) -> Result:
        return Result(key, text, "", None)

    def back(phase: Phase, *groups: str) -> str:
        first, *others = (phase.back_s[group] for group in groups)
        names = {"callers": "callers", "visible": "visible pages"}
        rest = (f"{names[group]} {s:.1f}" for group, s in zip(groups[1:], others, strict=True))
        return "; ".join([f"{first:.1f}", *rest])

    return [
        figure(
            "restart.login",
            f"{large['page loads'].cpu_ms:.1f}; "
            f"{large['hidden logins'].cpu_ms:.1f} for the gateway's login alone",
        ),
        figure("restart.posts", f"{clean.post_gap_s:.1f}"),
        Result("restart.faults", f"{faults}", "0", not faults, {"deliveries": clean.deliveries}),
        figure("restart.back", back(clean, "all", "visible", "callers")),
        Result("restart.silence", f"{clean.silence_s:.1f}", "≤ 3", clean.silence_s <= 3),
        figure("restart.presence", f"{clean.presence_events:.1f}"),
        figure("restart.cpu", f"{clean.cpu_ms:.1f}"),
        figure("crash.visible", back(crash, "visible", "callers")),
        figure("crash.back", back(crash, "all")),
        figure("crash.cpu", f"{crash.cpu_ms:.1f}"),
        figure("upgrade.cpu", f"{large['upgrade'].cpu_ms:.1f}"),
        figure("upgrade.traffic", f"{large['upgrade'].client_bytes / 1000:.0f}"),
        Result(
            "restart.scale",
            f"{worst:.2f}; {', '.join(f'{name} {ratio:.2f}' for name, ratio in growth.items())}",
            "≤ 1.3",
            worst <= 1.3,
            {"generator_was_bottleneck_s": starved},
        ),
    ]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Run one size without recording it.")
    parser.add_argument("--online", type=int, default=1000)
    parser.add_argument(
        "--outages", nargs="*", choices=OUTAGES, default=OUTAGES, help="none: only first logins"
    )
    args = parser.parse_args()
    measure(args.online, args.outages)

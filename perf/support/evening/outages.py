"""Takes an evening's people through first logins and outages, for the `restart` benchmark."""

import asyncio
import os
import random
import signal
import ssl
import sys
import tempfile
import time
from collections import Counter
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import ExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

import msgspec
import uvloop

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.store.metadata.store import SqlMetadataStore
from perf.support import harness, seed, servers
from perf.support.evening import dataset
from perf.support.evening.call import Call
from perf.support.evening.crowd import assemble
from perf.support.evening.page import Page, wait_for
from perf.support.harness import BenchmarkError, progress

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
class Plan:
    """The parameters of a run, which writes its phases to `output`."""

    online: int
    outages: list[str]
    settings: dict[str, str]
    upgraded_files: list[str]
    output: str


@dataclass(frozen=True)
class Cpu:
    """A server's CPU time: that of all threads and children, and that of the event loop alone."""

    total_ms: float = 0
    loop_ms: float = 0

    def __add__(self, other: "Cpu") -> "Cpu":
        return Cpu(self.total_ms + other.total_ms, self.loop_ms + other.loop_ms)

    def __sub__(self, other: "Cpu") -> "Cpu":
        return self + other * -1

    def __mul__(self, factor: float) -> "Cpu":
        return Cpu(self.total_ms * factor, self.loop_ms * factor)


@dataclass
class Phase:
    """The figures of one phase. Times count from its start."""

    people: int = 0
    seconds: float = 0
    gross_cpu: Cpu = Cpu()
    rest_cpu: Cpu = Cpu()
    """The posts and the call would have cost this much without an outage."""
    skipped_cpu: Cpu = Cpu()
    """The estimated cost of the requests that `Run._skip_ahead` has left out."""
    generator_share: float = 0
    starved_s: float = 0
    """The time in which the generator's core was full while the server's event loop wasn't."""
    memory_mb: float = 0
    counts: dict[str, int] = field(default_factory=dict[str, int])
    faults: dict[str, int] = field(default_factory=dict[str, int])
    back_s: dict[str, float] = field(default_factory=dict[str, float])
    post_gap_s: float = 0
    slowest_post_s: float = 0
    silence_s: float = 0
    deliveries: int = 0
    client_bytes: float = 0
    """The size of the client's files that each page downloads."""

    @property
    def cpu(self) -> Cpu:
        """The server's CPU time per person."""
        return (self.gross_cpu - self.rest_cpu + self.skipped_cpu) * (1 / self.people)

    @property
    def presence_events(self) -> float:
        return sum(n for name, n in self.counts.items() if "PRESENCE" in name) / self.people

    def report(self, name: str) -> None:
        progress(
            f"  {name}: SERVER CPU {self.cpu.total_ms:.2f} ms per person, "
            f"EVENT LOOP {self.cpu.loop_ms:.2f} "
            f"({self.rest_cpu.total_ms / self.people:.2f} at rest subtracted), "
            f"{self.memory_mb:.0f} MB; "
            f"{self.seconds:.1f} s, generator at {self.generator_share:.0%} of a core"
        )
        if self.back_s:
            progress(f"    back: {', '.join(f'{k} {s:.1f} s' for k, s in self.back_s.items())}")
            progress(
                f"    no post for {self.post_gap_s:.1f} s, slowest post {self.slowest_post_s:.1f} s"
                f", silence {self.silence_s:.1f} s, {self.presence_events:.2f} presence events"
                f" per person, {self.deliveries} deliveries checked"
            )
            progress(f"    faults: {dict(+Counter(self.faults))}")
        common = Counter(self.counts).most_common(14)
        progress(f"    per person: {', '.join(f'{n / self.people:.2f} {k}' for k, n in common)}")
        if self.starved_s > MAX_STARVED_SHARE * self.seconds:
            progress(f"    WARNING: the generator was the bottleneck for {self.starved_s:.1f} s")


class Run:
    """One server, and the phases that a crowd has gone through with it."""

    def __init__(self, stack: ExitStack, plan: Plan) -> None:
        self.phases: dict[str, Phase] = {}
        self._stack, self._plan = stack, plan
        harness.BUILD.mkdir(exist_ok=True)
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=harness.BUILD)))
        self._data = directory / "data"
        self._population = dataset.copy_cached(self._data, plan.online)
        self._club = next(c for c in self._population.communities if len(c.online) == CALLERS)
        self._room = asyncio.run(_add_voice_channel(self._data, self._club))
        self._port = harness.free_port()
        os.sync()
        self._start_server()
        self._killed_cpu = self._rest_cpu_per_s = Cpu()
        progress(f"  start: {self._cpu().total_ms:.0f} ms of CPU, which each outage includes")

    async def measure(self) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # Pages check no certificate.
        async with assemble(self._population, [self._port], context) as crowd:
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
            if self._plan.outages:
                await self._measure_outages(self._plan.outages)

    async def _measure_outages(self, outages: Sequence[str]) -> None:
        members = {*map(str, self._club.online)}
        callers = [page for page in self._pages if page.user_id in members]
        call = Call(callers, self._club.id, self._room)
        talking = callers[0].tasks.create_task(call.talk())
        await wait_for(lambda: call.is_audible, "the call")
        self._crowd.expect_all_messages()
        async with self._posting():
            await asyncio.sleep(REST_S)
            before = self._cpu()
            await asyncio.sleep(REST_S)
            self._rest_cpu_per_s = (self._cpu() - before) * (1 / REST_S)
        progress(f"  at rest: {self._rest_cpu_per_s.total_ms / 10:.0f}% of a core")
        if lost := await self._count_lost_messages():
            raise BenchmarkError(f"{lost} messages were lost without an outage")
        for name in outages:
            await self._measure_outage(name, call, callers)
        talking.cancel()

    async def _measure_outage(self, name: str, call: Call, callers: list[Page]) -> None:
        pages, recorder = self._pages, self._crowd.recorder
        files = self._plan.upgraded_files if name == "upgrade" else []
        for page in pages:
            page.new_client_files = files
        async with self._posting(), self._phase(name) as phase:
            start, call.longest_silence_s = time.monotonic(), 0
            if name != "crash":
                os.kill(self._server.pid, signal.SIGUSR2)
            else:
                self._killed_cpu = self._cpu()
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
        recorder.is_skipping_ahead = True
        planned, recorder.planned_loads = recorder.planned_loads, {}
        for load, timers in planned.items():
            timers.cancel(load)
        await self._wait(time.monotonic(), lambda: not recorder.running_loads)
        sample = random.sample([*planned], min(len(planned), SAMPLED_PAGES))
        skipped_per_sampled = len(planned) / len(sample) - 1 if sample else 0
        start, before = time.monotonic(), self._cpu()
        while sample or recorder.running_loads:
            while sample and recorder.running_loads < CONCURRENT_PAGES:
                sample.pop()()
            await asyncio.sleep(0.01)
        rest = self._rest_cpu_per_s * (time.monotonic() - start)
        phase.skipped_cpu = (self._cpu() - before - rest) * skipped_per_sampled
        recorder.is_skipping_ahead = False

    async def _wait(self, start: float, condition: Callable[[], bool]) -> None:
        while not condition():
            if self._server.child.poll() is not None:
                raise BenchmarkError("the server has exited")
            if time.monotonic() > start + TIMEOUT_S:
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
            return time.monotonic(), time.process_time(), self._cpu().loop_ms / 1000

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
        cpu_before = self._cpu()
        yield phase
        sampler.cancel()
        phase.seconds, own_s, _ = elapsed(start)
        phase.gross_cpu = self._cpu() - cpu_before
        phase.rest_cpu = self._rest_cpu_per_s * phase.seconds
        phase.generator_share = own_s / phase.seconds
        phase.memory_mb, phase.counts = self._server.rss_bytes() / 1e6, recorder.counts.copy()

    def _start_server(self) -> None:
        server = servers.hearth_at(self._port, self._data, self._plan.settings)
        self._stack.callback(server.stop, 0)  # A clean stop would take long, and shows nothing.
        self._server = server
        for pid in harness.descendants(server.pid):
            for thread in Path(f"/proc/{pid}/task").glob("*"):
                with suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread.name), harness.CORES)

    def _kill_and_start(self) -> None:
        self._server.kill()
        self._start_server()

    def _cpu(self) -> Cpu:
        """Return the CPU time of all servers so far, with that of a restart's dry run."""
        pid = self._server.pid
        try:
            stat = Path(f"/proc/{pid}/task/{pid}/stat").read_text()
        except OSError:
            return self._killed_cpu
        ticks = stat.rpartition(")")[2].split()[11:15]
        times_ms = [int(count) * 1000 / os.sysconf("SC_CLK_TCK") for count in ticks]
        main_thread_ms, children_ms = sum(times_ms[:2]), sum(times_ms[2:])
        return self._killed_cpu + Cpu(self._server.cpu_ns() / 1e6 + children_ms, main_thread_ms)


async def _add_voice_channel(data: Path, community: dataset.Community) -> int:
    channel_id = community.channels[-1] + 1
    voice = Channel(id=channel_id, guild_id=community.id, type=ChannelType.GUILD_VOICE, name="talk")
    store = await SqlMetadataStore.open(data / seed.DATABASE)
    await store.commit([voice], [])
    await store.close()
    return channel_id


def main() -> None:
    plan = msgspec.json.decode(sys.argv[1], type=Plan)
    with ExitStack() as stack:
        run = Run(stack, plan)
        os.sched_setaffinity(0, {harness.LOAD_CORE})
        uvloop.run(run.measure())
    Path(plan.output).write_bytes(msgspec.json.encode(run.phases))


if __name__ == "__main__":
    main()

"""Measures an evening of people who use the web client over the built-in TLS.

For other sizes, or to profile the server, run `python -m perf.scenarios.server.evening --help`.
"""

import argparse
import os
import ssl
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import AsyncExitStack, ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import uvloop

from perf.support import harness
from perf.support.evening import dataset, deployment
from perf.support.evening.crowd import Crowd, connect
from perf.support.evening.page import p99_ms
from perf.support.harness import Server, progress
from perf.support.registry import Result, Scale, scenario

SERVER_LOG = harness.BUILD / "hearth.log"

LEAD_IN_S = 4
"""Unmeasured load before each slice, which fills the batches of the server and the clients."""


@dataclass
class Side:
    """One server with its people, and the totals of its measured slices."""

    name: str
    server: Server
    crowd: Crowd
    seconds: float = 0
    cpu_ms: float = 0
    received_bytes: int = 0
    memory_mb: float = 0
    delays_s: list[float] = field(default_factory=list[float])
    counts: Counter[str] = field(default_factory=Counter[str])
    sizes: Counter[str] = field(default_factory=Counter[str])

    @property
    def core_percent(self) -> float:
        return self.cpu_ms / self.seconds / 10

    @property
    def member_bytes_per_s(self) -> float:
        return self.received_bytes / self.seconds / len(self.crowd.people)

    @property
    def p99_ms(self) -> float:
        return p99_ms(self.delays_s)

    async def measure_slice(self, seconds: float) -> None:
        crowd, recorder = self.crowd, self.crowd.recorder
        await crowd.act(LEAD_IN_S, crowd.plan(LEAD_IN_S))
        for observations in (recorder.delays_s, recorder.counts, recorder.sizes):
            observations.clear()
        log_bytes = SERVER_LOG.stat().st_size
        cpu_ns, received_bytes = self.server.cpu_ns(), crowd.received_bytes
        await crowd.act(seconds, crowd.plan(seconds))
        self.seconds += seconds
        self.cpu_ms += (self.server.cpu_ns() - cpu_ns) / 1e6
        self.received_bytes += crowd.received_bytes - received_bytes
        self.counts += recorder.counts
        self.sizes += recorder.sizes
        self.memory_mb = max(self.memory_mb, self.server.rss_bytes() / 1e6)
        await crowd.settle()
        self.delays_s += recorder.delays_s
        if b"overload began" in SERVER_LOG.read_bytes()[log_bytes:]:
            raise harness.BenchmarkError(f"{self.name}: the server shed some of the load")

    def report(self) -> None:
        progress(
            f"  {self.name}: {self.core_percent:.1f}% of a core, {self.memory_mb:.0f} MB, "
            f"{self.member_bytes_per_s:.0f} B/s per member, "
            f"p99 {self.p99_ms:.0f} ms of {len(self.delays_s)} deliveries"
        )
        for kind, count in self.counts.most_common():
            kilobytes = self.sizes[kind] / 1000 / self.seconds
            progress(f"    {count / self.seconds:7.1f}/s {kilobytes:7.1f} KB/s  {kind}")


def measure(sizes: Sequence[int], rounds: int, seconds: float) -> list[Side]:
    """Run a server for each number of people, and alternate the load."""
    harness.BUILD.mkdir(exist_ok=True)
    started: list[tuple[dataset.Population, Server, ssl.SSLContext]] = []
    directories: list[Path] = []

    async def run() -> list[Side]:
        sides: list[Side] = []
        async with AsyncExitStack() as crowds:
            for population, server, context in started:
                name, start = f"{len(population.tokens)} people", time.monotonic()
                crowd = connect(population, [server.port], context)
                sides.append(Side(name, server, await crowds.enter_async_context(crowd)))
                progress(
                    f"  {name}: online after {time.monotonic() - start:.0f} s, pid={server.pid}"
                )
            for _ in range(rounds):
                for side in sides:
                    await side.measure_slice(seconds)
        return sides

    with ExitStack() as stack:
        for online in sizes:
            data = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=harness.BUILD)), "data")
            population = dataset.copy_cached(data, online)
            server, context = deployment.start(data)
            started.append((population, stack.enter_context(server), context))
            directories.append(data)
        os.sync()
        os.sched_setaffinity(0, {harness.LOAD_CORE})
        stack.callback(os.sched_setaffinity, 0, harness.CORES)
        sides = uvloop.run(run())
        for side, data in zip(sides, directories, strict=True):
            side.server.stop()
            side.report()
            progress(f"    {deployment.check_read_marks(data, side.crowd)} read marks stored")
    return sides


@scenario(
    "evening.core",
    "evening.memory",
    "evening.traffic",
    "evening.delivery",
    rounds=2,
)
def evening(scale: Scale) -> list[Result]:
    """Measure what 2,000 people cost the server."""
    [side] = measure([scale.of(2000, 200)], scale.rounds, scale.of(15, 5))
    return [
        Result("evening.core", f"{side.core_percent:.0f}", "", None),
        Result("evening.memory", f"{side.memory_mb:.0f}", "", None),
        Result("evening.traffic", f"{side.member_bytes_per_s:.0f}", "", None),
        Result("evening.delivery", f"{side.p99_ms:.0f}", "", None),
    ]


@scenario("evening.scale", rounds=2)
def evening_scale(scale: Scale) -> list[Result]:
    """Compare the cost per person with ten times the people, in ten times the communities."""
    online = scale.of(1000, 200)
    small, large = measure([online, 10 * online], scale.rounds, scale.of(15, 5))
    scaled, base = large.core_percent / 10, small.core_percent
    text = f"{scaled / base:.2f}; {scaled:.1f} against {base:.1f} % of a core per {online} people"
    return [Result("evening.scale", text, "≤ 1.5", scaled / base <= 1.5)]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Run an evening without recording it.")
    parser.add_argument("--online", type=int, default=500)
    parser.add_argument("--seconds", type=float, default=15)
    args = parser.parse_args()
    measure([args.online], 1, args.seconds)

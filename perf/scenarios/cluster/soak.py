"""Records the results of the cluster's soak tests and simulation."""

from __future__ import annotations

import os
import re
import subprocess
import sys

from perf.support.harness import BenchmarkError, format_spread, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.integration.chaos import GAP_S, PAUSE_S, SEEDS
from tests.support.paths import ROOT
from tests.support.sim.gossip import SETTLE_S, Cluster

NODES = 100


def _run_soak_test(test: str, **env: str) -> str:
    """Run a long test, and return its output. The caller judges it."""
    command = sys.executable, "-m", "pytest", "-q", "--tb=short", "--tier=soak", test
    lines: list[str] = []
    with subprocess.Popen(
        command,
        cwd=ROOT,
        env=os.environ | {"HEARTH_SOAK": "1"} | env,
        stdout=subprocess.PIPE,
        text=True,
    ) as running:
        for line in running.stdout or ():
            progress(f"  {line.rstrip()}")
            lines.append(line)
    return "".join(lines)


def _values(output: str, name: str) -> list[float]:
    return [float(item) for item in re.findall(rf" {name}=([\d.]+)", output)]


@scenario("failures.text", "failures.voice", "failures.sessions")
def failures(scale: Scale) -> list[Result]:
    """A run that loses, duplicates or reorders a message has no result."""
    runs = scale.of(SEEDS, 3)
    output = _run_soak_test(
        "tests/integration/cluster/test_chaos.py::test_random_failures",
        HEARTH_SEEDS=",".join(map(str, range(runs))),
    )
    pauses, gaps = _values(output, "pause_s"), _values(output, "gap_s")
    if len(pauses) != runs:
        raise BenchmarkError(f"only {len(pauses)} of {runs} runs passed their checks")
    messages, lost = sum(_values(output, "messages")), sum(_values(output, "elsewhere"))
    text = f"{max(pauses):.1f}; {messages:.0f} messages, none lost, doubled or out of order"
    voice = f"{max(gaps):.1f}; {output.count('had_room=True')} failed nodes had the call"
    return [
        Result("failures.text", text, f"≤ {PAUSE_S:.0f}", max(pauses) <= PAUSE_S),
        Result("failures.voice", voice, f"≤ {GAP_S:.0f}", max(gaps) <= GAP_S),
        Result("failures.sessions", f"{lost:.0f}", "0", not lost),
    ]


@scenario("upgrades")
def upgrades(scale: Scale) -> list[Result]:
    """`HEARTH_FORMER` names the checkout of the other version. Without it, nodes only restart."""
    output = _run_soak_test(
        "tests/e2e/cluster/test_rolling_upgrade.py::test_an_hour_of_upgrades",
        HEARTH_HOUR_S=str(scale.of(3600, 1)),
    )
    faults, events = _values(output, "faults"), sum(_values(output, "events"))
    if not any(faults) and "1 passed" not in output:
        raise BenchmarkError("the test did not run to its end")
    result = f"{sum(faults):.0f}; {3 * len(faults)} restarts, {events:.0f} events"
    return [Result("upgrades", result, "0", not any(faults))]


def _settling_s(cluster: Cluster) -> float:
    began = cluster.network.now
    cluster.settle(10 * SETTLE_S)
    return cluster.network.now - began


@scenario("settling")
def gossip_convergence(scale: Scale) -> list[Result]:
    """Report each seed's slowest convergence: after startup, three crashes and a partition."""
    longest: list[float] = []
    for seed in range(scale.of(20, 1)):
        cluster = Cluster(seed, NODES)
        times = [_settling_s(cluster)]
        for machine in cluster.all[-3:]:
            machine.stop()
        times.append(_settling_s(cluster))
        cluster.split()
        cluster.run(12)
        cluster.network.sides.clear()
        longest.append(max(*times, _settling_s(cluster)))
    return [
        Result("settling", format_spread(longest, 1), f"≤ {SETTLE_S:.0f}", max(longest) <= SETTLE_S)
    ]

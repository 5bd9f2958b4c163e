"""Measures the cost of each action, login and job on an old, big server."""

import asyncio
import shutil
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import click

from perf.support import harness, servers
from perf.support.harness import format_spread, median, progress
from perf.support.lived_in.actions import (
    DELETE_COMMUNITY,
    OPERATOR_EXPORT,
    OWNER_EXPORT,
    list_actions,
)
from perf.support.lived_in.probe import Cost, Probe
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.lived_in.cache import copy_lived_in
from tests.support.lived_in.model import FULL, SMALL

MIN_CPU_MS = 20.0
"""Smaller costs count as this much. They are mostly noise, which would distort a ratio."""

Costs = dict[str, Cost]


async def _run_actions(probe: Probe, words: Sequence[str]) -> Costs:
    costs: Costs = {}

    try:
        for action in list_actions(probe):
            if action.required or not words or any(word in action.name for word in words):
                cost = costs[action.name] = await probe.measure(action.run, action.windows)
                progress(
                    f"  {action.name:44} stall {cost.stall_ms:4.0f} ms  late {cost.late_ms:5.0f} ms"
                    f"  CPU {cost.cpu_ms:6.0f} ms  response {cost.elapsed_s:6.2f} s"
                )
    finally:
        await probe.close()
    return costs


def measure(factor: float, words: Sequence[str] = (), source: Path | None = None) -> Costs:
    """Run the actions that have one of the words in their name, or all, on a copy of the data."""
    progress(f"  the lived-in server at size {factor:g}")
    folder = harness.BUILD / "lived-in"
    shutil.rmtree(folder, ignore_errors=True)
    data = folder / "data"
    if source is None:
        copy_lived_in(data, factor)
    else:
        shutil.copytree(source, data)
    with servers.instrumented(data, "perf.support.lived_in.server") as process:
        costs = asyncio.run(_run_actions(Probe(process, data), words))
    shutil.rmtree(folder)
    return costs


def _result(key: str, values: Values, goal: float, digits: int) -> Result:
    return Result(key, format_spread(values, digits), f"≤ {goal:g}", median(values) <= goal)


def _worst(key: str, by_action: dict[str, Values], goal: float, digits: int) -> Result:
    """Return the figure of the action with the highest median, and name the five highest."""
    names = sorted(by_action, key=lambda name: median(by_action[name]), reverse=True)
    result = _result(key, by_action[names[0]], goal, digits)
    result.result += f"; {names[0]}"
    result.detail = {name: round(median(by_action[name]), digits) for name in names[:5]}
    return result


@scenario(
    "livedin.stall", "livedin.write", "livedin.growth", "livedin.export", rounds=3, timeout_s=3600
)
def livedin(scale: Scale) -> list[Result]:
    """Run all actions with a tenth of the data, and with all of it."""
    factor = 10 * SMALL if scale.quick else FULL
    stalls, growths = defaultdict[str, Values](list), defaultdict[str, Values](list)
    writes: Values = []
    exports: Values = []
    for _ in range(scale.rounds):
        tenth, full = measure(factor / 10), measure(factor)
        for name, cost in full.items():
            stalls[name].append(max(cost.stall_ms, tenth[name].stall_ms))
            growths[name].append(cost.cpu_ms / max(tenth[name].cpu_ms, MIN_CPU_MS))
        writes.append(full[DELETE_COMMUNITY].slowest_write_s)
        exports.append(full[OPERATOR_EXPORT].elapsed_s / full[OWNER_EXPORT].elapsed_s)
    return [
        _worst("livedin.stall", stalls, 50, 0),
        _result("livedin.write", writes, 0.25, 2),
        _worst("livedin.growth", growths, 12, 1),
        _result("livedin.export", exports, 1.2, 2),
    ]


@click.command()
@click.argument("words", nargs=-1)
@click.option("--factor", type=click.FloatRange(0, 1), default=FULL, help="The size of the data.")
@click.option("--data", type=click.Path(exists=True, path_type=Path), help="Copy this instead.")
def main(words: tuple[str, ...], factor: float, data: Path | None) -> None:
    """Measure the actions that have one of the WORDS in their name, and record nothing."""
    costs = measure(factor, words, data)
    if DELETE_COMMUNITY in costs:
        progress(f"  slowest other write: {costs[DELETE_COMMUNITY].slowest_write_s:.2f} s")


if __name__ == "__main__":
    main()

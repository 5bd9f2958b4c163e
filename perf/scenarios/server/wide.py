"""Times each feature through each interface, at a usual size and at ten times that."""

import secrets
import time
from collections.abc import Sequence
from functools import partial

import click

from perf.support.harness import BUILD, progress
from perf.support.registry import Result, Scale, scenario
from perf.support.wide.archive import list_archive_cases
from perf.support.wide.cli import list_cli_cases
from perf.support.wide.gateway import list_gateway_cases
from perf.support.wide.report import RANKINGS, Rows, format_rankings, format_row, rank
from perf.support.wide.rest import list_console_cases, list_rest_cases
from perf.support.wide.rows import Part, Run
from perf.support.wide.runner import measure_cases
from perf.support.wide.voice import list_voice_cases
from perf.support.wide.web.walk import measure_screens

PARTS: dict[str, Part] = {
    "rest": partial(measure_cases, list_rest_cases),
    "console": partial(measure_cases, list_console_cases),
    "gateway": partial(measure_cases, list_gateway_cases),
    "voice": partial(measure_cases, list_voice_cases),
    "cli": partial(measure_cases, list_cli_cases),
    "archive": partial(measure_cases, list_archive_cases),
    "client": measure_screens,
}
"""The interfaces, by the names that select them."""

WORST = 12
"""How many cases each ranking lists."""

ALL_ROWS = BUILD / "wide.txt"

MAX_GROWTH, MAX_STALL_MS = 12, 50


def measure(run: Run, parts: Sequence[str], count: int = WORST) -> Rows:
    """Run these parts, and print their worst cases."""
    progress(f"  seed {run.seed}")
    rows: Rows = {part: [] for part in parts}
    BUILD.mkdir(exist_ok=True)
    try:
        with ALL_ROWS.open("w") as log:
            for part in parts:
                began = time.monotonic()
                for row in PARTS[part](run):
                    rows[part].append(row)
                    print(f"{format_row(row)} ({part})", file=log, flush=True)
                progress(f"  {part}: {len(rows[part])} cases in {time.monotonic() - began:.0f} s")
    finally:  # A failed or interrupted run still shows what it has found.
        print(*format_rankings(rows, count), sep="\n", flush=True)
    return rows


def _new_seed() -> int:
    return secrets.randbelow(1_000_000)


def _worst(key: str, rows: Rows, ranking: str, goal: float) -> Result:
    """Return the figure of the worst case, and name the five worst."""
    value_of = RANKINGS[ranking]
    worst = rank(rows, value_of)[:5]
    value = value_of(worst[0])
    detail = {row.name: round(value_of(row), 1) for row in worst}
    return Result(key, f"{value:.1f}; {worst[0].name}", f"≤ {goal}", value <= goal, detail)


@scenario("wide.cpu", "wide.memory", "wide.stall", "wide.read_marks", rounds=1, timeout_s=3600)
def wide(scale: Scale) -> list[Result]:
    """Run all parts."""
    rows = measure(Run(_new_seed(), scale.quick), [*PARTS])
    # A page's main thread holds up nobody else.
    of_server = {part: rows[part] for part in rows if part != "client"}
    results = [
        _worst("wide.cpu", rows, "Growth in CPU", MAX_GROWTH),
        _worst("wide.memory", rows, "Growth in memory", MAX_GROWTH),
        _worst("wide.stall", of_server, "Longest stall", MAX_STALL_MS),
    ]
    if marks := [row for row in rows["rest"] if row.name == "ack_bulk of posts"]:
        results.append(_worst("wide.read_marks", {"rest": marks}, "Growth in CPU", MAX_GROWTH))
    return results


@click.command()
@click.argument("parts", nargs=-1, type=click.Choice([*PARTS]))
@click.option("-k", "pattern", default="", help="A regular expression for the cases' names.")
@click.option("--seed", type=int, default=_new_seed, help="Repeat the data of an earlier run.")
@click.option("--worst", default=WORST, help="How many cases each ranking lists.")
@click.option("--quick", is_flag=True, help="Run only a few cases.")
def main(parts: tuple[str, ...], pattern: str, seed: int, worst: int, quick: bool) -> None:
    """Measure some PARTS, or all, and record nothing."""
    measure(Run(seed, quick, pattern), parts or [*PARTS], worst)


if __name__ == "__main__":
    main()

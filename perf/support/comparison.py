"""Alternates a benchmark between this checkout and another commit (`run.py --against`).

The other commit runs its own perf/run.py, because its server may not open data seeded by this one.
"""

import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

from perf.support.harness import (
    BUILD,
    CORES,
    BenchmarkError,
    cache_dir,
    format_spread,
    progress,
    rotate_order,
)
from perf.support.registry import SCENARIOS, Result, Scale
from tests.support.paths import ROOT

ROUND_SCALES = {
    # A round is too long to alternate, and the quick form has the full load.
    "acks": Scale(quick=True, rounds=3),
    # A round has only two logins.
    "ready": Scale(quick=False, rounds=5),
}

MIN_IDLE_SHARE = 0.75
"""The machine counts as busy if its cores are less idle than this before any round."""


def prepare(revision: str) -> Path:
    """Export a commit to a directory named after it, build its client, and compile both servers."""
    command = ["git", "rev-parse", "--verify", "--short=8", f"{revision}^{{commit}}"]
    parsed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if parsed.returncode:
        raise BenchmarkError(f"{revision} is not a commit")
    tree = BUILD / "commits" / parsed.stdout.strip()
    stamp = tree / ".prepared"
    if not stamp.exists():
        shutil.rmtree(tree, ignore_errors=True)
        _export(tree)
        _warm_up(tree)
        # With this checkout's client, the browser benchmarks would compare it with itself.
        subprocess.run([sys.executable, "packaging/build_web.py", "build"], cwd=tree, check=True)
        stamp.touch()
    _warm_up(ROOT)
    return tree


def _export(tree: Path) -> None:
    command = ["git", "archive", tree.name]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        raise BenchmarkError(f"{tree.name} is not in this clone; fetch the full history")
    tree.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=tree, check=True)


def compare(tree: Path, name: str, scale: Scale) -> list[Result]:
    """Return this checkout's results, with those of `tree` in `detail["against"]`."""
    one_round = Scale(scale.quick, 1)
    if not scale.quick:
        one_round = ROUND_SCALES.get(name, one_round)
    ours: dict[str, list[Result]] = {}
    theirs: list[dict[str, str]] = []
    busy = False
    for order in rotate_order(scale.rounds, [tree.name, "checkout"]):
        for side in order:
            progress(f" {side}")
            os.sched_setaffinity(0, CORES)  # Voice benchmarks pin this process.
            busy = busy or _idle_share() < MIN_IDLE_SHARE
            if side == tree.name:
                theirs.append(_run(tree, name, one_round))
            else:
                for result in SCENARIOS[name].run(one_round):
                    ours.setdefault(result.key, []).append(result)
    return [merge_rounds(rounds, theirs, tree.name, busy) for rounds in ours.values()]


def merge_rounds(
    ours: list[Result], theirs: list[dict[str, str]], commit: str, busy: bool
) -> Result:
    """Combine the rounds of one figure. It meets its goal only if every round does."""
    first, texts = ours[0], [result.result for result in ours]
    met = None if first.met is None else all(result.met for result in ours)
    merged = Result(first.key, _summarize(texts), first.goal, met, {"rounds": texts})
    if before := [figures[first.key] for figures in theirs if first.key in figures]:
        against = {"commit": commit, "result": _summarize(before), "rounds": before, "busy": busy}
        merged.detail["against"] = against
    return merged


def _summarize(texts: list[str]) -> str:
    """Return the median and range of each comma-separated number, or else list the rounds."""
    values = [re.sub(r" \(.*?\)|;.*", "", text) for text in texts]
    try:
        return ", ".join(
            format_spread([*map(float, column)], len(column[0].partition(".")[2]))
            for column in zip(*(value.split(", ") for value in values), strict=True)
        )
    except ValueError:
        return " / ".join(values)


def _warm_up(tree: Path) -> None:
    # A server that has to compile its modules uses more memory.
    _run(tree, "rss", Scale(quick=True, rounds=1))


def _run(tree: Path, name: str, scale: Scale) -> dict[str, str]:
    command = [sys.executable, "perf/run.py", name, f"--rounds={scale.rounds}"]
    command += ["--quick"] if scale.quick else []
    return dict(re.findall(r"^(\S+): (.*?)  goal ", run_in(tree, command), re.MULTILINE))


def run_in(tree: Path, command: list[str]) -> str:
    """Run a Python command that imports the modules in `tree`, and return its output."""
    # The commit needs datasets in its own format, and an old one exports a baseline of its own.
    environment = {"GIT_DIR": str(ROOT / ".git"), **os.environ, "PYTHONPATH": str(tree)}
    if tree != ROOT:
        environment["HEARTH_PERF_CACHE"] = str(cache_dir() / tree.name)
    try:
        return subprocess.check_output(command, cwd=tree, env=environment, text=True)
    except subprocess.CalledProcessError as error:
        raise BenchmarkError(f"the benchmark failed in {tree}") from error


def _idle_share() -> float:
    def ticks() -> list[int]:
        return [*map(int, Path("/proc/stat").read_text().split()[1:9])]

    before = ticks()
    time.sleep(0.5)
    spent = [end - start for start, end in zip(before, ticks(), strict=True)]
    return (spent[3] + spent[4]) / sum(spent)  # idle and iowait

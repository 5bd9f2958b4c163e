"""Measure Hearth against its goals and against other servers: `make bench`.

run.py [--quick] [--rounds N] [SCENARIO …]        without names: all; --list shows the names
run.py headline                                   the figures in the README
run.py scaleout                                   the costs and ceilings of a cluster
run.py missing                                    the figures without a recorded result
run.py --against COMMIT [--rounds N] SCENARIO …   alternate with a commit, and print both
run.py --note KEY TEXT                            explain what limits a result
run.py --render                                   regenerate RESULTS.md and the manual's figures
"""

from __future__ import annotations

import argparse
import datetime
import sys
import time
from importlib import import_module
from pathlib import Path

# A script starts with its own directory on the path, but `perf` and `tests` are one level up.
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from perf.support import comparison, harness, report
from perf.support.harness import BenchmarkError, progress
from perf.support.metrics import METRICS
from perf.support.registry import SCENARIOS, Scale, select_scenarios
from tests.support.paths import ROOT


def load_scenarios() -> None:
    """Import every module in perf/scenarios/, which registers its scenarios."""
    for path in sorted(ROOT.glob("perf/scenarios/**/*.py")):
        import_module(".".join(path.relative_to(ROOT).with_suffix("").parts))


def measure(name: str, quick: bool, rounds: int, against: str | None) -> None:
    """Run one benchmark, print its results, and record those that are published."""
    scale = Scale(quick, rounds or (1 if quick else SCENARIOS[name].rounds))
    if against:
        results = comparison.compare(comparison.prepare(against), name, scale)
    else:
        results = SCENARIOS[name].run(scale)
    for figure in results:
        mark = {True: "met", False: "missed", None: ""}[figure.met]
        print(f"{figure.key}: {figure.result}  goal {figure.goal}  {mark}", flush=True)
        if against and (theirs := figure.detail.get("against")):
            busy = " (on a busy machine)" if theirs["busy"] else ""
            print(f"  {theirs['commit']}: {theirs['result']}{busy}", flush=True)
        if figure.key in METRICS and not (quick or against):
            harness.record(
                figure.key,
                result=figure.result,
                goal=figure.goal,
                met=figure.met,
                command=f"python perf/run.py {name}",
                machine=harness.describe_machine(),
                date=datetime.date.today().isoformat(),
                rounds=scale.rounds,
                detail=figure.detail,
            )
    if not (quick or against):
        report.write()
        if absent := {*SCENARIOS[name].keys} - {figure.key for figure in results}:
            raise BenchmarkError(f"no result for {', '.join(sorted(absent))}: see perf/README.md")


def measure_each(names: list[str], command: list[str], timeout_s: float | None) -> list[str]:
    """Run `command NAME` for each benchmark, and return the names of those that failed.

    Separate processes keep one benchmark's crash, hang or CPU affinity from affecting the next.
    """
    failed: list[str] = []
    for name in names:
        progress(name)
        began = time.monotonic()
        limit_s = SCENARIOS[name].timeout_s if timeout_s is None else timeout_s
        if not harness.run_isolated([*command, name], limit_s):
            failed.append(name)
        progress(f"  {name} took {time.monotonic() - began:.0f} s")
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO")
    parser.add_argument("--quick", action="store_true", help="small and short; records nothing")
    parser.add_argument("--against", metavar="COMMIT", help="compare; records nothing")
    parser.add_argument("--rounds", type=int, default=0)
    parser.add_argument("--timeout", type=float, help="seconds for each of several benchmarks")
    parser.add_argument("--list", action="store_true", help="only print the selected names")
    parser.add_argument("--note", nargs=2, metavar=("KEY", "TEXT"))
    parser.add_argument("--render", action="store_true", help="only regenerate the pages")
    args = parser.parse_args()
    if args.note:
        harness.annotate(*args.note)
    if args.note or args.render:
        report.write()
        return 0
    load_scenarios()
    names = select_scenarios(args.scenarios)
    if unknown := [name for name in names if name not in SCENARIOS]:
        parser.error(f"unknown scenario {', '.join(unknown)}; choose from {', '.join(SCENARIOS)}")
    if args.list:
        print("\n".join(names))
    elif len(names) == 1:
        measure(names[0], args.quick, args.rounds, args.against)
    else:
        command = [sys.executable, __file__, f"--rounds={args.rounds}"]
        command += ["--quick"] if args.quick else []
        command += [f"--against={args.against}"] if args.against else []
        if failed := measure_each(names, command, args.timeout):
            raise BenchmarkError(" ".join(failed))
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except BenchmarkError as error:
        sys.exit(f"failed: {error}")

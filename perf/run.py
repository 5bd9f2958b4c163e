"""Measure Hearth against its goals and against other servers: `make bench`.

run.py [--quick] [--year] [--rounds N] [SCENARIO …]   without names: all; --list shows the names
run.py --note KEY TEXT                                explain what limits a figure that misses

With --year, the server also holds a year of data, and the results are stored separately: their keys
begin with "year.", also for --note.
"""

from __future__ import annotations

import argparse
import datetime
import sys
from pathlib import Path

# A script starts with its own directory on the path, but `perf` and `tests` are one level up.
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from perf.scenarios.client import bundle_size, cold_load, command_picker, scrolling
from perf.scenarios.cluster import (
    browser_failover,
    jobs,
    many_guilds,
    soak,
    standbys,
    worker_failover,
)
from perf.scenarios.cluster import failover as cluster_failover
from perf.scenarios.gateway import connections, large_guilds
from perf.scenarios.messages import delivery as message_delivery
from perf.scenarios.messages import files, interactions, threads, webhooks
from perf.scenarios.moderation import automod, members, raids
from perf.scenarios.notifications import delivery, push
from perf.scenarios.server import (
    certificates,
    console,
    executable,
    imports,
    oversized_requests,
    startup,
    upgrade_snapshot,
    year_of_data,
)
from perf.scenarios.voice import capacity, failover, forwarding, processes, recovery
from perf.support import harness, seed, year_dataset
from perf.support.harness import BenchmarkError, progress
from perf.support.registry import SCENARIOS, Scale

MODULES = (
    processes,
    threads,
    recovery,
    forwarding,
    cluster_failover,
    cold_load,
    connections,
    members,
    console,
    automod,
    failover,
    jobs,
    bundle_size,
    files,
    message_delivery,
    delivery,
    oversized_requests,
    browser_failover,
    executable,
    large_guilds,
    command_picker,
    soak,
    push,
    capacity,
    scrolling,
    upgrade_snapshot,
    standbys,
    startup,
    certificates,
    imports,
    interactions,
    raids,
    worker_failover,
    many_guilds,
    year_of_data,
    webhooks,
)
"""Importing these modules registers their scenarios."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW")
    parser.add_argument("--quick", action="store_true", help="small and short; records nothing")
    parser.add_argument("--year", action="store_true", help="on top of a year's data")
    parser.add_argument("--rounds", type=int, default=0)
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--note", nargs=2, metavar=("KEY", "TEXT"))
    given = parser.parse_args()
    if given.list:
        print("\n".join(SCENARIOS))
        return 0
    if given.note:
        harness.annotate(*given.note)
        harness.render()
        return 0
    unknown = [name for name in given.rows if name not in SCENARIOS]
    if unknown:
        parser.error(f"no row {', '.join(unknown)}; there are {', '.join(SCENARIOS)}")
    scale = Scale(given.quick, given.rounds or (1 if given.quick else 5))
    if given.year:
        seed.under = year_dataset.load_or_create(given.quick).data
    apart = "year." if given.year else ""
    option = " --year" if given.year else ""
    failed = 0
    for name in given.rows or SCENARIOS:
        progress(name)
        try:
            results = SCENARIOS[name](scale)
        except BenchmarkError as error:
            progress(f"  not measured: {error}")
            failed = 1
            continue
        for figure in results:
            mark = {True: "met", False: "missed", None: ""}[figure.met]
            print(f"{figure.key}: {figure.result}  goal {figure.goal}  {mark}", flush=True)
            if not given.quick:
                harness.record(
                    figure.key if figure.key.startswith("year.") else apart + figure.key,
                    result=figure.result,
                    goal=figure.goal,
                    met=figure.met,
                    command=f"python perf/run.py{option} {name}",
                    machine=harness.describe_machine(),
                    date=datetime.date.today().isoformat(),
                    rounds=scale.rounds,
                    detail=figure.detail,
                )
                harness.render()
    return failed


if __name__ == "__main__":
    sys.exit(main())

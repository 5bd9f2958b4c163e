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

from perf import (
    apart,
    archives,
    automod,
    breaks,
    calls,
    certificates,
    clusters,
    cold,
    console,
    crowd,
    desk,
    gaps,
    harness,
    imports,
    interactions,
    jobs,
    loading,
    media,
    messages,
    notified,
    overfill,
    own_pauses,
    packaged,
    pauses,
    picker,
    proofs,
    pushes,
    raids,
    rooms,
    scrolling,
    seed,
    snapshots,
    standbys,
    starts,
    successors,
    towns,
    used,
    webhooks,
    year,
)
from perf.harness import Failed, say
from perf.rows import ROWS, Scale

MODULES = (
    apart,
    archives,
    breaks,
    calls,
    clusters,
    cold,
    crowd,
    desk,
    console,
    automod,
    gaps,
    jobs,
    loading,
    media,
    messages,
    notified,
    overfill,
    own_pauses,
    packaged,
    pauses,
    picker,
    proofs,
    pushes,
    rooms,
    scrolling,
    snapshots,
    standbys,
    starts,
    certificates,
    imports,
    interactions,
    raids,
    successors,
    towns,
    used,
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
        print("\n".join(ROWS))
        return 0
    if given.note:
        harness.annotate(*given.note)
        harness.render()
        return 0
    unknown = [name for name in given.rows if name not in ROWS]
    if unknown:
        parser.error(f"no row {', '.join(unknown)}; there are {', '.join(ROWS)}")
    scale = Scale(given.quick, given.rounds or (1 if given.quick else 5))
    if given.year:
        seed.under = year.lived(given.quick).data
    apart = "year." if given.year else ""
    option = " --year" if given.year else ""
    failed = 0
    for name in given.rows or ROWS:
        say(name)
        try:
            figures = ROWS[name](scale)
        except Failed as error:
            say(f"  not measured: {error}")
            failed = 1
            continue
        for figure in figures:
            mark = {True: "met", False: "missed", None: ""}[figure.met]
            print(f"{figure.key}: {figure.result}  goal {figure.goal}  {mark}", flush=True)
            if not given.quick:
                harness.record(
                    figure.key if figure.key.startswith("year.") else apart + figure.key,
                    result=figure.result,
                    goal=figure.goal,
                    met=figure.met,
                    command=f"python perf/run.py{option} {name}",
                    machine=harness.machine(),
                    date=datetime.date.today().isoformat(),
                    rounds=scale.rounds,
                    detail=figure.detail,
                )
                harness.render()
    return failed


if __name__ == "__main__":
    sys.exit(main())

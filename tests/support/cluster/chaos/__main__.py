"""Injects seeded faults into full servers under load, and checks that they recover."""

import argparse
import asyncio
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from fnmatch import filter as match
from pathlib import Path
from random import Random

import aiohttp

from tests.support.cluster.chaos.clients import Api
from tests.support.cluster.chaos.deployment import Deployment
from tests.support.cluster.chaos.faults import KINDS
from tests.support.cluster.chaos.machines import SANDBOX, eventually
from tests.support.cluster.chaos.monitor import Monitor
from tests.support.cluster.chaos.rounds import REBALANCE_S, Round, draw
from tests.support.cluster.chaos.workload import Workload
from tests.support.paths import ROOT


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("make chaos", description=__doc__, epilog=" ".join(KINDS))
    add = parser.add_argument
    add("kinds", nargs="*", metavar="KIND[:SECONDS]", help="only these faults; * is a wildcard")
    add("--seed", type=int, default=1)
    add("--rounds", type=int, help="default: one of each kind")
    add("--first", type=int, default=1, help="the first round's number, to replay or split a run")
    add("--keep-going", action="store_true", help="restart the nodes after a failure, and go on")
    add("--logs", type=Path, default=ROOT / "build/chaos", help="where failed rounds' logs go")
    add("--nodes", type=int, choices=(1, 3), default=3, help="1 is a machine without a cluster")
    add("--workers", type=int, default=1, help="workers per node; several get a voice process too")
    add("--cassandra", type=int, choices=(1, 3), default=1, help="Cassandra nodes")
    add("--shards", type=int, choices=(0, 1, 3), default=3, help="Valkey primaries")
    add("--sandboxed", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    absent = ["peer"] * (options.nodes == 1) + ["valkey"] * (options.shards == 0)
    absent += ["helper"] * (options.workers == 1)
    possible = [kind for kind in KINDS if not any(word in kind for word in absent)]
    patterns, options.kinds = options.kinds or ["*"], []
    for pattern, _, seconds in (each.partition(":") for each in patterns):
        found = match(possible, pattern) or parser.error(f"no fault matches {pattern}")
        options.kinds += (f"{kind}:{seconds}" for kind in found)
    return options


def report(*words: object) -> None:
    print(*words, flush=True)  # noqa: T201


async def run(options: argparse.Namespace, http: aiohttp.ClientSession) -> bool:
    """Play the rounds, and return whether all passed."""
    seed, began_at = options.seed, time.monotonic()
    deployment = Deployment(
        options.sandboxed, options.nodes, options.workers, options.cassandra, options.shards
    )
    await deployment.engines.create()
    await deployment.start()
    api = Api(http, deployment.nodes)
    workload, monitor = Workload(api), Monitor(deployment, api)
    await workload.create()
    await eventually(monitor.check_settled, REBALANCE_S)
    report(f"seed={seed} setup_s={time.monotonic() - began_at:.0f} data={options.sandboxed}")
    numbers = range(options.first, options.first + (options.rounds or len(options.kinds)))
    failed: list[int] = []
    for number in numbers:
        kind, duration_s = draw(seed, number, options.kinds)
        played, began_at = Round(deployment, api, workload, monitor), time.monotonic()
        await played.run(kind, duration_s, Random(f"{seed} {number} fault"))
        verdict, total_s = "FAILED" if played.failures else "ok", time.monotonic() - began_at
        report(number, verdict, kind, *played.facts, f"{total_s=:.0f}")
        if played.failures:
            failed.append(number)
            played.save_logs(folder := options.logs / f"seed{seed}-round{number}-{kind}")
            for line in *played.failures, f"logs: {folder}; replay: --first {number} --rounds 1":
                report("   ", line)
            if not options.keep_going:
                return False
            if number != numbers[-1]:
                await played.reset()
    report(f"passed={len(numbers) - len(failed)} {failed=}")
    return not failed


async def run_and_exit(options: argparse.Namespace) -> None:
    connector = aiohttp.TCPConnector(limit=0, keepalive_timeout=2)
    async with aiohttp.ClientSession(connector=connector) as http:
        os._exit(0 if await run(options, http) else 1)  # The sandbox ends all servers.


def main() -> None:
    options = parse_options()
    if options.sandboxed and os.getppid() == 1:
        asyncio.run(run_and_exit(options))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="hearth-chaos-", ignore_cleanup_errors=True) as folder:
        command = *SANDBOX, sys.executable, *sys.orig_argv[1:], "--sandboxed", folder
        if code := subprocess.call(command):
            (target := options.logs / f"seed{options.seed}").mkdir(parents=True, exist_ok=True)
            for log in Path(folder).glob("*.log"):
                shutil.copy(log, target)
    sys.exit(code)


if __name__ == "__main__":
    main()

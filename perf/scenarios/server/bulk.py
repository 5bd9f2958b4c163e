"""Measures the jobs that move all of a community's data, and the start of the command line."""

import os
import resource
import shutil
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import uvloop

from perf.support import harness, servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, ratios, scenario
from tests.support.lived_in.__main__ import write_directory
from tests.support.lived_in.model import Shape
from tests.support.lived_in.server import LivedInServer
from tests.support.paths import ROOT

SHAPE = Shape(
    members=20_000,
    channels=450,
    roles=240,
    archived_threads=4_400,
    active_threads=100,
    messages=40_400,  # The threads add 14,600.
    bans=2_000,
    audit_entries=2_000,
    invites=100,
    read_states=3,
    reactions=1_000,
    votes=2_000,
    other_guilds=1,
    friends=4,
)
"""One community, and little that only the backup would copy."""

GOALS = {"import": 20, "export": 3, "download": 1.5}
COMMAND_GOAL, COMMAND_ROUNDS = 5, 40
BYTECODE = harness.BUILD / "bytecode"

POLL_INTERVAL_S, MAX_IDLE_CPU, IDLE_POLLS = 0.25, 0.03, 3
"""The server is idle when it has used less than this share of a core in so many polls in a row."""

CPU = defaultdict[str, Values]
"""CPU seconds by job, with one value for each round."""


def _cpu_s(server: Server) -> float:
    """Return the CPU time of a server and its children, including those that have ended."""
    fields = Path(f"/proc/{server.pid}/stat").read_text().rpartition(")")[2].split()
    ended_ticks = int(fields[13]) + int(fields[14])
    return server.cpu_ns() / 1e9 + ended_ticks / os.sysconf("SC_CLK_TCK")


def _settle(server: Server) -> float:
    """Wait until a server is idle, and return its CPU time when it was last busy."""
    busy_s = last_s = _cpu_s(server)
    idle_polls = 0
    while idle_polls < IDLE_POLLS:
        time.sleep(POLL_INTERVAL_S)
        cpu_s = _cpu_s(server)
        idle_polls += 1
        if cpu_s - last_s > MAX_IDLE_CPU * POLL_INTERVAL_S:
            busy_s, idle_polls = cpu_s, 0
        last_s = cpu_s
    return busy_s


def _measure(server: Server, cpu: CPU, name: str, job: Callable[[], Any]) -> Any:
    """Run a job, add its CPU time with that of its background work, and return its result."""
    _settle(server)
    before_s = _cpu_s(server)
    result = job()
    cpu[name].append(_settle(server) - before_s)
    progress(f"  {name:8} {cpu[name][-1]:6.2f} s of CPU")
    return result


def copy_out(data: Path, export: Path, cpu: CPU) -> None:
    """Back up a server, export its community to `export`, and download one member's data."""
    backup = data.with_name("backup")
    with servers.hearth(data) as server:
        operator = LivedInServer(data)
        jobs = {
            "backup": ("create_backup", {"directory": str(backup)}),
            "export": ("export_guild", {"guild": str(operator.manifest.guild)}),
            "download": ("export_user", {"user": "regular"}),
        }
        files = {
            name: _measure(server, cpu, name, partial(operator.admin_call, *request))
            for name, request in jobs.items()
        }
    shutil.move(files["export"]["path"], export)
    Path(files["download"]["path"]).unlink()
    shutil.rmtree(backup)


def _wait_for_import(operator: LivedInServer, import_id: str, state: str) -> Any:
    while (run := operator.admin_call("show_import", {"id": import_id}))["state"] != state:
        if run["problem"]:
            raise BenchmarkError(f"the import has stopped: {run['problem']}")
        time.sleep(1)
    return run


def import_export(data: Path, export: Path, cpu: CPU) -> None:
    """Check and import an export on a new server."""
    operator = LivedInServer(data)

    def run_import() -> Any:
        check = operator.admin_call("check_import", {"kind": "dce", "path": str(export)})
        _wait_for_import(operator, check["id"], "checked")
        operator.admin_call("steer_import", {"id": check["id"], "step": "start", "owner": "ann"})
        return _wait_for_import(operator, check["id"], "done")

    with servers.hearth(data) as server:
        operator.create_user("ann")
        run = _measure(server, cpu, "import", run_import)
    shutil.rmtree(data)
    for kind in ("members", "threads", "messages"):
        done, expected = run["done"][kind], run["check"]["counts"][kind]
        if done != expected:
            raise BenchmarkError(f"{done} {kind} were imported, not {expected}")


def _ratio(key: str, values: Values, baseline: Values, goal: float) -> Result:
    shares = ratios(values, baseline)
    detail = {"cpu_s": round(median(values), 4), "baseline_cpu_s": round(median(baseline), 4)}
    return Result(key, format_spread(shares, 1), f"≤ {goal:g}", median(shares) <= goal, detail)


@scenario("bulk.import", "bulk.export", "bulk.download", rounds=3)
def bulk(scale: Scale) -> list[Result]:
    """Compare an import, an export and a data download with a backup of the same data."""
    folder = harness.BUILD / "bulk"
    shutil.rmtree(folder, ignore_errors=True)
    data, export = folder / "data", folder / "export.zip"
    data.mkdir(mode=0o700, parents=True)
    progress("  generating the community")
    uvloop.run(write_directory(data, SHAPE.scale(0.1) if scale.quick else SHAPE))
    cpu = CPU(list)
    for _ in range(scale.rounds):
        copy_out(data, export, cpu)
        import_export(folder / "imported", export, cpu)
    shutil.rmtree(folder)
    return [_ratio(f"bulk.{name}", cpu[name], cpu["backup"], goal) for name, goal in GOALS.items()]


def _command_cpu_s(command: list[str]) -> float:
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTHONPYCACHEPREFIX": str(BYTECODE)}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, check=True, env=environment, stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


@scenario("commands.help", "commands.health", rounds=COMMAND_ROUNDS)
def commands(scale: Scale) -> list[Result]:
    """Compare `hearth --help` and `hearth health` with starting Python."""
    data = harness.BUILD / "commands"
    shutil.rmtree(data, ignore_errors=True)
    hearth = str(Path(sys.executable).with_name("hearth"))
    lines = {
        "python": [sys.executable, "-c", "pass"],
        "help": [hearth, "--help"],
        "health": [hearth, "health", "--data", str(data)],
    }
    cpu = CPU(list)
    with servers.hearth(data):
        for line in lines.values():  # The first run compiles the bytecode.
            _command_cpu_s(line)
        for order in harness.rotate_order(scale.rounds, [*lines]):
            for name in order:
                cpu[name].append(_command_cpu_s(lines[name]))
    shutil.rmtree(data)
    return [
        _ratio(f"commands.{name}", cpu[name], cpu["python"], COMMAND_GOAL)
        for name in ("help", "health")
    ]

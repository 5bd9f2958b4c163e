"""Measures the executable's size, and its startup time against a checkout."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path

from perf.support.harness import (
    BUILD,
    BenchmarkError,
    Server,
    format_spread,
    free_port,
    median,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, scenario
from tests.support.paths import ROOT

FILE_MB, UNPACKED_MB, FIRST_S, RATIO = 60, 170, 3, 1.1
OUTPUT_DIR = BUILD / "packaged"


def build(scale: Scale) -> Path:
    """Build the executable for this machine, and return its path."""
    name = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    options = f"ARGS=--out {OUTPUT_DIR / 'dist'}" + (" --fast" if scale.quick else "")
    command = ["make", "dist", f"ARCH={name}", "FORM=executable", options]
    if subprocess.run(command, cwd=ROOT, stdout=subprocess.DEVNULL).returncode:
        raise BenchmarkError("make dist failed")
    return next(OUTPUT_DIR.glob(f"dist/hearth-*-{name}"))


def ready_seconds(program: Path) -> float:
    """Start a server, and return the time until `ready`."""
    port = free_port()
    args = ["serve", "--data", str(OUTPUT_DIR / "data"), "--listen", f"127.0.0.1:{port}"]
    environment = os.environ | {"HEARTH_UNPACKED": str(OUTPUT_DIR / "programs")}
    command = [str(program), *args]
    with Server("hearth", command, port, env=environment, stderr=subprocess.DEVNULL) as server:
        return server.ready_seconds


@scenario("package.size", "package.unpacked", rounds=1)
def package(scale: Scale) -> list[Result]:
    """The first start unpacks the program and creates the data. Later starts do neither."""
    programs = {"file": build(scale), "checkout": Path(sys.executable).with_name("hearth")}
    first: list[float] = []
    ratios: list[float] = []
    for number, order in enumerate(rotate_order(scale.rounds, list(programs)), 1):
        for name in ("data", "programs"):
            shutil.rmtree(OUTPUT_DIR / name, ignore_errors=True)
        os.sync()
        first.append(ready_seconds(programs["file"]))
        later = {name: median([ready_seconds(programs[name]) for _ in range(3)]) for name in order}
        ratios.append(later["file"] / later["checkout"])
        progress(f"  round {number}: first {first[-1]:.2f} s, later {later['file']:.2f} s")
    file_mb = programs["file"].stat().st_size / 1e6
    files = [path for path in (OUTPUT_DIR / "programs").rglob("*") if path.is_file()]
    unpacked_mb = sum(file.stat().st_size for file in files) / 1e6
    shutil.rmtree(OUTPUT_DIR)
    return [
        Result("package.size", f"{file_mb:.0f}", f"≤ {FILE_MB}", file_mb <= FILE_MB),
        Result(
            "package.unpacked", f"{unpacked_mb:.0f}", f"≤ {UNPACKED_MB}", unpacked_mb <= UNPACKED_MB
        ),
        Result(
            "package.first",
            format_spread(first),
            f"< {FIRST_S}",
            median(first) < FIRST_S,
            {"s": first},
        ),
        Result(
            "package.start",
            format_spread(ratios),
            f"≤ {RATIO}",
            median(ratios) <= RATIO,
            {"ratios": ratios},
        ),
    ]

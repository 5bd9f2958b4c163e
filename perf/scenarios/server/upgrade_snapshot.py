"""Measures the snapshot before an upgrade, on a server with 10 GB of images and files."""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from perf.support import harness, large_dataset
from perf.support.harness import BUILD, BenchmarkError, format_spread, median, progress
from perf.support.registry import Result, Scale, scenario

FILE_BYTES = 200_000
"""The average of the year's data."""

GOAL_S = 10.0

PROGRAM = """
import logging, sys, time
from pathlib import Path
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import take_snapshot
logging.basicConfig(level=logging.INFO)
take_snapshot(StoredMetadata(Path(sys.argv[1]), None), time.time(), 0)
"""
"""The work of a start before its migrations."""


def add_files(data: Path, count: int) -> None:
    """Store different files under their hashes."""
    body = os.urandom(FILE_BYTES - 8)
    begun = hashlib.sha256(body)
    for i in range(count):
        digest = begun.copy()
        digest.update(i.to_bytes(8))
        name = digest.hexdigest()
        folder = data / "blobs" / name[:2] / name[2:4]
        folder.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(body + i.to_bytes(8))


@scenario("snapshot")
def snapshot(scale: Scale) -> list[Result]:
    """Make the snapshot of a million messages and 50,000 files, which are not in the disk cache."""
    files, data = scale.of(50_000, 500), BUILD / "snapshot"
    shutil.rmtree(data, ignore_errors=True)
    created = large_dataset.load_or_create(scale.of(1_000_000, 20_000), 200, 30)
    needed = files * FILE_BYTES + (3 << 30)
    BUILD.mkdir(exist_ok=True)
    if shutil.disk_usage(BUILD).free < needed:
        raise BenchmarkError(f"the disk needs {needed / 1e9:.0f} GB of free space")
    times: list[float] = []
    try:
        shutil.copytree(created.data, data, ignore=shutil.ignore_patterns("*.sock", "search.db*"))
        if not (data / "key").exists():
            (data / "key").write_bytes(os.urandom(32))
        add_files(data, files)
        for i in range(scale.rounds):
            shutil.rmtree(data / "upgrades", ignore_errors=True)
            os.sync()
            harness.evict_page_cache(data)
            command = [sys.executable, "-c", PROGRAM, str(data)]
            reported = subprocess.run(command, capture_output=True, text=True).stderr
            found = re.search(r"files=(\d+) seconds=(\S+)", reported)
            if found is None or int(found[1]) < files:
                raise BenchmarkError(f"the snapshot is not whole: {reported}")
            times.append(float(found[2]))
            progress(f"  round {i + 1}: {times[-1]:.1f} s")
    finally:
        shutil.rmtree(data, ignore_errors=True)
    met = median(times) < GOAL_S
    return [Result("snapshot", format_spread(times, 1), f"< {GOAL_S:.0f}", met, {"seconds": times})]

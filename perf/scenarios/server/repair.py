"""Measures `hearth admin repair` against a compaction of the same year of data."""

import random
import shutil
import subprocess
import sys
import time
from contextlib import closing, suppress
from pathlib import Path

from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.store.messages.pages import Branch, PageFile
from hearth.store.messages.scan import LogScan
from perf.scenarios.server.year_of_data import copy_dataset, run_admin
from perf.support import harness
from perf.support.harness import BenchmarkError, format_spread, median
from perf.support.registry import Result, Scale, scenario

GOAL_RATIO = 3.0
GOAL_HEAP_MB = 300


def blank_leaf(path: Path, rng: random.Random) -> None:
    """Blank one page of messages."""
    with closing(PageFile(path)) as file:
        number = LogScan(file).trees[b"messages"].root
        while isinstance(page := file.read(number), Branch):
            number = rng.choice(page.children)[1]
    with path.open("r+b") as output:
        output.seek(number * file.page_size)
        output.write(bytes(file.page_size))


def measure(data: Path, *words: str) -> tuple[float, float, str]:
    """Run an admin command with a cold cache. Return its seconds, peak heap in MB, and output."""
    harness.evict_page_cache(data)
    command = [sys.executable, "-m", "hearth", "admin", "--data", str(data), *words]
    began = time.monotonic()
    heap_bytes = 0
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        while process.poll() is None:
            with suppress(OSError):  # It has just ended.
                heap_bytes = max(heap_bytes, harness.rss_bytes(process.pid, "RssAnon"))
            time.sleep(0.05)
        output = process.communicate()[0]
    if process.returncode:
        raise BenchmarkError(f"{' '.join(words)}: {output}")
    return time.monotonic() - began, heap_bytes / 1e6, output


@scenario("year.repair", "year.repair.heap", rounds=1)
def repair(scale: Scale) -> list[Result]:
    """Compact a stopped server, blank a page of its messages, and repair it from a backup."""
    _, data = copy_dataset(scale)
    backup = data.parent / "backup"
    shutil.rmtree(backup, ignore_errors=True)
    run_admin(data, "backup", str(backup))
    ratios: list[float] = []
    heaps: list[float] = []
    for number in range(scale.rounds):
        compaction_s, _, _ = measure(data, "compact")
        blank_leaf(data / MESSAGES_FILE, random.Random(number))
        harness.evict_page_cache(backup)
        repair_s, heap_mb, output = measure(data, "repair", "--backup", str(backup))
        if "Nothing is lost" not in output or "from the backup: 0." in output:
            raise BenchmarkError(f"the repair has restored nothing: {output}")
        harness.progress(f"  compaction {compaction_s:.1f} s, repair {repair_s:.1f} s")
        ratios.append(repair_s / compaction_s)
        heaps.append(heap_mb)
    shutil.rmtree(backup)
    return [
        Result("year.repair", format_spread(ratios, 1), "≤ 3", median(ratios) <= GOAL_RATIO),
        Result("year.repair.heap", format_spread(heaps, 0), "< 300", max(heaps) < GOAL_HEAP_MB),
    ]

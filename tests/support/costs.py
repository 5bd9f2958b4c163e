"""A pytest plugin that measures the CPU and elapsed time of each test file.

The scheduler starts the files with the highest recorded time first. `--record-costs` updates the
records of the files that ran.
"""

import contextlib
import csv
import os
from collections import Counter, defaultdict
from collections.abc import Generator
from pathlib import Path
from typing import NamedTuple

import pytest

RECORDS = "tests/costs.csv"
MIN_RECORDED_S = 2
MAX_LISTED_FILES = 10


class Cost(NamedTuple):
    """What a file's tests take, with their fixtures, servers and browsers."""

    cpu_s: float
    elapsed_s: float


def recorded_costs(root: Path) -> dict[tuple[str, str], Cost]:
    """Return the recorded cost by tier and file."""
    if not (root / RECORDS).exists():
        return {}
    _, *rows = csv.reader((root / RECORDS).read_text().splitlines())
    return {(tier, file): Cost(float(cpu), float(elapsed)) for tier, file, cpu, elapsed in rows}


def process_tree() -> dict[int, int]:
    """Return the CPU ticks of this process and each descendant, with their reaped children."""
    children: dict[int, list[int]] = defaultdict(list)
    ticks: Counter[int] = Counter()
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):  # The process has just ended.
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
            children[int(fields[1])].append(pid)
            ticks[pid] = sum(map(int, fields[11:15]))
    tree = [os.getpid()]
    for pid in tree:
        tree.extend(children.pop(pid, ()))
    return {pid: ticks[pid] for pid in tree}


def process_tree_cpu_s() -> float:
    """Return the CPU time of this process and its descendants, running or reaped."""
    return sum(process_tree().values()) / os.sysconf("SC_CLK_TCK")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record-costs", action="store_true", help=f"update {RECORDS}")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.record_costs and not config.option.tier:
        raise pytest.UsageError("--record-costs needs --tier")
    config.pluginmanager.register(Meter())
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Summary())


class Meter:
    """Attaches a file's CPU time to its last report, which xdist sends to the controller."""

    def __init__(self) -> None:
        self._previous_s = 0.0
        self._file_s = 0.0

    def pytest_collection_finish(self) -> None:
        self._previous_s = process_tree_cpu_s()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_teardown(self, item: pytest.Item, nextitem: pytest.Item | None) -> None:
        """Measure before the fixtures stop their servers, whose orphans would not be counted."""
        if nextitem is None or nextitem.path != item.path:
            now_s = process_tree_cpu_s()
            self._file_s, self._previous_s = max(now_s - self._previous_s, 0), now_s

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        report.cpu_s, self._file_s = self._file_s, 0.0
        return report


class Summary:
    """Prints the most expensive files, and updates the records."""

    def __init__(self) -> None:
        self._costs: dict[str, Cost] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        cpu_s, elapsed_s = self._costs.get(report.fspath, (0, 0))
        # The report of a crashed worker has no CPU time.
        cpu_s += getattr(report, "cpu_s", 0)
        self._costs[report.fspath] = Cost(cpu_s, elapsed_s + report.duration)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        config = terminalreporter.config
        if config.option.record_costs:
            self._record(config.rootpath, config.option.tier)
        ranked = sorted(self._costs.items(), key=lambda entry: entry[1], reverse=True)
        expensive = [entry for entry in ranked if entry[1].cpu_s >= MIN_RECORDED_S]
        if expensive:
            total_s = sum(cost.cpu_s for cost in self._costs.values())
            terminalreporter.section(f"most expensive files, of {total_s:.0f} s CPU time", "-")
        for file, cost in expensive[:MAX_LISTED_FILES]:
            terminalreporter.write_line(
                f"{cost.cpu_s:5.0f} s CPU {cost.elapsed_s:5.0f} s elapsed  {file}"
            )

    def _record(self, root: Path, tier: str) -> None:
        costs = recorded_costs(root) | {(tier, file): cost for file, cost in self._costs.items()}
        with (root / RECORDS).open("w") as output:
            writer = csv.writer(output, lineterminator="\n")
            writer.writerow(["tier", "file", *Cost._fields])
            writer.writerows(
                [tier, file, *map(round, cost)]
                for (tier, file), cost in sorted(costs.items())
                if max(cost) >= MIN_RECORDED_S and (root / file).exists()
            )

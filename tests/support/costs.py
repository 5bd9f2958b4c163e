"""A pytest plugin that measures the CPU and elapsed time of each test file.

The scheduler starts the files with the highest recorded time first. `--record-costs` updates the
records of the files that ran. They cover the default variants, which run on every commit.
"""

import contextlib
import csv
import os
from collections import Counter, defaultdict
from collections.abc import Generator
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.support import sizes
from tests.support.requirements import UNSUPPORTED
from tests.support.tiers import slow_files

RECORDS = "tests/costs.csv"
MIN_LISTED_S = 2
MAX_LISTED_FILES = 10

MAX_FIXED_CPU_S = 2_700
"""The budget of the tests that run on every commit, on the 2.4 GHz EPYC that recorded them.

It leaves room in CI's hour, because a busy 2 GHz Xeon needs over twice the CPU time.
Scale the budget if you record all files on another machine.
"""

_PARTIAL_OPTIONS = (
    "keyword",
    "markexpr",
    "deselect",
    "lf",
    "stepwise",
    "subject",
    "rotation",
    "setuponly",
    "collectonly",
)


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


def budget_faults(root: Path) -> list[str]:
    """Return what the records lack, and by how much they exceed the budget."""
    costs = recorded_costs(root)
    faults = [
        f"{file} has no recorded cost. Run: make test-slow ARGS='--record-costs {file}'"
        for file in sorted(slow_files(root))
        if ("slow", file) not in costs
    ]
    total_s = sum(cost.cpu_s for (_, file), cost in costs.items() if (root / file).exists())
    if total_s > MAX_FIXED_CPU_S:
        faults.append(
            f"The tests of every commit take {total_s:.0f} s of CPU time, and may take"
            f" {MAX_FIXED_CPU_S} s. Merge tests, move them to a cheaper level, or rotate variants."
        )
    return faults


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
    if config.option.record_costs and not _runs_whole_files(config):
        raise pytest.UsageError(
            "--record-costs measures whole files with their default variants."
            " Select tests only by file or directory, and unset HEARTH_FULL_MATRIX."
        )
    config.pluginmanager.register(Meter())
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Summary())


def _runs_whole_files(config: pytest.Config) -> bool:
    if any(config.getoption(name, None) for name in _PARTIAL_OPTIONS):
        return False
    if any("::" in argument for argument in config.args):
        return False
    # A file's exclusive tests can be in another shard.
    return config.option.shard == "1/1" and not sizes.FULL_MATRIX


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
        self._cut_short: set[str] = set()
        self._is_complete = False

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        cpu_s, elapsed_s = self._costs.get(report.fspath, (0, 0))
        # The report of a crashed worker has no CPU time.
        cpu_s += getattr(report, "cpu_s", 0)
        self._costs[report.fspath] = Cost(cpu_s, elapsed_s + report.duration)
        is_skipped = report.skipped and not hasattr(report, "wasxfail")
        if report.failed or (is_skipped and UNSUPPORTED not in report.longrepr[2]):
            self._cut_short.add(report.fspath)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self) -> Generator[None, object, object]:
        result = yield  # It raises after Ctrl+C, and after a failure with -x.
        self._is_complete = bool(self._costs)
        return result

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        config = terminalreporter.config
        if config.option.record_costs and self._is_complete:
            self._record(config)
            for file in sorted(self._cut_short):
                terminalreporter.write_line(
                    f"a test failed or was skipped, so record again: {file}"
                )
        ranked = sorted(self._costs.items(), key=lambda entry: entry[1], reverse=True)
        expensive = [entry for entry in ranked if entry[1].cpu_s >= MIN_LISTED_S]
        if expensive:
            total_s = sum(cost.cpu_s for cost in self._costs.values())
            terminalreporter.section(f"most expensive files, of {total_s:.0f} s CPU time", "-")
        for file, cost in expensive[:MAX_LISTED_FILES]:
            terminalreporter.write_line(
                f"{cost.cpu_s:5.0f} s CPU {cost.elapsed_s:5.0f} s elapsed  {file}"
            )

    def _record(self, config: pytest.Config) -> None:
        root = config.rootpath
        tier = config.option.tier
        costs = recorded_costs(root)
        if not (config.option.file_or_dir or config.option.ignore or config.option.ignore_glob):
            # The whole tier ran, so the other files have left it.
            costs = {
                key: cost for key, cost in costs.items() if key[0] != tier or key[1] in self._costs
            }
        for file, cost in self._costs.items():
            if file in self._cut_short:
                # Part of the file did not run, so its cost is at least this.
                costs[tier, file] = max(cost, costs.get((tier, file), cost))
            else:
                costs[tier, file] = cost
        with (root / RECORDS).open("w") as output:
            writer = csv.writer(output, lineterminator="\n")
            writer.writerow(["tier", "file", *Cost._fields])
            writer.writerows(
                [tier, file, f"{cost.cpu_s:.1f}", round(cost.elapsed_s)]
                for (tier, file), cost in sorted(costs.items())
                if (root / file).exists()
            )

"""A pytest plugin that records how long each test file takes, with its default variants."""

import csv
from collections import defaultdict
from collections.abc import Generator
from pathlib import Path

import pytest

from tests.support import sizes
from tests.support.requirements import UNSUPPORTED

RECORDS = "tests/costs.csv"

Costs = dict[tuple[str, str], float]
"""Elapsed seconds by tier and file, with three workers on two cores."""

_PARTIAL_OPTIONS = "keyword markexpr deselect lf stepwise subject part shard setuponly collectonly"


def recorded_costs(root: Path) -> Costs:
    """Return the records of the files that still exist."""
    if not (root / RECORDS).exists():
        return {}
    _, *rows = csv.reader((root / RECORDS).read_text().splitlines())
    return {(tier, file): float(cost) for tier, file, cost in rows if (root / file).exists()}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record-costs", action="store_true", help=f"update {RECORDS}")


def pytest_configure(config: pytest.Config) -> None:
    if not config.option.record_costs or hasattr(config, "workerinput"):
        return
    has_filter = any(config.getoption(name, None) for name in _PARTIAL_OPTIONS.split())
    names_a_test = any("::" in argument for argument in config.args)
    if has_filter or names_a_test or sizes.FULL_MATRIX or not config.option.tier:
        raise pytest.UsageError(
            "--record-costs measures whole files with their default variants."
            " Choose a tier, select only by file or directory, and unset HEARTH_FULL_MATRIX."
        )
    config.pluginmanager.register(Recorder())


class Recorder:
    """Adds up the durations of each file's tests, and writes them after the last one."""

    def __init__(self) -> None:
        self._elapsed_s: dict[str, float] = defaultdict(float)
        self._cut_short: set[str] = set()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._elapsed_s[report.fspath] += report.duration
        is_skipped = report.skipped and not hasattr(report, "wasxfail")
        if report.failed or (is_skipped and UNSUPPORTED not in report.longrepr[2]):
            self._cut_short.add(report.fspath)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        result = yield  # It raises after Ctrl+C, and after a failure with -x.
        config = session.config
        terminal = config.pluginmanager.get_plugin("terminalreporter")
        costs = recorded_costs(config.rootpath)
        for file, elapsed_s in self._elapsed_s.items():
            if file in self._cut_short:
                terminal.write_line(f"a test failed or was skipped, so record again: {file}")
            else:
                costs[config.option.tier, file] = elapsed_s
        rows = [f"{tier},{file},{cost:.0f}\n" for (tier, file), cost in sorted(costs.items())]
        (config.rootpath / RECORDS).write_text("".join(["tier,file,elapsed_s\n", *rows]))
        return result

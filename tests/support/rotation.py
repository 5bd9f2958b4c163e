"""A pytest plugin that orders the heavy tests, and reports those that a run did not reach.

Recently changed files come first. The others follow in alphabetical order, from a start that each
commit moves on. The order depends only on the commit, so every full clone of it has the same one.
"""

import subprocess
import textwrap
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest

from tests.support.costs import recorded_costs
from tests.support.deadline import is_out_of_time
from tests.support.outcomes import summarize
from tests.support.tiers import file_of

CYCLE_COMMITS = 200
"""The start passes all files once in this many commits."""

RECENT_COMMITS = 100
"""A fresh clone can't tell which commits a push has added, so this many count as new."""

MAX_CHANGED_S = 600
"""The cost of the changed files that come first. A sweeping change must not stop the rotation."""

MAX_LISTED_FILES = 8


def order_files(root: Path, files: set[str]) -> list[str]:
    """Return the files in the order in which this commit runs them."""
    ordered = sorted(files)
    start = len(ordered) * (_count_commits(root) % CYCLE_COMMITS) // CYCLE_COMMITS
    return list(dict.fromkeys([*_changed_files(root, files), *ordered[start:], *ordered[:start]]))


def _count_commits(root: Path) -> int:
    """Return the length of the history. A shallow clone counts hours to its commit instead."""
    if _git(root, "rev-parse", "--is-shallow-repository") == "true":
        return int(_git(root, "log", "-1", "--format=%ct")) // 3600
    return int(_git(root, "rev-list", "--count", "HEAD") or 0)


def _changed_files(root: Path, files: set[str]) -> list[str]:
    """Return the recently changed files, newest first."""
    # The first commit of a shallow clone has no parent, and seems to add every file.
    log = _git(root, "log", f"-{RECENT_COMMITS}", "--min-parents=1", "--name-only", "--format=")
    costs = recorded_costs(root)
    changed: list[str] = []
    total_s = 0.0
    for file in dict.fromkeys(log.splitlines()):
        if file in files and total_s < MAX_CHANGED_S:
            changed.append(file)
            total_s += costs.get(("slow", file), 1)
    return changed


def _git(root: Path, *arguments: str) -> str:
    """Return Git's output, or nothing in a source archive."""
    if not (root / ".git").exists():
        return ""
    return subprocess.check_output(["git", *arguments], cwd=root, text=True).strip()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--from-file", help="leave out the heavy tests that precede this file")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.part == "heavy" and not hasattr(config, "workerinput"):
        config.pluginmanager.register(LeftOut())


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Generator[None]:
    """Sort after all other plugins."""
    yield
    if config.option.part != "heavy":
        return
    files = order_files(config.rootpath, {file_of(item.nodeid) for item in items})
    if first := config.option.from_file:
        if first not in files:
            raise pytest.UsageError(f"{first} has no heavy tests")
        files = files[files.index(first) :]
    ranks = {file: rank for rank, file in enumerate(files)}
    items[:] = [item for item in items if file_of(item.nodeid) in ranks]
    items.sort(key=lambda item: ranks[file_of(item.nodeid)])


class LeftOut:
    """Names the tests that have no result at the end of a run."""

    def __init__(self) -> None:
        self._collected: list[str] = []
        self._finished: set[str] = set()

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self._collected = [item.nodeid for item in session.items]

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids: list[str]) -> None:
        self._collected = ids

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if (report.when == "call" or not report.passed) and not is_out_of_time(report):
            self._finished.add(report.nodeid)

    @pytest.hookimpl(trylast=True)
    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        files = [file_of(nodeid) for nodeid in self._collected if nodeid not in self._finished]
        lines = [f"left out {len(files)} of {len(self._collected)} heavy tests"]
        if files:
            lines += _count_by_path(files)
            lines.append(f"to run them: make test-slow PART=heavy FROM={files[0]}")
        summarize(terminalreporter, lines)


def _count_by_path(files: list[str]) -> list[str]:
    counts = Counter(files)
    if len(counts) > MAX_LISTED_FILES:
        counts = Counter(file.rpartition("/")[0] for file in files)
    listed = ", ".join(f"{path}({count})" for path, count in counts.items())
    return textwrap.wrap(listed, width=110, initial_indent="  ", subsequent_indent="  ")

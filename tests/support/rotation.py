"""A pytest plugin that leaves further variants out of a run, and runs them in turns instead.

Each variant belongs to one of `TURNS` turns. `--rotation` runs only the variants of one turn.
"""

import re
import subprocess
import textwrap
import time
import zlib
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from tests.support import sizes
from tests.support.deadline import OUT_OF_TIME
from tests.support.exclusive import is_exclusive
from tests.support.scheduling import group

TURNS = 5
"""A prime, so that a CI that sees only every second or third turn still reaches all of them."""

COMMITS_PER_TURN = 50
"""CI may see only the last commit of a push. It misses no turn if it runs at least this often."""

MAX_LISTED_FILES = 8


def current_turn(root: Path) -> int:
    """Return how many turns have passed. Without the full Git history, a turn lasts a day."""
    # Git would otherwise find a repository around an unpacked source archive.
    git = "git", f"--git-dir={root / '.git'}"
    with suppress(OSError, subprocess.CalledProcessError):
        if _output(*git, "rev-parse", "--is-shallow-repository") == "false":
            return int(_output(*git, "rev-list", "--count", "HEAD")) // COMMITS_PER_TURN
    return int(time.time()) // 86_400


def _output(*command: str) -> str:
    return subprocess.check_output(command, stderr=subprocess.DEVNULL, text=True).strip()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rotation", action="store_true", help="run one turn of further variants")
    parser.addoption("--turn", type=int, help="choose that turn (default: by the commit count)")
    parser.addoption("--left-out-file", type=Path, help="append the summary of what was left out")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "rotates: a further variant, which CI runs in its turn")
    if hasattr(config, "workerinput"):
        config.option.turn = config.workerinput["turn"]
    elif config.option.rotation and config.option.turn is None:
        config.option.turn = current_turn(config.rootpath)
    config.pluginmanager.register(Rotation(config))


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Accept a shard or a subject that has no variant in this turn."""
    if session.config.option.rotation and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
        session.exitstatus = pytest.ExitCode.OK


class Rotation:
    """Assigns variants to turns, selects them, and reports those that did not run."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._turns: dict[str, int] = {}
        self._left_out: list[str] = []

    @pytest.hookimpl(wrapper=True)
    def pytest_pycollect_makeitem(
        self, collector: pytest.Collector, name: str
    ) -> Generator[None, Any, Any]:
        """Deal out a function's variants. No selection has removed any of them yet."""
        items = yield
        if not isinstance(items, list):
            return items
        further = [item for item in items if item.get_closest_marker("rotates")]
        if further and len(further) == len(items):
            raise collector.CollectError(
                f"All variants of {name} rotate. Make the setup that most users have its default."
            )
        # Files begin at different turns, which evens out the turns. The offset depends on nothing
        # but the file's name, so that a new test never makes another miss its turn.
        offset = zlib.crc32(collector.nodeid.encode())
        for index, item in enumerate(further):
            self._turns[item.nodeid] = (offset + index) % TURNS
        return items

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Generator[None]:
        """Select after all other plugins, so that a file's shard does not depend on the turn."""
        yield
        dropped = [item for item in items if not self._is_selected(item.nodeid)]
        items[:] = [item for item in items if self._is_selected(item.nodeid)]
        self._config.hook.pytest_deselected(items=dropped)
        self._left_out = [item.nodeid for item in dropped if item.nodeid in self._turns]
        if hasattr(self._config, "workeroutput"):
            self._config.workeroutput["left_out"] = self._left_out
        if self._config.option.rotation:
            _shift_start(items, cycle=self._config.option.turn // TURNS)

    def _is_selected(self, nodeid: str) -> bool:
        option = self._config.option
        if nodeid not in self._turns:
            return not option.rotation
        if sizes.FULL_MATRIX or self._is_named(nodeid):
            return True
        return option.rotation and self._turns[nodeid] == option.turn % TURNS

    def _is_named(self, nodeid: str) -> bool:
        """Return whether the command asks for this variant, and not just for its function."""
        config = self._config
        name = nodeid.partition("::")[2]
        if any(argument.endswith(f"::{name}") for argument in config.args):
            return True
        if config.getoption("lf", False) and nodeid in config.cache.get("cache/lastfailed", {}):
            return True
        parameters = name.lower().partition("[")[2]
        words = {*re.findall(r"[^\s()]+", config.option.keyword.lower())} - {"and", "or", "not"}
        return any(word.rpartition("[")[2] in parameters for word in words)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["turn"] = self._config.option.turn

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        """Take the list from any worker that has not crashed. The controller collects nothing."""
        self._left_out = getattr(node, "workeroutput", {}).get("left_out", self._left_out)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> Generator[None]:
        yield
        if hasattr(self._config, "workerinput"):
            return
        late = [report.nodeid for report in terminalreporter.stats.get(OUT_OF_TIME, ())]
        lines = self._summarize(late)
        for line in lines:
            terminalreporter.write_line(line)
        if file := self._config.option.left_out_file:
            with file.open("a") as output:
                output.writelines(f"{line}\n" for line in lines)

    def _summarize(self, late: list[str]) -> list[str]:
        option = self._config.option
        lines: list[str] = []
        if self._left_out:
            kind = "further variants"
            if option.rotation:
                kind = f"variants outside turn {option.turn % TURNS}"
            lines.append(f"left out {len(self._left_out)} {kind}:")
            lines += _count_by_file(self._left_out)
            lines.append(
                f"  To run them: make test-rotation TURN=0 to {TURNS - 1}, or HEARTH_FULL_MATRIX=1"
            )
        if late:
            lines.append(f"left out {len({*late})} variants of this turn, because time ran out:")
            lines += _count_by_file(late)
            lines.append(f"  To run them: make test-rotation TURN={option.turn}")
        return lines


def _shift_start(items: list[pytest.Item], cycle: int) -> None:
    """Begin each cycle further down, so that a deadline does not always cut the same files."""
    groups = list(dict.fromkeys(group(item.nodeid) for item in items))
    postponed = groups[: len(groups) * (cycle % TURNS) // TURNS]
    items.sort(key=lambda item: (is_exclusive(item.nodeid), group(item.nodeid) in postponed))


def _count_by_file(nodeids: list[str]) -> list[str]:
    files = Counter(nodeid.partition("::")[0] for nodeid in dict.fromkeys(nodeids))
    if len(files) > MAX_LISTED_FILES:
        files = Counter(file.rpartition("/")[0] for file in files.elements())
    listed = ", ".join(f"{name}({count})" for name, count in sorted(files.items()))
    return textwrap.wrap(listed, width=110, initial_indent="  ", subsequent_indent="  ")

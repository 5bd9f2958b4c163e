"""The heavy tests are all that the gate leaves, and run in a fixed order while there is time."""

import re
from pathlib import Path

import pytest

from tests.support import rotation
from tests.support.costs import RECORDS
from tests.support.pytest_project import git, run_pytest, write
from tests.support.rotation import MAX_CHANGED_S, order_files

pytestmark = pytest.mark.slow

FILE = "tests/test_sample.py"
IMPORTS = "import time, pytest\nfrom tests.support.variants import rotating, variants\n"
SAMPLE = f"""{IMPORTS}
@pytest.fixture(params=variants("single", pytest.param((), id="nodes")))
def server(): pass

@pytest.mark.parametrize("screen, width", variants(("desktop", 9), ("tablet", 6), ("phone", 3)))
def test_page(server, screen, width): pass
"""
DEFAULT = "page[single-desktop-9]"
HEAVY = "--tier=slow", "--part=heavy"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    write(tmp_path / FILE, SAMPLE)
    write(tmp_path / RECORDS, f"tier,file,elapsed_s\nslow,{FILE},1")
    return tmp_path


def selected(project: Path, *options: str, **env: str) -> list[str]:
    status, output = run_pytest(project, "--collect-only", *options, **env)
    assert status == 0, output
    return re.findall(r"::test_(\S+)", output)


def test_the_gate_and_the_heavy_tests_add_up_to_the_full_matrix(project: Path) -> None:
    write(project / "tests/test_new.py", "def test_plain(): pass\ndef test_loses_nothing(): pass")
    gate = selected(project, "--tier=slow", "--part=gate")
    assert sorted(gate) == ["loses_nothing", DEFAULT]
    everything = selected(project, HEARTH_FULL_MATRIX="1")
    assert len(everything) == 8
    assert sorted(gate + selected(project, *HEAVY)) == sorted(everything)


def test_a_variant_runs_if_the_command_names_it(project: Path) -> None:
    assert selected(project, f"{FILE}::test_page[nodes-phone-3]") == ["page[nodes-phone-3]"]
    assert selected(project, "-k", "phone and not nodes") == ["page[single-phone-3]"]
    assert selected(project, f"{FILE}::test_page", "-k", "page") == [DEFAULT]


def test_a_function_needs_a_default_variant(project: Path) -> None:
    write(project / FILE, SAMPLE.replace('"single"', 'rotating("single")'))
    status, output = run_pytest(project)
    assert status != 0
    assert "All variants of test_page rotate" in output


def commit(project: Path, *files: str) -> None:
    for file in files:
        with (project / file).open("a") as output:
            output.write("changed\n")
    git(project, "add", ".")
    git(project, "commit", "--allow-empty", "--message=next")


def order(project: Path) -> str:
    return "".join(order_files(project, {*"abcd"}))


@pytest.fixture
def history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A repository with the files a to d, whose start moves by one file with each commit."""
    monkeypatch.setattr(rotation, "CYCLE_COMMITS", 4)
    monkeypatch.setattr(rotation, "RECENT_COMMITS", 2)
    monkeypatch.setenv("GIT_COMMITTER_DATE", f"@{3600 * 400_002} +0000")
    git(tmp_path, "init")
    commit(tmp_path, *"abcd")
    return tmp_path


def test_each_file_comes_first_once_in_a_cycle(history: Path) -> None:
    for expected in ("bcda", "cdab", "dabc", "abcd", "bcda"):
        assert order(history) == expected
        commit(history)


def test_recently_changed_files_come_first(history: Path) -> None:
    commit(history, "b")
    commit(history, "c")
    assert order(history) == "cbda"
    git(history, "clone", ".", "clone")
    assert order(history / "clone") == "cbda"
    git(history, "commit", "--allow-empty", "--message=next")
    assert order(history) == "cabd"


def test_a_sweeping_change_leaves_time_for_the_rotation(history: Path) -> None:
    write(history / RECORDS, f"tier,file,elapsed_s\nslow,a,{MAX_CHANGED_S}")
    commit(history, *"abcd")
    assert order(history) == "acdb"


def test_the_order_needs_no_full_history(history: Path) -> None:
    commit(history, "b")
    git(history, "clone", "--depth=1", history.as_uri(), "shallow")
    assert order(history / "shallow") == "cdab"
    (history / "archive").mkdir()
    assert order(history / "archive") == "abcd"


LATE = """
import signal, time, pytest

@pytest.fixture
def slow_teardown():
    yield
    time.sleep(60)

def test_passes(): pass

def test_fails(): assert False

def test_hangs(slow_teardown):
    time.sleep(60)

def test_late(): assert False

def test_ignores_its_timeout():
    signal.signal(signal.SIGALRM, signal.SIG_IGN)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    open("stuck", "w").close()
    time.sleep(600)
"""

# Each test gets its own deadline, so that the outcomes don't depend on the machine's speed.
DEADLINES = """
import os, signal, threading, time, pytest
from tests.support import deadline

deadline.GRACE_S = 0.2
deadline.TEARDOWN_S = 2

@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    remaining_s = {"test_hangs": 1, "test_late": -9}.get(item.name, 99)
    item.config.option.deadline = time.time() + remaining_s
    return (yield)

def end_the_overrun_when_stuck():
    while not os.path.exists("stuck"):
        time.sleep(0.1)
    if signal.alarm(0):
        signal.alarm(1)

def pytest_configure(config):
    if not hasattr(config, "workerinput"):
        threading.Thread(target=end_the_overrun_when_stuck, daemon=True).start()
"""


def run_late(project: Path, tests: str) -> tuple[int, list[str]]:
    """Run some tests of `LATE`, and return the exit code and the lines for CI's summary."""
    write(project / "tests/test_sample.py", LATE)
    write(project / "conftest.py", DEADLINES)
    plugins = "-p", "pytest_timeout", "-p", "tests.support.timeouts", "-p", "xdist.plugin"
    options = "--timeout=99", "--require-programs", "--deadline=2e9", "--summary-file=summary"
    status, output = run_pytest(project, *HEAVY, *plugins, *options, "-n1", "-k", tests)
    assert "Timeout" not in output
    return status, (project / "summary").read_text().splitlines()


def test_a_cut_run_passes_and_says_what_it_left_out(tmp_path: Path) -> None:
    status, summary = run_late(tmp_path, "passes or hangs or late")
    assert status == 0
    assert summary == [
        "left out 2 of 3 heavy tests",
        f"  {FILE}(2)",
        f"to run them: make test-slow PART=heavy FROM={FILE}",
    ]


@pytest.mark.parametrize(("first", "expected"), [("passes", 0), ("fails", 1)])
def test_a_stuck_worker_neither_prolongs_a_run_nor_changes_its_result(
    tmp_path: Path, first: str, expected: int
) -> None:
    status, summary = run_late(tmp_path, f"{first} or ignores")
    assert (status, summary[0]) == (expected, "left out 1 of 2 heavy tests")


def test_a_run_continues_from_a_file(tmp_path: Path) -> None:
    for name in "abc":
        write(tmp_path / f"tests/test_{name}.py", f"def test_{name}(): pass")
    assert selected(tmp_path, *HEAVY, "--from-file=tests/test_b.py") == ["b", "c"]

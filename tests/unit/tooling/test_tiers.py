"""The plugins that decide which tests run, tried on a small project of their own."""

import re
from pathlib import Path

import pytest

from tests.support.pytest_project import run_pytest, write

pytestmark = pytest.mark.slow

SAMPLE = """
from pathlib import Path
import pytest
from tests.support.requirements import missing, probe, require_program

@pytest.mark.parametrize("store", ["lmdb", "cassandra"])
def test_store(store): pass

def test_program(): missing("no-such-program")

def test_capability(): probe("flying", "sh", "-c", "echo no wings >&2; false")

def test_unmarked(): require_program("cat")

@pytest.mark.slow
def test_voice_fails_once():
    first = not Path("tried").exists()
    Path("tried").touch()
    assert not first

@pytest.mark.slow
def test_always_fails(): assert False

@pytest.mark.soak
def test_many_rounds(): assert False
"""


FILE = "tests/contract/test_sample.py"


def run(project: Path, *options: str, source: str = SAMPLE) -> tuple[int, str]:
    write(project / FILE, source)
    return run_pytest(project, *options)


def test_the_fast_tier_names_its_skips_and_rejects_slow_programs(tmp_path: Path) -> None:
    _, output = run(tmp_path, "--tier=fast")
    assert f"1 skipped: no-such-program is not installed\n    {FILE} (1)" in output
    assert "1 skipped: not available here: flying (no wings)" in output
    assert "make test does not install cat" in output
    assert "1 failed, 1 passed, 2 skipped, 4 deselected" in output


def test_a_missing_program_fails_where_programs_are_required(tmp_path: Path) -> None:
    status, output = run(tmp_path, "--require-programs", "-k", "test_program or test_capability")
    assert status == 1
    assert f"FAILED {FILE}::test_program" in output
    assert "1 failed, 1 skipped" in output


def test_a_test_that_passes_alone_is_flaky(tmp_path: Path) -> None:
    options = "--tier=slow", "--subject=voice", "--retry-alone", "-p", "xdist.plugin", "-n1"
    status, output = run(tmp_path, *options, "--summary-file=summary")
    assert status == 0, output
    line = f"FLAKY {FILE}::test_voice_fails_once failed, then passed alone\n"
    assert line in output
    assert (tmp_path / "summary").read_text() == line


FAULTS = """
import logging, time
from hearth.core.ids import created_ms

def test_log_check():
    assert not any("Traceback" in log for log in ["Traceback"])

def test_timeout_after_a_crash(tmp_path):
    (tmp_path / "data.log").write_text("Traceback (most recent call last):\\nKeyError: 5")
    raise TimeoutError

def test_timeout_after_a_segfault(tmp_path):
    (tmp_path / "data.log").write_text("Fatal Python error: Segmentation fault")
    raise TimeoutError

def test_later(): time.sleep(0.1)

def test_timeout_after_a_logged_error():
    try:
        created_ms(None)
    except TypeError:
        logging.exception("job failed")
    raise TimeoutError

def test_confirmed_files_survive_a_crash(): assert False

def test_a_kill_loses_nothing(): assert [1] == [1, 2]

def test_delivery(): raise TimeoutError("no event MESSAGE_CREATE; told []")

def test_hidden_by_cleanup():
    try:
        raise ExceptionGroup("tasks", [AssertionError("message 5 is lost")])
    finally:
        raise OSError

def test_no_channel_leaks(): assert False

def test_a_slow_start_loses_nothing(): raise TimeoutError
"""


def test_tracebacks_lost_messages_and_leaks_are_never_retried(tmp_path: Path) -> None:
    status, output = run(tmp_path, "--retry-alone", "-p", "xdist.plugin", "-n1", source=FAULTS)
    assert status == 1
    assert re.findall(r"not retried, because it shows (.*): .*::test_(.*)", output) == [
        ("a server's traceback", "log_check"),
        ("a server's traceback", "timeout_after_a_crash"),
        ("a server's traceback", "timeout_after_a_segfault"),
        ("a server's traceback", "timeout_after_a_logged_error"),
        ("a lost message", "confirmed_files_survive_a_crash"),
        ("a lost message", "a_kill_loses_nothing"),
        ("a lost message", "delivery"),
        ("a lost message", "hidden_by_cleanup"),
        ("a leak", "no_channel_leaks"),
    ]
    assert re.findall(r"retrying alone: .*::test_(.*)", output) == ["a_slow_start_loses_nothing"]
    assert "data.log:\nTraceback (most recent call last):\nKeyError: 5" in output


def test_the_tests_of_a_failed_fixture_are_retried_together(tmp_path: Path) -> None:
    source = f"""{SAMPLE}
@pytest.fixture(scope="module")
def shared(): test_voice_fails_once()

@pytest.mark.parametrize("case", range(30))
def test_shared(shared, case): pass
"""
    status, output = run(tmp_path, "--retry-alone", "-k", "test_shared", source=source)
    assert status == 0, output
    assert output.count("retrying alone") == output.count("FLAKY") == 1


def test_a_test_that_fails_twice_fails_the_run(tmp_path: Path) -> None:
    status, output = run(tmp_path, "--tier=slow", "--retry-alone")
    assert status == 1
    assert "1 failed, 1 passed, 5 deselected, 1 flaky" in output


def test_an_unlisted_soak_test_is_rejected(tmp_path: Path) -> None:
    status, output = run(tmp_path, source=SAMPLE.replace("many_rounds", "hidden"))
    assert status == pytest.ExitCode.USAGE_ERROR
    assert "CI would never run test_hidden" in output


def selected(project: Path, *options: str) -> list[str]:
    status, output = run(project, "--collect-only", *options, source="")
    assert status == 0, output
    return re.findall(r"::test_(\S+)", output)


def test_each_test_is_in_exactly_one_tier(tmp_path: Path) -> None:
    variants = "import pytest\n@pytest.mark.parametrize('on', ['sqlite', 'postgres'])\n"
    for folder in ("unit", "actions", "integration", "new"):
        source = f"{variants}def test_{folder}(on): pass\nopen('imported-{folder}', 'w').close()"
        write(tmp_path / f"tests/{folder}/test_{folder}.py", source)
    marked = "import pytest\n@pytest.mark.slow\ndef test_marked(): pass"
    write(tmp_path / "tests/unit/test_marked.py", marked)
    fast = selected(tmp_path, "--tier=fast")
    assert fast == ["actions[sqlite]", "unit[sqlite]", "unit[postgres]"]
    assert not (tmp_path / "imported-integration").exists()
    assert sorted(fast + selected(tmp_path, "--tier=slow")) == sorted(selected(tmp_path))


def test_shards_split_the_files_by_their_recorded_time(tmp_path: Path) -> None:
    rows = ["tier,file,elapsed_s"]
    for name, elapsed_s in {"a": 10, "b": 50, "c": 30}.items():
        write(tmp_path / f"tests/test_{name}.py", f"def test_{name}(): pass")
        rows.append(f"slow,tests/test_{name}.py,{elapsed_s}")
    write(tmp_path / "tests/test_new.py", "def test_new(): pass")
    write(tmp_path / "tests/costs.csv", "\n".join(rows))
    assert selected(tmp_path, "--shard=1/2") == ["b"]
    assert selected(tmp_path, "--shard=2/2") == ["c", "a", "new"]
    assert run(tmp_path, "--shard=3/2")[0] == pytest.ExitCode.USAGE_ERROR


# Each file waits until its expected company has arrived, and then looks for any more.
CROWD = """
import time
from pathlib import Path

def test_company():
    me = Path(f"{Path(__file__).stem}.running")
    me.touch()
    while len(list(Path().glob("test_*"))) < expected:
        time.sleep(0.05)
    time.sleep(0.3)
    running = len(list(Path().glob("*.running")))
    me.rename(me.with_suffix(".done"))
    assert running <= expected
"""


@pytest.mark.parametrize(
    ("folder", "expected"), [("integration", 3), ("e2e/users", 2), ("e2e/voice", 1)]
)
def test_browsers_get_two_workers_and_calls_one(tmp_path: Path, folder: str, expected: int) -> None:
    for name in "abc":
        write(tmp_path / f"tests/{folder}/test_{name}.py", f"expected = {expected}{CROWD}")
    plugins = "-p", "xdist.plugin", "-p", "pytest_timeout", "--timeout=60"
    _, output = run_pytest(tmp_path, "--tier=slow", *plugins, "-n3")
    assert "3 passed" in output


HUNG = """
import asyncio, time
import pytest

@pytest.fixture
def stuck():
    yield
    time.sleep(20)

def test_fails(stuck): assert False

def test_blocks_the_loop():
    async def main():
        asyncio.get_running_loop().call_soon(time.sleep, 10)
        await asyncio.sleep(20)
    asyncio.run(main())
"""


def test_timeouts_end_a_hung_teardown_and_a_blocked_loop(tmp_path: Path) -> None:
    options = "-p", "pytest_timeout", "-p", "tests.support.timeouts", "--timeout=3", "--tb=short"
    _, output = run(tmp_path, *options, source=HUNG)
    assert output.startswith(f"F {FILE}::test_fails\n")
    assert "2 failed, 1 error" in output
    assert "Stack of Task-1:" in output


CUT_OFF = """
import os, pytest

pytestmark = pytest.mark.slow

@pytest.fixture
def broken():
    raise KeyError(6 * 7)

def test_setup(broken): pass

def test_call():
    print("a clue")
    assert 2 + 3 == 4

def test_cut():
    os._exit(9)
"""


def test_a_slow_run_that_is_cut_off_has_shown_its_failures(tmp_path: Path) -> None:
    status, output = run(tmp_path, "--tier=slow", source=CUT_OFF)
    assert status == 9
    assert "KeyError: 42" in output
    assert "assert (2 + 3) == 4" in output
    assert "Captured stdout call:\na clue" in output

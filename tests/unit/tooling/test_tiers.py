"""The plugins that decide which tests run, tried on a small project of their own."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT

SAMPLE = """
from pathlib import Path
import pytest
from tests.support.requirements import probe, require_program, slow_only

@pytest.mark.parametrize("store", ["lmdb", "cassandra"])
def test_store(store): pass

def test_program(): require_program("no-such-program")

def test_capability(): probe("flying", "sh", "-c", "echo no wings >&2; false")

def test_unmarked(): slow_only("Cassandra")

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


def run(project: Path, *options: str, source: str = SAMPLE) -> tuple[int, str]:
    (project / "test_sample.py").write_text(source)
    (project / "pytest.ini").write_text(
        "[pytest]\naddopts = -p tests.support.tiers -p tests.support.outcomes\nmarkers "
        "=\n slow\n soak\n"
    )
    env = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    command = sys.executable, "-m", "pytest", "-q", "--color=no", *options
    done = subprocess.run(
        command, cwd=project, env=os.environ | env, capture_output=True, text=True
    )
    return done.returncode, done.stdout + done.stderr


def test_the_fast_tier_names_its_skips_and_rejects_slow_programs(tmp_path: Path) -> None:
    _, output = run(tmp_path, "--tier=fast")
    assert "1 skipped: no-such-program is not installed\n    test_sample.py (1)" in output
    assert "1 skipped: not available here: flying (no wings)" in output
    assert "make test does not install Cassandra" in output
    assert "1 failed, 1 passed, 2 skipped, 4 deselected" in output


def test_a_missing_program_fails_where_programs_are_required(tmp_path: Path) -> None:
    status, output = run(tmp_path, "--require-programs", "-k", "test_program or test_capability")
    assert status == 1
    assert "FAILED test_sample.py::test_program" in output
    assert "1 failed, 1 skipped" in output


def test_a_test_that_passes_alone_is_flaky(tmp_path: Path) -> None:
    options = "--tier=slow", "--subject=voice", "--retry-alone", "-p", "xdist.plugin", "-n1"
    status, output = run(tmp_path, *options)
    assert status == 0, output
    assert "FLAKY test_sample.py::test_voice_fails_once" in output


def test_a_test_that_fails_twice_fails_the_run(tmp_path: Path) -> None:
    status, output = run(tmp_path, "--tier=slow", "--retry-alone")
    assert status == 1
    assert "1 failed, 1 passed, 5 deselected, 1 flaky" in output


def test_an_unlisted_soak_test_is_rejected(tmp_path: Path) -> None:
    status, output = run(tmp_path, source=SAMPLE.replace("many_rounds", "hidden"))
    assert status == pytest.ExitCode.USAGE_ERROR
    assert "CI would never run test_hidden" in output


EXCLUSIVE_SAMPLE = """
import time
from pathlib import Path
import pytest

def test_a_direct_call_switches_to_the_server_without_gaps():
    assert len(list(Path().glob("finished-*"))) == 4

@pytest.mark.parametrize("number", range(4))
def test_other(number):
    time.sleep(0 if number else 1)
    Path(f"finished-{number}").touch()
"""


def test_an_exclusive_test_waits_for_all_other_workers(tmp_path: Path) -> None:
    options = (
        "-p",
        "xdist.plugin",
        "-p",
        "tests.support.exclusive",
        "-n2",
        f"--basetemp={tmp_path}/tmp",
    )
    _, output = run(tmp_path, *options, source=EXCLUSIVE_SAMPLE)
    assert "5 passed" in output

"""Only whole, successful files get a recorded cost."""

from pathlib import Path

import pytest

from tests.support.costs import RECORDS, recorded_costs
from tests.support.pytest_project import run_pytest, write

pytestmark = pytest.mark.slow

FILE = "tests/test_a.py"
OTHER = "tests/test_b.py"
ROWS = f"tier,file,elapsed_s\nslow,{FILE},99\nslow,{OTHER},88\n"
RECORD = "--tier=slow", "--record-costs"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    write(tmp_path / FILE, "def test_one(): pass\ndef test_two(): pass")
    write(tmp_path / OTHER, "def test_fails(): assert False\ndef test_next(): pass")
    write(tmp_path / RECORDS, ROWS)
    return tmp_path


def test_recording_one_file_keeps_the_others(project: Path) -> None:
    write(project / FILE, "import time\ndef test_one(): time.sleep(0.6)")
    run_pytest(project, *RECORD, FILE, "-p", "xdist.plugin", "-n1")
    costs = recorded_costs(project)
    assert 1 <= costs["slow", FILE] < 99
    assert costs["slow", OTHER] == 88


@pytest.mark.parametrize(
    "part", ["-kone", f"{FILE}::test_one", "--shard=1/2", "--part=heavy", "--co", "-x"]
)
def test_a_partial_run_records_nothing(project: Path, part: str) -> None:
    run_pytest(project, *RECORD, part)
    assert (project / RECORDS).read_text() == ROWS


def test_a_failed_file_keeps_its_cost(project: Path) -> None:
    _, output = run_pytest(project, *RECORD)
    assert f"record again: {OTHER}" in output
    assert recorded_costs(project)["slow", OTHER] == 88

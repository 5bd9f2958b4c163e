"""The records of test costs stay complete, and within their budget."""

from pathlib import Path

import pytest

from tests.support.costs import MAX_FIXED_CPU_S, RECORDS, Cost, budget_faults, recorded_costs
from tests.support.pytest_project import run_pytest, write

pytestmark = pytest.mark.slow

FILE = "tests/test_a.py"
OTHER = "tests/test_b.py"
ROWS = f"tier,file,cpu_s,elapsed_s\nslow,{FILE},90,99\nslow,{OTHER},80,88\n"
RECORD = "--tier=slow", "--record-costs"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    write(tmp_path / FILE, "def test_one(): pass\ndef test_two(): pass")
    write(tmp_path / OTHER, "def test_fails(): assert False\ndef test_next(): pass")
    write(tmp_path / RECORDS, ROWS)
    return tmp_path


def test_recording_one_file_keeps_the_others(project: Path) -> None:
    run_pytest(project, *RECORD, FILE)
    costs = recorded_costs(project)
    assert costs["slow", FILE].cpu_s < 90
    assert costs["slow", OTHER] == Cost(80, 88)


@pytest.mark.parametrize("part", ["-kone", f"{FILE}::test_one", "--shard=1/2", "--co", "-x"])
def test_a_partial_run_records_nothing(project: Path, part: str) -> None:
    run_pytest(project, *RECORD, part)
    assert (project / RECORDS).read_text() == ROWS


def test_a_failure_does_not_lower_a_cost(project: Path) -> None:
    _, output = run_pytest(project, *RECORD)
    assert f"record again: {OTHER}" in output
    assert recorded_costs(project)["slow", OTHER] == Cost(80, 88)


def test_each_kind_of_slow_file_needs_a_cost(project: Path) -> None:
    slow = ["tests/contract/test_postgres.py", "tests/e2e/test_new.py", "tests/unit/test_marked.py"]
    for file in (*slow, "tests/unit/test_postgres.py", "tests/lint/test_style.py"):
        write(project / file, "")
    write(project / slow[-1], "@pytest.mark.slow")
    assert [fault.split()[0] for fault in budget_faults(project)] == slow


@pytest.mark.parametrize("excess_s", [0, 1])
def test_both_tiers_count_toward_the_budget(project: Path, excess_s: int) -> None:
    write(project / RECORDS, f"{ROWS}fast,{FILE},{MAX_FIXED_CPU_S - 170 + excess_s},1")
    assert len(budget_faults(project)) == excess_s

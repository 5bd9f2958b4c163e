"""The gate takes the cheap files and the tests for loss and leaks, and counts their time."""

from pathlib import Path

import pytest

from tests.support.costs import RECORDS
from tests.support.gate import LISTED, MAX_CHEAP_S, SLOWDOWN, estimate_minutes, is_in_gate
from tests.support.pytest_project import write

COSTS = {
    ("slow", "tests/test_cheap.py"): MAX_CHEAP_S,
    ("slow", "tests/test_costly.py"): MAX_CHEAP_S + 1,
    ("fast", "tests/test_costly.py"): 0,
}


@pytest.mark.parametrize(
    ("test", "expected"),
    [
        ("tests/test_cheap.py::test_it", True),
        ("tests/test_costly.py::test_it", False),
        ("tests/test_costly.py::test_a_kill_loses_nothing", True),
        ("tests/test_costly.py::test_a_gateway_that_closes_begins_no_session", False),
        ("tests/test_unrecorded.py::test_it", False),
        ("tests/test_leaks.py::test_it", True),
        (LISTED[0], True),
    ],
)
def test_membership(test: str, expected: bool) -> None:
    assert is_in_gate(test, COSTS) == expected


@pytest.mark.parametrize(
    ("tier", "file", "names", "expected_s"),
    [
        ("fast", "tests/test_a.py", ["it"], 20),
        ("slow", "tests/test_a.py", ["it"], 0),
        ("slow", "tests/test_a.py", ["leak"], 20),
        ("slow", "tests/test_a.py", ["leak", "two", "three"], 10),
        ("slow", "tests/e2e/test_a.py", ["leak"], 30),
        ("slow", "tests/e2e/voice/test_a.py", ["leak"], 60),
    ],
)
def test_a_file_of_a_minute_counts_by_its_share(
    tmp_path: Path, tier: str, file: str, names: list[str], expected_s: int
) -> None:
    write(tmp_path / file, "".join(f"def test_{name}(): pass\n" for name in names))
    before = estimate_minutes(tmp_path)
    write(tmp_path / RECORDS, f"tier,file,elapsed_s\n{tier},{file},60\nfast,tests/test_gone.py,9")
    assert (estimate_minutes(tmp_path) - before) * 60 == pytest.approx(expected_s * SLOWDOWN)

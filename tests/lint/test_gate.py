"""CI's gate has all of its listed tests, and fits into its time."""

import pytest

from tests.support.gate import LISTED, MAX_MINUTES, estimate_minutes, list_tests
from tests.support.paths import ROOT
from tests.support.tiers import file_of


@pytest.mark.parametrize("prefix", LISTED)
def test_a_listed_test_exists(prefix: str) -> None:
    """After a rename, the test would otherwise become heavy without notice."""
    path = file_of(prefix)
    files = ROOT.glob(f"{path}test_*.py" if path.endswith("/") else path)
    tests = [test for file in files for test in list_tests(ROOT, str(file.relative_to(ROOT)))]
    assert any(test.startswith(prefix) for test in tests)


def test_the_gate_is_within_its_budget() -> None:
    assert estimate_minutes(ROOT) <= MAX_MINUTES, "see 'Costs' in docs/develop/testing.md"

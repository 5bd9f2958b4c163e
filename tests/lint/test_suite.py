"""No test is in a place where nothing runs it."""

import re
from pathlib import Path

from tests.support.exclusive import EXCLUSIVE_TESTS
from tests.support.paths import ROOT
from tests.support.tiers import SOAK_TESTS, TIERS


def functions() -> dict[Path, list[str]]:
    """Return the names of the test functions in each Python file."""
    return {
        path: re.findall(r"^(?:async )?def (test_\w+)", path.read_text(), re.MULTILINE)
        for path in ROOT.glob("tests/**/*.py")
        if "node_modules" not in path.parts
    }


def test_pytest_collects_every_file_with_tests() -> None:
    files = [path for path, names in functions().items() if names]
    assert [path for path in files if not path.name.startswith("test_")] == []


def test_the_listed_soak_tests_exist() -> None:
    assert SOAK_TESTS.difference(*functions().values()) == set()


def test_the_listed_exclusive_tests_exist() -> None:
    assert EXCLUSIVE_TESTS.difference(*functions().values()) == set()


def test_ci_deselects_no_tests() -> None:
    assert not re.search(r"--deselect|--ignore| -k | @\S", (ROOT / ".ci/run").read_text())


def test_ci_runs_every_tier_but_soak() -> None:
    makefile, ci = (ROOT / "Makefile").read_text(), (ROOT / ".ci/run").read_text()
    for tier, command in TIERS.items():
        target = command.removeprefix("make ")
        recipe = makefile.partition(f"\n{target}:")[2].partition("\n\n")[0]
        assert f"--tier={tier}" in recipe
        assert tier == "soak" or re.search(rf"^step {target}$", ci, re.MULTILINE)

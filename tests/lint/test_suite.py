"""No test is in a place where nothing runs it."""

import re
from pathlib import Path

import pytest
import yaml

from tests.support.paths import ROOT
from tests.support.scripts import Checkout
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


def test_ci_deselects_no_tests() -> None:
    assert not re.search(r"--deselect|--ignore| -k | @\S", (ROOT / ".ci/run").read_text())


@pytest.fixture
def ci(tmp_path: Path) -> Checkout:
    """A checkout in which `.ci/run` only records its commands."""
    checkout = Checkout(tmp_path)
    checkout.fake("bin/make")
    checkout.fake("packaging/test-deps.sh")
    checkout.fake("bin/date", "echo 0")
    return checkout


def steps(ci: Checkout) -> list[str]:
    """Return the target and options of each call of make, apart from the choice of Python."""
    ignored = r"--no-print-directory | (PYTHON|EXTRA_VENV|--old-file)=\S+"
    return [re.sub(ignored, "", call) for call in ci.calls("bin/make")]


GATE = ["setup-dev", "check", "test", "test-slow PART=gate"]
HEAVY = "test-slow PART=heavy OPTIONS=--deadline="


@pytest.mark.parametrize("failing", ["nothing", "check", "test", "PART=gate", "PART=heavy"])
def test_ci_runs_the_gate_and_then_the_heavy_tests(ci: Checkout, failing: str) -> None:
    ci.fake("bin/make", f'[ "$2" != {failing} ] && [ "$3" != {failing} ]')
    assert ci.run(".ci/run").returncode == (failing != "nothing")
    assert steps(ci) == [*GATE, f"{HEAVY}{50 * 60}"]


def test_each_tier_has_its_command() -> None:
    makefile = (ROOT / "Makefile").read_text()
    for tier, command in TIERS.items():
        target = command.removeprefix("make ")
        assert f"--tier={tier}" in makefile.partition(f"\n{target}:")[2].partition("\n\n")[0]


def test_ci_runs_one_part_with_another_deadline(ci: Checkout) -> None:
    ci.run(".ci/run", "gate")
    ci.run(".ci/run", "heavy", HEARTH_TEST_MINUTES="2")
    assert steps(ci) == [*GATE, "setup-dev", f"{HEAVY}120"]


def test_ci_ends_after_a_failed_setup(ci: Checkout) -> None:
    ci.fake("bin/make", '[ "$2" != setup-dev ]')
    assert ci.run(".ci/run").returncode == 1
    assert steps(ci) == ["setup-dev"]


def test_ci_tests_the_oldest_and_newest_documented_python(ci: Checkout) -> None:
    manual = (ROOT / "docs/install/index.md").read_text()
    oldest, newest = re.findall(r"Python (3\.\d+) to (3\.\d+)", manual)[0]
    ci.run(".ci/run", "fast")
    setup, fast = ci.calls("bin/make")
    assert setup.endswith(f"/python{oldest}")
    assert re.search(rf" test EXTRA_VENV=\w+ PYTHON=\S+/python{newest} ", fast)


def test_ci_ends_with_the_summaries_of_all_runs(ci: Checkout) -> None:
    ci.fake("bin/make", 'echo "of $3" >>"${PYTEST_ADDOPTS##*--summary-file=}"')
    lines = ci.run(".ci/run").stdout.splitlines()
    assert {"ci: of PART=gate", "ci: of PART=heavy"} < {*lines}


def test_a_slow_ci_passes_without_the_heavy_tests(ci: Checkout) -> None:
    ci.fake("bin/date", "[ -e late ] && echo 3000 || echo 0")
    ci.fake("bin/make", "touch late")
    done = ci.run(".ci/run")
    assert done.returncode == 0
    assert "left out all heavy tests" in done.stdout.splitlines()[-2]
    assert steps(ci) == GATE


def test_ci_rejects_an_unknown_part(ci: Checkout) -> None:
    assert ci.run(".ci/run", "check", "fats").returncode == 2
    assert ci.calls("bin/make") == []


def test_the_workflow_jobs_add_up_to_all_tests(ci: Checkout) -> None:
    workflow = (ROOT / ".github/workflows/test.yml").read_text()
    assert "--env HEARTH_FULL_MATRIX=1" in workflow
    for parts in yaml.safe_load(workflow)["jobs"]["test"]["strategy"]["matrix"]["parts"]:
        assert ci.run(".ci/run", *parts.split()).returncode == 0
    check, fast, *slow = (step for step in steps(ci) if step != "setup-dev")
    assert (check, fast) == ("check", "test")
    assert slow
    assert slow == [f"test-slow SHARD={n + 1}/{len(slow)}" for n in range(len(slow))]


def test_no_with_statement_leaves_an_sqlite_connection_open() -> None:
    """Use `closing`. Python 3.13 warns about the leak, but CI runs the slow tier on 3.11."""
    files = [*functions(), *ROOT.glob("hearth/**/*.py")]
    assert [path for path in files if re.search(r"with sqlite3\.connect", path.read_text())] == []


def test_no_file_imports_a_test_module() -> None:
    """Shared helpers belong in `tests/support/`."""
    pattern = re.compile(
        r"^ *(from|import) tests\b.*(?<! as )\b(test_\w+|conftest)\b", re.MULTILINE
    )
    files = [*functions(), *ROOT.glob("perf/**/*.py")]
    assert [path for path in files if pattern.search(path.read_text())] == []


def test_only_one_function_parses_the_selection_of_seeds() -> None:
    """Call `seeds`, so that HEARTH_SEEDS means the same in every test."""
    pattern = re.compile(r'(environ\.get\(|environ\[|getenv\()"HEARTH_SEEDS"')
    readers = [path for path in functions() if pattern.search(path.read_text())]
    assert readers == [ROOT / "tests/support/sizes.py"]

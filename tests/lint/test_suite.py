"""No test is in a place where nothing runs it."""

import re
from pathlib import Path

import pytest
import yaml

from tests.support.exclusive import EXCLUSIVE_TESTS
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


def test_the_listed_exclusive_tests_exist() -> None:
    assert EXCLUSIVE_TESTS.difference(*functions().values()) == set()


def test_ci_deselects_no_tests() -> None:
    assert not re.search(r"--deselect|--ignore| -k | @\S", (ROOT / ".ci/run").read_text())


@pytest.fixture
def ci(tmp_path: Path) -> Checkout:
    """A checkout in which `.ci/run` only records its commands."""
    checkout = Checkout(tmp_path)
    for program in ("bin/make", "packaging/test-deps.sh", "packaging/test-image.sh"):
        checkout.fake(program)
    return checkout


def steps(ci: Checkout, *, with_checks: bool = False) -> list[list[str]]:
    """Return the target and options of each call of make, apart from setup.

    The checks run in the background, so their place in the order varies.
    """
    left_out = "setup-dev|stamp-run|collect-only" + ("" if with_checks else "| check$")
    return [call.split()[1:] for call in ci.calls("bin/make") if not re.search(left_out, call)]


@pytest.mark.parametrize("failing", ["nothing", "check", "test", "test-slow", "test-rotation"])
def test_ci_runs_every_tier_but_soak(ci: Checkout, failing: str) -> None:
    ci.fake("bin/make", f'[ "$2" != {failing} ]')
    assert ci.run(".ci/run").returncode == (failing != "nothing")
    makefile = (ROOT / "Makefile").read_text()
    for tier, command in TIERS.items():
        target = command.removeprefix("make ")
        recipe = makefile.partition(f"\n{target}:")[2].partition("\n\n")[0]
        assert f"--tier={tier}" in recipe
        runs = 2 if target == failing == "check" else int(tier != "soak")
        assert [step[0] for step in steps(ci, with_checks=True)].count(target) == runs


def test_ci_runs_the_checks_at_idle_priority_beside_the_tests(ci: Checkout) -> None:
    check = "timeout 900 sh -c 'until [ -e tested ]; do sleep 0.05; done' && chrt -p $$"
    ci.fake("bin/make", f"case $2 in check) {check} ;; test-slow) touch tested ;; esac")
    done = ci.run(".ci/run")
    assert done.returncode == 0
    assert "SCHED_IDLE" in done.stdout


def test_ci_ends_after_a_failed_setup(ci: Checkout) -> None:
    ci.fake("bin/make", '[ "$2" != setup-dev ]')
    assert ci.run(".ci/run").returncode == 1
    assert steps(ci, with_checks=True) == []


def test_ci_tests_the_oldest_and_newest_documented_python(ci: Checkout) -> None:
    manual = (ROOT / "docs/install/index.md").read_text()
    oldest, newest = re.findall(r"Python (3\.\d+) to (3\.\d+)", manual)[0]
    ci.run(".ci/run")
    fast, slow, _ = steps(ci)
    assert ci.calls("bin/make")[0].endswith(f"/python{oldest}")
    assert ["check"] in steps(ci, with_checks=True)
    assert slow == ["test-slow"]
    assert re.match(rf"test EXTRA_VENV=\w+ PYTHON=\S+/python{newest} ", " ".join(fast))


@pytest.mark.parametrize("flaky", [[], ["a.py::test_a", "b.py::test_b[one worker]"]])
def test_ci_ends_with_the_tests_that_passed_on_retry(ci: Checkout, flaky: list[str]) -> None:
    (ci.root / "flaky").write_text("".join(f"{name}\n" for name in flaky))
    ci.fake("bin/make", '[ "$2" != test-slow ] || cat flaky >>"${PYTEST_ADDOPTS##*--flaky-file=}"')
    assert ci.run(".ci/run").stdout.splitlines()[-2 - len(flaky) : -1] == [
        *(f"ci: passed only on retry: {name}" for name in flaky),
        f"ci: tests that passed only on retry: {len(flaky)}",
    ]


def test_ci_builds_a_new_image_before_the_slow_tests_reuse_it(ci: Checkout) -> None:
    ci.fake("packaging/test-image.sh", 'sleep 0.2; [ -n "$TESTS_REUSE_IMAGE" ] || touch image')
    ci.fake("bin/make", '[ "$2" != test-slow ] || [ -e image -a -n "$TESTS_REUSE_IMAGE" ]')
    assert ci.run(".ci/run").returncode == 0


def test_ci_ends_with_the_rotation_and_says_what_it_left_out(ci: Checkout) -> None:
    ci.fake("bin/date", "echo 0")
    ci.fake("bin/make", '[ "$2" != test-rotation ] || echo "left out 3" >"${4##*=}"')
    assert "ci: left out 3" in ci.run(".ci/run", HEARTH_TEST_TURN="8").stdout.splitlines()[-3:]
    assert steps(ci)[-1][:3] == ["test-rotation", "TURN=8", f"OPTIONS=--deadline={54 * 60}"]


def test_a_slow_ci_leaves_the_rotation_out(ci: Checkout) -> None:
    ci.fake("bin/date", "[ -e late ] && echo 3400 || echo 0")
    ci.fake("bin/make", '[ "$2" != test-slow ] || touch late')
    done = ci.run(".ci/run")
    assert done.returncode == 0
    assert "left out all further variants" in done.stdout.splitlines()[-3]
    assert steps(ci)[-1] == ["test-slow"]


def test_the_full_matrix_needs_no_rotation(ci: Checkout) -> None:
    assert "left out no variants" in ci.run(".ci/run", HEARTH_FULL_MATRIX="1").stdout
    assert steps(ci)[-1] == ["test-slow"]


def test_ci_records_both_tiers_before_it_checks_their_costs(ci: Checkout) -> None:
    ci.run(".ci/run", HEARTH_TEST_RECORD_COSTS="1")
    recording = [
        (step[0], "OPTIONS=--record-costs" in step) for step in steps(ci, with_checks=True)
    ]
    assert recording == [
        ("test", True),
        ("test-slow", True),
        ("check", False),
        ("test-rotation", False),
    ]


def test_ci_rejects_an_unknown_part(ci: Checkout) -> None:
    assert ci.run(".ci/run", "check", "fats").returncode == 2
    assert ci.calls("bin/make") == []


def test_the_workflow_jobs_add_up_to_all_of_ci(ci: Checkout) -> None:
    workflow = yaml.safe_load((ROOT / ".github/workflows/test.yml").read_text())
    for parts in workflow["jobs"]["test"]["strategy"]["matrix"]["parts"]:
        assert ci.run(".ci/run", *parts.split()).returncode == 0
    fast, *slow = steps(ci)
    assert steps(ci, with_checks=True).count(["check"]) == 1
    assert fast[0] == "test"
    assert slow
    count = len(slow) // 2
    assert [step[:2] for step in slow] == [
        [target, f"SHARD={n + 1}/{count}"]
        for n in range(count)
        for target in ("test-slow", "test-rotation")
    ]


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

"""Default variants always run, and further ones run in their turn while there is time."""

import re
import time
from pathlib import Path

import pytest

from tests.support import rotation
from tests.support.pytest_project import git, run_pytest, write
from tests.support.rotation import TURNS, current_turn

pytestmark = pytest.mark.slow

FILE = "tests/unit/test_sample.py"
IMPORTS = "import time, pytest\nfrom tests.support.variants import rotating, variants\n"
SAMPLE = f"""{IMPORTS}
@pytest.fixture(params=variants("single", pytest.param((), id="nodes")))
def server(): pass

@pytest.mark.parametrize("screen, width", variants(("desktop", 9), ("tablet", 6), ("phone", 3)))
def test_page(server, screen, width): pass
"""
DEFAULT = "single-desktop-9"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    write(tmp_path / FILE, SAMPLE)
    return tmp_path


def selected(project: Path, *options: str, **env: str) -> list[str]:
    status, output = run_pytest(project, "--collect-only", *options, **env)
    assert status == 0, output
    return re.findall(r"::test_\w+\[(.*)]", output)


def test_the_default_and_the_turns_add_up_to_the_full_matrix(project: Path) -> None:
    ran = selected(project)
    assert ran == [DEFAULT]
    for turn in range(TURNS):
        (variant,) = selected(project, "--tier=slow", "--rotation", f"--turn={turn + 13}")
        ran.append(variant)
    assert sorted(ran) == sorted(selected(project, HEARTH_FULL_MATRIX="1"))


def test_a_variant_runs_if_the_command_names_it(project: Path) -> None:
    assert selected(project, f"{FILE}::test_page[nodes-phone-3]") == ["nodes-phone-3"]
    assert selected(project, "-k", "phone and not nodes") == ["single-phone-3"]
    assert selected(project, f"{FILE}::test_page", "-k", "page") == [DEFAULT]


def test_a_function_needs_a_default_variant(project: Path) -> None:
    write(project / FILE, SAMPLE.replace('"single"', 'rotating("single")'))
    status, output = run_pytest(project)
    assert status != 0
    assert "All variants of test_page rotate" in output


def test_the_last_lines_say_what_the_workers_left_out(project: Path) -> None:
    _, output = run_pytest(project, "-p", "xdist.plugin", "-n1", "--left-out-file=left")
    lines = (project / "left").read_text().splitlines()
    assert output.splitlines()[-4:-1] == lines
    assert lines[:2] == ["left out 5 further variants:", f"  {FILE}(5)"]


def test_shards_share_a_turn_and_each_cycle_begins_with_another_file(tmp_path: Path) -> None:
    for name in "abcde":
        mark = f"@pytest.mark.parametrize('n', variants(*['{name}'] * {TURNS + 1}))"
        write(tmp_path / f"tests/test_{name}.py", f"{IMPORTS}{mark}\ndef test_it(n): pass")
    options = "--rotation", "--turn=0"
    whole = selected(tmp_path, *options)
    assert len(whole) == 5
    assert selected(tmp_path, *options, "--shard=1/2") == whole[::2]
    assert selected(tmp_path, *options, "--shard=2/2") == whole[1::2]
    assert selected(tmp_path, "--rotation", f"--turn={TURNS}") == [*whole[1:], whole[0]]


def test_a_turn_without_variants_passes(tmp_path: Path) -> None:
    write(tmp_path / FILE, "def test_plain(): assert False")
    assert run_pytest(tmp_path, "--rotation")[0] == 0


LATE = f"""{IMPORTS}
@pytest.mark.parametrize("kind", variants("default", "failing", "running", "late"))
def test_variant(kind):
    if kind == "running":
        time.sleep(20)
    if kind in ("running", "late"):
        open("finished", "w").close()
    assert kind == "default"

def test_fixed(): assert False
"""

DEADLINE_SOON = """
import time, pytest
from tests.support import deadline

deadline.GRACE_S = 0.2

@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    remaining_s = {"test_variant[failing]": 99, "test_variant[running]": 1}.get(item.name, -9)
    item.config.option.deadline = time.time() + remaining_s
    return (yield)
"""


def test_only_further_variants_give_way_to_the_deadline(project: Path) -> None:
    write(project / FILE, LATE)
    write(project / "conftest.py", DEADLINE_SOON)
    options = "-p", "pytest_timeout", "--timeout=99", "--require-programs", "-p", "xdist.plugin"
    _, output = run_pytest(project, *options, "-n1", HEARTH_FULL_MATRIX="1")
    assert not (project / "finished").exists(), output
    assert re.findall(r"FAILED \S+::(\S+)", output) == ["test_variant[failing]", "test_fixed"]
    assert "left out 2 variants of this turn, because time ran out" in output


def test_turns_follow_the_commits_or_else_the_days(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rotation, "COMMITS_PER_TURN", 2)
    monkeypatch.setattr(time, "time", lambda: 70.5 * 86_400)
    git(tmp_path, "init")
    for turn in (0, 1, 1, 2):
        git(tmp_path, "commit", "--allow-empty", "--message=next")
        assert current_turn(tmp_path) == turn
    git(tmp_path, "clone", "--depth=1", tmp_path.as_uri(), "shallow")
    (tmp_path / "archive").mkdir()
    assert current_turn(tmp_path / "shallow") == current_turn(tmp_path / "archive") == 70

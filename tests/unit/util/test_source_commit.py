"""The commit is found in each kind of checkout, as Git reports it, and in a package."""

import shutil
import subprocess
from pathlib import Path

import pytest

from hearth.util.source_commit import COMMIT_FILE, find_commit
from tests.support.paths import ROOT
from tests.support.requirements import require_program

pytestmark = pytest.mark.slow


def git(folder: Path, *words: str) -> str:
    identity = "-c", "user.name=Test", "-c", "user.email=test@example.org"
    command = [require_program("git"), "-C", folder, *identity, *words]
    return subprocess.check_output(command, text=True, env={}, stderr=subprocess.DEVNULL).strip()


def commit(folder: Path, subject: str) -> str:
    git(folder, "commit", "--allow-empty", "-m", subject)
    return git(folder, "rev-parse", "HEAD")[:9]


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    git(tmp_path, "init", "clone")
    return tmp_path / "clone"


def test_a_checkout_names_the_commit_of_its_head(clone: Path, tmp_path: Path) -> None:
    assert find_commit(clone) is None
    first = commit(clone, "first")
    assert find_commit(clone) == first
    git(clone, "pack-refs", "--all")
    assert find_commit(clone) == first
    second = commit(clone, "second")
    assert find_commit(clone) == second
    git(clone, "worktree", "add", "-b", "topic/linked", "../linked")
    linked = commit(tmp_path / "linked", "third")
    git(clone, "checkout", "--detach", first)
    assert (find_commit(clone), find_commit(tmp_path / "linked")) == (first, linked)


@pytest.mark.parametrize("is_packed", [False, True])
def test_a_container_build_gets_the_files_that_name_the_commit(
    clone: Path, tmp_path: Path, is_packed: bool
) -> None:
    expected = commit(clone, "first")
    if is_packed:
        git(clone, "pack-refs", "--all")
    context = tmp_path / "context"
    (context / ".git").mkdir(parents=True)
    for line in (ROOT / ".dockerignore").read_text().splitlines():
        if line.startswith("!") and (source := clone / line[1:]).exists():
            copy = shutil.copytree if source.is_dir() else shutil.copy
            copy(source, context / line[1:])
    assert find_commit(context) == expected


def test_a_package_ignores_the_repository_that_it_is_installed_in(clone: Path) -> None:
    commit(clone, "of another project")
    packages = clone / "site-packages"
    (packages / "hearth").mkdir(parents=True)
    assert find_commit(packages) is None
    (packages / COMMIT_FILE).write_text("0123abcde\n")
    assert find_commit(packages) == "0123abcde"

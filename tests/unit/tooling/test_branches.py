"""`make coverage`, tried on a small project of its own."""

import sys
from pathlib import Path

import pytest

from tests.support.pytest_project import git, run_program, write

SOURCE = '''\
def sign(number):
    """Name the sign."""
    if number < 0:
        if number < -9:
            return "very negative"
        return "negative"
    return "positive" if number else "zero"

def unused(flag):
    if flag:
        return 1

def declared(): ...

def total(rows):
    for row in rows:
        try:
            match int(row):
                case 1:
                    break
                case _:
                    pass
        except ValueError:
            pass
    else:
        return 0
    while not rows:
        pass
    if rows:
        return 1
'''

TESTS = '''
import subprocess, sys
from hearth.sample import sign

def test_here():
    assert (sign(1), sign.__doc__) == ("positive", "Name the sign.")

def test_in_the_killed_fork_of_a_subprocess():
    subprocess.run([sys.executable, "-c", """
import os
from hearth.sample import total
os.wait() if os.fork() else total(["1"])
os.kill(os.getpid(), 9)
"""])
'''


@pytest.fixture
def project(tmp_path: Path) -> Path:
    write(tmp_path / "hearth/__init__.py", "")
    write(tmp_path / "hearth/sample.py", SOURCE)
    write(tmp_path / "test_sample.py", TESTS)
    return tmp_path


def report(project: Path, *options: str) -> list[str]:
    status, output = run_program(project, sys.executable, "-m", "tests.branches", *options)
    assert status == 0, output
    return [line for line in output.splitlines() if line.startswith("hearth/")]


def test_each_kind_of_branch_is_reported_once(project: Path) -> None:
    assert report(project, "--path=hearth") == [
        "hearth/sample.py:3: never true: if number < 0:",
        'hearth/sample.py:7: never false: return "positive" if number else "zero"',
        "hearth/sample.py:9: never called: def unused(flag):",
        "hearth/sample.py:16: never exhausted: for row in rows:",
        "hearth/sample.py:21: never matched: case _:",
        "hearth/sample.py:23: never caught: except ValueError:",
        "hearth/sample.py:27: never entered: while not rows:",
        "hearth/sample.py:29: never false: if rows:",
    ]


@pytest.mark.slow
def test_only_changes_since_the_base_are_reported(project: Path) -> None:
    git(project, "init", "--initial-branch=main")
    git(project, "add", ".")
    git(project, "commit", "--message=first")
    write(project / "hearth/sample.py", SOURCE.replace("very", "most"))
    git(project, "commit", "--all", "--message=second")
    assert report(project) == []
    write(project / "hearth/deep/new.py", "def new(): return 1")
    assert report(project, "--base=HEAD~") == [
        "hearth/deep/new.py:1: never called: def new(): return 1",
        "hearth/sample.py:3: never true: if number < 0:",
    ]

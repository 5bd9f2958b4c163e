"""Runs the pytest plugins and test tools on a small project, in a process of their own."""

import os
import subprocess
import sys
from pathlib import Path

from tests.support.paths import ROOT
from tests.support.requirements import require_program

PLUGINS = "costs", "deadline", "tiers", "outcomes", "scheduling", "gate", "rotation"

_ENV = {
    "HEARTH_FULL_MATRIX": "",
    "HEARTH_SOAK": "",
    "PYTEST_ADDOPTS": "",
    "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    "PYTHONPATH": str(ROOT),
}


def write(file: Path, source: str) -> None:
    """Write a file, and create its directory."""
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(source)


def run_program(project: Path, *command: str, **env: str) -> tuple[int, str]:
    """Run a command without the options of this test run. Return its exit code and output."""
    # In the shared directory, pytest would end by deleting the files of earlier runs.
    env["PYTEST_DEBUG_TEMPROOT"] = str(project)
    done = subprocess.run(
        command, cwd=project, env=os.environ | _ENV | env, capture_output=True, text=True
    )
    return done.returncode, done.stdout + done.stderr


def run_pytest(project: Path, *options: str, **env: str) -> tuple[int, str]:
    """Run pytest with Hearth's plugins."""
    plugins = " ".join(f"-p tests.support.{name}" for name in PLUGINS)
    write(project / "pytest.ini", f"[pytest]\naddopts = {plugins}\nmarkers =\n slow\n soak\n")
    return run_program(project, sys.executable, "-m", "pytest", "-q", "--color=no", *options, **env)


def git(project: Path, *arguments: str) -> None:
    """Run Git without the user's configuration."""
    author = "-c", "user.name=Ann", "-c", "user.email=ann@example.org"
    command = require_program("git"), *author, *arguments
    status, output = run_program(project, *command, GIT_CONFIG_GLOBAL=os.devnull)
    assert status == 0, output

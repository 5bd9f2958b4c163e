"""Upgrades and rollbacks of a data directory."""

import subprocess
from pathlib import Path

from tests.support import crash_injection
from tests.support.cli import hearth

Done = subprocess.CompletedProcess[str]


def good(done: Done) -> str:
    assert done.returncode == 0, done.stderr
    return done.stdout


def expect_error(done: Done) -> str:
    assert done.returncode == 1, done.stdout
    assert "Traceback" not in done.stderr
    return done.stderr


def upgrade(data: Path, **env: str) -> Done:
    """Run a command that opens the data, and writes nothing."""
    return hearth("admin", "--data", data, "guild", "list", **env)


def rollback(data: Path, **env: str) -> Done:
    return hearth("rollback", "--data", data, **env)


def kept_in(data: Path) -> Path:
    (kept,) = (data / "upgrades").glob("rolled-back-*")
    return kept


def kill_at(step: int, data: Path) -> dict[str, str]:
    return {crash_injection.STEP_VARIABLE: str(step), crash_injection.DIRECTORY_VARIABLE: str(data)}

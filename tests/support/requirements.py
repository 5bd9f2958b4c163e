"""The two reasons to skip a test: a program is missing, or the system forbids something.

With `--require-programs`, only `unsupported` skips a test. Every other skip is a failure.
"""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import NoReturn

import pytest

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hearth"
"""Programs that packaging/test-deps.sh installs without root."""

HELM_DIR = CACHE / "helm-4.2.0/bin"

UNSUPPORTED = "not available here: "

FAST_PROGRAMS = {"make", "openssl", "sh"}
"""The programs that fast tests may use, besides Chromium."""

running_tier: str | None = None
"""The value of `--tier`."""


def missing(program: str) -> NoReturn:
    """Skip the test, because a program is not installed."""
    pytest.skip(f"{program} is not installed")


def unsupported(capability: str) -> NoReturn:
    """Skip the test, because this system lacks something that no installation can add."""
    pytest.skip(UNSUPPORTED + capability)


def slow_only(program: str) -> None:
    """Fail a fast test that uses a program of the slow tier, even if the program is installed."""
    if running_tier == "fast":
        pytest.fail(f"make test does not install {program}: mark this test as slow")


def require_program(name: str, *folders: Path) -> str:
    """Return the path of a program, or skip the test."""
    if name not in FAST_PROGRAMS:
        slow_only(name)
    path = os.pathsep.join([os.environ.get("PATH", ""), "/usr/sbin", "/sbin", *map(str, folders)])
    return shutil.which(name, path=path) or missing(name)


def require_java() -> str:
    """Return the path of Java 17, or skip the test. Cassandra fails on later versions."""
    found = [*CACHE.glob("openjdk-17/bin/javac"), *Path("/usr/lib/jvm").glob("*-17-*/bin/javac")]
    return str(found[0].with_name("java")) if found else missing("Java 17")


def probe(capability: str, *command: str | Path) -> None:
    """Skip the test unless a command succeeds. Pass the test's own wrapper, followed by `true`."""
    program = require_program(str(command[0]))
    done = subprocess.run(
        [program, *command[1:]], stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    if done.returncode:
        error = done.stderr.strip().partition("\n")[0]
        unsupported(f"{capability} ({error})")


def require_strace() -> str:
    """Return the path of strace, or skip the test if it cannot trace."""
    probe("tracing system calls", "strace", "-f", "-y", "-o", os.devnull, "true")
    return require_program("strace")


def can_chown(uid: int, gid: int) -> bool:
    """Return whether this process can give files to a user, and still change them.

    Being root is not enough: a container may map only one user, or drop capabilities.
    """
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "probe")
        file.touch()
        try:
            os.chown(file, uid, gid)
            file.chmod(0o600)
            file.write_bytes(b"")
        except OSError:
            return False
    return uid != os.geteuid()


def require_chown(uid: int, gid: int) -> None:
    """Skip the test unless this process can give files to a user."""
    if not can_chown(uid, gid):
        unsupported("giving files to another user")

"""Copies of the lived-in server's data directory. The checkout caches one for each size."""

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from datetime import date
from pathlib import Path

from tests.support.lived_in.model import SMALL
from tests.support.paths import ROOT

CACHE = ROOT / "build" / "lived-in"
SOURCES = (
    "hearth/[!w]*/**/*.py",  # All but the web client.
    "hearth/store/**/*.sql",
    "packaging/requirements.lock",
    "perf/support/*.py",
    "tests/support/lived_in/*.py",
)
"""The files that can change the data."""


def copy_lived_in(data: Path, factor: float = SMALL) -> None:
    """Create a data directory with the lived-in server. It is at most a day old."""
    folder = CACHE / str(factor)
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{factor}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        cached = folder / _cache_key()
        if not cached.exists():
            shutil.rmtree(folder, ignore_errors=True)
            _generate(folder / "partial", factor)
            (folder / "partial").rename(cached)
        shutil.copytree(cached, data)


def _cache_key() -> str:
    """Hash the sources and the date. Old data would have no active threads or recent messages."""
    digest = hashlib.sha256(date.today().isoformat().encode())
    for pattern in SOURCES:
        for path in sorted(ROOT.glob(pattern)):
            digest.update(path.read_bytes())
    return digest.hexdigest()[:16]


def _generate(data: Path, factor: float) -> None:
    """Run the generator in a new process, which has none of a test's patches or settings."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("HEARTH_")}
    command = [sys.executable, "-m", "tests.support.lived_in", str(data), f"--factor={factor}"]
    subprocess.run(command, cwd=ROOT, env=env, check=True)

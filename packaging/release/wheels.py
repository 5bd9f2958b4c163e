"""Downloads and unpacks the locked Python packages for an architecture."""

import re
import sys
import tempfile
from pathlib import Path

from release.base import PACKAGING, PYTHON, Architecture, remove, run, sha256

LOCK = PACKAGING / "requirements-release.lock"
EXCLUDED = ("av", "pip", "setuptools")
"""PyAV decodes media, which Hearth never does. The other two install packages."""


def unpacked_dir(architecture: Architecture) -> Path:
    """Return the folder with the unpacked packages of the present lock."""
    return architecture.downloads / f"wheels-{sha256(LOCK)[:16]}"


def fetch(architecture: Architecture) -> None:
    """Download the packages unless they are cached. uv verifies their hashes."""
    if unpacked_dir(architecture).exists():
        return
    architecture.downloads.mkdir(parents=True, exist_ok=True)
    remove(architecture.downloads, "wheels-*")
    entries = re.split(r"^(?=\w)", LOCK.read_text(), flags=re.MULTILINE)
    with tempfile.TemporaryDirectory(dir=architecture.downloads) as name:
        wanted, tools, target = (Path(name, part) for part in ("wanted", "tools", "target"))
        wanted.write_text(
            "".join(entry for entry in entries if entry.split("==")[0] not in EXCLUDED)
        )
        tools.write_text("".join(entry for entry in entries if entry.startswith("setuptools==")))
        run(
            Path(sys.executable).with_name("uv"),
            *("pip", "install", "--python", sys.executable, "--target", target),
            *("--python-version", PYTHON.removeprefix("python")),
            *("--python-platform", f"{architecture.machine}-manylinux_2_36"),
            # http-ece has no wheel. It is pure Python, so its build fits each architecture.
            *("--only-binary", ":all:", "--no-binary", "http-ece", "--build-constraints", tools),
            *("--no-config", "--no-deps", "--require-hashes", "--link-mode", "copy", "-r", wanted),
        )
        target.rename(unpacked_dir(architecture))

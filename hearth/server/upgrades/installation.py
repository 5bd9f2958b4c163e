"""Detects how Hearth was installed, which determines how to upgrade it."""

import os
from contextlib import suppress
from pathlib import Path

from hearth.util.containers import in_container

EXECUTABLE_ENV = "HEARTH_EXECUTABLE"
"""Environment variable in which the executable names its own file."""

_PACKAGE_DIR = Path(__file__).absolute().parents[2]


def get_executable() -> Path | None:
    """Return the path of the single-file executable, or None for other installations."""
    path = os.environ.get(EXECUTABLE_ENV)
    return Path(path) if path else None


def release_key() -> str | None:
    """Return the public key that has signed this version, or None if it was not signed."""
    path = _PACKAGE_DIR / "release.pub"
    return path.read_text() if path.exists() else None


def release_url() -> str | None:
    """Return the release page that the build has named, if any. Operators opt in to reading it."""
    path = _PACKAGE_DIR / "release.url"
    return path.read_text().strip() if path.exists() else None


def upgrade_instructions() -> str:
    """Return what the operator must do to get a new version."""
    if get_executable() is not None:
        return "Download the executable and its .minisig file, and run: hearth upgrade FILE"
    if (_PACKAGE_DIR.parent / "pyproject.toml").exists():
        return "Hearth is running from a clone: run `git pull` and `make setup`, and restart it."
    if _is_packaged():
        return "Hearth is installed as a Debian package: run `apt install ./FILE.deb`."
    if in_container():
        return (
            "Hearth is running in a container: start one from the new image, with the same volume."
        )
    return "Install the new version in the same way as this one, and restart Hearth."


def _is_packaged() -> bool:
    with suppress(OSError):
        return str(_PACKAGE_DIR) in Path("/var/lib/dpkg/info/hearth.list").read_text().splitlines()
    return False

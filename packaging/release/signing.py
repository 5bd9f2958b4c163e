"""Writes the hashes of a release, and signs its files with minisign."""

import subprocess
from pathlib import Path

from release.base import BuildError, require_program, sha256


def write_public_key(secret_key: Path, into: Path) -> None:
    """Derive the public key."""
    _minisign("-R", "-s", secret_key, "-p", into)


def write_hashes(files: list[Path], into: Path) -> None:
    """Write a list for `sha256sum --check`."""
    into.write_text("".join(f"{sha256(file)}  {file.name}\n" for file in sorted(files)))


def sign(files: list[Path], secret_key: Path, version: str) -> None:
    """Write FILE.minisig beside each file. The default comment would contain the time."""
    _minisign("-S", "-s", secret_key, "-t", f"hearth {version}", "-m", *files)


def _minisign(*words: str | Path) -> None:
    require_program("minisign", "minisign")
    # The terminal stays connected, because minisign asks for the password of the key.
    if subprocess.run(["minisign", *words]).returncode:  # noqa: S607
        raise BuildError("minisign failed. SIGNING_KEY must name a secret key from `minisign -G`.")

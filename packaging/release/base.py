"""The facts that all steps of a build share, and the way they run programs."""

import hashlib
import os
import platform
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

RELEASE_DIR = Path(__file__).resolve().parent
PACKAGING = RELEASE_DIR.parent
ROOT = PACKAGING.parent
PYTHON = "python3.11"
STDLIB_DIR = f"lib/{PYTHON}"
SITE_PACKAGES = f"{STDLIB_DIR}/site-packages"
"""The folder of Python packages, within the tree."""
INSTALL_DIR = "usr/lib/hearth"
"""The folder of the tree in the Debian package and in the image."""


class BuildError(Exception):
    """The build cannot continue. The text says why, and what to do."""


@dataclass(frozen=True)
class Architecture:
    """A processor family, by the names that Debian and the kernel give it."""

    name: str
    machine: str
    loader: str

    @property
    def triplet(self) -> str:
        """Return the name of its library folders, which is also the prefix of its compiler."""
        return f"{self.machine}-linux-gnu"

    @property
    def downloads(self) -> Path:
        """Return the folder that keeps its downloads between builds."""
        return ROOT / ".cache" / "release" / self.name

    def tool(self, name: str) -> str:
        """Return the command for gcc or strip."""
        command = f"{self.triplet}-{name}"
        require_program(
            command,
            "gcc" if self == native_architecture() else f"gcc-{self.triplet.replace('_', '-')}",
        )
        return command


ARCHITECTURES = {
    "amd64": Architecture("amd64", "x86_64", "ld-linux-x86-64.so.2"),
    "arm64": Architecture("arm64", "aarch64", "ld-linux-aarch64.so.1"),
}


@dataclass(frozen=True)
class Build:
    """One run of the build, for one architecture."""

    architecture: Architecture
    version: str
    wall: int
    """The time of the commit, which all files get."""
    work: Path
    """A temporary folder."""
    fast: bool
    """Whether compression is fast instead of good."""

    @property
    def tree(self) -> Path:
        """Return the folder that all packages contain."""
        return self.work / "tree"

    @property
    def debian(self) -> Path:
        """Return the folder with Debian's unpacked packages."""
        return self.work / "debian"

    @property
    def stem(self) -> str:
        """Return the name of the executable, which the names of other files begin with."""
        return f"hearth-{self.version}-linux-{self.architecture.name}"


def native_architecture() -> Architecture:
    """Return the architecture of this machine."""
    for architecture in ARCHITECTURES.values():
        if (platform.system(), platform.machine()) == ("Linux", architecture.machine):
            return architecture
    raise BuildError("Building packages requires Linux on amd64 or arm64.")


def require_program(program: str, package: str) -> None:
    """Raise Failure if a program is not installed."""
    if shutil.which(program) is None:
        raise BuildError(f"The build needs {program}. Install it: apt-get install {package}")


def run(*words: str | Path, cwd: Path | None = None, **variables: str) -> str:
    """Run a program with further environment variables, and return its output. Raises Failure."""
    environment = {**os.environ, "LC_ALL": "C", **variables}
    try:
        done = subprocess.run(words, cwd=cwd, env=environment, capture_output=True, text=True)
    except OSError as error:
        raise BuildError(f"{words[0]} cannot be started: {error.strerror}. Install it.") from None
    if done.returncode:
        raise BuildError(f"{words[0]} failed:\n{(done.stdout + done.stderr)[-3000:].strip()}")
    return done.stdout


def sha256(path: Path) -> str:
    """Return the hash of a file."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def remove(folder: Path, *patterns: str) -> None:
    """Delete the files and folders that match patterns."""
    for path in [path for pattern in patterns for path in folder.glob(pattern)]:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)

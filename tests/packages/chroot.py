"""Builds releases, and runs them in an otherwise empty chroot."""

import os
import subprocess
import sys
import weakref
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import pytest

from hearth import __version__
from tests.support.harness import Server, _kill_leaked
from tests.support.paths import ROOT
from tests.support.requirements import can_chown, probe, require_program
from tests.support.sizes import FULL_MATRIX

IMAGE = "127.0.0.1:5000/owner/hearth"
"""The image's name in the registry of the container host."""
FAST_FORMS = () if FULL_MATRIX else ("--fast-form=deb", "--fast-form=image")
"""Only the executable has a size limit."""
RELEASE_OPTIONS = "--release-url=https://example.org/SHA256SUMS", f"--release-image={IMAGE}"
NATIVE = {"x86_64": "amd64", "aarch64": "arm64"}.get(os.uname().machine, "")
PACKAGES = "lib/python3.11/site-packages"


def output(*words: str | Path, **options: object) -> str:
    """Run a program that must succeed, and return its output."""
    done = subprocess.run(words, capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def require_programs(*programs: str) -> None:
    """Skip a test if a program is not installed."""
    for program in programs:
        require_program(program)


@dataclass(frozen=True)
class Release:
    """The files of one build."""

    folder: Path
    said: str
    architecture: str = NATIVE

    @classmethod
    def build(cls, folder: Path, *options: str | Path, source: Path = ROOT) -> Self:
        """Build from the downloads of packaging/test-deps.sh, without a network."""
        require_programs("gcc", "dpkg-deb", "minisign")
        if not NATIVE or not any(ROOT.glob(f".cache/release/{NATIVE}/wheels-*")):
            pytest.skip("the parts of a release are not downloaded: packaging/test-deps.sh")
        reported = output(
            *(sys.executable, "-m", "release", "build", "--offline", "--out", folder, *options),
            "--no-companion",  # Cross-compiling takes minutes. See test_companion.py.
            *FAST_FORMS,
            cwd=source,
            env=os.environ | {"PYTHONPATH": f"{source}/packaging"},
        )
        return cls(folder, reported)

    def file(self, ending: str = "") -> Path:
        """Return the executable, or the file beside it with this ending."""
        return self.folder / f"hearth-{__version__}-linux-{self.architecture}{ending}"


_ENTER = """
mount --bind /dev/null "$0/dev/null"
if [ -n "$EMULATION" ]; then
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    cat "$EMULATION" >/proc/sys/fs/binfmt_misc/register
fi
exec env -i "$@"
"""
"""A script for new namespaces. Mounts and the emulator end with them."""


class Chroot:
    """A root directory with /dev/null. It has no shell, no libraries, no /etc and no /proc."""

    def __init__(self, folder: Path, architecture: str = NATIVE) -> None:
        self.folder = folder
        self.user = ""
        self.variables: dict[str, str] = {}
        self._emulation = "" if architecture == NATIVE else _emulation(architecture)
        self.has_users = not self._emulation and can_chown(65_532, 65_532)
        """Whether files and processes can belong to other users. Otherwise all is root's."""
        (folder / "dev").mkdir(parents=True)
        (folder / "dev/null").touch()
        # This runs all steps of `command`, but in a root that has the program `true`.
        capability = "an emulator in a namespace" if self._emulation else "chroot in a namespace"
        probe(capability, *self._enter(), require_program("chroot"), "/", "true")

    def command(self, *words: str) -> list[str]:
        """Return a command that runs `words` in this root. The process keeps its ID."""
        chroot = [require_program("chroot")]
        if self.user and self.has_users:
            chroot.append(f"--userspec={self.user}")
        return [
            *self._enter(),
            *(f"{name}={value}" for name, value in self.variables.items()),
            *(*chroot, str(self.folder), *words),
        ]

    def _enter(self) -> list[str]:
        unshare = ["unshare", "--mount", *([] if self.has_users else ["--map-root-user"])]
        script = "sh", "-ec", _ENTER, str(self.folder)
        return ["env", f"EMULATION={self._emulation}", *unshare, *script]


def _emulation(architecture: str) -> str:
    machine = {"amd64": "x86_64", "arm64": "aarch64"}[architecture]
    rule = Path(f"/usr/lib/binfmt.d/qemu-{machine}.conf")
    if not rule.exists():
        pytest.skip("qemu-user-static is not installed")
    return str(rule)


class ChrootServer(Server):
    """A server in a root directory. `command` starts it there, and its data is in `data`."""

    def __init__(self, root: Chroot, command: list[str], data: str) -> None:
        super().__init__(root.folder / data)
        self.root, self.command = root, command
        self.log = root.folder.with_suffix(".log")

    def start(self) -> Self:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                self.root.command(*self.command),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        self._lost = weakref.finalize(self, _kill_leaked, self.process)
        assert self.process.stdout is not None
        line = self.process.stdout.readline()
        assert line.startswith("ready "), self.log.read_text()
        self.port = int(line.rpartition(":")[2])
        return self

"""Downloads Debian's packages with an apt of its own, and compares them with debian.lock."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from email import message_from_string
from pathlib import Path
from typing import NamedTuple

from release.base import (
    ARCHITECTURES,
    PACKAGING,
    PYTHON,
    Architecture,
    BuildError,
    require_program,
    run,
    sha256,
)

LOCK = PACKAGING / "debian.lock"
SUITE = "bookworm"
KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")

SHIPPED = (
    f"{PYTHON}-minimal",
    f"lib{PYTHON}-minimal",
    f"lib{PYTHON}-stdlib",
    "libbz2-1.0",
    "libc6",
    "libexpat1",
    "libffi8",
    "libgcc-s1",
    "liblzma5",
    "libsqlite3-0",
    "libssl3",
    "libstdc++6",
    "libuuid1",
    "libzstd-dev",
    "zlib1g",
)
"""Packages with code that becomes part of a release."""
BUILD_ONLY = ("base-files", "gcc-12-base", "linux-libc-dev")
"""Packages with headers for the launchers, and with the texts of licenses. Any version will do."""
# The launchers contain the static library of libc6-dev, which must match libc6.
NAMES = tuple(sorted((*SHIPPED, *BUILD_ONLY, "libc6-dev")))


class Package(NamedTuple):
    """One line of the lock."""

    architecture: str
    name: str
    version: str
    sha256: str


def read_lock(architecture: Architecture) -> list[Package]:
    """Return the packages that the lock names."""
    rows = [Package(*line.split()) for line in LOCK.read_text().splitlines() if line[0] != "#"]
    return [row for row in rows if row.architecture == architecture.name]


def download_path(architecture: Architecture, name: str) -> Path:
    """Return the downloaded file of a package."""
    return architecture.downloads / "debian" / f"{name}.deb"


def inspect_download(architecture: Architecture, name: str) -> Package:
    """Return the facts of a downloaded package."""
    file = download_path(architecture, name)
    return Package(architecture.name, name, control_field(file, "Version"), sha256(file))


def control_field(file: Path, name: str) -> str:
    """Return a field of a package's description."""
    return run("dpkg-deb", "--field", file, name).strip()


def find_mismatches(architecture: Architecture) -> list[Package]:
    """Return the pinned packages whose download is missing, or is another file."""
    files = {each: download_path(architecture, each.name) for each in read_lock(architecture)}
    return [one for one, file in files.items() if not file.exists() or sha256(file) != one.sha256]


def fetch(architecture: Architecture, *, or_newest: bool) -> None:
    """Download the pinned packages that are not here yet.

    Debian removes a version when it publishes the next. With `or_newest`, the newest version takes
    its place, checked by Debian's signature. For `BUILD_ONLY` packages, it always does.
    """
    missing = find_mismatches(architecture)
    if not missing:
        return
    with _apt(architecture) as apt:
        offered = apt.offered()
        gone = [each for each in missing if each not in offered]
        names = ", ".join(f"{each.name} {each.version}" for each in gone)
        changes_code = any(each.name not in BUILD_ONLY for each in gone)
        if changes_code and not or_newest:
            raise BuildError(
                f"Debian no longer offers {names}. Run `make lock-debian`, and commit the result."
                " To repeat an old build, see docs/develop/releasing.md."
            )
        if gone:
            print(f"dist: Debian no longer offers {names}; using newer versions")
        if changes_code:
            # Parts of one program must have one version, so all packages move together.
            missing = apt.newest()
        elif gone:
            newest = {each.name: each for each in apt.newest()}
            missing = [newest[each.name] if each in gone else each for each in missing]
        apt.download(missing)


def require_apt() -> None:
    """Raise BuildError unless this machine can download and verify Debian packages."""
    require_program("apt-get", "apt")
    if not KEYRING.exists():
        raise BuildError("The build needs Debian's keys: apt-get install debian-archive-keyring")


def write_lock() -> None:
    """Pin the newest versions."""
    lines = [f"# Debian {SUITE}: architecture, package, version, SHA-256. See `make lock-debian`."]
    for architecture in ARCHITECTURES.values():
        with _apt(architecture) as apt:
            lines += [" ".join(package) for package in apt.newest()]
    LOCK.write_text("\n".join(lines) + "\n")


def unpack(architecture: Architecture, into: Path) -> None:
    """Unpack all downloaded packages into one folder."""
    for name in NAMES:
        run("dpkg-deb", "--extract", download_path(architecture, name), into)


class _Apt:
    """An apt with its own sources and state. It changes nothing on this machine."""

    def __init__(self, architecture: Architecture, folder: Path) -> None:
        self._architecture, self._folder = architecture, folder
        settings = {
            "APT::Architecture": architecture.name,
            "APT::Architectures": architecture.name,
            "APT::Sandbox::User": "root",
            "Acquire::Languages": "none",
            "Acquire::Retries": 3,
            "Acquire::GzipIndexes": "false",
            "Dir::Cache": folder,
            "Dir::Cache::pkgcache": "packages.bin",
            "Dir::State": folder,
            "Dir::State::status": "/dev/null",
            "Dir::Etc::SourceList": folder / "sources.list",
            "Dir::Etc::SourceParts": folder / "empty",
            "Dir::Etc::Preferences": "/dev/null",
            "Dir::Etc::PreferencesParts": folder / "empty",
        }
        # The machine's settings name its proxy. Its hooks and extra indexes are not for this apt.
        cleared = ("APT::Update", "Acquire::IndexTargets::deb::DEP-11")
        lines = [f"#clear {key};" for key in cleared]
        lines += [f'{key} "{value}";' for key, value in settings.items()]
        for name in ("lists/partial", "archives/partial", "empty"):
            (folder / name).mkdir(parents=True)
        (folder / "apt.conf").write_text("\n".join(lines) + "\n")
        (folder / "sources.list").write_text(
            _apt_source("DEBIAN_MIRROR", "debian", SUITE)
            + _apt_source("DEBIAN_SECURITY_MIRROR", "debian-security", f"{SUITE}-security")
        )
        self._run("apt-get", "update", "--error-on=any")

    def offered(self) -> list[Package]:
        """Return all versions of our packages."""
        return self._show("--all-versions")

    def newest(self) -> list[Package]:
        """Return the newest version of each of our packages."""
        return self._show("--no-all-versions")

    def download(self, packages: list[Package]) -> None:
        """Download packages. apt compares each file with the hash that it has offered."""
        self._run(
            "apt-get", "download", *(f"{package.name}={package.version}" for package in packages)
        )
        for package in packages:
            (file,) = self._folder.glob(f"{package.name}_*.deb")
            file.replace(download_path(self._architecture, package.name))

    def _show(self, option: str) -> list[Package]:
        text = self._run("apt-cache", "show", option, *NAMES)
        found = map(message_from_string, text.strip().split("\n\n"))
        name = self._architecture.name
        return sorted(Package(name, one["Package"], one["Version"], one["SHA256"]) for one in found)

    def _run(self, program: str, *words: str) -> str:
        return run(program, "-q", "-c", self._folder / "apt.conf", *words, cwd=self._folder)


def _apt_source(variable: str, archive: str, suite: str) -> str:
    given = os.environ.get(variable)
    # The index of a snapshot has expired by design.
    options = f"signed-by={KEYRING}" + (" check-valid-until=no" if given else "")
    return f"deb [{options}] {given or f'http://deb.debian.org/{archive}'} {suite} main\n"


@contextmanager
def _apt(architecture: Architecture) -> Iterator[_Apt]:
    require_apt()
    (architecture.downloads / "debian").mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=architecture.downloads) as folder:
        yield _Apt(architecture, Path(folder))

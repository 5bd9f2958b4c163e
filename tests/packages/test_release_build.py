"""The release as `make dist` builds it: both architectures, sizes, and the same bytes twice."""

import filecmp
import shutil
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from tests.packages.chroot import (
    NATIVE,
    PACKAGES,
    RELEASE_URL,
    Chroot,
    ChrootServer,
    Release,
    output,
    require_programs,
)
from tests.support.packages.formats import FORMS, LOAD_EVERYTHING, use
from tests.support.paths import ROOT

pytestmark = pytest.mark.slow
ARCHITECTURES = ("amd64", "arm64")


def copy_sources(source: Path) -> None:
    """Copy the checkout with other paths, times and modes, and rebuild the web client there."""
    names = output("git", "ls-files", "--cached", "--others", "--exclude-standard", cwd=ROOT)
    for name in names.splitlines():
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, source / name, follow_symlinks=False)
    output("chmod", "--recursive", "g+w", source)
    (source / ".git").write_text(
        f"gitdir: {output('git', 'rev-parse', '--absolute-git-dir', cwd=ROOT)}"
    )
    (source / ".cache").symlink_to(ROOT / ".cache")
    output("cp", "--archive", ROOT / "hearth/web/node_modules", source / "hearth/web")
    output(ROOT / ".venv/bin/python", source / "packaging/build_web.py", "build")


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory, keys: Path) -> Iterator[Release]:
    """Build everything from a copy of the sources."""
    require_programs("aarch64-linux-gnu-gcc", "x86_64-linux-gnu-gcc")
    folder = tmp_path_factory.mktemp("whole")
    copy_sources(source := folder / "source")
    yield Release.build(folder / "dist", *RELEASE_URL, "--key", keys / "secret", source=source)
    shutil.rmtree(folder)


@pytest.mark.parametrize("architecture", ARCHITECTURES)
def test_the_executable_is_small_and_whole(whole: Release, place: Path, architecture: str) -> None:
    file = replace(whole, architecture=architecture).file()
    assert file.stat().st_size <= 60e6
    root = Chroot(place / "root", architecture)
    shutil.copy(file, root.folder / "hearth")
    output(*root.command("/hearth", "--version"))
    (tree,) = root.folder.glob(".hearth-programs/*")
    assert sum(path.stat().st_size for path in tree.rglob("*") if path.is_file()) <= 180e6
    output(*root.command(f"/.hearth-programs/{tree.name}/bin/python3", "-c", LOAD_EVERYTHING))


@pytest.mark.parametrize("install", FORMS)
async def test_the_other_architecture_works_in_an_emulator(
    whole: Release, place: Path, install: Callable[[Release, Chroot], ChrootServer]
) -> None:
    (other,) = set(ARCHITECTURES) - {NATIVE}
    root = Chroot(place / "root", other)
    # qemu keeps a record for each mapped page, so it cannot map the usual terabyte.
    root.variables["HEARTH_STORAGE_MAP_SIZE_BYTES"] = str(2**30)
    await use(install(replace(whole, architecture=other), root))


def test_another_folder_builds_the_same_bytes(whole: Release, release: Release) -> None:
    names = sorted(file.name for file in release.folder.glob("hearth*"))
    assert release.file().name in names
    assert filecmp.cmpfiles(release.folder, whole.folder, names, shallow=False) == (names, [], [])


def test_a_build_without_a_key_says_so(place: Path) -> None:
    unsigned = Release.build(place / "dist", "--arch", NATIVE, "--form", "executable", "--fast")
    assert "NOT SIGNED" in unsigned.said
    assert [*unsigned.folder.glob("*.minisig"), *unsigned.folder.glob("*.deb")] == []
    output(unsigned.file(), "--version", env={"HEARTH_UNPACKED": str(place / "programs")})
    (package,) = place.glob(f"programs/*/{PACKAGES}/hearth")
    assert not (package / "release.pub").exists()

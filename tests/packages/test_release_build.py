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
from tests.support.packages.formats import FORMS, LOAD_EVERYTHING, deb, executable, image, use
from tests.support.paths import ROOT
from tests.support.sizes import pick

EMULATED_FORMS = pick(FORMS, "emulator")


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
def cross_built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Release]:
    """Build the other architecture, without a key."""
    require_programs("aarch64-linux-gnu-gcc", "x86_64-linux-gnu-gcc")
    folder = tmp_path_factory.mktemp("cross")
    other = "arm64" if NATIVE == "amd64" else "amd64"
    forms = [f"--form={form.__name__}" for form in {executable, *EMULATED_FORMS}]
    yield replace(Release.build(folder, "--arch", other, *forms), architecture=other)
    shutil.rmtree(folder)


def assert_small(release: Release, tree: Path) -> None:
    assert release.file().stat().st_size <= 60e6
    assert sum(path.stat().st_size for path in tree.rglob("*") if path.is_file()) <= 180e6


def test_the_executable_is_small(release: Release, tree: Path) -> None:
    assert_small(release, tree)


def test_the_cross_built_executable_is_small_and_whole(cross_built: Release, place: Path) -> None:
    root = Chroot(place / "root", cross_built.architecture)
    shutil.copy(cross_built.file(), root.folder / "hearth")
    output(*root.command("/hearth", "--version"))
    (tree,) = root.folder.glob(".hearth-programs/*")
    assert_small(cross_built, tree)
    assert not (tree / PACKAGES / "hearth/release.pub").exists()
    output(*root.command(f"/.hearth-programs/{tree.name}/bin/python3", "-c", LOAD_EVERYTHING))


@pytest.mark.parametrize("install", EMULATED_FORMS)
async def test_the_other_architecture_works_in_an_emulator(
    cross_built: Release, place: Path, install: Callable[[Release, Chroot], ChrootServer]
) -> None:
    root = Chroot(place / "root", cross_built.architecture)
    # qemu keeps a record for each mapped page, so it cannot map the usual terabyte.
    root.variables["HEARTH_STORAGE_MAP_SIZE_BYTES"] = str(2**30)
    await use(install(cross_built, root))


def test_a_build_without_a_key_says_so(cross_built: Release) -> None:
    assert "NOT SIGNED" in cross_built.said
    assert [*cross_built.folder.glob("*.minisig")] == []


def test_a_build_has_only_the_requested_forms(cross_built: Release) -> None:
    assert cross_built.file(".deb").exists() == (deb in EMULATED_FORMS)
    assert cross_built.file(".oci.tar").exists() == (image in EMULATED_FORMS)


def test_another_folder_builds_the_same_bytes(release: Release, keys: Path, place: Path) -> None:
    copy_sources(source := place / "source")
    options = *RELEASE_URL, "--arch", NATIVE, "--key", keys / "secret"
    rebuilt = Release.build(place / "dist", *options, source=source)
    names = sorted(file.name for file in release.folder.glob("hearth*"))
    assert release.file().name in names
    assert filecmp.cmpfiles(release.folder, rebuilt.folder, names, shallow=False) == (names, [], [])

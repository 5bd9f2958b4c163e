"""The release as `make dist` builds it: both architectures, sizes, and the same bytes twice."""

import filecmp
import json
import shutil
from pathlib import Path

import pytest

from hearth import __version__
from tests.packages.chroot import (
    IMAGE,
    NATIVE,
    PACKAGES,
    RELEASE_OPTIONS,
    Chroot,
    Release,
    output,
)
from tests.support.packages.engine import Engine
from tests.support.packages.formats import LOAD_EVERYTHING
from tests.support.paths import ROOT
from tests.support.sizes import FULL_MATRIX
from tests.support.variants import variants


def copy_sources(source: Path) -> None:
    """Copy the checkout with other paths, times and modes."""
    names = output("git", "ls-files", "--cached", "--others", "--exclude-standard", cwd=ROOT)
    for name in names.splitlines():
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, source / name, follow_symlinks=False)
    output("chmod", "--recursive", "g+w", source)
    (source / ".git").write_text(
        f"gitdir: {output('git', 'rev-parse', '--absolute-git-dir', cwd=ROOT)}"
    )
    (source / ".cache").symlink_to(ROOT / ".cache")
    # test_dockerfile.py compares a second build of the web client.
    (source / "hearth/web/node_modules").symlink_to(ROOT / "hearth/web/node_modules")
    output("cp", "--recursive", ROOT / "hearth/web/dist", source / "hearth/web")


def assert_small(release: Release, tree: Path) -> None:
    if FULL_MATRIX or release.architecture == NATIVE:  # Otherwise, it is compressed quickly.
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


def test_a_build_without_a_key_says_so(cross_built: Release) -> None:
    assert "NOT SIGNED" in cross_built.said
    assert [*cross_built.folder.glob("*.minisig")] == []


def test_a_build_has_only_the_requested_forms(cross_built: Release, cross_forms: set[str]) -> None:
    assert cross_built.file(".deb").exists() == ("deb" in cross_forms)
    assert not (cross_built.folder / "compose.yaml").exists()
    assert [*cross_built.folder.glob("*.tar.gz")] == []


def test_the_registry_has_the_images_of_both_architectures(
    engine: Engine, published: None, release: Release, cross_built: Release
) -> None:
    index = json.loads(engine.shell(f"skopeo inspect --raw docker://{IMAGE}:{__version__}"))
    pushed = {image["platform"]["architecture"]: image["digest"] for image in index["manifests"]}
    for build in release, cross_built:
        assert pushed.pop(build.architecture) in output(
            "tar", "-xOf", build.file(".oci.tar"), "index.json"
        )
    assert not pushed


@pytest.mark.parametrize("form", variants("image", "executable", "deb"))
def test_another_folder_builds_the_same_bytes(
    release: Release, keys: Path, place: Path, form: str
) -> None:
    copy_sources(source := place / "source")
    options = *RELEASE_OPTIONS, "--arch", NATIVE, "--key", keys / "secret"
    rebuilt = Release.build(place / "dist", *options, f"--form={form}", source=source)
    names = sorted(file.name for file in rebuilt.folder.glob("hearth*"))
    assert {release.file(ending).name for ending in ("", ".deb", ".oci.tar")} & {*names}
    assert filecmp.cmpfiles(release.folder, rebuilt.folder, names, shallow=False) == (names, [], [])

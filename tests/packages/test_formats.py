"""Each package works in an empty root directory: it serves, makes a thumbnail, speaks and stops."""

import json
import tarfile
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

from hearth import __version__
from tests.packages.chroot import Chroot, ChrootServer, Release, output, require_programs
from tests.support.packages.formats import deb, dpkg, executable, use


@pytest.mark.parametrize("install", [executable, deb])
async def test_a_package_works_in_an_empty_root(
    release: Release, tree: Path, place: Path, install: Callable[[Release, Chroot], ChrootServer]
) -> None:
    root = Chroot(place / "root")
    await use(install(release, root), with_relay=True)
    (installed,) = root.folder.glob("**/libexec")
    output("diff", "--recursive", "--brief", tree, installed.parent)
    if install is deb:
        dpkg(root, "--purge", "hearth")
        assert not installed.parent.exists()
        assert (root.folder / "var/lib/hearth/metadata.db").exists()


def test_docker_finds_the_image_in_the_archive(release: Release) -> None:
    require_programs("skopeo")
    name = f"docker-archive:{release.file('.oci.tar')}:hearth:{__version__}"
    config = json.loads(output("skopeo", "inspect", "--config", name))
    assert config["config"]["Entrypoint"] == ["/usr/bin/hearth"]


def test_the_source_archive_and_the_wheel_lie_beside_the_packages(release: Release) -> None:
    with zipfile.ZipFile(release.folder / f"hearth-{__version__}-py3-none-any.whl") as wheel:
        for name in "preload.py", "preload.cjs", "issuer.py":
            assert f"hearth/net/bot_relay/{name}" in wheel.namelist()
    with tarfile.open(release.folder / f"hearth-{__version__}.tar.gz") as archive:
        assert f"hearth-{__version__}/packaging/release/launcher/start.c" in archive.getnames()

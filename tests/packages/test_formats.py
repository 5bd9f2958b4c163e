"""Each package works in an empty root directory: it serves, makes a thumbnail, speaks and stops."""

import json
import tarfile
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

from hearth import __version__
from hearth.util.source_commit import COMMIT, COMMIT_FILE
from tests.packages.chroot import NATIVE, Chroot, ChrootServer, Release, output, require_programs
from tests.support.monitoring import DASHBOARD_FILE, RULES_FILE
from tests.support.packages.formats import deb, dpkg, executable, image, use
from tests.support.variants import rotating


@pytest.fixture
def build(request: pytest.FixtureRequest) -> Release:
    """Return the build whose fixture the parameter names."""
    return request.getfixturevalue(request.param)


@pytest.mark.parametrize(
    ("build", "install"),
    [
        ("release", executable),
        ("release", deb),
        *(rotating(("cross_built", install)) for install in (image, executable, deb)),
    ],
    indirect=["build"],
)
async def test_a_package_works_in_an_empty_root(
    build: Release, tree: Path, place: Path, install: Callable[[Release, Chroot], ChrootServer]
) -> None:
    """The other architecture runs in an emulator."""
    root = Chroot(place / "root", build.architecture)
    if build.architecture != NATIVE:
        # qemu keeps a record for each mapped page, so it cannot map the usual terabyte.
        root.variables["HEARTH_STORAGE_MAP_SIZE_BYTES"] = str(2**30)
        await use(install(build, root))
        return
    await use(install(build, root), with_relay=True)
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
        if COMMIT is not None:
            assert wheel.read(COMMIT_FILE).decode() == f"{COMMIT}\n"
    with tarfile.open(release.folder / f"hearth-{__version__}.tar.gz") as archive:
        for name in "release/launcher/start.c", "helm/Chart.yaml", f"monitoring/{RULES_FILE.name}":
            assert f"hearth-{__version__}/packaging/{name}" in archive.getnames()


def test_the_chart_and_the_monitoring_files_are_signed(release: Release) -> None:
    for name in f"hearth-{__version__}-chart.tgz", RULES_FILE.name, DASHBOARD_FILE.name:
        assert name in (release.folder / "SHA256SUMS").read_text()
        assert (release.folder / f"{name}.minisig").exists()

"""Every documented way to install works with every choice on the setup page."""

import re
from pathlib import Path

import pytest

from tests.packages.chroot import Chroot, Release
from tests.support.packages.formats import deb, executable, image, use
from tests.support.packages.setup_choices import try_every_choice
from tests.support.paths import ROOT
from tests.support.requirements import missing, probe

INSTALLATIONS = {
    "From source": (None, ""),
    "Standalone executable": (executable, ""),
    "Debian package": (deb, ""),
    "Docker": (image, "bridge"),
    "Docker, host network": (image, "host"),
}


def test_the_manual_lists_no_other_method() -> None:
    methods = re.findall(r"^\| \[(.*?)\]", (ROOT / "docs/install/index.md").read_text(), re.M)
    assert {*methods} == {name.partition(",")[0] for name in INSTALLATIONS}


@pytest.mark.parametrize("method", INSTALLATIONS)
async def test_every_choice_works(request: pytest.FixtureRequest, place: Path, method: str) -> None:
    install, network = INSTALLATIONS[method]
    server = install and install(request.getfixturevalue("release"), unprivileged_root(place))
    await try_every_choice(server, network, place)


@pytest.fixture
def dockerfile_release(tmp_path: Path) -> Release:
    """Return the image that `make test-slow` has built. The build needs the network."""
    probe("building container images", "unshare", "--mount", "--uts", "true")
    built, release = ROOT / ".cache/dockerfile.oci.tar", Release(tmp_path, "")
    if not built.exists():
        missing("The image of packaging/test-image.sh")
    release.file(".oci.tar").symlink_to(built)
    return release


async def test_the_dockerfile_builds_a_working_image(dockerfile_release: Release, place: Path):
    await use(image(dockerfile_release, Chroot(place / "user/root")))
    await try_every_choice(image(dockerfile_release, unprivileged_root(place)), "bridge", place)


def unprivileged_root(place: Path) -> Chroot:
    root = Chroot(place / "root")
    root.has_users = False  # The network namespaces map only one user.
    return root

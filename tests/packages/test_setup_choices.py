"""Every documented way to install works with every choice on the setup page."""

import re
from pathlib import Path

import pytest

from tests.packages.chroot import Chroot
from tests.support.packages.formats import deb, executable
from tests.support.packages.setup_choices import try_on_host
from tests.support.paths import ROOT
from tests.support.variants import variants

INSTALLATIONS = {"From source": None, "Standalone executable": executable, "Debian package": deb}


def test_the_manual_lists_no_other_method() -> None:
    methods = re.findall(r"^\| \[(.*?)\]", (ROOT / "docs/install/index.md").read_text(), re.M)
    tested_elsewhere = {"Docker", "Kubernetes"}  # See test_dockerfile.py and test_kubernetes.py.
    assert {*methods} == {*INSTALLATIONS, *tested_elsewhere}


@pytest.mark.parametrize("method", variants(*INSTALLATIONS))
async def test_every_choice_works(request: pytest.FixtureRequest, place: Path, method: str) -> None:
    root, install = Chroot(place / "root"), INSTALLATIONS[method]
    root.has_users = False  # The network namespaces map only one user.
    await try_on_host(install and install(request.getfixturevalue("release"), root), place)

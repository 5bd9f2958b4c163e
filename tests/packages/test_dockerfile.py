"""A clone builds the same image as a release, and its Compose files run it."""

import shutil
from pathlib import Path

import pytest

from tests.packages.chroot import IMAGE, PACKAGES
from tests.support.packages.engine import Engine
from tests.support.packages.formats import use_native_code
from tests.support.packages.guide import code_blocks
from tests.support.packages.setup_choices import try_with_compose
from tests.support.paths import ROOT
from tests.support.requirements import missing
from tests.support.services.router import HOME
from tests.support.variants import variants


@pytest.fixture(scope="module")
def built(shared_engine: Engine) -> str:
    """Load the image that `make test-slow` has built. The build needs the network."""
    if not (archive := ROOT / ".cache/dockerfile.tar").exists():
        missing("The image of packaging/test-image.sh")
    return shared_engine.podman("load", "--quiet", "--input", archive).split()[-1]


def test_another_build_of_the_web_client_has_the_same_bytes(engine: Engine, built: str) -> None:
    web = f"usr/lib/hearth/{PACKAGES}/hearth/web"
    first, second = (f"$(podman image mount {name})/{web}" for name in (IMAGE, built))
    engine.shell(f"diff --recursive --brief {first} {second}")


async def test_the_image_works_for_any_user(engine: Engine, built: str) -> None:
    server = engine.run(
        f"--user 99:100 --volume new:/data --network host {built} serve --listen {HOME}:8080"
    )
    await use_native_code(server)
    assert server.stop() == 0


@pytest.mark.parametrize("network", variants("bridge", "host"))
async def test_every_setup_choice_works(engine: Engine, built: str, place: Path, network: str):
    engine.podman("tag", built, "docker.io/library/hearth-hearth")  # Compose would build this.
    for name in "compose.yaml", "compose.proxy.yaml":
        shutil.copy(ROOT / "packaging" / name, place)
    if network == "host":
        engine.shell(code_blocks("Behind a reverse proxy")[0])
    await try_with_compose(engine, is_bridged=network == "bridge")

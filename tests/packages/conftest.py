"""Fixtures of the tests of packages: one build for each architecture, and a container host."""

import shutil
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import pytest

from hearth import __version__
from tests.packages.chroot import IMAGE, NATIVE, RELEASE_OPTIONS, Release, output, require_programs
from tests.support.packages.engine import Engine
from tests.support.packages.home import Home, enter_network
from tests.support.paths import ROOT
from tests.support.sizes import FULL_MATRIX


@pytest.fixture(scope="session")
def keys(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with the files `public` and `secret` of minisign."""
    require_programs("minisign")
    folder = tmp_path_factory.mktemp("keys")
    output("minisign", "-G", "-W", "-p", folder / "public", "-s", folder / "secret")
    return folder


@pytest.fixture(scope="session")
def release(tmp_path_factory: pytest.TempPathFactory, keys: Path) -> Iterator[Release]:
    """Build all files for this architecture."""
    folder = tmp_path_factory.mktemp("release")
    yield Release.build(folder, *RELEASE_OPTIONS, "--arch", NATIVE, "--key", keys / "secret")
    shutil.rmtree(folder)


@pytest.fixture(scope="session")
def cross_forms(request: pytest.FixtureRequest) -> set[str]:
    """Return the packages of the other architecture that the selected tests need."""
    forms = {"executable", "image"}
    for item in request.session.items:
        if "install" in item.fixturenames and item.callspec.params["build"] == "cross_built":
            forms.add(item.callspec.params["install"].__name__)
    return forms


@pytest.fixture(scope="session")
def cross_built(
    tmp_path_factory: pytest.TempPathFactory, cross_forms: set[str]
) -> Iterator[Release]:
    """Build the other architecture, without a key."""
    require_programs("aarch64-linux-gnu-gcc", "x86_64-linux-gnu-gcc")
    folder = tmp_path_factory.mktemp("cross")
    other = "arm64" if NATIVE == "amd64" else "amd64"
    forms = [f"--form={form}" for form in cross_forms]
    fast = () if FULL_MATRIX else ("--fast",)
    built = Release.build(folder, "--arch", other, "--no-sdist", *forms, *fast)
    yield replace(built, architecture=other)
    shutil.rmtree(folder)


@pytest.fixture(scope="session")
def tree(tmp_path_factory: pytest.TempPathFactory, release: Release) -> Iterator[Path]:
    """Return the tree that the executable has unpacked. Tests only read it."""
    folder = tmp_path_factory.mktemp("programs")
    output(release.file(), "--version", env={"HEARTH_UNPACKED": str(folder)})
    (unpacked,) = folder.iterdir()
    yield unpacked
    shutil.rmtree(folder)


@pytest.fixture
def place(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Return a folder that is deleted after the test, because each tree in it is large."""
    folder = tmp_path_factory.mktemp("p")  # The path of a Unix socket has at most 107 bytes.
    yield folder
    shutil.rmtree(folder)


@pytest.fixture(scope="session")
def shared_engine(tmp_path_factory: pytest.TempPathFactory, release: Release) -> Iterator[Engine]:
    """Start a container host, and load the release's image."""
    with closing(Engine(tmp_path_factory.mktemp("e"))) as engine:
        engine.podman("load", "--input", release.file(".oci.tar"))
        engine.podman("tag", f"hearth:{__version__}", IMAGE, f"{IMAGE}:{__version__}")
        yield engine


@pytest.fixture(scope="session")
def home(shared_engine: Engine) -> Iterator[Home]:
    """Connect the container host to a home network."""
    with ExitStack() as stack:
        yield Home(shared_engine, stack)


@pytest.fixture(scope="session")
def published(
    tmp_path_factory: pytest.TempPathFactory,
    shared_engine: Engine,
    release: Release,
    cross_built: Release,
) -> None:
    """Push both images to the host's registry, as the workflow does."""
    dist = tmp_path_factory.mktemp("dist")
    for archive in release.file(".oci.tar"), cross_built.file(".oci.tar"):
        (dist / archive.name).symlink_to(archive)
    push = "-m", "release", "push", IMAGE.title(), "--latest", "--dist", dist
    output(*shared_engine.enter(), f"PYTHONPATH={ROOT}/packaging", sys.executable, *push)


@pytest.fixture
def engine(shared_engine: Engine, home: Home, place: Path) -> Iterator[Engine]:
    """Return the host without containers. The test runs in its network, and commands in `place`."""
    previous, shared_engine.directory = shared_engine.directory, place
    with enter_network(Path(f"/proc/{shared_engine.pid}")):
        yield shared_engine
    shared_engine.directory = previous
    shared_engine.reset()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Allow these tests more time, because the first one builds the release."""
    folder = f"{Path(__file__).parent}/"
    for item in items:
        if str(item.path).startswith(folder):
            item.add_marker(pytest.mark.timeout(1800))

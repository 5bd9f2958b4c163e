"""Fixtures of the tests of packages: one signed build for this machine's architecture."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.packages.chroot import NATIVE, RELEASE_URL, Release, output, require_programs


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
    yield Release.build(folder, *RELEASE_URL, "--arch", NATIVE, "--key", keys / "secret")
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


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Allow these tests more time, because the first one builds the release."""
    folder = f"{Path(__file__).parent}/"
    for item in items:
        if str(item.path).startswith(folder):
            item.add_marker(pytest.mark.timeout(1800))

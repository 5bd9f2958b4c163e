"""Fixtures for browser tests: one shared browser, and a server with two users for each test."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path
from shutil import copytree, disk_usage, which

import pytest
import pytest_asyncio
from playwright.async_api import Browser, async_playwright

from hearth.net.rest.static import DIST
from tests.support.e2e.browser import CHROMIUM, HEADLESS_SHELL, LOW_CPU_ARGS
from tests.support.e2e.input_devices import pace_taps, replace_mouse
from tests.support.harness import PASSWORD, Client, Server
from tests.support.requirements import missing

Launch = Callable[[Path], Awaitable[Browser]]


@pytest.fixture(scope="session")
def seeded_data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Data of a server with ann and bob in a guild."""
    if not (DIST / "index.html").exists():
        pytest.skip("the web client is not built: make setup")
    created = Server(tmp_path_factory.mktemp("den") / "data").start()
    for name in ("ann", "bob"):
        created.admin_call("create_user", {"username": name, "password": PASSWORD})
    guild, _ = created.guild("Den", "ann")
    created.join(guild, "bob")
    assert created.stop() == 0
    (created.data / "location.json").unlink()  # Its copies are servers of their own.
    return created.data


@pytest.fixture(autouse=True)
def _single_taps(monkeypatch: pytest.MonkeyPatch) -> None:
    pace_taps(monkeypatch)


@pytest.fixture
def input_device(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """The device that performs the clicks of a `@scenario`."""
    if request.param != "mouse":
        replace_mouse(request.param, monkeypatch)


@pytest.fixture
def server(request: pytest.FixtureRequest, tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """A server with ann and bob in a guild. The parameter "cluster" makes it one of three nodes."""
    if getattr(request, "param", None) == "cluster":
        # The smoke tests shouldn't pay for importing the storage drivers.
        from tests.support.e2e.scenarios import cluster_server

        yield from cluster_server(tmp_path, request.getfixturevalue("s3"))
        return
    running = Server(Path(copytree(seeded_data, tmp_path / "data"))).start()
    yield running
    if running.process is not None:
        assert running.stop() == 0
    log = running.log.read_text()
    assert "Traceback" not in log, log


@pytest_asyncio.fixture(loop_scope="session")
async def clients(server: Server) -> AsyncIterator[Callable[[str], Client]]:
    """Return a function that makes an API client for a user. The clients close with the test."""
    created: list[Client] = []

    def client(name: str) -> Client:
        token = server.admin_call("create_token", {"user": name})["token"]
        created.append(Client(server, 0, token, name=name))
        return created[-1]

    yield client
    for item in created:
        await item.close()


def _costly_default_args() -> list[str]:
    """Playwright puts shared memory on the disk, which only a container's small /dev/shm needs."""
    if Path("/dev/shm").is_dir() and disk_usage("/dev/shm").free > 2 << 30:
        return ["--disable-dev-shm-usage"]
    return []


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def launch() -> AsyncIterator[Launch]:
    """Return a function that starts a browser once. All tests share it, because that is slow."""
    if not (DIST / "index.html").exists():
        pytest.skip("the web client is not built: make setup")
    if not (which(HEADLESS_SHELL) or which(CHROMIUM)):
        missing("Chromium")  # Such a system may also lack the libraries of Playwright itself.
    running: dict[Path, Browser] = {}
    async with async_playwright() as playwright:

        async def launched(program: Path) -> Browser:
            if not which(program):
                missing("Chromium")
            if program not in running:
                running[program] = await playwright.chromium.launch(
                    executable_path=program,
                    args=LOW_CPU_ARGS,
                    ignore_default_args=_costly_default_args(),
                )
            return running[program]

        yield launched
        for item in running.values():
            await item.close()


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def chromium(launch: Launch) -> Browser:
    """A shared browser, for fixtures that keep pages over several tests."""
    return await launch(HEADLESS_SHELL if HEADLESS_SHELL.exists() else CHROMIUM)


@pytest_asyncio.fixture(loop_scope="session")
async def browser(launch: Launch, request: pytest.FixtureRequest) -> AsyncIterator[Browser]:
    """A shared browser, without anything from other tests."""
    is_whole = request.node.get_closest_marker("whole_browser") or not HEADLESS_SHELL.exists()
    shared = await launch(CHROMIUM if is_whole else HEADLESS_SHELL)
    yield shared
    for context in shared.contexts:
        await context.close()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run all tests of this folder on the event loop of the session, as the browser needs."""
    folder = f"{Path(__file__).parent}/"
    for item in items:
        if str(item.path).startswith(folder):
            item.add_marker(pytest.mark.asyncio(loop_scope="session"), append=False)

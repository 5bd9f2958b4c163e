"""An unmodified discord.js in a separate process, and a new client and guild for each test."""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from tests.support.conformance.discord_js import INSTALLED, RECORDER, JsGuildEnv, run_host
from tests.support.harness import Server


@pytest.fixture(scope="session", autouse=True)
def witness(request: pytest.FixtureRequest) -> Iterator[None]:
    """Check that discord.js called everything that clients.json lists."""
    if not INSTALLED:
        pytest.skip("discord.js is not installed")
    yield from RECORDER.watch(request, {*Path(__file__).parent.glob("test_*.py")})


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A running server with high rate limits, which tests can stop and start."""
    running = Server(tmp_path_factory.mktemp("discord_js") / "data").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0


@pytest.fixture(scope="package")
def host() -> Iterator[Path]:
    """The socket of the Node process that the clients share."""
    with run_host() as path:
        yield path


@pytest.fixture
async def guild_env(server: Server, host: Path) -> AsyncIterator[JsGuildEnv]:
    """A new guild."""
    if server.process is None:
        server.start()
    env = JsGuildEnv(server, host)
    yield env
    await env.close()

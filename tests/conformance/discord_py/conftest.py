"""Unmodified discord.py clients on a real server, and a new guild for each test."""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import TypeVar

import pytest

from tests.support.conformance.discord_py import RECORDER, PyGuildEnv, point_library_at
from tests.support.harness import Server

T = TypeVar("T")


@pytest.fixture(scope="session", autouse=True)
def witness(request: pytest.FixtureRequest) -> Iterator[None]:
    """Check that discord.py called everything that clients.json lists."""
    yield from RECORDER.watch(request, {*Path(__file__).parent.glob("test_*.py")})


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A running server with high rate limits."""
    running = Server(tmp_path_factory.mktemp("discord_py") / "data").start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def guild_env(server: Server, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[PyGuildEnv]:
    """A new guild, with discord.py pointed to the server."""
    point_library_at(monkeypatch, server.url)
    env = PyGuildEnv(server)
    yield env
    await env.close()

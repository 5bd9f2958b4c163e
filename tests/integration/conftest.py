"""Fixtures of the tests with a real server: one server per module, and its accounts."""

import re
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from tests.support.harness import Server
from tests.support.integration.gateway import (
    ANN,
    BOB,
    BOT,
    CAT,
    FLAGS,
    GUILD_ID,
    OTHER_GUILD_ID,
    GatewayEnv,
)
from tests.support.integration.guilds import GuildEnv


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with very high rate limits."""
    running = Server(tmp_path_factory.mktemp("server") / "data").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0


@pytest.fixture(scope="module")
def clean_log(server: Server) -> Iterator[None]:
    """Check after all tests that the server still works, and that its log has no errors."""
    yield
    assert server.admin_call("check_storage")["faults"] == []
    log = server.log.read_text()
    assert "Traceback" not in log
    assert re.search(r"^\S+Z error ", log, re.MULTILINE) is None, log


@pytest.fixture
def password() -> str | None:
    """Return the password of ann and bob, or None if the module needs none."""
    return None


@pytest.fixture
async def guild_env(server: Server, password: str | None) -> AsyncIterator[GuildEnv]:
    """Create a guild with two users."""
    env = GuildEnv(server, password)
    yield env
    for client in env.clients:
        await client.close()


@pytest.fixture
async def gateway_env() -> AsyncIterator[GatewayEnv]:
    """Create a guild with ann, bob and a bot, and a second one with only ann. Cat has none."""
    env = await GatewayEnv.build()
    for user_id in (ANN, BOB, CAT):
        await env.create_user(user_id)
    await env.create_user(BOT, bot=True, flags=FLAGS)
    await env.guild(GUILD_ID, ANN, [BOB, BOT])
    await env.guild(OTHER_GUILD_ID, ANN)
    yield env
    await env.close()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Allow these tests more time, because they start processes."""
    folder = f"{Path(__file__).parent}/"
    for item in items:
        if str(item.path).startswith(folder) and item.get_closest_marker("timeout") is None:
            item.add_marker(pytest.mark.timeout(300 if item.get_closest_marker("slow") else 120))

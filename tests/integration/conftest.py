"""Fixtures of the tests with a real server: one server per module, and its accounts."""

import re
from collections.abc import AsyncIterator, Iterator
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from tests.integration.support.gateway import (
    ANN,
    BOB,
    BOT,
    CAT,
    FLAGS,
    GUILD_ID,
    OTHER_GUILD_ID,
    GatewayEnv,
)
from tests.support.harness import Client, Server

_names = count()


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


class GuildEnv:
    """A guild for one test: `ann` owns it, `bob` is a member, and tests can add bots."""

    def __init__(self, server: Server, password: str | None = None) -> None:
        self.server = server
        self.clients: list[Client] = []
        self.ann = self.create_user("ann", password)
        self.bob = self.create_user("bob", password)
        self.guild, self.channel = server.guild("Den", self.ann.name)
        server.join(self.guild, self.bob.name)

    def create_user(self, name: str, password: str | None = None) -> Client:
        """Create a user with a unique name."""
        client = self.server.create_user(f"{name}{next(_names)}", password)
        self.clients.append(client)
        return client

    def member(self, name: str) -> Client:
        """Create a user who is a member."""
        client = self.create_user(name)
        self.server.join(self.guild, client.name)
        return client

    def bot(self, permissions: int = 0) -> Client:
        """Create a bot that is a member."""
        client = self.server.bot(f"bot{next(_names)}", self.ann.name, self.guild, permissions)
        self.clients.append(client)
        return client

    async def say(self, who: Client, content: str, **more: Any) -> Any:
        """Send a message, and return its object."""
        response = await who.post(
            f"/channels/{self.channel}/messages", {"content": content, **more}
        )
        assert response.status == 200, response.body
        return response.body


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

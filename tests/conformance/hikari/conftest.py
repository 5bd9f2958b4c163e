"""Unmodified hikari bots on a real server, and a new guild for each test."""

from collections.abc import AsyncIterator, Iterator

import pytest

from tests.support.conformance.hikari import HikariGuildEnv
from tests.support.harness import Server
from tests.support.link.tcp import TcpProxy


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A running server with high rate limits."""
    running = Server(tmp_path_factory.mktemp("hikari") / "data").start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def guild_env(server: Server) -> AsyncIterator[HikariGuildEnv]:
    """A new guild."""
    env = HikariGuildEnv(server, server.url)
    yield env
    await env.close()


@pytest.fixture
async def tcp_proxy(server: Server) -> AsyncIterator[TcpProxy]:
    """A proxy to the server whose connections a test can cut."""
    async with TcpProxy(server.port) as laid:
        yield laid


@pytest.fixture
async def proxied_guild(server: Server, tcp_proxy: TcpProxy) -> AsyncIterator[HikariGuildEnv]:
    """A new guild whose bots connect through the proxy. Its users connect directly."""
    env = HikariGuildEnv(server, tcp_proxy.url)
    yield env
    await env.close()

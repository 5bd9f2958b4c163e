"""Media over TCP with several workers: any of them accepts it, and the leader carries it."""

from collections.abc import Iterator

import pytest

from tests.support.harness import Server, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import browser_hears, connect_peer, open_voice_guild
from tests.support.integration.workers import WORKERS, connections, leader_pid
from tests.support.sfu.peer import TestPeer


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with three workers."""
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, HEARTH_SERVER_WORKERS=str(WORKERS)).start()
    yield running
    assert running.stop() == 0


def held_by(server: Server, browser: TestPeer) -> int:
    """Return the worker that holds the browser's connection, or 0."""
    assert browser.stream is not None
    port = browser.stream.get_extra_info("sockname")[1]
    return next((pid for pid, count in connections(server, port).items() if count), 0)


async def test_media_over_tcp_reaches_the_leader_through_another_worker(
    guild_env: GuildEnv,
) -> None:
    server = guild_env.server

    async def reach(browser: TestPeer) -> None:
        await browser.by_tcp("127.0.0.1", server.port)
        await wait_until(lambda: held_by(server, browser))
        assert held_by(server, browser) != leader_pid(server)

    async with open_voice_guild(guild_env) as talk:
        bot = await talk.inside()
        user, browser = await connect_peer(talk, reach=reach)
        await browser_hears(bot, browser, b"by tcp")

        async def said() -> bool:
            browser.say(b"back")
            return await bot.hear(0.02) == (user.ready["ssrc"], b"back")

        while True:
            try:
                if await said():
                    break
            except TimeoutError:
                continue
        assert held_by(server, browser) == leader_pid(server)
        assert browser.stream is not None
        browser.stream.abort()
        # The browser continues over UDP.
        browser.stream = None
        browser.check()
        await browser_hears(bot, browser, b"by udp")

"""Search on a real server: new messages, crashes, rebuilding, and a lost index."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import aiohttp
import pytest

from tests.support.cli import hearth
from tests.support.harness import METRICS_HEADERS, POLL_INTERVAL_S, Client, Server, poll_until
from tests.support.integration.guilds import GuildEnv


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    """Start a server that tests can kill and restart."""
    created = Server(tmp_path / "data").start()
    yield created
    created.stop()


@pytest.fixture
async def guild_env(server: Server) -> AsyncIterator[GuildEnv]:
    env = GuildEnv(server)
    yield env
    for client in env.clients:
        await client.close()


async def contents(who: Client, guild: int, query: str, count: int) -> list[str]:
    """Wait for `count` results, and return their texts, newest first. The index needs up to a
    second.
    """
    path = f"/guilds/{guild}/messages/search?{query}"
    async with asyncio.timeout(30):
        while True:
            response = await who.get(path)
            if response.status == 202:
                assert response.body["code"] == 110000
                assert response.body["retry_after"] > 0
            else:
                assert response.status == 200, response.body
                if response.body["total_results"] == count:
                    return [message["content"] for (message,) in response.body["messages"]]
            await asyncio.sleep(POLL_INTERVAL_S)


async def say(guild_env: GuildEnv, *texts: str) -> list[dict[str, Any]]:
    """Send messages as ann."""
    reported: list[dict[str, Any]] = []
    for text in texts:
        response = await guild_env.ann.post(
            f"/channels/{guild_env.channel}/messages", {"content": text}
        )
        assert response.status == 200, response.body
        reported.append(response.body)
    return reported


HOSTILE = [
    '"', '"hello', 'hello"', "*", "^hello", "hello*", "(", "((((", "NEAR(a b", "NEAR", "AND", "NOT",
    "OR hello", "tags : c1", "words:hello", "{tags words}: a", "hello\0world", "\0", "'; --",
    "-hello", "+", "\\", "%", "\u202e", "\ufeff", "\U0010ffff", "e" + "\u0301" * 500, "x" * 1024,
    '"' * 1024, "a " * 512, "中" * 1024, "🔥" * 1024, "x" * 2000, "NOT " * 500, "* " * 512,
]  # fmt: skip


async def test_special_characters_in_queries_cause_no_errors(guild_env: GuildEnv) -> None:
    await say(guild_env, "hello")
    assert await contents(guild_env.bob, guild_env.guild, "content=hello", 1) == ["hello"]
    fields = ("content", "link_hostname", "embed_provider", "attachment_filename", "has", "min_id")
    places = f"/guilds/{guild_env.guild}", f"/channels/{guild_env.channel}", "/users/@me"
    await guild_env.ann.post(f"{places[1]}/threads", {"name": "héllo", "type": 11})
    for text in HOSTILE:
        for field in fields:
            query = urlencode({field: text})
            for place in places:
                response = await guild_env.bob.get(f"{place}/messages/search?{query}")
                assert response.status in (200, 400), (field, text, response.status, response.body)
                if response.status == 400:
                    assert response.code == 50035
                    assert list(response.body["errors"]) == [field]
    # Test invalid UTF-8 and invalid queries.
    for query in (
        "content=%ff%fe",
        "content=%00",
        "content=%ed%a0%80",
        "%ed%a0%80=x",
        "content",
        "&&&=",
        "content=%",
        "has=%22",
    ):
        response = await guild_env.bob.get(f"/guilds/{guild_env.guild}/messages/search?{query}")
        assert response.status in (200, 400), (query, response.body)
    async with (
        aiohttp.ClientSession() as http,
        http.get(f"{guild_env.server.url}/metrics", headers=METRICS_HEADERS) as got,
    ):
        assert "hearth_errors_total 0" in await got.text()
    assert await contents(guild_env.bob, guild_env.guild, "content=hello", 1) == ["hello"]


async def test_a_parameter_can_have_several_values(guild_env: GuildEnv) -> None:
    await say(guild_env, "one https://example.org", "two")
    ann, bob = guild_env.ann.id, guild_env.bob.id
    assert await contents(guild_env.bob, guild_env.guild, f"author_id={ann}&author_id={bob}", 2)
    found = await contents(guild_env.bob, guild_env.guild, "has=link&has=-image", 1)
    assert found == ["one https://example.org"]


async def test_search_results_are_correct_after_a_crash(
    server: Server, guild_env: GuildEnv
) -> None:
    message = await say(guild_env, *(f"word {i}" for i in range(20)))
    server.kill()
    server.start()
    assert len(await contents(guild_env.ann, guild_env.guild, "content=word", 20)) == 20
    path = f"/channels/{guild_env.channel}/messages"
    await guild_env.ann.delete(f"{path}/{message[0]['id']}")
    await guild_env.ann.patch(f"{path}/{message[1]['id']}", {"content": "other"})
    server.kill()
    server.start()
    assert len(await contents(guild_env.ann, guild_env.guild, "content=word", 18)) == 18
    assert await contents(guild_env.ann, guild_env.guild, "content=other", 1) == ["other"]


@pytest.mark.parametrize("runs", [True, False])
async def test_the_operator_can_rebuild_the_index(
    server: Server, guild_env: GuildEnv, runs: bool
) -> None:
    await say(guild_env, *(f"word {i}" for i in range(5)))
    await contents(guild_env.ann, guild_env.guild, "content=word", 5)
    if not runs:
        server.stop()
    done = hearth("admin", "--data", server.data, "search", "rebuild", "--json")
    assert (done.returncode, done.stdout) == (0, '{"documents": 5}\n'), done
    if not runs:
        server.start()
    assert len(await contents(guild_env.ann, guild_env.guild, "content=word", 5)) == 5
    checked = hearth("admin", "--data", server.data, "check")
    assert checked.stdout == "All is well.\n", checked


@pytest.mark.parametrize("loss", ["gone", "damaged"])
async def test_a_lost_index_is_rebuilt(server: Server, guild_env: GuildEnv, loss: str) -> None:
    await say(guild_env, "word one", "word two")
    await contents(guild_env.ann, guild_env.guild, "content=word", 2)
    server.stop()
    for path in server.data.glob("search.db*"):
        if loss == "gone":
            path.unlink()
        else:
            path.write_bytes(b"no database " * 1000)
    server.start()
    assert await contents(guild_env.ann, guild_env.guild, "content=word", 2) == [
        "word two",
        "word one",
    ]


async def test_metrics_report_the_delay_of_the_index(server: Server, guild_env: GuildEnv) -> None:
    await say(guild_env, "word")
    await contents(guild_env.ann, guild_env.guild, "content=word", 1)
    async with aiohttp.ClientSession() as session:

        async def even() -> bool:
            async with session.get(f"{server.url}/metrics", headers=METRICS_HEADERS) as response:
                return "\nhearth_search_lag 0\n" in await response.text()

        await poll_until(even)

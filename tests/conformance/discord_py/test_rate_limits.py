"""discord.py handles many 429 replies: it waits, and each request takes effect once."""

import asyncio
import json
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from types import SimpleNamespace

import aiohttp
import pytest

from tests.support.conformance.discord_py import PyGuildEnv, point_library_at
from tests.support.harness import Server


@pytest.fixture(scope="module")
def strict(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A server with the default rate limits."""
    running = Server(tmp_path_factory.mktemp("strict") / "data", scale=1).start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def strict_env(strict: Server, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[PyGuildEnv]:
    """A new guild on the strict server."""
    point_library_at(monkeypatch, strict.url)
    env = PyGuildEnv(strict)
    yield env
    await env.close()


def traced() -> tuple[Counter[int], aiohttp.TraceConfig]:
    """Return a count of HTTP statuses, and the trace that fills it."""
    statuses: Counter[int] = Counter()

    async def ended(
        _: aiohttp.ClientSession, __: SimpleNamespace, end: aiohttp.TraceRequestEndParams
    ) -> None:
        statuses[end.response.status] += 1
        if end.response.status == 429:
            assert end.response.headers["Via"]
            assert float(end.response.headers["Retry-After"]) > 0
            assert end.response.headers["X-RateLimit-Scope"] in ("user", "global")

    trace = aiohttp.TraceConfig()
    trace.on_request_end.append(ended)
    return statuses, trace


async def messages(guild_env: PyGuildEnv, of_each: int = 5) -> list[int]:
    """Return messages of two users."""
    return [
        await guild_env.say(who, "x")
        for who in (guild_env.ann, guild_env.bob)
        for _ in range(of_each)
    ]


async def test_one_client_waits_before_it_is_rejected(strict_env: PyGuildEnv) -> None:
    statuses, trace = traced()
    bot = await strict_env.bot(http_trace=trace)
    for message_id in await messages(strict_env):
        await strict_env.text(bot).get_partial_message(message_id).delete()
    assert statuses[204] == 10
    assert statuses[429] == 0


async def test_many_messages_to_one_channel_all_arrive(strict_env: PyGuildEnv) -> None:
    """Two clients of one bot do not know each other's requests."""
    statuses, trace = traced()
    account = strict_env.account()
    bots = [strict_env.client(account, http_trace=trace) for _ in range(2)]
    for bot in bots:
        bot.run_on()
        await bot.next_event("ready")
    rounds = 0
    # A slow machine can need more than one attempt to exceed the limit.
    while not statuses[429]:
        rounds += 1
        await asyncio.gather(
            *(
                strict_env.text(bots[index % 2]).get_partial_message(message_id).delete()
                for index, message_id in enumerate(await messages(strict_env))
            )
        )
    assert statuses[204] == 10 * rounds
    assert statuses[404] == 0


async def test_messages_over_the_limit_are_sent_once(strict_env: PyGuildEnv) -> None:
    account = strict_env.account()
    bots = [strict_env.client(account) for _ in range(2)]
    for bot in bots:
        bot.run_on()
        await bot.next_event("ready")
    texts = [str(number) for number in range(6)]
    await asyncio.gather(
        *(strict_env.text(bots[number % 2]).send(text) for number, text in enumerate(texts))
    )
    assert sorted([(await bots[0].next_event("message")).content for _ in texts]) == texts
    history = [message.content async for message in strict_env.text(bots[0]).history()]
    assert sorted(history) == texts


async def test_many_requests_over_the_global_limit_all_succeed(strict_env: PyGuildEnv) -> None:
    statuses, trace = traced()
    account = strict_env.account()
    bots = [strict_env.client(account, http_trace=trace) for _ in range(3)]
    for bot in bots:
        await bot.login(account.token)
    # Use several buckets, so that only the total limit matters.
    channel, guild = strict_env.channel_id, strict_env.guild_id
    # A slow machine can need more than one attempt to exceed the limit.
    while not statuses[429]:
        calls = [call for bot in bots for _ in range(16) for call in (
            bot.fetch_guild(guild),
            bot.fetch_channel(channel),
        )]  # fmt: skip
        responses = await asyncio.gather(*calls)
        assert {answer.id for answer in responses} == {channel, guild}
    assert statuses[200] >= 96
    assert not [status for status in statuses if status not in (200, 429)]


async def test_requesting_all_members_twice_is_rate_limited(strict_env: PyGuildEnv) -> None:
    bot = await strict_env.bot(chunk_guilds_at_startup=False, enable_debug_events=True)
    guild = strict_env.guild(bot)
    members = await guild.chunk()
    users = strict_env.ann.id, strict_env.bob.id, bot.account.id
    assert {member.id for member in members} == {*users}
    await bot.ws.request_chunks(guild.id, query="", limit=0, nonce="again")
    event = await bot.next_event("socket_raw_receive", lambda text: '"RATE_LIMITED"' in text)
    limited = json.loads(event)["d"]
    assert (limited["opcode"], limited["meta"]["nonce"]) == (8, "again")
    assert 0 < limited["retry_after"] <= 30
    # Deleting by ID is another request, and the connection continues.
    assert await guild.query_members(user_ids=[strict_env.bob.id]) != []


async def test_a_bot_that_logs_in_too_often_waits_and_connects(strict_env: PyGuildEnv) -> None:
    account = strict_env.account()
    bots = [strict_env.client(account) for _ in range(9)]
    for bot in bots:
        bot.run_on()
    for bot in bots:
        await bot.next_event("ready", within=20.0)

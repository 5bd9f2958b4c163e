"""Logins and member requests of big accounts leave the event loop to others between steps."""

import asyncio
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from hearth.core.guilds.members import Member
from hearth.net.gateway import ready, ready_guild, ready_parts, session
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    GUILD_ID,
    GatewayEnv,
    MemoryClient,
)


@contextmanager
def count_calls_per_step(function: str, *modules: object) -> Iterator[Counter[int]]:
    """Count how often a function runs in each iteration of the event loop."""
    calls, step, loop = Counter[int](), 0, asyncio.get_running_loop()
    original = getattr(modules[0], function)

    def advance() -> None:
        nonlocal step
        step += 1

    def counted(*args: Any) -> Any:
        if not calls[step]:
            loop.call_soon(advance)
        calls[step] += 1
        return original(*args)

    with pytest.MonkeyPatch.context() as patch:
        for module in modules:
            patch.setattr(module, function, counted)
        yield calls


@pytest.mark.parametrize("query", [{}, {"compress": "deflate-dictionary"}], ids=["plain", "packed"])
async def test_a_login_renders_many_guilds_in_steps(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch, query: dict[str, str]
) -> None:
    monkeypatch.setattr(ready, "GUILDS_PER_STEP", 2)
    for guild_id in range(3000, 8000, 1000):
        await gateway_env.guild(guild_id, ANN, [BOB])
    bob = MemoryClient(gateway_env.gateway, query)
    with count_calls_per_step("channel_fields", ready_guild, ready_parts) as calls:
        bob.say((2, {"token": f"token{BOB}", "properties": {}}))
        await gateway_env.settle()
    assert [*calls.values()] == [2, 2, 2]
    assert [len(guild["channels"]) for guild in dict(bob.take())["READY"]["guilds"]] == [1] * 6


async def test_a_login_hashes_many_overwrites_in_steps(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ready_guild, "OVERWRITES_PER_STEP", 0)
    monkeypatch.setattr(ready_guild, "has_many_overwrites", lambda _: True)
    monkeypatch.setattr(ready, "has_many_overwrites", lambda _: True)
    await gateway_env.guild(3000, ANN, [BOB])
    with count_calls_per_step("member_list_id", ready_guild) as calls:
        await gateway_env.connect(f"token{BOB}")
    assert len(calls) >= 2
    assert max(calls.values()) == 1


async def test_member_chunks_are_encoded_in_steps(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    users = range(100, 107)
    for user_id in users:
        await gateway_env.create_user(user_id)
    await gateway_env.guild(5000, ANN, [BOT, *users])
    bot = await gateway_env.connect(f"token{BOT}", intents=ALL_INTENTS)
    bot.take()
    monkeypatch.setattr(ready, "MEMBERS_PER_CHUNK", 1)
    monkeypatch.setattr(session, "MAX_LAZY_BYTES", 1)
    with count_calls_per_step("build_chunk", ready) as calls:
        bot.say((8, {"guild_id": "5000", "query": "", "limit": 0}))
        await gateway_env.settle()
    assert max(calls.values()) == 1
    assert [d["chunk_index"] for _, d in bot.take()] == [*range(9)]


async def test_a_bot_gets_the_offline_members_of_a_large_guild_in_steps(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ready, "MEMBERS_PER_STEP", 4)
    named, others = range(100, 110), range(110, 160)
    for user_id in (*named, *others):
        await gateway_env.create_user(user_id)
    members = [Member(guild_id=5000, user_id=id, joined_at_ms=1, nick="N") for id in (*named, BOB)]
    await gateway_env.guild(5000, ANN, [BOT, *others], members)
    await gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOT)
    await gateway_env.connect(f"token{BOB}")
    with count_calls_per_step("member_object", ready) as calls:
        bot = await gateway_env.connect(f"token{BOT}", intents=ALL_INTENTS)
    assert [*calls.values()] == [2 + 4, 4, 2]
    listed = [int(member["user"]["id"]) for member in dict(bot.take())["GUILD_CREATE"]["members"]]
    assert sorted(listed) == [BOB, BOT, *named]

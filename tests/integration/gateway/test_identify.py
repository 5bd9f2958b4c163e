"""Limits of IDENTIFY, shards, presences, and gateway commands of bots and users."""

from typing import Any

import pytest

from hearth.actions.users.gateway import DAILY_IDENTIFY_RATE, IDENTIFY_RATE
from hearth.core.events.base import Intent
from hearth.core.messages.events import MessageAck
from hearth.core.operations import Principal
from hearth.core.users.gateway import MAX_CONCURRENCY
from hearth.net.gateway.connection import MAX_CONNECTIONS
from tests.support.integration.gateway import (
    BOT,
    GUILD_ID,
    OTHER_GUILD_ID,
    GatewayEnv,
    MemoryClient,
)
from tests.support.samples.identify_payloads import LIBRARIES, PRESENCES

BOTS = {"intents": 1}


def outcome(client: MemoryClient) -> str | None:
    """Return READY, or the reason of a rejection: op 9 or a close code."""
    names = client.names()
    if client.code is not None:
        return str(client.code)
    received = [payload for payload in client.others if payload["op"] == 9]
    if received:
        assert [payload["d"] for payload in received] == [False]
        return "9"
    return names[0] if names else None


async def bot(gateway_env: GatewayEnv, **identify: Any) -> MemoryClient:
    return await gateway_env.connect(f"token{BOT}", **BOTS, **identify)


async def limits(gateway_env: GatewayEnv) -> Any:
    who = Principal(kind="bot", user_id=BOT)
    found = await gateway_env.call("get_bot_gateway", who, gateway_url="ws://here")  # type: ignore[arg-type]
    return found.session_start_limit


async def test_a_bot_that_identifies_too_often_can_retry(gateway_env: GatewayEnv) -> None:
    gateway_env.runtime.settings.scale = 1.0
    for _ in range(IDENTIFY_RATE.limit):
        assert outcome(await bot(gateway_env)) == "READY"
    late = await bot(gateway_env)
    assert outcome(late) == "9"
    gateway_env.clock.seconds += IDENTIFY_RATE.per
    late.others.clear()
    late.say((2, {"token": f"token{BOT}", "properties": {}, **BOTS}))
    await gateway_env.settle()
    assert outcome(late) == "READY"


async def test_identify_limits_count_per_shard(gateway_env: GatewayEnv) -> None:
    gateway_env.runtime.settings.scale = 1 / IDENTIFY_RATE.limit
    received = [outcome(await bot(gateway_env, shard=[n, 64])) for n in range(MAX_CONCURRENCY)]
    assert received == ["READY"] * MAX_CONCURRENCY
    gateway_env.clock.seconds += IDENTIFY_RATE.per
    assert outcome(await bot(gateway_env, shard=[3, 64])) == "READY"
    assert outcome(await bot(gateway_env, shard=[3 + MAX_CONCURRENCY, 64])) == "9"
    assert outcome(await bot(gateway_env, shard=[4 + MAX_CONCURRENCY, 64])) == "READY"


async def test_identifies_are_limited_per_day_without_rejected_ones(
    gateway_env: GatewayEnv,
) -> None:
    gateway_env.runtime.settings.scale = 1 / IDENTIFY_RATE.limit
    total = DAILY_IDENTIFY_RATE.limit // IDENTIFY_RATE.limit
    before = await limits(gateway_env)
    assert (before.total, before.remaining, before.reset_after) == (total, total, 86_400_000)
    for number in range(total):
        client = await bot(gateway_env)
        assert outcome(client) == "READY"
        client.goodbye(1000)
        too_soon = await bot(gateway_env)
        assert outcome(too_soon) == "9"
        too_soon.cut()
        gateway_env.clock.seconds += IDENTIFY_RATE.per
        assert (await limits(gateway_env)).remaining == total - number - 1
    assert outcome(await bot(gateway_env)) == "9"
    after = await limits(gateway_env)
    assert after.reset_after == 86_400_000 - int(total * IDENTIFY_RATE.per * 1000)
    gateway_env.clock.seconds += 86_400
    assert outcome(await bot(gateway_env)) == "READY"


async def test_connections_per_user_are_limited(gateway_env: GatewayEnv) -> None:
    gateway_env.runtime.settings.scale, gateway_env.gateway.max_connections = 1.0, MAX_CONNECTIONS
    users = [await gateway_env.connect("token11") for _ in range(MAX_CONNECTIONS)]
    assert {outcome(user) for user in users} == {"READY"}
    assert outcome(await gateway_env.connect("token11")) == "4015"
    assert outcome(await gateway_env.connect("token12")) == "READY"
    # Disconnected sessions do not count, because they may never return.
    users[0].cut()
    await gateway_env.settle()
    assert outcome(await gateway_env.connect("token11")) == "READY"


@pytest.mark.parametrize("shard", [[2, 2], [-1, 2], [0, 0]])
async def test_an_invalid_shard_is_rejected(gateway_env: GatewayEnv, shard: list[int]) -> None:
    assert outcome(await bot(gateway_env, shard=shard)) == "4010"


async def test_each_shard_gets_its_own_guilds_and_resumes(gateway_env: GatewayEnv) -> None:
    mine = (GUILD_ID >> 22) % 2
    there, elsewhere = [await bot(gateway_env, shard=[n, 2]) for n in (mine, 1 - mine)]
    for client, number, guilds in ((there, mine, [str(GUILD_ID)]), (elsewhere, 1 - mine, [])):
        ready = client.take()[0][1]
        assert ready["shard"] == [number, 2]
        assert [guild["id"] for guild in ready["guilds"]] == guilds
    session_id, seq = there.session.id, there.seq
    there.cut()
    await gateway_env.settle()
    await gateway_env.call("update_guild", 11, {"name": "New"}, guild_id=GUILD_ID)
    resumed = await gateway_env.resume(f"token{BOT}", session_id, seq)
    assert resumed.names() == ["GUILD_UPDATE", "RESUMED"]
    assert elsewhere.names() == []


async def test_events_without_a_guild_go_to_the_first_shard(gateway_env: GatewayEnv) -> None:
    first, second = [await bot(gateway_env, shard=[n, 2]) for n in (0, 1)]
    first.take(), second.take()
    aggregate = gateway_env.runtime.user_aggregate(BOT)
    gateway_env.runtime.publish(aggregate, events=[MessageAck(BOT, GUILD_ID + 1, 1)])
    await gateway_env.settle()
    assert (first.names(), second.names()) == (["MESSAGE_ACK"], [])


@pytest.mark.parametrize("library", LIBRARIES)
async def test_the_identify_of_each_library_starts_a_session(
    gateway_env: GatewayEnv, library: str
) -> None:
    # The bot has no privileged intents, and the test client reads only uncompressed frames.
    privileged = Intent.GUILD_MEMBERS | Intent.GUILD_PRESENCES | Intent.MESSAGE_CONTENT
    intents = LIBRARIES[library]["intents"] & ~privileged
    identify = {**LIBRARIES[library], "intents": intents, "compress": False}
    ann = await gateway_env.connect("token11")
    ann.take()
    client = await gateway_env.connect(f"token{BOT}", **identify)
    assert outcome(client) == "READY"
    shown = [d for t, d in ann.take() if t == "PRESENCE_UPDATE"]
    assert [(d["status"], d["activities"]) for d in shown] == [PRESENCES[library]]


@pytest.mark.parametrize("d", [None, [], "dnd", 5])
async def test_invalid_presences_are_ignored(gateway_env: GatewayEnv, d: Any) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    bob.say((3, {"status": "dnd"}))
    await gateway_env.settle()
    ann.take()
    bob.say((3, d), (3, {"status": "dnd", "since": None, "afk": None, "activities": [None]}))
    await gateway_env.settle()
    assert (ann.names(), bob.code) == ([], None)


# Commands


async def test_null_means_the_default_in_gateway_commands(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.say((8, {"guild_id": str(GUILD_ID), "user_ids": ["11"], "limit": None, "presences": None}))
    bob.say((14, {"guild_id": str(GUILD_ID), "typing": None, "members": None}))
    await gateway_env.settle()
    assert (bob.names(), bob.code) == (["GUILD_MEMBERS_CHUNK"], None)


async def test_only_users_can_request_members_of_several_guilds(gateway_env: GatewayEnv) -> None:
    ann = await gateway_env.connect("token11")
    ann.take()
    ann.say(
        (8, {"guild_id": [str(GUILD_ID), OTHER_GUILD_ID, "77"], "user_ids": ["11"], "nonce": "n"})
    )
    await gateway_env.settle()
    chunks = [d for t, d in ann.take() if t == "GUILD_MEMBERS_CHUNK"]
    assert [chunk["guild_id"] for chunk in chunks] == [str(GUILD_ID), str(OTHER_GUILD_ID)]
    assert {chunk["nonce"] for chunk in chunks} == {"n"}
    one = await bot(gateway_env)
    one.take()
    one.say((8, {"guild_id": [str(GUILD_ID)], "user_ids": ["11"]}))
    await gateway_env.settle()
    assert one.names() == ["GUILD_MEMBERS_CHUNK"]
    one.say((8, {"guild_id": [str(GUILD_ID), str(OTHER_GUILD_ID)], "user_ids": ["11"]}))
    await gateway_env.settle()
    assert outcome(one) == "4002"


async def test_users_can_request_the_newest_messages_of_channels(gateway_env: GatewayEnv) -> None:
    for text in ("older", "newest"):
        await gateway_env.call("create_message", 11, {"content": text}, channel_id=GUILD_ID + 1)
    bob = await gateway_env.connect("token12")
    bob.take()
    request = {
        "guild_id": str(GUILD_ID),
        "channel_ids": [str(GUILD_ID + 1), str(OTHER_GUILD_ID + 1), "77"],
    }
    bob.say((34, request))
    await gateway_env.settle()
    ((name, told),) = bob.take()
    assert (name, told["guild_id"]) == ("LAST_MESSAGES", str(GUILD_ID))
    assert [message["content"] for message in told["messages"]] == ["newest"]
    # After losing access to the channel, the user gets none of its messages.
    hide = {"type": 1, "deny": str(1 << 10)}
    await gateway_env.call(
        "set_channel_permission_overwrite", 11, hide, channel_id=GUILD_ID + 1, overwrite_id=12
    )
    bob.take()
    bob.say((34, request))
    await gateway_env.settle()
    assert [d["messages"] for t, d in bob.take() if t == "LAST_MESSAGES"] == [[]]


@pytest.mark.parametrize(
    ("op", "d", "told"),
    [
        (31, {"guild_ids": [str(GUILD_ID), str(OTHER_GUILD_ID)]}, ["SOUNDBOARD_SOUNDS"]),
        (36, {"guild_id": str(GUILD_ID)}, ["CHANNEL_STATUSES"]),
        (43, {"guild_id": str(GUILD_ID), "fields": ["status"]}, ["CHANNEL_INFO"]),
        # discord.py sends the IDs in op 4 as numbers.
        (
            4,
            {
                "guild_id": GUILD_ID,
                "channel_id": GUILD_ID + 1,
                "self_mute": True,
                "self_deaf": False,
            },
            [],
        ),
        (4, {"guild_id": str(GUILD_ID), "channel_id": None}, []),
        (4, {"guild_id": None, "channel_id": None}, []),
        (43, {"guild_id": str(OTHER_GUILD_ID), "fields": []}, []),
        (5, {}, []),
        (13, {"channel_id": str(GUILD_ID + 1)}, []),
        (41, None, []),
    ],
)
async def test_empty_requests_are_answered(
    gateway_env: GatewayEnv, op: int, d: Any, told: list[str]
) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.say((op, d))
    await gateway_env.settle()
    assert [t for t, _ in bob.take()] == told
    assert bob.code is None


async def test_answers_contain_their_guild_id(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    bob.take()
    bob.say((31, {"guild_ids": [str(GUILD_ID)]}))
    await gateway_env.settle()
    assert bob.take() == [
        ("SOUNDBOARD_SOUNDS", {"guild_id": str(GUILD_ID), "soundboard_sounds": []})
    ]


async def test_users_can_send_more_commands_at_once_than_bots(gateway_env: GatewayEnv) -> None:
    long = {"guild_id": str(GUILD_ID), "query": "x" * 5000}
    user, machine = await gateway_env.connect("token12"), await bot(gateway_env)
    for client in (user, machine):
        client.take()
        client.say((8, long))
    await gateway_env.settle()
    assert (user.names(), user.code) == (["GUILD_MEMBERS_CHUNK"], None)
    assert (machine.names(), machine.code) == ([], 4002)
    user.say((8, {**long, "query": "x" * 15_500}))
    await gateway_env.settle()
    assert (user.names(), user.code) == ([], 4002)

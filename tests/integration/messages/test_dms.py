"""DMs at the gateway: receivers of events, READY, and bots with intents and shards."""

import msgspec
import pytest

from hearth.actions.messages.consumers import unread
from hearth.core.commits import Commit
from hearth.core.events.base import Intent
from hearth.core.guilds.members import Member
from tests.support.harness import Gateway, Server
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    GatewayEnv,
    MemoryClient,
)
from tests.support.integration.guilds import GuildEnv
from tests.support.samples.images import data_uri, still


async def dm(gateway_env: GatewayEnv, one: int, other: int) -> int:
    created = await gateway_env.call("create_dm", one, {"recipient_id": str(other)})
    await gateway_env.settle()
    value = msgspec.json.decode(created) if isinstance(created, msgspec.Raw) else created
    return int(value["id"] if isinstance(value, dict) else value.id)


async def say(gateway_env: GatewayEnv, who: int, channel: int, content: str = "hi") -> None:
    await gateway_env.call("create_message", who, {"content": content}, channel_id=channel)
    await gateway_env.settle()


def private(told: list[tuple[str, object]]) -> list[str]:
    """Return the names of new events, without those about guilds and sessions."""
    others = ("READY", "GUILD_CREATE", "PRESENCE_UPDATE", "SESSIONS_REPLACE")
    return [t for t, d in told if t not in others]


@pytest.fixture
async def guild_env(gateway_env: GatewayEnv) -> GatewayEnv:
    """Return the test gateway, with cat in the guild too."""
    aggregate = await gateway_env.runtime.load_aggregate(GUILD_ID)
    gateway_env.runtime.publish(aggregate, [Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)])
    await gateway_env.runtime.write([Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)])
    return gateway_env


async def test_dm_events_go_to_all_sessions_of_both_participants(guild_env: GatewayEnv) -> None:
    ann, bob, again = [await guild_env.connect(f"token{i}") for i in (ANN, BOB, BOB)]
    cat = await guild_env.connect(f"token{CAT}")
    bot = await guild_env.connect(f"token{BOT}", intents=ALL_INTENTS & ~(1 << 15))
    for client in (ann, bob, again, cat, bot):
        client.take()
    channel = await dm(guild_env, ANN, BOB)
    assert private(ann.take()) == ["CHANNEL_CREATE"]
    assert private(bob.take()) == []
    await say(guild_env, ANN, channel)
    for client in (bob, again):
        created, message = [one for one in client.take() if one[0] != "PRESENCE_UPDATE"]
        assert (created[0], message[0]) == ("CHANNEL_CREATE", "MESSAGE_CREATE")
        assert [user["id"] for user in created[1]["recipients"]] == [str(ANN)]
        assert message[1]["content"] == "hi"
        assert not {"guild_id", "member"} & message[1].keys()
        assert message[1]["channel_type"] == 1
    assert private(ann.take()) == ["MESSAGE_CREATE"]
    assert private(cat.take()) == private(bot.take()) == []
    # The hub stores nothing for the DM besides its loaded data.
    assert channel not in guild_env.gateway.hub.guilds
    assert guild_env.gateway.hub.dms.users == {}


async def test_ready_contains_open_dms_and_their_mention_counts(guild_env: GatewayEnv) -> None:
    guild_env.clock.seconds += 10
    channel = await dm(guild_env, ANN, BOB)
    shut = await dm(guild_env, ANN, CAT)
    await say(guild_env, BOB, channel)
    await say(guild_env, BOB, channel)
    await unread.step(guild_env.runtime)
    ann = await guild_env.connect(f"token{ANN}")
    ready = next(d for t, d in ann.take() if t == "READY")
    assert [channel["id"] for channel in ready["private_channels"]] == sorted(
        [str(channel), str(shut)]
    )
    one = next(one for one in ready["private_channels"] if one["id"] == str(channel))
    assert one["last_message_id"] == str(guild_env.log.last_id(channel))
    assert [user["username"] for user in one["recipients"]] == [f"user{BOB}"]
    counts = {e["id"]: e["mention_count"] for e in ready["read_state"]["entries"]}
    assert counts[str(channel)] == 2
    cat = await guild_env.connect(f"token{CAT}")
    ready = next(d for t, d in cat.take() if t == "READY")
    assert ready["private_channels"] == []
    assert ready["read_state"]["entries"] == []


async def test_bots_get_dm_events_by_intent_on_their_first_shard(guild_env: GatewayEnv) -> None:
    channel = await dm(guild_env, ANN, BOT)
    wishes = {
        "messages": {"intents": int(Intent.DIRECT_MESSAGES)},
        "typing": {"intents": int(Intent.DIRECT_MESSAGE_TYPING)},
        "guilds": {"intents": int(Intent.GUILDS | Intent.GUILD_MESSAGES)},
        "first": {"intents": int(Intent.DIRECT_MESSAGES), "shard": [0, 2]},
        "second": {"intents": int(Intent.DIRECT_MESSAGES), "shard": [1, 2]},
    }
    clients = {
        name: await guild_env.connect(f"token{BOT}", **wish) for name, wish in wishes.items()
    }
    for client in clients.values():
        ready = next(d for t, d in client.take() if t == "READY")
        assert ready["private_channels"] == []
    await guild_env.call("trigger_typing_indicator", ANN, channel_id=channel)
    await say(guild_env, ANN, channel)
    received = {name: client.take() for name, client in clients.items()}
    assert {name: private(item) for name, item in received.items()} == {
        "messages": ["MESSAGE_CREATE"],
        "typing": ["TYPING_START"],
        "guilds": [],
        "first": ["MESSAGE_CREATE"],
        "second": [],
    }
    # In a DM, a bot can read all content without the message content intent.
    assert received["messages"][-1][1]["content"] == "hi"


async def test_a_dm_opened_while_ready_is_built_is_included(guild_env: GatewayEnv) -> None:
    channel = await dm(guild_env, ANN, BOB)
    client = MemoryClient(guild_env.gateway)
    real = guild_env.directory.ready_data

    async def late(user_id: int) -> object:
        guild_env.directory.ready_data = real
        found = await real(user_id)
        await guild_env.call("create_message", ANN, {"content": "hi"}, channel_id=channel)
        return found

    guild_env.directory.ready_data = late
    client.say((2, {"token": f"token{BOB}", "properties": {}}))
    await guild_env.settle()
    events = client.take()
    ready = next(d for t, d in events if t == "READY")
    assert [channel["id"] for channel in ready["private_channels"]] == [str(channel)]
    assert private(events) == []


async def test_dm_changes_while_ready_is_built_are_included(guild_env: GatewayEnv) -> None:
    created = await guild_env.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]})
    channel = int(created.id)
    real = guild_env.directory.ready_data
    happenings = [
        ("create_message", {"content": "hi"}, {}),
        ("update_channel", {"name": "Renamed", "icon": data_uri(still())}, {}),
        ("delete_group_dm_user", None, {"user_id": CAT}),
    ]

    async def late(user_id: int) -> object:
        name, body, more = happenings.pop(0)
        if not happenings:
            guild_env.directory.ready_data = real
        found = await real(user_id)
        await guild_env.call(name, ANN, body, channel_id=channel, **more)
        return found

    guild_env.directory.ready_data = late
    bob = await guild_env.connect(f"token{BOB}")
    # The new message alone does not reload any data.
    assert len(happenings) == 2
    (shown,) = next(d for t, d in bob.take() if t == "READY")["private_channels"]
    assert shown["last_message_id"] == str(guild_env.log.last_id(channel))
    bob = await guild_env.connect(f"token{BOB}")
    assert happenings == []
    events = bob.take()
    (shown,) = next(d for t, d in events if t == "READY")["private_channels"]
    assert private(events) == []
    assert shown["name"] == "Renamed"
    assert len(shown["icon"]) == 32
    assert [user["id"] for user in shown["recipients"]] == [str(ANN)]
    assert shown["last_message_id"] == str(guild_env.log.last_id(channel))


# Two processes


@pytest.fixture
async def apart() -> object:
    """Return two runtimes, where the second follows the first."""
    env = await GatewayEnv.build(2)
    for user_id in (ANN, BOB, CAT):
        await env.create_user(user_id)
    await env.guild(GUILD_ID, ANN, [BOB, CAT])
    yield env
    await env.close()


async def test_a_second_process_sends_events_of_old_and_new_dms(apart: GatewayEnv) -> None:
    old = await dm(apart, ANN, BOB)
    bob = await apart.connect(f"token{BOB}", gateway=1)
    bob.take()
    await say(apart, ANN, old)
    assert private(bob.take()) == ["CHANNEL_CREATE", "MESSAGE_CREATE"]
    new = await dm(apart, CAT, BOB)
    assert private(bob.take()) == []
    await say(apart, CAT, new)
    created, message = [one for one in bob.take() if one[0] != "PRESENCE_UPDATE"]
    assert created[1]["recipients"][0]["username"] == f"user{CAT}"
    assert message[1]["content"] == "hi"
    own = await dm(apart, BOB, ANN)
    assert own == old
    # The process follows a DM as long as one of its participants is connected here.
    gateway = apart.gateways[1]
    assert gateway.hub.dms.users == {old: {BOB}, new: {BOB}}
    apart.clock.seconds += 3600
    apart.runtimes[1].evict_idle(gateway.is_in_use)
    assert {old, new} <= apart.runtimes[1].aggregates.keys()
    bob.goodbye(1000)
    await apart.settle()
    assert gateway.hub.dms.users == {}
    apart.runtimes[1].evict_idle(gateway.is_in_use)
    assert not {old, new} & apart.runtimes[1].aggregates.keys()


async def test_a_missed_commit_of_a_dm_ends_only_sessions_of_its_participants(
    apart: GatewayEnv,
) -> None:
    channel = await dm(apart, ANN, BOB)
    await say(apart, ANN, channel)
    bob = await apart.connect(f"token{BOB}", gateway=1)
    cat = await apart.connect(f"token{CAT}", gateway=1)
    n = apart.runtimes[1].aggregates[channel].version
    apart.runtimes[1].receive(Commit(channel, 0, n + 2))
    assert 9 in bob.ops()
    assert 9 not in cat.ops()
    assert channel not in apart.runtimes[1].aggregates


# On a real server


async def test_a_dm_works_across_a_restart(server: Server) -> None:
    guild_env = GuildEnv(server)
    await guild_env.bob.connect()
    made = await guild_env.ann.post("/users/@me/channels", {"recipient_id": str(guild_env.bob.id)})
    assert (made.status, made.body["type"]) == (200, 1)
    path = f"/channels/{made.body['id']}/messages"
    sent = await guild_env.ann.post(path, {"content": "hello"})
    assert sent.status == 200
    created = await guild_env.bob.event("CHANNEL_CREATE")
    assert created["id"] == made.body["id"]
    assert (await guild_env.bob.event("MESSAGE_CREATE"))["content"] == "hello"
    gateway = guild_env.bob.gateway
    assert gateway is not None
    seq, session_id = gateway.seq, gateway.session_id
    await guild_env.ann.close()
    server.stop()
    server.start()
    assert (
        await guild_env.ann.patch(f"{path}/{sent.body['id']}", {"content": "later"})
    ).status == 200
    again = await Gateway.open(server)
    await again.send(6, {"token": guild_env.bob.token, "session_id": session_id, "seq": seq})
    assert (await again.event("MESSAGE_UPDATE"))["content"] == "later"
    page = await guild_env.bob.get(path)
    assert [message["content"] for message in page.body] == ["later"]
    stranger = guild_env.create_user("cat")
    for method, where in (("GET", path), ("GET", f"/channels/{made.body['id']}"), ("POST", path)):
        response = await stranger.call(method, where, json={"content": "x"})
        assert (response.status, response.code) == (404, 10003)
    await again.close()
    for client in guild_env.clients:
        await client.close()

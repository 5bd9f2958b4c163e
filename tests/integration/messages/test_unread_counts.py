"""Unread mentions: notification settings, and agreement between all sessions of a user."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.users.mention_counts import load_user_state
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.serialization import timestamp
from tests.support.harness import Client, Gateway
from tests.support.integration.gateway import ANN, BOB, CAT, GatewayEnv
from tests.support.integration.guilds import GuildEnv

GUILD, TEXT, ROLE, CATEGORY, NESTED = 5000, 5001, 5002, 5003, 5004
HOUR_MS = 3_600_000


@pytest.fixture
async def app() -> AsyncIterator[GatewayEnv]:
    """Create a guild where bob has a role, with a channel in a category."""
    env = await GatewayEnv.build()
    for user_id in (ANN, BOB, CAT):
        await env.create_user(user_id)
    nested = {"guild_id": GUILD, "name": "nested", "parent_id": CATEGORY}
    await env.guild(
        GUILD,
        ANN,
        entities=[
            Member(guild_id=GUILD, user_id=BOB, joined_at_ms=1, roles=(ROLE,)),
            Member(guild_id=GUILD, user_id=CAT, joined_at_ms=1),
            Role(id=ROLE, guild_id=GUILD, name="role"),
            Channel(id=CATEGORY, guild_id=GUILD, type=ChannelType.GUILD_CATEGORY, name="category"),
            Channel(id=NESTED, type=ChannelType.GUILD_TEXT, **nested),
        ],
    )
    env.clock.seconds += 10
    yield env
    await env.close()


async def badges(gateway_env: GatewayEnv, who: int) -> dict[int, int]:
    """Return the mention counts in READY of a new session, by channel."""
    while await unread.step(gateway_env.runtime):
        pass
    client = await gateway_env.connect(f"token{who}")
    ready = client.take()[0][1]
    client.goodbye(1000)
    await gateway_env.settle()
    return {int(e["id"]): e["mention_count"] for e in ready["read_state"]["entries"]}


async def say(gateway_env: GatewayEnv, channel: int, content: str) -> int:
    """Send a message as ann."""
    sent = await gateway_env.call("create_message", ANN, {"content": content}, channel_id=channel)
    return int(sent.id)


async def settle_on(gateway_env: GatewayEnv, where: str, patch: dict[str, Any]) -> None:
    """Change bob's notification settings for a guild, or with `@me` for private channels."""
    params: Any = {"guild_id": where}
    await gateway_env.call("update_notification_settings", BOB, patch, **params)


def until(gateway_env: GatewayEnv, hours: int) -> dict[str, Any]:
    """Return a mute that ends after some hours."""
    end = timestamp(gateway_env.runtime.wall_ms() + hours * HOUR_MS)
    return {"muted": True, "mute_config": {"end_time": end, "selected_time_window": 60}}


ALL = {TEXT: 3, NESTED: 3}


@pytest.mark.parametrize(
    ("patch", "expected"),
    [
        ({}, ALL),
        ({"suppress_everyone": True}, {TEXT: 2, NESTED: 2}),
        ({"suppress_roles": True}, {TEXT: 2, NESTED: 2}),
        ({"suppress_roles": True, "suppress_everyone": True}, {TEXT: 1, NESTED: 1}),
        ({"muted": True}, {TEXT: 1, NESTED: 1}),
        ({"muted": False}, ALL),
        ({"channel_overrides": {str(TEXT): {"muted": True}}}, {TEXT: 1, NESTED: 3}),
        ({"channel_overrides": {str(CATEGORY): {"muted": True}}}, {TEXT: 3, NESTED: 1}),
        ({"channel_overrides": {str(TEXT): {"message_notifications": 2}}}, ALL),
        ({"message_notifications": 2, "mobile_push": False, "hide_muted_channels": True}, ALL),
    ],
)
async def test_notification_settings_decide_which_mentions_count(
    app: GatewayEnv, patch: dict[str, Any], expected: dict[int, int]
) -> None:
    for channel in (TEXT, NESTED):
        for content in ("@everyone", f"<@&{ROLE}>", f"<@{BOB}>", "nobody"):
            await say(app, channel, content)
    await settle_on(app, str(GUILD), patch)
    assert await badges(app, BOB) == expected
    # The settings are bob's own: other members still see all mentions.
    assert await badges(app, CAT) == {TEXT: 1, NESTED: 1}


async def test_a_message_with_several_mentions_counts_once(app: GatewayEnv) -> None:
    await say(app, TEXT, f"@everyone <@&{ROLE}> <@{BOB}>")
    assert await badges(app, BOB) == {TEXT: 1}
    await settle_on(app, str(GUILD), {"muted": True})
    assert await badges(app, BOB) == {TEXT: 1}


async def test_a_mute_expires(app: GatewayEnv) -> None:
    for channel in (TEXT, NESTED):
        await say(app, channel, "@everyone")
        await say(app, channel, f"<@{BOB}>")
    await settle_on(app, str(GUILD), until(app, 2))
    of_channel = {"channel_overrides": {str(TEXT): until(app, 4)}}
    await settle_on(app, str(GUILD), of_channel)
    assert await badges(app, BOB) == {TEXT: 1, NESTED: 1}
    app.clock.seconds += 3 * 3600
    assert await badges(app, BOB) == {TEXT: 1, NESTED: 2}
    app.clock.seconds += 2 * 3600
    assert await badges(app, BOB) == {TEXT: 2, NESTED: 2}


async def test_muted_dms_count_only_real_mentions(app: GatewayEnv) -> None:
    dm = int((await app.call("create_dm", ANN, {"recipient_id": str(BOB)})).id)
    group = int((await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]})).id)
    for channel in (dm, group):
        await say(app, channel, "hi")
        await say(app, channel, f"<@{BOB}>")
    assert await badges(app, BOB) == {dm: 2, group: 2}
    await settle_on(app, "@me", {"channel_overrides": {str(dm): {"muted": True}}})
    assert await badges(app, BOB) == {dm: 1, group: 2}
    await settle_on(app, "@me", until(app, 1))
    assert await badges(app, BOB) == {dm: 1, group: 1}
    app.clock.seconds += 2 * 3600
    assert await badges(app, BOB) == {dm: 1, group: 2}


async def test_an_unsaved_read_state_counts(
    app: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent = await say(app, TEXT, f"<@{BOB}>")
    assert await badges(app, BOB) == {TEXT: 1}
    order: list[str] = []
    let = asyncio.Event()
    mark_read, personal = app.directory.mark_read, app.directory.user_state

    async def held(*arguments: Any) -> None:
        await let.wait()
        await mark_read(*arguments)
        order.append("written")

    async def noted(user_id: int) -> Any:
        order.append("read")
        return await personal(user_id)

    monkeypatch.setattr(app.directory, "mark_read", held)
    monkeypatch.setattr(app.directory, "user_state", noted)
    await app.call("ack_message", BOB, {}, channel_id=TEXT, message_id=sent)
    writing = asyncio.create_task(app.runtime.read_states.flush())
    await asyncio.sleep(0)
    reading = asyncio.create_task(load_user_state(app.runtime, BOB))
    await asyncio.sleep(0)
    let.set()
    await asyncio.gather(writing, reading)
    assert order == ["written", "read"]
    assert await badges(app, BOB) == {TEXT: 0}


# On a real server


async def counted(who: Client, channel: int, count: int) -> list[int]:
    """Return the mention counts of two new sessions, after the count has reached `count`."""
    found: list[int] = []
    while count not in found[:-1]:
        gateway = await Gateway.open(who.server)
        await gateway.send(2, {"token": who.token, "properties": {}})
        entries = (await gateway.event("READY"))["read_state"]["entries"]
        await gateway.close()
        found += [e["mention_count"] for e in entries if e["id"] == str(channel)] or [0]
    return found[-2:]


async def test_all_sessions_of_a_user_get_the_same_counts(guild_env: GuildEnv) -> None:
    one, other = [await Gateway.open(guild_env.server) for _ in range(2)]
    for gateway in (one, other):
        await gateway.send(2, {"token": guild_env.bob.token, "properties": {}})
        await gateway.event("READY")
    elsewhere = await guild_env.ann.connect()
    first = await guild_env.say(guild_env.ann, f"<@{guild_env.bob.id}>")
    second = await guild_env.say(guild_env.ann, f"<@{guild_env.bob.id}>")
    assert await counted(guild_env.bob, guild_env.channel, 2) == [2, 2]

    async def both(name: str) -> Any:
        """Return the next event `name`, which must be equal in both sessions."""
        received = [await gateway.event(name) for gateway in (one, other)]
        assert received[0] == received[1]
        return received[0]

    path = f"/channels/{guild_env.channel}/messages"
    assert (await guild_env.bob.post(f"{path}/{first['id']}/ack", {})).status == 200
    ack = await both("MESSAGE_ACK")
    assert (ack["channel_id"], ack["message_id"]) == (str(guild_env.channel), first["id"])
    assert await counted(guild_env.bob, guild_env.channel, 1) == [1, 1]
    body = {"manual": True, "mention_count": 2}
    assert (await guild_env.bob.post(f"{path}/{int(first['id']) - 1}/ack", body)).status == 200
    ack = await both("MESSAGE_ACK")
    assert (ack["manual"], ack["mention_count"]) == (True, 2)
    assert await counted(guild_env.bob, guild_env.channel, 2) == [2, 2]
    # Without a count, the server counts by itself.
    path_of_first = f"{path}/{int(first['id']) - 1}/ack"
    assert (await guild_env.bob.post(path_of_first, {"manual": True})).status == 200
    assert (await both("MESSAGE_ACK"))["mention_count"] == 2
    settings = f"/users/@me/guilds/{guild_env.guild}/settings"
    changed = await guild_env.bob.patch(settings, {"muted": True, "suppress_everyone": True})
    assert await both("USER_GUILD_SETTINGS_UPDATE") == changed.body
    await guild_env.say(guild_env.ann, "@everyone")
    last = await guild_env.say(guild_env.ann, f"<@{guild_env.bob.id}>")
    assert await counted(guild_env.bob, guild_env.channel, 3) == [3, 3]
    listed = await guild_env.bob.get("/users/@me/mentions")
    assert [item["id"] for item in listed.body][::3] == [last["id"], first["id"]]
    gone = await guild_env.bob.delete(f"/users/@me/mentions/{second['id']}")
    assert gone.status == 204
    dismissed = {"message_id": second["id"], "channel_id": second["channel_id"]}
    assert await both("RECENT_MENTION_DELETE") == dismissed
    listed = await guild_env.bob.get("/users/@me/mentions")
    assert second["id"] not in [item["id"] for item in listed.body]
    assert (await guild_env.bob.post(f"/guilds/{guild_env.guild}/ack", {})).status == 204
    assert (await both("MESSAGE_ACK"))["message_id"] == last["id"]
    assert await counted(guild_env.bob, guild_env.channel, 0) == [0, 0]
    # Other users received none of these events.
    await elsewhere.send(1, None)
    await elsewhere.other(11)
    private = {"MESSAGE_ACK", "USER_GUILD_SETTINGS_UPDATE", "RECENT_MENTION_DELETE"}
    assert not private & {*elsewhere.names()}
    for gateway in (one, other):
        await gateway.close()


async def test_a_gateway_read_mark_reaches_only_other_sessions(guild_env: GuildEnv) -> None:
    one, other = [await Gateway.open(guild_env.server) for _ in range(2)]
    for gateway in (one, other):
        await gateway.send(2, {"token": guild_env.bob.token, "properties": {}})
        await gateway.event("READY")
    message = await guild_env.say(guild_env.ann, f"<@{guild_env.bob.id}>")
    state = {"channel_id": str(guild_env.channel), "message_id": message["id"]}
    await one.send(100, {"nonce": 7, "read_states": [state]})
    assert (await one.other(100))["d"] == 7
    assert (await other.event("MESSAGE_ACK"))["message_id"] == message["id"]
    assert await counted(guild_env.bob, guild_env.channel, 0) == [0, 0]
    assert "MESSAGE_ACK" not in one.names()
    await one.send(100, {"nonce": 8, "read_states": [state] * 101})
    await other.send(100, {"nonce": 1, "read_states": [state | {"message_id": str(2**63)}]})
    for gateway in (one, other):
        assert await gateway.closed() == 4002
        await gateway.close()

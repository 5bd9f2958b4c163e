"""Gateway sessions on a real server: start, resume, end, presence and typing."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest

from hearth.core.ids import created_ms
from hearth.core.permissions import P
from hearth.net.gateway.protocol import READ_MARKS
from tests.support.harness import ALL_INTENTS, Client, Gateway, Server
from tests.support.integration.guilds import GuildEnv

GUILDS, MEMBERS, PRESENCES = 1 << 0, 1 << 1, 1 << 8
ZLIB = "?v=10&encoding=json&compress=zlib-stream"
PLAIN = "?v=10&encoding=json"


async def resume(
    who: Client, session: str, seq: int, query: str = PLAIN, token: str | None = None
) -> Gateway:
    """Open a connection that asks to resume."""
    gateway = await Gateway.open(who.server, query)
    d = {"token": token or who.token, "session_id": session, "seq": seq}
    await gateway.send(6, d)
    return gateway


def numbers(gateway: Gateway) -> list[int]:
    """Return the received sequence numbers."""
    return [s for s, _, _ in gateway.dispatches]


def said(gateway: Gateway) -> list[str]:
    """Return the texts of the received messages."""
    return [d["content"] for _, t, d in gateway.dispatches if t == "MESSAGE_CREATE"]


# Starting a session


async def test_hello_comes_first_and_heartbeats_are_answered(guild_env: GuildEnv) -> None:
    gateway = await Gateway.open(guild_env.server)
    hello = await gateway.other(10)
    assert hello == {"op": 10, "d": {"heartbeat_interval": 41250}, "s": None, "t": None}
    await gateway.send(1, None)
    assert await gateway.other(11) == {"op": 11, "d": None, "s": None, "t": None}
    await gateway.send(2, {"token": guild_env.bob.token, "properties": {}})
    await gateway.event("READY")
    await gateway.send(1, 1)
    await gateway.other(11)
    await gateway.close()


async def test_the_ready_event_of_a_user(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect(properties={"os": "x", "browser": "x", "device": "x"})
    s, name, ready = gateway.dispatches[0]
    assert (s, name) == (1, "READY")
    assert ready["v"] == 10
    user = ready["user"]
    assert (user["id"], user["username"]) == (str(guild_env.bob.id), guild_env.bob.name)
    assert {"email", "verified", "mfa_enabled"} <= user.keys()
    assert "bot" not in user
    assert ready["session_id"]
    assert ready["resume_gateway_url"].startswith("ws://127.0.0.1:")
    for name in ("private_channels", "relationships", "presences", "guild_join_requests"):
        assert ready[name] == []
    for name in ("read_state", "user_guild_settings"):
        assert (ready[name]["entries"], ready[name]["partial"]) == ([], False)
    assert (ready["notes"], len(ready["sessions"])) == ({}, 1)
    assert ready["session_type"] == "normal"
    assert ready["auth_session_id_hash"]
    assert ready["user_settings"]["theme"] == "dark"
    assert "shard" not in ready
    (guild,) = ready["guilds"]
    assert (guild["id"], guild["member_count"], guild["large"]) == (str(guild_env.guild), 2, False)
    assert {member["user"]["id"] for member in guild["members"]} == {
        str(guild_env.ann.id),
        str(guild_env.bob.id),
    }


async def test_the_ready_event_of_a_bot_and_its_guilds(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    gateway = await bot.connect(shard=[0, 1])
    (_, _, ready), (_, name, guild) = gateway.dispatches[:2]
    assert ready["guilds"] == [{"id": str(guild_env.guild), "unavailable": True}]
    assert ready["shard"] == [0, 1]
    assert ready["application"] == {"id": str(bot.id), "flags": 1 << 13 | 1 << 15 | 1 << 19}
    assert ready["user"]["bot"] is True
    assert ready["private_channels"] == []
    assert name == "GUILD_CREATE"
    assert guild["unavailable"] is False
    for name in ("voice_states", "threads", "stage_instances", "guild_scheduled_events"):
        assert guild[name] == []
    assert guild["soundboard_sounds"] == []
    assert guild["joined_at"]
    assert guild["member_count"] == 3
    assert guild["large"] is False
    assert len(guild["roles"]) == 1
    assert str(guild_env.channel) in {channel["id"] for channel in guild["channels"]}


async def test_members_and_presences_need_their_intents(guild_env: GuildEnv) -> None:
    watching = await guild_env.ann.connect()
    await guild_env.bob.connect(
        presence={"status": "idle", "since": 5, "activities": [], "afk": True}
    )
    await status_of(watching, guild_env.bob)
    everybody = {str(guild_env.ann.id), str(guild_env.bob.id)}
    bot = guild_env.bot()
    for intents, members, online in (
        (GUILDS, set(), set()),
        (GUILDS | MEMBERS, set(), set()),
        (GUILDS | PRESENCES, everybody, everybody),
    ):
        gateway = await bot.connect(intents=intents)
        guild = gateway.dispatches[1][2]
        assert {m["user"]["id"] for m in guild["members"]} == members | {str(bot.id)}
        assert {p["user"]["id"] for p in guild["presences"]} == online
        await gateway.close()


async def test_a_guild_contains_only_visible_channels(guild_env: GuildEnv) -> None:
    hidden = [{"id": str(guild_env.guild), "type": 0, "deny": str(int(P.VIEW_CHANNEL))}]
    body = {"name": "secret", "permission_overwrites": hidden}
    secret = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", body)).body["id"]
    for client, sees in ((guild_env.bot(), False), (guild_env.bob, False), (guild_env.ann, True)):
        gateway = await client.connect()
        (guild,) = (
            gateway.dispatches[0][2]["guilds"] if not client.is_bot else [gateway.dispatches[1][2]]
        )
        assert (secret in {channel["id"] for channel in guild["channels"]}) is sees


@pytest.mark.parametrize(
    ("op", "d", "code"),
    [
        (99, None, 4001),
        (2, {"token": 5}, 4002),
        (2, {"token": "x", "properties": {}, "shard": "0"}, 4002),
        (3, {"status": "online"}, 4003),
        (2, {"token": "wrong", "properties": {}}, 4004),
        (6, {"token": "wrong", "session_id": "x", "seq": 1}, 4004),
        (2, {"token": "x", "properties": {}, "shard": [3, 2]}, 4010),
        (2, {"token": "x", "properties": {}, "intents": 1 << 30}, 4013),
    ],
)
async def test_invalid_payloads_close_with_the_right_code(
    guild_env: GuildEnv, op: int, d: Any, code: int
) -> None:
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(op, d)
    assert await gateway.closed() == code
    await gateway.close()


async def test_a_second_identify_closes_the_connection(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    await gateway.send(2, {"token": guild_env.bob.token, "properties": {}})
    assert await gateway.closed() == 4005


async def test_bots_must_send_their_intents(guild_env: GuildEnv) -> None:
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(2, {"token": guild_env.bot().token, "properties": {}})
    assert await gateway.closed() == 4013
    await gateway.close()


# Continuing a session


@pytest.mark.parametrize("query", [PLAIN, ZLIB])
@pytest.mark.parametrize("cut", [True, False], ids=["cut", "still open"])
async def test_a_session_resumes_on_a_new_connection(
    guild_env: GuildEnv, query: str, cut: bool
) -> None:
    first = await Gateway.open(guild_env.server, query)
    await first.send(2, {"token": guild_env.bob.token, "properties": {}})
    session = (await first.event("READY"))["session_id"]
    await guild_env.say(guild_env.ann, "one")
    await first.event("MESSAGE_CREATE")
    seq = first.seq
    if cut:
        first.cut()
    for text in ("two", "three"):
        await guild_env.say(guild_env.ann, text)
    second = await resume(guild_env.bob, session, seq, query)
    await second.event("RESUMED")
    assert said(second) == ["two", "three"]
    assert await first.closed() in (None, 1006)
    await guild_env.say(guild_env.ann, "four")
    while "four" not in said(second):
        await second.event("MESSAGE_CREATE")
    assert numbers(second) == list(range(seq + 1, second.seq + 1))
    assert said(first).count("four") == 0
    # Switch to the other encoding, from an event before the second connection.
    third = await resume(guild_env.bob, session, seq, PLAIN if query == ZLIB else ZLIB)
    await third.event("RESUMED")
    assert said(third) == ["two", "three", "four"]
    assert numbers(third) == list(range(seq + 1, third.seq + 1))
    for gateway in (first, second, third):
        await gateway.close()


async def test_events_confirmed_by_a_heartbeat_cannot_be_replayed(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    await guild_env.say(guild_env.ann, "one")
    await gateway.event("MESSAGE_CREATE")
    await gateway.send(1, gateway.seq)
    await gateway.other(11)
    gateway.cut()
    resumed = await resume(guild_env.bob, gateway.session_id, 1)
    assert (await resumed.other(9))["d"] is False
    await resumed.close()


async def test_a_wrong_resume_does_not_harm_the_session(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    session, seq = gateway.session_id, gateway.seq
    await gateway.close(4000)
    stranger = guild_env.member("eve")
    other_token = guild_env.server.admin_call("create_token", {"user": guild_env.bob.name})["token"]
    for token in (stranger.token, other_token):
        wrong = await resume(guild_env.bob, session, seq, token=token)
        assert (await wrong.other(9))["d"] is False
        await wrong.send(2, {"token": token, "properties": {}})
        ready = await wrong.event("READY")
        assert ready["session_id"] != session
        await wrong.close()
    ahead = await resume(guild_env.bob, session, seq + 1000)
    assert await ahead.closed() == 4007
    right = await resume(guild_env.bob, session, seq)
    await right.event("RESUMED")
    for one in (ahead, right):
        await one.close()


@pytest.mark.parametrize(("code", "kept"), [(1000, False), (1001, False), (4000, True)])
async def test_only_normal_close_codes_end_the_session(
    guild_env: GuildEnv, code: int, kept: bool
) -> None:
    gateway = await guild_env.bob.connect()
    session, seq = gateway.session_id, gateway.seq
    await gateway.close(code)
    resumed = await resume(guild_env.bob, session, seq)
    if kept:
        await resumed.event("RESUMED")
    else:
        assert (await resumed.other(9))["d"] is False
    await resumed.close()


async def test_two_disconnected_sessions_are_kept_per_client(guild_env: GuildEnv) -> None:
    left: list[tuple[str, int]] = []
    for _ in range(3):
        gateway = await guild_env.bob.connect()
        left.append((gateway.session_id, gateway.seq))
        await gateway.close(4000)
    phone = await guild_env.bob.connect(properties={"browser": "Discord Android"})
    left.append((phone.session_id, phone.seq))
    await phone.close(4000)
    outcomes: list[bool] = []
    for session, seq in left:
        again = await resume(guild_env.bob, session, seq)
        await again._until(
            lambda again=again: again.others[1:] or again.names() or None,
            lambda _: None,
            "answer",
            5.0,
        )
        outcomes.append("RESUMED" in again.names())
        if outcomes[-1]:
            await again.close(4000)
        else:
            await again.close()
    assert outcomes == [False, True, True, True]


# Restarts and crashes


@pytest.fixture
def fragile(tmp_path: Path) -> Iterator[Server]:
    """Start a server for one test, which can stop and kill it."""
    running = Server(tmp_path / "data").start()
    yield running
    if running.process is not None:
        running.kill()


@pytest.fixture
async def fragile_env(fragile: Server) -> AsyncIterator[GuildEnv]:
    """Create a guild on this server."""
    env = GuildEnv(fragile)
    yield env
    for client in env.clients:
        await client.close()


async def test_sessions_resume_after_a_normal_restart(fragile_env: GuildEnv) -> None:
    guild_env, server = fragile_env, fragile_env.server
    plain = await guild_env.bob.connect()
    packed = await Gateway.open(server, ZLIB)
    bot = guild_env.bot()
    await packed.send(2, {"token": bot.token, "properties": {}, "intents": ALL_INTENTS})
    session = (await packed.event("READY"))["session_id"]
    await packed.event("GUILD_CREATE")
    for text in ("one", "two"):
        await guild_env.say(guild_env.ann, text)
    for gateway in (plain, packed):
        while "two" not in said(gateway):
            await gateway.event("MESSAGE_CREATE")
    assert await asyncio.to_thread(server.stop) == 0
    for gateway in (plain, packed):
        await gateway.other(7)
        assert await gateway.closed() not in (None, 1000, 1001)
    server.start()
    await guild_env.say(guild_env.ann, "three")
    for who, name, old in ((guild_env.bob, plain.session_id, plain), (bot, session, packed)):
        seq = next(s for s, t, d in old.dispatches if t == "MESSAGE_CREATE")
        resumed = await resume(who, name, seq)
        await resumed.event("RESUMED")
        assert said(resumed) == ["two", "three"]
        assert numbers(resumed) == list(range(seq + 1, resumed.seq + 1))
        await old.close()
        await resumed.close()


@pytest.mark.low_thresholds
async def test_clients_identify_again_after_a_crash(fragile_env: GuildEnv) -> None:
    guild_env, server = fragile_env, fragile_env.server
    gateway = await guild_env.bob.connect()
    await guild_env.say(guild_env.ann, "one")
    await gateway.event("MESSAGE_CREATE")
    await asyncio.to_thread(server.kill)
    await gateway.closed()
    server.start()
    resumed = await resume(guild_env.bob, gateway.session_id, gateway.seq)
    assert await resumed.other(9) == {"op": 9, "d": False, "s": None, "t": None}
    await resumed.send(2, {"token": guild_env.bob.token, "properties": {}})
    ready = await resumed.event("READY")
    assert ready["guilds"][0]["id"] == str(guild_env.guild)
    await guild_env.say(guild_env.ann, "two")
    assert (await resumed.event("MESSAGE_CREATE"))["content"] == "two"
    assert numbers(resumed) == list(range(1, resumed.seq + 1))
    await resumed.close()


# Receivers of events


async def test_all_sessions_of_a_user_get_events(guild_env: GuildEnv) -> None:
    first = await guild_env.bob.connect()
    second = await guild_env.bob.connect()
    await guild_env.say(guild_env.ann, "hello")
    for gateway in (first, second):
        assert (await gateway.event("MESSAGE_CREATE"))["content"] == "hello"
    await first.close()


async def test_logging_out_closes_the_sessions_of_the_token(guild_env: GuildEnv) -> None:
    token = guild_env.server.admin_call("create_token", {"user": guild_env.bob.name})["token"]
    other = Client(guild_env.server, guild_env.bob.id, token, name=guild_env.bob.name)
    guild_env.clients.append(other)
    first, second = await guild_env.bob.connect(), await guild_env.bob.connect()
    stays = await other.connect()
    cut = await guild_env.bob.connect()
    await cut.close(4000)
    assert (await guild_env.bob.post("/auth/logout")).status == 204
    for gateway in (first, second):
        assert await gateway.closed() == 4004
    resumed = await resume(guild_env.bob, cut.session_id, cut.seq)
    assert await resumed.closed() == 4004
    await guild_env.say(guild_env.ann, "hello")
    await stays.event("MESSAGE_CREATE")
    for gateway in (first, second, resumed):
        await gateway.close()


async def test_connected_users_are_notified_when_they_join_and_leave(guild_env: GuildEnv) -> None:
    cat, watching = guild_env.create_user("cat"), await guild_env.ann.connect()
    gateway = await cat.connect()
    assert gateway.dispatches[0][2]["guilds"] == []
    guild_env.server.join(guild_env.guild, cat.name)
    guild = await gateway.event("GUILD_CREATE")
    assert guild["id"] == str(guild_env.guild)
    assert "unavailable" not in guild
    joined = await watching.event("GUILD_MEMBER_ADD")
    assert (joined["user"]["username"], joined["guild_id"]) == (cat.name, str(guild_env.guild))
    await guild_env.say(guild_env.ann, "welcome")
    await gateway.event("MESSAGE_CREATE")
    assert (await guild_env.ann.delete(f"/guilds/{guild_env.guild}/members/{cat.id}")).status == 204
    gone = {"id": str(guild_env.guild), "removal": "kicked"}
    assert await gateway.event("GUILD_DELETE") == gone
    await watching.event("GUILD_MEMBER_REMOVE")
    await guild_env.say(guild_env.ann, "gone")
    await watching.event("MESSAGE_CREATE")
    await gateway.send(1, None)
    await gateway.other(11)
    assert "gone" not in said(gateway)


async def test_a_shard_has_only_its_own_guilds(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    own = (guild_env.guild >> 22) % 2
    shares = {shard: await bot.connect(intents=ALL_INTENTS, shard=[shard, 2]) for shard in (0, 1)}
    assert shares[own].dispatches[0][2]["guilds"][0]["id"] == str(guild_env.guild)
    assert shares[1 - own].dispatches[0][2]["guilds"] == []
    await guild_env.say(guild_env.ann, "hello")
    await shares[own].event("MESSAGE_CREATE")
    await shares[1 - own].send(1, None)
    await shares[1 - own].other(11)
    assert shares[1 - own].names() == ["READY"]
    await shares[0].close()


# Presence and typing


async def status_of(gateway: Gateway, who: Client) -> Any:
    """Return the next presence of a user."""
    while True:
        presence = await gateway.event("PRESENCE_UPDATE")
        if presence["user"]["id"] == str(who.id):
            return presence


async def test_all_sessions_of_a_user_form_one_presence(guild_env: GuildEnv) -> None:
    watching = await guild_env.ann.connect()
    desktop = await guild_env.bob.connect(presence={"status": "idle", "since": 1, "afk": True})
    received = await status_of(watching, guild_env.bob)
    assert (received["status"], received["client_status"]) == ("idle", {"web": "idle"})
    assert received["guild_id"] == str(guild_env.guild)
    phone = await guild_env.bob.connect(properties={"browser": "Discord iOS"})
    received = await status_of(watching, guild_env.bob)
    assert received["status"] == "online"
    assert received["client_status"] == {"web": "idle", "mobile": "online"}
    chess = {"name": "chess", "type": 0}
    await phone.send(3, {"status": "dnd", "since": None, "activities": [chess], "afk": False})
    received = await status_of(watching, guild_env.bob)
    assert (received["status"], received["activities"]) == ("dnd", [chess])
    await phone.send(3, {"status": "invisible", "since": None, "activities": [], "afk": False})
    received = await status_of(watching, guild_env.bob)
    assert (received["status"], received["client_status"]) == ("idle", {"web": "idle"})
    await desktop.close(1000)
    received = await status_of(watching, guild_env.bob)
    assert (received["status"], received["activities"], received["client_status"]) == (
        "offline",
        [],
        {},
    )
    await phone.send(3, {"status": "online", "since": None, "activities": [], "afk": False})
    assert (await status_of(watching, guild_env.bob))["status"] == "online"
    await phone.close(1000)
    assert (await status_of(watching, guild_env.bob))["status"] == "offline"


async def test_bots_need_an_intent_for_presences_of_others(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    watching = await bot.connect(intents=GUILDS | PRESENCES)
    blind = await Gateway.open(guild_env.server)
    await blind.send(2, {"token": bot.token, "properties": {}, "intents": GUILDS})
    await blind.event("GUILD_CREATE")
    await guild_env.bob.connect()
    assert (await status_of(watching, guild_env.bob))["status"] == "online"
    await blind.send(1, None)
    await blind.other(11)
    assert blind.names() == ["READY", "GUILD_CREATE"]
    assert {d["user"]["id"] for _, t, d in watching.dispatches if t == "PRESENCE_UPDATE"} == {
        str(guild_env.bob.id)
    }
    await blind.close()


async def test_typing_is_announced(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    assert (await guild_env.ann.post(f"/channels/{guild_env.channel}/typing")).status == 204
    event = await gateway.event("TYPING_START")
    assert (event["user_id"], event["channel_id"]) == (
        str(guild_env.ann.id),
        str(guild_env.channel),
    )
    assert event["guild_id"] == str(guild_env.guild)
    assert event["member"]["user"]["id"] == str(guild_env.ann.id)
    assert isinstance(event["timestamp"], int)


@pytest.mark.low_thresholds
async def test_the_read_marks_of_each_session_are_stored_and_confirmed(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}"
    readers = guild_env.ann, guild_env.bob
    gateways = [await reader.connect() for reader in readers]
    webhook = (await guild_env.ann.post(f"{path}/webhooks", {"name": "news"})).body
    url = f"/webhooks/{webhook['id']}/{webhook['token']}?wait=true"
    message_id = (await guild_env.ann.post(url, {"content": "unread by both"})).body["id"]
    read_at = created_ms(int(message_id))
    mark = {"channel_id": str(guild_env.channel), "message_id": message_id, "read_at": read_at}
    for nonce, gateway in enumerate(gateways):
        await gateway.send(READ_MARKS, {"nonce": nonce, "read_states": [mark]})
    for nonce, (reader, gateway) in enumerate(zip(readers, gateways, strict=True)):
        assert (await gateway.other(READ_MARKS))["d"] == nonce
        assert (await reader.get(f"{path}/unread-state")).body["last_read_id"] == message_id

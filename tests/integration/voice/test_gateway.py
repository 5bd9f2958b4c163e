"""Voice on a real server: bots and browsers hear each other while they may."""

import contextlib
from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.permissions import P
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import VoiceGuild, connect_peer, open_voice_guild
from tests.support.link.bad_link import BadLink
from tests.support.sfu.camera import Camera
from tests.support.voice_bot import GCM, XCHACHA, XSALSA, VoiceBot

FAR = "127.0.0.7"
"""Local address from which some clients send media, and nothing else."""


@pytest.fixture
async def talk(guild_env: GuildEnv) -> AsyncIterator[VoiceGuild]:
    """Create a guild with a voice channel."""
    async with open_voice_guild(guild_env) as created:
        yield created


async def test_two_bots_hear_each_other(talk: VoiceGuild) -> None:
    one, two = await talk.inside(GCM), await talk.inside(XCHACHA)
    assert one.ready["modes"] == [GCM, XCHACHA, XSALSA]
    assert one.ready["heartbeat_interval"] > 1000
    assert one.server["endpoint"] == f"127.0.0.1:{talk.guild_env.server.port}/voice"
    assert (one.ready["ip"], one.ready["port"]) == ("127.0.0.1", talk.guild_env.server.port)
    await one.hears(two, b"there")
    await two.hears(one, b"back")
    one.drain()
    two.drain()
    for n in range(50):
        one.send(b"frame %d" % n)
    heard = [await two.hear() for _ in range(50)]
    assert heard == [(one.ready["ssrc"], b"frame %d" % n) for n in range(50)]


async def test_participants_are_announced_to_each_other(talk: VoiceGuild) -> None:
    one = await talk.inside()
    two = await talk.inside()
    assert await one.next(11) == {"user_ids": [str(two.client.id)]}
    event = await one.next(5)
    assert (event["user_id"], event["ssrc"]) == (str(two.client.id), two.ready["ssrc"])
    assert await two.next(11) == {"user_ids": [str(one.client.id)]}
    event = await two.next(5)
    assert (event["user_id"], event["ssrc"]) == (str(one.client.id), one.ready["ssrc"])
    # Clients cannot speak with another's SSRC, or use priority without permission.
    await one.say(5, {"speaking": 5, "delay": 0, "ssrc": two.ready["ssrc"]})
    event = await two.next(5)
    assert (event["user_id"], event["ssrc"], event["speaking"]) == (
        str(one.client.id),
        one.ready["ssrc"],
        1,
    )
    await one.join(None)
    assert await two.next(13) == {"user_id": str(one.client.id)}
    assert await one.closed() == 4014


async def test_rooms_do_not_hear_each_other(talk: VoiceGuild) -> None:
    one, two = await talk.inside(), await talk.inside()
    talk.channel = await talk.make()
    three = await talk.inside()
    await one.hears(two, b"here")
    assert three.datagrams.came.empty()


async def test_a_voice_token_works_once(talk: VoiceGuild) -> None:
    one = await talk.inside()
    used = one.server["token"]
    other = VoiceBot(one.client, talk.guild_env.guild)
    talk.bots.append(other)
    other.state, other.server = one.state, one.server
    await other.dial()
    await other.say(0, one.identity())
    assert await other.closed() == 4004
    # Joining again gives a new token.
    await one.join(talk.channel)
    assert one.server["token"] != used
    other.server = one.server
    await other.connect()
    assert await one.closed() == 4006


@pytest.mark.parametrize("field", ["server_id", "user_id", "session_id", "token"])
async def test_a_voice_token_belongs_to_one_user_and_session(talk: VoiceGuild, field: str) -> None:
    one, two = await talk.bot(), await talk.bot()
    await one.join(talk.channel)
    await two.join(talk.channel)
    wish = one.identity()
    await one.dial()
    await one.say(0, {**wish, field: two.identity()[field] if field != "server_id" else "77"})
    assert await one.closed() == 4004
    # A failed attempt does not use up the token.
    await one.connect()


async def test_the_connect_permission_is_checked_again(talk: VoiceGuild) -> None:
    one = await talk.bot()
    await one.join(talk.channel)
    deny = {"type": 0, "deny": str(P.CONNECT)}
    path = f"/channels/{talk.channel}/permissions/{talk.guild_env.guild}"
    await talk.guild_env.ann.put(path, deny)
    await one.dial()
    await one.say(0, one.identity())
    assert await one.closed() == 4004


async def test_a_lost_voice_socket_can_be_resumed(talk: VoiceGuild) -> None:
    one, two = await talk.inside(), await talk.inside()
    await two.next(5)
    assert two.socket is not None
    await two.socket.close(code=4900)
    # Missed messages are sent again, and media continues.
    await one.say(5, {"speaking": 1})
    await one.hears(two, b"still")
    await two.dial()
    seq = max(reported.get("seq", 0) for reported in two.told)
    wish = {k: v for k, v in two.identity().items() if k in ("server_id", "session_id", "token")}
    await two.say(7, {**wish, "seq_ack": seq})
    assert (await two.next(5))["speaking"] == 1
    assert await two.next(9) is None
    await one.hears(two, b"again")


async def test_a_bot_that_resumes_from_another_address_gets_a_new_token(talk: VoiceGuild) -> None:
    bot = await talk.inside()
    wish = {k: v for k, v in bot.identity().items() if k in ("server_id", "session_id", "token")}
    async with BadLink(bot.client.server.port) as link:
        link.change_address()
        bot.server["endpoint"] = f"127.0.0.1:{link.near}/voice"
        await bot.dial()
        await bot.say(7, wish)
        assert await bot.closed() == 4014
    bot.server = await bot.client.event("VOICE_SERVER_UPDATE")
    await bot.connect()
    await (await talk.inside()).hears(bot, b"again")


async def test_invalid_resumes_are_rejected(talk: VoiceGuild) -> None:
    one = await talk.inside()
    wish = {k: v for k, v in one.identity().items() if k in ("server_id", "session_id", "token")}
    for wrong in ({"token": "x"}, {"session_id": "x"}, {"server_id": "7"}, {"seq_ack": 99}):
        other = VoiceBot(one.client, talk.guild_env.guild)
        talk.bots.append(other)
        other.server = one.server
        await other.dial()
        await other.say(7, {**wish, "seq_ack": -1, **wrong})
        assert await other.closed() == 4006


@pytest.mark.parametrize("d", [{"protocol": "tcp"}, {"protocol": "udp", "data": "v=0"}])
async def test_an_unknown_protocol_is_rejected(talk: VoiceGuild, d: Any) -> None:
    one = await talk.bot()
    await one.join(talk.channel)
    await one.dial()
    await one.say(0, one.identity())
    await one.next(2)
    await one.say(1, d)
    assert await one.closed() == 4012


async def test_an_unknown_encryption_mode_is_rejected(talk: VoiceGuild) -> None:
    one = await talk.bot()
    await one.join(talk.channel)
    await one.dial()
    await one.say(0, one.identity())
    await one.next(2)
    data = {"address": "", "port": 0, "mode": "plain"}
    await one.say(1, {"protocol": "udp", "data": data})
    assert await one.closed() == 4016


async def test_a_moved_member_gets_a_new_token(talk: VoiceGuild) -> None:
    one, two = await talk.inside(), await talk.inside()
    await one.hears(two, b"here")
    other = await talk.make()
    await talk.member(one, channel_id=str(other))
    assert await one.closed() == 4014
    # The member leaves the room before the connection is closed.
    two.drain()
    one.send(b"ghost")
    await one.wait_for_server()
    assert one.state["channel_id"] == str(other)
    await one.connect()
    talk.channel = other
    three = await talk.inside()
    await one.hears(three, b"over here")
    assert two.datagrams.came.empty()


@pytest.mark.parametrize("how", ["disconnect", "delete", "kick", "leave", "role", "hide"])
async def test_losing_access_closes_the_voice_connection(talk: VoiceGuild, how: str) -> None:
    one, two = await talk.inside(), await talk.inside()
    await one.hears(two, b"here")
    guild_env, bot = talk.guild_env, one.client.id
    if how == "disconnect":
        await talk.member(one, channel_id=None)
    elif how == "delete":
        await guild_env.ann.delete(f"/channels/{talk.channel}")
    elif how == "kick":
        await guild_env.ann.delete(f"/guilds/{guild_env.guild}/members/{bot}")
    elif how == "role":
        # Roles allow both to connect. The bot loses its role.
        body = {"permissions": str(P.VIEW_CHANNEL | P.SPEAK | P.USE_VAD)}
        role = await guild_env.ann.post(
            f"/guilds/{guild_env.guild}/roles", {"permissions": str(P.CONNECT)}
        )
        path = f"/guilds/{guild_env.guild}/members/{{}}/roles/{role.body['id']}"
        for item in (one, two):
            await guild_env.ann.put(path.format(item.client.id))
        await guild_env.ann.patch(f"/guilds/{guild_env.guild}/roles/{guild_env.guild}", body)
        await one.hears(two, b"still here")
        await guild_env.ann.delete(path.format(bot))
    elif how == "hide":
        deny = {"type": 1, "deny": str(P.VIEW_CHANNEL)}
        await guild_env.ann.put(f"/channels/{talk.channel}/permissions/{bot}", deny)
    else:
        assert one.client.gateway is not None
        await one.client.gateway.socket.close(code=1000)
    assert await one.closed() == 4014
    two.drain()
    one.send(b"ghost")
    if how not in ("delete", "role"):
        three = await talk.inside()
        await three.hears(two, b"mark")
        assert two.datagrams.came.empty()


@pytest.mark.parametrize("how", ["mute", "deny", "self", "deaf", "role"])
async def test_members_who_must_not_speak_are_not_heard(talk: VoiceGuild, how: str) -> None:
    one, two, three = [await talk.inside() for _ in range(3)]
    await one.hears(two, b"loud")
    await three.hears(two, b"loud")
    overwrite = f"/channels/{talk.channel}/permissions/{one.client.id}"
    body = {"guild_id": str(talk.guild_env.guild), "channel_id": str(talk.channel)}
    role = f"/guilds/{talk.guild_env.guild}/roles/{talk.guild_env.guild}"
    heard = P.VIEW_CHANNEL | P.CONNECT | P.SPEAK | P.USE_VAD
    if how == "mute":
        await talk.member(one, mute=True)
    elif how == "role":
        # The @everyone role loses the permission. The other bot has it from the channel.
        allow = {"type": 1, "allow": str(P.SPEAK)}
        await talk.guild_env.ann.put(
            f"/channels/{talk.channel}/permissions/{three.client.id}", allow
        )
        await talk.guild_env.ann.patch(role, {"permissions": str(heard & ~P.SPEAK)})
    elif how == "deny":
        await talk.guild_env.ann.put(overwrite, {"type": 1, "deny": str(P.SPEAK)})
    elif how == "self":
        assert one.client.gateway is not None
        await one.client.gateway.send(4, {**body, "self_mute": True})
        while not (await one.own_state())["self_mute"]:
            pass
    else:
        await talk.member(two, deaf=True)
    two.drain()
    one.send(b"silent")
    if how == "deaf":
        await one.hears(three, b"mark")
        assert two.datagrams.came.empty()
        await talk.member(two, deaf=False)
    else:
        # One socket keeps the order: when the later packet has arrived, the earlier one was
        # dropped.
        three.send(b"mark")
        assert await two.hear() == (three.ready["ssrc"], b"mark")
        if how == "mute":
            await talk.member(one, mute=False)
        elif how == "role":
            await talk.guild_env.ann.patch(role, {"permissions": str(heard)})
        elif how == "deny":
            await talk.guild_env.ann.delete(overwrite)
        else:
            assert one.client.gateway is not None
            await one.client.gateway.send(4, {**body, "self_mute": False})
    await one.hears(two, b"loud again")


async def test_without_voice_activity_clients_must_announce_speaking(talk: VoiceGuild) -> None:
    deny = [{"id": str(talk.guild_env.guild), "type": 0, "deny": str(P.USE_VAD)}]
    talk.channel = await talk.make(permission_overwrites=deny)
    one, two, three = [await talk.inside() for _ in range(3)]
    for item in (one, three):
        await item.say(5, {"speaking": 1})
    await one.hears(two, b"pressed")
    await three.hears(two, b"pressed")
    await one.say(5, {"speaking": 0})
    spoke: list[int] = []
    while spoke[-2:] != [1, 0]:
        event = await two.next(5)
        if event["user_id"] == str(one.client.id):
            spoke.append(event["speaking"])
    two.drain()
    one.send(b"let go")
    three.send(b"mark")
    assert await two.hear() == (three.ready["ssrc"], b"mark")


async def test_clients_never_learn_addresses_of_others(talk: VoiceGuild) -> None:
    one, two = await talk.inside(), await talk.inside()
    await one.hears(two, b"x")
    ports = {bot.udp.get_extra_info("sockname")[1] for bot in (one, two) if bot.udp}
    for bot in (one, two):
        reported = str([event for event in bot.told if event["op"] != 2])
        assert "127.0.0.1" not in reported
        assert not any(str(port) in reported for port in ports)


async def test_users_can_call_each_other(talk: VoiceGuild) -> None:
    guild_env = talk.guild_env
    ann, bob = await talk.bot(guild_env.ann), await talk.bot(guild_env.bob)
    created = await guild_env.ann.post(
        "/users/@me/channels", {"recipient_id": str(guild_env.bob.id)}
    )
    channel = int(created.body["id"])
    for item in (ann, bob):
        item.guild = channel
        assert item.client.gateway is not None
        await item.client.gateway.send(4, {"guild_id": None, "channel_id": str(channel)})
        await item.wait_for_server()
        assert (item.server["guild_id"], item.server["channel_id"]) == (None, str(channel))
        await item.connect()
    await ann.hears(bob, b"hello")
    await bob.hears(ann, b"hello")
    assert ann.client.gateway is not None
    await ann.client.gateway.send(4, {"guild_id": None, "channel_id": None})
    assert await ann.closed() == 4022


async def test_a_browser_and_a_bot_hear_each_other(talk: VoiceGuild) -> None:
    (person, browser), bot = await connect_peer(talk, host=FAR), await talk.inside()
    assert person.ready["experiments"] == [], "only a cluster asks browsers for checks"

    async def both(said: bytes) -> None:
        heard_by_bot = False
        for _ in range(400):
            browser.say(said)
            bot.send(said)
            with contextlib.suppress(TimeoutError):
                heard_by_bot |= await bot.hear(0.02) == (person.ready["ssrc"], said)
            in_browser = any(said in item.payloads for item in browser.received.values())
            if heard_by_bot and in_browser:
                return
        raise AssertionError("one does not hear the other")

    await both(b"hello")
    # The browser learns the section that carries the bot's audio, and the speaking state.
    while (told := await person.next(5)).get("mid") is None or told["user_id"] is None:
        pass
    assert (told["user_id"], told["ssrc"]) == (str(bot.client.id), bot.ready["ssrc"])
    while (told := await bot.next(5))["speaking"] != 1:
        pass
    assert told["user_id"] == str(person.client.id)
    # Muting works for browsers too.
    await talk.member(person, mute=True)
    bot.drain()
    browser.say(b"silent")
    third = await talk.inside()
    await third.hears(bot, b"mark")
    assert browser.bad == 0
    # The media address appears neither in messages to others nor in the log.
    other, _ = await connect_peer(talk, host=FAR, audio_slots=1)
    await other.say(1, {"protocol": "webrtc", "type": "offer", "data": f"v=0\r\nm={FAR}\r\n"})
    assert await other.closed() == 4020
    assert FAR not in str([item.told for item in (person, bot, third, other)])
    assert FAR not in talk.guild_env.server.log.read_text()


async def test_an_invalid_offer_closes_the_connection(talk: VoiceGuild) -> None:
    one = await talk.bot()
    await one.join(talk.channel)
    await one.dial()
    await one.say(0, one.identity())
    await one.next(2)
    await one.say(1, {"protocol": "webrtc", "type": "offer", "data": "v=0\r\nm=nonsense\r\n"})
    assert await one.closed() == 4020


async def test_viewers_learn_the_sender_and_section_of_each_video(talk: VoiceGuild) -> None:
    one, camera = await connect_peer(talk, camera=("",))
    two, viewer = await connect_peer(talk, video_slots=2)
    show = Camera(camera, ("",))
    mid = camera.sent_mids["video"]
    for kind in ("video", "screen"):
        streams = [{"type": kind, "mid": mid, "active": True}]
        await one.say(12, {"audio_ssrc": 0, "video_ssrc": 0, "rtx_ssrc": 0, "streams": streams})
        # A shared screen is sent only on request.
        stream: dict[str, Any] = {}
        for _ in range(200):
            show.frame()
            with contextlib.suppress(TimeoutError):
                event = await two.next(12, 0.05)
                if event["user_id"] == str(one.client.id) and event["streams"]:
                    (stream,) = event["streams"]
                    if stream["type"] == kind:
                        await two.say(15, {"any": 0, str(stream["ssrc"]): 100, "pixelCounts": {}})
            if stream.get("type") == kind and stream["mid"] is not None:
                break
        assert (stream["type"], stream["active"]) == (kind, True)
        assert stream["mid"] in viewer.mids["video"]
    # A client that does not view the video gets the information too.
    while not (await one.own_state())["self_stream"]:
        pass
    # The sender gets its own section, and the information that its video is wanted.
    while not (event := await one.next(12))["streams"]:
        pass
    assert event["user_id"] == str(one.client.id)
    assert event["streams"][0]["mid"] == mid
    while (await one.next(15)).get(str(stream["ssrc"])) != 100:
        show.frame()
    await one.say(15, {"any": 0, "limits": {str(stream["ssrc"]): "sender_cpu"}})
    while [item["limit"] for item in (await two.next(103))["streams"]] != ["sender_cpu"]:
        pass
    # Without the permission to stream, the video is not forwarded.
    deny = {"type": 1, "deny": str(P.STREAM)}
    path = f"/channels/{talk.channel}/permissions/{one.client.id}"
    await talk.guild_env.ann.put(path, deny)
    while (event := await two.next(12))["streams"] and event["streams"][0]["active"]:
        show.frame()
    while (await one.own_state())["self_stream"]:
        pass

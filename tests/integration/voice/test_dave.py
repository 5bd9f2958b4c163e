"""End-to-end encrypted calls on a real server."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from typing import Any

import pytest

from hearth.net.voice.protocol import RATE_LIMIT
from tests.support.dave.caller import until, wait_for_group
from tests.support.dave.library_bots import opus_tone
from tests.support.harness import Server
from tests.support.integration.dave import join
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import VoiceGuild, open_voice_guild


@pytest.fixture
async def talk(guild_env: GuildEnv) -> AsyncIterator[VoiceGuild]:
    async with open_voice_guild(guild_env) as created:
        yield created


async def set_mode(talk: VoiceGuild, mode: str | None) -> Any:
    body = {"voice_encryption": mode}
    response = await talk.guild_env.ann.patch(f"/channels/{talk.channel}", body)
    assert response.status == 200
    return response.body


async def test_the_mode_is_validated_and_audited(talk: VoiceGuild) -> None:
    ann, guild = talk.guild_env.ann, talk.guild_env.guild
    assert (await set_mode(talk, "required"))["voice_encryption"] == "required"
    assert (await set_mode(talk, "off"))["voice_encryption"] == "off"
    entry = (await ann.get(f"/guilds/{guild}/audit-logs")).body["audit_log_entries"][0]
    assert entry["changes"] == [
        {"key": "voice_encryption", "old_value": "required", "new_value": "off"}
    ]
    assert "voice_encryption" not in await set_mode(talk, None)
    path, required = f"/channels/{talk.channel}", {"voice_encryption": "required"}
    assert (await ann.patch(path, {"voice_encryption": "on"})).status == 400
    assert (await talk.guild_env.bob.patch(path, required)).status == 403
    stage = {"name": "stage", "type": 13, **required}
    assert (await ann.post(f"/guilds/{guild}/channels", stage)).status == 400
    talk.channel = await talk.make(type=13)
    assert (await ann.patch(f"/channels/{talk.channel}", required)).status == 400
    assert (await join(talk)).status["reason"] == "stage"


async def test_neither_the_server_nor_a_former_member_can_decode_frames(talk: VoiceGuild) -> None:
    speaker, listener, leaver = [await join(talk) for _ in range(3)]
    await wait_for_group(speaker, listener, leaver)
    assert speaker.status == {
        "mode": "preferred",
        "encrypted": True,
        "reason": None,
        "user_ids": [],
    }
    for frame in opus_tone()[:5]:
        captured = await speaker.tell(listener, frame)
        assert not any(frame[start : start + 6] in captured for start in range(len(frame) - 5))
        assert leaver.dave.decrypt(speaker.client.id, captured) == frame
    await talk.member(leaver, channel_id=None)
    await wait_for_group(speaker, listener)
    assert leaver.dave.decrypt(speaker.client.id, await speaker.tell(listener, b"later")) is None


@pytest.mark.parametrize(("reason", "version"), [("bot", 1), ("bot", 0), ("client", 0)])
async def test_bots_and_old_clients_are_heard_by_default(
    talk: VoiceGuild, reason: str, version: int
) -> None:
    ann, bob = await join(talk), await join(talk)
    await wait_for_group(ann, bob)
    in_flight = ann.dave.encrypt(b"secret")
    newcomer = await join(talk, bot=reason == "bot", version=version)
    await until(lambda: not ann.dave.roster)
    assert (ann.status["reason"], ann.status["user_ids"]) == (reason, [str(newcomer.client.id)])
    await newcomer.hears(ann, b"plain")
    await ann.hears(newcomer, b"plain")
    ann.send(in_flight)
    ann.send(b"last")
    while (frame := (await newcomer.hear())[1]) != b"last":
        assert frame == b"plain"
    assert newcomer.dave_version == 0
    assert max(message["op"] for message in newcomer.told) < 21
    await newcomer.join(None)
    await wait_for_group(ann, bob)
    await ann.tell(bob, b"secret again")


async def test_the_mode_can_change_during_a_call(talk: VoiceGuild) -> None:
    ann, bot, old = await join(talk), await join(talk, bot=True), await join(talk, version=0)
    await set_mode(talk, "required")
    assert (await old.close_code(), await bot.close_code()) == (4017, 4014)
    assert (await old.own_state())["channel_id"] is None
    await wait_for_group(ann, await bot.reconnect())
    await bot.tell(ann, b"secret")
    ann.told.clear()
    await set_mode(talk, "preferred")
    await until(lambda: not ann.dave.roster)
    await set_mode(talk, "off")
    await until(lambda: ann.status["reason"] == "off")
    # Encryption does not return for the moment in which the bot reconnects.
    assert [told["d"]["reason"] for told in ann.told if told["op"] == 102] == ["bot", "off"]


async def test_a_browser_reconnects_to_load_its_library_and_is_not_blamed(talk: VoiceGuild) -> None:
    await set_mode(talk, "off")
    ann, bob = await join(talk), await join(talk, version=0, dave_json=True)
    await set_mode(talk, "preferred")
    assert await bob.close_code() == 4014
    await until(lambda: ann.status["encrypted"])
    assert [told["d"]["reason"] for told in ann.told if told["op"] == 102] == ["off", None]


async def test_a_bot_without_dave_is_rejected_and_its_owner_told_once(talk: VoiceGuild) -> None:
    await set_mode(talk, "required")
    owner, ann = talk.guild_env.ann, await join(talk)
    bot = await talk.bot()
    await owner.connect()
    for code in (4017, 4014):  # The second code ends discord.js's retries.
        await bot.join(talk.channel)
        await bot.dial()
        await bot.say(0, bot.identity() | {"max_dave_protocol_version": 0})
        assert await bot.closed() == code
        assert (await bot.own_state())["channel_id"] is None
    notice = await owner.event("MESSAGE_CREATE")
    assert f"<#{talk.channel}>" in notice["content"]
    assert "without DAVE" in notice["content"]
    assert len((await owner.get(f"/channels/{notice['channel_id']}/messages")).body) == 1
    assert [message["d"]["encrypted"] for message in ann.told if message["op"] == 102] == [True]


@pytest.mark.parametrize(("bot", "op"), [(True, 26), (False, 28)])
async def test_a_malformed_message_removes_only_its_sender(
    talk: VoiceGuild, bot: bool, op: int
) -> None:
    await set_mode(talk, "required")
    ann, bob, broken = await join(talk), await join(talk), await join(talk, bot=bot)
    await wait_for_group(ann, bob, broken)
    await broken.respond((op, bytes(100_000)))
    assert await broken.close_code() == 4020
    await wait_for_group(ann, bob)
    await ann.tell(bob, b"still here")


@pytest.mark.parametrize("bot", [True, False])
async def test_a_resume_replays_the_missed_key_change(talk: VoiceGuild, bot: bool) -> None:
    await set_mode(talk, "required")
    ann, bob, away, leaver = [await join(talk, bot=bot) for _ in range(4)]
    await wait_for_group(ann, bob, away, leaver)
    await away.drop_socket()
    await leaver.join(None)
    await until(lambda: len(ann.dave.roster) == 3)
    await away.resume()
    await wait_for_group(ann, bob, away)
    await away.tell(ann, b"back")
    assert away.dave.failures == 0


@pytest.fixture(scope="module")
def workers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Use a server with the real rate limits, two workers and a voice process."""
    server = Server(
        tmp_path_factory.mktemp("dave") / "data",
        scale=1,
        HEARTH_SERVER_WORKERS="2",
        HEARTH_VOICE_PROCESSES="1",
    )
    yield server.start()
    assert server.stop() == 0


@pytest.fixture
async def with_workers(workers: Server) -> AsyncIterator[VoiceGuild]:
    env = GuildEnv(workers)
    async with open_voice_guild(env) as created:
        yield created
    for client in env.clients:
        await client.close()


async def test_plain_frames_and_rate_limits_with_workers(with_workers: VoiceGuild) -> None:
    talk, owner = with_workers, with_workers.guild_env.ann
    await set_mode(talk, "required")
    ann, bot = await join(talk), await join(talk, bot=True)
    await wait_for_group(ann, bot)
    await owner.connect()
    notice = asyncio.create_task(owner.event("MESSAGE_CREATE"))
    while not notice.done():
        bot.send(b"plain")  # As discord.py does with davey 0.2.1.
        await asyncio.sleep(0.015)
    assert "sends unencrypted audio" in notice.result()["content"]
    assert ann.datagrams.came.empty()
    await bot.tell(ann, b"secret")

    # Requested responses pass even when the rate limit is used up. Others do not.
    third = await join(talk)
    await wait_for_group(ann, bot, third)
    heartbeats = sum(message["op"] == 6 for message in third.told)
    for _ in range(RATE_LIMIT - heartbeats - 6):
        await third.say(5, {"speaking": 0})
    others = [ann, bot]
    for _ in range(4):
        others.append(await join(talk))
        await wait_for_group(third, *others)
    await third.respond(*[(23, {"transition_id": 1})] * 5)
    assert await third.close_code() == 4021

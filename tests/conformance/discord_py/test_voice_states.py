"""discord.py reads voice states, stages and statuses, and moves and mutes members."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv, enter


async def test_voice_states_of_members_are_known(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild = guild_env.guild(bot)
    one = await guild.create_voice_channel("one")
    two = await guild.create_voice_channel("two")
    await enter(guild_env, other, one)
    member, _, now = await bot.next_event("voice_state_update")
    assert (member.id, now.channel) == (other.account.id, one)
    assert [member.id for member in one.members] == [other.account.id]
    fetched = await member.fetch_voice()
    assert (fetched.channel, fetched.mute, fetched.suppress) == (one, False, False)
    await member.edit(mute=True, deafen=True)
    _, _, now = await bot.next_event("voice_state_update", lambda _, __, now: now.mute)
    assert now.deaf
    await member.move_to(two)
    _, before, now = await bot.next_event("voice_state_update")
    assert (before.channel, now.channel) == (one, two)
    await member.move_to(None)
    _, before, now = await bot.next_event("voice_state_update")
    assert (before.channel, now.channel) == (two, None)
    with pytest.raises(discord.NotFound):
        await member.fetch_voice()


async def test_earlier_voice_states_are_known_after_login(guild_env: PyGuildEnv) -> None:
    other = await guild_env.bot()
    lounge = guild_env.guild(other).voice_channels[0]
    await enter(guild_env, other, lounge)
    bot = await guild_env.bot()
    (member,) = guild_env.guild(bot).voice_channels[0].members
    assert member.id == other.account.id
    assert member.voice is not None


async def test_a_stage_can_be_opened_and_closed(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild = guild_env.guild(bot)
    stage = await guild.create_stage_channel("stage")
    instance = await stage.create_instance(topic="news")
    assert (await bot.next_event("stage_instance_create")).topic == "news"
    await instance.edit(topic="more")
    _, after = await bot.next_event("stage_instance_update")
    assert after.topic == "more"
    assert (await stage.fetch_instance()).topic == "more"
    await enter(guild_env, other, stage)
    await enter(guild_env, bot, stage)
    assert guild.me.voice is not None
    assert guild.me.voice.suppress
    await guild.me.request_to_speak()
    await bot.next_event("voice_state_update", lambda _, __, now: now.requested_to_speak_at)
    await guild.me.edit(suppress=False)
    await bot.next_event("voice_state_update", lambda m, _, now: m == guild.me and not now.suppress)
    speaker = guild.get_member(other.account.id)
    assert speaker is not None
    await speaker.edit(suppress=False)
    await bot.next_event("voice_state_update", lambda m, _, now: m == speaker and not now.suppress)
    assert set(stage.speakers) == {guild.me, speaker}
    assert (await guild.me.fetch_voice()).channel == stage
    await instance.delete()
    assert (await bot.next_event("stage_instance_delete")).topic == "more"


async def test_the_status_of_a_voice_channel_can_be_set(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    channel = await guild.create_voice_channel("talk")
    await channel.edit(status="chess")
    event = await bot.next_event(
        "socket_event_type", lambda name: name == "VOICE_CHANNEL_STATUS_UPDATE"
    )
    assert event == "VOICE_CHANNEL_STATUS_UPDATE"

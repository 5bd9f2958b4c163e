"""discord.py uses polls, forwards, announcement channels and the soundboard."""

from datetime import timedelta

import discord

from hearth.core.voice.default_sounds import render_default_sound
from tests.support.conformance.discord_py import PyGuildEnv, enter
from tests.support.samples.audio_video import mp3


async def test_a_poll_from_its_question_to_its_result(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    poll = discord.Poll("Drink?", timedelta(hours=1)).add_answer(text="Tea", emoji="🍵")
    sent = await guild_env.text(bot).send(poll=poll.add_answer(text="Water"))
    path = f"/channels/{guild_env.channel_id}/polls/{sent.id}/answers/@me"
    for chosen in ("2", "1"):
        assert (await guild_env.bob.put(path, {"answer_ids": [chosen]})).status == 204
    assert (
        await bot.next_event("raw_poll_vote_add", lambda vote: vote.answer_id == 1)
    ).user_id == guild_env.bob.id
    assert (await bot.next_event("raw_poll_vote_remove")).answer_id == 2
    assert [user.id async for user in poll.answers[0].voters(limit=5)] == [guild_env.bob.id]
    ended = (await sent.end_poll()).poll
    assert ended is not None
    assert (ended.is_finalized(), ended.total_votes) == (True, 1)
    result = await bot.next_event(
        "message", lambda item: item.type is discord.MessageType.poll_result
    )
    assert "Drink?" in result.system_content


async def test_a_message_is_published_and_forwarded(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    channel, news = (
        guild_env.text(bot),
        await guild_env.guild(bot).create_text_channel("news", news=True),
    )
    follower = await news.follow(destination=channel)
    sent = await news.send("Hello")
    await sent.publish()
    copy = await bot.next_event("message", lambda item: item.flags.is_crossposted)
    assert (copy.content, copy.webhook_id, copy.channel) == ("Hello", follower.id, channel)
    (listed,) = await channel.webhooks()
    assert listed.source_channel is not None
    assert (listed.type, listed.source_channel.id) == (
        discord.WebhookType.channel_follower,
        news.id,
    )
    forward = await sent.forward(channel)
    assert [snapshot.content for snapshot in forward.message_snapshots] == ["Hello"]
    await sent.delete()
    await bot.next_event("message_edit", lambda _, after: after.flags.source_message_deleted)


async def test_a_sound_from_its_upload_to_its_deletion(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    created = await guild.create_soundboard_sound(name="honk", sound=mp3(), volume=0.5, emoji="📯")
    assert await bot.next_event("soundboard_sound_create") == created
    assert await created.read() == mp3()
    assert (await created.edit(name="horn")).name == "horn"
    assert await guild.fetch_soundboard_sounds() == [await guild.fetch_soundboard_sound(created.id)]
    assert list(guild_env.guild(await guild_env.bot()).soundboard_sounds) == [created]
    first, *_ = await bot.fetch_soundboard_default_sounds()
    assert await first.read() == render_default_sound(first.id)
    await enter(guild_env, bot, guild.voice_channels[0])
    await guild.voice_channels[0].send_sound(created)
    effect = await bot.next_event("voice_channel_effect")
    assert (effect.sound.id, effect.sound.volume, effect.emoji.name) == (created.id, 0.5, "📯")
    await created.delete()
    assert await bot.next_event("soundboard_sound_delete") == created

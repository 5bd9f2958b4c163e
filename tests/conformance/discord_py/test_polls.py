"""discord.py uses polls, forwards, announcement channels and the soundboard."""

from datetime import timedelta

import discord

from hearth.core.default_sounds import default_sound
from tests.conformance.discord_py.conftest import Den
from tests.conformance.discord_py.test_voice_states import enter
from tests.sounds import mp3


async def test_a_poll_from_its_question_to_its_result(den: Den) -> None:
    bot = await den.bot()
    poll = discord.Poll("Drink?", timedelta(hours=1)).add_answer(text="Tea", emoji="🍵")
    sent = await den.text(bot).send(poll=poll.add_answer(text="Water"))
    path = f"/channels/{den.channel_id}/polls/{sent.id}/answers/@me"
    for chosen in ("2", "1"):
        assert (await den.bob.put(path, {"answer_ids": [chosen]})).status == 204
    assert (
        await bot.told("raw_poll_vote_add", lambda vote: vote.answer_id == 1)
    ).user_id == den.bob.id
    assert (await bot.told("raw_poll_vote_remove")).answer_id == 2
    assert [user.id async for user in poll.answers[0].voters(limit=5)] == [den.bob.id]
    ended = (await sent.end_poll()).poll
    assert ended is not None
    assert (ended.is_finalized(), ended.total_votes) == (True, 1)
    result = await bot.told("message", lambda each: each.type is discord.MessageType.poll_result)
    assert "Drink?" in result.system_content


async def test_a_message_is_published_and_forwarded(den: Den) -> None:
    bot = await den.bot()
    channel, news = den.text(bot), await den.guild(bot).create_text_channel("news", news=True)
    follower = await news.follow(destination=channel)
    sent = await news.send("Hello")
    await sent.publish()
    copy = await bot.told("message", lambda each: each.flags.is_crossposted)
    assert (copy.content, copy.webhook_id, copy.channel) == ("Hello", follower.id, channel)
    (listed,) = await channel.webhooks()
    assert listed.source_channel is not None
    assert (listed.type, listed.source_channel.id) == (
        discord.WebhookType.channel_follower,
        news.id,
    )
    forward = await sent.forward(channel)
    assert [each.content for each in forward.message_snapshots] == ["Hello"]
    await sent.delete()
    await bot.told("message_edit", lambda _, after: after.flags.source_message_deleted)


async def test_a_sound_from_its_upload_to_its_deletion(den: Den) -> None:
    bot = await den.bot()
    guild = den.guild(bot)
    made = await guild.create_soundboard_sound(name="honk", sound=mp3(), volume=0.5, emoji="📯")
    assert await bot.told("soundboard_sound_create") == made
    assert await made.read() == mp3()
    assert (await made.edit(name="horn")).name == "horn"
    assert await guild.fetch_soundboard_sounds() == [await guild.fetch_soundboard_sound(made.id)]
    assert list(den.guild(await den.bot()).soundboard_sounds) == [made]
    first, *_ = await bot.fetch_soundboard_default_sounds()
    assert await first.read() == default_sound(first.id)
    await enter(den, bot, guild.voice_channels[0])
    await guild.voice_channels[0].send_sound(made)
    effect = await bot.told("voice_channel_effect")
    assert (effect.sound.id, effect.sound.volume, effect.emoji.name) == (made.id, 0.5, "📯")
    await made.delete()
    assert await bot.told("soundboard_sound_delete") == made

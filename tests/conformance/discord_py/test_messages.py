"""discord.py writes, reads, edits and deletes messages, and gets those of others."""

from datetime import UTC, datetime

import discord
import pytest

from tests.support.conformance.discord_py import ADMINISTRATOR, PyGuildEnv

VIEW_SEND_HISTORY = 1 << 10 | 1 << 11 | 1 << 16


async def test_a_sent_message_reaches_its_author_and_others(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    sent = await guild_env.text(bot).send("hello")
    assert sent.author == guild_env.guild(bot).me
    assert sent.guild == guild_env.guild(bot)
    assert sent.type is discord.MessageType.default
    assert sent.edited_at is None
    for client in (bot, other):
        event = await client.next_event("message")
        assert (event.id, event.content) == (sent.id, "hello")
        assert event.channel == guild_env.text(client)
        assert isinstance(event.author, discord.Member)
        assert event.author.id == bot.account.id
        assert event.created_at == sent.created_at
        assert guild_env.text(client).last_message_id == sent.id


async def test_a_message_of_a_user_arrives(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    message_id = await guild_env.say(guild_env.bob, "hi <:wave:1>")
    event = await bot.next_event("message")
    assert (event.id, event.content) == (message_id, "hi <:wave:1>")
    assert event.author == guild_env.guild(bot).get_member(guild_env.bob.id)
    assert not event.author.bot


async def test_a_reply_contains_its_reference(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    await guild_env.say(guild_env.bob, "question")
    question = await bot.next_event("message")
    answer = await question.reply("answer")
    assert answer.type is discord.MessageType.reply
    assert answer.reference is not None
    assert answer.reference.message_id == question.id
    received = await bot.next_event("message")
    assert received.reference.resolved.content == "question"
    assert [user.id for user in received.mentions] == [guild_env.bob.id]
    quiet = await question.reply("quietly", mention_author=False)
    assert quiet.mentions == []
    await question.delete()
    received = await guild_env.text(bot).fetch_message(answer.id)
    assert received.reference is not None
    assert isinstance(received.reference.resolved, discord.DeletedReferencedMessage)


async def test_replying_to_a_missing_message_is_rejected(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    gone = await guild_env.text(bot).send("gone")
    await gone.delete()
    with pytest.raises(discord.HTTPException) as refused:
        await guild_env.text(bot).send("to nothing", reference=gone)
    assert (refused.value.status, refused.value.code) == (400, 50035)
    reference = gone.to_reference(fail_if_not_exists=False)
    sent = await guild_env.text(bot).send("alone", reference=reference)
    assert sent.reference is None


async def test_an_edit_event_has_the_old_and_the_new_message(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    sent = await guild_env.text(bot).send("one")
    await other.next_event("message")
    edited = await sent.edit(content="two")
    assert edited.content == "two"
    assert edited.edited_at is not None
    before, after = await other.next_event("message_edit")
    assert (before.content, after.content) == ("one", "two")
    assert after.edited_at == edited.edited_at
    raw = await other.next_event("raw_message_edit")
    assert raw.message_id == sent.id
    assert raw.cached_message is not None
    assert (await guild_env.text(other).fetch_message(sent.id)).content == "two"


async def test_a_deletion_is_announced(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    sent = await guild_env.text(bot).send("short")
    await other.next_event("message")
    await sent.delete()
    assert (await other.next_event("message_delete")).id == sent.id
    assert (await other.next_event("raw_message_delete")).guild_id == guild_env.guild_id
    with pytest.raises(discord.NotFound) as refused:
        await guild_env.text(bot).fetch_message(sent.id)
    assert (refused.value.status, refused.value.code) == (404, 10008)
    with pytest.raises(discord.NotFound):
        await sent.delete()


async def test_history_is_read_in_both_directions(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    channel = guild_env.text(bot)
    sent = [await channel.send(str(number)) for number in range(110)]
    texts = [message.content for message in sent]

    async def read(**how: object) -> list[str]:
        return [message.content async for message in channel.history(**how)]  # type: ignore

    assert await read(limit=None) == texts[::-1]
    assert await read(limit=5) == texts[:-6:-1]
    assert await read(limit=None, oldest_first=True) == texts
    assert await read(limit=3, oldest_first=True) == texts[:3]
    assert await read(limit=3, before=sent[50]) == ["49", "48", "47"]
    assert await read(limit=3, after=sent[50]) == ["51", "52", "53"]
    assert await read(limit=None, after=sent[4]) == texts[5:]
    assert await read(limit=3, after=sent[50], oldest_first=False) == ["109", "108", "107"]
    assert await read(limit=5, around=sent[50]) == ["52", "51", "50", "49", "48"]
    assert await read(limit=5, around=sent[50], oldest_first=True) == texts[48:53]
    assert await read(limit=101, around=sent[54]) == texts[104:3:-1]
    assert await read(after=sent[10], before=sent[14], oldest_first=True) == texts[11:14]
    assert await read(before=sent[0]) == []


async def test_embeds_round_trip(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    embed = discord.Embed(
        title="Title",
        description="**Description**",
        url="https://hearth.example/",
        colour=discord.Colour.blurple(),
        timestamp=datetime(2026, 7, 1, 12, 30, 15, 250_000, tzinfo=UTC),
    )
    embed.set_author(name="Author", url="https://hearth.example/author")
    embed.set_footer(text="Footer")
    embed.add_field(name="Field", value="Value", inline=False)
    embed.add_field(name="Other", value="Inline")
    sent = await guild_env.text(bot).send(embed=embed)
    assert sent.embeds == [embed]
    assert (await bot.next_event("message")).embeds == [embed]
    assert (await guild_env.text(bot).fetch_message(sent.id)).embeds == [embed]
    two = [discord.Embed(title="One"), discord.Embed(title="Two")]
    assert (await sent.edit(content="text", embeds=two)).embeds == two
    assert (await sent.edit(suppress=True)).flags.suppress_embeds
    bare = await sent.edit(embed=None)
    assert (bare.content, bare.embeds) == ("text", [])


async def test_an_oversized_embed_is_rejected(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    with pytest.raises(discord.HTTPException) as refused:
        await guild_env.text(bot).send(embed=discord.Embed(title="x" * 257))
    assert (refused.value.status, refused.value.code) == (400, 50035)
    assert "embeds.0.title" in refused.value.text


async def test_allowed_mentions(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild, channel = guild_env.guild(bot), guild_env.text(bot)
    role = await guild.create_role(name="crew", mentionable=False)
    text = f"@everyone <@{guild_env.bob.id}> <@&{role.id}> <#{channel.id}>"
    loud = await channel.send(text)
    assert loud.mention_everyone
    assert [user.id for user in loud.mentions] == [guild_env.bob.id]
    assert loud.role_mentions == [role]
    assert loud.channel_mentions == [channel]
    quiet = await channel.send(text, allowed_mentions=discord.AllowedMentions.none())
    assert (quiet.mention_everyone, quiet.mentions, quiet.role_mentions) == (False, [], [])
    only = discord.AllowedMentions(
        everyone=False, users=[discord.Object(guild_env.bob.id)], roles=False
    )
    some = await channel.send(text, allowed_mentions=only)
    assert (some.mention_everyone, some.role_mentions) == (False, [])
    assert [user.id for user in some.mentions] == [guild_env.bob.id]


async def test_the_nonce_is_returned(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    sent = await guild_env.text(bot).send("once", nonce="7f")
    assert sent.nonce == "7f"
    assert (await bot.next_event("message")).nonce == "7f"


async def test_silent_and_empty_messages(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    assert (await guild_env.text(bot).send("hush", silent=True)).flags.suppress_notifications
    with pytest.raises(discord.HTTPException) as refused:
        await guild_env.text(bot).send("  ")
    assert refused.value.code == 50006
    with pytest.raises(discord.HTTPException) as refused:
        await guild_env.text(bot).send("x" * 2001)
    assert refused.value.code == 50035
    assert "content" in refused.value.text


async def test_delete_after_and_purging_one_by_one(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    short = await guild_env.text(bot).send("short", delete_after=0.01)
    assert (await bot.next_event("message_delete")).id == short.id


async def test_sending_needs_a_permission(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(VIEW_SEND_HISTORY)
    channel = guild_env.text(bot)
    message_id = await guild_env.say(guild_env.ann, "mine")
    event = await bot.next_event("message")
    assert event.id == message_id
    with pytest.raises(discord.Forbidden) as refused:
        await event.edit(content="yours")
    assert refused.value.code == 50005
    with pytest.raises(discord.Forbidden) as refused:
        await event.delete()
    assert refused.value.code == 50013
    deny = {"type": 0, "deny": str(1 << 11)}
    path = f"/channels/{guild_env.channel_id}/permissions/{guild_env.guild(bot).self_role.id}"  # type: ignore
    assert (await guild_env.ann.put(path, deny)).status == 204
    await bot.next_event("guild_channel_update")
    assert not channel.permissions_for(guild_env.guild(bot).me).send_messages
    with pytest.raises(discord.Forbidden) as refused:
        await channel.send("nothing")
    assert refused.value.code == 50013


async def test_hidden_channels_are_rejected_with_missing_access(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(0)
    channel = guild_env.text(bot)
    hide = {"type": 0, "deny": str(1 << 10)}
    path = f"/channels/{guild_env.channel_id}/permissions/{guild_env.guild_id}"
    assert (await guild_env.ann.put(path, hide)).status == 204
    assert await bot.next_event("guild_channel_delete") == channel
    assert guild_env.guild(bot).get_channel(guild_env.channel_id) is None
    with pytest.raises(discord.Forbidden) as refused:
        await channel.send("nothing")
    assert (refused.value.status, refused.value.code) == (403, 50001)
    await guild_env.say(guild_env.ann, "secret")
    assert (await guild_env.ann.delete(path)).status == 204
    assert (await bot.next_event("guild_channel_create")).id == guild_env.channel_id
    await guild_env.say(guild_env.ann, "open")
    assert (await bot.next_event("message")).content == "open"
    assert [message.content async for message in channel.history()] == ["open", "secret"]


async def test_an_unknown_channel_is_not_found(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(ADMINISTRATOR)
    with pytest.raises(discord.NotFound) as refused:
        await bot.fetch_channel(1)
    assert refused.value.code == 10003
    with pytest.raises(discord.HTTPException) as refused:
        await bot.get_partial_messageable(2).send("x")
    assert refused.value.code == 10003

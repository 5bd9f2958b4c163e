"""discord.py writes and reads direct messages with its default intents."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import animation, data_uri, decode_image, still


async def test_a_bot_sends_a_direct_message_and_reads_the_answer(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(intents=discord.Intents.default())
    user = await bot.fetch_user(guild_env.ann.id)
    sent = await user.send("hello")
    assert isinstance(sent.channel, discord.DMChannel)
    assert sent.guild is None
    assert sent.channel.recipient == user
    event = await bot.next_event("message")
    assert (event.id, event.content) == (sent.id, "hello")
    path = f"/channels/{sent.channel.id}"
    listed = await guild_env.ann.get("/users/@me/channels")
    assert str(sent.channel.id) in {one["id"] for one in listed.body}
    response = await guild_env.ann.post(f"{path}/messages", {"content": "hi back"})
    assert response.status == 200, response.body
    event = await bot.next_event("message")
    # Without the intent for content, a bot can still read messages to itself.
    assert (event.content, event.author.id) == ("hi back", guild_env.ann.id)
    assert isinstance(event.channel, discord.DMChannel)
    assert (await guild_env.ann.post(f"{path}/typing")).status == 204
    # Without the intent for members, the user cache is empty, so only the raw event comes.
    raw = await bot.next_event("raw_typing")
    assert (raw.channel_id, raw.user_id, raw.guild_id) == (sent.channel.id, guild_env.ann.id, None)
    reply = await event.reply("quite")
    assert reply.reference is not None
    assert reply.reference.guild_id is None
    await sent.edit(content="hello again")
    assert (await bot.next_event("message_edit"))[1].content == "hello again"
    async with sent.channel.typing():
        pass
    history = [message.content async for message in sent.channel.history()]
    assert history == ["quite", "hi back", "hello again"]
    await sent.delete()
    assert (await bot.next_event("message_delete")).id == sent.id
    with pytest.raises(discord.Forbidden) as caught:
        await event.delete()
    assert caught.value.code == 50003
    response = await guild_env.ann.patch(f"{path}/messages/{event.id}", {"content": "edited"})
    assert response.status == 200
    assert (await bot.next_event("message_edit"))[1].content == "edited"
    fetched = await bot.fetch_channel(sent.channel.id)
    assert isinstance(fetched, discord.DMChannel)


async def test_reactions_and_pins_in_a_dm(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(intents=discord.Intents.default())
    user = await bot.fetch_user(guild_env.ann.id)
    sent = await user.send("hello")
    await sent.add_reaction("👍")
    received, who = await bot.next_event("reaction_add")
    assert (received.message.id, who.id) == (sent.id, bot.account.id)
    await sent.pin()
    assert [message.id async for message in sent.channel.pins()] == [sent.id]
    channel, _ = await bot.next_event("private_channel_pins_update")
    assert channel.id == sent.channel.id
    await sent.unpin()
    await sent.remove_reaction("👍", discord.Object(bot.account.id))
    await bot.next_event("reaction_remove")


async def test_bots_cannot_message_strangers_and_other_bots(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    stranger = guild_env.create_user("stranger")
    user = await bot.fetch_user(stranger.id)
    with pytest.raises(discord.Forbidden) as caught:
        await user.send("hello")
    assert caught.value.code == 50007
    with pytest.raises(discord.Forbidden) as caught:
        await (await bot.fetch_user(other.account.id)).send("hello")
    assert caught.value.code == 50007


async def test_bots_cannot_be_in_groups(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    response = await guild_env.ann.post(
        "/users/@me/channels", {"recipients": [str(guild_env.bob.id), str(bot.account.id)]}
    )
    assert (response.status, response.code) == (400, 50033)
    cat = guild_env.create_user("cat")
    guild_env.server.join(guild_env.guild_id, cat.name)
    created = await guild_env.ann.post(
        "/users/@me/channels", {"recipients": [str(guild_env.bob.id), str(cat.id)]}
    )
    assert created.status == 200, created.body
    with pytest.raises(discord.NotFound):
        await bot.fetch_channel(int(created.body["id"]))
    response = await guild_env.ann.put(
        f"/channels/{created.body['id']}/recipients/{bot.account.id}", {}
    )
    assert (response.status, response.code) == (400, 50033)


async def test_the_icon_of_a_group_has_a_url(guild_env: PyGuildEnv) -> None:
    """Bots cannot be in groups, so discord.py reads the data that a user got."""
    bot = await guild_env.bot()
    cat = guild_env.create_user("cat")
    guild_env.server.join(guild_env.guild_id, cat.name)
    created = await guild_env.ann.post(
        "/users/@me/channels", {"recipients": [str(guild_env.bob.id), str(cat.id)]}
    )
    path = f"/channels/{created.body['id']}"
    for image, side in ((still(), 40), (animation(), 24)):
        response = await guild_env.ann.patch(path, {"icon": data_uri(image)})
        assert response.status == 200, response.body
        assert bot.user is not None
        state = bot._connection  # pyright: ignore[reportPrivateUsage]
        group = discord.GroupChannel(me=bot.user, state=state, data=response.body)
        assert group.icon is not None
        assert group.icon.key == response.body["icon"]
        assert max(decode_image(await group.icon.read()).size) == side

"""An unmodified hikari logs in, sends messages, reacts, and continues after a disconnect."""

import hikari
import pytest

from tests.support.conformance.hikari import Bot, HikariGuildEnv
from tests.support.link.tcp import TcpProxy
from tests.support.samples.images import still


async def test_login_fills_the_cache(guild_env: HikariGuildEnv) -> None:
    bot = await guild_env.bot()
    me = bot.bot.get_me()
    assert me is not None
    assert (me.id, me.username, me.is_bot) == (guild_env.bots[0].account.id, bot.account.name, True)
    guild = bot.bot.cache.get_guild(guild_env.guild)
    assert guild is not None
    assert (guild.name, guild.owner_id) == ("Den", guild_env.ann.id)
    assert {*guild.get_members()} == {guild_env.ann.id, guild_env.bob.id, me.id}
    assert {item.name for item in guild.get_channels().values()} >= {"general", "General"}
    assert {item.name for item in guild.get_roles().values()} == {"@everyone", bot.account.name}
    application = await bot.bot.rest.fetch_application()
    assert application.owner.id == guild_env.ann.id


async def test_messages_are_sent_edited_and_deleted(guild_env: HikariGuildEnv) -> None:
    bot = await guild_env.bot()
    requested = await guild_env.say(guild_env.bob, "echo this")
    received = await bot.next_event(hikari.GuildMessageCreateEvent)
    assert (received.message_id, received.content, received.author_id) == (
        requested,
        "echo this",
        guild_env.bob.id,
    )
    reply = await received.message.respond("an echo", reply=True, mentions_reply=True)
    assert reply.referenced_message is not None
    assert (reply.content, reply.referenced_message.id) == ("an echo", requested)
    assert reply.user_mentions_ids == [guild_env.bob.id]
    await bot.next_event(hikari.GuildMessageCreateEvent, lambda event: event.message_id == reply.id)
    edited = await reply.edit("edited", embed=hikari.Embed(title="An embed", color=255))
    assert (edited.content, edited.embeds[0].title) == ("edited", "An embed")
    assert edited.edited_timestamp is not None
    changed = await bot.next_event(hikari.GuildMessageUpdateEvent)
    assert changed.old_message is not None
    assert (changed.old_message.content, changed.content) == ("an echo", "edited")
    rest = bot.bot.rest
    history = [message.content async for message in rest.fetch_messages(guild_env.channel)]
    assert history == ["edited", "echo this"]
    await edited.delete()
    gone = await bot.next_event(hikari.GuildMessageDeleteEvent)
    assert gone.message_id == reply.id
    with pytest.raises(hikari.NotFoundError) as caught:
        await rest.fetch_message(guild_env.channel, reply.id)
    assert caught.value.code == 10008


async def test_reactions(guild_env: HikariGuildEnv) -> None:
    bot = await guild_env.bot()
    rest = bot.bot.rest
    requested = await guild_env.say(guild_env.bob, "react")
    await rest.add_reaction(guild_env.channel, requested, "👍")
    added = await bot.next_event(hikari.GuildReactionAddEvent)
    assert (added.message_id, added.user_id) == (requested, bot.account.id)
    assert added.is_for_emoji("👍")
    message = await rest.fetch_message(guild_env.channel, requested)
    assert [
        (str(reaction.emoji), reaction.count, reaction.is_me) for reaction in message.reactions
    ] == [("👍", 1, True)]
    users = [
        item.id async for item in rest.fetch_reactions_for_emoji(guild_env.channel, requested, "👍")
    ]
    assert users == [bot.account.id]
    await rest.delete_my_reaction(guild_env.channel, requested, "👍")
    assert (await bot.next_event(hikari.GuildReactionDeleteEvent)).user_id == bot.account.id


async def test_images_come_from_the_configured_address(
    guild_env: HikariGuildEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    """hikari has no option for this address, so the test changes its constant."""
    monkeypatch.setattr(hikari.urls, "CDN_URL", f"{guild_env.url}/cdn")
    bot = await guild_env.bot()
    image = still("png")
    emoji = await bot.bot.rest.create_emoji(
        guild_env.guild, "wave", hikari.Bytes(image, "wave.png")
    )
    assert await emoji.read() == image


async def heard(bot: Bot, most: int) -> list[int]:
    """Return all messages that a bot got, once it has the message `most`."""
    await bot.next_event(hikari.GuildMessageCreateEvent, lambda event: event.content == str(most))
    events = [item for item in bot.seen if isinstance(item, hikari.GuildMessageCreateEvent)]
    return [int(event.content or -1) for event in events]


async def test_a_lost_connection_is_resumed(
    proxied_guild: HikariGuildEnv, tcp_proxy: TcpProxy
) -> None:
    bot = await proxied_guild.bot()
    for number in range(5):
        await proxied_guild.say(proxied_guild.bob, str(number))
    tcp_proxy.cut()
    for number in range(5, 10):
        await proxied_guild.say(proxied_guild.bob, str(number))
    tcp_proxy.reconnect()
    await bot.next_event(hikari.ShardResumedEvent)
    for number in range(10, 15):
        await proxied_guild.say(proxied_guild.bob, str(number))
    assert await heard(bot, 14) == [*range(15)]
    assert bot.count(hikari.ShardReadyEvent) == 1
    assert bot.count(hikari.GuildAvailableEvent) == 1
    await bot.bot.rest.create_message(proxied_guild.channel, "goes on")
    event = await bot.next_event(hikari.GuildMessageCreateEvent, lambda e: e.content == "goes on")
    assert event.author_id == bot.account.id

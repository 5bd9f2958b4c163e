"""discord.py logs in and fills its caches: guild, channels, roles, members, application."""

import discord
import pytest

from tests.support.conformance.discord_py import ADMINISTRATOR, PyGuildEnv


async def test_login_fills_the_caches(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    assert bot.user is not None
    assert (bot.user.id, bot.user.name, bot.user.bot) == (bot.account.id, bot.account.name, True)
    assert bot.application_id == bot.account.id
    assert [guild.id for guild in bot.guilds] == [guild_env.guild_id]
    guild = guild_env.guild(bot)
    assert (guild.name, guild.unavailable, guild.large) == ("Den", False, False)
    assert guild.owner_id == guild_env.ann.id
    assert guild.owner is not None
    assert guild.member_count == 3
    assert {member.id for member in guild.members} == {
        guild_env.ann.id,
        guild_env.bob.id,
        bot.account.id,
    }
    assert guild.chunked
    assert [channel.name for channel in guild.text_channels] == ["general"]
    assert [channel.name for channel in guild.voice_channels] == ["General"]
    assert [channel.name for channel in guild.categories] == ["Text Channels", "Voice Channels"]
    assert guild_env.text(bot).category == guild.categories[0]
    assert guild.system_channel == guild_env.text(bot)
    assert guild.default_role.id == guild.id
    own = guild.self_role
    assert own is not None
    assert own.is_bot_managed()
    assert guild.me.roles == [guild.default_role, own]
    assert guild.me.guild_permissions.administrator
    assert guild.me.joined_at is not None
    assert guild.me.top_role == own


async def test_login_with_an_activity_and_without_a_status(guild_env: PyGuildEnv) -> None:
    # discord.py sends the status null, and the activity as `game`.
    watcher = await guild_env.bot()
    bot = await guild_env.bot(activity=discord.Game("chess"))
    _, shown = await watcher.next_event(
        "presence_update", lambda _, after: after.id == bot.account.id
    )
    names = [activity.name for activity in shown.activities]
    assert (shown.status, names) == (discord.Status.online, ["chess"])


async def test_events_of_the_login_come_in_order(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    names = bot.names()
    assert [name for name in names if name in ("connect", "ready", "guild_available")] == [
        "connect",
        "guild_available",
        "ready",
    ]
    assert "guild_join" not in names


async def test_only_visible_channels_are_in_the_cache(guild_env: PyGuildEnv) -> None:
    hide = {"type": 0, "deny": str(1 << 10)}
    response = await guild_env.ann.put(
        f"/channels/{guild_env.channel_id}/permissions/{guild_env.guild_id}", hide
    )
    assert response.status == 204
    bot = await guild_env.bot(permissions=0)
    assert guild_env.guild(bot).get_channel(guild_env.channel_id) is None
    assert [channel.name for channel in guild_env.guild(bot).voice_channels] == ["General"]


async def test_fetched_objects_equal_cached_ones(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = await bot.fetch_guild(guild_env.guild_id)
    assert (guild.name, guild.approximate_member_count) == ("Den", 3)
    assert [guild.id async for guild in bot.fetch_guilds()] == [guild_env.guild_id]
    assert await bot.fetch_channel(guild_env.channel_id) == guild_env.text(bot)
    assert await guild_env.guild(bot).fetch_channels() == list(guild_env.guild(bot).channels)
    assert await guild_env.guild(bot).fetch_roles() == list(guild_env.guild(bot).roles)
    member = await guild_env.guild(bot).fetch_member(guild_env.bob.id)
    assert member == guild_env.guild(bot).get_member(guild_env.bob.id)
    assert member.name == guild_env.bob.name
    assert (await bot.fetch_user(guild_env.ann.id)).name == guild_env.ann.name
    application = await bot.application_info()
    assert application.id == bot.account.id
    assert application.owner.id == guild_env.ann.id


async def test_joining_a_guild_triggers_the_join_event(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild_id, channel_id = guild_env.server.guild("Second", guild_env.ann.name)
    guild_env.server.admin_call(
        "join_bot", {"user": bot.account.name, "permissions": ADMINISTRATOR}, guild_id=guild_id
    )
    joined = await bot.next_event("guild_join")
    assert joined.id == guild_id
    assert joined.get_channel(channel_id) is not None
    assert joined.me.guild_permissions.administrator


async def test_a_wrong_token_raises_login_failure(guild_env: PyGuildEnv) -> None:
    bot = guild_env.client(guild_env.account())
    with pytest.raises(discord.LoginFailure):
        await bot.start(f"{bot.account.token[:-4]}xxxx")


async def test_a_bot_can_use_every_privileged_intent(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    flags = (await bot.application_info()).flags
    assert flags.gateway_presence_limited
    assert flags.gateway_guild_members_limited
    assert flags.gateway_message_content_limited


async def test_a_sharded_client_gets_its_guild_on_the_right_shard(guild_env: PyGuildEnv) -> None:
    shard = (guild_env.guild_id >> 22) % 2
    there = await guild_env.bot(shard_id=shard, shard_count=2)
    assert [guild.id for guild in there.guilds] == [guild_env.guild_id]
    assert guild_env.guild(there).shard_id == shard
    elsewhere = await guild_env.bot(shard_id=1 - shard, shard_count=2)
    assert list(elsewhere.guilds) == []

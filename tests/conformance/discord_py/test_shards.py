"""discord.py with several shards, and the members that it requests."""

import discord

from tests.support.conformance.discord_py import ADMINISTRATOR, Bot, PyGuildEnv


class Sharded(Bot, discord.AutoShardedClient):
    """An AutoShardedClient that records all events."""


async def test_an_auto_sharded_client_has_guilds_on_both_shards(guild_env: PyGuildEnv) -> None:
    account = guild_env.account()
    guilds = {guild_env.guild_id: guild_env.channel_id}
    while len({(guild_id >> 22) % 2 for guild_id in guilds}) < 2:
        guild_id, channel_id = guild_env.server.guild("Other", guild_env.ann.name)
        guilds[guild_id] = channel_id
        guild_env.server.admin_call(
            "join_bot",
            {"user": account.name, "permissions": ADMINISTRATOR},
            guild_id=guild_id,
        )
    bot = Sharded(account, discord.Intents.all(), shard_count=2)
    guild_env.bots.append(bot)
    bot.run_on()
    await bot.next_event("ready")
    assert sorted(bot.shards) == [0, 1]
    assert {guild.id for guild in bot.guilds} == set(guilds)
    for guild in bot.guilds:
        assert guild.shard_id == (guild.id >> 22) % 2
    for guild_id, channel_id in guilds.items():
        path = f"/channels/{channel_id}/messages"
        assert (await guild_env.ann.post(path, {"content": str(guild_id)})).status == 200
        message = await bot.next_event("message")
        assert (message.content, message.guild.id) == (str(guild_id), guild_id)
    dm = await guild_env.ann.post("/users/@me/channels", {"recipients": [str(account.id)]})
    response = await guild_env.ann.post(f"/channels/{dm.body['id']}/messages", {"content": "alone"})
    assert response.status == 200, response.body
    assert (await bot.next_event("message")).content == "alone"
    # The event came once, although the bot has two shards.
    assert sum(name == "message" for name in bot.names()) == len(guilds) + 1


async def test_a_client_without_a_number_of_shards_uses_one(guild_env: PyGuildEnv) -> None:
    bot = Sharded(guild_env.account(), discord.Intents.all())
    guild_env.bots.append(bot)
    bot.run_on()
    await bot.next_event("ready")
    assert list(bot.shards) == [0]
    assert bot.shards[0].shard_count == 1


async def test_members_are_found_by_name_and_id(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(chunk_guilds_at_startup=False)
    guild = guild_env.guild(bot)
    found = await guild.query_members(guild_env.bob.name[:3], limit=100, cache=False)
    assert guild_env.bob.id in {member.id for member in found}
    found = await guild.query_members(user_ids=[guild_env.ann.id, 77], presences=True)
    assert [member.id for member in found] == [guild_env.ann.id]

"""discord.py reads members in chunks and by query, and changes, times out and removes them."""

from datetime import timedelta

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv


def member(guild_env: PyGuildEnv, bot: discord.Client, user_id: int) -> discord.Member:
    """Return a member from a bot's cache."""
    guild = bot.get_guild(guild_env.guild_id)
    assert guild is not None
    found = guild.get_member(user_id)
    assert found is not None
    return found


async def test_a_member_can_be_timed_out(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    bob = member(guild_env, bot, guild_env.bob.id)
    await bob.timeout(timedelta(minutes=10), reason="Calm down")
    _, after = await other.next_event("member_update")
    assert after.is_timed_out()
    assert after.timed_out_until is not None
    entry = await other.next_event("audit_log_entry_create")
    assert (entry.action, entry.reason) == (discord.AuditLogAction.member_update, "Calm down")
    assert entry.user_id == bot.account.id
    assert entry.target.id == guild_env.bob.id
    assert not guild_env.text(other).permissions_for(after).send_messages
    response = await guild_env.bob.post(
        f"/channels/{guild_env.channel_id}/messages", {"content": "x"}
    )
    assert (response.status, response.code) == (403, 50013)
    await bob.timeout(None)
    _, after = await other.next_event("member_update")
    assert not after.is_timed_out()
    await guild_env.say(guild_env.bob, "calm")


async def test_the_owner_cannot_be_timed_out(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    with pytest.raises(discord.HTTPException):
        await member(guild_env, bot, guild_env.ann.id).timeout(timedelta(minutes=1))
    with pytest.raises(discord.HTTPException) as refused:
        await member(guild_env, bot, guild_env.bob.id).timeout(timedelta(days=29))
    assert refused.value.code == 50035


async def test_a_nickname_can_be_changed(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    edited = await member(guild_env, bot, guild_env.bob.id).edit(nick="Bobby")
    assert edited is not None
    assert edited.nick == "Bobby"
    before, after = await other.next_event("member_update")
    assert (before.nick, after.nick, after.display_name) == (None, "Bobby", "Bobby")
    await member(guild_env, bot, guild_env.bob.id).edit(nick=None)
    _, after = await other.next_event("member_update")
    assert after.nick is None
    with pytest.raises(discord.Forbidden) as refused:
        await member(guild_env, bot, guild_env.ann.id).edit(nick="Annie")
    assert refused.value.code == 50013


async def test_a_member_can_be_kicked(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    await member(guild_env, bot, guild_env.bob.id).kick(reason="Rude — twice")
    assert (await other.next_event("member_remove")).id == guild_env.bob.id
    assert (await other.next_event("raw_member_remove")).guild_id == guild_env.guild_id
    assert guild_env.guild(other).get_member(guild_env.bob.id) is None
    assert guild_env.guild(other).member_count == 3
    entry = await other.next_event("audit_log_entry_create")
    assert (entry.action, entry.reason) == (discord.AuditLogAction.kick, "Rude — twice")
    with pytest.raises(discord.NotFound) as unknown:
        await guild_env.guild(bot).fetch_member(guild_env.bob.id)
    assert unknown.value.code == 10007
    guild_env.server.join(guild_env.guild_id, guild_env.bob.name)
    assert (await other.next_event("member_join")).id == guild_env.bob.id


async def test_a_kicked_bot_leaves_its_guild(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot(1 << 10)
    await member(guild_env, bot, other.account.id).kick()
    assert (await other.next_event("guild_remove")).id == guild_env.guild_id
    assert list(other.guilds) == []
    await guild_env.say(guild_env.ann, "private")
    await bot.next_event("message")
    assert "message" not in other.names()


async def test_members_are_loaded_at_the_start(guild_env: PyGuildEnv) -> None:
    for _ in range(3):
        guild_env.server.join(guild_env.guild_id, guild_env.create_user("p").name)
    intents = discord.Intents.all()
    intents.presences = False
    bot = await guild_env.bot(intents=intents)
    guild = guild_env.guild(bot)
    assert guild.chunked
    assert len(guild.members) == guild.member_count == 6


async def test_members_are_loaded_on_request(guild_env: PyGuildEnv) -> None:
    intents = discord.Intents.all()
    intents.presences = False
    bot = await guild_env.bot(intents=intents, chunk_guilds_at_startup=False)
    guild = guild_env.guild(bot)
    assert [member.id for member in guild.members] == [bot.account.id]
    assert not guild.chunked
    chunked = await guild.chunk()
    assert {item.id for item in chunked} == {guild_env.ann.id, guild_env.bob.id, bot.account.id}
    assert guild.chunked


async def test_members_can_be_searched(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(intents=discord.Intents.all(), chunk_guilds_at_startup=False)
    other = await guild_env.bot(status=discord.Status.idle)
    guild = guild_env.guild(bot)
    found = await guild.query_members(user_ids=[guild_env.bob.id, guild_env.ann.id, 1])
    assert {item.id for item in found} == {guild_env.bob.id, guild_env.ann.id}
    found = await guild.query_members(guild_env.bob.name[:3].upper(), limit=5)
    assert guild_env.bob.id in {item.id for item in found}
    assert await guild.query_members("nobody-is-called-so") == []
    found = await guild.query_members(user_ids=[other.account.id, guild_env.bob.id], presences=True)
    status = {item.id: item.status for item in found}
    assert status == {
        other.account.id: discord.Status.idle,
        guild_env.bob.id: discord.Status.offline,
    }


async def test_presences_of_other_bots_arrive(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    game = discord.Game("chess")
    await other.change_presence(status=discord.Status.dnd, activity=game)
    _, after = await bot.next_event(
        "presence_update", lambda _, m: m.id == other.account.id and m.activity is not None
    )
    assert (after.status, after.activity) == (discord.Status.dnd, game)
    assert guild_env.guild(bot).get_member(other.account.id).raw_status == "dnd"  # type: ignore
    await other.change_presence(status=discord.Status.invisible)
    _, after = await bot.next_event(
        "presence_update", lambda _, m: m.id == other.account.id and m.activity is None
    )
    assert after.status is discord.Status.offline
    assert all(args[1].id != bot.account.id for name, args in bot.seen if name == "presence_update")


async def test_the_presence_of_the_login_is_visible(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    other = await guild_env.bot(status=discord.Status.idle, activity=discord.CustomActivity("Here"))
    _, after = await bot.next_event("presence_update", lambda _, m: m.id == other.account.id)
    assert after.status is discord.Status.idle
    assert str(after.activity) == "Here"
    late = await guild_env.bot()
    seen = member(guild_env, late, other.account.id)
    assert (seen.status, str(seen.activity)) == (discord.Status.idle, "Here")

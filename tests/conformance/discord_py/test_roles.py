"""discord.py creates, gives, removes, changes and deletes roles."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv

MANAGE_ROLES = 1 << 28


async def test_a_role_is_created_changed_and_deleted(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    permissions = discord.Permissions(kick_members=True)
    created = await guild_env.guild(bot).create_role(
        name="crew", permissions=permissions, colour=0x3366FF, hoist=True, mentionable=True
    )
    assert (created.name, created.colour.value, created.hoist, created.mentionable) == (
        "crew",
        0x3366FF,
        True,
        True,
    )
    assert created.permissions == permissions
    event = await other.next_event("guild_role_create")
    assert (event.id, event.permissions) == (created.id, permissions)
    edited = await created.edit(name="team", permissions=discord.Permissions.none(), colour=0)
    assert edited is not None
    assert (edited.name, edited.permissions.value, edited.colour.value) == ("team", 0, 0)
    assert edited.hoist
    before, after = await other.next_event("guild_role_update")
    assert (before.name, after.name) == ("crew", "team")
    assert await guild_env.guild(bot).fetch_role(created.id) == edited
    await created.delete()
    assert (await other.next_event("guild_role_delete")).id == created.id
    assert guild_env.guild(other).get_role(created.id) is None
    with pytest.raises(discord.NotFound) as refused:
        await created.edit(name="late")
    assert refused.value.code == 10011


async def test_a_role_is_given_and_removed(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    role = await guild_env.guild(bot).create_role(name="crew")
    bob = guild_env.guild(bot).get_member(guild_env.bob.id)
    assert bob is not None
    await bob.add_roles(role)
    before, after = await other.next_event("member_update")
    assert [len(before.roles), len(after.roles)] == [1, 2]
    assert after.get_role(role.id) is not None
    await bob.remove_roles(role)
    _, after = await other.next_event("member_update")
    assert after.get_role(role.id) is None
    await bob.edit(roles=[role])
    _, after = await other.next_event("member_update")
    assert after.get_role(role.id) is not None
    await bob.add_roles(role, atomic=False)
    await role.delete()
    _, after = await other.next_event("member_update")
    assert len(after.roles) == 1


async def test_bots_get_their_own_role_changes_without_an_intent(guild_env: PyGuildEnv) -> None:
    """See "Guild Member Update" in the topic "Gateway events"."""
    intents = discord.Intents.all()
    intents.members = intents.presences = False
    bot = await guild_env.bot(1 << 10, intents=intents)
    other = await guild_env.bot()
    role = await guild_env.guild(other).create_role(
        name="crew", permissions=discord.Permissions(ban_members=True)
    )
    await bot.next_event("guild_role_create")
    me = guild_env.guild(other).get_member(bot.account.id)
    bob = guild_env.guild(other).get_member(guild_env.bob.id)
    assert me is not None
    assert bob is not None
    await bob.add_roles(role)
    await me.add_roles(role)
    _, after = await bot.next_event("member_update")
    assert after == guild_env.guild(bot).me
    assert guild_env.guild(bot).me.guild_permissions.ban_members
    assert bot.names().count("member_update") == 1


async def test_the_role_hierarchy_is_respected(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(MANAGE_ROLES)
    guild = guild_env.guild(bot)
    with pytest.raises(discord.Forbidden) as refused:
        await guild.me.top_role.edit(name="mine")
    assert refused.value.code == 50013
    with pytest.raises(discord.Forbidden) as refused:
        await guild.create_role(permissions=discord.Permissions(administrator=True))
    assert refused.value.code == 50013
    with pytest.raises(discord.HTTPException) as invalid:
        await guild.me.top_role.delete()
    assert invalid.value.code == 50028
    with pytest.raises(discord.NotFound) as unknown:
        await guild.me.add_roles(discord.Object(1))
    assert unknown.value.code == 10011


async def test_the_everyone_role_can_be_edited(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    everyone = guild_env.guild(bot).default_role
    permissions = everyone.permissions
    permissions.update(send_messages=False)
    await everyone.edit(permissions=permissions)
    await bot.next_event("guild_role_update")
    assert not everyone.permissions.send_messages
    response = await guild_env.bob.post(
        f"/channels/{guild_env.channel_id}/messages", {"content": "x"}
    )
    assert (response.status, response.code) == (403, 50013)

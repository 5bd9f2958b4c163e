"""discord.py registers commands, reads them back, and hears of their permissions."""

import discord
from discord import app_commands

from tests.conformance.facts import object_errors
from tests.support.conformance.discord_py import PyGuildEnv

CHANGED = "GUILD_APPLICATION_COMMAND_INDEX_UPDATE"


@app_commands.command(description="Roll a die")
@app_commands.default_permissions(kick_members=True)
async def roll(interaction: discord.Interaction, sides: app_commands.Range[int, 2, 100]) -> None:
    await interaction.response.send_message(sides)


async def test_commands_are_synchronised_changed_and_limited(guild_env: PyGuildEnv) -> None:
    await guild_env.bob.connect()
    bot = await guild_env.bot()
    assert await guild_env.bob.event(CHANGED) == {"guild_id": str(guild_env.guild_id)}
    tree, guild = app_commands.CommandTree(bot), guild_env.guild(bot)
    for place in (None, guild):
        tree.add_command(roll, guild=place)
        (created,) = await tree.sync(guild=place)
        await guild_env.bob.event(CHANGED)
        assert created.default_member_permissions == discord.Permissions(kick_members=True)
        (listed,) = await tree.fetch_commands(guild=place)
        assert listed.to_dict() == created.to_dict()
        await created.edit(description="Throw a die")
        assert (await tree.fetch_command(created.id, guild=place)).description == "Throw a die"

        path = f"/applications/{created.application_id}/guilds/{guild.id}/commands/{created.id}"
        nowhere = {"id": str(guild.id - 1), "type": 3, "permission": False}
        await guild_env.ann.put(f"{path}/permissions", {"permissions": [nowhere]})
        event = await bot.next_event("raw_app_command_permissions_update")
        assert isinstance(event.permissions[0].target, app_commands.AllChannels)
        assert not (await created.fetch_permissions(guild)).permissions[0].permission
        (entry,) = [item async for item in guild.audit_logs(limit=1)]
        assert entry.target == created
        assert not entry.after.app_command_permissions[0].permission
        await created.delete()
        assert await tree.fetch_commands(guild=place) == []


async def test_the_event_of_permissions_has_discords_form(guild_env: PyGuildEnv) -> None:
    bot = guild_env.account()
    await bot.connect(intents=0)
    path = f"/applications/{bot.id}/guilds/{guild_env.guild_id}/commands"
    nobody = {"permissions": [{"id": guild_env.guild_id, "type": 1, "permission": False}]}
    await guild_env.ann.put(f"{path}/{bot.id}/permissions", nobody)
    event = await bot.event("APPLICATION_COMMAND_PERMISSIONS_UPDATE")
    assert object_errors("CommandPermissionsResponse", event, "") == []
    assert (await guild_env.ann.put(f"{path}/permissions", [])).status == 405
    await guild_env.bob.connect()
    await guild_env.ann.delete(f"/guilds/{guild_env.guild_id}/members/{bot.id}")
    await guild_env.bob.event(CHANGED)

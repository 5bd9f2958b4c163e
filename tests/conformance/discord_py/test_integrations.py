"""discord.py hears of a bot that a user adds with the library's link, and removes it."""

from urllib.parse import urlsplit

import discord

from tests.support.conformance.discord_py import PyGuildEnv


async def test_an_integration_is_added_listed_and_deleted(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    wish = {"username": f"added{guild_env.guild_id}", "owner": guild_env.ann.name}
    id = int(guild_env.server.admin_call("create_bot", wish)["application_id"])
    link = discord.utils.oauth_url(id, permissions=discord.Permissions(kick_members=True))
    yes = {"authorize": True, "guild_id": guild_env.guild_id}
    assert (
        await guild_env.ann.post(f"/oauth2/authorize?{urlsplit(link).query}", yes)
    ).status == 200
    role = await bot.next_event("guild_role_create")
    assert (role.is_bot_managed(), role.permissions.kick_members) == (True, True)
    event = await bot.next_event("integration_create")
    assert (event.application.id, event.user.id) == (id, guild_env.ann.id)
    await bot.next_event("guild_integrations_update")

    listed = {item.id: item for item in await guild_env.guild(bot).integrations()}
    assert {*listed} == {bot.application_id, id}
    await listed[id].delete(reason="unused")
    assert (await bot.next_event("raw_integration_delete")).application_id == id
    action = discord.AuditLogAction.integration_delete
    (entry,) = [item async for item in guild_env.guild(bot).audit_logs(action=action)]
    assert (entry.reason, entry.before.name) == ("unused", wish["username"])

"""discord.py hears of a bot that a person adds with the library's link, and removes it."""

from urllib.parse import urlsplit

import discord

from tests.conformance.discord_py.conftest import Den


async def test_an_integration_is_added_listed_and_deleted(den: Den) -> None:
    bot = await den.bot()
    wish = {"username": f"added{den.guild_id}", "owner": den.ann.name}
    id = int(den.server.operate("create_bot", wish)["application_id"])
    link = discord.utils.oauth_url(id, permissions=discord.Permissions(kick_members=True))
    yes = {"authorize": True, "guild_id": den.guild_id}
    assert (await den.ann.post(f"/oauth2/authorize?{urlsplit(link).query}", yes)).status == 200
    role = await bot.told("guild_role_create")
    assert (role.is_bot_managed(), role.permissions.kick_members) == (True, True)
    told = await bot.told("integration_create")
    assert (told.application.id, told.user.id) == (id, den.ann.id)
    await bot.told("guild_integrations_update")

    listed = {each.id: each for each in await den.guild(bot).integrations()}
    assert {*listed} == {bot.application_id, id}
    await listed[id].delete(reason="unused")
    assert (await bot.told("raw_integration_delete")).application_id == id
    action = discord.AuditLogAction.integration_delete
    (entry,) = [each async for each in den.guild(bot).audit_logs(action=action)]
    assert (entry.reason, entry.before.name) == ("unused", wish["username"])

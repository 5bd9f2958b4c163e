"""discord.py calls every CORE operation for which it has a method."""

import inspect
import json
import re

import discord
import pytest

from hearth.actions.all import MODULES
from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, UNSUPPORTED
from hearth.net.rest.router import Router
from tests.conformance.call_recorder import FILE
from tests.conformance.facts import FACTS
from tests.support.conformance.discord_py import PyGuildEnv

assert MODULES

ROUTES = Router([*OPERATIONS.values(), *UNSUPPORTED.values()])
CORE = {name for name, facts in FACTS["operations"].items() if facts["class"] == "CORE"}

WAITING: dict[str, str] = {}
"""Methods of discord.py that cannot succeed yet, and the reasons."""


def test_every_core_operation_with_a_method_is_driven() -> None:
    methods: set[str] = set()
    for method, path in re.findall(
        r"Route\(\s*'([A-Z]+)',\s*f?'([^']+)'", inspect.getsource(discord.http)
    ):
        try:
            methods.add(ROUTES.find(method, re.sub(r"{\w+}", "1", path))[0].name)
        except ApiError:
            continue
    driven = {*json.loads(FILE.read_text())["discord.py"]}
    assert len(methods & CORE) > 55
    assert methods & CORE - driven == {*WAITING} & methods


async def test_members_of_roles_are_counted(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    role = await guild.create_role(name="crew")
    bob = guild.get_member(guild_env.bob.id)
    assert bob is not None
    await bob.add_roles(role)
    counts = await guild.role_member_counts()
    assert counts[role] == 1


async def test_a_bot_can_change_its_name(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    assert bot.user is not None
    name = f"{bot.user.name}x"
    edited = await bot.user.edit(username=name)
    assert edited.name == name
    before, after = await other.next_event("user_update")
    assert (f"{before.name}x", after.name) == (name, name)


async def test_lists_of_unsupported_features_are_empty(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild, channel = guild_env.guild(bot), guild_env.text(bot)
    assert bot.application_id is not None
    found = [
        await guild.webhooks(),
        await channel.webhooks(),
        await guild.fetch_stickers(),
        await guild.fetch_automod_rules(),
        await guild.active_threads(),
        [thread async for thread in channel.archived_threads()],
        [thread async for thread in channel.archived_threads(private=True, joined=True)],
        [thread async for thread in channel.archived_threads(private=True)],
        (await guild.welcome_screen()).welcome_channels,
        (await guild.onboarding()).prompts,
        await bot.fetch_application_emojis(),
        await bot.fetch_skus(),
        [one async for one in bot.entitlements()],
        await bot.fetch_premium_sticker_packs(),
        await bot.http.get_global_commands(bot.application_id),
        await bot.http.get_guild_commands(bot.application_id, guild.id),
        await bot.http.get_guild_application_command_permissions(bot.application_id, guild.id),
    ]
    assert found == [[]] * len(found)
    assert await guild.vanity_invite() is None


async def test_an_unknown_webhook_is_rejected(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    webhook = discord.Webhook.partial(5, "x" * 68, client=bot)
    with pytest.raises(discord.NotFound) as missing:
        await webhook.send("nobody reads this")
    assert missing.value.code == 10015

"""Users and their guilds over HTTP."""

import pytest

from hearth.core.permissions import P
from tests.support.integration.guilds import GuildEnv


async def test_users_read_their_own_account(guild_env: GuildEnv) -> None:
    body = (await guild_env.ann.get("/users/@me")).body
    wanted = {
        "id": str(guild_env.ann.id),
        "username": guild_env.ann.name,
        "global_name": None,
        "discriminator": "0",
        "avatar": None,
        "mfa_enabled": False,
        "verified": True,
        "locale": "en-US",
    }
    assert wanted.items() <= body.items()
    assert "bot" not in body


async def test_other_users_have_fewer_fields(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    body = (await guild_env.bob.get(f"/users/{bot.id}")).body
    assert (body["id"], body["bot"]) == (str(bot.id), True)
    # Private fields are missing.
    assert "email" not in body
    assert (await bot.get(f"/users/{guild_env.bob.id}")).body["username"] == guild_env.bob.name
    response = await guild_env.ann.get("/users/5")
    assert (response.status, response.code) == (404, 10013)
    assert (await guild_env.ann.get("/users/x")).code == 50035


async def test_users_list_their_guilds(guild_env: GuildEnv) -> None:
    second, _ = guild_env.server.guild("Second", guild_env.ann.name)
    third, _ = guild_env.server.guild("Third", guild_env.bob.name)
    guild_env.server.join(third, guild_env.ann.name)
    guilds = (await guild_env.ann.get("/users/@me/guilds")).body
    assert [int(guild["id"]) for guild in guilds] == [guild_env.guild, second, third]
    assert [guild["owner"] for guild in guilds] == [True, True, False]
    first = guilds[0]
    assert (first["name"], first["icon"], first["features"]) == ("Den", None, [])
    assert int(first["permissions"]) & P.ADMINISTRATOR
    assert not int(guilds[2]["permissions"]) & P.ADMINISTRATOR
    assert "approximate_member_count" not in first

    async def page(query: str) -> list[int]:
        return [
            int(item["id"]) for item in (await guild_env.ann.get(f"/users/@me/guilds{query}")).body
        ]

    assert await page("?limit=2") == [guild_env.guild, second]
    assert await page(f"?after={guild_env.guild}") == [second, third]
    assert await page(f"?after={guild_env.guild}&limit=1") == [second]
    # With `before`, the page has the nearest earlier guilds, in order.
    assert await page(f"?before={third}&limit=1") == [second]
    counted = (await guild_env.ann.get("/users/@me/guilds?with_counts=true")).body
    assert [item["approximate_member_count"] for item in counted] == [2, 1, 2]


@pytest.mark.parametrize("query", ["limit=0", "limit=201", "before=x", "with_counts=maybe"])
async def test_invalid_query_parameters_are_rejected(guild_env: GuildEnv, query: str) -> None:
    response = await guild_env.ann.get(f"/users/@me/guilds?{query}")
    assert (response.status, response.code) == (400, 50035)
    assert list(response.body["errors"]) == [query.partition("=")[0]]


async def test_some_operations_are_only_for_bots_or_users(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    for path in ("/gateway/bot", "/applications/@me", "/oauth2/applications/@me"):
        response = await guild_env.ann.get(path)
        assert (response.status, response.code) == (403, 20002)
        assert (await bot.get(path)).status == 200
    response = await bot.post("/auth/logout")
    assert (response.status, response.code) == (403, 20001)

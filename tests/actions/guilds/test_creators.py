"""The operator decides who may create guilds."""

from hearth.core.errors import GUILD_CREATION_RESTRICTED
from tests.support.actions.accounts import call_with_token, expect_error, operate, register
from tests.support.actions.app import ANN, GUILD


async def test_only_operators_create_guilds(app):
    body, dan = {"name": "Mine"}, await register(app, "dan")
    bot = (await operate(app, "create_bot", {"username": "helper", "owner": "dan"})).token
    code = (await app.call("create_guild_template", ANN, body, guild_id=GUILD))["code"]
    paths = {"create_my_guild": {}, "create_guild_from_template": {"code": code}}
    for runtime in app.entry, *app.leaders:
        runtime.settings.guild_creators = "operators"
    for name, params in paths.items():
        for token in dan, bot:
            await expect_error(app, GUILD_CREATION_RESTRICTED, token, name, body, **params)
    await operate(app, "create_guild", {**body, "owner": "dan"})
    await operate(app, "add_operator", {"user": "dan"})
    for name, params in paths.items():
        assert (await call_with_token(app, dan, name, body, **params))["name"] == "Mine"

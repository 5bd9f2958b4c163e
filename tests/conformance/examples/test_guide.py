"""With the lines of docs/bots/libraries.md, one small bot for each library takes an order."""

import asyncio
import re

import pytest

from tests.conformance.examples.members import TIMEOUT_S, text
from tests.conformance.examples.orders import order
from tests.support.conformance.discord_js import INSTALLED, JS
from tests.support.conformance.sandbox import BOTS, BotSandbox, require_installed
from tests.support.harness import PASSWORD, poll_until
from tests.support.requirements import require_java


async def test_discord_py_with_a_bot_that_a_member_creates_and_adds(stage: BotSandbox) -> None:
    ann = stage.ann
    stage.bot_id = (await ann.call("POST", "/applications", {"name": "Waiter"}))["id"]
    reset = await ann.call(
        "POST", f"/applications/{stage.bot_id}/bot/reset", {"password": PASSWORD}
    )
    link = f"/oauth2/authorize?client_id={stage.bot_id}&scope=bot&permissions=0"
    await ann.call("POST", link, {"authorize": True, "guild_id": stage.guild_id})
    stage.python("discord.py", BOTS / "with_discord_py.py", DISCORD_TOKEN=reset["token"])
    await order(stage)


async def test_discord_js(stage: BotSandbox) -> None:
    stage.node(stage.fill(BOTS / "with_discord_js.mjs", {}))
    await order(stage)


async def test_hikari(stage: BotSandbox) -> None:
    stage.python("hikari", BOTS / "with_hikari.py")
    await order(stage)


async def test_hikari_by_http(stage: BotSandbox) -> None:
    stage.python("hikari", BOTS / "with_hikari_by_http.py")
    endpoint = {"interactions_endpoint_url": stage.publish(8080)}

    async def is_saved() -> bool:
        return (await stage.bot.patch("/applications/@me", endpoint)).status == 200

    await asyncio.wait_for(poll_until(is_saved), TIMEOUT_S)
    await order(stage, gateway=False)


async def test_pycord(stage: BotSandbox) -> None:
    python = require_installed("py-cord-2.8.1") / "bin" / "python"
    stage.python("Pycord", BOTS / "with_pycord.py", python=python)
    await order(stage)


async def test_jda(stage: BotSandbox) -> None:
    source = stage.fill(BOTS / "WithJda.java", {"// ADDRESSES": stage.addresses("JDA")})
    jars = require_installed("jda-6.5.0") / "*"
    stage.start(require_java(), "-XX:TieredStopAtLevel=1", "-cp", jars, source)
    await order(stage)


@pytest.mark.skipif(not INSTALLED, reason="discord.js is not installed")
async def test_the_example_in_the_package_of_discord_js(stage: BotSandbox) -> None:
    readme = (JS / "node_modules" / "discord.js" / "README.md").read_text()
    values = "const { DISCORD_TOKEN: TOKEN, APPLICATION_ID: CLIENT_ID } = process.env;\n"
    script = stage.folder / "bot.mjs"
    script.write_text(values + "".join(re.findall(r"```js\n(.*?)```", readme, re.DOTALL)))
    await stage.node(script).prints("Logged in")
    assert text(await stage.bob.run("ping")) == "Pong!"

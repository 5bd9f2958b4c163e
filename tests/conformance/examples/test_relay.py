"""Programs with Discord's hosts built in work through the relay. test_red.py covers Red."""

import re
import sys
from contextlib import closing
from pathlib import Path

from hearth.net.bot_relay.hosts import PATH_PREFIXES
from tests.conformance.examples.orders import order
from tests.support.conformance.discord_js import JS, node_binary
from tests.support.conformance.sandbox import BOTS, require_installed
from tests.support.conformance.sidecar import SERVICES, ComposeProject
from tests.support.paths import ROOT
from tests.support.requirements import require_java

PYTHON_CLIENTS = """
import http.client, ssl, aiohttp, certifi, requests, uvloop
URL = "https://discord.com/api/v10/gateway"
def pinned():
    return ssl.create_default_context(cafile=certifi.where())
async def with_aiohttp(**options):
    async with aiohttp.ClientSession(**options) as http, http.get(URL, ssl=pinned()) as reply:
        return reply.status
plain = http.client.HTTPSConnection("discord.com", context=pinned())
plain.request("GET", "/api/v10/gateway")
statuses = plain.getresponse().status, requests.get(URL).status_code
print(*statuses, uvloop.run(with_aiohttp()), uvloop.run(with_aiohttp(trust_env=True)))
"""

NODE_CLIENTS = """
const url = "https://discord.com/api/v10/gateway";
require("https").get(url, async (reply) => {
  console.log(reply.resume().statusCode, (await fetch(url)).status, process.env.https_proxy);
});
"""


async def test_http_clients(stage):
    await stage.relayed(sys.executable, "-c", PYTHON_CLIENTS).prints("200 200 200 200")
    await stage.relayed(node_binary(), "-e", NODE_CLIENTS).prints("200 200 undefined")


async def test_the_readmes_bot(stage):
    (code,) = re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    stage.relayed(sys.executable, "-c", code)
    await stage.online()
    await stage.bob.ask("!ping", "pong")


async def test_the_apprise_recipe_keeps_title_and_file(stage):
    hook, page = await stage.webhook(), (ROOT / "docs/bots/webhooks.md").read_text()
    (args,) = re.findall(r"-- apprise (.*?)`", page)
    (stage.folder / "report.txt").write_text("All is well")
    args = args.replace("ID/TOKEN", f"{hook['id']}/{hook['token']}").split()
    await stage.relayed(Path(sys.executable).with_name("apprise"), *args).ends()
    await stage.bob.reads("Backup")
    await stage.bob.notices(lambda message: message["attachments"], "MESSAGE_CREATE")


async def test_node(stage):
    (stage.folder / "node_modules").symlink_to(JS / "node_modules")
    stage.relayed(node_binary(), stage.fill(BOTS / "with_discord_js.mjs", {}))
    await order(stage)


async def test_go(stage):
    stage.relayed(require_installed("pingpong-0.29.0") / "pingpong", "-t", stage.bot.token)
    await stage.online()
    await stage.bob.ask("ping", "Pong!")


async def test_java_with_a_sidecar_that_restarts(stage):
    assert SERVICES["relay"]["networks"]["default"]["aliases"] == [*PATH_PREFIXES]
    java = require_java(), "-XX:TieredStopAtLevel=1", "-cp", require_installed("jda-6.5.0") / "*"
    with closing(ComposeProject(stage)) as project:
        relay = await project.start_relay()
        bot = project.start_bot(*java, BOTS / "WithJda.java")
        await order(stage)

        probe = "import requests; print(requests.get('https://discord.com/api/gateway'))"
        await project.start_bot(sys.executable, "-c", probe, stranger=True).prints("[403]")

        relay.process.terminate()
        await relay.ends()
        relay = await project.start_relay()
        await relay.prints("gateway connection")
        assert await stage.bob.suggestions("order", {"dish": "Leek"}) == ["Leek soup"]
        assert bot.output.count("Finished Loading") == 1  # It has resumed.

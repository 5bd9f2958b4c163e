"""The examples in the source package of hikari."""

import shutil
from urllib.parse import urlencode, urlsplit

import aiohttp

from tests.conformance.examples.members import is_ephemeral, text
from tests.support.conformance.sandbox import BotSandbox, require_installed
from tests.support.harness import PASSWORD
from tests.support.samples import images

EXAMPLES = "hikari-2.7.0"


async def test_hello_world(stage: BotSandbox) -> None:
    await stage.python("hikari", require_installed(EXAMPLES) / "hello_world.py").prints(
        "started succ"
    )
    # Without the intent for it, a bot reads only direct messages and messages that mention it.
    direct = await stage.bob.call("POST", "/users/@me/channels", {"recipient_id": stage.bot_id})
    stage.bob.channel_id = direct["id"]
    await stage.bob.ask("!ping", "Pong!")


async def test_slash(stage: BotSandbox) -> None:
    guild = {"GUILD_ID = 0": f"GUILD_ID = {stage.guild_id}"}
    script = stage.fill(require_installed(EXAMPLES) / "slash.py", guild)
    await stage.python("hikari", script).prints("started succ")
    assert text(await stage.bob.run("ping")).startswith("Pong!")
    assert text(await stage.bob.run("info")).endswith("written in hikari!")
    assert is_ephemeral(await stage.bob.run("ephemeral"))


async def test_image_resources(stage: BotSandbox) -> None:
    icon = {"icon": images.data_uri(images.still(width=64, height=64))}
    await stage.ann.call("PATCH", f"/guilds/{stage.guild_id}", icon)
    await stage.python("hikari", require_installed(EXAMPLES) / "image_resources.py").prints(
        "started succ"
    )
    for requested, answer in ((f"<@{stage.ann.id}>", "User avatar"), ("guild", "Guild icon")):
        [image] = (await stage.bob.ask(f"!image {requested} <@{stage.bot_id}>", answer))[
            "attachments"
        ]
        assert image["width"] == image["height"] > 0


async def test_voice_message(stage: BotSandbox) -> None:
    folder = require_installed(EXAMPLES) / "voice_message"
    shutil.copy(folder / "sample.wav", stage.folder)
    needs = str(require_installed(EXAMPLES) / "packages")
    program = stage.python("hikari", folder / "voice_message.py", PYTHONPATH=needs)
    await program.prints("started succ")
    [sound] = (await stage.bob.run("audio"))["attachments"]
    assert sound["waveform"]
    assert sound["duration_secs"] > 0


async def test_oauth(stage: BotSandbox) -> None:
    back = "http://localhost:8080"
    application = f"/applications/{stage.bot_id}"
    await stage.ann.call("PATCH", application, {"redirect_uris": [back]})
    secret = (await stage.ann.call("POST", f"{application}/reset", {"password": PASSWORD}))[
        "secret"
    ]
    script = require_installed(EXAMPLES) / "oauth.py"
    program = stage.python("hikari", script, CLIENT_ID=stage.bot_id, CLIENT_SECRET=secret)
    await program.prints("Running on")
    wish = {"client_id": stage.bot_id, "scope": "identify", "response_type": "code"}
    page = f"/oauth2/authorize?{urlencode(wish | {'redirect_uri': back})}"
    location = (await stage.bob.call("POST", page, {"authorize": True}))["location"]
    landing = f"{stage.publish(8080)}?{urlsplit(location).query}"
    async with aiohttp.ClientSession() as browser, browser.get(landing) as response:
        assert await response.text() == "Successfully authenticated!"
    await stage.ann.reads(f"({stage.bob.id}) just authorized!")

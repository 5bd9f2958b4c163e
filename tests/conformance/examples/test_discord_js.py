"""The project that `npm create discord-bot` writes, and samples from the guide of discord.js."""

import json
import shutil

import pytest

from tests.conformance.examples.conftest import Stage, installed
from tests.conformance.examples.members import is_private, text

pytestmark = pytest.mark.slow


def sample(stage: Stage, name: str, **more: str) -> None:
    """Copy a folder of the guide's samples to the stage, and write its configuration."""
    shutil.copytree(installed("discordjs-guide") / name, stage.folder, dirs_exist_ok=True)
    config = {"token": stage.bot.token, "clientId": stage.bot_id, "guildId": stage.guild_id}
    (stage.folder / "config.json").write_text(json.dumps(config | more))


async def test_the_project_template(stage: Stage) -> None:
    template = installed("create-discord-bot-1.0.0")
    shutil.copytree(template / "src", stage.folder / "src")
    shutil.copy(template / "package.json", stage.folder)
    (stage.folder / "node_modules").symlink_to(template / "node_modules")
    await stage.node(stage.folder / "src/util/deploy.js").prints("registered 1 commands")
    await stage.node(stage.folder / "src/index.js").prints("Ready!")
    assert text(await stage.bob.run("ping")) == "Pong!"


async def test_deployed_commands_and_their_cooldown(stage: Stage) -> None:
    sample(stage, "creating-your-bot/command-deployment")
    await stage.node(stage.folder / "deploy-commands.js").prints("reloaded 3 application")
    first = stage.node(stage.folder / "index.js")
    await first.prints("Ready!")
    assert text(await stage.bob.run("server")) == "This server is Den and has 3 members."
    assert f"run by {stage.bob.name}, who joined on " in text(await stage.bob.run("user"))
    first.kill()
    sample(stage, "additional-features/cooldowns")
    await stage.node(stage.folder / "index.js").prints("Ready!")
    assert text(await stage.bob.run("ping")) == "Pong!"
    while text(answer := await stage.bob.run("ping")) == "Pong!":
        pass  # The cooldown was over before this machine sent the next command.
    assert "you are on a cooldown" in text(answer)
    assert is_private(answer)


async def test_awaiting_reactions(stage: Stage) -> None:
    command = {"name": "react-await", "description": "Wait for a reaction"}
    await stage.bot.post(f"/applications/{stage.bot_id}/commands", command)
    source = installed("discordjs-guide") / "popular-topics/reactions/14/awaiting-reactions.js"
    await stage.node(stage.fill(source, {"your-token-goes-here": stage.bot.token})).prints("Ready!")
    question = await stage.bob.run("react-await")
    await stage.bob.notices(lambda event: event["emoji"]["name"] == "👎", "MESSAGE_REACTION_ADD")
    await stage.bob.react(question, "👍")
    await stage.bob.reads("You reacted with a thumbs up.")


@pytest.mark.parametrize("name", ["using-Webhook.js", "using-WebhookClient.js"])
async def test_webhooks(stage: Stage, name: str) -> None:
    hook = await stage.webhook()
    sample(stage, "popular-topics/webhooks/14", webhookId=hook["id"], webhookToken=hook["token"])
    channel = {} if "Client" in name else {"222197033908436994": stage.channel_id}
    stage.node(stage.fill(stage.folder / name, channel))
    posted = await stage.bob.reads("Webhook test\nSome Title")
    assert (posted["webhook_id"], posted["author"]["username"]) == (hook["id"], "some-username")

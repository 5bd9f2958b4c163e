"""The project that `npm create discord-bot` writes."""

import shutil

from tests.conformance.examples.members import text
from tests.support.conformance.sandbox import BotSandbox, require_installed


async def test_the_project_template(stage: BotSandbox) -> None:
    template = require_installed("create-discord-bot-1.0.0-14.29.0")
    shutil.copytree(template / "src", stage.folder / "src")
    shutil.copy(template / "package.json", stage.folder)
    (stage.folder / "node_modules").symlink_to(template / "node_modules")
    await stage.node(stage.folder / "src/util/deploy.js").prints("registered 1 commands")
    await stage.node(stage.folder / "src/index.js").prints("Ready!")
    assert text(await stage.bob.run("ping")) == "Pong!"

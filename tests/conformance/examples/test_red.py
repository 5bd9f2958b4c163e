"""Red-DiscordBot works for an hour with synchronized slash commands.

`HEARTH_RED_MINUTES` sets another duration.
"""

import asyncio
import os
import sys
import time
from collections.abc import Iterator
from itertools import count
from pathlib import Path

import pytest

from tests.conformance.examples.members import is_ephemeral, text
from tests.support.cluster import namespaces
from tests.support.conformance.sandbox import BOTS, BotSandbox, Program, require_installed
from tests.support.harness import Server
from tests.support.requirements import unsupported

DURATION_S = 60 * float(os.environ.get("HEARTH_RED_MINUTES", "60"))
REST_S = 15.0
"""Pause between two rounds, in seconds."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    """A running server with the normal rate limits, and 3 seconds for an answer."""
    if not namespaces.can_create_namespaces():
        unsupported("network namespaces")
    running = Server(tmp_path / "server", scale=1, HEARTH_INTERACTIONS_ANSWER_SECONDS="3").start()
    yield running
    assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


async def use_everything(stage: BotSandbox, number: int) -> None:
    """Use commands of each kind, Red's menus and its modal, and some of its moderation."""
    ann, bob = stage.ann, stage.bob
    title, words = f"note{number}", f"Words of round {number}"
    saved = await bob.run("note write", {"title": title, "words": words})
    assert (text(saved), is_ephemeral(saved)) == (f"Saved {title}", True)
    assert await bob.suggestions("note show", {"title": "no"}) == [title]
    shown = await bob.run("note show", {"title": title})
    assert text(shown) == words
    assert text(await ann.apply("Count words", shown["id"])) == "4 words"

    menu = await bob.run("pages")
    select, buttons = sorted(menu["components"], key=lambda row: len(row["components"]))
    [forward] = [
        component for component in buttons["components"] if "▶" in component["emoji"]["name"]
    ]
    assert text(await bob.use(menu, forward["custom_id"])) == "Two"
    assert text(await bob.use(menu, select["components"][0]["custom_id"], "2")) == "Three"
    await bob.use(await bob.run("tidy"), "Yes", wait=False)
    await bob.reads("All notes are deleted")

    modal = await ann.use(await ann.ask("!set api", "set your keys"), "Set API token")
    assert "have been set" in text(await ann.submit(modal, "weather", f"key {number}"))
    await bob.ask("!userinfo", "Joined this server on")
    await ann.ask(f"!rename {bob.id} Bob {number}", "Done.")
    member = await ann.call("GET", f"/guilds/{stage.guild_id}/members/{bob.id}")
    assert member["nick"] == f"Bob {number}"


async def start_red(stage: BotSandbox) -> Program:
    """Start Red, and load its commands."""
    programs = require_installed("red-3.5.26") / "bin"
    instance = "--no-prompt", "--instance-name", "red", "--data-path", stage.folder / "data"
    await stage.start(programs / "redbot-setup", *instance).ends()
    red = stage.relayed(
        programs / "redbot",
        *("red", "--no-prompt", "--token", stage.bot.token, "--prefix", "!"),
        *("--cog-path", str(BOTS / "red")),
    )
    await red.prints("Invite URL")
    await stage.ann.ask("!load workshop general mod trivia", "Loaded")
    await stage.ann.ask("!slash enablecog workshop", "Enabled")
    await stage.ann.ask("!slash sync", "Synced 4 commands.")
    return red


async def test_red_works(stage: BotSandbox) -> None:
    await start_red(stage)
    await use_everything(stage, 1)
    await stage.bob.ask("!trivia worldcapitals", "Question number 1")
    await stage.ann.ask("!trivia stop", "Trivia stopped")
    await stage.ann.ask(f"!ban {stage.bob.id} 0 Cheating", "Done.")
    ban = await stage.ann.call("GET", f"/guilds/{stage.guild_id}/bans/{stage.bob.id}")
    assert "Cheating" in ban["reason"]


@pytest.mark.soak
async def test_red_works_for_an_hour(stage: BotSandbox) -> None:
    red = await start_red(stage)
    started = time.monotonic()
    for number in count(1):
        await use_everything(stage, number)
        passed, retries = time.monotonic() - started, stage.ann.retries + stage.bob.retries
        sys.stdout.write(f"round={number} minutes={passed / 60:.1f} retries={retries}\n")
        sys.stdout.flush()
        if passed >= DURATION_S:
            break
        await asyncio.sleep(REST_S)
    assert retries <= number / 10
    assert red.output.count("has connected to Gateway") <= 1
    assert "RESUMED" not in red.output

"""Calls in the web client on a server with several workers."""

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from shutil import copytree

import pytest
from playwright.async_api import Browser, expect

from tests.support.e2e.browser import TIMEOUT_MS
from tests.support.e2e.calls import Speaker, shared_code
from tests.support.harness import Client, Server
from tests.support.integration.workers import leader_pid
from tests.support.variants import variants


@pytest.fixture
def server(tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """Start a server with two workers."""
    running = Server(
        Path(copytree(seeded_data, tmp_path / "data")), HEARTH_SERVER_WORKERS="2"
    ).start()
    yield running
    assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


@pytest.mark.parametrize("ending", variants("SIGKILL", "SIGTERM"))
async def test_users_return_to_their_call_after_the_end_of_the_leader(
    server: Server, browser: Browser, clients: Callable[[str], Client], ending: str
) -> None:
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    await clients("ann").post(f"/guilds/{guild}/channels", {"name": "Kitchen", "type": 2})
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    before = {item: await item.connections() for item in (ann, bob)}
    os.kill(leader_pid(server), signal.Signals[ending])
    for item, count in before.items():
        await item.until(f"connections.length > {count}")
        await item.is_in()
    await ann.hears(880)
    await bob.hears(440)
    await shared_code(ann, bob)
    await expect(ann.voice("Kitchen", "bob")).to_be_visible(timeout=TIMEOUT_MS)

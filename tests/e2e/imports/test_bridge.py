"""An owner runs a move from Discord, as the manual describes it."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest_asyncio
from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser
from tests.support.fakes.discord_api import DiscordApiError
from tests.support.harness import Server
from tests.support.integration.bridge import Bridge, followed, running_discord
from tests.support.integration.discord_import import history


@pytest_asyncio.fixture(loop_scope="session")
async def move(tmp_path: Path) -> AsyncIterator[Bridge]:
    with running_discord(tmp_path) as (discord, front):
        server = Server(tmp_path / "data", **front.settings()).start()
        async with followed(discord, front, server) as bridge:
            yield bridge
        assert server.stop() == 0


async def test_an_owner_connects_a_channel_and_finishes(move: Bridge, browser: Browser) -> None:
    server, dan = move.new, move.dan
    settings = f"/settings/guild/{move.guild}/bridge"
    ann = await WebUser.open(browser, server, move.ann.name, path=settings)
    page, dialog = ann.page, ann.page.get_by_role("dialog")
    await page.locator("li", has_text="general").get_by_role("button", name="Connect").click()
    await dialog.get_by_role("button", name="Connect").click()
    await expect(page.get_by_text("Live", exact=True)).to_be_visible()
    assert await violations(page, AXE.read_text()) == []

    await page.goto(f"{server.url}/channels/{move.guild}/{move.text}")
    await expect(page.get_by_text("also go to Discord")).to_be_visible()
    await dan.post(f"/channels/{move.text}/messages", {"content": "Anyone there?"})
    await expect(page.locator("article", has_text="Anyone there?")).to_contain_text("Discord")

    async def say(text: str) -> None:
        await page.locator("[data-composer]").fill(text)
        await page.keyboard.press("Enter")
        await expect(page.locator("[data-message-id]", has_text=text)).to_be_visible()

    move.front.fail("execute_webhook", DiscordApiError(400, 240000, "Message blocked"))
    await say("Blocked")
    await expect(page.get_by_text("Not sent to Discord")).to_be_visible()
    await dan.connect()
    await say("Over here")
    await dan.event("MESSAGE_CREATE")
    await page.get_by_role("button", name="Change", exact=True).click()
    await page.get_by_role("switch", name="Send my messages to Discord").click()
    await expect(page.get_by_text("Your messages stay here")).to_be_visible()
    await say("Between us")

    await page.goto(server.url + settings)
    await page.get_by_role("button", name="Finish").click()
    await dialog.get_by_label("Last notice").fill("We have moved")
    await dialog.get_by_role("button", name="Finish").click()
    await expect(page.get_by_text("The move is finished")).to_be_visible()
    texts = [message["content"] for message in await history(dan, move.text)]
    assert texts[-3:] == ["Anyone there?", "Over here", "We have moved"]
    assert ann.faults == []

"""Finding a file again: the Files tab, a PDF in the browser's viewer, and a word in a log."""

from collections.abc import Callable

import pytest
from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button, guild_and_channel, post_files
from tests.support.harness import Client, Server, poll_until


@pytest.mark.whole_browser  # The headless shell has no PDF viewer.
async def test_files_are_listed_opened_and_searched(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    bob = clients("bob")
    guild, channel = await guild_and_channel(bob)
    files = {
        "false.pdf": (b"<script>localStorage.setItem('ran', '1')</script>", "text/html"),
        "kiln.log": (b"heating\n" * 3000 + b"the thermocouple failed\n", "text/plain"),
    }
    await post_files(bob, channel, files)
    page = (await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")).page

    await button(page, "Media").click()
    await expect(page.get_by_role("radio", name="Files")).to_be_checked()  # There are no images.
    rows = page.get_by_role("group", name="Files").get_by_role("listitem")
    await expect(rows).to_have_count(2)
    assert await violations(page, AXE.read_text()) == []
    async with page.context.expect_page() as opened:
        await rows.get_by_role("link").first.click()
    viewer = await opened.value
    await viewer.wait_for_load_state()
    assert await viewer.evaluate("document.contentType") == "application/pdf"
    await viewer.close()
    assert await page.evaluate("localStorage.getItem('ran')") is None

    async def is_indexed() -> bool:
        found = await bob.get(f"/guilds/{guild}/messages/search?content=thermocouple")
        return bool(found.body.get("total_results"))

    await poll_until(is_indexed)
    await page.keyboard.press("Control+f")
    await page.locator("aside input:focus").fill("thermocouple")
    await page.keyboard.press("Enter")
    await expect(page.locator("[data-result] mark")).to_have_text("thermocouple")

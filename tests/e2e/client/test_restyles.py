"""An everyday action restyles only the elements that it changes, even after a formula was shown."""

import json
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.browser import WebUser, wait_for_paint
from tests.support.harness import Client, Server

HIDDEN_ELEMENTS = 2000
"""More than any action adds, so that a count tells whether they were restyled."""

FILL_JS = """([selector, count]) => {
  const filler = document.createElement("div");
  filler.style.position = "absolute";
  filler.append(...Array.from({ length: count }, () => document.createElement("wbr")));
  document.querySelector(selector).append(filler);
}"""


@asynccontextmanager
async def _spares(browser: Browser, page: Page, action: str) -> AsyncGenerator[None]:
    """Fail if one of the browser's style passes reaches the hidden elements."""
    await wait_for_paint(page)
    await browser.start_tracing(page=page, categories=["devtools.timeline"])
    try:
        yield
        await wait_for_paint(page)
    finally:
        events = json.loads(await browser.stop_tracing())["traceEvents"]
    passes = [event["args"] for event in events if event["name"] == "UpdateLayoutTree"]
    assert 0 < max(one.get("elementCount", 0) for one in passes) < HIDDEN_ELEMENTS, action


async def test_popups_and_messages_leave_the_rest_of_the_page_alone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    messages = f"/channels/{channel}/messages"
    first = (await ann.post(messages, {"content": "First"})).body["id"]
    await ann.post(messages, {"content": "$`x^2`$"})
    bob = await WebUser.open(browser, server, "bob")
    page = bob.page
    await bob.go("Den")
    await expect(page.locator("math")).to_be_visible()
    for selector in ("[role=feed] > :last-child article", "div:has(> [data-composer])"):
        await page.evaluate(FILL_JS, [selector, HIDDEN_ELEMENTS])

    for keys, shown in (("Control+k", "dialog [role=option]"), ("Control+e", "[data-tile]")):
        await page.focus("[data-composer]")
        async with _spares(browser, page, keys):
            await page.keyboard.press(keys)
            await expect(page.locator(shown).first).to_be_visible()
            await page.keyboard.press("Escape")
            await expect(page.locator(shown)).to_have_count(0)
    async with _spares(browser, page, "a message comes"):
        await ann.post(messages, {"content": "Last"})
        await expect(page.get_by_role("article").filter(has_text="Last")).to_be_visible()
    async with _spares(browser, page, "an older message goes"):
        await ann.delete(f"{messages}/{first}")
        await expect(page.get_by_role("article").filter(has_text="First")).to_have_count(0)
    assert bob.faults == []

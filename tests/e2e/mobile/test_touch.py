"""Touch in the web client: long presses open menus."""

from collections.abc import Callable

import aiohttp
from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser, wait_for_history
from tests.support.e2e.phone import Finger
from tests.support.harness import Client, Server
from tests.support.samples.images import still

LONGER_MS = 1000
"""Longer than a long press."""


async def test_a_long_press_opens_the_menu(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    client = clients("ann")
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    channel = (await client.get(f"/guilds/{guild}")).body["system_channel_id"]
    reported = [f"line {number}" for number in range(30)]
    for text in reported:
        await client.post(f"/channels/{channel}/messages", {"content": text})
    ann = await WebUser.open(
        browser, server, "ann", path=f"/channels/{guild}", viewport={"width": 390, "height": 844},
        has_touch=True, is_mobile=True, reduced_motion="reduce",
    )  # fmt: skip
    page = ann.page
    await ann.expect_messages(reported)
    finger = Finger(await page.context.new_cdp_session(page))
    menu = page.get_by_role("menu", name="Message")
    line = page.get_by_text("line 25", exact=True)
    # Swipes and taps open no menu, even if the finger stays after the swipe.
    longer = f"new Promise(done => setTimeout(done, {LONGER_MS}))"
    await finger.swipe(line)
    await page.evaluate(longer)
    await finger.up()
    await expect(page.locator("[data-timeline]")).not_to_have_js_property("scrollTop", 0)
    await finger.tap(line)
    await page.evaluate(longer)
    await expect(menu).to_have_count(0)
    await expect(page.get_by_role("group", name="Message actions")).to_have_count(0)
    # A long press opens the menu before the finger is lifted. Lifting it clicks nothing.
    await finger.down(line)
    await expect(menu.get_by_role("menuitem", name="Edit")).to_be_visible()
    await finger.up()
    assert await page.evaluate("getSelection().toString()") == ""
    await menu.get_by_role("menuitem", name="Reply").tap()
    await expect(page.get_by_text("Replying to ann")).to_be_visible()
    # A name has the menu of its user, and a tap opens the profile.
    menu = page.get_by_role("menu", name="ann")
    await page.evaluate("document.querySelector('[data-timeline]').scrollTop = 0")
    name = page.get_by_role("button", name="ann", exact=True).first
    await finger.down(name)
    await expect(menu).to_be_visible()
    await finger.up()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    await page.go_back()
    await expect(menu).to_have_count(0)
    # Escape closes it too. Lifting the finger takes the focus out of the menu.
    await finger.down(name)
    await expect(menu).to_be_visible()
    await finger.up()
    await page.keyboard.press("Escape")
    await expect(menu).to_have_count(0)
    # Fingers reach a name in the space above it too.
    box = await name.bounding_box()
    assert box is not None
    await page.touchscreen.tap(box["x"] + 10, box["y"] - 14)
    await expect(page.get_by_role("dialog", name="ann's profile")).to_be_visible()
    await page.keyboard.press("Escape")
    # Back asks before it discards typed text, each time.
    await page.get_by_role("button", name="Upload or create").tap()
    await page.get_by_role("menuitem", name="Create poll").tap()
    await page.get_by_role("textbox", name="Question").fill("Where do we eat?")
    for answer in ("Keep editing", "Discard"):
        await wait_for_history(page)
        await page.go_back()
        await page.get_by_role("button", name=answer).tap()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    # Wide images fit the screen.
    form = aiohttp.FormData()
    wide = still(width=900, height=400)
    form.add_field("files[0]", wide, filename="wide.png", content_type="image/png")
    await client.call("POST", f"/channels/{channel}/messages", data=form)
    await expect(page.get_by_role("img", name="wide.png")).to_be_visible()
    timeline = page.locator("[data-timeline]")
    assert await timeline.evaluate("log => log.scrollWidth - log.clientWidth") == 0
    assert ann.faults == []

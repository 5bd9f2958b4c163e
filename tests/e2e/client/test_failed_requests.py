"""Failed requests and races never lose the user's position or draft."""

import asyncio
from collections.abc import Callable

from playwright.async_api import Browser, Route, expect

from tests.support.e2e.browser import TIMEOUT_MS, WebUser, logged_in, navigate
from tests.support.harness import POLL_INTERVAL_S, Client, Server


async def _lose(route: Route) -> None:
    """Answer nothing, as without a network."""
    await route.abort()


async def test_one_failed_request_costs_one_part_of_the_page(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    here, there = clients("ann"), clients("bob")
    guild = (await here.get("/users/@me/guilds")).body[0]["id"]
    for number in range(12):
        created = (await here.post(f"/guilds/{guild}/channels", {"name": f"room-{number}"})).body
        await there.post(f"/channels/{created['id']}/messages", {"content": f"hello {number}"})
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await page.route("**/messages/previews", _lose)
    await page.get_by_role("button", name="Inbox").click()
    inbox = page.get_by_role("complementary", name="Inbox")
    await inbox.get_by_role("radio", name="Unread").click()
    cards = inbox.get_by_role("article")
    # The newest channel comes first. Rows without their previews work, and show no error.
    await expect(cards.first).to_contain_text("room-11")
    await expect(inbox.get_by_role("alert")).to_have_count(0)
    await page.unroute("**/messages/previews")
    # The list keeps the focus and its position while the previews arrive.
    await cards.first.get_by_role("link").focus()
    for number in range(10, -1, -1):
        await page.keyboard.press("ArrowDown")
        await expect(cards.nth(11 - number).get_by_role("link")).to_be_focused()
        await expect(cards.nth(11 - number)).to_contain_text(f"hello {number}")
    await page.route("**/users/@me/devices", _lose)
    await page.goto(f"{server.url}/settings/notifications")
    await expect(page.get_by_role("heading", name="Quiet hours")).to_be_visible()
    assert ann.faults == []


async def test_nothing_typed_or_chosen_is_lost(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    bob = (await clients("bob").get("/users/@me")).body["id"]
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await page.get_by_role("region", name="You").get_by_role("button").first.click()
    await page.get_by_role("menuitem", name="Set custom status").click()
    status = page.get_by_role("dialog", name="Custom status")
    await status.get_by_label("What's happening?").fill("Baking")
    await status.get_by_role("button", name="Choose an emoji").click()
    await expect(page.get_by_label("Search emoji")).to_be_focused()
    # Escape closes one thing at a time.
    await page.keyboard.press("Escape")
    await expect(page.get_by_label("Search emoji")).to_have_count(0)
    await expect(status.get_by_label("What's happening?")).to_have_value("Baking")
    await status.get_by_role("button", name="Save").click()
    # A note that could not be saved is there again, and is saved then.
    await ann.go("Den")
    member = page.get_by_role("complementary", name="Members").get_by_role("button", name="bob")
    note = page.get_by_role("dialog", name="bob's profile").get_by_role("textbox", name="Note")
    await page.route("**/users/@me/notes/*", _lose)
    await member.click()
    await note.fill("owes me a book")
    await page.keyboard.press("Escape")
    await expect(page.get_by_text("Can't reach the server.")).to_be_visible()
    await page.unroute("**/users/@me/notes/*")
    await member.click()
    await expect(note).to_have_value("owes me a book")
    async with page.expect_response("**/users/@me/notes/*"):
        await page.keyboard.press("Escape")
    assert (await clients("ann").get(f"/users/@me/notes/{bob}")).body["note"] == "owes me a book"
    # Days that are chosen before the server has answered belong together.
    await navigate(page, "/settings/notifications")
    await page.get_by_role("button", name="Add quiet hours").click()
    answer = asyncio.Event()

    async def wait(route: Route) -> None:
        await answer.wait()
        await route.continue_()

    await page.route("**/users/@me/notification-preferences", wait)
    for day in ("Sat", "Sun"):
        await page.get_by_role("checkbox", name=day).uncheck()
    answer.set()
    async with asyncio.timeout(TIMEOUT_MS / 1000):
        days = None
        while days != [[0, 1, 2, 3, 4]]:
            preferences = (await clients("ann").get("/users/@me/notification-preferences")).body
            days = [hours["days"] for hours in preferences["quiet_hours"]]
            await asyncio.sleep(POLL_INTERVAL_S)
    for day in ("Sat", "Sun"):
        await expect(page.get_by_role("checkbox", name=day)).not_to_be_checked()
    assert ann.faults == []


async def test_failed_code_is_reported_and_retried(server: Server, browser: Browser) -> None:
    ann = await logged_in(browser, server, "ann")
    page = ann.page
    failure = page.get_by_text("Couldn't load part of this page.")
    # Keys that are typed before the quick switcher has loaded still reach it.
    await page.route("**/assets/chat-*", _lose)
    await page.goto(server.url)
    await ann.connected()
    await page.evaluate("window.original = true")
    await page.keyboard.press("Control+k")
    await page.keyboard.type("#general\nhi")
    await page.unroute_all()
    await expect(page.locator("[data-composer]")).to_have_value("hi")
    # The dialog's chunk arrives, but its dependency doesn't. The status bar reports that.
    await page.route("**/assets/shared-occasional-*", _lose)
    await page.get_by_role("region", name="You").get_by_role("button").first.click()
    await page.get_by_role("menuitem", name="Set custom status").click()
    await expect(failure).to_be_visible()
    await page.unroute_all()
    await expect(page.get_by_role("dialog", name="Custom status")).to_be_visible()
    await page.keyboard.press("Escape")
    # A page reports it in its own place.
    await page.route("**/assets/settings-*", _lose)
    await page.get_by_role("button", name="Settings", exact=True).click()
    await expect(page.get_by_role("button", name="Try again")).to_be_visible()
    await page.unroute_all()
    first_page = page.get_by_role("heading", name="Profiles", exact=True)
    await expect(first_page).to_be_visible()
    await expect(failure).to_have_count(0)
    assert await page.evaluate("window.original")

    await page.route("**/assets/base-*", _lose)
    await page.reload()
    await expect(page.get_by_role("alert")).to_have_text("Can't reach the server. Retrying…")
    await page.route("**/assets/de-*", _lose)
    await page.evaluate("localStorage.setItem('hearth.language', JSON.stringify('de'))")
    await page.unroute("**/assets/base-*")
    await expect(first_page).to_be_visible()
    await page.unroute_all()
    await page.get_by_role("button", name="Reload page").click()
    await expect(page.locator("html")).to_have_attribute("lang", "de")
    assert ann.faults == []

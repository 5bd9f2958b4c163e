"""Search in the web client: words, filters, pages, and jumping to a result."""

import asyncio
import re
from collections.abc import Callable

from playwright.async_api import Browser, Route, expect

from tests.support.e2e.browser import WebUser, logged_in, wait_indexed
from tests.support.harness import Client, Server

Clients = Callable[[str], Client]

MANY = 60


async def _talk(clients: Clients) -> tuple[Client, Client, str, str, list[str]]:
    """Create sixty messages by ann, one by bob in another channel, and one that bob cannot read."""
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    general = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    created: dict[str, str] = {}
    for name, denied in (("glazes", "0"), ("staff", "1024")):
        closed = [{"id": guild, "type": 0, "allow": "0", "deny": denied}]
        form = {"name": name, "permission_overwrites": closed}
        created[name] = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
    ids: list[str] = []
    for number in range(MANY):
        content = f"the kiln is at {number}" + "\nand hot" * (number % 4)
        ids.append(
            (await ann.post(f"/channels/{general}/messages", {"content": content})).body["id"]
        )
    await bob.post(f"/channels/{created['glazes']}/messages", {"content": "**Kilns** want a glaze"})
    await ann.post(f"/channels/{created['staff']}/messages", {"content": "the secret kiln"})
    await wait_indexed(ann, f"/guilds/{guild}", MANY + 2)
    return ann, bob, guild, general, ids


async def test_messages_are_found_by_keyboard(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Search for a word and a user, change pages and the order, and jump to a message."""
    ann, _, guild, general, ids = await _talk(clients)
    reader = await WebUser.open(
        browser,
        server,
        "bob",
        path=f"/channels/{guild}/{general}",
        viewport={"width": 1440, "height": 800},
    )
    page, keys = reader.page, reader.page.keyboard
    await expect(page.locator("[data-key]").last).to_have_attribute("data-key", ids[-1])
    await keys.press("Control+f")
    panel = page.get_by_role("complementary", name="Search")
    box = panel.get_by_role("combobox")
    await expect(box).to_be_focused()
    await keys.type("kiln")
    await keys.press("Enter")
    # Messages that bob cannot read are neither shown nor counted.
    await expect(panel.get_by_role("status")).to_have_text(f"{MANY + 1} messages")
    cards = panel.locator("article")
    await expect(cards).to_have_count(25)
    await expect(panel.get_by_role("heading", level=3)).to_have_text(["#glazes", "#general"])
    await expect(cards.first.locator("mark")).to_have_text(["Kilns"])
    await expect(cards.nth(1)).to_contain_text(f"the kiln is at {MANY - 1}")
    await keys.type(" from:an")
    await expect(panel.get_by_role("option", name="ann")).to_have_attribute("aria-selected", "true")
    await keys.press("Tab")
    await expect(panel.get_by_role("status")).to_have_text(f"{MANY} messages")
    await expect(box).to_have_value("kiln ")
    await expect(panel.get_by_role("button", name="Remove filter from: ann")).to_be_visible()
    # The last page of the oldest-first order ends with the newest message.
    await panel.get_by_role("radio", name="Oldest").check()
    await expect(cards.first).to_contain_text("the kiln is at 0")
    for _ in range(2):
        await panel.get_by_role("button", name="Next").click()
    await expect(cards).to_have_count(10)
    await expect(panel.get_by_text("3 of 3")).to_be_visible()
    await expect(panel.get_by_role("button", name="Next")).to_be_disabled()
    for _ in range(2):
        await panel.get_by_role("button", name="Back").click()
    await expect(cards).to_have_count(25)
    await expect(cards.first).to_be_focused()
    await keys.press("ArrowDown")
    await keys.press("ArrowDown")
    await keys.press("Enter")
    found = page.locator(f'[data-key="{ids[2]}"]')
    await expect(found).to_be_in_viewport()
    await expect(found.locator("article")).to_be_focused()
    assert page.url.endswith(ids[2])
    await expect(cards).to_have_count(25)
    # Deleted messages disappear from the results.
    await ann.delete(f"/channels/{general}/messages/{ids[3]}")
    await expect(cards).to_have_count(24)
    # Backspace at the start of the text removes filters, and Escape closes the search.
    await keys.press("Control+f")
    await expect(box).to_be_focused()
    await box.press("Home")
    await box.press("Backspace")
    await expect(panel.get_by_role("button", name="Remove filter")).to_have_count(0)
    await keys.press("Escape")
    await expect(panel).to_be_hidden()
    await expect(page.get_by_role("button", name="Search", exact=True)).to_be_focused()
    # The search box opens pages, and leads from there to messages and their filters.
    await keys.press("Control+k")
    await keys.type("developer mode\n")
    await expect(page.locator("[data-found]:focus")).to_contain_text("Developer mode")
    await keys.press("Control+k")
    await keys.type("from:bob kiln\n")
    await expect(cards).to_contain_text(["want a glaze"])
    await expect(cards).to_have_count(1)
    await keys.press("Control+k")
    await keys.type("kiln 58\n")
    await expect(cards).to_contain_text(["the kiln is at 58"])
    await expect(box).to_be_focused()
    assert reader.faults == []


async def test_a_search_typed_while_the_panel_loads(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Letters and Enter right after Ctrl F start a search."""
    _, _, guild, general, _ = await _talk(clients)
    reader = await logged_in(browser, server, "bob")
    page, keys = reader.page, reader.page.keyboard
    loads = asyncio.Event()

    async def hold(route: Route) -> None:
        await loads.wait()
        await route.continue_()

    await page.route(re.compile(r"/assets/panels-.*\.js$"), hold)
    await page.goto(f"{server.url}/channels/{guild}/{general}")
    await expect(page.locator("[data-key]").last).to_be_visible()
    await keys.press("Control+f")
    await expect(page.get_by_role("textbox", name="Search in messages")).to_be_focused()
    await keys.type("kiln")
    await keys.press("Enter")
    loads.set()
    panel = page.get_by_role("complementary", name="Search")
    await expect(panel.get_by_role("status")).to_have_text(f"{MANY + 1} messages")


async def test_each_search_filter_works(server: Server, browser: Browser, clients: Clients) -> None:
    """At a width of 390 pixels, the results cover the messages."""
    ann, bob, guild, general, ids = await _talk(clients)
    await ann.put(f"/channels/{general}/messages/pins/{ids[7]}")
    me = (await bob.get("/users/@me")).body["id"]
    text = f"https://clay.example/ <@{me}>"
    await ann.post(f"/channels/{general}/messages", {"content": text})
    await wait_indexed(ann, f"/guilds/{guild}", MANY + 3)
    await wait_indexed(ann, f"/guilds/{guild}", 1, pinned="true")
    reader = await WebUser.open(
        browser,
        server,
        "bob",
        path=f"/channels/{guild}/{general}",
        viewport={"width": 390, "height": 800},
        has_touch=True,
    )
    page = reader.page

    async def open_search() -> None:
        await page.get_by_role("button", name="Search", exact=True).tap()
        await page.get_by_role("option", name="Search messages").tap()

    await open_search()
    panel = page.get_by_role("complementary", name="Search")
    box = panel.get_by_role("combobox")
    status = panel.get_by_role("status")
    for written, offered, received in (
        ("in:gl", "#glazes", "1 message"),
        ("mentions:bo", "bob", "1 message"),
        ("has:li", "link", "1 message"),
        ("pinned:y", "yes", "1 message"),
        ("before:to", "today", "No messages"),
        ("after:2015-01-02", "2 January 2015", f"{MANY + 2} messages"),
    ):
        await box.fill(written)
        option = panel.get_by_role("option").filter(has_text=offered.split(" ")[-1])
        await expect(option).to_have_count(1)
        await box.press("Enter")
        await expect(status).to_have_text(received)
        await panel.get_by_role("button", name="Clear search").click()
        await expect(panel.locator("article")).to_have_count(0)
    await box.fill("kilns")
    await box.press("Enter")
    await panel.locator("article").click()
    await expect(panel).to_be_hidden()
    await expect(page.get_by_role("heading", name="glazes", exact=True).first).to_be_visible()
    await expect(page.locator("[data-timeline] article", has_text="want a glaze")).to_be_visible()
    # The results are still there.
    await open_search()
    await expect(box).to_have_value("kilns")
    await expect(panel.locator("article")).to_have_count(1)
    # Taps alone widen the search to DMs, add a filter, and open a thread by its title.
    dm = (await ann.post("/users/@me/channels", {"recipient_id": me})).body["id"]
    await ann.post(f"/channels/{dm}/messages", {"content": "two kilns"})
    await ann.post(f"/channels/{general}/threads", {"name": "Old kilns", "type": 11})
    await wait_indexed(ann, f"/channels/{dm}", 1)
    await panel.get_by_role("radio", name="Everywhere").tap()
    await expect(status).to_have_text("2 messages")
    await panel.get_by_role("button", name="From", exact=True).tap()
    await panel.get_by_role("option", name="ann").tap()
    await expect(panel.get_by_role("heading", level=3)).to_have_text(["Threads and posts", "ann"])
    await panel.get_by_role("button", name="Old kilns").tap()
    await expect(page.get_by_role("heading", name="Old kilns").first).to_be_visible()
    assert reader.faults == []

"""The web client without a pointer: all daily tasks by keyboard."""

import asyncio
from collections.abc import Callable

from playwright.async_api import Browser, Locator, Page, Route, expect

from tests.support.e2e.browser import WebUser, wait_indexed
from tests.support.harness import Client, Server

FURTHEST = 60
"""Maximum presses of Tab to reach anything on a screen."""
NAVIGATE = "to => { history.pushState(null, '', to); dispatchEvent(new Event('popstate')) }"


async def _tab_to(page: Page, target: Locator) -> None:
    """Press Tab until an element has the focus."""
    await expect(target).to_be_visible()
    for _ in range(FURTHEST):
        if await target.evaluate("element => element === document.activeElement"):
            return
        await page.keyboard.press("Tab")
    raise AssertionError(f"Tab does not reach {target}")


async def _choose(page: Page, item: str) -> None:
    """Choose an item of an open menu."""
    target = page.get_by_role("menuitem", name=item, exact=True)
    await expect(target).to_be_visible()
    for _ in range(FURTHEST):
        if await target.evaluate("element => element === document.activeElement"):
            await page.keyboard.press("Enter")
            return
        await page.keyboard.press("ArrowDown")
    raise AssertionError(f"the arrows do not reach {item}")


async def test_all_daily_tasks_work_by_keyboard(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """Log in, chat, search, create a channel and a role, invite users, and log out."""
    bob = clients("bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    channel = (await bob.get(f"/guilds/{guild}")).body["system_channel_id"]
    for text in ("what is a cone?", "a unit of heat"):
        await bob.post(f"/channels/{channel}/messages", {"content": text})
    await wait_indexed(bob, f"/guilds/{guild}", 2)
    ann = await WebUser.open(browser, server, "ann", viewport={"width": 1440, "height": 900})
    page, keys = ann.page, ann.page.keyboard
    # Ctrl K goes anywhere. Text typed without a focus goes to the composer.
    await keys.press("Control+k")
    await expect(page.get_by_role("combobox", name="Search or jump to…")).to_be_focused()
    await keys.type("gen")
    await expect(page.get_by_role("option").first).to_contain_text("general")
    await keys.press("Enter")
    await expect(page.locator("article")).to_have_count(2)
    composer = page.locator("[data-composer]")
    await keys.type("hello")
    await expect(composer).to_have_value("hello")
    await keys.press("Enter")
    await ann.expect_messages(["what is a cone?", "a unit of heat", "hello"])
    # F6 changes the region, and arrow keys move between messages.
    for _ in range(8):
        await keys.press("F6")
        if await page.evaluate("document.activeElement.matches('article')"):
            break
    for _ in range(2):
        await keys.press("ArrowUp")
    await expect(page.locator("article").first).to_be_focused()
    await keys.press("r")
    await expect(composer).to_be_focused()
    await keys.type("a pyramid that melts")
    await keys.press("Enter")
    await ann.expect_messages(
        ["what is a cone?", "a unit of heat", "hello", "a pyramid that melts"]
    )
    # Search, jump to a result, and write on.
    await keys.press("Control+f")
    await expect(page.get_by_role("combobox", name="Search in messages")).to_be_focused()
    await keys.type("heat")
    await keys.press("Enter")
    found = page.get_by_role("complementary", name="Search").locator("article")
    await expect(found).to_have_count(1)
    await keys.press("ArrowDown")
    await expect(found).to_be_focused()
    await keys.press("Enter")
    await expect(page.locator("article", has_text="a unit of heat").first).to_be_focused()
    await keys.press("Escape")
    await expect(found).to_have_count(0)
    # Create a channel from the community menu, and go back with Alt and an arrow.
    await _tab_to(page, page.get_by_role("banner").get_by_role("button", name="Den"))
    await keys.press("Enter")
    await _choose(page, "Create channel")
    await expect(page.get_by_role("dialog").get_by_label("Name")).to_be_focused()
    await keys.type("glazes")
    await keys.press("Enter")
    await expect(page.get_by_role("heading", name="glazes", exact=True)).to_be_visible()
    await keys.press("Alt+ArrowUp")
    await expect(page.get_by_role("heading", name="general", exact=True)).to_be_visible()
    # Open and close the invite dialog.
    await _tab_to(page, page.get_by_role("banner").get_by_role("button", name="Den"))
    await keys.press("Enter")
    await _choose(page, "Invite people")
    await expect(page.get_by_role("dialog", name="Invite people to Den")).to_be_visible()
    await keys.press("Escape")
    await expect(page.get_by_role("dialog")).to_have_count(0)
    # Create a role in the settings.
    await _tab_to(page, page.get_by_role("banner").get_by_role("button", name="Den"))
    await keys.press("Enter")
    await _choose(page, "Community settings")
    await _tab_to(page, page.get_by_role("link", name="Roles"))
    await keys.press("Enter")
    await _tab_to(page, page.get_by_role("button", name="Create role"))
    await keys.press("Enter")
    await expect(page.get_by_role("textbox", name="Name")).to_have_value("new role")
    await _tab_to(page, page.get_by_role("textbox", name="Name"))
    await keys.press("Control+a")
    await keys.type("Potters")
    await keys.press("Enter")
    await expect(page.get_by_role("button", name="Potters")).to_be_visible()
    await keys.press("Escape")
    await expect(composer).to_be_visible()
    # Give the role to bob in his profile.
    members = page.get_by_role("complementary", name="Members")
    await _tab_to(page, members.get_by_role("button", name="bob"))
    await keys.press("Enter")
    profile = page.get_by_role("dialog", name="bob's profile")
    await _tab_to(page, profile.get_by_role("button", name="Add or remove roles"))
    await keys.press("Enter")
    await expect(page.get_by_role("menuitemradio", name="Potters")).to_be_focused()
    await keys.press("Enter")
    await expect(profile.get_by_text("Potters")).to_be_visible()
    await keys.press("Escape")
    await expect(profile).to_have_count(0)
    # Open the list of shortcuts, and log out.
    await keys.press("Control+/")
    await expect(page.get_by_role("dialog", name="Keyboard shortcuts")).to_be_visible()
    await keys.press("Escape")
    await _tab_to(page, page.get_by_role("button", name="Settings"))
    await keys.press("Enter")
    await _tab_to(page, page.get_by_role("button", name="Log out"))
    await keys.press("Enter")
    await expect(page.get_by_label("Username", exact=True)).to_be_focused()
    assert ann.faults == []


async def _switch(page: Page, query: str, message: str = "") -> None:
    """Use the quick switcher and type on, without waiting for anything."""
    await page.keyboard.press("Control+k")
    await page.keyboard.type(f"{query}\n{message}")


async def test_typing_continues_in_every_kind_of_conversation(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    no_posting = [{"id": guild, "type": 0, "deny": "2048"}]
    kinds = {
        "clips": {},
        "news": {"type": 5},
        "ideas": {"type": 15},
        "rules": {"permission_overwrites": no_posting},
        "adults": {"nsfw": True},
        "lounge": {"type": 2},
        "podium": {"type": 13},
    }
    ids = {}
    for name, fields in kinds.items():
        created = await ann.post(f"/guilds/{guild}/channels", {"name": name, **fields})
        ids[name] = created.body["id"]
    await ann.post(f"/channels/{ids['news']}/threads", {"name": "plans", "type": 10})
    post = await ann.post(
        f"/channels/{ids['ideas']}/threads", {"name": "raku", "message": {"content": "old"}}
    )
    await ann.patch(f"/channels/{post.body['id']}", {"archived": True})
    await clients("bob").post(f"/channels/{ids['clips']}/messages", {"content": "line\n" * 90})
    bob = await WebUser.open(
        browser, server, "bob", viewport={"width": 1440, "height": 400}, service_workers="block"
    )
    page, keys = bob.page, bob.page.keyboard
    focused, composer = page.locator("main :focus"), page.locator("[data-composer]")
    await bob.go("Den")
    await expect(composer).to_be_focused()
    # These wait for a response, which comes only after the typing.
    requests = {
        "plans": "messages/search?content=plans*",
        "raku": "messages/search?content=raku*",
        "ann": "users/@me/channels",
        "lounge": "calls-*.js",
    }
    for name in (*requests, "ideas", "podium", "news", "clips"):
        held: asyncio.Queue[Route] = asyncio.Queue()
        if name in requests:
            await page.route(f"**/{requests[name]}", held.put, times=1)
        await _switch(page, name, "hi ")
        if name in requests:
            await (await asyncio.wait_for(held.get(), 30)).continue_()
        await keys.type(name)
        await expect(page.locator("main h1")).to_have_text(name)
        await expect(focused).to_have_value(f"hi {name}")
        await expect(page.locator("nav [aria-current]", has_text=name)).to_be_in_viewport()
    # A space must not press a button, least of all the age gate's.
    for name in ("rules", "adults"):
        await _switch(page, name, " ")
        await expect(focused).to_have_role("heading")
    await keys.press("Control+,")
    await expect(page.get_by_role("button", name="Close settings")).to_be_visible()
    await _switch(page, "clips", "!")
    await expect(focused).to_have_value("hi clips!")
    await keys.press("Control+f")
    await keys.press("Alt+ArrowDown")
    await expect(focused).to_have_value("hi news")
    await keys.press("Escape")
    await _switch(page, "")
    await expect(focused).to_have_value("hi clips!")
    # Only an Escape that has nothing to close returns to the end.
    present = page.get_by_role("button", name="Jump to present")
    await composer.fill("")
    await keys.press("PageUp")
    for shortcut, name in (("Control+p", "Pinned messages"), ("Control+i", "Inbox")):
        await keys.press(shortcut)
        await expect(page.get_by_role("complementary", name=name)).to_be_visible()
        if name == "Inbox":
            await expect(page.locator("aside :focus")).to_have_role("radio")
        await keys.press("Escape")
        await expect(present).to_be_visible()
    await keys.press("Escape")
    await expect(present).to_be_hidden()
    await expect(composer).to_be_focused()
    # Navigation shortcuts lead on and set the focus, wherever they start.
    clips = page.url
    conversations = [f"/channels/{guild}/{channel}" for channel in (*ids.values(), post.body["id"])]
    for start in (*conversations, "/channels/@me", "/discover", "/settings/keys", "/console"):
        for shortcut in ("Alt+ArrowUp", "Control+Alt+ArrowDown", "Control+Alt+ArrowRight"):
            await page.evaluate(NAVIGATE, start)
            await expect(page.locator("main h1").first).to_be_visible()
            await keys.press(shortcut)
            await expect(page).not_to_have_url(server.url + start)
            await expect(focused, f"{shortcut} from {start}").to_be_visible()
    await page.evaluate(NAVIGATE, clips)
    # Another tab gets the draft with its reply target, and sending clears both here.
    await page.get_by_role("article").press("r")
    await keys.type("soon")
    other = await page.context.new_page()
    await other.goto(page.url)
    await expect(other.get_by_text("Replying to bob")).to_be_visible()
    await other.locator("[data-composer]").press("Enter")
    await expect(composer).to_have_value("")
    await expect(page.get_by_text("Replying to bob")).to_be_hidden()
    assert bob.faults == []

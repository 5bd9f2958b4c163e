"""Threads and forums in the web client: one walk through their screens."""

from collections.abc import Awaitable, Callable
from typing import Any

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector, axe_widths
from tests.support.e2e.browser import WebUser, wait_for_history, wait_indexed
from tests.support.e2e.phone import open_tab
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Client, Server
from tests.support.samples.images import still

Look = Callable[[Page, str], Awaitable[None]]


async def choose(page: Page, menu: str, item: str) -> None:
    """Open a menu by its button, and choose an item."""
    await page.get_by_role("button", name=menu).click()
    await page.get_by_role("menu").get_by_text(item, exact=True).click()


async def use_threads(ann: WebUser, bob: Client, channel: str, look: Look) -> None:
    page = ann.page
    tree = page.get_by_role("navigation", name="Channels")
    await bob.post(f"/channels/{channel}/messages", {"content": "Glaze day"})
    await page.get_by_role("article").filter(has_text="Glaze day").click(button="right")
    await page.get_by_role("menuitem", name="Create thread").click()
    await expect(page.get_by_label("Thread name")).to_have_value("Glaze day")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("link", name="Show in #general")).to_be_visible()
    await page.get_by_role("button", name="Open in full view").click()
    thread = page.url.rpartition("/")[2]
    await ann.say("Saturday?")
    await expect(page.get_by_role("article").filter(has_text="Saturday?")).to_be_visible()
    await bob.post(f"/channels/{thread}/messages", {"content": "Yes"})
    await expect(page.get_by_role("heading", name="In this thread 2")).to_be_attached()
    await look(page, "thread")

    await page.get_by_role("link", name="Back to #general").click()
    await bob.post(f"/channels/{thread}/messages", {"content": "Bring brushes"})
    await expect(page.get_by_role("main").get_by_role("link", name="3 messages")).to_be_visible()
    await expect(tree.get_by_role("link", name="Glaze day, thread, unread")).to_be_visible()
    await page.get_by_role("button", name="Threads", exact=True).click()
    panel = page.get_by_role("complementary", name="Threads")
    await expect(panel.get_by_role("link")).to_have_text(["Glaze day"])
    await look(page, "threads")
    await panel.get_by_role("link").click(button="right")
    await page.get_by_role("menuitem", name="Archive thread").click()
    await expect(tree.get_by_role("link", name="Glaze day")).to_have_count(0)
    await panel.get_by_role("radio", name="Archived").check()
    await expect(panel.get_by_role("link")).to_have_text(["Glaze day"])

    await panel.get_by_role("button", name="New thread").click()
    await page.get_by_label("Thread name", exact=True).fill("Surprise")
    await page.get_by_role("switch", name="Private").check()
    await look(page, "new thread")
    await page.get_by_role("button", name="Create", exact=True).click()
    await choose(page, "Thread options", "Add people")
    secret = page.url.rpartition("/")[2]
    assert (await bob.get(f"/channels/{secret}")).status == 403
    await page.get_by_role("combobox", name="Member").fill("bob")
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("bob was added.")).to_be_visible()
    assert (await bob.get(f"/channels/{secret}")).status == 200

    # A new page knows no archived thread until the address names it.
    await page.goto(page.url.replace(secret, thread))
    await expect(page.get_by_text("This thread is archived.")).to_be_visible()
    await page.get_by_role("button", name="Open in full view").click()
    await ann.say("Once more")
    await expect(tree.get_by_role("link", name="Glaze day")).to_be_visible()
    await choose(page, "Thread options", "Lock thread")
    await expect(page.get_by_text("This thread is locked.")).to_be_visible()
    assert (await bob.post(f"/channels/{thread}/messages", {"content": "No"})).code == 160005


async def use_a_forum(page: Page, bob: Client, forum: str, look: Look) -> None:
    link = page.get_by_role("navigation", name="Channels").get_by_role("link", name="help, forum")
    await link.click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    await page.get_by_role("radio", name="Posts").check()
    await page.get_by_role("button", name="Add tag").click()
    await page.keyboard.type("kiln")
    await page.get_by_role("switch", name="Require a tag").check()
    await look(page, "forum settings")
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.get_by_role("dialog")).to_have_count(0)

    clay, _ = (await bob.get(f"/channels/{forum}")).body["available_tags"]
    body = {"name": "Cracks in bowls", "message": {"content": "Why?"}, "applied_tags": [clay["id"]]}
    await bob.post(f"/channels/{forum}/threads", body)
    await expect(link).to_have_attribute("data-unread", "true")
    await link.click()
    titles = page.get_by_role("main").get_by_role("heading", level=3)
    await page.get_by_role("button", name="React with 👍, 0 so far").click()
    await expect(page.get_by_role("button", name="React with 👍, 1 so far")).to_be_visible()
    await page.get_by_role("searchbox").fill("cracks")
    await page.get_by_role("button", name="New post").click()
    await expect(page.get_by_role("heading", name="Similar posts")).to_be_visible()
    await page.get_by_label("Title").fill("Cracks in plates")
    await page.get_by_role("button", name="Cancel").click()
    await expect(titles).to_have_text(["Cracks in bowls"])  # The title is not a search.
    await page.get_by_role("button", name="New post").click()
    await expect(page.get_by_label("Title")).to_have_value("Cracks in plates")
    await page.get_by_role("textbox", name="Message").fill("After the second firing")
    image = {"name": "a.png", "mimeType": "image/png", "buffer": still()}
    await page.locator("input[type=file]").set_input_files(image)  # pyright: ignore[reportArgumentType]
    await expect(page.get_by_placeholder("Add alt text")).to_be_visible()
    await page.get_by_role("button", name="Post", exact=True).click()
    await expect(page.get_by_role("alert")).to_have_text("Choose at least one tag.")
    await page.get_by_role("button", name="kiln").click()
    await look(page, "new post")
    await page.get_by_role("button", name="Post", exact=True).click()
    await expect(page.get_by_role("article").get_by_role("img", name="a.png")).to_be_visible()
    await expect(page.locator("[data-thread] textarea")).to_be_focused()
    await page.get_by_role("button", name="Open in full view").click()
    await choose(page, "Post options", "Pin post")
    await look(page, "post")

    await page.get_by_role("link", name="Back to #help").click()
    await expect(titles).to_have_text(["Cracks in plates", "Cracks in bowls"])
    await bob.post(f"/channels/{forum}/threads", {**body, "name": "Which clay?"})
    await expect(titles).to_have_text(["Cracks in plates", "Which clay?", "Cracks in bowls"])
    await look(page, "forum")
    await choose(page, "Sort and view", "Gallery")
    await look(page, "gallery")
    await page.get_by_role("button", name="kiln").click()
    await expect(titles).to_have_text(["Cracks in plates"])


async def hide_downloads(page: Page, owner: Client, guild: str) -> None:
    media = (await owner.post(f"/guilds/{guild}/channels", {"name": "sketches", "type": 16})).body[
        "id"
    ]
    await page.get_by_role("link", name="sketches").click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    await page.get_by_role("radio", name="Posts").check()
    await page.get_by_role("switch", name="Hide download buttons").check()
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert (await owner.get(f"/channels/{media}")).body["flags"] == 1 << 15


@scenario
@axe_widths
async def test_threads_and_a_forum_are_used_and_accessible(
    server: Server, browser: Browser, clients: Callable[[str], Client], axe_width: int
) -> None:
    inspector = Inspector(axe_width)

    async def look(page: Page, where: str) -> None:
        windows = (390, 800, "light"), (1024, 800, "light"), (1440, 800, "dark")
        await inspector.look_in_windows(page, where, *windows)

    api, bob = clients("ann"), clients("bob")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    channel = (await api.get(f"/guilds/{guild}")).body["system_channel_id"]
    settings = {
        "name": "help",
        "type": 15,
        "topic": "**Search first.** Say which clay you use.",
        "available_tags": [{"name": "clay", "emoji_name": "🏺"}],
        "default_reaction_emoji": {"emoji_name": "👍"},
    }
    forum = (await api.post(f"/guilds/{guild}/channels", settings)).body["id"]
    ann = await WebUser.open(browser, server, "ann")
    await ann.go("Den")
    await use_threads(ann, bob, channel, look)
    await use_a_forum(ann.page, bob, forum, look)
    await hide_downloads(ann.page, api, guild)
    assert ann.faults == inspector.faults == []


async def test_links_search_and_inbox_lead_into_archived_threads_on_a_phone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    me = (await clients("bob").get("/users/@me")).body["id"]
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]

    async def start(name: str, content: str, kind: int = 12) -> str:
        created = await ann.post(f"/channels/{channel}/threads", {"name": name, "type": kind})
        await ann.post(f"/channels/{created.body['id']}/messages", {"content": content})
        return created.body["id"]

    named, found = await start("Named", f"<@{me}> look"), await start("Found", f"needle <@{me}>")
    linked, hidden = await start("Linked", "here", 11), await start("Hidden", "needle")
    for thread in (named, found, linked):
        await ann.patch(f"/channels/{thread}", {"archived": True})
    await ann.post(f"/channels/{channel}/messages", {"content": f"See <#{linked}> <#{hidden}>"})
    await wait_indexed(ann, f"/guilds/{guild}", 2, content="needle")
    phone: dict[str, Any] = {"viewport": {"width": 390, "height": 800}, "has_touch": True}
    bob = await WebUser.open(
        browser, server, "bob", path=f"/channels/{guild}/{channel}", is_mobile=True, **phone
    )
    page = bob.page
    title = page.get_by_role("heading", level=1)

    async def back() -> None:
        await wait_for_history(page)
        await page.goto(f"{server.url}/channels/{guild}/{channel}")

    await page.get_by_role("link", name="#Linked").tap()
    await expect(title).to_have_text("Linked")
    await page.get_by_role("button", name="Reopen thread").tap()
    await page.get_by_role("button", name="Join thread").tap()
    await expect(page.get_by_text("Started by ann")).to_be_visible()
    await back()
    await expect(page.get_by_role("article").filter(has_text="See")).not_to_contain_text("Hidden")
    await page.get_by_role("button", name="Search").tap()
    await page.get_by_role("combobox").fill("needle")
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("#general › Found")).to_be_visible()  # noqa: RUF001
    await page.get_by_role("article").get_by_text("needle").tap()
    await expect(title).to_have_text("Found")
    await back()
    await open_tab(page, "Inbox")
    await page.get_by_role("radio", name="Mentions").check()
    mention = page.get_by_role("article").filter(has_text="Named")
    await mention.get_by_role("link").tap()
    await expect(title).to_have_text("Named")

    # The thread stays on screen in a new session, and goes when the user is removed.
    assert server.stop() == 0
    server.start()
    await bob.connected()
    await expect(title).to_have_text("Named")
    await ann.patch(f"/channels/{named}", {"archived": False})
    await ann.delete(f"/channels/{named}/thread-members/{me}")
    await expect(page.locator("[data-lost]")).to_contain_text("Named")
    assert bob.faults == []

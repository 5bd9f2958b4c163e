"""Messages as users read them: directions, names, files, images, and keys that act on them."""

import asyncio
from collections.abc import Callable

from playwright.async_api import Browser, Page, Route, expect

from tests.support.e2e.browser import WebUser, navigate, wait_for_history
from tests.support.e2e.messages import guild_and_channel, post_files
from tests.support.harness import Client, Server
from tests.support.samples.images import still

Clients = Callable[[str], Client]


async def _last(client: Client, channel: str) -> str:
    return (await client.get(f"/channels/{channel}/messages?limit=1")).body[0]["id"]


async def test_texts_in_every_direction_are_readable(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Directions, names in previews and announcements, links to Discord, and code that wraps."""
    ann, bob = clients("ann"), clients("bob")
    guild, channel = await guild_and_channel(ann)
    me = (await ann.get("/users/@me")).body["id"]
    reader = await WebUser.open(
        browser,
        server,
        "ann",
        path=f"/channels/{guild}/{channel}",
        viewport={"width": 1200, "height": 800},
    )
    page = reader.page
    await expect(page.get_by_role("heading", name="Welcome to #general")).to_be_visible()
    path = f"/channels/{channel}/messages"
    first = (await bob.post(path, {"content": f"<@{me}> **look** at <#{channel}>"})).body["id"]
    # Screen readers hear names, not IDs.
    reported = page.locator("[data-announcer]")
    await expect(reported).to_contain_text("@ann look at #general")
    await bob.post(path, {"content": "why?", "message_reference": {"message_id": first}})
    reply = page.get_by_role("button", name="In reply to bob @ann look at #general")
    await expect(reply).to_be_visible()
    assert await reply.locator("button, a").count() == 0
    for text, direction in (
        ("שלום לכולם, מה שלומכם?", "rtl"),
        ("هل وصلت الطلبية؟", "rtl"),
        ("hello שלום", "ltr"),
    ):
        await bob.post(path, {"content": text})
        shown = page.locator("article").last.locator("[data-text]")
        await expect(shown).to_have_text(text)
        await expect(shown).to_have_css("direction", direction)
        await page.locator("[data-composer]").fill(text)
        await expect(page.locator("[data-composer]")).to_have_css("direction", direction)
    await page.locator("[data-composer]").fill("")
    there = f"https://discord.com/channels/{guild}/{channel}/{first}"
    elsewhere = "https://discord.com/channels/1/2"
    await bob.post(path, {"content": f"{there} {elsewhere}"})
    links = page.locator("article").last.locator("[data-text] a")
    await expect(links.first).to_have_attribute("href", f"/channels/{guild}/{channel}/{first}")
    await expect(links.last).to_have_attribute("href", elsewhere)
    await links.first.click()
    await expect(page.locator(f'[data-key="{first}"]')).to_be_in_viewport()
    assert page.url.endswith(first)
    assert reader.faults == []


async def test_files_and_images(server: Server, browser: Browser, clients: Clients) -> None:
    """Each file has a name and a download; images form a grid and open above the conversation."""
    bob = clients("bob")
    guild, channel = await guild_and_channel(bob)
    images = {
        f"kiln{number}.png": (still(width=300 + 200 * number, height=300), "image/png")
        for number in range(3)
    }
    await post_files(bob, channel, images)
    others = {
        "holiday.avi": (b"RIFF\x10\0\0\0AVI LIST" + bytes(500), "video/x-msvideo"),
        "memo.amr": (b"#!AMR\n" + bytes(500), "audio/amr"),
        "Отчёт за май.pdf": (b"%PDF-1.4 " + bytes(500), "application/pdf"),
    }
    await post_files(bob, channel, others)
    ann = await WebUser.open(browser, server, "ann", viewport={"width": 1200, "height": 800})
    page, keys = ann.page, ann.page.keyboard
    await navigate(page, f"/channels/{guild}/{channel}")
    for name in others:
        link = page.get_by_role("link", name=f"Download {name}")
        await expect(link).to_have_attribute("download", name)
    await expect(page.locator("video, audio")).to_have_count(0)
    # The first of three images has a row of its own.
    grid = page.get_by_role("link", name="Open kiln")
    await expect(grid).to_have_count(3)
    tops = [(await item.bounding_box() or {})["y"] for item in await grid.all()]
    assert tops[0] < tops[1] == tops[2]
    address = page.url
    await grid.nth(1).click()
    viewer = page.get_by_role("dialog", name="Images")
    await expect(viewer.get_by_role("img", name="kiln1.png")).to_be_visible()
    await keys.press("ArrowRight")
    await expect(viewer.get_by_role("img", name="kiln2.png")).to_be_visible()
    await expect(viewer.get_by_text("3 of 4")).to_be_visible()
    # The last file is in the next message. The keys still work after the focused button has gone.
    await viewer.get_by_role("button", name="Next image").click()
    await expect(viewer.get_by_role("link", name="Download holiday.avi")).to_be_visible()
    await expect(viewer.get_by_role("button", name="Next image")).to_have_count(0)
    await keys.press("ArrowLeft")
    width = "image => image.getBoundingClientRect().width"
    before = await viewer.get_by_alt_text("kiln2.png").evaluate(width)
    await keys.press("+")
    assert await viewer.get_by_alt_text("kiln2.png").evaluate(width) > before * 1.5
    await keys.press("-")
    await expect(viewer.get_by_role("link", name="Save image")).to_have_attribute(
        "download", "kiln2.png"
    )
    # Back and Escape close it, and leave the conversation where it is.
    await page.go_back()
    await expect(viewer).to_have_count(0)
    assert page.url == address
    await grid.first.click()
    await expect(viewer).to_be_visible()
    await keys.press("Escape")
    await expect(viewer).to_have_count(0)
    assert page.url == address
    await wait_for_history(page)
    await page.go_back()
    await expect(page.get_by_role("heading", name="Friends")).to_be_visible()
    # The media grid has the same files, follows deletions, and leads to their messages.
    await navigate(page, f"/channels/{guild}/{channel}")
    await page.get_by_role("button", name="Media", exact=True).click()
    tiles = page.get_by_role("group", name="Media").get_by_role("button")
    await expect(tiles).to_have_count(4)
    await tiles.first.click()
    await expect(viewer.get_by_text("holiday.avi").first).to_be_visible()
    newer, older = (await bob.get(f"/channels/{channel}/messages?limit=2")).body
    await bob.delete(f"/channels/{channel}/messages/{newer['id']}")
    await expect(viewer.get_by_role("img", name="kiln0.png")).to_be_visible()
    await viewer.get_by_role("button", name="Jump to message").click()
    await expect(page).to_have_url(f"{address}/{older['id']}")
    await expect(tiles).to_have_count(3)
    assert ann.faults == []


async def copy_without_the_clipboard_api(page: Page, bob: Client, channel: str) -> None:
    """Pages on http:// have no navigator.clipboard. The menu copies all the same."""
    path = f"/channels/{channel}/messages"
    reported = (await bob.post(path, {"content": "copy me"})).body["id"]
    await page.evaluate("void Object.defineProperty(navigator, 'clipboard', { value: undefined })")
    await page.get_by_role("article").get_by_text("copy me").click(button="right")
    # The menu stays as it is when its message changes.
    await expect(page.get_by_role("menuitem", name="Reply")).to_be_focused()
    await bob.patch(f"{path}/{reported}", {"content": "copy me now"})
    await expect(page.get_by_role("article").get_by_text("copy me now")).to_be_visible()
    await expect(page.get_by_role("menuitem", name="Reply")).to_be_focused()
    await page.get_by_role("menuitem", name="Copy text").click()
    await expect(page.get_by_text("Copied.")).to_be_visible()
    await page.locator("[data-composer]").focus()
    await page.keyboard.press("ControlOrMeta+v")
    await expect(page.locator("[data-composer]")).to_have_value("copy me now")


async def keep_the_focus_while_saving(page: Page, client: Client, channel: str) -> None:
    """A user goes on while the server saves, and keeps the focus when it answers."""
    keys = page.keyboard
    answer = asyncio.Event()

    async def late(route: Route) -> None:
        await answer.wait()
        await route.continue_()

    await page.route(f"**/messages/{await _last(client, channel)}", late)
    await page.locator("[data-composer]").press("ArrowUp")
    editor = page.get_by_label("Edit message")
    await editor.fill("changed")
    await keys.press("Enter")
    await page.locator("article").first.focus()
    answer.set()
    await expect(editor).to_have_count(0)
    await expect(page.locator("article").first).to_be_focused()
    # Without a detour, the next letters go to the composer.
    await page.locator("[data-composer]").press("ArrowUp")
    await editor.fill("third")
    await keys.press("Enter")
    await expect(page.locator("[data-composer]")).to_be_focused()


async def type_after_a_click(page: Page, ann: Client, channel: str) -> None:
    """A moderator clicks a message and types. Letters are commands only after the arrow keys."""
    keys = page.keyboard
    await page.get_by_text("second", exact=True).click()
    await keys.type("please look")
    await expect(page.locator("[data-composer]")).to_have_value("please look")
    await expect(page.get_by_text("Replying to")).to_have_count(0)
    # A click on a name or a reaction does not turn letters into commands, either.
    await page.get_by_text("first", exact=True).click()
    await keys.press("Delete")
    await expect(page.get_by_role("dialog")).to_have_count(0)
    pins = (await ann.get(f"/channels/{channel}/messages/pins")).body
    assert pins["items"] == []
    # One stop per message: Tab leaves the messages, the arrows go from one to the other and inside.
    await page.locator("[data-composer]").fill("")
    await ann.put(f"/channels/{channel}/messages/{await _last(ann, channel)}/reactions/🔥/@me")
    await expect(page.get_by_role("button", name="🔥, 1 reaction")).to_be_visible()
    await page.locator("[data-composer]").focus()
    for _ in range(3):
        await keys.press("Shift+Tab")
        if await page.evaluate("document.activeElement.matches('article')"):
            break
    await expect(page.locator("article").first).to_be_focused()
    await keys.press("ArrowDown")
    await expect(page.locator("article").last).to_be_focused()
    await keys.press("ArrowRight")
    await expect(page.locator("article").last.locator(":focus")).to_have_count(1)
    await keys.press("Escape")
    await expect(page.locator("article").last).to_be_focused()
    await keys.press("r")
    await expect(page.get_by_text("Replying to ann")).to_be_visible()
    await keys.press("Escape")


async def test_keys_and_menus_act_on_messages(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild, channel = await guild_and_channel(ann)
    for text in ("first", "second"):
        await ann.post(f"/channels/{channel}/messages", {"content": text})
    reader = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    await type_after_a_click(reader.page, ann, channel)
    await keep_the_focus_while_saving(reader.page, ann, channel)
    await copy_without_the_clipboard_api(reader.page, clients("bob"), channel)
    assert reader.faults == []

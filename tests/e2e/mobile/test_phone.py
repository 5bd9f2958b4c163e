"""Hearth on a phone: the installed app, its hints, and the room for fingers and keyboards."""

import asyncio
import re
from collections.abc import Callable
from typing import Any

import pytest
from playwright.async_api import Browser, FilePayload, Locator, Page, expect

from tests.support.e2e.browser import TIMEOUT_MS, WITHOUT_PUSH, WebUser, wait_for_history
from tests.support.e2e.phone import IPHONE, KEYBOARD, PHONE, SMALL, open_tab
from tests.support.harness import Client, Server
from tests.support.samples.images import still

OFFER = """() => {
  const offer = new Event("beforeinstallprompt", { cancelable: true });
  offer.prompt = async () => {
    document.body.dataset.asked = "yes";
    return { outcome: "accepted" };
  };
  dispatchEvent(offer);
}"""
"""Offers to install the page, as Chromium does outside of private windows."""


async def _enter(page: Page, channel: str) -> None:
    """Open a channel of the first community."""
    await open_tab(page, "Communities")
    await page.get_by_role("link", name="Den").tap()
    tree = page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name=channel, exact=True).tap()
    await expect(tree).to_be_hidden()


async def _say(page: Page, text: str) -> None:
    """Send a message by touch."""
    await page.locator("[data-composer]").fill(text)
    await page.get_by_role("button", name="Send", exact=True).tap()


@pytest.mark.whole_browser
async def test_notifications_are_offered(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """An iPhone is told how to install the app, and anybody who missed a mention is asked."""
    phone: Any = {"user_agent": IPHONE, "service_workers": "allow", **PHONE}
    safari = "if (!localStorage.installed) delete window.Notification;"
    me = (await clients("ann").get("/users/@me")).body["id"]  # A later login would show a banner.
    ann = await WebUser.open(browser, server, "ann", safari + WITHOUT_PUSH, **phone)
    page = ann.page
    install = page.get_by_role("region", name="Install Hearth")
    notify = page.get_by_role("region", name="Get notified about mentions?")
    await _enter(page, "general")
    await _say(page, "hello")
    await expect(notify).to_contain_text("Share, then Add to Home Screen")
    await notify.get_by_role("button", name="Not now").tap()
    bob = clients("bob")
    direct = (await bob.post("/users/@me/channels", {"recipient_id": me})).body["id"]
    await bob.post(f"/channels/{direct}/messages", {"content": "Are you there?"})
    await expect(page).to_have_title("(1) #general · Hearth")
    await expect(page.locator("link[rel=icon]")).to_have_attribute("href", re.compile("^data:"))
    await expect(notify).to_have_count(0)
    # The installed app has its own storage.
    await page.evaluate("localStorage.installed = 1; delete localStorage['hearth.alerts.offer']")
    await page.reload()
    await expect(notify).to_be_visible()
    await expect(install).to_have_count(0)
    await page.context.grant_permissions(["notifications"])
    await notify.get_by_role("button", name="Turn on").tap()
    await expect(page.get_by_text("Notifications are on.")).to_be_visible()
    await expect(notify).to_have_count(0)
    # The settings still say how to install the app.
    await page.goto(f"{server.url}/settings/appearance")
    await expect(page.get_by_text("In Safari, tap")).to_be_visible()
    assert ann.faults == []


async def test_the_browser_installs_the_app(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann", **PHONE)
    page = ann.page
    install = page.get_by_role("region", name="Install Hearth")
    await page.evaluate(OFFER)
    await _enter(page, "general")
    await _say(page, "hello")
    await expect(install).to_be_visible()
    # An installed app has no hint.
    await page.evaluate("navigator.standalone = true")
    await page.evaluate(OFFER)
    await expect(install).to_have_count(0)
    await page.reload()
    await page.evaluate(OFFER)
    await install.get_by_role("button", name="Install").tap()
    await expect(install).to_have_count(0)
    await expect(page.locator("body")).to_have_attribute("data-asked", "yes")
    # The settings bring it back when the browser offers it again.
    await page.goto(f"{server.url}/settings/appearance")
    await expect(page.get_by_text("your browser's menu")).to_be_visible()
    await page.evaluate(OFFER)
    await page.get_by_role("button", name="Install").tap()
    await expect(page.locator("body")).to_have_attribute("data-asked", "yes")
    assert ann.faults == []


async def test_other_apps_share_with_a_channel(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The share sheet of a phone posts the form that the manifest describes."""
    phone: Any = {"service_workers": "allow", **PHONE}
    ann = await WebUser.open(browser, server, "ann", **phone)
    page = ann.page
    manifest = await page.evaluate("async () => (await fetch('/manifest.webmanifest')).json()")
    target, fields = manifest["share_target"], manifest["share_target"]["params"]
    await page.evaluate("async () => void (await navigator.serviceWorker.ready)")
    # The share sheet is no page of the client, whose policy forbids forms.
    ann = WebUser(await page.context.new_page())
    page = ann.page
    await page.set_content(f"""
      <form action="{server.url}{target["action"]}" method="{target["method"]}"
            enctype="{target["enctype"]}">
        <input name="{fields["title"]}" value="The kiln">
        <textarea name="{fields["text"]}">It is "hot" & <b>ready</b></textarea>
        <input name="{fields["url"]}" value="https://kiln.example/1">
        <input name="{fields["files"][0]["name"]}" type="file" multiple>
        <button>Share</button>
      </form>""")
    files: list[FilePayload] = [
        {"name": "kiln.png", "mimeType": "image/png", "buffer": still(width=40, height=30)},
        {"name": "kiln.txt", "mimeType": "text/plain", "buffer": b"1220 degrees"},
    ]
    await page.locator("[type=file]").set_input_files(files)
    await page.get_by_role("button", name="Share").tap()
    dialog = page.get_by_role("dialog", name="Share to")
    await expect(dialog).to_contain_text("2 files kiln.png, kiln.txt")
    await dialog.get_by_role("button", name="general Den · Text Channels").tap()
    composer = page.locator("[data-composer]")
    text = 'The kiln\nIt is "hot" & <b>ready</b>\nhttps://kiln.example/1'
    await expect(composer).to_have_value(text)
    attached = page.get_by_role("list", name="Attached files").get_by_role("listitem")
    await expect(attached.get_by_label("Description of")).to_have_count(2)
    # Only the user sends it.
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    channel = (await clients("ann").get(f"/guilds/{guild}")).body["system_channel_id"]
    path = f"/channels/{channel}/messages"
    assert text not in [one["content"] for one in (await clients("ann").get(path)).body]
    # The browser clicks a moment after the tap.
    async with page.expect_response(
        lambda reply: reply.request.method == "POST" and reply.url.endswith(path)
    ):
        await page.get_by_role("button", name="Send", exact=True).tap()
    sent = (await clients("ann").get(path)).body[0]
    assert sent["content"] == text
    assert [attachment["filename"] for attachment in sent["attachments"]] == [
        "kiln.png",
        "kiln.txt",
    ]
    # It is asked for one time only.
    assert not await page.evaluate("caches.has('hearth.shared')")
    assert ann.faults == []


async def test_everything_has_room_on_a_phone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """Commands are in reach of a finger, and notches and the keyboard cover nothing."""
    channel = await _group_of(server, clients)
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/@me/{channel}", **PHONE)
    page = ann.page
    composer = page.locator("[data-composer]")
    await expect(composer).to_be_visible()
    # The header of a group has its commands in a menu, which Back closes.
    more = page.get_by_role("button", name="More", exact=True)
    menu = page.get_by_role("menu", name="More")
    await more.tap()
    await expect(menu.get_by_role("menuitem", name="Group settings")).to_be_visible()
    await wait_for_history(page)
    await page.go_back()
    await expect(menu).to_have_count(0)
    assert page.url.endswith(channel)
    await more.tap()
    await menu.get_by_role("menuitem", name="Add people").tap()
    dialog = page.get_by_role("dialog", name="Add people")
    await expect(dialog).to_be_visible()
    assert await page.evaluate(SMALL) == []
    await page.evaluate(KEYBOARD, 400)
    await _within(dialog, 0, 390, 400)
    await wait_for_history(page)
    await page.go_back()
    await expect(dialog).to_have_count(0)
    await _within(composer, 0, 390, 400)
    await page.evaluate(KEYBOARD, 844)
    assert await page.evaluate(SMALL) == []
    # On its side, the phone has a notch at one end.
    await page.set_viewport_size({"width": 700, "height": 390})
    devtools: Any = await page.context.new_cdp_session(page)
    insets = {"left": 47, "right": 47, "top": 0, "bottom": 21}
    await devtools.send("Emulation.setSafeAreaInsetsOverride", {"insets": insets})
    await _within(composer, 47, 700 - 47, 390 - 21)
    await _within(more, 47, 700 - 47, 390 - 21)
    await open_tab(page, "Communities")
    await _within(page.get_by_role("navigation", name="Tabs"), 47, 700 - 47, 390 - 21)
    await _within(page.get_by_role("button", name="Add a community"), 47, 700 - 47, 390 - 21)
    assert await page.evaluate(SMALL) == []
    assert ann.faults == []


async def _group_of(server: Server, clients: Callable[[str], Client]) -> str:
    """Create a group with ann, bob and cat, and return its ID."""
    ann, bob, cat = clients("ann"), clients("bob"), server.create_user("cat")
    ids = [(await item.get("/users/@me")).body["id"] for item in (ann, bob, cat)]
    for friend, their in ((bob, ids[1]), (cat, ids[2])):
        await ann.put(f"/users/@me/relationships/{their}", {})
        await friend.put(f"/users/@me/relationships/{ids[0]}", {})
    await cat.close()
    return str((await ann.post("/users/@me/channels", {"recipients": ids[1:]})).body["id"])


async def _within(what: Locator, left: float, right: float, bottom: float) -> None:
    """Wait until an element lies inside a part of the screen."""
    inside = """(one, [left, right, bottom]) => new Promise((done) => {
      const look = () => {
        const box = one.getBoundingClientRect();
        if (box.left >= left && box.right <= right && box.top >= 0 && box.bottom <= bottom) done();
        else requestAnimationFrame(look);
      };
      look();
    })"""
    async with asyncio.timeout(TIMEOUT_MS / 1000):
        await what.evaluate(inside, [left, right, bottom])

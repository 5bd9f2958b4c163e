"""Each screen of the web client: no accessibility errors and no overflow, dark and light."""

import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from shutil import copytree
from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate, wait_for_history, wait_indexed
from tests.support.e2e.input_devices import double_clicks
from tests.support.e2e.layout import find_layout_faults
from tests.support.e2e.phone import open_tab
from tests.support.harness import PASSWORD, Client, Server
from tests.support.samples.images import animation, data_uri
from tests.support.variants import variants

GENERAL = re.compile("^general(, draft)?$")
"""The link to the channel, in which another test may have left a draft."""

WIDTHS = {"wide": (1440, "dark"), "middle": (1024, "light"), "narrow": (390, "light")}


@pytest.fixture(autouse=True)
def _double_clicks(monkeypatch: pytest.MonkeyPatch) -> None:
    """The walk also proves that a second click does nothing on any of these screens."""
    double_clicks(monkeypatch)


async def _fill(ann: Client, bob: Client) -> tuple[str, str]:
    """Fill a channel with one message of each kind. Return its path and an invite."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    await ann.patch(f"/channels/{channel}", {"topic": "What is said here"})
    role = (await ann.post(f"/guilds/{guild}/roles", {"name": "Wardens", "color": 0x206694})).body
    me = (await ann.get("/users/@me")).body["id"]
    await ann.put(f"/guilds/{guild}/members/{me}/roles/{role['id']}")
    path = f"/channels/{channel}/messages"
    for content in (
        "x" * 2000,
        f"**all** *of* ||it|| `code` <@{me}> <#{channel}> @everyone https://a.example/ <t:1>",
        "```py\nprint(1)\n```\n> a quote\n- a list\n# a title\n-# small",
        "👍",
    ):
        sent = await ann.post(path, {"content": content})
    await ann.put(f"{path}/{sent.body['id']}/reactions/👍/@me")
    reply = {"content": "yes", "message_reference": {"message_id": sent.body["id"]}}
    await ann.post(path, {**reply, "embeds": [{"title": "T", "description": "D", "color": 255}]})
    await bob.post(path, {"content": "hello from bob"})
    invite = (await ann.post(f"/channels/{channel}/invites", {})).body["code"]
    await wait_indexed(ann, f"/guilds/{guild}", 6)
    return f"/channels/{guild}/{channel}", invite


@dataclass
class Visit:
    """A server with content, and ann in a window of one size."""

    server: Server
    ann: WebUser
    stranger: Page
    eye: Inspector
    path: str
    """Path of a channel with messages of each kind."""
    invite: str
    group: str
    """ID of a group of three with an image."""

    @property
    def narrow(self) -> bool:
        """Whether panes lie over each other."""
        return self.ann.page.viewport_size["width"] <= 768  # type: ignore[index]

    async def open(self, path: str) -> Page:
        """Return ann's page at a path."""
        if self.narrow:
            # The previous test may have left a pane over the page.
            await wait_for_history(self.ann.page)
            await self.ann.page.goto(self.server.url + path)
        else:
            await navigate(self.ann.page, path)
        await self.ann.connected()
        return self.ann.page

    def agree(self) -> None:
        """Check that no fault was found."""
        assert self.ann.faults == []
        assert "\n".join(self.eye.faults) == ""


@pytest_asyncio.fixture(
    scope="module",
    loop_scope="session",
    params=variants("wide", "narrow"),
)
async def visit(
    request: pytest.FixtureRequest,
    chromium: Browser,
    seeded_data: Path,
    tmp_path_factory: pytest.TempPathFactory,
) -> AsyncIterator[Visit]:
    """Ann's visit in a wide or in a narrow window.

    All tests of one size share the server and the page, because both take long to prepare. Each
    test begins with an address of its own.
    """
    server = Server(
        Path(copytree(seeded_data, tmp_path_factory.mktemp("screens") / "data"))
    ).start()
    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    ann, bob, cat = (
        Client(server, 0, server.admin_call("create_token", {"user": name})["token"], name=name)
        for name in ("ann", "bob", "cat")
    )
    path, invite = await _fill(ann, bob)
    server.join(int(path.split("/")[2]), "cat")
    others = [(await item.get("/users/@me")).body["id"] for item in (bob, cat)]
    group = (await ann.post("/users/@me/channels", {"recipients": others})).body["id"]
    await ann.patch(f"/channels/{group}", {"icon": data_uri(animation())})
    for item in (ann, bob, cat):
        await item.close()
    width, scheme = WIDTHS[request.param]
    context: dict[str, Any] = {
        "viewport": {"width": width, "height": 800},
        "color_scheme": scheme,
        "reduced_motion": "reduce",
        "bypass_csp": True,
        "service_workers": "block",
    }
    stranger = await (await chromium.new_context(**context)).new_page()
    reader = await WebUser.open(chromium, server, "ann", **context)
    yield Visit(server, reader, stranger, Inspector(), path, invite, group)
    for page in (stranger, reader.page):
        await page.context.close()
    assert server.stop() == 0
    log = server.log.read_text()
    assert "Traceback" not in log, log


async def test_screens_without_an_account_are_accessible(visit: Visit) -> None:
    """Check the forms to log in and to create accounts, and the voice check."""
    page, eye = visit.stranger, visit.eye
    await page.goto(f"{visit.server.url}/register")
    await expect(page.get_by_role("heading", name="You need an invite")).to_be_visible()
    await eye.look(page, "/register")
    for entry, title in (
        ("/login", "Welcome back"),
        (f"/invite/{visit.invite}", "Join Den"),
        ("/#claim=abc", "This link no longer works"),
        ("/#reset=abc", "This link no longer works"),
    ):
        await navigate(page, entry)
        await expect(page.get_by_role("heading", name=title)).to_be_visible()
        await eye.look(page, entry)
    # The voice check needs no account.
    await navigate(page, "/voice-check")
    await expect(page.get_by_role("heading", name="Voice works on this network.")).to_be_visible()
    await expect(page.get_by_text("Responded in")).to_have_count(2)
    await eye.look(page, "voice check")
    await page.get_by_role("button", name="Test microphone").click()
    await expect(page.get_by_text("Your microphone works.")).to_be_visible()
    await eye.look(page, "voice check with a microphone")
    await page.get_by_role("link", name="Log in").click()
    await expect(page.get_by_role("heading", name="Welcome back")).to_be_visible()
    visit.agree()


BAD_LAYOUT = """
<h1 style="width: 60px; overflow: hidden; white-space: nowrap">announcements</h1>
<button>Mute</button><button style="margin-left: -20px">Leave</button>
<nav aria-label="Channels" style="height: 80px; overflow: auto"><p style="height: 99em"></p></nav>
<span style="display: block; width: 1ch; overflow-wrap: anywhere">99+</span>
<textarea data-composer style="width: 30%"></textarea>
<hr style="width: 200vw">
"""


async def test_the_crawl_finds_each_fault_of_a_layout(visit: Visit) -> None:
    page = await visit.stranger.context.new_page()
    await page.set_content(BAD_LAYOUT)
    await page.get_by_role("textbox").fill("Hello")
    faults = [re.sub(r"\d+", "N", fault) for fault in await find_layout_faults(page)]
    await page.close()
    assert faults == [
        '"Mute" overlaps "Leave"',
        '"announcements" is cut to N letters',
        '"N+" is broken over lines',
        '"Channels" has N% of the height',
        "typed text has N% of the width",
        "the page is wider than the window",
    ]


async def test_a_channel_and_its_panels_are_accessible(visit: Visit) -> None:
    """Check messages, their commands, and what opens beside them."""
    page, eye = await visit.open(visit.path), visit.eye
    await expect(page.locator("article")).to_have_count(6)
    await eye.look(page, "channel")
    # Commands of a message work after the keyboard reached it.
    await page.keyboard.press("F6")
    await page.locator("article").last.focus()
    await expect(page.get_by_role("group", name="Message actions")).to_be_visible()
    await eye.look(page, "message tools")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("menu", name="Message")).to_be_visible()
    await eye.look(page, "menu")
    await page.keyboard.press("Escape")
    await page.get_by_label("Files to attach").set_input_files(
        files=[{"name": "notes.txt", "mimeType": "text/plain", "buffer": b"notes"}]
    )
    if visit.narrow:
        edit = page.get_by_role("button", name="Edit notes.txt")
        await expect(edit).to_be_visible()
        await eye.look(page, "thumbnails")
        await edit.click()
    await expect(page.get_by_role("textbox", name="Description of notes.txt")).to_be_visible()
    await eye.look(page, "files")
    for name, opened in (
        ("Pinned messages", page.get_by_role("complementary", name="Pinned messages")),
        ("Emoji", page.get_by_label("Search emoji")),
    ):
        await page.get_by_role("button", name=name, exact=True).first.click()
        await expect(opened).to_be_visible()
        await eye.look(page, name)
        await page.keyboard.press("Escape")
        await expect(opened).to_be_hidden()
    await page.keyboard.press("Control+k")
    await expect(page.get_by_role("combobox")).to_be_visible()
    await eye.look(page, "Quick switcher")
    await page.keyboard.press("Escape")
    visit.agree()


async def test_the_inbox_and_the_search_are_accessible(visit: Visit) -> None:
    """Check all tabs of the inbox, the times for a reminder, and what a search finds."""
    page = await visit.open(visit.path)
    await expect(page.locator("article")).to_have_count(6)
    await _catch_up(visit.eye, page, narrow=visit.narrow)
    await _search(visit.eye, page)
    visit.agree()


async def test_dialogs_of_a_community_are_accessible(visit: Visit) -> None:
    """Check the dialogs about members, the community and a channel."""
    page, eye = await visit.open(visit.path), visit.eye
    await _people(eye, page)
    if visit.narrow:
        await page.get_by_role("button", name="Channels and communities").click()
        await expect(page.get_by_role("link", name=GENERAL)).to_be_visible()
        await eye.look(page, "navigation")
    menu = page.get_by_role("banner").get_by_role("button", name="Den")
    if await menu.count() == 0:
        menu = page.get_by_role("button", name="Den").first
    for item, opened in (
        ("Invite people", "Invite people to Den"),
        ("Notifications", "Notifications for Den"),
        ("Create channel", "Create channel"),
        ("Delete community", "Delete Den?"),
    ):
        await menu.click()
        await page.get_by_role("menuitem", name=item).click()
        await expect(page.get_by_role("dialog", name=opened)).to_be_visible()
        await eye.look(page, item)
        await page.keyboard.press("Escape")
    await _channel(eye, page, narrow=visit.narrow)
    visit.agree()


async def test_conversations_and_own_settings_are_accessible(visit: Visit) -> None:
    """Check friends, a group, the list of keys, and the settings of the account."""
    page, eye = await visit.open("/channels/@me"), visit.eye
    await expect(page.get_by_text("No friends yet")).to_be_visible()
    await eye.look(page, "friends")
    for tab, button in (("Home", "New message"), ("Communities", "Add a community")):
        if visit.narrow:
            await open_tab(page, tab)
            await eye.look(page, tab)
        await page.get_by_role("button", name=button).click()
        await expect(page.get_by_role("dialog", name=button)).to_be_visible()
        await eye.look(page, button)
        await page.keyboard.press("Escape")
    await navigate(page, f"/channels/@me/{visit.group}")
    await page.get_by_role("button", name="Group settings").click()
    await expect(page.get_by_role("dialog", name="Group settings")).to_be_visible()
    await eye.look(page, "group settings")
    await page.keyboard.press("Escape")
    await eye.look(page, "group")
    await page.keyboard.press("Control+/")
    await expect(page.get_by_role("dialog", name="Keyboard shortcuts")).to_be_visible()
    await eye.look(page, "keys")
    await page.keyboard.press("Escape")
    tabs = (
        "account",
        "privacy",
        "security",
        "sessions",
        "appearance",
        "keys",
        "notifications",
        "voice",
    )
    for tab in tabs:
        await _settings(visit, f"/settings/{tab}")
    await navigate(page, "/settings/security/review")
    await expect(page.get_by_role("button", name=f"Remove {visit.invite}")).to_be_visible()
    await eye.look(page, "review")
    visit.agree()


async def test_settings_of_a_community_are_accessible(visit: Visit) -> None:
    """Check all pages of a community's settings but the one of stickers."""
    page, eye = visit.ann.page, visit.eye
    settings = f"/settings/guild/{visit.path.split('/')[2]}"
    for tab in ("overview", "roles", "invites", "bans", "audit"):
        await _settings(visit, f"{settings}/{tab}")
    entry = page.get_by_role("listitem").filter(has_text="created the role Wardens")
    await entry.get_by_role("button", name="Details").click()
    await eye.look(page, "changes")
    await navigate(page, f"{settings}/emoji")
    await page.get_by_label("Emoji files").set_input_files(
        files=[{"name": "kiln.gif", "mimeType": "image/gif", "buffer": animation()}]
    )
    await expect(page.get_by_label("Emoji 1 name")).to_have_value("kiln")
    await eye.look(page, "new emoji")
    await page.get_by_role("button", name="Add 1 emoji").click()
    await expect(page.get_by_text(":kiln:", exact=True)).to_be_visible()
    await eye.look(page, "emoji")
    visit.agree()


async def test_stickers_are_accessible(visit: Visit) -> None:
    """Check stickers in the settings, in the picker and in a message."""
    page, eye = visit.ann.page, visit.eye
    await navigate(page, f"/settings/guild/{visit.path.split('/')[2]}/stickers")
    await expect(page.get_by_text("No stickers yet.")).to_be_visible()
    await page.get_by_label("Sticker file").set_input_files(
        files=[{"name": "kiln.gif", "mimeType": "image/gif", "buffer": animation()}]
    )
    await expect(page.get_by_label("Name", exact=True)).to_be_visible()
    await eye.look(page, "new sticker")
    await page.get_by_role("button", name="Add sticker").click()
    await page.get_by_role("button", name="Edit kiln").click()
    await eye.look(page, "a sticker is changed")
    await page.get_by_role("button", name="Cancel").click()
    await eye.look(page, "stickers")
    await navigate(page, visit.path)
    await page.get_by_role("button", name="Stickers", exact=True).click()
    tile = page.get_by_role("button", name="kiln")
    await expect(tile).to_be_visible()
    await eye.look(page, "sticker picker")
    await tile.click()
    await expect(page.get_by_role("img", name="Sticker: kiln")).to_be_visible()
    await expect(page.locator("[data-pending]")).to_have_count(0)
    await eye.look(page, "a sticker in a message")
    visit.agree()


async def _people(eye: Inspector, page: Page) -> None:
    """Check a profile, and each dialog for moderators."""
    article = page.locator("article", has_text="hello from bob")
    profile = page.get_by_role("dialog", name="bob's profile")
    for item, title in (
        (None, None),
        ("Change nickname", "bob's nickname"),
        ("Time out", "Time out bob?"),
        ("Kick", "Kick bob?"),
        ("Ban", "Ban bob?"),
    ):
        await article.get_by_role("button", name="bob", exact=True).last.click()
        await expect(profile).to_be_visible()
        if item is None:
            await eye.look(page, "profile")
        else:
            await profile.get_by_role("button", name="More").click()
            await page.get_by_role("menuitem", name=item, exact=True).click()
            await expect(page.get_by_role("dialog", name=title)).to_be_visible()
            await eye.look(page, item)
            await page.keyboard.press("Escape")
        await page.keyboard.press("Escape")
        await expect(page.get_by_role("dialog")).to_have_count(0)


async def _channel(eye: Inspector, page: Page, *, narrow: bool) -> None:
    """Check the settings and permissions of a channel."""
    await page.get_by_role("link", name=GENERAL).click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    dialog = page.get_by_role("dialog", name="#general")

    async def switch_to(tab: str) -> None:
        if narrow:
            await wait_for_history(page)
            await page.go_back()
        await dialog.get_by_role("button" if narrow else "radio", name=tab, exact=True).click()

    if narrow:
        await dialog.get_by_role("button", name="Overview").click()
    await expect(dialog.get_by_label("Topic")).to_be_visible()
    await eye.look(page, "channel settings")
    await switch_to("Permissions")
    await dialog.get_by_text("Advanced permissions").click()
    await expect(dialog.get_by_role("group", name="View channels")).to_be_visible()
    await eye.look(page, "channel permissions")
    await dialog.get_by_label("Check access for").fill("b")
    await expect(page.get_by_role("option", name="bob")).to_be_visible()
    await eye.look(page, "finding a member")
    await page.keyboard.press("Enter")
    await dialog.get_by_role("button", name="View channels: Allowed · Why?").click()
    await eye.look(page, "reasons of a permission")
    await switch_to("Overview")
    await dialog.get_by_role("button", name="Delete").click()
    await expect(page.get_by_role("dialog", name="Delete #general?")).to_be_visible()
    await eye.look(page, "question before deleting")
    await page.keyboard.press("Escape")
    if narrow:
        await dialog.get_by_role("button", name="Back", exact=True).click()
    await dialog.get_by_role("button", name="Close").click()
    await expect(dialog).to_have_count(0)


async def _catch_up(eye: Inspector, page: Page, *, narrow: bool) -> None:
    """Look at the tabs of the inbox, and at the times for a reminder."""
    last = page.locator("[data-timeline] article").last
    await last.click(button="right")
    await page.get_by_role("menuitem", name="Mark unread").click()
    await last.click(button="right")
    await page.get_by_role("menuitem", name="More").click()
    await page.get_by_role("menuitem", name="Save").click()
    if narrow:
        await open_tab(page, "Inbox")
    else:
        await page.get_by_role("button", name="Inbox").click()
    inbox = page.get_by_role("complementary", name="Inbox")
    await inbox.get_by_role("radio", name="Mentions").check()
    await eye.look(page, "Mentions")
    for tab in ("Unread", "Saved"):
        await inbox.get_by_role("radio", name=tab).click()
        await expect(inbox.get_by_role("article")).to_contain_text("hello from bob")
        await eye.look(page, tab)
    await inbox.get_by_role("button", name="Remind me").click()
    await expect(page.get_by_role("dialog", name="Remind me")).to_be_visible()
    await eye.look(page, "reminder")
    await page.keyboard.press("Escape")
    await page.keyboard.press("Escape")
    await expect(inbox).to_be_hidden()
    if narrow:
        await page.keyboard.press("Escape")
    # The last one marks the channel as read.
    await page.keyboard.press("Escape")


async def _search(eye: Inspector, page: Page) -> None:
    """Check the search: empty, with filters, with results and without."""
    await page.get_by_role("button", name="Search", exact=True).click()
    await page.get_by_role("option", name="Search messages").click()
    panel = page.get_by_role("complementary", name="Search")
    box = panel.get_by_role("combobox")
    await panel.get_by_role("button", name="More filters").click()
    await eye.look(page, "search")
    await box.fill("nothing-like-it from:bo")
    await expect(panel.get_by_role("option", name="bob")).to_be_visible()
    await eye.look(page, "filters")
    await box.press("Enter")
    await expect(panel.get_by_text("No results. Try fewer words")).to_be_visible()
    await eye.look(page, "nothing found")
    await panel.get_by_role("button", name="Clear search").click()
    await box.fill("yes")
    await box.press("Enter")
    await expect(panel.locator("mark")).to_have_text(["yes"])
    await eye.look(page, "found")
    await page.keyboard.press("Escape")
    await expect(panel).to_be_hidden()


async def _settings(visit: Visit, path: str) -> None:
    page = visit.ann.page
    await navigate(page, path)
    await expect(page.locator("nav [aria-current=page]").last).to_have_attribute("href", path)
    await expect(page.get_by_role("heading", level=1)).to_be_visible()
    await visit.eye.look(page, path)


@pytest.mark.parametrize("size", variants("wide", "middle", "narrow"))
async def test_every_layout_shows_all_panes(server: Server, browser: Browser, size: str) -> None:
    """Panes are on screen, or open with a button and close with Escape."""
    width, scheme = WIDTHS[size]
    ann = await WebUser.open(
        browser,
        server,
        "ann",
        viewport={"width": width, "height": 800},
        color_scheme=scheme,
        reduced_motion="reduce",
        bypass_csp=True,
    )
    eye = Inspector()
    page = ann.page
    rail = page.get_by_role("navigation", name="Communities")
    if width <= 768:
        await expect(rail).to_be_hidden()
        await open_tab(page, "Communities")
    await rail.get_by_role("link", name="Den").click()
    channel = page.get_by_role("link", name=GENERAL)
    await expect(channel).to_have_attribute("aria-current", "page")
    if width <= 768:
        await channel.click()
        await expect(channel).to_be_hidden()
        await page.get_by_role("button", name="Channels and communities").press("Enter")
        await expect(channel).to_be_visible()
        await page.keyboard.press("Escape")
        await expect(channel).to_be_hidden()
    members = page.get_by_role("complementary", name="Members")
    await expect(members).to_be_visible(visible=width > 1100)
    if width <= 1100:
        await page.get_by_role("button", name="Members").click()
        await expect(members).to_be_visible()
        await eye.look(page, "members")
        await page.keyboard.press("Escape")
        await expect(members).to_be_hidden()
    await ann.say("x" * 2000)
    await ann.expect_messages(["x" * 2000])
    await eye.look(page, "a word of 2,000 letters")
    timeline = page.locator("[data-timeline]")
    assert await timeline.evaluate("log => log.scrollWidth - log.clientWidth") == 0
    assert ann.faults == []
    assert eye.faults == []

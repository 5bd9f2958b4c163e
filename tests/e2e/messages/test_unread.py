"""Marking as unread, the inbox, and saved messages with reminders."""

import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser, logged_in
from tests.support.e2e.phone import Finger
from tests.support.harness import Client, Server


async def _channels(
    ann: Client, bob: Client, names: list[str], reported: list[str]
) -> tuple[str, dict[str, list[str]]]:
    """Create channels in which Bob writes; return the guild, and the messages by channel."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    found: dict[str, list[str]] = {}
    for name in names:
        channel = (await ann.post(f"/guilds/{guild}/channels", {"name": name})).body["id"]
        sent = [
            await bob.post(f"/channels/{channel}/messages", {"content": text}) for text in reported
        ]
        found[channel] = [item.body["id"] for item in sent]
    return guild, found


async def test_messages_are_marked_as_unread(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The other sessions of the user follow at once."""
    guild, found = await _channels(
        clients("ann"), clients("bob"), ["kiln"], ["one", "two", "three"]
    )
    ((channel, _),) = found.items()
    this_tab = await logged_in(browser, server, "ann")
    there = await WebUser.open(browser, server, "ann")
    page = this_tab.page
    unread = there.page.get_by_role("link", name="kiln, unread")
    await there.go("Den")
    await there.page.get_by_role("link", name="general", exact=True).click()
    await expect(there.page.get_by_role("heading", name="Welcome to #general")).to_be_visible()
    await clients("bob").post(f"/channels/{channel}/messages", {"content": "four"})
    await expect(unread).to_be_visible()
    await page.goto(f"{server.url}/channels/{guild}/{channel}")
    # Everything new is in view, so the channel is read.
    await expect(unread).to_have_count(0)
    await page.get_by_text("two", exact=True).click(button="right")
    await page.get_by_role("menuitem", name="Mark unread").click()
    await expect(unread).to_be_visible()
    row = page.locator("[data-key]").filter(has_text="two")
    await expect(row.get_by_text("New", exact=True)).to_be_visible()
    # The channel stays unread while it is on screen, until Escape marks it as read.
    await expect(page.get_by_role("link", name="kiln, unread")).to_be_visible()
    await page.keyboard.press("Escape")
    await expect(unread).to_have_count(0)
    # The key does the same as the menu.
    await page.keyboard.press("F6")
    await page.locator("article").filter(has_text="three").focus()
    await page.keyboard.press("u")
    await expect(unread).to_be_visible()
    assert this_tab.faults == there.faults == []


async def test_one_key_goes_through_the_unread_channels(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    texts = [f"line {number}" for number in range(5)]
    names = ["clay", "glaze", "kiln"]
    guild, found = await _channels(clients("ann"), clients("bob"), names, texts)
    muted = {"channel_overrides": {[*found][1]: {"muted": True}}}
    await clients("ann").patch(f"/users/@me/guilds/{guild}/settings", muted)
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await page.get_by_role("button", name="Inbox").click()
    inbox = page.get_by_role("complementary", name="Inbox")
    await inbox.get_by_role("radio", name="Unread").click()
    cards = inbox.get_by_role("article")
    # The latest comes first, and muted channels stay out.
    await expect(cards).to_have_count(2)
    await expect(cards.first).to_contain_text("#kiln · Den")
    await expect(cards.first).to_contain_text("5 new messages")
    await expect(cards.first).to_contain_text("bob line 4")
    await expect(cards.first).not_to_contain_text("line 1")
    await page.keyboard.press("d")
    await expect(cards).to_have_count(1)
    await expect(cards.first.get_by_role("link")).to_be_focused()
    await expect(cards.first).to_contain_text("#clay · Den")
    await page.keyboard.press("d")
    await expect(inbox.get_by_text("You're all caught up.")).to_be_visible()
    assert ann.faults == []


async def test_a_reply_from_the_backlog_and_escape_lose_nothing(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    me = (await api.get("/users/@me")).body["id"]
    texts = ["first question", "filler\n" * 60, f"<@{me}> second question", "filler\n" * 60]
    guild, found = await _channels(api, clients("bob"), ["kiln"], texts)
    ((channel, (first, *_)),) = found.items()
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}/{first}")
    page = ann.page
    badge = page.get_by_role("button", name="Inbox, 1 new item")

    async def count_mentions() -> int:
        return (await api.get(f"/channels/{channel}/unread-state")).body["mention_count"]

    await expect(page.get_by_text("first question")).to_be_in_viewport()
    await ann.say("yes")
    await expect(page.locator("[data-message-id]").last).to_contain_text("yes")
    await expect(page.locator("[data-message-id]").last).to_be_in_viewport()
    assert await count_mentions() == 1
    await expect(badge).to_be_visible()
    await page.keyboard.press("Escape")
    await expect(page.get_by_text("#kiln is marked as read.")).to_be_visible()
    await expect(badge).to_have_count(0)
    await page.get_by_role("button", name="Undo").click()
    await expect(page.get_by_role("button", name="Undo")).to_have_count(0)
    await expect(badge).to_be_visible()
    # Escape has left the view at the end, below the backlog.
    async with page.expect_response(f"**/{channel}/unread-state"):
        await ann.say("later")
    await expect(badge).to_be_visible()
    assert await count_mentions() == 1
    assert ann.faults == []


async def test_catching_up_in_one_pass(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api, bob = clients("ann"), clients("bob")
    _, found = await _channels(api, bob, ["adults", "clay", "kiln"], ["hello"])
    adults, _, kiln = found
    await api.patch(f"/channels/{adults}", {"nsfw": True})
    await bob.post(f"/channels/{kiln}/messages", {"content": "a long story\n" * 60})
    ann = await WebUser.open(browser, server, "ann", has_touch=True)
    page, keys = ann.page, ann.page.keyboard
    finger = Finger(await page.context.new_cdp_session(page))
    await page.get_by_role("button", name="Inbox").click()
    await page.get_by_role("button", name="Catch up").click()
    dialog = page.get_by_role("dialog", name="Catch up")
    box, hello = dialog.locator("[data-composer]"), dialog.get_by_text("hello")

    # Only the first message fits on the screen.
    await expect(dialog.get_by_role("button", name="Mark read to here")).to_be_visible()
    await keys.press("ArrowRight")
    await expect(dialog).to_contain_text("The rest of #kiln stays unread.")
    await expect(dialog.locator("[data-timeline] h2")).to_contain_text("clay")
    await expect(hello).to_be_in_viewport()
    await keys.press("ArrowUp")
    await keys.press("+")
    await dialog.locator("[data-tile]").first.click()
    await expect(dialog.locator("article [aria-pressed=true]")).to_be_visible()
    await finger.sideways(700, 300, -200)
    await expect(dialog).to_contain_text("#clay is marked as read.")
    await keys.press("Control+z")
    await expect(dialog).to_contain_text("2 left")
    await keys.type("so, done")
    await keys.press("ArrowLeft")
    await expect(box).to_have_value("so, done")
    await finger.sideways(500, 300, 200)
    await expect(dialog).to_contain_text("#clay stays unread. Your draft is saved.")
    await dialog.get_by_role("button", name="Undo").click()
    await dialog.get_by_role("button", name="Send", exact=True).click()
    await expect(dialog.locator("[data-message-id]").last).to_contain_text("so, done")
    await keys.press("ArrowRight")

    # The age gate hides the messages, so they stay unread.
    await expect(dialog.get_by_role("heading", name="#adults")).to_be_visible()
    await expect(dialog.locator("[data-timeline], [data-composer]")).to_have_count(0)
    await keys.press("ArrowRight")
    await expect(dialog).to_contain_text("2 conversations are still unread.")
    await keys.press("Escape")
    cards = page.get_by_role("complementary", name="Inbox").get_by_role("article")
    await expect(dialog).to_have_count(0)
    await expect(cards).to_contain_text(["1 new message", "#adults"])
    # A swipe clears one row, and a tap opens another.
    await finger.drag(cards.first.get_by_role("button"), right=-150)
    await finger.up()
    await expect(cards).to_have_count(1)
    await cards.get_by_role("link").tap()
    await expect(page).to_have_url(re.compile(adults))
    assert ann.faults == []


async def test_saved_messages_and_reminders(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    reported = ["fire the kiln", "buy clay"]
    guild, found = await _channels(clients("ann"), clients("bob"), ["kiln"], reported)
    ((channel, (fire, clay)),) = found.items()
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page = ann.page
    await page.get_by_text("buy clay").click(button="right")
    await page.get_by_role("menuitem", name="More").click()
    await page.get_by_role("menuitem", name="Save").click()
    await expect(page.get_by_text("Saved. Find it in your inbox.")).to_be_visible()
    await page.get_by_text("fire the kiln").click(button="right")
    await page.get_by_role("menuitem", name="More").click()
    await page.get_by_role("menuitem", name="Remind me…").click()
    await page.get_by_role("dialog", name="Remind me").get_by_text("In 1 hour").click()
    await expect(page.get_by_text("Reminder set for")).to_be_visible()
    await page.get_by_role("button", name="Inbox").click()
    inbox = page.get_by_role("complementary", name="Inbox")
    await inbox.get_by_role("radio", name="Saved").click()
    cards = inbox.get_by_role("article")
    await expect(cards).to_have_count(2)
    await expect(cards.first).to_contain_text("Reminder: ")
    # A deleted message leaves a sentence, and no text.
    await clients("bob").delete(f"/channels/{channel}/messages/{clay}")
    await expect(cards.last).to_contain_text("This message was deleted")
    await cards.last.get_by_role("button", name="Remove").click()
    await expect(cards).to_have_count(1)
    # A reminder that comes due while the server is down comes after its start. A slow server needs
    # more time to stop.
    for seconds in (1, 5, 25):
        due = datetime.now(UTC) + timedelta(seconds=seconds)
        path = f"/users/@me/saved-messages/{channel}/{fire}"
        await clients("ann").put(path, {"due_at": due.isoformat()})
        assert server.stop() == 0
        stopped = datetime.now(UTC)
        server.start()
        if stopped < due:
            break
    await ann.connected()
    await expect(page.get_by_text("Reminder: fire the kiln").last).to_be_visible()
    await expect(cards.first).to_contain_text("Reminded: ")
    assert ann.faults == []

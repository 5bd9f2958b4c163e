"""The main path through the web client, from the first account to moderation."""

import re
from collections.abc import Callable
from functools import partial

from playwright.async_api import Browser, Request, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import (
    SENT_MESSAGES,
    WebUser,
    ann_and_bob,
    create_invite,
    navigate,
    visitor,
    wait_for_history,
)
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.e2e.keyboard import Walker
from tests.support.e2e.messages import choose, guild_and_channel
from tests.support.e2e.phone import Finger, open_tab
from tests.support.harness import Client, Server, poll_until
from tests.support.samples.images import still

Clients = Callable[[str], Client]

PNG = still(width=1, height=1)

DROP_FILE = """element => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(["text"], "notes.txt"));
    element.dispatchEvent(new DragEvent("drop", {dataTransfer, bubbles: true, cancelable: true}));
}"""


async def test_links_create_accounts_and_set_passwords(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Claim, invite and reset links work, and one-time codes never stand in a path."""
    claim = server.admin_call("create_claim_link")["link"]
    reset = server.admin_call("create_reset_link", {"user": "bob"})["link"]
    codes = [link.partition("=")[2] for link in (claim, reset)]
    requested: list[str] = []

    def note(request: Request) -> None:
        requested.append(request.url.partition("#")[0])

    owner, guest, bob = [await visitor(browser) for _ in range(3)]
    for reader in (owner, bob):
        reader.page.on("request", note)
    await owner.page.goto(claim)
    await expect(owner.page.get_by_role("heading", name="Set up your server")).to_be_visible()
    # A reload keeps the form, and sends no code.
    await owner.page.reload()
    # Both fields are marked, not only the first.
    await owner.log_in("olga the great!", "short")
    await expect(owner.page.get_by_text("Use lowercase letters, numbers")).to_be_visible()
    await expect(owner.page.get_by_text("Use 8 to 128 characters.")).to_be_visible()
    await owner.page.get_by_label("Username").fill("olga")
    await owner.page.get_by_label("Password").fill("correct horse")
    await owner.page.keyboard.press("Enter")
    await expect(owner.page.get_by_role("heading", name="Create your community")).to_be_visible()
    assert "claim" not in owner.page.url
    await bob.page.goto(reset)
    await bob.page.get_by_label("New password").fill("another horse")
    await bob.page.reload()
    await bob.page.get_by_label("New password").fill("another horse")
    await bob.page.keyboard.press("Enter")
    await bob.connected()
    assert [url for url in requested if any(code in url for code in codes)] == []
    await guest.page.goto(f"{server.url}/invite/{await create_invite(clients('ann'))}")
    await expect(guest.page.get_by_role("heading", name="Join Den")).to_be_visible()
    await guest.log_in("gwen")
    await guest.connected()
    await expect(guest.page.get_by_role("heading", name="general", exact=True)).to_be_visible()
    assert owner.faults == guest.faults == bob.faults == []


async def test_two_users_chat(server: Server, browser: Browser) -> None:
    ann, bob = await ann_and_bob(browser, server)
    members = ann.page.get_by_role("complementary", name="Members")
    await expect(members.get_by_role("heading", name="Online 2")).to_be_visible()
    hostile = "<img src=x onerror=document.title='gone'> & <b>bold</b>"
    await ann.say("hello bob")
    await bob.expect_messages(["hello bob"])
    await bob.page.locator("[data-composer]").press_sequentially("he")
    await expect(ann.page.get_by_text("bob is typing…")).to_be_visible()
    await bob.say(hostile)
    await bob.say("and more")
    await ann.expect_messages(["hello bob", hostile, "and more"])
    # A message without a head takes one line, however wide its time is.
    more = ann.page.locator("[data-timeline] article").filter(has_text="and more")
    assert (await more.evaluate("row => row.clientHeight")) < 30
    await expect(ann.page.get_by_text("is typing")).to_have_count(0)
    assert await ann.page.title() == "#general · Hearth"
    # After a click on a channel, typed text goes to the composer.
    await ann.page.get_by_role("link", name="general", exact=True).click()
    await ann.page.keyboard.type("hi")
    await expect(ann.page.locator("[data-composer]")).to_have_value("hi")
    await ann.page.locator("[data-composer]").fill("")
    # A reload keeps the login and the place.
    await ann.page.reload()
    walker = Walker(ann.page)
    await ann.connected()
    await ann.expect_messages(["hello bob", hostile, "and more"])
    # A log-out leads to the login form.
    await ann.page.get_by_role("button", name="Settings").click()
    # A request that the logout overtakes gets a 401, so let the page finish loading.
    await expect(ann.page.get_by_role("button", name="Log out")).to_be_visible()
    await ann.page.evaluate("new Promise((done) => requestIdleCallback(() => done()))")
    await walker.rest()
    async with ann.page.expect_response("**/auth/logout"):
        await ann.log_out()
    # Only IDs stay: that of the last security alert, and the device's once it has logged in.
    stored = await ann.page.evaluate("Object.keys(localStorage).sort()")
    assert {*stored} - {"hearth-device"} == {"hearth.securityMarks"}
    assert ann.faults == bob.faults == []


async def test_files_are_chosen_pasted_dropped_and_cancelled(
    server: Server, browser: Browser
) -> None:
    """A message has an image with a description and a text file.

    A file that was removed is not sent.
    """
    ann, bob = await ann_and_bob(browser, server)
    page = ann.page
    picker = page.get_by_label("Files to attach")
    await picker.set_input_files(
        files=[
            {"name": "kiln.png", "mimeType": "image/png", "buffer": PNG},
            {"name": "notes.txt", "mimeType": "text/plain", "buffer": b"cone 6" * 1000},
            {"name": "wrong.txt", "mimeType": "text/plain", "buffer": b"no"},
        ]
    )
    files = page.get_by_role("list", name="Files")
    await files.get_by_role("textbox", name="Description of kiln.png").fill("A kiln, from the door")
    await files.get_by_role("button", name="Remove wrong.txt").click()
    await expect(files.get_by_role("listitem")).to_have_count(2)
    await expect(files.get_by_role("progressbar")).to_have_count(0)
    await ann.say("Look")
    await expect(files).to_have_count(0)
    await bob.expect_messages(["Look"])
    image = bob.page.get_by_role("img", name="A kiln, from the door")
    await expect(image).to_have_js_property("naturalWidth", 1)
    link = bob.page.get_by_role("link", name="notes.txt")
    await expect(link).to_contain_text("5.9 KB")
    href = await link.get_attribute("href")
    reply = await bob.page.request.get(f"{server.url}{href}")
    assert (await reply.body()) == b"cone 6" * 1000
    assert "sandbox" in reply.headers["content-security-policy"]
    # A pasted file can be sent without text.
    await page.locator("[data-composer]").evaluate(
        """(area, text) => {
        const data = new DataTransfer();
        data.items.add(new File([text], "pasted.txt", { type: "text/plain" }));
        area.dispatchEvent(new ClipboardEvent("paste", { clipboardData: data, bubbles: true }));
        }""",
        "pasted",
    )
    await expect(files.get_by_role("textbox", name="Description of pasted.txt")).to_be_visible()
    # A file can be dropped anywhere in the window.
    await page.get_by_role("banner").first.evaluate(
        """(banner, text) => {
        const data = new DataTransfer();
        data.items.add(new File([text], "dropped.txt", { type: "text/plain" }));
        const init = { dataTransfer: data, bubbles: true, cancelable: true };
        for (const name of ["dragover", "drop"]) banner.dispatchEvent(new DragEvent(name, init));
        }""",
        "dropped",
    )
    await expect(files.get_by_role("listitem")).to_have_count(2)
    await files.get_by_role("button", name="Remove dropped.txt").click()
    await expect(files.get_by_role("listitem")).to_have_count(1)
    await page.get_by_role("button", name="Send", exact=True).click()
    await expect(bob.page.get_by_role("link", name="pasted.txt")).to_be_visible()
    # A running upload over a slow connection can be cancelled.
    line = await page.context.new_cdp_session(page)
    slow = {"offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": 5_000}
    await line.send("Network.emulateNetworkConditions", slow)
    long = {"name": "long.bin", "mimeType": "application/octet-stream", "buffer": bytes(500_000)}
    async with page.expect_event("requestfailed", lambda request: request.method == "PATCH"):
        async with page.expect_event("request", lambda request: request.method == "PATCH"):
            await picker.set_input_files(files=[long])
        await expect(files.get_by_role("progressbar", name="Uploading long.bin")).to_be_visible()
        await files.get_by_role("button", name="Remove long.bin").click()
    await expect(files).to_have_count(0)
    await line.send("Network.emulateNetworkConditions", {**slow, "uploadThroughput": -1})
    # A damaged image is sent as a file without a preview.
    await picker.set_input_files(
        files=[{"name": "broken.png", "mimeType": "image/png", "buffer": PNG[:40]}]
    )
    await expect(files.get_by_role("progressbar")).to_have_count(0)
    await expect(files.get_by_role("alert")).to_have_count(0)
    await files.get_by_role("button", name="Remove broken.png").click()
    await expect(files).to_have_count(0)
    assert bob.faults == []
    assert [fault for fault in ann.faults if "400" not in fault] == []


async def test_friends_and_direct_messages(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann")
    bob = await WebUser.open(browser, server, "bob")
    await ann.page.get_by_label("Add a friend by username").fill("bob")
    await ann.page.keyboard.press("Enter")
    await bob.page.get_by_role("radio", name="Pending (1)").check()
    await bob.page.get_by_role("button", name="Accept").click()
    await ann.page.get_by_role("button", name="Message bob").click()
    await expect(ann.page.get_by_role("heading", name="bob", exact=True).first).to_be_visible()
    await ann.say("just us two")
    await bob.page.get_by_role("link", name="ann").first.click()
    await bob.expect_messages(["just us two"])
    await bob.say("indeed")
    await ann.expect_messages(["just us two", "indeed"])
    assert ann.faults == bob.faults == []


async def test_a_thread_and_its_channel_are_independent(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    _, channel = await guild_and_channel(ann)
    thread = (await ann.post(f"/channels/{channel}/messages", {"content": "Tea?"})).body["id"]
    await ann.post(f"/channels/{channel}/messages/{thread}/threads", {"name": "Teapot"})
    await ann.post(f"/channels/{thread}/messages", {"content": "Green"})
    bob = await WebUser.open(browser, server, "bob")
    page, keys, inspector = bob.page, bob.page.keyboard, Inspector()
    await bob.go("Den")
    main, panel = page.get_by_role("main"), page.get_by_role("complementary", name="Teapot")
    await main.get_by_role("link", name="Teapot").click()
    await expect(panel.locator("[data-composer]")).to_be_focused()

    sides = (main, channel, "Tea?"), (panel, thread, "Green")
    for side, _, text in sides:
        await choose(side.get_by_text(text, exact=True), "Reply")
        await expect(side.locator("[data-composer]")).to_be_focused()
        await keys.insert_text(f"Re {text}")
    await inspector.look(page, "thread panel")
    for side, channel_id, text in sides:
        await side.locator("[data-composer]").press("Enter")
        await expect(side.locator(SENT_MESSAGES).last).to_have_text(f"Re {text}")
        sent = (await ann.get(f"/channels/{channel_id}/messages")).body[0]
        assert sent["referenced_message"]["content"] == text
        await keys.press("ArrowUp")
        await expect(side.locator("[data-edit]")).to_have_value(f"Re {text}")

    reader = clients("bob")

    async def is_read(channel_id: int) -> bool:
        state = (await reader.get(f"/channels/{channel_id}/unread-state")).body
        return state["last_read_id"] == state["last_message_id"]

    for side, channel_id, _ in sides:
        await side.locator("[data-edit]").press("Escape")
        await expect(side.locator("[data-composer]")).to_be_focused()
        await ann.post(f"/channels/{channel_id}/messages", {"content": "News"})
        await poll_until(partial(is_read, channel_id))

    await main.evaluate(DROP_FILE)
    await expect(main.get_by_text("notes.txt", exact=True)).to_be_visible()
    await expect(panel).not_to_contain_text("notes.txt")
    await panel.get_by_text("News", exact=True).click()
    await keys.type("shh")
    await keys.press("Escape")
    await expect(panel).to_have_count(0)
    await expect(main.locator("[data-composer]")).to_be_focused()
    await page.go_back()
    await expect(panel.locator("[data-composer]")).to_have_value("shh")

    # Text that was meant for a deleted thread must not end up in the channel.
    await ann.delete(f"/channels/{thread}")
    await expect(page.locator("[data-lost]")).to_be_visible()
    await expect(page.locator("[data-composer]")).to_have_count(0)
    assert bob.faults == inspector.faults == []


async def test_an_owner_manages_a_community(server: Server, browser: Browser) -> None:
    """The owner changes the image, adds a channel and a role, and moderates a member."""
    ann, bob = await ann_and_bob(browser, server)
    page = ann.page
    await page.get_by_role("banner").get_by_role("button", name="Den").click()
    await page.get_by_role("menuitem", name="Create channel").click()
    await page.get_by_role("dialog").get_by_label("Name").fill("Staff room")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="staff-room", exact=True)).to_be_visible()
    await expect(bob.page.get_by_role("link", name="staff-room")).to_be_visible()
    # A private channel disappears for bob at once, and the editor says why.
    await page.get_by_role("button", name="More options for staff-room").click()
    await page.get_by_role("menuitem", name="Edit channel").click()
    await page.get_by_role("radio", name="Permissions").check()
    await page.get_by_text("Advanced permissions").click()
    see = page.get_by_role("group", name="View channels")
    await see.get_by_role("button", name="Deny").click()
    await expect(page.get_by_text("1 member will lose access to #staff-room")).to_be_visible()
    await page.get_by_role("button", name="Apply change").click()
    await expect(bob.page.get_by_role("link", name="staff-room")).to_have_count(0)
    await page.get_by_label("Check access for").fill("bo")
    await expect(page.get_by_role("option", name="bob")).to_be_visible()
    await page.keyboard.press("Enter")
    await page.get_by_role("button", name="View channels: Denied · Why?").click()
    await expect(page.get_by_text("This channel denies it for @everyone.")).to_be_visible()
    await expect(page.get_by_text("Result: bob doesn't have “View channels”.")).to_be_visible()
    await page.keyboard.press("Escape")
    # Bob sees the new image of the guild.
    await page.get_by_role("banner").get_by_role("button", name="Den").click()
    await page.get_by_role("menuitem", name="Community settings").click()
    image = {"name": "a.png", "mimeType": "image/png", "buffer": PNG}
    await page.get_by_label("Change icon").set_input_files(files=[image])  # type: ignore[list-item]
    await apply_crop(page)
    icon = bob.page.get_by_role("link", name="Den").locator("img")
    await expect(icon).to_have_attribute("src", re.compile(r"^/cdn/icons/\d+/\w+\.webp"))
    await expect(icon).to_have_js_property("naturalWidth", 1)
    # A role with a color.
    await page.get_by_role("link", name="Roles").click()
    await page.get_by_role("button", name="Create role").click()
    await page.get_by_role("textbox", name="Name").fill("Wardens")
    await page.get_by_label("Display role members separately").check()
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.get_by_role("button", name="Wardens")).to_be_visible()
    await page.keyboard.press("Escape")
    await page.get_by_role("link", name="general", exact=True).click()
    members = page.get_by_role("complementary", name="Members")
    await members.get_by_role("button", name="bob").click()
    profile = page.get_by_role("dialog", name="bob's profile")
    await profile.get_by_role("button", name="Add or remove roles").click()
    await page.get_by_role("menuitemradio", name="Wardens").click()
    await expect(members.get_by_role("heading", name="Wardens 1")).to_be_visible()
    # The page tells bob why he can't post, and then that he was removed.
    await profile.get_by_role("button", name="More").click()
    await page.get_by_role("menuitem", name="Time out").click()
    await page.get_by_label("Reason").fill("too loud")
    await page.get_by_role("dialog").get_by_role("button", name="Time out").click()
    await expect(bob.page.get_by_text("You're timed out until")).to_be_visible()
    await members.get_by_role("button", name="bob").click()
    await profile.get_by_role("button", name="More").click()
    await page.get_by_role("menuitem", name="Ban").click()
    await page.get_by_role("dialog").get_by_role("button", name="Ban").click()
    await expect(bob.page.get_by_role("link", name="Den")).to_have_count(0)
    heading = bob.page.get_by_role("heading", name="You were banned from Den")
    await expect(heading).to_be_visible()
    await navigate(page, f"/settings/guild/{page.url.split('/')[4]}/audit")
    entry = page.get_by_role("listitem").filter(has_text="ann timed out bob")
    await expect(entry).to_contain_text("too loud")
    assert ann.faults == bob.faults == []


async def test_back_and_swipes_move_panes(server: Server, browser: Browser) -> None:
    """Back closes what lies over the messages, and the page below stays; then it goes back."""
    ann = await WebUser.open(
        browser, server, "ann", viewport={"width": 390, "height": 844}, has_touch=True,
        is_mobile=True, reduced_motion="reduce",
    )  # fmt: skip
    page = ann.page
    tree = page.get_by_role("navigation", name="Channels")
    await open_tab(page, "Communities")
    await tree.get_by_role("link", name="general", exact=True).tap()
    await expect(tree).to_be_hidden()
    await wait_for_history(page)
    there = page.url
    finger = Finger(await page.context.new_cdp_session(page))
    members = page.get_by_role("complementary", name="Members")
    await finger.sideways(60, 400, 200)
    await expect(tree).to_be_visible()
    await wait_for_history(page)
    await page.go_forward()
    await expect(tree).to_be_hidden()
    assert page.url == there
    await finger.sideways(370, 400, -200)
    await expect(members).to_be_visible()
    await finger.sideways(120, 400, 200)
    await expect(members).to_be_hidden()
    await open_tab(page, "Inbox")
    inbox = page.get_by_role("complementary", name="Inbox")
    await expect(inbox).to_be_visible()
    await wait_for_history(page)
    await page.go_back()
    await expect(inbox).to_be_hidden()
    await page.get_by_role("button", name="Add a community").tap()
    dialog = page.get_by_role("dialog", name="Add a community")
    await expect(dialog).to_be_visible()
    await wait_for_history(page)
    await page.go_back()
    await expect(dialog).to_have_count(0)
    await finger.sideways(330, 600, -200)
    assert page.url == there
    await expect(page.get_by_role("heading", name="general", exact=True)).to_be_visible()
    await expect(page.locator("main header").get_by_text("Den")).to_be_visible()
    assert ann.faults == []

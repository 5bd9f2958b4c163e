"""The web client: two users chat in two browsers, also while the server restarts."""

import asyncio
import base64
import re
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, expect

from hearth.net.rest.static import CSP, csp_for
from tests.support.e2e.browser import TIMEOUT_MS, WebUser
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.harness import PASSWORD, Client, Server, poll_until
from tests.support.sizes import size

PNG = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg=="
)
"""An image of one pixel."""


async def _both(browser: Browser, server: Server) -> tuple[WebUser, WebUser]:
    """Return ann and bob, both in the guild's channel."""
    ann = await WebUser.open(browser, server, "ann")
    bob = await WebUser.open(browser, server, "bob")
    for reader in (ann, bob):
        await reader.go("Den")
    return ann, bob


async def test_two_users_chat(server: Server, browser: Browser) -> None:
    ann, bob = await _both(browser, server)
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
    await ann.connected()
    await ann.expect_messages(["hello bob", hostile, "and more"])
    # A log-out leads to the login form.
    await ann.page.get_by_role("button", name="Settings").click()
    async with ann.page.expect_response("**/auth/logout"):
        await ann.page.get_by_role("button", name="Log out").click()
    await expect(ann.page.get_by_label("Username", exact=True)).to_be_visible()
    # Only the ID stays by which the server tells a new device from a known one.
    assert await ann.page.evaluate("Object.keys(localStorage)") == ["hearth-device"]
    assert ann.faults == bob.faults == []


async def test_no_message_is_lost_if_the_server_crashes(server: Server, browser: Browser) -> None:
    """After a kill and a restart, both users reconnect, and no message is lost or doubled."""
    ann, bob = await _both(browser, server)
    reported: dict[WebUser, list[str]] = {ann: [], bob: []}
    down: asyncio.Future[int] | None = None
    rounds = size(14, 30)
    for number in range(rounds):
        for reader, name in ((ann, "ann"), (bob, "bob")):
            reported[reader].append(f"{name} {number}")
            await reader.say(reported[reader][-1])
        if number == rounds // 3:
            down = asyncio.ensure_future(asyncio.to_thread(server.kill))
    assert down is not None
    await down
    for reader in (ann, bob):
        await expect(reader.page.get_by_text("Can't reach the server")).to_be_visible()
        await expect(reader.page.locator("[data-pending]").first).to_be_visible()
    acknowledged = {text for reader in (ann, bob) for text in await reader.shown()}
    await asyncio.to_thread(server.start)
    for reader in (ann, bob):
        await reader.connected()
        await expect(reader.page.locator("[data-pending]")).to_have_count(0, timeout=TIMEOUT_MS)
        await expect(reader.page.locator("article")).to_have_count(2 * rounds, timeout=TIMEOUT_MS)
    shown = await ann.shown()
    assert sorted(shown) == sorted(reported[ann] + reported[bob])
    assert acknowledged <= set(shown)
    for reader, name in ((ann, "ann"), (bob, "bob")):
        assert [text for text in shown if text.startswith(name)] == reported[reader]
    await bob.expect_messages(shown)
    # A user who connects later sees the same messages.
    late = await WebUser.open(browser, server, "ann")
    await late.go("Den")
    await expect(late.page.locator("article").last).to_be_visible()
    await late.page.locator("[data-timeline]").evaluate("log => log.scrollTop = 0")
    await late.expect_messages(shown)
    assert server.admin_call("check_storage")["faults"] == []
    assert ann.faults == bob.faults == late.faults == []


@pytest.mark.slow
async def test_sessions_resume_after_a_normal_restart(server: Server, browser: Browser) -> None:
    """Sessions resume after a restart, with the missed messages and none of them twice."""
    ann, bob = await _both(browser, server)
    frames: list[str] = []
    bob.page.on(
        "websocket",
        lambda socket: socket.on("framereceived", lambda data: frames.append(str(data))),
    )
    await ann.say("before")
    await bob.expect_messages(["before"])
    assert await asyncio.to_thread(server.stop) == 0
    await expect(ann.page.get_by_text("Can't reach the server")).to_be_visible()
    await ann.say("meanwhile")
    await asyncio.to_thread(server.start)
    for reader in (ann, bob):
        await reader.connected()
    await bob.say("after")
    for reader in (ann, bob):
        await expect(reader.page.locator("article")).to_have_count(3, timeout=TIMEOUT_MS)
    shown = await ann.shown()
    assert sorted(shown) == ["after", "before", "meanwhile"]
    await bob.expect_messages(shown)
    assert any('"RESUMED"' in frame for frame in frames)
    assert not any('"READY"' in frame for frame in frames)
    assert ann.faults == bob.faults == []


async def test_closing_the_window_keeps_drafts_and_unsent_messages(
    server: Server, browser: Browser
) -> None:
    """The draft, the unsent message and the place come back with the window."""
    context = await browser.new_context()
    ann = WebUser(await context.new_page())
    await ann.page.goto(server.url)
    await ann.log_in("ann")
    await ann.connected()
    await ann.go("Den")
    await asyncio.to_thread(server.kill)
    await expect(ann.page.get_by_text("Can't reach the server")).to_be_visible()
    await ann.say("written while nobody listened")
    await ann.page.locator("[data-composer]").fill("half a thou")
    await ann.page.close()
    await asyncio.to_thread(server.start)
    again = WebUser(await context.new_page())
    await again.page.goto(server.url)
    await again.connected()
    await again.expect_messages(["written while nobody listened"])
    await expect(again.page.locator("[data-composer]")).to_have_value("half a thou")
    assert again.page.url.count("/") == 5
    assert ann.faults == again.faults == []


async def test_messages_can_be_answered_edited_pinned_and_deleted(
    server: Server, browser: Browser
) -> None:
    """Reply, edit, react, pin and delete by keyboard. The other user sees each step."""
    ann, bob = await _both(browser, server)
    keys = ann.page.keyboard
    await bob.say("first")
    await ann.expect_messages(["first"])
    await ann.say("secnod")
    for reader in (ann, bob):
        await reader.expect_messages(["first", "secnod"])
    await ann.page.locator("[data-composer]").press("ArrowUp")
    await expect(ann.page.get_by_label("Edit message")).to_be_focused()
    await keys.press("ControlOrMeta+A")
    await keys.type("second")
    await keys.press("Enter")
    await bob.expect_messages(["first", "second"])
    for reader in (ann, bob):
        await expect(reader.page.get_by_text("edited", exact=True)).to_be_visible()
    await ann.page.locator("article").last.focus()
    await keys.press("ArrowUp")
    await keys.press("r")
    await expect(ann.page.get_by_text("Replying to")).to_be_visible()
    await keys.type("an answer")
    await keys.press("Enter")
    await bob.expect_messages(["first", "second", "an answer"])
    await expect(
        bob.page.locator("article").last.get_by_role("button", name="first")
    ).to_be_visible()
    await ann.page.locator("article").first.focus()
    await keys.press("+")
    await expect(ann.page.get_by_label("Search emoji")).to_be_focused()
    await keys.type("thumbs up")
    await expect(ann.page.locator("[data-tile]").first).to_have_text("👍")
    await keys.press("Enter")
    await expect(bob.page.get_by_role("button", name="👍, 1 reaction")).to_be_visible()
    await bob.page.get_by_role("button", name="👍, 1 reaction").click()
    await expect(ann.page.get_by_role("button", name="👍, 2 reactions")).to_be_visible()
    await ann.page.locator("article").first.focus()
    await keys.press("p")
    await expect(bob.page.get_by_text("ann pinned a message.")).to_be_visible()
    await ann.page.get_by_role("button", name="Pinned messages").click()
    pins = ann.page.get_by_role("complementary", name="Pinned messages")
    await expect(pins.get_by_text("first")).to_be_visible()
    await keys.press("Escape")
    await ann.page.locator("article", has_text="second").last.focus()
    await keys.press("Delete")
    await expect(ann.page.get_by_role("heading", name="Delete this message?")).to_be_visible()
    await keys.press("Enter")
    await bob.expect_messages(["first", "an answer"])
    assert ann.faults == bob.faults == []


async def test_unread_mentions_are_equal_on_two_devices(server: Server, browser: Browser) -> None:
    """A mention counts on both devices of a user, and reading it on one clears both."""
    ann = await WebUser.open(browser, server, "ann")
    other = await WebUser.open(browser, server, "ann")
    bob = await WebUser.open(browser, server, "bob")
    await bob.go("Den")
    await bob.page.locator("[data-composer]").press_sequentially("@an")
    await expect(bob.page.get_by_role("option", name="ann")).to_be_visible()
    await bob.page.keyboard.press("Enter")
    await bob.page.keyboard.type("look")
    await bob.page.keyboard.press("Enter")
    for reader in (ann, other):
        await expect(reader.page.get_by_role("link", name="Den, 1 mention")).to_be_visible()
        await expect(reader.page).to_have_title("(1) Friends · Hearth")
    await ann.page.bring_to_front()
    await ann.go("Den")
    await ann.expect_messages(["@ann look"])
    await expect(other.page.get_by_role("link", name="Den", exact=True)).to_be_visible()
    # The list of recent mentions gets the message a moment later.
    token = server.admin_call("create_token", {"user": "ann"})["token"]
    client = Client(server, 0, token, name="ann")

    async def mentioned() -> object:
        return (await client.get("/users/@me/mentions")).body

    await poll_until(mentioned)
    await client.close()
    await other.page.get_by_role("button", name="Inbox").click()
    inbox = other.page.get_by_role("complementary", name="Inbox")
    await inbox.get_by_role("button", name="Jump").click()
    await other.expect_messages(["@ann look"])
    await inbox.get_by_role("button", name="Done").click()
    await expect(inbox.get_by_text("No recent mentions.")).to_be_visible()
    # A reload shows the same.
    await other.page.reload()
    await other.connected()
    await expect(other.page.get_by_role("link", name="Den", exact=True)).to_be_visible()
    assert ann.faults == other.faults == bob.faults == []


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


async def test_members_change_the_name_and_image_of_a_group(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """Each member can change and remove both, and leave."""
    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    ann, bob, cat = clients("ann"), clients("bob"), clients("cat")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    server.join(int(guild), "cat")
    others = [(await item.get("/users/@me")).body["id"] for item in (bob, cat)]
    group = (await ann.post("/users/@me/channels", {"recipients": others})).body["id"]
    readers = [await WebUser.open(browser, server, name) for name in ("ann", "bob")]
    page, other = (reader.page for reader in readers)
    for item in (page, other):
        await item.goto(f"{server.url}/channels/@me/{group}")
        await expect(item.locator("[data-composer]")).to_be_visible()
    await page.get_by_role("button", name="Group settings").click()
    dialog = page.get_by_role("dialog", name="Group settings")
    await expect(dialog.get_by_label("Name")).to_be_focused()
    await dialog.get_by_label("Change icon").set_input_files(
        files=[{"name": "a.png", "mimeType": "image/png", "buffer": PNG}]
    )
    await apply_crop(page)
    await expect(dialog.locator("img")).to_have_js_property("naturalWidth", 1)
    await dialog.get_by_label("Name").fill("The den")
    await page.keyboard.press("Enter")
    await expect(dialog).to_have_count(0)
    listed = other.get_by_role("navigation", name="Direct messages")
    line = listed.get_by_role("link", name="The den")
    icon = re.compile(rf"^/cdn/channel-icons/{group}/\w+\.webp")
    await expect(line.locator("img")).to_have_attribute("src", icon)
    # In the header, and at the beginning of the messages.
    for place in await other.get_by_role("main").locator("header img").all():
        await expect(place).to_have_attribute("src", icon)
    await expect(other.get_by_role("main").locator("header img")).to_have_count(2)
    await expect(other.get_by_text("ann changed the group icon.")).to_be_visible()
    await expect(other.get_by_text("ann renamed the group to “The den”.")).to_be_visible()
    # Bob removes the image, and leaves.
    await other.get_by_role("button", name="Group settings").click()
    await other.get_by_role("button", name="Remove").click()
    await expect(page.get_by_role("link", name="The den").locator("img")).to_have_count(0)
    await other.get_by_role("button", name="Leave", exact=True).click()
    await expect(other.get_by_role("heading", name="Leave The den?")).to_be_visible()
    await other.get_by_role("button", name="Leave group").click()
    await expect(listed.get_by_role("link", name="The den")).to_have_count(0)
    await expect(page.get_by_text("bob left.")).to_be_visible()
    assert readers[0].faults == readers[1].faults == []


async def test_the_security_policy_blocks_unsafe_scripts(server: Server, browser: Browser) -> None:
    page = await browser.new_page()
    answer = await page.goto(server.url)
    assert answer is not None
    assert answer.headers["content-security-policy"] == csp_for(await answer.body())
    assert re.findall(r"[^ ;]*unsafe[^ ;]*", CSP) == ["'wasm-unsafe-eval'"]
    # Scripts can neither write HTML nor create a policy for it.
    for script in (
        "document.body.innerHTML = '<b>x</b>'",
        "trustedTypes.createPolicy('mine', {})",
    ):
        with pytest.raises(Exception, match=r"Trusted|policy"):
            await page.evaluate(script)


async def test_an_owner_manages_a_community(server: Server, browser: Browser) -> None:
    """The owner changes the image, adds a channel and a role, and moderates a member."""
    ann, bob = await _both(browser, server)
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
    await page.get_by_role("dialog").get_by_role("button", name="Time out").click()
    await expect(bob.page.get_by_text("You're timed out until")).to_be_visible()
    await members.get_by_role("button", name="bob").click()
    await profile.get_by_role("button", name="More").click()
    await page.get_by_role("menuitem", name="Ban").click()
    await page.get_by_role("dialog").get_by_role("button", name="Ban").click()
    await expect(bob.page.get_by_role("link", name="Den")).to_have_count(0)
    heading = bob.page.get_by_role("heading", name="You were banned from Den")
    await expect(heading).to_be_visible()
    assert ann.faults == bob.faults == []


async def test_long_member_lists_are_loaded_in_parts(server: Server, browser: Browser) -> None:
    """The page loads the visible part of a long member list, and follows changes."""
    token = server.admin_call("create_token", {"user": "bob"})["token"]
    bob = Client(server, 0, token, name="bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    for number in range(260):
        name = f"robot{number:03}"
        server.admin_call("create_bot", {"username": name, "owner": "ann"})
        server.admin_call("join_bot", {"user": name, "permissions": 0}, guild_id=int(guild))
    await bob.connect()
    ann = await WebUser.open(browser, server, "ann")
    await ann.go("Den")
    members = ann.page.get_by_role("complementary", name="Members")
    await expect(members.get_by_role("heading", name="Online 2")).to_be_visible()
    await expect(members.get_by_role("heading", name="Offline 260")).to_be_visible()
    await members.evaluate("list => { list.scrollTop = list.scrollHeight }")
    await expect(members.get_by_role("button", name="robot259")).to_be_visible()
    await members.evaluate("list => { list.scrollTop = 0 }")
    await bob.close()
    await expect(members.get_by_role("heading", name="Online 1")).to_be_visible()
    await ann.page.locator("[data-composer]").press_sequentially("@robot259")
    await expect(ann.page.get_by_role("option", name="robot259")).to_be_visible()
    # A typed name mentions a member who was never loaded.
    await ann.say("@robot150 hello")
    await expect(ann.page.get_by_role("button", name="@robot150")).to_be_visible()
    assert ann.faults == []


async def test_files_are_chosen_pasted_dropped_and_cancelled(
    server: Server, browser: Browser
) -> None:
    """A message has an image with a description and a text file.

    A file that was removed is not
    sent.
    """
    ann, bob = await _both(browser, server)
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
    slow = {"offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": 50_000}
    await line.send("Network.emulateNetworkConditions", slow)
    long = {"name": "long.bin", "mimeType": "application/octet-stream", "buffer": bytes(5_000_000)}
    async with page.expect_event("requestfailed", lambda request: request.method == "PUT"):
        async with page.expect_event("request", lambda request: request.method == "PUT"):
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

"""The web client: two users chat in two browsers, also while the server restarts."""

import asyncio
import re
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, expect

from hearth.net.rest.static import CSP, csp_for
from tests.support.e2e.browser import TIMEOUT_MS, WebUser, ann_and_bob
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.e2e.messages import guild_and_channel
from tests.support.gateway_frames import FrameDecoder
from tests.support.harness import PASSWORD, Client, Server, poll_until
from tests.support.samples.images import still
from tests.support.sizes import size

PNG = still(width=1, height=1)


async def test_no_message_is_lost_if_the_server_crashes(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """After a kill and a restart, both users reconnect, and no message is lost or doubled."""
    ann, bob = await ann_and_bob(browser, server)
    reported: dict[WebUser, list[str]] = {ann: [], bob: []}
    down: asyncio.Future[int] | None = None
    rounds = size(8, 30)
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
    api = clients("ann")
    _, channel = await guild_and_channel(api)
    stored = (await api.get(f"/channels/{channel}/messages?limit=100")).body
    assert [message["content"] for message in reversed(stored)] == shown
    assert server.admin_call("check_storage")["faults"] == []
    assert ann.faults == bob.faults == []


LONG_GRACE = """{
  const start = setTimeout;
  window.setTimeout = (run, ms, ...rest) => start(run, rest[0] === "down" ? 120_000 : ms, ...rest);
}"""
"""Makes every restart count as short, however slow the machine is."""

RECORD_TROUBLE = """() => {
  const trouble = /reach the server|[Oo]ffline since|onnecting|Try again|Couldn't/g;
  window.trouble = [];
  new MutationObserver(() => window.trouble.push(...(document.body.innerText.match(trouble) ?? [])))
    .observe(document.body, { subtree: true, childList: true, characterData: true });
}"""


async def test_nobody_notices_a_short_restart_or_crash(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The page shows no error, keeps its state, and then sends what was done meanwhile, once."""
    bob = clients("bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    general = (await bob.get(f"/guilds/{guild}")).body["system_channel_id"]
    history, long = f"/channels/{general}/messages", "Which cone?" + "\nIt matters." * 60
    question = (await bob.post(history, {"content": long})).body["id"]
    await bob.put(f"{history}/{question}/reactions/🔥/@me")
    ann = await WebUser.open(
        browser, server, "ann", LONG_GRACE, path=f"/channels/{guild}/{general}"
    )
    page, composer = ann.page, ann.page.locator("[data-composer]")
    frames: list[str] = []

    def record(socket) -> None:
        assert "compress=deflate-dictionary" in socket.url  # The page has not fallen back.
        decoder = FrameDecoder()
        socket.on("framereceived", lambda data: frames.append(decoder.decode(data) or ""))

    page.on("websocket", record)
    await ann.say("befroe")
    await ann.expect_messages([long, "befroe"])
    await page.evaluate(RECORD_TROUBLE)

    assert await asyncio.to_thread(server.stop) == 0
    await ann.disconnected()
    for _ in range(3):
        await page.get_by_role("button", name="🔥, ").click()
    await ann.say("meanwhile")
    await page.get_by_role("article").filter(has_text="befroe").press("e")
    await page.get_by_label("Edit message").fill("before")
    await page.get_by_label("Edit message").press("Enter")
    await asyncio.to_thread(server.start)
    await ann.expect_messages([long, "before", "meanwhile"])

    async def has_two_reactions() -> bool:
        return (await bob.get(f"{history}/{question}")).body["reactions"][0]["count"] == 2

    await poll_until(has_two_reactions)
    await ann.connected()
    assert any('"RESUMED"' in frame for frame in frames)
    assert not any('"READY"' in frame for frame in frames)

    await composer.fill("half a thought")
    await page.locator("[data-timeline]").dispatch_event("wheel")
    await page.locator("[data-timeline]").evaluate("log => log.scrollTop -= 500")
    await expect(page.get_by_role("button", name="Jump to present")).to_be_visible()
    place = await page.get_by_role("article").first.bounding_box()
    await page.get_by_role("button", name="Create channel").first.click()
    name = page.get_by_role("dialog").get_by_role("textbox").first
    await name.fill("kiln")
    await asyncio.to_thread(server.kill)
    await ann.disconnected()
    await asyncio.to_thread(server.start)
    await bob.post(history, {"content": "after"})
    await ann.expect_messages([long, "before", "meanwhile", "after"])
    await expect(name).to_be_focused()
    await expect(name).to_have_value("kiln")
    await expect(composer).to_have_value("half a thought")
    assert await page.locator("article").first.bounding_box() == place
    assert await page.evaluate("trouble") == []
    assert [fault for fault in ann.faults if "503" not in fault] == []


async def test_messages_can_be_answered_edited_pinned_and_deleted(
    server: Server, browser: Browser
) -> None:
    """Reply, edit, react, pin and delete by keyboard. The other user sees each step."""
    ann, bob = await ann_and_bob(browser, server)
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
    await expect(
        bob.page.get_by_role("article").get_by_text("ann pinned a message.")
    ).to_be_visible()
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


async def test_unread_mentions_are_equal_on_two_devices(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """A mention counts on both devices of a user, and reading it on one clears both."""
    ann = await WebUser.open(browser, server, "ann")
    other = await WebUser.open(browser, server, "ann")
    client = clients("ann")
    _, channel = await guild_and_channel(client)
    ann_id = (await client.get("/users/@me")).body["id"]
    await clients("bob").post(f"/channels/{channel}/messages", {"content": f"<@{ann_id}> look"})
    for reader in (ann, other):
        await expect(reader.page.get_by_role("link", name="Den, 1 mention")).to_be_visible()
        await expect(reader.page).to_have_title("(1) Friends · Hearth")
    await ann.page.bring_to_front()
    await ann.go("Den")
    await ann.expect_messages(["@ann look"])
    await expect(other.page.get_by_role("link", name="Den", exact=True)).to_be_visible()

    # The list of recent mentions gets the message a moment later.
    async def mentioned() -> object:
        return (await client.get("/users/@me/mentions")).body

    await poll_until(mentioned)
    await other.page.get_by_role("button", name="Inbox").click()
    inbox = other.page.get_by_role("complementary", name="Inbox")
    await inbox.get_by_role("link", name="look").click()
    await other.expect_messages(["@ann look"])
    await inbox.get_by_role("button", name="Done").click()
    await expect(inbox.get_by_text("No recent mentions.")).to_be_visible()
    await inbox.get_by_role("button", name="Close").click()
    await expect(other.page.locator("[data-composer]")).to_be_focused()
    # A reload shows the same.
    await other.page.reload()
    await other.connected()
    await expect(other.page.get_by_role("link", name="Den", exact=True)).to_be_visible()
    assert ann.faults == other.faults == []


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
    readers = [
        await WebUser.open(browser, server, name, path=f"/channels/@me/{group}")
        for name in ("ann", "bob")
    ]
    page, other = (reader.page for reader in readers)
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
    listed = other.get_by_role("navigation", name="Home")
    line = listed.get_by_role("link", name="The den")
    icon = re.compile(rf"^/cdn/channel-icons/{group}/\w+\.webp")
    await expect(line.locator("img")).to_have_attribute("src", icon)
    # In the header, and at the beginning of the messages.
    for place in await other.get_by_role("main").locator("header img").all():
        await expect(place).to_have_attribute("src", icon)
    await expect(other.get_by_role("main").locator("header img")).to_have_count(2)
    await expect(
        other.get_by_role("article").get_by_text("ann changed the group icon.")
    ).to_be_visible()
    await expect(
        other.get_by_role("article").get_by_text("ann renamed the group to “The den”.")
    ).to_be_visible()
    # Bob removes the image, and leaves.
    await other.get_by_role("button", name="Group settings").click()
    await other.get_by_role("button", name="Remove").click()
    await expect(page.get_by_role("link", name="The den").locator("img")).to_have_count(0)
    await other.get_by_role("button", name="Leave", exact=True).click()
    await expect(other.get_by_role("heading", name="Leave The den?")).to_be_visible()
    await other.get_by_role("button", name="Leave group").click()
    await expect(listed.get_by_role("link", name="The den")).to_have_count(0)
    await expect(page.get_by_role("article").get_by_text("bob left.")).to_be_visible()
    assert readers[0].faults == readers[1].faults == []


async def test_the_security_policy_blocks_unsafe_scripts(server: Server, browser: Browser) -> None:
    page = await browser.new_page(service_workers="block")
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

"""Friends in the web client: custom status, notes, nicknames, and the members of groups."""

import re
from collections.abc import Callable
from typing import Any
from urllib.parse import urljoin

from playwright.async_api import Browser, Route, expect

from hearth.core.guilds.channels import ChannelType
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, befriend
from tests.support.harness import PASSWORD, Client, Server, poll_until


async def _without_answer(route: Route) -> None:
    """Let the server handle a request, and lose its answer."""
    await route.fetch()
    await route.abort()


async def test_a_custom_status_is_shown_until_its_end(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await WebUser.open(browser, server, "ann", bypass_csp=True)
    bob = await WebUser.open(browser, server, "bob")
    eye = Inspector()
    page = ann.page
    await page.clock.install()
    await page.reload()
    await ann.connected()
    own = page.get_by_role("region", name="You").get_by_role("button").first
    await own.click()
    await page.get_by_role("menuitem", name="Set custom status").click()
    await page.get_by_role("button", name="Choose an emoji").click()
    await page.get_by_label("Search emoji").fill("bread")
    await page.get_by_role("button", name=":bread:").click()
    await page.get_by_label("What's happening?").fill("Baking")
    await page.get_by_role("radio", name="30 minutes").check()
    await eye.look(page, "custom status")
    await page.get_by_role("button", name="Save").click()
    await bob.go("Den")
    members = bob.page.get_by_role("complementary", name="Members")
    await expect(members.get_by_role("button", name="ann")).to_contain_text("🍞Baking")
    row: Any = await members.get_by_role("button", name="ann").element_handle()
    # The status and "Do not disturb" survive a new session.
    await own.click()
    # A reload would cancel a request that hasn't left yet.
    async with page.expect_response("**/users/@me/settings"):
        await page.get_by_role("menuitemradio", name="Do not disturb").click()
    await page.reload()
    await ann.connected()
    await expect(own).to_contain_text("Do not disturb")
    await expect(own).to_contain_text("Baking")
    # The dialog offers the current end first.
    await own.click()
    await page.get_by_role("menuitem", name="Edit custom status").click()
    clear_after = page.get_by_role("group", name="Clear after").get_by_role("radio", checked=True)
    await expect(clear_after).to_have_value(re.compile(r"^\d{4}-.*T"))
    await page.get_by_role("button", name="Cancel").click()
    await page.clock.fast_forward("31:00")
    await expect(own).not_to_contain_text("Baking")
    await expect(members.get_by_role("button", name="ann")).not_to_contain_text("Baking")
    await expect(members.get_by_role("button", name="ann")).to_contain_text("Do not disturb")
    # The row in bob's list is still the same. Otherwise a click could get lost.
    assert await row.evaluate("row => row.isConnected")
    client = clients("ann")

    async def saved() -> bool:
        settings = (await client.get("/users/@me/settings")).body
        return (settings["custom_status"], settings["status"]) == (None, "dnd")

    await poll_until(saved)
    assert eye.faults == ann.faults == bob.faults == []


async def test_friends_have_notes_and_nicknames_and_join_groups(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    for name in ("cat", "dan"):
        server.admin_call("create_user", {"username": name, "password": PASSWORD})
        await befriend(clients("ann"), clients(name))
    await befriend(clients("ann"), clients("bob"))
    ann = await WebUser.open(browser, server, "ann", bypass_csp=True, reduced_motion="reduce")
    eye, page = Inspector(), ann.page
    friends = page.get_by_role("main").get_by_role("listitem")
    await friends.filter(has_text="bob").get_by_role("button").first.click()
    profile = page.get_by_role("dialog", name="bob's profile")
    await profile.get_by_role("textbox", name="Note").fill("owes me a book")
    await eye.look(page, "profile")
    await profile.get_by_role("button", name="More").click()
    await page.get_by_role("menuitem", name="Change friend nickname").click()
    await page.get_by_role("dialog").get_by_label("Nickname").fill("Bobby")
    await page.get_by_role("button", name="Save").click()
    await friends.filter(has_text="Bobby").get_by_role("button").first.click()
    profile = page.get_by_role("dialog", name="Bobby's profile")
    await expect(profile.get_by_role("textbox", name="Note")).to_have_value("owes me a book")
    # A direct message becomes a group of three, and the group grows and shrinks.
    await profile.get_by_role("button", name="Message").click()
    await page.get_by_role("button", name="Show profile").click()
    await profile.get_by_role("button", name="Close").click()
    await page.get_by_role("button", name="Add people").click()
    await page.get_by_role("checkbox", name="cat").check()
    # The answer is lost. The second attempt reports that the first one went through.
    await page.route("**/users/@me/channels", _without_answer, times=1)
    await page.get_by_role("dialog").get_by_role("button", name="Add people").click()
    await expect(page.get_by_text("Can't reach the server")).to_be_visible()
    await page.get_by_role("dialog").get_by_role("button", name="Add people").click()
    await expect(page.get_by_text("already went through")).to_be_visible()
    private = (await clients("ann").get("/users/@me/channels")).body
    (group,) = [item for item in private if item["type"] == ChannelType.GROUP_DM]
    await page.goto(urljoin(page.url, f"/channels/@me/{group['id']}"))
    await ann.connected()
    ann.faults[:] = [fault for fault in ann.faults if "status of 409" not in fault]
    await expect(page.get_by_role("heading", level=1)).to_have_text("Bobby, cat")
    members = page.get_by_role("complementary", name="Members")
    await expect(members.get_by_role("button")).to_contain_text(["ann", "Bobby", "cat"])
    await expect(members.get_by_role("button", name="Group owner")).to_contain_text("ann")
    await page.get_by_role("button", name="Group settings").click()
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("button", name="Add people")).to_be_visible()
    await eye.look(page, "group")
    await dialog.get_by_role("button", name="Add people").click()
    await page.get_by_role("checkbox", name="dan").check()
    await eye.look(page, "add people")
    await page.get_by_role("dialog").get_by_role("button", name="Add people").click()
    await expect(page.get_by_role("article").get_by_text("ann added dan.")).to_be_visible()
    await page.get_by_role("button", name="Group settings").click()
    await page.get_by_role("button", name="Remove cat").click()
    await page.get_by_role("button", name="Remove", exact=True).click()
    await expect(page.get_by_role("heading", level=1)).to_have_text("Bobby, dan")
    assert eye.faults == ann.faults == []


async def test_a_deleted_account_shows_as_deleted_in_an_open_conversation(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    gone, own = server.create_user("gone"), clients("ann")
    await befriend(gone, own)
    dm = (await own.post("/users/@me/channels", {"recipient_id": str(gone.id)})).body["id"]
    await gone.post(f"/channels/{dm}/messages", {"content": "Farewell"})
    await gone.close()
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/@me/{dm}")
    await ann.connected()
    main = ann.page.get_by_role("main")
    await expect(main).to_contain_text("Farewell")
    server.admin_call("delete_user", {"user": "gone"})
    await expect(main).to_contain_text("This account was deleted.")
    await expect(main).to_contain_text("Deleted user")
    await expect(main).not_to_contain_text("gone")
    await expect(main).not_to_contain_text("This is the start of your conversation")


async def test_a_read_only_dm_says_why_and_offers_the_next_step(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    eye, own, bob = Inspector(), clients("ann"), clients("bob")
    bob_id = (await bob.get("/users/@me")).body["id"]
    guild = (await own.get("/users/@me/guilds")).body[0]["id"]
    dm = (await own.post("/users/@me/channels", {"recipient_id": bob_id})).body["id"]
    await bob.post(f"/channels/{dm}/messages", {"content": "Hello"})
    phone = {"width": 320, "height": 640}
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/@me/{dm}", viewport=phone)
    main, composer = ann.page.get_by_role("main"), ann.page.locator("[data-composer]")
    await expect(composer).to_be_visible()

    await own.put(f"/users/@me/relationships/{bob_id}", {"type": 2})
    await expect(main).to_contain_text("You blocked this user")
    await expect(composer).to_have_count(0)
    await eye.look(ann.page, "blocked")
    await main.get_by_role("button", name="Unblock").click()
    await expect(composer).to_be_visible()

    await own.patch("/users/@me/settings", {"restricted_guilds": [guild]})
    await expect(main.get_by_role("button", name="Open privacy settings")).to_be_visible()
    await own.patch("/users/@me/settings", {"restricted_guilds": []})
    await expect(composer).to_be_visible()

    await bob.delete(f"/users/@me/guilds/{guild}")
    await main.get_by_role("button", name="Add friend").click()
    await expect(main.get_by_role("button", name="Friend request sent")).to_be_disabled()
    ann_id = (await own.get("/users/@me")).body["id"]
    await bob.put(f"/users/@me/relationships/{ann_id}", {})
    await expect(composer).to_be_visible()
    assert eye.faults == ann.faults == []


async def test_a_friend_request_by_name_reports_what_it_did(
    server: Server, browser: Browser
) -> None:
    page = (await WebUser.open(browser, server, "ann")).page

    async def add(name: str, result: str) -> None:
        await page.get_by_label("Add a friend by username").fill(name)
        await page.keyboard.press("Enter")
        await expect(page.get_by_text(result)).to_be_visible()

    cat = server.create_user("cat")
    await cat.post("/users/@me/relationships", {"username": "ann"})
    await cat.close()
    await page.get_by_role("radio", name="Pending").check()
    await expect(page.get_by_text("Incoming friend request")).to_be_visible()
    await add("cat", "You're now friends.")
    await add(" @Bob", "Friend request sent.")
    await expect(page.get_by_text("Outgoing friend request")).to_be_visible()
    await add("bob", "You've already sent them a friend request.")

"""User preferences in the web client: language, folders, themes, shortcuts and notes."""

from collections.abc import Callable
from pathlib import Path
from shutil import copytree
from typing import Any

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate
from tests.support.harness import Client, Server


async def test_a_user_chooses_the_language(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    size: Any = {"width": 1024, "height": 768}
    ann = await WebUser.open(
        browser,
        server,
        "ann",
        path="/settings/appearance",
        locale="en-GB",
        viewport=size,
        bypass_csp=True,
    )
    eye = Inspector()
    page = ann.page
    await page.get_by_label("Language").select_option("Deutsch")
    await expect(page.get_by_role("heading", name="Darstellung")).to_be_visible()
    await expect(page.locator("html")).to_have_attribute("lang", "de")
    assert (await clients("ann").get("/users/@me")).body["locale"] == "de"
    await page.get_by_role("button", name="Einstellungen schließen").click()
    await ann.connected()
    await page.get_by_role("link", name="Den").click()
    async with page.expect_request("**/messages") as sent:
        await ann.say("moin")
    assert await (await sent.value).header_value("accept-language") == "de"
    await expect(page.locator("article time[datetime]").last).to_contain_text("Heute um")
    # The longer words fit on one line.
    await page.get_by_role("button", name="Posteingang", exact=True).click()
    tabs = page.get_by_role("complementary", name="Posteingang").get_by_role("radio")
    await expect(tabs).to_have_count(3)
    assert len({(await tab.bounding_box() or {})["y"] for tab in await tabs.all()}) == 1
    await page.keyboard.press("Escape")
    # The first channels of a new community have German names.
    await page.get_by_role("button", name="Community hinzufügen").click()
    await page.get_by_role("button", name="Beginne mit Kanälen und Rollen").click()
    await page.get_by_role("radio", name="Nur das Nötigste").check()
    await page.get_by_label("Name", exact=True).fill("Chor")
    await page.keyboard.press("Enter")
    await page.get_by_role("button", name="Chor öffnen").click()
    await expect(page.get_by_role("heading", name="Willkommen in #allgemein")).to_be_visible()
    guild = await clients("ann").get(f"/guilds/{page.url.split('/')[-2]}")
    assert guild.body["preferred_locale"] == "de"
    for name in ("Textkanäle", "Sprachkanäle"):
        await expect(page.get_by_role("button", name=name, exact=True)).to_be_visible()
    await page.set_viewport_size({"width": 1440, "height": 900})
    await expect(page.get_by_role("button", name="Suche", exact=True)).to_have_text("Suche")
    await eye.look(page, "German channel")
    for base in ("/settings", f"/settings/guild/{guild.body['id']}"):
        await navigate(page, f"{base}/mistyped")
        await expect(page).to_have_url(server.url + base)
    await navigate(page, "/settings/appearance")
    await page.get_by_label("Sprache").select_option("Wie der Browser")
    await expect(page.get_by_role("heading", name="Appearance")).to_be_visible()
    assert eye.faults == ann.faults == []


async def test_communities_are_sorted_into_folders(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    fox, channel = server.guild("Fox", "ann")
    server.guild("Owl", "ann")
    server.join(fox, "bob")
    ann = await WebUser.open(browser, server, "ann", bypass_csp=True, reduced_motion="reduce")
    eye = Inspector()
    page = ann.page
    rail = page.get_by_role("navigation", name="Communities")
    order = rail.locator("a[href^='/channels/'][data-tip]:not([href$='@me'])")
    await expect(order).to_have_count(3)
    await rail.get_by_role("link", name="Fox").drag_to(rail.get_by_role("link", name="Den"))
    folder = rail.get_by_role("button", name="Folder Den, Fox")
    await expect(folder).to_have_attribute("aria-expanded", "false")
    # A closed folder has the marks of its communities.
    me = (await clients("ann").get("/users/@me")).body["id"]
    await clients("bob").post(f"/channels/{channel}/messages", {"content": f"<@{me}> psst"})
    await expect(rail.get_by_role("button", name="Folder Den, Fox, 1 mention")).to_be_visible()
    # By keyboard, a community moves into the folder and out of it.
    owl = rail.get_by_role("link", name="Owl")
    await folder.click()
    await owl.press("Control+Shift+ArrowUp")
    await expect(rail.get_by_role("status")).to_have_text(
        "Owl is 3 of 3 in the folder Den, Fox, Owl."
    )
    await expect(owl).to_be_focused()
    await owl.press("Control+Shift+ArrowDown")
    await expect(rail.get_by_role("status")).to_have_text("Owl is 2 of 2.")
    # By menu, it gets a folder of its own with a name and a color.
    await owl.click(button="right")
    await page.get_by_role("menuitem", name="New folder").click()
    await page.get_by_role("dialog").get_by_label("Name").fill("Birds")
    await page.get_by_role("radio", name="Green").check()
    await eye.look(page, "folder")
    await page.get_by_role("button", name="Save").click()
    await expect(rail.get_by_role("button", name="Folder Birds")).to_be_visible()
    # Other devices have the same order.
    other = await WebUser.open(browser, server, "ann")
    rail = other.page.get_by_role("navigation", name="Communities")
    await expect(rail.locator("[data-rail] > button")).to_have_count(2)
    await rail.get_by_role("button", name="Folder Birds").click(button="right")
    await other.page.get_by_role("menuitem", name="Remove folder").click()
    await expect(page.get_by_role("button", name="Folder Birds")).to_have_count(0)
    assert eye.faults == ann.faults == other.faults == []


async def test_each_theme_is_readable(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann")
    eye = Inspector()
    await ann.go("Den")
    await ann.say("hello")
    for theme in ("Midnight", "High contrast"):
        await navigate(ann.page, "/settings/appearance")
        await ann.page.get_by_role("radio", name=theme).check()
        await eye.look(ann.page, f"{theme} settings")
        await ann.page.get_by_role("button", name="Close settings").click()
        await ann.expect_messages(["hello"])
        await eye.look(ann.page, f"{theme} channel")
    assert eye.faults == ann.faults == []


async def test_a_user_changes_the_keys(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann", path="/settings/keys")
    page, keys = ann.page, ann.page.keyboard
    row = page.get_by_role("listitem").filter(has_text="Open search")
    await row.get_by_role("button").click()
    await keys.press("g")
    await expect(row.get_by_role("alert")).to_have_text("G is used for typing. Add Ctrl or Alt.")
    await keys.press("Control+f")
    await expect(row.get_by_role("alert")).to_contain_text("assigned to “Search messages”.")
    await row.get_by_role("button", name="Reassign").click()
    await expect(row.locator("kbd")).to_have_text(["Ctrl", "F"])
    search = page.get_by_role("listitem").filter(has_text="Search messages")
    await expect(search).to_contain_text("Not set")
    edit = page.get_by_role("button", name="Change shortcut for “Reply”")
    await edit.click()
    await keys.press("a")
    await expect(edit).to_be_visible()
    await page.get_by_role("button", name="Close settings").click()
    await ann.go("Den")
    await keys.press("Control+f")
    await expect(page.get_by_role("combobox", name="Search or jump to…")).to_be_focused()
    await keys.press("Escape")
    await ann.say("hello")
    await ann.expect_messages(["hello"])
    await keys.press("F6")
    await page.locator("article").last.focus()
    await keys.press("a")
    await expect(page.get_by_text("Replying to ann")).to_be_visible()
    # The list has the new keys, and leads to the page that resets them.
    await keys.press("Control+/")
    await page.get_by_role("dialog").get_by_role("button", name="Change shortcuts").click()
    await page.get_by_role("button", name="Reset all").click()
    await expect(row.locator("kbd")).to_have_text(["Ctrl", "K"])
    assert ann.faults == []


async def test_the_channel_list_shows_private_and_unread_channels(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    hidden = [{"id": guild, "type": 0, "deny": str(1 << 10)}]
    path = f"/guilds/{guild}/channels"
    await ann.post(path, {"name": "staff", "permission_overwrites": hidden})
    await ann.post(path, {"name": "late", "nsfw": True})
    for number in range(20):
        last = await ann.post(path, {"name": f"room-{number}"})
    reader = await WebUser.open(
        browser, server, "ann", viewport={"width": 1280, "height": 500}, reduced_motion="reduce"
    )
    await reader.go("Den")
    page = reader.page
    await expect(page.get_by_role("link", name="staff, private")).to_be_visible()
    await expect(page.get_by_role("link", name="late, age-restricted")).to_be_visible()
    await clients("bob").post(f"/channels/{last.body['id']}/messages", {"content": "hello"})
    await page.get_by_role("button", name="Unread below").click()
    await expect(page.get_by_role("link", name="room-19, unread")).to_be_in_viewport()
    await expect(page.get_by_role("button", name="Unread below")).to_have_count(0)
    # A favorite moves to the top, with the focus, and leaves when its channel is deleted.
    rows = page.get_by_role("navigation", name="Channels").get_by_role("link")
    await page.get_by_role("link", name="room-18").click(button="right")
    await page.get_by_role("menuitem", name="Add to favorites").click()
    await expect(rows.first).to_have_text("room-18")
    await expect(rows.first).to_be_focused()
    await ann.put(f"/users/@me/favorite-channels/{last.body['id']}")
    await expect(rows.nth(1)).to_have_text("room-19")
    await ann.delete(f"/channels/{last.body['id']}")
    await expect(rows.nth(1)).to_have_text("staff")
    assert reader.faults == []


async def test_a_notice_says_when_requests_must_wait(
    seeded_data: Path, tmp_path: Path, browser: Browser
) -> None:
    strict = Server(Path(copytree(seeded_data, tmp_path / "data")), scale=1.0).start()
    try:
        ann = await WebUser.open(browser, strict, "ann")
        field = ann.page.get_by_label("Add a friend by username")
        for number in range(11):
            await field.fill(f"nobody{number}")
            await field.press("Enter")
        await expect(ann.page.get_by_text("You're being rate limited.")).to_be_visible()
    finally:
        strict.stop()

"""Users in the web client: the user menu, profiles and their editor, activities, and the rail."""

import re
from collections.abc import Callable

from playwright.async_api import Browser, FilePayload, Locator, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, befriend
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.e2e.messages import DEVELOPER_MODE
from tests.support.e2e.phone import Finger
from tests.support.harness import Client, Server
from tests.support.samples.images import still

Clients = Callable[[str], Client]


def item(page: Page, name: str) -> Locator:
    return page.get_by_role("menuitem", name=name, exact=True)


def member(page: Page, name: str) -> Locator:
    return page.get_by_role("complementary", name="Members").get_by_role("button", name=name)


async def post_greeting(author: Client) -> tuple[str, str]:
    """Post a message that mentions its author, and react to it. Return the user and guild IDs."""
    user_id = (await author.get("/users/@me")).body["id"]
    guild_id = (await author.get("/users/@me/guilds")).body[0]["id"]
    channels = (await author.get(f"/guilds/{guild_id}/channels")).body
    path = next(f"/channels/{c['id']}/messages" for c in channels if c["name"] == "general")
    message = (await author.post(path, {"content": f"I am <@{user_id}>"})).body
    await author.put(f"{path}/{message['id']}/reactions/🎲/@me")
    return user_id, guild_id


async def test_the_user_menu_opens_wherever_a_user_appears(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob_id, guild_id = await post_greeting(clients("bob"))
    await clients("ann").post(f"/guilds/{guild_id}/roles", {"name": "Potters"})
    ann = await WebUser.open(browser, server, "ann", DEVELOPER_MODE, permissions=["clipboard-read"])
    page = ann.page
    await ann.go("Den")
    message = page.locator("article", has_text="I am")
    profile = page.get_by_role("dialog", name="bob's profile")

    await message.get_by_role("button", name="bob", exact=True).click(button="right")
    await item(page, "Mention").click()
    await expect(page.locator("[data-composer]")).to_have_value("@bob ")
    await expect(page.locator("[data-composer]")).to_be_focused()
    await message.get_by_role("button", name="@bob").click(button="right")
    await item(page, "Copy user ID").click()
    await expect(page.get_by_text("Copied")).to_be_visible()
    assert await page.evaluate("navigator.clipboard.readText()") == bob_id

    await member(page, "bob").press("Shift+F10")
    await item(page, "Roles").press("Enter")
    role = page.get_by_role("menuitemcheckbox", name="Potters")
    await role.press("Enter")
    await expect(role).to_be_checked()
    await page.keyboard.press("Escape")
    await expect(member(page, "bob")).to_be_focused()

    # The menu and the profile also work above a modal dialog.
    await message.click(button="right")
    await item(page, "View reactions").click()
    reactor = page.locator("dialog").get_by_role("button", name="bob", exact=True)
    await reactor.click(button="right")
    await item(page, "Add note").click()
    await expect(profile.get_by_role("textbox", name="Note")).to_be_focused()
    await expect(profile.get_by_text("bob", exact=True)).to_have_count(1)
    await expect(profile.get_by_role("button").first).to_have_text("Message")
    await page.keyboard.press("Escape")
    await expect(profile).to_have_count(0)
    await reactor.click(button="right")
    await item(page, "Message").click()
    await expect(page).to_have_url(re.compile(r"/channels/@me/\d+"))
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert ann.faults == []


async def test_activities_mutuals_and_the_rail(
    server: Server, browser: Browser, clients: Clients
) -> None:
    server.admin_call("create_user", {"username": "cat"})
    ann_api, bob, cat = clients("ann"), clients("bob"), clients("cat")
    await befriend(cat, ann_api)
    await befriend(cat, bob)
    ann = await WebUser.open(browser, server, "ann", DEVELOPER_MODE)
    page, inspector = ann.page, Inspector()
    await ann.go("Den")
    await expect(member(page, "ann").get_by_role("img", name="Community owner")).to_be_visible()
    activities = [{"type": 2, "name": "Jazz", "details": "Side B"}, {"type": 4, "state": {"a": 1}}]
    gateway = await bob.connect(presence={"activities": activities})
    await expect(member(page, "bob")).to_contain_text("Listening to Jazz")
    ann_id = (await ann_api.get("/users/@me")).body["id"]
    dm_id = (await bob.post("/users/@me/channels", {"recipient_id": ann_id})).body["id"]
    await bob.post(f"/channels/{dm_id}/messages", {"content": "psst"})

    await member(page, "bob").click()
    profile = page.get_by_role("dialog")
    await expect(profile).to_contain_text("Side B")
    await expect(profile).to_contain_text("1 mutual community")
    await profile.get_by_text("1 mutual friend").click()
    await inspector.look(page, "profile")
    await profile.get_by_role("button", name="cat").click()
    await expect(profile.get_by_role("heading", level=2)).to_have_text("cat")
    await page.keyboard.press("Escape")

    rail = page.get_by_role("navigation", name="Communities")
    await rail.get_by_role("link", name="Den").click(button="right")
    for name in ("Invite people", "Community settings", "Copy community ID"):
        await expect(item(page, name)).to_be_visible()
    await expect(item(page, "Delete community")).to_have_count(0)
    await page.keyboard.press("Escape")
    await rail.get_by_role("link", name="bob, 1").click()
    await ann.expect_messages(["psst"])
    await expect(rail.get_by_role("link", name="bob")).to_have_count(0)
    dm = page.get_by_role("navigation", name="Home").get_by_role("link", name="bob")
    await expect(dm).to_contain_text("Listening to Jazz")
    await gateway.send(3, {"status": "online", "activities": []})
    await expect(dm).not_to_contain_text("Jazz")
    await dm.click(button="right")
    await item(page, "Block").click()
    await page.get_by_role("button", name="Block", exact=True).click()
    await dm.click(button="right")
    await expect(item(page, "Unblock")).to_be_visible()
    await expect(item(page, "Call")).to_have_count(0)
    assert (ann.faults, inspector.faults) == ([], [])


async def choose_image(page: Page, label: str) -> None:
    file = FilePayload(name="photo.png", mimeType="image/png", buffer=still(width=90, height=120))
    await page.get_by_label(label).set_input_files(file)
    await apply_crop(page)


async def test_a_long_press_leads_to_the_profile_editor(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob_api = clients("bob")
    bob_id, guild_id = await post_greeting(bob_api)
    bob = await WebUser.open(
        browser, server, "bob", DEVELOPER_MODE, has_touch=True, reduced_motion="reduce"
    )
    page, inspector = bob.page, Inspector()
    await bob.go("Den")
    message = page.locator("article", has_text="I am")
    finger = Finger(await page.context.new_cdp_session(page))
    author = message.get_by_role("button", name="bob", exact=True)
    await author.hover()
    await finger.down(author)
    await expect(item(page, "Copy user ID")).to_be_visible()
    await finger.up()
    await expect(page.get_by_role("menu")).to_have_count(1)
    await inspector.look(page, "user menu")
    await item(page, "Edit community profile").tap()

    preview = page.get_by_role("figure", name="Preview")
    save = page.get_by_role("button", name="Save")
    await page.get_by_label("Nickname").fill("Bobby")
    await choose_image(page, "Change avatar")
    await expect(preview.get_by_role("heading")).to_have_text("Bobby")
    await page.get_by_label("Profile to edit").select_option(label="Main profile")
    await page.get_by_label("About me").fill("I **glaze**")
    await page.get_by_label("Profile color").fill("#000000")
    await choose_image(page, "Change banner")
    await expect(preview).to_contain_text("I glaze")
    await inspector.look(page, "profile editor")
    await save.click()
    await expect(preview.locator(f"img[src*='/banners/{bob_id}/']")).to_be_visible()
    saved = (await bob_api.get("/users/@me")).body
    assert (saved["accent_color"], saved["bio"], saved["avatar"]) == (0, "I **glaze**", None)

    # The guild profile has kept its draft, and inherits the rest.
    await page.get_by_label("Profile to edit").select_option(label="Den")
    await expect(page.get_by_label("Nickname")).to_have_value("Bobby")
    await save.click()
    guild_avatar = f"img[src*='/guilds/{guild_id}/users/{bob_id}/avatars/']"
    await expect(preview.locator(guild_avatar)).to_be_visible()
    await page.keyboard.press("Escape")
    await message.locator(guild_avatar).tap()
    profile = page.get_by_role("dialog", name="Bobby")
    await expect(profile).to_contain_text("I glaze")
    await expect(profile.locator("[data-banner] img")).to_be_visible()
    assert (bob.faults, inspector.faults) == ([], [])

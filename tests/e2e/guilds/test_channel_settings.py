"""Private channels, and channel, community and role settings."""

import re
from collections.abc import Callable

from playwright.async_api import Browser, Page, expect

from hearth.core.permissions import P
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.e2e.messages import button, choose, guild_and_channel
from tests.support.harness import Client, Server
from tests.support.samples.images import still

Clients = Callable[[str], Client]


async def submit(page: Page, label: str) -> None:
    await button(page, label).click()
    await expect(page.get_by_role("dialog")).to_have_count(0)


async def test_a_moderator_creates_edits_and_duplicates_a_dm(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann, api = clients("ann"), clients("bob")
    guild, _ = await guild_and_channel(ann)
    bob_id = (await api.get("/users/@me")).body["id"]
    rights = {"name": "Mods", "permissions": str(int(P.MANAGE_CHANNELS | P.MANAGE_ROLES))}
    mods = (await ann.post(f"/guilds/{guild}/roles", rights)).body["id"]
    team = (await ann.post(f"/guilds/{guild}/roles", {"name": "Crew"})).body["id"]
    await ann.put(f"/guilds/{guild}/members/{bob_id}/roles/{mods}")
    bob = await WebUser.open(browser, server, "bob")
    page, inspector = bob.page, Inspector()
    await bob.go("Den")
    await button(page, "Den").click()
    await page.get_by_role("menuitem", name="Create channel").click()
    await page.get_by_role("radio", name="Voice").check()
    await page.get_by_label("Name", exact=True).fill("Attic")
    await page.get_by_role("switch", name="Private channel").check()
    await page.get_by_role("checkbox", name="Crew").check()
    await inspector.look(page, "new channel")
    async with page.expect_response(f"**/guilds/{guild}/channels") as response:
        await submit(page, "Create")
    created = await (await response.value).json()
    overwrites, view = created["permission_overwrites"], str(int(P.VIEW_CHANNEL))
    access = {rule["id"]: (rule["allow"], rule["deny"]) for rule in overwrites}
    assert access == {guild: ("0", view), team: (view, "0"), bob_id: (view, "0")}

    tree = page.get_by_role("navigation", name="Channels")
    attic, cellar = (tree.get_by_role("link", name=name) for name in ("Attic", "Cellar"))
    await choose(attic, "Edit channel")
    await page.get_by_role("slider", name="Bitrate").fill("96000")
    await page.get_by_label("User limit").fill("5")
    await page.get_by_label("Video quality").select_option("2")
    await page.get_by_role("switch", name="Age-restricted").check()
    await inspector.look(page, "voice settings")
    await submit(page, "Save")
    await expect(attic).to_have_accessible_name(re.compile("private, age-restricted"))
    await choose(attic, "Duplicate channel")
    await page.get_by_label("Name", exact=True).fill("Cellar")
    await submit(page, "Create")
    copy_id = page.url.rpartition("/")[2]
    copy = (await ann.get(f"/channels/{copy_id}")).body
    settings = [copy[key] for key in ("bitrate", "user_limit", "video_quality_mode", "nsfw")]
    assert (copy["name"], settings) == ("Cellar", [96000, 5, 2, True])
    assert copy["permission_overwrites"] == overwrites
    await choose(cellar, "Edit channel")
    await page.get_by_role("radio", name="Permissions").check()
    await page.get_by_role("switch", name="Private channel").uncheck()
    await submit(page, "Save")
    await expect(cellar).not_to_have_accessible_name(re.compile("private"))

    mutes = {channel_id: {"muted": True} for channel_id in (created["id"], copy_id)}
    await api.patch(f"/users/@me/guilds/{guild}/settings", {"channel_overrides": mutes})
    await button(page, "Den").click()
    await page.get_by_role("menuitemcheckbox", name="Hide muted channels").click()
    await expect(attic).to_have_count(0)
    await expect(cellar).to_be_visible()
    assert bob.faults == inspector.faults == []


async def test_roles_and_community_settings(
    server: Server, browser: Browser, clients: Clients
) -> None:
    api = clients("ann")
    guild, channel = await guild_and_channel(api)
    await clients("bob").post(f"/channels/{channel}/messages", {"content": "Hello"})
    for name in ("Red", "Green", "Blue"):
        await api.post(f"/guilds/{guild}/roles", {"name": name})
    ann = await WebUser.open(browser, server, "ann")
    page, inspector = ann.page, Inspector()
    await ann.go("Den")
    await button(page, "Den").click()
    await page.get_by_role("menuitem", name="Community settings").click()

    async def upload(label: str) -> None:
        await page.get_by_label(label).set_input_files(
            {"name": "image.png", "mimeType": "image/png", "buffer": still()}
        )
        await apply_crop(page)

    await upload("Change banner")
    for label in ("Inactive channel", "Rules channel"):
        async with page.expect_response(f"**/guilds/{guild}"):
            await page.get_by_label(label).select_option(index=1)
    async with page.expect_response(f"**/guilds/{guild}"):
        await page.get_by_role("radio", name="1 minute").click()
    saved = (await api.get(f"/guilds/{guild}")).body
    assert (saved["afk_timeout"], saved["rules_channel_id"]) == (60, channel)

    search = page.get_by_label("Search settings")
    await search.fill("role color")
    await expect(page.get_by_role("navigation").get_by_role("link")).to_have_count(1)
    await search.press("Enter")
    await search.press("Escape")
    await expect(page.get_by_role("link", name="Overview")).to_be_visible()
    await expect(page.get_by_role("textbox", name="Name")).to_have_value("Red")
    rows = page.locator("[data-sort]")
    handle = rows.filter(has_text="Red").get_by_role("button", name="reorder")
    await handle.drag_to(rows.last)
    await expect(rows).to_have_text(["Green", "Blue", "Red"])
    for key in ("ArrowUp", "ArrowUp"):
        await handle.press(key)
    await expect(rows).to_have_text(["Red", "Green", "Blue"])
    await expect(handle).to_be_focused()
    await upload("Choose image")
    await page.get_by_role("radio", name="Teal").check()
    await inspector.look(page, "role display")
    async with page.expect_response(re.compile(r"/roles/\d+$")) as response:
        await button(page, "Save").click()
    assert (await (await response.value).json())["color"] == 0x12A594
    await page.get_by_role("radio", name="Permissions").check()
    await expect(page.get_by_role("switch").last).to_have_accessible_name("Administrator")
    await page.get_by_label("Search permissions").fill("ban members")
    await expect(page.get_by_role("switch")).to_have_count(1)
    await page.get_by_role("radio", name="Members").check()
    await page.get_by_role("combobox", name="Add member").fill("bob")
    await page.keyboard.press("Enter")
    await expect(button(page, "Remove bob")).to_be_visible()
    await expect(rows.get_by_role("button").first).to_have_accessible_description("1 member")
    await inspector.look(page, "role members")
    await page.keyboard.press("Escape")
    icon = page.get_by_role("article").get_by_role("img", name="Red").locator("img")
    for image in (icon, page.locator("nav img[src*=banners]")):
        await expect(image).not_to_have_js_property("naturalWidth", 0)
    assert ann.faults == inspector.faults == []

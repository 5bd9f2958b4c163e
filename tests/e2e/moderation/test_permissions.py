"""Permission screens: no misclick deletes, exposes or overwrites anything."""

import re
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.browser import WebUser, navigate
from tests.support.harness import PASSWORD, Client, Server
from tests.support.variants import variants

Clients = Callable[[str], Client]

VIEW = 1 << 10


async def overlap(one: Locator, other: Locator) -> bool:
    """Return whether two elements cover a common part of the page."""
    a, b = await one.bounding_box(), await other.bounding_box()
    assert a is not None
    assert b is not None
    apart = (
        a["x"] + a["width"] <= b["x"]
        or b["x"] + b["width"] <= a["x"]
        or a["y"] + a["height"] <= b["y"]
        or b["y"] + b["height"] <= a["y"]
    )
    return not apart


async def ask_twice(page: Page, button: Locator, title: str, action: str) -> Locator:
    """Double-click a button that deletes, and return the button that would do it."""
    await button.scroll_into_view_if_needed()
    box = await button.bounding_box()
    assert box is not None
    await page.mouse.dblclick(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
    question = page.get_by_role("dialog", name=title)
    await expect(question).to_be_visible()
    confirm = question.get_by_role("button", name=action, exact=True)
    await expect(confirm).not_to_be_focused()
    assert not await overlap(button, confirm)
    return confirm


@pytest.mark.parametrize("width", variants(1440, 390))
async def test_a_double_click_deletes_nothing(
    server: Server, browser: Browser, clients: Clients, width: int
) -> None:
    """Channels, roles and groups: a question names the thing, with its button elsewhere."""
    ann, bob = clients("ann"), clients("bob")
    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    server.join(int(guild), "cat")
    channel = (await ann.post(f"/guilds/{guild}/channels", {"name": "kiln"})).body["id"]
    await ann.post(f"/guilds/{guild}/roles", {"name": "Wardens"})
    others = [(await item.get("/users/@me")).body["id"] for item in (bob, clients("cat"))]
    group = (await ann.post("/users/@me/channels", {"recipients": others})).body["id"]
    await ann.patch(f"/channels/{group}", {"name": "The den"})
    reader = await WebUser.open(
        browser,
        server,
        "ann",
        path=f"/channels/{guild}/{channel}",
        viewport={"width": width, "height": 844},
        reduced_motion="reduce",
    )
    page = reader.page
    await expect(page.locator("[data-composer]")).to_be_visible()
    if width < 1000:
        await page.get_by_role("button", name="Channels and communities").click()
    await page.get_by_role("button", name="More options for kiln").click()
    await page.get_by_role("menuitem", name="Edit channel").click()
    settings = page.get_by_role("dialog", name="#kiln", exact=True)
    if width < 1000:
        await settings.get_by_role("button", name="Overview").click()
    delete = settings.get_by_role("button", name="Delete", exact=True)
    confirm = await ask_twice(page, delete, "Delete #kiln?", "Delete channel")
    assert (await ann.get(f"/channels/{channel}")).status == 200
    # "Cancel" goes back to the settings, with everything that was typed.
    question = page.get_by_role("dialog", name="Delete #kiln?")
    await question.get_by_role("button", name="Cancel").click()
    await expect(question).to_have_count(0)
    # By keyboard, "Cancel" has the focus: a second Enter deletes nothing.
    await delete.press("Enter")
    await expect(question.get_by_role("button", name="Cancel")).to_be_focused()
    await page.keyboard.press("Enter")
    await expect(question).to_have_count(0)
    await delete.click()
    await confirm.click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert (await ann.get(f"/channels/{channel}")).status == 404

    await navigate(page, f"/settings/guild/{guild}/roles")
    await page.get_by_role("button", name="Wardens").click()
    delete = page.get_by_role("button", name="Delete", exact=True)
    confirm = await ask_twice(page, delete, "Delete the role Wardens?", "Delete role")
    await confirm.click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    await expect(page).to_have_url(f"{server.url}/settings/guild/{guild}/roles")
    await expect(page.get_by_role("button", name="Wardens")).to_have_count(0)

    await navigate(page, f"/channels/@me/{group}")
    await page.get_by_role("button", name="Group settings").click()
    leave = page.get_by_role("dialog", name="Group settings").get_by_role("button", name="Leave")
    confirm = await ask_twice(page, leave, "Leave The den?", "Leave group")
    await confirm.click()
    landing = "Home" if width == 390 else "Friends"
    await expect(page.get_by_role("heading", name=landing)).to_be_visible()
    assert reader.faults == []


async def test_a_member_loses_a_categorys_channels_and_then_the_community(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Channels with the category's permissions follow it; the dialog names them and the others."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    category = (await ann.post(f"/guilds/{guild}/channels", {"name": "Staff", "type": 4})).body
    created = {
        name: (
            await ann.post(f"/guilds/{guild}/channels", {"name": name, "parent_id": category["id"]})
        ).body["id"]
        for name in ("plans", "money", "lobby")
    }
    rule = {"type": 0, "allow": str(VIEW), "deny": "0"}
    await ann.put(f"/channels/{created['lobby']}/permissions/{guild}", rule)
    reader = await WebUser.open(browser, server, "ann")
    bob = await WebUser.open(browser, server, "bob")
    for item in (reader, bob):
        await item.go("Den")
    page = reader.page
    await page.get_by_role("button", name="More options for Staff").click()
    await page.get_by_role("menuitem", name="Edit category").click()
    dialog = page.get_by_role("dialog", name="Staff", exact=True)
    await dialog.get_by_role("radio", name="Permissions").check()
    follows = dialog.get_by_text("Changes here also apply to 2 channels: #")
    await expect(follows).to_contain_text("#plans")
    await expect(follows).to_contain_text("#money")
    await expect(
        dialog.get_by_text("#lobby has its own permissions and won't change.")
    ).to_be_visible()
    await dialog.get_by_text("Advanced permissions").click()
    view = dialog.get_by_role("group", name="View channels")
    await view.get_by_role("button", name="Deny").click()
    await page.get_by_role("button", name="Apply change").click()
    tree = bob.page.get_by_role("navigation", name="Channels")
    await expect(tree.get_by_role("link", name="plans")).to_have_count(0)
    await expect(tree.get_by_role("link", name="money")).to_have_count(0)
    await expect(tree.get_by_role("link", name="lobby")).to_be_visible()
    await expect(follows).to_be_visible()
    await page.keyboard.press("Escape")
    # The other direction: a channel takes the permissions of its category.
    await page.get_by_role("button", name="More options for lobby").click()
    await page.get_by_role("menuitem", name="Edit channel").click()
    dialog = page.get_by_role("dialog", name="#lobby", exact=True)
    await dialog.get_by_role("radio", name="Permissions").check()
    await dialog.get_by_role("button", name="Sync now").click()
    await page.get_by_role("button", name="Apply change").click()
    await expect(dialog.get_by_text(re.compile("^Synced with category"))).to_be_visible()
    await expect(tree.get_by_role("link", name="lobby")).to_have_count(0)

    # A removed member is told so on pages outside the community too.
    await bob.page.get_by_role("link", name="Home").click()
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    await ann.delete(f"/guilds/{guild}/members/{bob_id}")
    await expect(bob.page.get_by_text("You were removed from Den.")).to_be_visible()
    await expect(bob.page.get_by_role("link", name="Den")).to_have_count(0)
    assert reader.faults == bob.faults == []


async def test_unsaved_role_changes_are_kept(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """They outlive a look at another role, and a change by someone else is named and kept."""
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    me = (await bob.get("/users/@me")).body["id"]
    keepers = {"name": "Keepers", "permissions": str(1 << 28 | 1 << 1)}
    high = (await ann.post(f"/guilds/{guild}/roles", keepers)).body["id"]
    role = (await ann.post(f"/guilds/{guild}/roles", {"name": "Wardens", "permissions": "0"})).body
    await ann.patch(f"/guilds/{guild}/roles", [{"id": high, "position": 2}])
    await ann.put(f"/guilds/{guild}/members/{me}/roles/{high}")
    reader = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/roles")
    page = reader.page
    wardens = page.get_by_role("button", name="Wardens")
    await wardens.click()
    # A role without a color says so, and is not black.
    await expect(page.get_by_role("radio", name="No color")).to_be_checked()
    await page.get_by_role("radio", name="Permissions").check()
    await page.get_by_role("switch", name="Ban members").check()
    await page.get_by_role("button", name="Keepers").click()
    await expect(page.get_by_role("switch", name="Ban members")).not_to_be_checked()
    await expect(wardens).to_contain_text("Unsaved changes")
    await wardens.click()
    await expect(page.get_by_role("switch", name="Ban members")).to_be_checked()
    # Bob changes another permission of the same role. Neither change is lost.
    change = {"permissions": str(1 << 1)}
    assert (await bob.patch(f"/guilds/{guild}/roles/{role['id']}", change)).status == 200
    await expect(page.get_by_text("bob changed this role while you were editing.")).to_be_visible()
    await expect(page.get_by_role("switch", name="Kick members")).to_be_checked()
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.get_by_text("Saved.")).to_be_visible()
    await expect(page.get_by_text("Unsaved changes")).to_have_count(0)
    found = (await ann.get(f"/guilds/{guild}/roles")).body
    (saved,) = [item["permissions"] for item in found if item["id"] == role["id"]]
    assert int(saved) == 1 << 1 | 1 << 2
    assert reader.faults == []

"""Role menus and the role for new members: an owner sets them up, and a member picks on a phone."""

import os
import re
from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.scenarios import scenario
from tests.support.harness import PASSWORD, Client, Server

SCREENSHOTS = os.environ.get("HEARTH_SHOTS")
WINDOWS = (360, 740, "dark"), (1280, 800, "light")
PHONE = {"viewport": {"width": 360, "height": 740}, "has_touch": True, "is_mobile": True}

# Keys and taps fire `click` too, unlike pointer events.
COUNT_CLICKS = "window.clicks = 0; addEventListener('click', () => clicks++, true)"


@scenario
async def test_an_owner_offers_roles_and_a_member_picks_them(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api, inspector = clients("ann"), Inspector(axe_width=1280)
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    channels = (await api.get(f"/guilds/{guild}/channels")).body
    channel = next(item["id"] for item in channels if item["type"] == 0)
    roles: dict[str, str] = {}
    for name in "Potter", "Художник", "Night owl", "Member":
        created = await api.post(f"/guilds/{guild}/roles", {"name": name, "permissions": 0})
        roles[name] = created.body["id"]

    async def roles_of(name: str) -> set[str]:
        member = await clients(name).get(f"/users/@me/guilds/{guild}/member")
        return {name for name, id in roles.items() if id in member.body["roles"]}

    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page, dialog = ann.page, ann.page.get_by_role("dialog")

    # Another bot's old message only needs a confirmation.
    text = f"React for a role:\n🦉 night owl\n🎨 <@&{roles['Художник']}>"
    old = (await api.post(f"/channels/{channel}/messages", {"content": text})).body["id"]
    await api.call("PUT", f"/channels/{channel}/messages/{old}/reactions/🦉/@me")
    await page.get_by_text("React for a role").click(button="right", position={"x": 20, "y": 8})
    await page.get_by_role("menuitem", name="More").click()
    await page.get_by_role("menuitem", name="Role menu").click()
    await expect(dialog.get_by_role("combobox", name="Role 1")).to_have_value(roles["Night owl"])
    await expect(dialog.get_by_role("combobox", name="Role 2")).to_have_value(roles["Художник"])
    await inspector.look(page, "revive")
    await dialog.get_by_role("button", name="Save").click()
    await expect(dialog).to_have_count(0)

    await page.get_by_role("button", name="Den", exact=True).click()
    await page.get_by_role("menuitem", name="Community settings").click()
    await page.get_by_role("link", name="Integrations").click()
    await page.evaluate(COUNT_CLICKS)
    await page.get_by_role("button", name="Create role menu").click()
    for name in "Potter", "Художник":
        await dialog.get_by_role("checkbox", name=name).check()
    await dialog.get_by_role("switch", name="Only one role at a time").check()
    await inspector.look_in_windows(page, "new menu", *WINDOWS, screenshots=SCREENSHOTS)
    await dialog.get_by_role("button", name="Post menu").click()
    assert await page.evaluate("clicks") == 5
    await expect(page.get_by_text("Potter, Художник")).to_be_visible()
    await page.get_by_role("button", name="Choose role").click()
    await dialog.get_by_label("Role", exact=True).select_option(label="Member")
    await inspector.look(page, "role for new members")
    await dialog.get_by_role("button", name="Save").click()
    await expect(page.get_by_role("button", name="Change role")).to_be_visible()

    await server.create_user("dan", PASSWORD).close()
    invite = (await api.post(f"/channels/{channel}/invites", {})).body["code"]
    await clients("dan").post(f"/invites/{invite}", {})
    dan = await WebUser.open(browser, server, "dan", path=f"/channels/{guild}/{channel}", **PHONE)
    potter = dan.page.get_by_role("button", name="Potter", exact=True)
    painter = dan.page.get_by_role("button", name="Художник", exact=True).and_(
        dan.page.locator("[aria-pressed]")
    )
    await painter.tap()
    await expect(painter).to_have_attribute("aria-pressed", "true")
    await potter.tap()
    await expect(painter).to_have_attribute("aria-pressed", "false")
    async with dan.page.expect_response("**/reactions/*/@me"):
        await dan.page.get_by_role("button", name="🦉").tap()
    assert await roles_of("dan") == {"Member", "Potter", "Night owl"}
    await inspector.look(dan.page, "menus")

    await api.patch(f"/guilds/{guild}/roles/{roles['Художник']}", {"permissions": "2"})
    await expect(page.get_by_text("Nobody can get Художник")).to_have_count(2)
    await inspector.look(page, "automations")
    await painter.tap()
    await expect(dan.page.get_by_text("This role isn't available right now").first).to_be_visible()
    await page.get_by_role("button", name="Remove role menu").last.click()
    await dialog.get_by_role("button", name="Remove").click()
    await expect(potter).to_have_count(0)
    assert inspector.faults == []


async def test_the_list_of_emojis_follows_a_changed_menu(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    channel = (await api.get(f"/guilds/{guild}")).body["system_channel_id"]
    roles: dict[str, str] = {}
    for name in "Potter", "Painter":
        created = await api.post(f"/guilds/{guild}/roles", {"name": name, "permissions": 0})
        roles[name] = created.body["id"]
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page, dialog = ann.page, ann.page.get_by_role("dialog")
    await page.get_by_role("button", name="Den", exact=True).click()
    await page.get_by_role("menuitem", name="Community settings").click()
    await page.get_by_role("link", name="Integrations").click()
    await page.get_by_role("button", name="Create role menu").click()
    await dialog.get_by_role("radio", name="Reactions").check()
    await dialog.get_by_role("checkbox", name="Potter").check()
    await dialog.get_by_role("button", name="Post menu").click()

    await page.get_by_role("button", name="Edit role menu").click()
    await dialog.get_by_role("checkbox", name="Painter").check()
    await dialog.get_by_role("button", name="Save").click()
    await expect(dialog).to_have_count(0)
    (message,) = (await api.get(f"/channels/{channel}/messages?limit=1")).body
    assert message["content"] == "Pick your roles."

    # An open page follows the menu, and marks a role that didn't come from it.
    await page.get_by_role("button", name="Go to message").click()
    row = page.locator(f'[data-message-id="{message["id"]}"]').last
    text = row.locator("[data-text]")
    await expect(text).to_have_text(re.compile("🔴.*Potter.*🟠.*Painter", re.DOTALL))
    user_id = message["author"]["id"]
    await api.call("PUT", f"/guilds/{guild}/members/{user_id}/roles/{roles['Painter']}")
    await row.get_by_role("button", name="🟠", pressed=True).click()
    await expect(row.get_by_role("button", name="🟠", pressed=False)).to_be_visible()
    options = [{"role_id": roles["Painter"], "emoji": {"name": "🔴"}}]
    path = f"/channels/{channel}/messages/{message['id']}/role-menu"
    await api.call("PUT", path, json={"style": "reactions", "options": options})
    await expect(text).to_have_text(re.compile(r"roles\.\s*🔴\W*Painter$"))
    await expect(row.get_by_role("button", name="🟠")).to_have_count(0)
    await api.call("DELETE", f"/guilds/{guild}/role-menus/{message['id']}")
    await expect(text).to_have_text("Pick your roles.")

"""The channel list of the web client: users who can manage channels change their order."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.harness import PASSWORD, Client, Server

Clients = Callable[[str], Client]


async def test_channels_are_put_in_order(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Channels move by keyboard, menu and drag. The other user sees it, and can't do it."""
    client = clients("ann")
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    for item in (await client.get(f"/guilds/{guild}/channels")).body:
        if item["name"] != "general":
            await client.delete(f"/channels/{item['id']}")
    created: dict[str, str] = {}
    for name, type, parent in (
        ("Workshop", 4, None),
        ("Elsewhere", 4, None),
        ("kiln", 0, "Workshop"),
        ("glazes", 0, "Workshop"),
        ("notes", 0, "Elsewhere"),
    ):
        form = {"name": name, "type": type, "parent_id": created.get(parent or "")}
        created[name] = (await client.post(f"/guilds/{guild}/channels", form)).body["id"]
    ann = await WebUser.open(browser, server, "ann", viewport={"width": 1440, "height": 900})
    bob = await WebUser.open(browser, server, "bob")
    page, keys = ann.page, ann.page.keyboard
    trees = [reader.page.get_by_role("navigation", name="Channels") for reader in (ann, bob)]
    for reader in (ann, bob):
        await reader.go("Den")

    async def stand(*names: str) -> None:
        """Wait until both users see these categories and channels in this order."""
        for tree in trees:
            await expect(tree.locator("h2 button, li a")).to_have_text([*names])

    await stand("general", "Workshop", "kiln", "glazes", "Elsewhere", "notes")
    link = trees[0].get_by_role("link", name="glazes")
    await link.focus()
    await keys.press("Control+Shift+ArrowUp")
    await stand("general", "Workshop", "glazes", "kiln", "Elsewhere", "notes")
    await expect(link).to_be_focused()
    await expect(trees[0].get_by_role("status")).to_have_text("glazes is 1 of 2 in Workshop.")
    # Further steps lead into the next category and to its end.
    for places in (
        ("Workshop", "kiln", "glazes", "Elsewhere", "notes"),
        ("Workshop", "kiln", "Elsewhere", "glazes", "notes"),
        ("Workshop", "kiln", "Elsewhere", "notes", "glazes"),
    ):
        await expect(link).to_be_focused()
        await keys.press("Control+Shift+ArrowDown")
        await stand("general", *places)
    await expect(link).to_be_focused()
    await keys.press("Control+Shift+ArrowDown")
    await expect(link).to_be_focused()
    assert (await client.get(f"/channels/{created['glazes']}")).body["parent_id"] == created[
        "Elsewhere"
    ]
    # A category moves with its channels.
    await page.get_by_role("button", name="More options for Elsewhere").click()
    await page.get_by_role("menuitem", name="Move up").click()
    await stand("general", "Elsewhere", "notes", "glazes", "Workshop", "kiln")
    # Drag a channel below another one, then onto a category.
    place = {name: trees[0].locator(f'[data-place="{id}"]') for name, id in created.items()}
    await place["kiln"].drag_to(place["notes"], target_position={"x": 60, "y": 30})
    await stand("general", "Elsewhere", "notes", "kiln", "glazes", "Workshop")
    await place["glazes"].drag_to(place["Workshop"], target_position={"x": 60, "y": 10})
    await stand("general", "Elsewhere", "notes", "kiln", "Workshop", "glazes")
    await place["Workshop"].drag_to(place["Elsewhere"], target_position={"x": 60, "y": 4})
    await stand("general", "Workshop", "glazes", "Elsewhere", "notes", "kiln")
    # Bob has no permission, so his keys and menus move nothing.
    await trees[1].get_by_role("link", name="kiln").focus()
    await bob.page.keyboard.press("Control+Shift+ArrowUp")
    await trees[1].get_by_role("button", name="More options for Workshop").click()
    await expect(bob.page.get_by_role("menuitem", name="Mute")).to_be_visible()
    await expect(bob.page.get_by_role("menuitem", name="Move up")).to_have_count(0)
    await bob.page.keyboard.press("Escape")
    await bob.page.get_by_role("button", name="More options for kiln").click()
    await expect(bob.page.get_by_role("menuitem", name="Notifications")).to_be_visible()
    await expect(bob.page.get_by_role("menuitem", name="Move up")).to_have_count(0)
    # If the server rejects, the old order comes back.
    everyone = {"type": 0, "allow": "0", "deny": str(1 << 4)}
    owner = server.admin_call("create_user", {"username": "olga", "password": PASSWORD})["id"]
    server.join(int(guild), "olga")
    await client.patch(f"/guilds/{guild}", {"owner_id": owner, "password": PASSWORD})
    role = {"name": "Movers", "permissions": str(1 << 4)}
    made_role = (await clients("olga").post(f"/guilds/{guild}/roles", role)).body["id"]
    me = (await client.get("/users/@me")).body["id"]
    await clients("olga").put(f"/guilds/{guild}/members/{me}/roles/{made_role}")
    await clients("olga").put(f"/channels/{created['notes']}/permissions/{made_role}", everyone)
    await expect(place["notes"]).to_have_attribute("draggable", "false")
    await trees[0].get_by_role("link", name="kiln").focus()
    await keys.press("Control+Shift+ArrowUp")
    await expect(page.get_by_text("You don't have permission to do this")).to_be_visible()
    await stand("general", "Workshop", "glazes", "Elsewhere", "notes", "kiln")
    assert [fault for fault in ann.faults if "403" not in fault] == bob.faults == []


async def test_menus_and_marks_of_channels(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Menus offer only what has an effect, and forced colors keep the selection visible."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.post(f"/guilds/{guild}/channels", {"name": "kiln"})).body["id"]
    bob = await WebUser.open(browser, server, "bob", forced_colors="active")
    await bob.go("Den")
    page = bob.page
    tree = page.get_by_role("navigation", name="Channels")
    menu = page.get_by_role("menu")
    line = tree.get_by_role("link", name="kiln")
    await tree.get_by_role("link", name="general", exact=True).click()
    await line.click(button="right")
    await expect(menu.get_by_role("menuitem", name="Notifications")).to_be_visible()
    await expect(menu.get_by_role("menuitem", name="Mark as read")).to_have_count(0)
    # The menu stays open, and keeps the focus, while others change the list.
    await ann.post(f"/guilds/{guild}/channels", {"name": "ovens"})
    await expect(tree.get_by_role("link", name="ovens")).to_be_visible()
    await expect(menu.get_by_role("menuitem").first).to_be_focused()
    await page.keyboard.press("Escape")
    await ann.post(f"/channels/{channel}/messages", {"content": "hot"})
    await expect(tree.get_by_role("link", name="kiln, unread")).to_be_visible()
    await line.click(button="right")
    await menu.get_by_role("menuitem", name="Mark as read").click()
    await expect(tree.get_by_role("link", name="kiln", exact=True)).to_be_visible()
    selected = tree.get_by_role("link", name="general", exact=True)
    await expect(selected).to_have_attribute("aria-current", "page")
    await expect(selected).to_have_css("outline-style", "solid")
    other = tree.get_by_role("link", name="General, voice")
    await expect(other).not_to_have_css("outline-style", "solid")
    composer = page.locator("[class^=box_]:has([data-composer])")
    await expect(composer).to_have_css("outline-style", "solid")
    assert bob.faults == []

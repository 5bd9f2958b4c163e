"""An owner sets up voice rooms, and members create, lock and leave them."""

import re
from collections.abc import Callable
from typing import Any

from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import navigate, wait_for_history
from tests.support.e2e.calls import Speaker
from tests.support.e2e.phone import PHONE
from tests.support.harness import Client, Server


def button(scope: Page | Locator, name: str) -> Locator:
    return scope.get_by_role("button", name=name, exact=True)


async def set_up_rooms(page: Page, eye: Inspector) -> None:
    section = page.get_by_role("region", name="Voice rooms")
    await button(section, "Set up rooms").click()
    dialog = page.get_by_role("dialog", name="Set up voice rooms")
    await expect(dialog).to_contain_text("deleted with its text chat")
    await eye.look(page, "setup")
    await button(dialog, "Save").click()
    await expect(section).to_contain_text("0 open rooms")
    await eye.look(page, "automations")
    await wait_for_history(page)


async def lock_room(page: Page, eye: Inspector, guest: str) -> None:
    await button(page, "Room settings").tap()
    dialog = page.get_by_role("dialog", name="Room settings")
    await dialog.get_by_label("Name").fill("Chess")
    await dialog.get_by_label("User limit").fill("4")
    await dialog.get_by_role("switch", name="Lock room").check()
    await dialog.get_by_role("combobox", name="Let someone in").fill(guest)
    await page.get_by_role("option").filter(has_text=guest).tap()
    await expect(dialog.get_by_role("list", name="Allowed in")).to_contain_text(guest)
    await eye.look(page, "room settings")
    await button(dialog, "Save").tap()
    await expect(dialog).to_have_count(0)
    await wait_for_history(page)


async def test_voice_rooms(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, eye = clients("ann"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    settings = f"/settings/guild/{guild}/automations"
    ann = await Speaker.come(browser, server, "ann", 440, path=settings)
    await set_up_rooms(ann.page, eye)
    channels = (await owner.get(f"/guilds/{guild}/channels")).body
    (lobby,) = (each["id"] for each in channels if each.get("creates_rooms"))
    lobby_path = f"/channels/{guild}/{lobby}"

    # A phone goes straight to the new room, with one connection.
    phone: dict[str, Any] = PHONE | {
        "viewport": {"width": 360, "height": 740},
        "color_scheme": "light",
    }
    bob = await Speaker.come(browser, server, "bob", 660, path=lobby_path, **phone)
    await expect(bob.page.get_by_text("deleted with its chat")).to_be_visible()
    await eye.look(bob.page, "lobby")
    sockets: list[str] = []
    bob.page.on("websocket", lambda socket: sockets.append(socket.url))
    await button(bob.page, "Join voice").tap()
    await bob.is_in()
    await expect(bob.page.get_by_role("region", name="Call in bob's room")).to_be_visible()
    assert sum("/voice?" in url for url in sockets) == 1
    await lock_room(bob.page, eye, "ann")
    await eye.look(bob.page, "locked room")

    # So does a mouse. The owner then passes the lock.
    await navigate(ann.page, f"/channels/{guild}")
    await ann.join("Create a room")
    await expect(ann.page.get_by_role("region", name="Call in ann's room")).to_be_visible()
    own_path = ann.page.url
    await ann.join("Create a room")
    await expect(ann.page).to_have_url(own_path)
    assert await ann.connections() == 1
    await ann.page.get_by_role("button", name=re.compile("chat", re.IGNORECASE)).first.click()
    await expect(ann.page.get_by_role("note")).to_contain_text("This chat is deleted")
    await eye.look(ann.page, "chat")
    await ann.join("Chess")
    await ann.hears(660)
    await bob.hears(440)
    tree = ann.page.get_by_role("navigation", name="Channels")
    await expect(tree.get_by_role("link", name="ann's room")).to_have_count(0, timeout=30_000)

    # A refusal says why.
    parent = next(each["parent_id"] for each in channels if each["id"] == lobby)
    deny = {"type": 0, "deny": str(1 << 20)}
    await owner.put(f"/channels/{lobby}/permissions/{guild}", {"type": 0, "deny": str(1 << 9)})
    await owner.put(f"/channels/{parent}/permissions/{guild}", deny)
    await expect(bob.page.get_by_text("You no longer have permission").first).to_be_visible()
    await navigate(bob.page, lobby_path)
    await button(bob.page, "Join voice").tap()
    await expect(bob.page.get_by_text("Your room couldn't be created.").first).to_be_visible()
    await eye.look(bob.page, "refusal")
    assert eye.faults == ann.faults == bob.faults == []

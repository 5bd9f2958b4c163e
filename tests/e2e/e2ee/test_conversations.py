"""Encrypted conversations as people see them: the start, a changed key, and groups."""

import re
from collections.abc import Callable
from typing import Any

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, befriend
from tests.support.e2e.e2ee import encrypted_dm, give_keys
from tests.support.e2e.messages import button
from tests.support.e2e.phone import PHONE
from tests.support.harness import PASSWORD, Client, Server

SAFETY_CODE = re.compile(r"^(\d{5} ?){6}$")
SMALL_PHONE: dict[str, Any] = PHONE | {
    "viewport": {"width": 360, "height": 640},
    "color_scheme": "dark",
}


def _faults(*users: WebUser) -> list[str]:
    """Return the pages' faults. A conflict about a roster or a key file only causes a retry."""
    return [fault for user in users for fault in user.faults if "status of 409" not in fault]


async def _create_key(page: Page, action: str) -> None:
    """Confirm the open dialog with the password, and save the new key."""
    await page.get_by_label("Current password").fill(PASSWORD)
    await button(page.get_by_role("dialog"), action).click()
    dialog = page.get_by_role("dialog", name="Save your DM key")
    key = await dialog.locator("code").inner_text()
    await dialog.get_by_label("Paste your saved key to finish").fill(key)
    await expect(dialog).to_be_hidden()


async def test_a_request_leads_to_encryption_once_the_other_person_has_a_key(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    await befriend(clients("ann"), clients("bob"))
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    channel = (await clients("ann").post("/users/@me/channels", {"recipients": [bob_id]})).body[
        "id"
    ]
    await clients("ann").post(f"/channels/{channel}/messages", {"content": "in the open"})
    path, eye = f"/channels/@me/{channel}", Inspector()
    ann = await WebUser.open(browser, server, "ann", path=path, bypass_csp=True)
    bob = await WebUser.open(browser, server, "bob", path=path, bypass_csp=True, **SMALL_PHONE)
    await expect(bob.page.get_by_text("operator could read")).to_be_visible()
    await eye.look(bob.page, "hint")
    await button(bob.page, "Dismiss").tap()
    await expect(button(bob.page, "Encrypt conversation")).to_be_visible()
    loaded = await ann.page.evaluate("performance.getEntriesByType('resource').map((e) => e.name)")
    assert [url for url in loaded if "/e2ee-" in url] == []

    await button(ann.page, "Encrypt conversation").click()
    await _create_key(ann.page, "Set up")
    dialog = ann.page.get_by_role("dialog", name="Encrypt this conversation?")
    await expect(dialog).to_be_visible()
    await eye.look(ann.page, "encrypt")
    await button(dialog, "Encrypt").click()
    await expect(ann.page.get_by_text("Messages aren't encrypted yet")).to_be_visible()
    await expect(button(ann.page, "Encrypt conversation")).to_be_visible()

    await expect(button(bob.page, "Set up")).to_be_visible()
    await eye.look(bob.page, "request")
    await button(bob.page, "Set up").tap()
    await _create_key(bob.page, "Set up")
    dialog = bob.page.get_by_role("dialog", name="Encrypt this conversation?")
    await expect(dialog).to_contain_text("You can't turn this off.")
    await button(dialog, "Encrypt").tap()
    for page in (ann.page, bob.page):
        await expect(page.get_by_role("feed")).to_contain_text("encrypted this conversation.")
        await expect(page.get_by_placeholder("Encrypted message")).to_be_visible()
    await ann.say("between us")
    await bob.expect_messages(["in the open", "between us"])
    marked = bob.page.get_by_role("article").filter(has_text="not encrypted")
    await expect(marked).to_contain_text(["in the open"])
    await expect(marked).to_have_count(1)
    await expect(ann.page.get_by_role("img", name="Encrypted")).to_be_visible()
    await eye.look(bob.page, "encrypted on a phone")
    await eye.look(ann.page, "encrypted")

    codes: list[list[str]] = []
    for page in (ann.page, bob.page):
        await button(page, "Encryption details").click()
        await expect(page.get_by_role("definition")).to_have_text([SAFETY_CODE] * 2)
        codes.append(await page.get_by_role("definition").all_inner_texts())
    assert codes[0] == codes[1][::-1]
    await eye.look(bob.page, "details")
    assert eye.faults == _faults(ann, bob) == []


async def test_a_changed_key_holds_the_draft_and_the_old_key_reopens_the_history(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    channel, first, second = await encrypted_dm(clients)
    for text in ("one", "two", "three"):
        await first.send(channel, text)
    path, eye = f"/channels/@me/{channel}", Inspector()
    ann = await first.open(browser, server, channel, bypass_csp=True, **SMALL_PHONE)
    await ann.expect_messages(["one", "two", "three"])

    bob = await WebUser.open(browser, server, "bob", path=path, bypass_csp=True)
    await expect(bob.page.get_by_label("DM key", exact=True)).to_be_visible()
    await expect(bob.page.get_by_role("feed")).to_have_count(0)
    await eye.look(bob.page, "locked")
    await button(bob.page, "Lost your key?").click()
    await _create_key(bob.page, "Start over")
    notice = bob.page.get_by_role("article", name="Locked messages")
    await expect(notice).to_contain_text("another of your DM keys")
    await bob.say("new phone")
    await bob.expect_messages(["new phone"])
    await eye.look(bob.page, "started over")

    await ann.expect_messages(["one", "two", "three", "new phone"])
    flag = ann.page.get_by_role("feed").get_by_text("a key that you haven't accepted")
    await expect(flag).to_be_visible()
    await ann.page.locator("[data-composer]").fill("is that you?")
    await expect(ann.page.get_by_text("has a new DM key")).to_be_visible()
    await eye.look(ann.page, "changed key")
    await button(ann.page, "Send").tap()
    toast = await ann.page.get_by_text("See the notice above").bounding_box()
    question = await ann.page.get_by_text("has a new DM key").bounding_box()
    assert toast is not None
    assert question is not None
    assert toast["y"] + toast["height"] <= question["y"]
    await button(bob.page, "Encryption details").click()
    own_code = await bob.page.get_by_role("definition").last.inner_text()
    await bob.page.keyboard.press("Escape")
    await button(ann.page, "Encryption details").tap()
    await expect(ann.page.get_by_role("definition").first).to_have_text(own_code)
    await expect(ann.page.get_by_role("dialog")).to_contain_text("has a new DM key")
    await button(ann.page.get_by_role("dialog"), "Close").tap()
    await button(ann.page, "Compare").tap()
    await expect(ann.page.get_by_role("definition")).to_have_text(own_code)
    await eye.look(ann.page, "compare")
    await button(ann.page.get_by_role("dialog"), "Continue").tap()
    await expect(flag).to_be_hidden()
    await expect(ann.page.get_by_text("has a new DM key")).to_be_hidden()
    await button(ann.page, "Send").tap()
    await bob.expect_messages(["new phone", "is that you?"])

    await button(notice, "Enter key").click()
    await bob.page.get_by_role("dialog").get_by_label("DM key").fill(second.keys.dm_key)
    await bob.expect_messages(["one", "two", "three", "new phone", "is that you?"])
    await expect(notice).to_be_hidden()
    assert eye.faults == _faults(ann, bob) == []


async def test_an_encrypted_dm_grows_into_a_group_and_shrinks_again(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    for name in ("cat", "dan"):
        server.admin_call("create_user", {"username": name, "password": PASSWORD})
        await befriend(clients("ann"), clients(name))
    channel, owner, _ = await encrypted_dm(clients)
    ann = await owner.open(browser, server, channel, bypass_csp=True, color_scheme="dark")
    eye, page, dialog = Inspector(), ann.page, ann.page.get_by_role("dialog")

    await button(page, "Add people").click()
    await page.get_by_role("checkbox", name="cat").check()
    await button(dialog, "Add people").click()
    await expect(dialog.get_by_role("alert")).to_contain_text("cat has no DM key yet")
    await eye.look(page, "no key")
    cat, dan = await give_keys(clients, "cat", "dan")
    await button(dialog, "Add people").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text("bob, cat")
    await expect(page.get_by_placeholder("Encrypted message")).to_be_visible()
    group = page.url.rpartition("/")[2]
    for text in ("before", "dan came"):
        await cat.send(group, text)

    await button(page, "Add people").click()
    await page.get_by_role("checkbox", name="dan").check()
    await button(dialog, "Add people").click()
    await expect(dialog).to_be_hidden()
    await ann.say("welcome")
    newcomer = await dan.open(browser, server, group, bypass_csp=True, **SMALL_PHONE)
    await newcomer.expect_messages(["welcome"])
    notice = newcomer.page.get_by_role("article", name="Locked messages")
    await expect(notice).to_have_text("You can't read messages from before you were added.")
    await eye.look(newcomer.page, "newcomer")

    await button(page, "Group settings").click()
    await button(page, "Remove cat").click()
    await button(page, "Remove").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text("bob, dan")
    await page.keyboard.press("Escape")
    await ann.say("without cat")
    await newcomer.expect_messages(["welcome", "without cat"])
    rosters = (await owner.client.get(f"/channels/{group}/rosters")).body["rosters"]
    assert cat.keys.user not in rosters[-1]
    await eye.look(page, "group")
    assert eye.faults == _faults(ann, newcomer) == []

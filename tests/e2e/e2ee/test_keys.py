"""The life of a DM key: setting it up, bringing it to other devices, and what erases it."""

import json
import re
from collections.abc import Callable
from unittest.mock import patch
from urllib.parse import unquote

import pytest
import segno
from playwright.async_api import Browser, Locator, Page, Request, expect

from tests.support.e2e.browser import WebUser, give_authenticator, navigate, visitor
from tests.support.e2e.e2ee import encrypted_dm
from tests.support.e2e.screens import look
from tests.support.harness import PASSWORD, Client, Server

SETTINGS = "/settings/privacy"
NEW_PASSWORD = "another horse"


def button(place: Page | Locator, name: str) -> Locator:
    return place.get_by_role("button", name=name, exact=True)


async def confirm(page: Page, action: str, password: str = PASSWORD) -> None:
    dialog = page.get_by_role("dialog")
    await dialog.get_by_label("Current password").fill(password)
    await button(dialog, action).click()


async def shown_key(page: Page) -> str:
    return await page.get_by_role("dialog", name="Save your DM key").locator("code").inner_text()


async def save_key(page: Page) -> str:
    key = await shown_key(page)
    await page.get_by_label("Paste your saved key").fill(key)
    await expect(page.get_by_role("dialog")).to_have_count(0)
    return key


async def set_up(browser: Browser, server: Server) -> tuple[WebUser, str]:
    """Return ann in her settings, and her saved key."""
    ann = await open_settings(browser, server)
    await button(ann.page, "Set up").click()
    await confirm(ann.page, "Set up")
    return ann, await save_key(ann.page)


async def open_settings(browser: Browser, server: Server) -> WebUser:
    return await WebUser.open(browser, server, "ann", host="localhost", path=SETTINGS)


async def unlock(page: Page, key: str) -> None:
    await button(page, "Unlock").click()
    await page.get_by_role("textbox", name="DM key").fill(key)
    await expect(page.get_by_role("dialog")).to_have_count(0)


async def stored_keys(page: Page) -> list[str]:
    entries = await page.evaluate("Object.entries(localStorage)")
    return [json.loads(state)["dmKey"] for name, state in entries if ".dmKeys." in name]


async def expect_ready(page: Page, key: str) -> None:
    await navigate(page, SETTINGS)
    await expect(button(page, "Show key")).to_be_visible()
    assert await stored_keys(page) == [key]


async def expect_logged_out(page: Page) -> None:
    """Wait until the page has also learned why its session ended."""
    await expect(page.get_by_label("Username", exact=True)).to_be_visible()
    await page.wait_for_function("() => !localStorage['hearth.refused']")


async def test_a_key_is_asked_for_until_it_is_saved(browser: Browser, server: Server) -> None:
    ann = await open_settings(browser, server)
    page = ann.page
    await expect(button(page, "Set up")).to_be_visible()
    loaded = "performance.getEntriesByType('resource').map((entry) => entry.name).join()"
    assert "/e2ee-" not in await page.evaluate(loaded)
    await button(page, "Set up").click()
    await expect(page.get_by_label("Current password")).to_be_visible()
    await look(page, "key-set-up")
    await confirm(page, "Set up")
    key = await shown_key(page)
    assert "/e2ee-" in await page.evaluate(loaded)
    await page.get_by_label("Paste your saved key").fill("A" * 28)
    await expect(page.get_by_text("That's not the same key.")).to_be_visible()
    await look(page, "key-save")
    await page.keyboard.press("Escape")

    await button(page, "Log out").click()
    question = page.get_by_role("dialog", name="Save your DM key before you log out")
    await expect(question).to_contain_text(key)
    await look(page, "key-log-out")
    await button(question, "Cancel").click()

    await navigate(page, "/channels/@me")
    await ann.go("Den")
    await expect(button(page, "Save key")).to_be_visible()
    await look(page, "key-reminder")
    await button(page, "Save key").click()
    async with page.expect_download() as download:
        await button(page, "Download").click()
    assert (await (await download.value).path()).read_text() == f"{key}\n"
    await save_key(page)
    await expect(button(page, "Save key")).to_have_count(0)

    await expect_ready(page, key)
    await look(page, "key-settings", button(page, "Show key"))
    await ann.log_out()
    assert await stored_keys(page) == []
    assert ann.faults == []


def encodes(image_url: str, text: str) -> bool:
    """Return whether a QR code has the modules that another encoder gives a text."""
    squares = re.findall(r"M(\d+)0,(\d+)0h", unquote(image_url))
    drawn = {(int(x) - 4, int(y) - 4) for x, y in squares}
    for mask in range(8):
        # segno pads data that already ends with a whole byte.
        with patch("segno.encoder.write_padding_bits"):
            rows = segno.make_qr(text, error="m", mask=mask, boost_error=False).matrix
        if drawn == {(x, y) for y, row in enumerate(rows) for x, dark in enumerate(row) if dark}:
            return True
    return False


@pytest.mark.parametrize("way", ["scanned", "typed"])
async def test_a_login_code_brings_the_key(browser: Browser, server: Server, way: str) -> None:
    ann, key = await set_up(browser, server)
    page, phone = ann.page, (await visitor(browser)).page
    requests: list[Request] = []
    for device in page, phone:
        device.on("request", lambda request: requests.append(request))
    await navigate(page, "/settings/sessions")
    await button(page, "Add a device").click()
    async with page.expect_response(
        lambda response: response.url.endswith("/login-code") and response.request.method == "POST"
    ) as created:
        await confirm(page, "Show code")
    url = (await (await created.value).json())["url"]
    code = await page.get_by_text(re.compile(r"^U\w(-\w{4}){6}$")).inner_text()
    passphrase = code.replace("-", "")[-16:]

    if way == "scanned":
        image = await page.get_by_alt_text("QR code for logging in").get_attribute("src")
        assert encodes(image or "", f"{url}.{passphrase}")
        await look(page, "key-code")
        await phone.goto(f"{url}.{passphrase}")
    else:
        await phone.goto(url.partition("#")[0])
        field = phone.get_by_label("Login code")
        await field.press_sequentially(code[:-1] + ("A" if code[-1] != "A" else "B"))
        await expect(phone.get_by_text("This code has a typo.")).to_be_visible()
        await field.fill(code.lower())
    await expect(phone.get_by_role("heading", name="Log in as ann?")).to_be_visible()
    await button(phone, "Log in").click()
    number = await phone.get_by_text(re.compile(r"^\d{3}$")).inner_text()

    # Phones discard pages in the background.
    await phone.goto("about:blank")
    if way == "typed":
        await page.reload()
        await button(page, "Add a device").click()
    await page.get_by_label("Number on the new device").fill(number)
    await expect(page.get_by_role("dialog")).to_have_count(0)
    await phone.goto(url.partition("/login")[0])
    await expect(phone).to_have_url(re.compile("/channels/"))
    await expect_ready(phone, key)

    sent = str([(one.url.partition("#")[0], one.headers, one.post_data) for one in requests])
    bare = sent.upper().replace("-", "")
    assert passphrase[:8] not in bare
    assert key.replace("-", "") not in bare
    assert passphrase not in await phone.evaluate("JSON.stringify(localStorage)")


async def test_a_reset_spares_the_key_and_a_device_logout_erases_it(
    browser: Browser, server: Server
) -> None:
    ann, key = await set_up(browser, server)
    other = (await visitor(browser)).page
    await other.goto(server.admin_call("create_reset_link", {"user": "ann"})["link"])
    await other.get_by_label("New password", exact=True).fill(NEW_PASSWORD)
    await button(other, "Save password").click()
    await expect_logged_out(ann.page)
    assert await stored_keys(ann.page) == [key]

    await ann.log_in("ann", NEW_PASSWORD)
    await expect(ann.page).not_to_have_url(re.compile("/login"))
    await expect_ready(ann.page, key)

    await navigate(other, "/settings/sessions")
    await button(other.get_by_role("listitem"), "Log out").click()
    await expect(other.get_by_role("dialog")).to_contain_text("This one doesn't have the key")
    await confirm(other, "Log out", NEW_PASSWORD)
    await expect_logged_out(ann.page)
    assert await stored_keys(ann.page) == []


async def test_a_passkey_holds_a_copy(browser: Browser, server: Server) -> None:
    ann, key = await set_up(browser, server)
    page = ann.page
    await give_authenticator(page)
    await navigate(page, "/settings/security")
    await button(page, "Add a passkey").click()
    await page.get_by_role("dialog").get_by_label("Name").fill("Laptop")
    await confirm(page, "Create passkey")
    await expect(page.get_by_role("dialog")).to_have_count(0)
    await navigate(page, SETTINGS)
    await button(page, "Store in passkey “Laptop”").click()
    await expect(page.get_by_text("This passkey can now unlock")).to_be_visible()
    await expect(button(page, "Store in passkey “Laptop”")).to_have_count(0)

    await ann.log_out()
    await button(page, "Use a passkey").click()
    await ann.connected()
    await navigate(page, SETTINGS)
    await button(page, "Unlock").click()
    await expect(button(page, "Use passkey “Laptop”")).to_be_visible()
    await page.get_by_role("textbox", name="DM key").fill("A" * 28)
    await expect(page.get_by_text("This key has a typo.")).to_be_visible()
    await look(page, "key-unlock")
    await button(page, "Use passkey “Laptop”").click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    await expect_ready(page, key)
    assert ann.faults == []


async def test_a_key_that_somebody_else_replaced_is_taken_back(
    browser: Browser, server: Server
) -> None:
    ann, first_key = await set_up(browser, server)
    page = ann.page
    await navigate(page, "/channels/@me")
    await ann.go("Den")
    other = (await open_settings(browser, server)).page
    await button(other, "Unlock").click()
    await button(other, "Lost your key?").click()
    await confirm(other, "Start over")
    second_key = await save_key(other)

    # The alert about the new login or key comes first.
    await button(page, "Dismiss alert").click()
    banner = page.get_by_role("region", name="DM key")
    await expect(button(banner, "Enter new key")).to_be_visible()
    await look(page, "key-replaced")
    await button(banner, "This wasn't me").click()
    await page.get_by_role("dialog").get_by_label("New password", exact=True).fill(NEW_PASSWORD)
    await confirm(page, "Secure account")
    third_key = await save_key(page)
    assert len({first_key, second_key, third_key}) == 3
    await expect_ready(page, third_key)
    await expect_logged_out(other)
    assert await stored_keys(other) == [second_key]

    await button(page, "Enter an older key").click()
    await page.get_by_role("textbox", name="DM key").fill(second_key)
    await expect(page.get_by_text("The messages for that key are unlocked.")).to_be_visible()
    assert await stored_keys(page) == [third_key]


async def test_other_devices_follow_a_replaced_key(browser: Browser, server: Server) -> None:
    ann, old_key = await set_up(browser, server)
    other = (await open_settings(browser, server)).page
    await unlock(other, old_key)
    await expect_ready(other, old_key)
    await button(ann.page, "Replace key").click()
    await confirm(ann.page, "Replace key")
    new_key = await save_key(ann.page)
    await unlock(other, new_key)
    await expect_ready(other, new_key)
    assert new_key != old_key


async def test_the_key_opens_a_locked_conversation(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    channel, ann, bob = await encrypted_dm(clients)
    await bob.send(channel, "The kiln is hot")
    page = (await WebUser.open(browser, server, "ann", path=f"/channels/@me/{channel}")).page
    panel = page.get_by_role("region", name="Unlock encrypted DMs")
    await panel.get_by_label("DM key").fill(bob.keys.dm_key)
    await expect(panel).to_contain_text("This key doesn't belong to your account.")
    await look(page, "key-locked")
    await panel.get_by_label("DM key").fill(ann.keys.dm_key)
    await expect(page.get_by_role("article").get_by_text("The kiln is hot")).to_be_visible()
    await expect(panel).to_have_count(0)

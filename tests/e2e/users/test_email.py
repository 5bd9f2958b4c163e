"""Adding an email address and resetting a password in the browser."""

import asyncio
import base64
import os
import time
from collections.abc import AsyncGenerator, Callable

import pytest_asyncio
from playwright.async_api import Browser, Page, expect

from hearth.core.users.auth.totp import PERIOD_S, code_at
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, wait_for_history, wait_for_paint
from tests.support.harness import PASSWORD, Client, Server
from tests.support.services.smtp import Mailbox, link_in, mailbox

ADDRESS = "ann@mail.test"
IMAGES = os.environ.get("HEARTH_PICTURES")
"""A directory for images of each screen, to judge its look."""


@pytest_asyncio.fixture(loop_scope="session")
async def box(server: Server) -> AsyncGenerator[Mailbox]:
    """Restart the server with a mail server."""
    async with mailbox() as created:
        assert await asyncio.to_thread(server.stop) == 0
        server.env |= {
            "HEARTH_MAIL_SERVER": "127.0.0.1",
            "HEARTH_MAIL_PORT": str(created.port),
            "HEARTH_MAIL_TLS": "none",
            "HEARTH_MAIL_SENDER": "hearth@mail.test",
        }
        await asyncio.to_thread(server.start)
        yield created
        assert await asyncio.to_thread(server.stop) == 0


async def _look(inspector: Inspector, page: Page, where: str) -> None:
    """Check a screen on a phone. With images, look at three widths."""
    wide = ((1440, "dark"), (1024, "light")) if IMAGES else ()
    for width, scheme in (*wide, (390, "dark")):
        await page.set_viewport_size({"width": width, "height": 800})
        await page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
        await wait_for_paint(page)
        await wait_for_history(page)
        await inspector.look(page, f"{where} {width}")
        if IMAGES:
            await page.screenshot(path=f"{IMAGES}/{where}-{width}-{scheme}.png")


async def _second_factor(ann: Client, password: str) -> str:
    """Turn two-factor authentication on, and return a recovery code."""
    secret = b"12345678901234567890"
    body = {
        "password": password,
        "secret": base64.b32encode(secret).decode(),
        "code": code_at(secret, int(time.time()) // PERIOD_S),
    }
    response = await ann.post("/users/@me/mfa/totp/enable", body)
    assert response.status == 200, response.body
    return response.body["backup_codes"][0]["code"]


async def test_a_forgotten_password_is_reset_by_mail(
    server: Server, browser: Browser, box: Mailbox, clients: Callable[[str], Client]
) -> None:
    inspector = Inspector()
    ann = await WebUser.open(browser, server, "ann", path="/settings/account")
    page = ann.page
    await page.get_by_label("Email address").fill(ADDRESS)
    await page.get_by_label("Current password").fill("not the password")
    await page.get_by_role("button", name="Save email").click()
    await expect(page.get_by_text("Wrong password.")).to_be_visible()
    await page.get_by_label("Current password").fill(PASSWORD)
    await page.get_by_role("button", name="Save email").click()
    await expect(page.get_by_text("Not verified yet.")).to_be_visible()
    await page.get_by_role("button", name="Resend verification email").scroll_into_view_if_needed()
    await _look(inspector, page, "address")

    # The link may be opened in another browser, where nobody is logged in.
    visitor = WebUser(await (await browser.new_context(service_workers="block")).new_page())
    other = visitor.page
    confirm = link_in(await box.next("Confirm"))
    await other.goto(confirm)
    await expect(other.get_by_role("heading", name="Email verified")).to_be_visible()
    await _look(inspector, other, "confirmed")
    await expect(page.get_by_text("Verified.", exact=True)).to_be_visible()

    await other.get_by_role("button", name="Continue").click()
    await other.get_by_role("link", name="Forgot your password?").click()
    await expect(other.get_by_label("Username or email address")).to_be_focused()
    await other.reload()  # Emails lead to this page too.
    await expect(other.get_by_label("Username or email address")).to_be_focused()
    await _look(inspector, other, "forgot")
    await other.keyboard.type(ADDRESS)
    await other.keyboard.press("Enter")
    await expect(other.get_by_role("heading", name="Check your inbox")).to_be_visible()
    await other.goto(link_in(await box.next("Set a new password")))
    await other.get_by_label("New password").fill("another horse")
    await other.get_by_role("button", name="Save password").click()
    await other.get_by_role("button", name="Done").click()  # The review lists the address.
    await visitor.connected()
    # All other devices are logged out.
    await expect(page.get_by_role("heading", name="Welcome back")).to_be_visible()
    await ann.log_in("ann", "another horse")
    await ann.connected()

    # A new second factor logs this browser out, so requests that it has under way get a 401.
    before = len(visitor.faults)
    backup = await _second_factor(clients("ann"), "another horse")
    await expect(other.get_by_role("heading", name="Welcome back")).to_be_visible()

    # A link in an email does not replace the second factor.
    await other.goto(f"{server.url}/forgot")
    visitor.faults[before:] = [text for text in visitor.faults[before:] if "of 401" not in text]
    await other.get_by_label("Username or email address").fill("ann")
    await other.get_by_role("button", name="Send link").click()
    await other.goto(link_in(await box.next("Set a new password")))
    await other.get_by_label("New password").fill("third horse")
    await other.get_by_role("button", name="Save password").click()
    await expect(other.get_by_label("Code")).to_be_focused()
    await expect(other.get_by_label("Code")).not_to_have_attribute("inputmode", "numeric")
    await _look(inspector, other, "code")
    await other.keyboard.type(backup)
    await other.keyboard.press("Enter")
    await expect(other.get_by_role("heading", name="Review access")).to_be_visible()

    await other.goto(f"{server.url}/#verify=x")
    await expect(other.get_by_role("heading", name="This link no longer works")).to_be_visible()
    assert inspector.faults == []
    assert all("status of 400" in fault for fault in visitor.faults), visitor.faults

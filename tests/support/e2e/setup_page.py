"""Walks through a new server's setup in a browser, as the operator and a first guest."""

import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import AsyncIterator, Sequence
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Browser, expect

from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS, WebUser, visitor
from tests.support.e2e.crop_dialog import apply_crop

DOMAIN = "hearth.test"
"""A name that leads to 127.0.0.1 for the browsers of tests, and for Pebble."""


@contextlib.asynccontextmanager
async def browser_with_ca(
    browser: Browser,
    root: Path,
    home: Path,
    args: Sequence[str] = CHROMIUM_ARGS,
    without: Sequence[str] = (),
) -> AsyncIterator[Browser]:
    """Start another browser that trusts a CA, with `home` as its home directory.

    `without` lists the arguments that Playwright must not add.
    """
    if shutil.which("certutil") is None:
        pytest.skip("certutil is missing")
    _install(root, home / ".pki" / "nssdb")
    created = await browser.browser_type.launch(
        executable_path=CHROMIUM,
        args=args,
        ignore_default_args=without,
        env={**os.environ, "HOME": str(home)},
    )
    try:
        yield created
    finally:
        await created.close()


def _install(root: Path, store: Path) -> None:
    store.mkdir(parents=True)
    for args in (["-N", "--empty-password"], ["-A", "-t", "C,,", "-n", "test", "-i", str(root)]):
        subprocess.run(["certutil", "-d", f"sql:{store}", *args], check=True)


async def visit(browser: Browser, link: str, **context: Any) -> WebUser:
    """Open a link on a device that has never seen this server."""
    context.setdefault("reduced_motion", "no-preference")
    reader = await visitor(browser, **context)
    await reader.page.goto(link)
    return reader


async def enter_code(browser: Browser, url: str, code: str, **context: Any) -> WebUser:
    """Open a new server's address, and enter its setup code."""
    owner = await visit(browser, url, **context)
    await owner.page.get_by_role("textbox", name="Setup code").fill(code)
    await owner.page.get_by_role("button", name="Continue").click()
    return owner


async def accept_proposal(owner: WebUser, voice_port: int | None = None) -> None:
    """Confirm the proposed home network or proxy, and continue to the form for the account."""
    page = owner.page
    is_home = await page.get_by_role("radio", name="A home network").is_checked()
    if voice_port is not None:
        await page.get_by_role("textbox", name="Voice port").fill(str(voice_port))
    await page.get_by_role("button", name=re.compile("Create certificate|Use this proxy")).click()
    await page.get_by_role("button", name="Continue at").click()
    if is_home:
        await page.get_by_role("button", name="Continue securely").click()
    await expect(page.get_by_role("heading")).to_have_text("Create your account")


async def expect_call_test(owner: WebUser, result: str) -> None:
    """Wait for the call test's result. A silent route takes six seconds."""
    test = owner.page.get_by_role("region", name="Call test")
    await expect(test).to_have_attribute("data-result", result, timeout=30_000)


async def join(browser: Browser, invite: str, name: str, **context: Any) -> WebUser:
    """Create an account with an invite link, on a new device."""
    guest = await visit(browser, invite, **context)
    if "/trust#" in invite:
        await guest.page.get_by_role("button", name="Continue securely").click()
    await guest.log_in(name)
    await guest.connected()
    return guest


async def choose_domain(owner: WebUser) -> None:
    """Get a certificate on the setup page, and continue at the new address."""
    page = owner.page
    await page.get_by_role("radio", name="A domain Recommended").check()
    await page.get_by_role("textbox", name="Domain").fill(DOMAIN)
    await page.get_by_role("button", name="Get certificate").click()
    await page.get_by_role("button", name=f"Continue at {DOMAIN}").click()


async def create_community(
    owner: WebUser, name: str, icon: Path | None = None, call_test: str = ""
) -> str:
    """Create a community after the first account, and open it. Return the link of its invite.

    `call_test` is the result that the last page must show.
    """
    page = owner.page
    await expect(page.get_by_role("heading", name="Create your community")).to_be_visible()
    await expect(page.get_by_role("region", name="Preview")).to_contain_text("Living room")
    await page.get_by_role("textbox", name="Name", exact=True).fill(name)
    if icon is not None:
        await page.locator("input[type=file]").set_input_files(icon)
        await apply_crop(page)
        await expect(page.get_by_role("button", name="Remove")).to_be_visible()
    await page.get_by_role("button", name="Create community").click()
    invite = await page.get_by_label("Invite link").input_value()
    if "//127." in invite or "//localhost" in invite:
        await expect(page.get_by_role("note")).to_contain_text("only works on this computer")
    else:
        await expect(page.get_by_alt_text("QR code")).not_to_have_js_property("naturalWidth", 0)
    if call_test:
        await expect_call_test(owner, call_test)
    await page.get_by_role("button", name=f"Open {name}").click()
    await owner.connected()
    return invite


async def set_up_and_chat(browser: Browser, link: str) -> tuple[WebUser, WebUser]:
    """Set a server up by its link, invite a guest, and exchange messages. Return both users.

    The server needs the settings of `setup_env(pebble)`, and `browser` must trust `pebble.root`.
    """
    owner = await visit(browser, link)
    await choose_domain(owner)
    await owner.log_in("olga")
    guest = await join(browser, await create_community(owner, "Clay and Fire"), "gus")
    for speaker, listener, text in ((owner, guest, "Welcome!"), (guest, owner, "Glad to be here")):
        await speaker.say(text)
        await expect(listener.page.get_by_text(text, exact=True)).to_be_visible()
    assert guest.page.url.startswith(f"https://{DOMAIN}")
    return owner, guest

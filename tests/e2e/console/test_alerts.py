"""The banner with the alerts of the server, which only operators get."""

import asyncio
import os
import sqlite3
from contextlib import closing

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import TIMEOUT_MS, WebUser
from tests.support.harness import Server

IMAGES = os.environ.get("HEARTH_PICTURES")
"""A directory for images of the banner, to judge its look."""


async def _restart(server: Server, text: str) -> None:
    """Start the server with a full disk, and with a stored alert that has this text."""
    assert await asyncio.to_thread(server.stop) == 0
    with closing(sqlite3.connect(server.data / "metadata.db")) as database, database:
        database.execute("REPLACE INTO alerts VALUES ('oven', ?, 'Light it.', 1, 0)", (text,))
    server.env["HEARTH_STORAGE_RESERVE_BYTES"] = str(1 << 45)
    await asyncio.to_thread(server.start)


async def test_operators_see_alerts_and_can_put_them_away(server: Server, browser: Browser) -> None:
    await _restart(server, "The <b>oven</b> is cold.")
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await ann.go("Den")
    banner = page.get_by_role("region", name="Server alert")
    hide = banner.get_by_role("button", name="Hide until this changes")
    await expect(banner).to_have_count(0)

    server.admin_call("add_operator", {"user": "ann"})
    await expect(banner).to_contain_text("1 of 2", timeout=TIMEOUT_MS)
    await expect(banner.locator("code")).to_have_text("hearth admin stats")
    inspector = Inspector()
    extra = [(1440, "dark"), (1440, "light"), (1024, "light"), (390, "light")] if IMAGES else []
    for width, scheme in (*extra, (390, "dark")):
        await page.set_viewport_size({"width": width, "height": 700})
        await page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
        await inspector.look(page, f"alert {width}")
        if IMAGES:
            await page.screenshot(path=f"{IMAGES}/alert-{width}-{scheme}.png")
    assert inspector.faults == []

    await banner.get_by_role("button", name="Next alert").click()
    await expect(banner).to_contain_text("The <b>oven</b> is cold.")
    await hide.click()
    await page.reload()
    await expect(banner).to_contain_text("is full", timeout=TIMEOUT_MS)
    await expect(banner).not_to_contain_text("of 2")
    await hide.click()
    await expect(banner).to_have_count(0)

    await _restart(server, "The oven is frozen.")
    await page.reload()
    await expect(banner).to_contain_text("The oven is frozen.", timeout=2 * TIMEOUT_MS)
    server.admin_call("delete_alert", {"key": "oven"})
    await expect(banner).to_have_count(0, timeout=TIMEOUT_MS)
    assert ann.faults == []

"""The pages of the console about the server: overview, settings, backups, and the others."""

import asyncio
import sqlite3
import time
from contextlib import closing
from math import sin
from pathlib import Path

from playwright.async_api import Browser, expect

from hearth.core.operator.statistics import SLOT_COUNTS
from tests.support.e2e.accessibility import Inspector, axe_widths
from tests.support.e2e.browser import TIMEOUT_MS
from tests.support.e2e.console import IMAGES, TASK_MS, console, prove
from tests.support.harness import Server


async def test_a_setting_is_changed_by_keyboard(server: Server, browser: Browser) -> None:
    page = await console(browser, server, "settings")
    await expect(page.get_by_label("Rate limit multiplier")).to_be_disabled(timeout=TIMEOUT_MS)
    field = page.get_by_label("Applications per user")
    await field.fill("0")
    await page.keyboard.press("Enter")
    await prove(page)
    await expect(field).to_have_accessible_description(
        "Must be a number from 1 to 1000.", timeout=TIMEOUT_MS
    )
    await expect(field).to_be_focused()
    await field.fill("3")
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("Saved.")).to_be_visible(timeout=TIMEOUT_MS)
    shown = server.admin_call("show_server_settings")["settings"]
    assert {k: v["value"] for k, v in shown.items() if v["stored"]} == {
        "applications.per_person": 3
    }


def give_history(server: Server) -> None:
    """Store figures with a gap, and an alert."""
    with closing(sqlite3.connect(server.data / "metadata.db")) as sql, sql:
        sql.execute("REPLACE INTO alerts VALUES ('file-move', 'It is stuck.', 'Wait.', 1, 0)")
        for step_s, slots in SLOT_COUNTS.items():
            for back in (*range(1, slots // 3), *range(slots // 3 + 6, slots)):
                number, wave = int(time.time()) // step_s - back, int(12 + 9 * sin(back / 4))
                row = step_s, number % slots, number * step_s, 1, wave, back * 7 % wave, wave // 6
                row += wave * 3, (90 + wave) << 20, (400 + back) << 26, back * 5 % 23
                sql.execute("REPLACE INTO figures VALUES (?,?,?,?,?,?,?,?,?,?,?)", row)


@axe_widths
async def test_an_owner_sets_up_backups_and_restarts(
    server: Server, browser: Browser, tmp_path: Path, axe_width: int
) -> None:
    assert await asyncio.to_thread(server.stop) == 0
    give_history(server)
    await asyncio.to_thread(server.start)
    page, inspector = await console(browser, server, "overview"), Inspector(axe_width)

    async def look(name: str) -> None:
        windows = (390, 2200, "dark"), (1024, 1500, "light"), (1440, 1500, "dark")
        await inspector.look_in_windows(page, name, *windows, screenshots=IMAGES)

    async def press(name: str) -> None:
        await page.get_by_role("button", name=name, exact=True).last.click()

    async def shows(text: str) -> None:
        await expect(page.get_by_text(text).first).to_be_visible(timeout=TASK_MS)

    graph = page.get_by_role("slider", name="History: People online")
    await graph.focus()
    await page.keyboard.press("Home")
    assert "no data" not in (await graph.get_attribute("aria-valuetext") or "no data")
    await look("overview")
    await press("Set up backups")
    await shows("Create a key first")
    await look("backups-new")
    await press("Create a key")
    await prove(page)
    async with page.expect_download() as download:
        await press("Download")
    assert "AGE-SECRET-KEY-" in (await (await download.value).path()).read_text()
    await page.get_by_role("switch", name="I have stored the key safely").check()
    await look("backups-key")
    await press("Use this key")
    await page.get_by_label("Path or URL", exact=True).fill(str(tmp_path / "place"))
    await page.keyboard.press("Enter")
    await shows("Passed")
    await look("backups")

    for name, text in (("Settings", "Link previews"), ("Email and push", "Outgoing email"),
                       ("Certificate", "No HTTPS"), ("Updates", "Data format")):  # fmt: skip
        await page.get_by_role("link", name=name, exact=True).click()
        await shows(text)
    await page.get_by_role("link", name="Checks", exact=True).click()
    await press("Count now")
    await press("Run checks")
    await shows("checks passed")
    await look("checks")
    await page.get_by_role("link", name="Voice", exact=True).click()
    await page.get_by_label("Video bandwidth per viewer").fill("2000")
    await page.keyboard.press("Enter")
    await shows("Some settings only take effect after a restart.")
    await look("voice")
    await press("Restart server")
    await page.locator("dialog").get_by_role("button", name="Restart server").click()
    await shows("The server has restarted.")
    await expect(page.get_by_text("Some settings only take effect")).to_be_hidden()
    await expect(page.get_by_text("The server has restarted.")).to_be_hidden(timeout=TASK_MS)
    await page.get_by_role("link", name="Checks", exact=True).click()
    await shows("The server last started")
    await press("Restart server")
    await page.locator("dialog").get_by_role("button", name="Restart server").click()
    await shows("The server has restarted.")
    assert inspector.faults == []

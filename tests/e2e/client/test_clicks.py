"""A click acts once, and on what the user saw. Scheduled messages serve as the list that moves."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any

from playwright.async_api import Browser, Locator, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.phone import PHONE
from tests.support.harness import Client, Server

PATH = "/users/@me/scheduled-messages"
STOP_CLOCK = """Object.defineProperty(Event.prototype, "timeStamp", { get: () => 1 })"""
"""Makes all further input follow at once, however slow the machine is."""


async def _open_list(server: Server, browser: Browser, ann: Client, **context: Any) -> Locator:
    """Schedule three messages, and return their rows."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    for days, text in enumerate(("plan A", "plan B", "plan C"), 1):
        due = (datetime.now(UTC) + timedelta(days)).isoformat()
        await ann.post(PATH, {"channel_id": channel, "content": text, "scheduled_at": due})
    path = f"/channels/{guild}/{channel}"
    page = (await WebUser.open(browser, server, "ann", path=path, **context)).page
    await page.get_by_role("button", name="3 scheduled messages").click()
    rows = page.get_by_role("dialog").get_by_role("listitem")
    await expect(rows).to_have_count(3)
    # A dialog that shrinks would move all rows, not just the later ones.
    await page.get_by_role("dialog").evaluate("one => one.style.height = `${one.offsetHeight}px`")
    await page.evaluate(STOP_CLOCK)
    return rows


async def _center(button: Locator) -> tuple[float, float]:
    box = await button.bounding_box()
    assert box is not None
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


async def _is_editing(rows: Locator) -> bool:
    return await rows.get_by_role("button", name="Save").count() > 0


async def test_the_second_tap_spares_what_the_first_one_revealed(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    rows = await _open_list(server, browser, clients("ann"), **PHONE)
    page = rows.page
    await page.evaluate("addEventListener('click', () => window.clicks = (window.clicks ?? 0) + 1)")
    at = await _center(rows.first.get_by_role("button", name="Send now"))
    await page.touchscreen.tap(*at)
    await expect(rows).to_have_count(2)
    assert await _center(rows.first.get_by_role("button", name="Send now")) == at
    await page.touchscreen.tap(*at)
    await rows.last.get_by_role("button", name="Edit").click()
    assert await page.evaluate("clicks") == 2
    assert len((await clients("ann").get(PATH)).body) == 2


async def test_a_row_that_moves_under_the_mouse_ignores_the_click(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    rows = await _open_list(server, browser, ann)
    mouse = rows.page.mouse
    at = await _center(rows.first.get_by_role("button", name="Edit"))
    await mouse.move(*at)
    await ann.delete(f"{PATH}/{(await ann.get(PATH)).body[0]['id']}")
    await expect(rows).to_have_count(2)
    await mouse.click(*at)
    assert not await _is_editing(rows)
    await mouse.click(*at)
    assert await _is_editing(rows)

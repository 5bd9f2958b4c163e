"""On a phone, a dialog is a sheet or a page with one way back, and a picker leaves room to type."""

import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

import pytest
from playwright.async_api import Browser, FilePayload, Locator, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, wait_for_history
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.e2e.phone import PHONE, Finger
from tests.support.harness import Client, Server

SMALL_PHONE = PHONE | {"viewport": {"width": 320, "height": 568}}
WAYS_BACK = re.compile(r"^(Back|Cancel|Close|Keep editing)$")

_SHAPE = """async (dialog) => {
  await Promise.all(dialog.getAnimations().map((animation) => animation.finished));
  const { top, bottom, width } = dialog.getBoundingClientRect();
  if (width !== innerWidth || Math.round(bottom) !== innerHeight) return "floating";
  return top ? "sheet" : "page";
}"""


async def _choose(page: Page, command: str) -> None:
    await wait_for_history(page)
    await page.keyboard.press("Control+k")
    await page.get_by_role("dialog").get_by_role("combobox").fill(command)
    await page.get_by_role("option", name=re.compile(f"^{command}")).first.tap()


async def _check(dialog: Locator, shape: str, way_back: str) -> None:
    await expect(button(dialog, way_back)).to_be_visible()
    await expect(dialog.get_by_role("button", name=WAYS_BACK)).to_have_count(1)
    assert await dialog.evaluate(_SHAPE) == shape


async def test_a_dialog_is_a_sheet_or_a_page_with_one_way_back(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    guild, channel = await guild_and_channel(api)
    start = datetime.now(UTC) + timedelta(days=1)
    event = {
        "name": "Picnic",
        "scheduled_start_time": start.isoformat(),
        "scheduled_end_time": (start + timedelta(hours=1)).isoformat(),
        "entity_type": 3,
        "entity_metadata": {"location": "The park"},
        "privacy_level": 2,
    }
    await api.post(f"/guilds/{guild}/scheduled-events", event)
    path = f"/channels/{guild}/{channel}"
    ann = await WebUser.open(browser, server, "ann", path=path, **SMALL_PHONE)
    page, inspector = ann.page, Inspector()
    await expect(page.locator("[data-composer]")).to_be_visible()

    await _choose(page, "Events")
    events = page.get_by_role("dialog", name="Events")
    await _check(events, "page", "Close")
    await button(events, "Details").tap()
    await _check(events, "page", "Back")
    await inspector.look(page, "event")
    await button(events, "Back").tap()
    await button(events, "Create event").tap()
    form = page.get_by_role("dialog", name="Create event")
    await _check(form, "page", "Close")
    await button(form, "Close").tap()
    await wait_for_history(page)
    await button(events, "Close").tap()

    await _choose(page, "Change nickname")
    sheet = page.get_by_role("dialog", name="nickname")
    await _check(sheet, "sheet", "Cancel")
    await inspector.look(page, "sheet")
    await sheet.get_by_role("textbox").fill("Wren")
    finger = Finger(await page.context.new_cdp_session(page))
    await finger.drag(sheet.get_by_role("heading"), down=140)
    await finger.up()
    question = page.get_by_role("dialog", name="Discard")
    await _check(question, "sheet", "Keep editing")
    await button(question, "Discard").tap()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert inspector.faults + ann.faults == []


@pytest.mark.parametrize("has_file", [False, True])
async def test_the_emoji_picker_leaves_room_for_a_long_reply(
    server: Server, browser: Browser, clients: Callable[[str], Client], has_file: bool
) -> None:
    api = clients("ann")
    guild, channel = await guild_and_channel(api)
    await api.post(f"/channels/{channel}/messages", {"content": "Who brings what?"})
    path = f"/channels/{guild}/{channel}"
    page = (await WebUser.open(browser, server, "ann", path=path, **SMALL_PHONE)).page
    await page.locator("article").get_by_text("Who brings what?").click(button="right")
    await page.get_by_role("menuitem", name="Reply").tap()
    await page.locator("[data-composer]").fill("Bread\nCheese\nApples\nTea\nCups")
    if has_file:
        file = FilePayload(name="list.txt", mimeType="text/plain", buffer=b"Napkins")
        await page.get_by_label("Files to attach").set_input_files(file)
    await button(page, "Emoji").tap()
    picker = page.get_by_role("dialog")
    await expect(picker.get_by_role("tab").first).to_be_visible()
    await picker.evaluate("e => Promise.all(e.getAnimations().map(one => one.finished))")
    send, panel = await button(page, "Send").bounding_box(), await picker.bounding_box()
    assert send
    assert panel
    assert send["y"] + send["height"] <= panel["y"]

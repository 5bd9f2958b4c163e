"""What needs a tap works under WebKit's rules, and a refusal is tried again at the next tap."""

import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, wait_for_history
from tests.support.e2e.calls import Speaker
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.e2e.phone import IPHONE, PHONE
from tests.support.harness import Client, Server, poll_until

INSTALLED = "() => { navigator.standalone = true; }"


async def _expect_log(page: Page, condition: str) -> None:
    await poll_until(lambda: page.evaluate(f"Boolean(webkitTaps.{condition})"))


async def _choose(page: Page, menu: str, item: str) -> None:
    await wait_for_history(page)
    await button(page, menu).last.tap()
    await page.get_by_role("menu").get_by_text(item).tap()


async def test_copying_and_the_keyboard(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    guild, channel = await guild_and_channel(api)
    start = datetime.now(UTC) + timedelta(days=1)
    form = {
        "name": "Picnic",
        "scheduled_start_time": start.isoformat(),
        "scheduled_end_time": (start + timedelta(hours=1)).isoformat(),
        "entity_type": 3,
        "entity_metadata": {"location": "The park"},
        "privacy_level": 2,
    }
    event = (await api.post(f"/guilds/{guild}/scheduled-events", form)).body
    path = f"/events/{guild}/{event['id']}"
    ann = await WebUser.open(browser, server, "ann", path=path, user_agent=IPHONE, **PHONE)
    page, inspector = ann.page, Inspector()

    await _choose(page, "More options for Picnic", "Copy invite")
    await _expect_log(page, "clipboard.includes('/invite/')")
    assert await page.evaluate("webkitTaps.refused") == []

    # After a refusal, the text is on the screen, and the next tap copies it.
    await page.evaluate("""() => {
      const { writeText } = navigator.clipboard;
      navigator.clipboard.writeText = async (text) => {
        navigator.clipboard.writeText = writeText;
        await new Promise((resolve) => setTimeout(resolve));
        return navigator.clipboard.writeText(text);
      };
    }""")
    await _choose(page, "More options for Picnic", "Copy link")
    refused = page.get_by_role("dialog", name="Couldn't copy")
    await expect(refused.get_by_role("textbox")).to_have_value(re.compile(f"{path}$"))
    await inspector.look(page, "refused copy")
    await button(refused, "Copy").tap()
    await expect(refused).to_have_count(0)
    await _expect_log(page, f"clipboard.endsWith('{path}')")

    # The first dialog of a page opens with the keyboard too.
    async with page.expect_response(re.compile(r"/assets/dialogs-")):
        await page.goto(f"{server.url}/channels/{guild}/{channel}")
    await page.wait_for_load_state("networkidle")
    await page.locator("[data-back]").first.tap()
    await _choose(page, "Den", "Create channel")
    await expect(page.get_by_role("dialog").get_by_role("textbox").first).to_be_focused()
    assert await page.evaluate("webkitTaps.hasKeyboard")
    assert inspector.faults == ann.faults == []


async def test_a_call_in_the_installed_app(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    guild, text_channel = await guild_and_channel(api)
    channels = (await api.get(f"/guilds/{guild}/channels")).body
    voice = next(f"/channels/{guild}/{one['id']}" for one in channels if one["type"] == 2)
    options = {"path": voice, "user_agent": IPHONE, **PHONE}
    ann = await Speaker.come(browser, server, "ann", 440, INSTALLED, **options)
    page, inspector = ann.page, Inspector()
    await button(page, "Join voice").tap()
    await ann.is_in()
    await _expect_log(page, "wakeLocks === 1")

    # iOS loads the URL of a tapped notification. The new page has had no tap.
    await page.goto(f"{server.url}/channels/{guild}/{text_channel}")
    await ann.is_in()
    await _expect_log(page, "refused.includes('request')")
    await page.locator("[data-composer]").tap()
    await _expect_log(page, "wakeLocks === 1")

    await page.goto(server.url + voice)
    await ann.is_in()
    await page.evaluate("""() => {
      window.grant = navigator.wakeLock.request;
      navigator.wakeLock.request = () => Promise.reject(new DOMException("", "NotAllowedError"));
    }""")
    await _choose(page, "Call options", "Pocket mode")
    pocket = page.get_by_role("dialog", name="Pocket mode")
    await expect(pocket.get_by_role("alert")).to_contain_text("can't keep this screen awake")
    await inspector.look(page, "pocket mode without a wake lock")
    await page.evaluate("() => { navigator.wakeLock.request = grant; }")
    await pocket.get_by_role("heading").tap()
    await expect(pocket.get_by_role("alert")).to_have_count(0)
    assert inspector.faults == ann.faults == []

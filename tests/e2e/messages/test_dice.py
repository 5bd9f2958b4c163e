"""Dice in the web client."""

import re
from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.harness import Client, Server


async def test_a_player_rolls_dice(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    guild, channel = await guild_and_channel(clients("ann"))
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page, eye = ann.page, Inspector()
    composer, last = page.locator("[data-composer]"), page.get_by_role("article").last
    results = page.get_by_role("img", name=re.compile("^Rolled"))

    await ann.say("/roll 4d6kh3 Strength")
    await expect(last).to_have_accessible_name(re.compile(r"Strength Rolled \d+: 4d6 .* dropped"))
    await expect(last.locator("[data-dropped]")).to_have_count(1)
    await expect(page.locator("[data-announcer]")).to_contain_text("Rolled")
    await eye.look(page, "roll")

    await ann.say("🎲 1d20 [20] = **20**")
    await expect(last).to_contain_text("[20]")
    await expect(results).to_have_count(1)

    await ann.say("/roll d20 + str")
    await expect(last.get_by_role("alert")).to_contain_text("Write dice like")
    assert "400" in ann.faults.pop()
    await last.get_by_role("button").nth(1).click()
    await expect(composer).to_have_value("/roll d20 + str")
    await composer.fill("")

    await button(page, "Upload or create").click()
    await page.get_by_role("menuitem", name="Roll dice").click()
    dialog = page.get_by_role("dialog", name="Roll dice")
    await dialog.get_by_role("radio", name="d12", exact=True).check()
    await dialog.get_by_role("radio", name="Disadvantage", exact=True).check()
    await dialog.get_by_label("Label").fill("+1 axe")
    await eye.look(page, "dice")
    await button(dialog, "Roll").click()
    await expect(last).to_contain_text(re.compile(r"\+1 axe.*2d12kl1"))
    await expect(results).to_have_count(2)
    assert ann.faults == eye.faults == []

"""The answers of a bot in the client: no answer, thinking, the command above it, and ephemeral."""

from collections.abc import Callable, Iterator
from pathlib import Path
from shutil import copytree

import pytest
from aiohttp import web
from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server
from tests.support.integration.interactions import EPHEMERAL, PORT, Endpoint, callback, hook
from tests.support.samples.components import Json, button, row

ROLL = {
    "name": "roll",
    "description": "Roll a die",
    "options": [{"type": 4, "name": "sides", "description": "Its sides", "required": True}],
}


@pytest.fixture
def server(tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """A server that sends interactions by HTTP. A broken endpoint fails without a wait."""
    running = Server(
        Path(copytree(seeded_data, tmp_path / "data")),
        HEARTH_INTERACTIONS_BY_HTTP="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=f"127.0.0.1:{PORT}",
    ).start()
    yield running
    assert running.stop() == 0


async def broken(got: Json) -> web.Response:
    return web.Response(status=500)


async def test_a_member_sees_what_became_of_a_command(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    bot = server.bot("dice", "ann", int(guild))
    try:
        await bot.connect()
        await bot.put(f"/applications/{bot.id}/commands", [ROLL])
        bob, eye = await WebUser.open(browser, server, "bob"), Inspector()
        await bob.go("Den")
        await fail_and_retry(bob.page, bot, eye)
        await answer_late_and_in_private(bob.page, bot, eye)
        assert (eye.faults, bob.faults) == ([], [])
    finally:
        await bot.close()


async def roll(page: Page) -> None:
    await page.locator("[data-composer]").fill("/roll")
    await expect(page.get_by_role("option")).to_have_count(2)  # Hearth has a /roll too.
    await page.get_by_role("option", name="Roll a die").click()
    await page.get_by_label("sides").fill("6")
    await page.keyboard.press("Enter")


async def fail_and_retry(page: Page, bot: Client, eye: Inspector) -> None:
    failed = page.locator("[data-invocation=failed]")
    async with Endpoint.running(bot) as endpoint:
        endpoint.answer = broken
        await endpoint.choose(f"http://127.0.0.1:{PORT}/")
        await roll(page)
        await expect(failed.get_by_role("alert")).to_have_text("/roll The bot didn't respond.")
        await eye.look(page, "no answer")
        await failed.get_by_role("button", name="Edit command").click()
        await expect(page.get_by_label("sides")).to_have_value("6")
        await page.get_by_label("sides").press("Enter")
        await expect(failed).to_be_visible()
        await page.locator("[data-composer]").fill("Never mind.")
        await page.keyboard.press("Enter")
        await expect(failed).to_have_count(0)
        await roll(page)
        await expect(failed).to_be_visible()
        await endpoint.choose(None)
    await failed.get_by_role("button", name="Try again").click()
    await expect(page.locator("[data-invocation]")).to_have_text("Sending /roll…")


async def answer_late_and_in_private(page: Page, bot: Client, eye: Inspector) -> None:
    got, rows = await bot.event("INTERACTION_CREATE"), page.get_by_role("article")
    assert got["data"]["options"][0]["value"] == 6
    await bot.post(callback(got), {"type": 5})
    await expect(rows.last).to_contain_text("bob used /roll")
    await expect(rows.last).to_contain_text("dice is thinking…")
    await expect(page.locator("[data-invocation]")).to_have_count(0)
    await bot.post(hook(got), {"content": "A four."})
    await expect(rows.last).to_contain_text("A four.")
    await expect(rows.last).not_to_contain_text("edited")
    secret = {
        "content": "The die is loaded.",
        "flags": EPHEMERAL,
        "components": [row(button("How"))],
    }
    await bot.post(hook(got), secret)
    await bot.post(hook(got), {"content": "Next, please."})
    await expect(rows.last).to_contain_text("Next, please.")
    private = rows.nth(-2)
    await expect(private).to_contain_text("Only you can see this.")
    await expect(page.get_by_text("dice: The die is loaded.")).to_be_attached()
    await eye.look(page, "ephemeral")
    await private.get_by_role("button", name="How").click()
    click = await bot.event("INTERACTION_CREATE")
    await bot.post(callback(click), {"type": 7, "data": {"content": "With lead."}})
    await private.get_by_text("With lead.").click(button="right")
    await expect(page.get_by_role("menuitem")).to_have_text(["Copy text", "Dismiss"])
    await page.keyboard.press("Escape")
    await private.get_by_role("button", name="Dismiss message").click()
    await expect(rows.filter(has_text="With lead.")).to_have_count(0)
    await expect(page.locator("[data-composer]")).to_be_focused()

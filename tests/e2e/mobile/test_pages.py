"""On a phone, lists lead to pages, and Back goes up one level."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser, wait_for_history
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.e2e.phone import PHONE
from tests.support.harness import Client, Server


async def test_settings_lead_to_pages_and_back(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    guild, _ = await guild_and_channel(api)
    await api.post(f"/guilds/{guild}/roles", {"name": "Wardens"})
    ann = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}", **PHONE)
    page = ann.page
    title, back = page.get_by_role("heading", level=1), button(page, "Back")
    await page.get_by_role("link", name="Roles").tap()
    role = page.get_by_role("button", name="Wardens")
    for go_up in (page.go_back, back.tap):
        await role.tap()
        await expect(title).to_have_text("Wardens")
        await expect(role).to_be_hidden()
        await go_up()
        await expect(role).to_be_focused()
    await back.tap()

    await page.get_by_role("link", name="AutoMod").tap()
    await button(page, "Set up").first.tap()
    await page.get_by_role("textbox").first.fill("No spoilers")
    await back.tap()
    await page.get_by_role("dialog").get_by_role("button", name="Discard").tap()
    await expect(title).to_have_text("AutoMod")
    await wait_for_history(page)
    await back.tap()

    await page.get_by_role("link", name="Invites").tap()
    await button(page, "Create invite").tap()
    link = page.get_by_role("dialog").get_by_role("textbox", name="Link")
    await expect(link).not_to_have_value("")
    code = (await link.input_value()).split("/")[-1]
    await button(page, "Close").tap()
    await expect(page.get_by_role("main")).to_contain_text(code)
    assert ann.faults == []

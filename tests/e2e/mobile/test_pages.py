"""On a phone, lists lead to pages, and Back goes up one level."""

from collections.abc import Callable

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.browser import WebUser, wait_for_history
from tests.support.e2e.layout import find_layout_faults
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.e2e.phone import PHONE, open_tab
from tests.support.harness import Client, Server, poll_until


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


async def _check_tablet(page: Page) -> None:
    """Icons make room for the title and the text, and a panel over the messages is a page too."""
    await page.set_viewport_size({"width": 820, "height": 1180})
    await expect(button(page, "Inbox")).to_be_visible()
    await page.locator("[data-composer]").fill("A tablet has the buttons of a desktop")
    assert await find_layout_faults(page) == []
    await page.locator("[data-composer]").fill("")
    title = page.locator("main h1 button")
    await expect(title).to_have_js_property(
        "scrollWidth", await title.evaluate("e => e.clientWidth")
    )
    await button(page, "More").tap()
    await page.get_by_role("menuitem", name="Pinned messages").tap()
    await expect(page.get_by_role("complementary", name="Pinned messages")).to_be_focused()
    await expect(page.locator("main")).to_have_attribute("inert", "")
    await page.touchscreen.tap(100, 600)
    await expect(button(page, "More")).to_be_focused()


async def test_only_the_top_page_is_seen_and_each_way_back_returns(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api, bob = clients("ann"), clients("bob")
    guild, general = await guild_and_channel(api)
    me = (await api.get("/users/@me")).body["id"]
    await api.patch(f"/channels/{general}", {"topic": "Game night is on Friday."})
    for name in ("plans", "clips"):
        channel = (await api.post(f"/guilds/{guild}/channels", {"name": name})).body["id"]
        await bob.post(f"/channels/{channel}/messages", {"content": f"see <#{general}>"})
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{general}", **PHONE)
    page, arrow = ann.page, ann.page.locator("[data-back]")

    async def count_mentions() -> int:
        return (await api.get(f"/channels/{general}/unread-state")).body["mention_count"]

    async def is_read() -> bool:
        return await count_mentions() == 0

    # A link from outside has the list below it.
    await expect(page.locator("[data-composer]")).to_be_visible()
    await page.go_back()
    await page.get_by_role("link", name="general", exact=True).tap()
    await expect(page.locator("main h1")).to_be_focused()

    await button(page, "More").tap()
    await page.get_by_role("menuitem", name="Media").tap()
    await expect(page.get_by_role("complementary", name="Media")).to_be_focused()
    await bob.post(f"/channels/{general}/messages", {"content": f"<@{me}> are you coming?"})
    await expect(page).to_have_title("(1) #general · Hearth")
    assert await count_mentions() == 1
    await button(page.get_by_role("complementary"), "Back").tap()
    await poll_until(is_read)
    await arrow.tap()
    await expect(page.get_by_role("link", name="general", exact=True)).to_be_focused()

    await open_tab(page, "Inbox")
    await page.get_by_role("radio", name="Unread").check()
    await button(page, "Catch up").tap()
    await button(page, "Keep unread").tap()
    catch_up = page.get_by_role("dialog", name="Catch up")
    card = await catch_up.get_by_role("heading", level=3).text_content() or ""
    await catch_up.get_by_role("link", name="#general").tap()
    await expect(arrow).to_have_accessible_name("Back")
    await page.reload()
    await arrow.tap()
    await expect(catch_up.get_by_role("heading", level=3)).to_have_text(card)
    await expect(catch_up).to_contain_text("1 left")
    await wait_for_history(page)
    await page.go_back()
    await expect(catch_up).to_have_count(0)
    await expect(page.get_by_role("complementary", name="Inbox")).to_be_visible()

    await open_tab(page, "Communities")
    await page.get_by_role("link", name="general", exact=True).tap()
    await _check_tablet(page)
    assert ann.faults == []

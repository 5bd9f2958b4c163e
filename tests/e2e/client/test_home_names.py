"""Home gives a favorite channel's name its room before the community's name."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import guild_and_channel
from tests.support.harness import Client, Server

IS_CUT = "name => name.scrollWidth > name.clientWidth"


async def test_a_short_name_stays_whole_beside_its_badge(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    _, channel = await guild_and_channel(ann)
    await bob.put(f"/users/@me/favorite-channels/{channel}")
    await ann.post(f"/channels/{channel}/messages", {"content": f"<@{bob.id}> are you coming?"})
    page = (await WebUser.open(browser, server, "bob", path="/channels/@me")).page
    row = page.locator(f"a[href*='{channel}']", has=page.locator("[data-community]"))
    await expect(row).to_contain_text("are you coming?")
    assert not await row.get_by_text("general", exact=True).evaluate(IS_CUT)

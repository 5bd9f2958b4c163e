"""The menus of categories, communities and direct messages: marking as read, and muting."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import guild_and_channel
from tests.support.harness import Client, Server


async def test_members_read_and_mute_what_they_choose(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    me = (await bob.get("/users/@me")).body["id"]
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    # Mentions count at once for a page that is open. Others wait for the server's count.
    reader = await WebUser.open(browser, server, "bob")
    page = reader.page
    form = {"name": "Workshop", "type": 4}
    category = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
    for name in ("kiln", "glazes"):
        form = {"name": name, "type": 0, "parent_id": category}
        channel = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
        await ann.post(f"/channels/{channel}/messages", {"content": f"<@{me}> look"})
    direct = (await ann.post("/users/@me/channels", {"recipient_id": me})).body["id"]
    await ann.post(f"/channels/{direct}/messages", {"content": "psst"})
    choose = page.get_by_role("menuitem")

    # The category has a menu for everyone.
    await reader.go("Den")
    tree = page.get_by_role("navigation", name="Channels")
    await expect(tree.get_by_role("link", name="kiln, 1 mention")).to_be_visible()
    workshop = tree.get_by_role("button", name="More options for Workshop")
    await workshop.click()
    await choose.filter(has_text="Mark as read").click()
    await expect(tree.get_by_role("link", name="kiln", exact=True)).to_be_visible()
    await expect(tree.get_by_role("link", name="glazes", exact=True)).to_be_visible()
    await workshop.click()
    await expect(choose.filter(has_text="Mark as read")).to_have_count(0)
    await choose.filter(has_text="Mute").click()
    await choose.filter(has_text="For 8 hours").click()
    await expect(tree.get_by_role("link", name="kiln")).to_have_attribute("data-muted", "true")

    # So has a direct message.
    rail = page.get_by_role("navigation", name="Communities")
    await rail.get_by_role("link", name="Home").click()
    talk = page.get_by_role("navigation", name="Home").get_by_role("link", name="ann")
    await expect(talk).to_contain_text("1 new")
    await talk.click(button="right")
    await choose.filter(has_text="Mark as read").click()
    await expect(talk).not_to_contain_text("1 new")
    await talk.hover()
    await page.get_by_role("button", name="More options for ann").click()
    await choose.filter(has_text="Mute").click()
    await choose.filter(has_text="Until tomorrow morning").click()
    await expect(talk).to_have_attribute("data-muted", "true")
    await talk.click(button="right")
    await choose.filter(has_text="Unmute (muted until").click()
    await expect(talk).not_to_have_attribute("data-muted", "true")
    await mute_for_an_hour(reader, ann)
    assert reader.faults == []


async def mute_for_an_hour(reader: WebUser, author: Client) -> None:
    """A muted channel marks its community as unread only when the hour is over."""
    page = reader.page
    await page.clock.install()
    await reader.go("Den")
    link = page.get_by_role("link", name="general", exact=True)
    await link.click(button="right")
    await page.get_by_role("menuitem", name="Mute", exact=True).click()
    await page.get_by_role("menuitem", name="For 1 hour").click()
    await link.click(button="right")
    await expect(page.get_by_role("menuitem", name="Unmute (muted until")).to_be_visible()
    await page.keyboard.press("Escape")
    rail = page.get_by_role("navigation", name="Communities")
    await rail.get_by_role("link", name="Home").click()

    _, channel = await guild_and_channel(author)
    await author.post(f"/channels/{channel}/messages", {"content": "unheard"})
    await page.reload()
    await reader.connected()
    community = rail.get_by_role("link", name="Den")
    await expect(community).to_have_accessible_name("Den")
    await page.clock.fast_forward(3_601_000)
    await expect(community).to_have_accessible_name("Den, unread")

"""A member learns what moderators did, on any screen and after being away."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button
from tests.support.harness import Client, Server


async def test_a_member_is_told_and_the_owner_finds_the_revert(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, member, inspector = clients("ann"), clients("bob"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    general = (await owner.get(f"/guilds/{guild}")).body["system_channel_id"]
    bob_id = (await member.get("/users/@me")).body["id"]
    for text in ("one", "two"):
        sent = await member.post(f"/channels/{general}/messages", {"content": text})
        await owner.delete(f"/channels/{general}/messages/{sent.body['id']}")

    # Bob was away. Both deletions are one banner, which stays away once it is dismissed.
    bob = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{general}")
    page = bob.page
    banner = page.get_by_text("A moderator deleted 2 messages of yours in #general (Den).")
    await expect(banner).to_be_visible()
    await inspector.look(page, "notice")
    await button(banner.locator(".."), "Dismiss").click()
    await expect(banner).to_have_count(0)

    # The settings have no banners, so a toast tells him there.
    await page.goto(f"{server.url}/settings/appearance")
    body = {"action": "timeout", "duration_seconds": 600, "user_ids": [bob_id]}
    headers = {"X-Audit-Log-Reason": "Insults", "X-Hearth-Show-Reason": "1"}
    await owner.call("POST", f"/guilds/{guild}/members/actions", json=body, headers=headers)
    await expect(page.get_by_text("Reason: Insults")).to_be_visible()
    await page.goto(f"{server.url}/channels/{guild}/{general}")
    await page.get_by_role("link", name="See why").click()
    await expect(page.get_by_role("heading", name="timed you out in Den until")).to_be_visible()
    await expect(page.get_by_text("Reason: Insults")).to_be_visible()
    await inspector.look(page, "notices")

    ann = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/audit")
    await ann.page.get_by_role("combobox").first.select_option(label="ann")
    await button(ann.page, "Revert ann's actions").click()
    await expect(ann.page.get_by_text("Timed out bob")).to_be_visible()
    assert ann.faults == bob.faults == inspector.faults == []
